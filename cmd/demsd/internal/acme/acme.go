// Package acme obtains and renews a front end's HTTPS certificate from an ACME certificate authority (CA), such as
// Let's Encrypt.
//
// The library acmez implements the protocol, and this package decides when to order a certificate. Only Manager.Run
// does so, never a TLS handshake. A visitor therefore cannot cause an order, and the cause of every failure is
// available from Manager.Problem. Front ends that serve the same domain share the account key, but each orders its own
// certificate.
//
// The package owns the files in Config.Dir. It starts no goroutine of its own: the caller runs Manager.Run.
package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3"
	protocol "github.com/mholt/acmez/v3/acme"
)

// LetsEncrypt is the directory URL of Let's Encrypt, the default CA.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// requestTimeout bounds one request to the CA.
const requestTimeout = 30 * time.Second

// Config specifies which certificate to order, and from which CA. A Manager accepts the CA's terms of service, so the
// caller must have the operator's consent.
type Config struct {
	Domains   []string       // as ParseDomains returns them
	Email     string         // for notices from the CA; optional
	Directory string         // the CA's directory URL
	Roots     *x509.CertPool // trusted for Directory; nil for the system's
	Dir       string         // the local directory for the account key and the certificate
	HasHTTP   bool           // the caller serves Challenges on port 80, in addition to TLSConfig on port 443
	Logger    *slog.Logger
	// FrontEnds returns how many front ends may share the account, and therefore its rate limits. If it is nil, this
	// front end is the only one.
	FrontEnds func(ctx context.Context) int
}

// Manager keeps a certificate valid while Run runs.
type Manager struct {
	config    Config
	client    *protocol.Client
	transport *transport // of client
	authority string     // the CA's name in file names; see fileName
	file      string     // one file for the private key and the chain, so that they match even after a crash
	jitter    float64    // random, from 0 to 1; keeps front ends with the same certificate from renewing together

	recountAfter time.Duration // registrationTime, except in tests

	// placeholder is a self-signed, expired certificate that is presented until there is a real one. No client trusts
	// it, but health checks that skip verification can complete the handshake.
	placeholder *tls.Certificate
	current     atomic.Pointer[tls.Certificate]
	account     atomic.Pointer[account]
	problem     atomic.Pointer[error]
	solver      tlsSolver

	// Only Run uses these.
	unsaved       []byte    // the current key and chain as PEM, until they have been written to file
	noOrderBefore time.Time // no regular renewal before this time, even if a wrong clock makes a new certificate look old
	isForced      bool      // an operator has asked for a new certificate
	failures      int       // consecutive failed challenges on port 80, while other front ends share the account
	advice        advice
}

// New loads or creates the account key, and loads the stored certificate if there is one. It does not contact the CA.
func New(config Config) (*Manager, error) {
	placeholder, err := selfSigned(config.Domains)
	if err != nil {
		return nil, err
	}
	directory, err := url.Parse(config.Directory)
	if err != nil {
		return nil, err
	}
	m := &Manager{
		config: config, authority: fileName(directory), jitter: rand.Float64(), placeholder: placeholder,
		advice: advice{askAt: time.Now().Add(firstAdviceAfter)}, recountAfter: registrationTime,
	}
	m.client, m.transport = newClient(config)
	_ = m.loadAccount() // Run tries again, and reports the failure

	// Each CA has its own file, so a certificate from a test CA is not used after a switch to the real one.
	m.file = filepath.Join(config.Dir, config.Domains[0]+"_"+m.authority+".pem")
	stored, err := tls.LoadX509KeyPair(m.file, m.file)
	switch {
	case err == nil:
		m.current.Store(&stored)
	case !errors.Is(err, fs.ErrNotExist):
		config.Logger.Warn("the stored HTTPS certificate cannot be loaded; requesting a new one", "file", m.file, "error", err)
	}
	return m, nil
}

func newClient(config Config) (*protocol.Client, *transport) {
	own := &transport{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: config.Roots}, IdleConnTimeout: requestTimeout,
	}}
	return &protocol.Client{
		Directory: config.Directory, UserAgent: "DEMS", HTTPClient: &http.Client{Transport: own, Timeout: requestTimeout},
	}, own
}

var unsafeInNames = regexp.MustCompile(`[^\w@.-]`)

// fileName converts a CA's directory URL into a part of a file name. Existing files depend on the result, so it must
// not change.
func fileName(directory *url.URL) string {
	name := strings.TrimRight(strings.ToLower(directory.Host+directory.Path), "/-")
	name = strings.NewReplacer("/", "-", ":", "-", " ", "_", "+", "_plus_", "..", "").Replace(name)
	return unsafeInNames.ReplaceAllString(name, "")
}

// TLSConfig returns a configuration that presents the current certificate, and responds to the CA's TLS-ALPN-01
// challenges on port 443.
func (m *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1", acmez.ACMETLS1Protocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
				return m.solver.get(hello.ServerName)
			}
			return m.shown(), nil
		},
	}
}

// NotAfter returns when the certificate expires. Until there is a certificate, it returns a time in the past.
func (m *Manager) NotAfter() time.Time { return m.shown().Leaf.NotAfter }

// Lifetime returns the length of the certificate's validity period.
func (m *Manager) Lifetime() time.Duration { return lifetime(m.shown().Leaf) }

// Problem returns why the certificate is missing, overdue or not stored, or nil.
func (m *Manager) Problem() error {
	if last := m.problem.Load(); last != nil {
		return *last
	}
	if m.current.Load() == nil {
		return fmt.Errorf("waiting for the first one from %s", m.config.Directory)
	}
	if time.Now().After(m.NotAfter()) {
		return fmt.Errorf("it has expired; waiting for the next one from %s", m.config.Directory)
	}
	return nil
}

// shown returns the certificate that is presented to clients.
func (m *Manager) shown() *tls.Certificate {
	if current := m.current.Load(); current != nil {
		return current
	}
	return m.placeholder
}
