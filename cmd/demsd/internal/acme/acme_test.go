package acme

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/pebble"
	"dems/test/testport"
)

const domain = "tickets.example.test"

// newManager returns a manager that answers challenges on port 443 only.
func newManager(t *testing.T, change func(*Config)) (*Manager, *pebble.Authority) {
	t.Helper()
	address := testport.Address(t)
	authority := pebble.Start(t, pebble.Config{HTTP: testport.Address(t), HTTPS: address, Lifetime: 90 * 24 * time.Hour})
	config := configFor(t, authority)
	change(&config)
	m := open(t, config)
	serve(t, address, http.NotFoundHandler(), m.TLSConfig())
	return m, authority
}

func configFor(t *testing.T, authority *pebble.Authority) Config {
	return Config{
		Domains: []string{domain}, Directory: authority.Directory, Roots: authority.Roots, Dir: t.TempDir(),
		Logger: slog.New(slog.DiscardHandler),
	}
}

func open(t *testing.T, config Config) *Manager {
	t.Helper()
	m, err := New(config)
	must(t, err)
	m.client.PollInterval = 10 * time.Millisecond
	return m
}

func serve(t *testing.T, address string, handler http.Handler, secure *tls.Config) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skip("this system has only one loopback address")
	}
	must(t, err)
	if secure != nil {
		listener = tls.NewListener(listener, secure)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantFailure(t *testing.T, m *Manager, text string) error {
	t.Helper()
	err := m.maintain(t.Context())
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %q", err, text)
	}
	return err
}

func TestNoOrderWithoutRoom(t *testing.T) {
	m, authority := newManager(t, func(c *Config) { c.Dir = os.DevNull })
	_ = wantFailure(t, m, "cannot store it in "+os.DevNull)
	if authority.Requests.Load() != 0 || m.NotAfter().After(time.Now()) {
		t.Errorf("%d requests, a certificate until %v", authority.Requests.Load(), m.NotAfter())
	}
}

func TestUnstoredCertificateIsNotOrderedAgain(t *testing.T) {
	m, authority := newManager(t, func(*Config) {})
	if err := os.Mkdir(m.file, 0o700); err != nil {
		t.Fatal(err)
	}
	_ = wantFailure(t, m, "cannot store it")
	if due := m.untilDue().Round(time.Hour); due != 60*24*time.Hour {
		t.Errorf("due in %v", due)
	}

	authority.Requests.Store(0)
	if err := errors.Join(os.Remove(m.file), m.maintain(t.Context())); err != nil {
		t.Fatal(err)
	}
	restarted, err := New(m.config)
	if err != nil {
		t.Fatal(err)
	}
	if restarted.Problem() != nil || authority.Requests.Load() != 0 {
		t.Errorf("%v, after %d requests", restarted.Problem(), authority.Requests.Load())
	}
}

func TestRefusalsAreRetriedSlowly(t *testing.T) {
	nobody := testport.Address(t)
	m := open(t, configFor(t, pebble.Start(t, pebble.Config{HTTP: nobody, HTTPS: nobody, Lifetime: time.Hour})))
	err := wantFailure(t, m, "cannot reach this server")
	var pause time.Duration
	for _, minutes := range []time.Duration{20, 40, 80, 160, 320, 640, 720, 720} {
		if pause = m.nextPause(t.Context(), pause, err); pause != minutes*time.Minute {
			t.Errorf("a pause of %v, want %d minutes", pause, minutes)
		}
	}
}

func TestDeactivatedAccountIsReplaced(t *testing.T) {
	m, authority := newManager(t, func(*Config) {})
	key, err := StoredAccountKey(m.config.Dir, authority.Directory)
	must(t, err)
	deactivate := func(roots *x509.CertPool) error { return Deactivate(t.Context(), authority.Directory, roots, key) }
	if err := deactivate(authority.Roots); err == nil || !strings.Contains(err.Error(), "has no account") {
		t.Errorf("before its first use: %v", err)
	}

	must(t, m.maintain(t.Context()))
	if deactivate(x509.NewCertPool()) == nil {
		t.Error("an authority that is not trusted has deactivated it")
	}
	must(t, deactivate(authority.Roots))
	must(t, deactivate(authority.Roots))
	if _, err := m.register(t.Context()); !isDeactivated(err) {
		t.Errorf("the former key: %v", err)
	}

	former := m.Thumbprint()
	m.isForced = true
	must(t, m.maintain(t.Context()))
	must(t, m.loadAccount())
	if m.isForced || m.Thumbprint() == former {
		t.Error("it has no new certificate, or has not stored a new key")
	}
}

func TestUntrustedAuthority(t *testing.T) {
	m, _ := newManager(t, func(c *Config) { c.Roots = nil })
	_ = wantFailure(t, m, "needs --acme-ca")
}

func TestParseDomain(t *testing.T) {
	for typed, want := range map[string]string{
		" https://Tickets.Example.org/ ": "tickets.example.org", "bühne.example.": "xn--bhne-0ra.example",
		" ": "", "a..b": "", "a.test,b.test": "", "a.test:443": "", "../a": "", "192.0.2.1": "",
	} {
		if got, err := ParseDomain(typed); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v", typed, got, err)
		}
	}
}
