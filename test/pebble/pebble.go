// Package pebble runs Let's Encrypt's test authority on loopback, inside a test.
package pebble

import (
	"crypto/x509"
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
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Config describes an authority. For it, every domain points to 127.0.0.1.
type Config struct {
	HTTP, HTTPS string        // 127.0.0.1:PORT, where it looks in place of ports 80 and 443
	Lifetime    time.Duration // of its certificates
}

// Authority is a running Pebble.
type Authority struct {
	Directory string         // for --acme-directory
	CAFile    string         // for --acme-ca and for clients: the roots of Directory and of what it issues
	Roots     *x509.CertPool // the same roots
	Requests  atomic.Int64   // how many it has received
}

// Start runs an authority until the test ends. It sets environment variables, so the test cannot be parallel.
func Start(t testing.TB, config Config) *Authority {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	t.Setenv("PEBBLE_AUTHZREUSE", "0")

	logger, store := log.New(io.Discard, "", 0), db.NewMemoryStore()
	profiles := map[string]ca.Profile{"default": {ValidityPeriod: uint64(config.Lifetime.Seconds())}}
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, profiles)
	validator := va.New(logger, port(config.HTTP), port(config.HTTPS), false, startDNS(t), store)
	web := wfe.New(logger, store, validator, issuer, []string{"pebble.test"}, false, false, 0, 0)
	handler := web.Handler()

	a := &Authority{CAFile: filepath.Join(t.TempDir(), "pebble.pem"), Roots: x509.NewCertPool()}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.Requests.Add(1)
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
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

// startDNS runs a name server that knows only 127.0.0.1, and returns its address.
func startDNS(t testing.TB) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		if question := query.Question[0]; question.Qtype == dns.TypeA {
			header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
			reply.Answer = []dns.RR{&dns.A{Hdr: header, A: net.IPv4(127, 0, 0, 1)}}
		}
		_ = w.WriteMsg(reply) // Pebble reports a missing answer
	}
	go func() { _ = dns.ActivateAndServe(listener, nil, dns.HandlerFunc(answer)) }() // ends with the listener
	return listener.Addr().String()
}
