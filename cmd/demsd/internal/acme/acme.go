// Package acme gets and renews the certificate of one domain from an authority such as Let's Encrypt.
//
// certmagic speaks the protocol and answers the challenges. This package decides when to ask: only Run does, so
// no visitor can cause an order, and every failure has a cause that can be shown.
package acme

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"go.uber.org/zap"
)

// LetsEncrypt is the directory of the usual authority.
const LetsEncrypt = certmagic.LetsEncryptProductionCA

// Config says what to ask for, and where. Using it accepts the authority's terms.
type Config struct {
	Domain    string         // as ParseDomain returns it
	Email     string         // for the authority's notices; optional
	Directory string         // the authority's URL
	Roots     *x509.CertPool // trusted for Directory; nil for the system's
	Dir       string         // keeps the account and the certificate
	HTTPS     *net.TCPAddr   // where TLSConfig is served
	HTTP      *net.TCPAddr   // where Challenges is served; optional
	Logger    *slog.Logger
}

// Manager keeps a certificate valid while Run runs.
type Manager struct {
	config Config
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
	file   string // holds key and chain, so that a crash cannot part them

	// standIn is shown until there is a certificate. Nobody trusts it, but health checks get an answer.
	standIn *tls.Certificate
	current atomic.Pointer[tls.Certificate]
	problem atomic.Pointer[error]

	// Only Run uses these.
	unsaved   []byte    // the current certificate, until it is in the file
	restUntil time.Time // no order before then, even if a wrong clock makes a new certificate look old
}

// New loads the stored certificate, if there is one. It does not contact the authority.
func New(config Config) (*Manager, error) {
	standIn, err := selfSigned(config.Domain)
	if err != nil {
		return nil, err
	}
	m := &Manager{config: config, standIn: standIn}
	m.setUpIssuer()

	// Each authority has its own file, so a certificate from a trial does not outlast the trial.
	m.file = filepath.Join(config.Dir, config.Domain+"_"+certmagic.StorageKeys.Safe(m.issuer.IssuerKey())+".pem")
	stored, err := tls.LoadX509KeyPair(m.file, m.file)
	switch {
	case err == nil:
		m.current.Store(&stored)
	case !errors.Is(err, fs.ErrNotExist):
		config.Logger.Warn("the stored certificate is unusable; asking for a new one", "file", m.file, "error", err)
	}
	return m, nil
}

func (m *Manager) setUpIssuer() {
	quiet := zap.NewNop() // failures come back as errors
	cache := certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return m.magic, nil },
		Logger:           quiet,
	})
	cache.Stop() // it stays empty, and needs no maintenance
	m.magic = certmagic.New(cache, certmagic.Config{Storage: &certmagic.FileStorage{Path: m.config.Dir}, Logger: quiet})

	// certmagic finds these ports taken, and leaves the challenges to their servers.
	template := certmagic.ACMEIssuer{
		CA: m.config.Directory, TrustedRoots: m.config.Roots, Email: m.config.Email, Agreed: true, Logger: quiet,
		ListenHost: m.config.HTTPS.IP.String(), AltTLSALPNPort: m.config.HTTPS.Port,
		DisableHTTPChallenge: m.config.HTTP == nil,
	}
	if m.config.HTTP != nil {
		template.AltHTTPPort = m.config.HTTP.Port
	}
	m.issuer = certmagic.NewACMEIssuer(m.magic, template)
	m.magic.Issuers = []certmagic.Issuer{m.issuer}
}

// TLSConfig shows the current certificate, and answers the authority's challenges on port 443.
func (m *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1", acmez.ACMETLS1Protocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if hello.ServerName == m.config.Domain && slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
				return m.magic.GetCertificate(hello)
			}
			return m.shown(), nil
		},
	}
}

// Challenges answers the authority's challenges on port 80, and passes other requests on.
func (m *Manager) Challenges(next http.Handler) http.Handler {
	return m.issuer.HTTPChallengeHandler(next)
}

// NotAfter returns when the certificate ends. Before the first one, that is in the past.
func (m *Manager) NotAfter() time.Time { return m.shown().Leaf.NotAfter }

// Problem returns why the certificate is missing, overdue or not stored, or nil.
func (m *Manager) Problem() error {
	if last := m.problem.Load(); last != nil {
		return *last
	}
	if m.current.Load() == nil {
		return fmt.Errorf("waiting for the first one from %s", m.config.Directory)
	}
	return nil
}

func (m *Manager) shown() *tls.Certificate {
	if current := m.current.Load(); current != nil {
		return current
	}
	return m.standIn
}
