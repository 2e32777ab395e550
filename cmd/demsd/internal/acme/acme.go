// Package acme gets and renews the certificate of a front end from an authority such as Let's Encrypt.
//
// acmez speaks the protocol. This package decides when to ask: only Run does, so no visitor can cause an order, and
// every failure has a cause that can be shown. Front ends under one name share the account's key, and nothing else.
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

// LetsEncrypt is the directory of the usual authority.
const LetsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

// requestTimeout bounds one request to the authority.
const requestTimeout = 30 * time.Second

// Config says what to ask for, and where. Using it accepts the authority's terms.
type Config struct {
	Domains   []string       // as ParseDomains returns them
	Email     string         // for the authority's notices; optional
	Directory string         // the authority's URL
	Roots     *x509.CertPool // trusted for Directory; nil for the system's
	Dir       string         // keeps the account and the certificate
	HasHTTP   bool           // Challenges is served, too, and not only TLSConfig
	Logger    *slog.Logger
	// FrontEnds returns how many front ends may share the account, and so its limits. Nil: only this one.
	FrontEnds func(ctx context.Context) int
}

// Manager keeps a certificate valid while Run runs.
type Manager struct {
	config    Config
	client    *protocol.Client
	transport *transport // of client
	authority string     // its name in files
	file      string     // holds key and chain, so that a crash cannot part them
	jitter    float64    // from 0 to 1; keeps front ends with the same certificate from ordering together

	recountAfter time.Duration // registrationTime, except in tests

	// placeholder is shown until there is a certificate. Nobody trusts it, but health checks get an answer.
	placeholder *tls.Certificate
	current     atomic.Pointer[tls.Certificate]
	account     atomic.Pointer[account]
	problem     atomic.Pointer[error]
	solver      tlsSolver

	// Only Run uses these.
	unsaved       []byte    // the current certificate, until it is in the file
	noOrderBefore time.Time // no regular order before then, even if a wrong clock makes a new certificate look old
	isForced      bool      // an operator has asked for a new certificate
	failures      int       // of challenges in a row, while other front ends share the account
	advice        advice
}

// New loads the account's key and the stored certificate, if there is one. It does not contact the authority.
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

	// Each authority has its own file, so a certificate from a trial does not outlast the trial.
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

// fileName returns the name of an authority in files. It is part of the stored format.
func fileName(directory *url.URL) string {
	name := strings.TrimRight(strings.ToLower(directory.Host+directory.Path), "/-")
	name = strings.NewReplacer("/", "-", ":", "-", " ", "_", "+", "_plus_", "..", "").Replace(name)
	return unsafeInNames.ReplaceAllString(name, "")
}

// TLSConfig shows the current certificate, and answers the authority's challenges on port 443.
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

// NotAfter returns when the certificate ends. Before the first one, that is in the past.
func (m *Manager) NotAfter() time.Time { return m.shown().Leaf.NotAfter }

// Lifetime returns for how long the certificate was issued.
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

func (m *Manager) shown() *tls.Certificate {
	if current := m.current.Load(); current != nil {
		return current
	}
	return m.placeholder
}
