package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/frontend/rest"
	"dems/internal/program/socket"
	"dems/test/pebble"
	"dems/test/testport"
)

const testDomain = "tickets.example.test"

// startWithACME runs a front end that obtains its certificate from the test CA authority.
func startWithACME(t *testing.T, authority *pebble.Authority, listen string, more ...string) {
	t.Helper()
	dir := t.TempDir()
	makeAll(t, dir, dir)
	startFrontEnd(t, append([]string{
		"--pki-dir", dir, "--listen", listen, "--no-authentication", "--acme-domain", testDomain, "--acme-accept-terms",
		"--acme-directory", authority.Directory, "--acme-ca", authority.CAFile, "--acme-dir", t.TempDir(),
	}, more...)...)
}

// awaitCheck waits until the response to /readyz contains text.
func awaitCheck(t *testing.T, address, text string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		_, body, _ := ask(t, "https://"+address+"/readyz?verbose", "")
		if strings.Contains(body, text) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("no %q in:\n%s", text, body)
		}
	}
}

// certificateEnd sends a request over a new connection, verifying the certificate, and returns when that certificate
// expires.
func certificateEnd(t *testing.T, authority *pebble.Authority, address string) time.Time {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: authority.Roots, ServerName: testDomain},
	}}
	response, err := client.Get("https://" + address + "/livez")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || response.ProtoMajor != 2 {
		t.Fatalf("%s %s", response.Proto, response.Status)
	}
	return response.TLS.PeerCertificates[0].NotAfter
}

func wantRedirect(t *testing.T, plain, origin string) {
	t.Helper()
	const path = "//v1/a%2Fb?c=d"
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Get("http://" + plain + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if to := response.Header.Get("Location"); response.StatusCode != http.StatusPermanentRedirect || to != origin+path {
		t.Errorf("%s to %q, want %q", response.Status, to, origin+path)
	}
}

func TestACMERenewsWithoutAFailedRequest(t *testing.T) {
	secure := testport.Address(t)
	authority := pebble.Start(t, pebble.Config{HTTPS: secure, HTTP: testport.Address(t), Lifetime: 16 * time.Second})
	startWithACME(t, authority, secure)
	awaitCheck(t, secure, "certificate for clients until")

	first := certificateEnd(t, authority, secure)
	end := first
	for end.Equal(first) { // without a renewal, a request fails when the first one expires
		time.Sleep(10 * time.Millisecond)
		end = certificateEnd(t, authority, secure)
	}

	want := fmt.Sprintf(`dems_certificate_expiry_timestamp_seconds{towards="clients"} %g`, float64(end.Unix()))
	if _, metrics, _ := ask(t, "https://"+secure+"/metrics", ""); !strings.Contains(metrics, want) {
		t.Errorf("no %s in:\n%s", want, metrics)
	}
}

func TestACMEOverPort80(t *testing.T) {
	secure, plain, dir := testport.Address(t), testport.Address(t), t.TempDir()
	authority := pebble.Start(t, pebble.Config{HTTPS: testport.Address(t), HTTP: plain, Lifetime: time.Hour})
	start := func(t *testing.T) {
		startWithACME(t, authority, secure, "--redirect-listen", plain, "--acme-dir", dir, "--acme-email", "a@example.test",
			"--acme-domain", testDomain+", www."+testDomain)
		awaitCheck(t, secure, "certificate for clients until")
		certificateEnd(t, authority, secure)
		wantRedirect(t, plain, "https://"+strings.Replace(secure, "127.0.0.1", testDomain, 1))
	}

	t.Run("first start", start)
	t.Run("restart", start)
	if n := authority.Orders.Load(); n != 1 {
		t.Errorf("two starts ordered %d certificates", n)
	}
}

func TestACMEWithADomainThatPointsElsewhere(t *testing.T) {
	other := httptest.NewTLSServer(http.NotFoundHandler())
	defer other.Close()
	secure, elsewhere := testport.Address(t), other.Listener.Addr().String()
	authority := pebble.Start(t, pebble.Config{HTTPS: elsewhere, HTTP: elsewhere, Lifetime: time.Hour})
	plain, path := testport.Address(t), filepath.Join(t.TempDir(), "socket")
	startWithACME(t, authority, secure, "--redirect-listen", plain, "--socket", path)
	awaitCheck(t, secure, "[-]certificate for clients failed: the certificate authority cannot reach this server at "+testDomain)

	// Without a certificate, the front end still responds to challenges, and serves its Unix socket.
	token := strings.Repeat("a", 43)
	if _, proof, _ := ask(t, "http://"+plain+"/.well-known/acme-challenge/"+token, ""); !strings.HasPrefix(proof, token+".") {
		t.Errorf("a challenge gets %q", proof)
	}
	local := &http.Client{Transport: socket.Transport(path, nil)}
	defer local.CloseIdleConnections()
	response, err := local.Get("https://" + secure + "/livez")
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("the socket answers %v, %v", response, err)
	}
	response.Body.Close()

	if _, status, _ := ask(t, "https://"+secure+"/v1/cluster", ""); !strings.Contains(status, `"renewal_failing"`) {
		t.Errorf("the status is %s", status)
	}

	authority.Requests.Store(0)
	status, _, stderr := runDemsd(t, "health", "frontend", "--live", "--listen", secure, "--acme-domain", testDomain)
	if n := authority.Requests.Load(); status != statusDone || n != 0 {
		t.Errorf("a health check: status %d, %d requests to the authority, said %q", status, n, stderr)
	}
}

func TestRedirectWithCertificateFiles(t *testing.T) {
	dir, plain := t.TempDir(), testport.Address(t)
	makeAll(t, dir, dir)
	flags := []string{
		"--pki-dir", dir, "--redirect-listen", plain,
		"--tls-cert", filepath.Join(dir, "n1.crt"), "--tls-key", filepath.Join(dir, "n1.key"),
	}
	origin := "https://" + startFrontEnd(t, flags...)
	ask(t, origin+"/livez", "")
	wantRedirect(t, plain, origin)

	second := append([]string{"frontend", "--listen", "127.0.0.1:0", "--nodes", "127.0.0.1:1"}, flags...)
	status, _, stderr := runDemsd(t, second...)
	if status != statusFailed || !strings.Contains(stderr, plain) || !strings.Contains(stderr, "another program is using the port") {
		t.Errorf("a taken port: status %d, said %q", status, stderr)
	}
}

func TestConnectionsWithoutAHandshake(t *testing.T) {
	dir := t.TempDir()
	makeAll(t, dir, dir)
	address := startFrontEnd(t, "--pki-dir", dir, "--no-authentication",
		"--tls-cert", filepath.Join(dir, "n1.crt"), "--tls-key", filepath.Join(dir, "n1.key"))
	if status, body, _ := ask(t, "http://"+address+"/livez", ""); status != http.StatusBadRequest {
		t.Errorf("plain HTTP gets %d %s", status, body)
	}

	silent, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	await(t, "the silent connection is counted", func() bool {
		_, metrics, _ := ask(t, "https://"+address+"/metrics", "")
		return strings.Contains(metrics, `dems_frontend_connections_turned_away_total{reason="too_slow"} 1`)
	})
}

// HTTPS keeps up to 16,384 connections, and leaves 64 descriptors free.
func TestRedirectsLeaveDescriptorsFree(t *testing.T) {
	for _, descriptors := range []int{256, 1024, 16448, 1 << 15, 1 << 20} {
		if free, taken := max(64, descriptors-16384), redirectLimit(descriptors); 2*taken > free {
			t.Errorf("of %d descriptors, redirects take %d of the %d that are free", descriptors, taken, free)
		}
	}
}

// The log shows that idle connections were closed to make room, so the redirect did not have to wait for their timeout.
func TestRedirectBesideIdleConnections(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	f := &frontEndFlags{url: "https://" + testDomain, serving: rest.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	stop := startAll([]func(context.Context){func(ctx context.Context) { f.serveRedirects(ctx, listener, f.redirectTo(listener), 16) }})

	var idle []net.Conn
	for range 300 {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		idle = append(idle, conn)
	}
	wantRedirect(t, listener.Addr().String(), f.url)

	for _, conn := range idle {
		conn.Close()
	}
	stop()
	if !strings.Contains(log.String(), "idle ones are closed for new ones") {
		t.Errorf("the log has %q", &log)
	}
}
