package load

import (
	"bufio"
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

// ask executes one operation over a new connection and returns its code.
func ask(ctx context.Context, endpoint string, op dems.Op, timeout time.Duration) dems.Code {
	w := newWorker(&load{Config: Config{Endpoints: []string{endpoint}, Timeout: timeout}}, 0)
	defer w.disconnect()
	return w.do(ctx, newCommand(op))
}

func TestTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(writer http.ResponseWriter, _ *http.Request) {
		writer.Write([]byte(`{"event":{"eventID":"TORE040350","available":1}}`))
	}))
	defer server.Close()
	authority := filepath.Join(t.TempDir(), "ca.crt")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(authority, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", authority) // read once, when the first certificate is checked
	if code := ask(t.Context(), server.URL, dems.GetEvent, time.Minute); code != dems.OK {
		t.Error(code)
	}
}

func TestRequestsEndWithTimeoutAndContext(t *testing.T) {
	const timeout = time.Minute
	for _, cancelAfter := range []time.Duration{timeout / 2, 2 * timeout} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far) // a front end that never answers
			w := newWorker(&load{Config: Config{Endpoints: []string{"http://a"}, Timeout: timeout}}, 0)
			w.conn, w.buffer = near, bufio.NewReadWriter(bufio.NewReader(near), bufio.NewWriter(near))
			defer w.disconnect()
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(cancelAfter, cancel).Stop()
			begin := time.Now()
			code := w.do(ctx, newCommand(dems.GetEvent))
			if took, want := time.Since(begin), min(timeout, cancelAfter); code != dems.Indeterminate || took != want {
				t.Errorf("%s after %v, want indeterminate after %v", code, took, want)
			}
		})
	}
}

func TestNoConnectionAfterTheContextEnded(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if code := ask(ctx, server.URL, dems.GetEvent, time.Minute); code != dems.Unavailable {
		t.Error(code)
	}
}
