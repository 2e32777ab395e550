// Package pebble runs Let's Encrypt's test authority, and a name server, inside a test.
package pebble

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/core"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"

	"dems/test/testport"
)

// Config describes an authority.
type Config struct {
	HTTP, HTTPS string        // IP:PORT, whose ports it asks in place of 80 and 443
	Lifetime    time.Duration // of its certificates
	Host        string        // the address on which it listens; default 127.0.0.1
	Names       *Names        // where it looks domains up; by default, all point to 127.0.0.1
}

// Authority is a running Pebble.
type Authority struct {
	Directory string         // for --acme-directory
	CAFile    string         // for --acme-ca and for clients: the roots of Directory and of what it issues
	Roots     *x509.CertPool // the same roots
	Requests  atomic.Int64   // how many it has received
	Orders    atomic.Int64   // how many of them asked for a certificate

	store *db.MemoryStore
}

// Start runs an authority until the test ends. It sets environment variables, so the test cannot be parallel.
func Start(t testing.TB, config Config) *Authority {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	t.Setenv("PEBBLE_AUTHZREUSE", "0")

	if config.Names == nil {
		config.Names = StartNames(t, testport.Address(t))
	}

	logger, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	profiles := map[string]ca.Profile{"default": {ValidityPeriod: uint64(config.Lifetime.Seconds())}}
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, profiles)
	validator := va.New(logger, port(config.HTTP), port(config.HTTPS), false, config.Names.Address, store)
	web := wfe.New(logger, store, validator, issuer, []string{"pebble.test"}, false, false, 0, 0)
	handler := web.Handler()

	a := &Authority{CAFile: filepath.Join(t.TempDir(), "pebble.pem"), Roots: x509.NewCertPool(), store: store}
	server := serveTLS(t, cmp.Or(config.Host, "127.0.0.1"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.Requests.Add(1)
		if r.URL.Path == "/order-plz" {
			a.Orders.Add(1)
		}
		handler.ServeHTTP(w, r)
	}))
	a.Directory = server.URL + wfe.DirectoryPath

	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	roots = append(roots, issuer.GetRootCert(0).PEM()...)
	a.Roots.AppendCertsFromPEM(roots)
	if err := os.WriteFile(a.CAFile, roots, 0o600); err != nil {
		t.Fatal(err)
	}
	return a
}

func port(address string) int { return int(netip.MustParseAddrPort(address).Port()) }

// AskForRenewal makes the authority advise that leaf be renewed at once (RFC 9773).
func (a *Authority) AskForRenewal(t testing.TB, leaf *x509.Certificate) {
	t.Helper()
	advice, err := json.Marshal(core.RenewalInfoImmediate(time.Now()))
	must(t, err)
	must(t, a.store.SetARIResponse(leaf.SerialNumber, string(advice)))
}

// IsDeactivated reports whether the account of key has been deactivated. The account has to exist.
func (a *Authority) IsDeactivated(t testing.TB, key *ecdsa.PublicKey) bool {
	t.Helper()
	account, err := a.store.GetAccountByKey(key)
	must(t, err)
	if account == nil {
		t.Fatal("the key has no account")
	}
	return account.Status == "deactivated"
}

// serveTLS serves handler on a free port of host, with a certificate for that address.
func serveTLS(t testing.TB, host string, handler http.Handler) *httptest.Server {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Pebble's directory"}, IPAddresses: []net.IP{net.ParseIP(host)},
		NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(50, 0, 0), IsCA: true, BasicConstraintsValid: true,
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	must(t, err)

	server := &httptest.Server{
		Listener: listener, Config: &http.Server{Handler: handler},
		TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
