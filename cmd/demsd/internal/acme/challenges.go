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

// Challenges answers the authority's challenges on port 80, and passes other requests on.
//
// The answer follows from the token and the account, so it is also right for the order of another front end with that
// account. It proves nothing for any other account.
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
			_, _ = io.WriteString(w, token+"."+thumbprint) // the authority reports a missing answer
		}
	})
}

// httpSolver is the acmez.Solver for port 80, where Challenges needs no preparation.
type httpSolver struct{}

func (httpSolver) Present(context.Context, protocol.Challenge) error { return nil }
func (httpSolver) CleanUp(context.Context, protocol.Challenge) error { return nil }

// tlsSolver is the acmez.Solver for port 443. A handshake has no token, so only the front end that orders can answer.
type tlsSolver struct {
	byDomain sync.Map // of *tls.Certificate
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
