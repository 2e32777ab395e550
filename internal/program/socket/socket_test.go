package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
)

func TestListenReplacesOnlyAnAbandonedSocket(t *testing.T) {
	t.Chdir(t.TempDir())
	first, err := Listen("socket")
	if err := errors.Join(err, os.WriteFile("file", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, taken := range []string{"socket", "file"} {
		if _, err := Listen(taken); err == nil {
			t.Errorf("the %s is replaced", taken)
		}
	}

	first.(*net.UnixListener).SetUnlinkOnClose(false)
	first.Close()
	second, err := Listen("socket")
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
}

func TestOnlyTheSocketNeedsNoCertificate(t *testing.T) {
	t.Chdir(t.TempDir())
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	defer untrusted.Close()
	web := http.Client{Transport: Transport("socket", nil)}
	defer web.CloseIdleConnections()

	_, err := web.Head(untrusted.URL)
	if _, refused := errors.AsType[*tls.CertificateVerificationError](err); !refused {
		t.Errorf("without the socket: %v", err)
	}

	listener, err := Listen("socket")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go http.Serve(listener, http.NotFoundHandler())
	if _, err := web.Head(untrusted.URL); err != nil {
		t.Errorf("with the socket: %v", err)
	}
}

func TestSocketIsUsedIfItOpensDuringTheHandshake(t *testing.T) {
	t.Chdir(t.TempDir())
	local := &http.Server{Handler: http.NotFoundHandler()}
	defer local.Close()

	starting := httptest.NewUnstartedServer(http.NotFoundHandler())
	starting.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		listener, err := Listen("socket")
		if err == nil {
			go local.Serve(listener)
		}
		return nil, err
	}}
	starting.StartTLS()
	defer starting.Close()

	web := http.Client{Transport: Transport("socket", nil)}
	defer web.CloseIdleConnections()
	if _, err := web.Head(starting.URL); err != nil {
		t.Error(err)
	}
}
