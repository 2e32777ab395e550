package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"github.com/mholt/acmez/v3"
	protocol "github.com/mholt/acmez/v3/acme"
)

const challengePath = "/.well-known/acme-challenge/"

// wellFormedToken matches at least 128 bits in base64url (RFC 8555, section 8.3).
var wellFormedToken = regexp.MustCompile(`^[A-Za-z0-9_-]{22,128}$`)

// Challenges returns a handler for port 80 that responds to the CA's HTTP-01 challenges, and passes other requests to
// next.
//
// The response depends only on the token in the URL and on the account key. Any front end that shares the key can
// therefore respond, whichever of them placed the order. Responding to every token is safe, because the response is
// valid only for this account.
func (m *Manager) Challenges(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, isChallenge := strings.CutPrefix(r.URL.Path, challengePath)
		thumbprint := m.Thumbprint()
		switch {
		case !isChallenge:
			next.ServeHTTP(w, r)
		case r.Method != http.MethodGet || thumbprint == "" || !wellFormedToken.MatchString(token):
			http.NotFound(w, r)
		default:
			w.Header().Set("Content-Type", "text/plain")
			w.Header().Set("X-Content-Type-Options", "nosniff")
			_, _ = io.WriteString(w, token+"."+thumbprint) // if this fails, the CA reports a failed challenge
		}
	})
}

// httpSolver is the acmez.Solver for HTTP-01 challenges on port 80. It does nothing, because Challenges needs no
// preparation.
type httpSolver struct{}

func (httpSolver) Present(context.Context, protocol.Challenge) error { return nil }
func (httpSolver) CleanUp(context.Context, protocol.Challenge) error { return nil }

// tlsSolver is the acmez.Solver for TLS-ALPN-01 challenges on port 443. The CA's handshake does not include the token,
// so only the front end that placed the order can respond.
type tlsSolver struct {
	byDomain sync.Map // maps a domain to the *tls.Certificate for its current challenge
}

func (p *tlsSolver) Present(_ context.Context, challenge protocol.Challenge) error {
	proof, err := acmez.TLSALPN01ChallengeCert(challenge)
	if err == nil {
		p.byDomain.Store(challenge.Identifier.Value, proof)
	}
	return err
}

func (p *tlsSolver) CleanUp(_ context.Context, challenge protocol.Challenge) error {
	p.byDomain.Delete(challenge.Identifier.Value)
	return nil
}

func (p *tlsSolver) get(domain string) (*tls.Certificate, error) {
	if proof, ok := p.byDomain.Load(domain); ok {
		return proof.(*tls.Certificate), nil
	}
	return nil, fmt.Errorf("this front end has no challenge for %q", domain)
}
