//go:build linux

package faults

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems/test/internal/harness"
)

// mockIssuer is an identity provider with a private CA. It publishes its key and signs tokens.
type mockIssuer struct {
	*httptest.Server
	t   *testing.T
	key atomic.Pointer[jose.JSONWebKey]
}

func startMockIssuer(t *testing.T) *mockIssuer {
	m := &mockIssuer{t: t}
	m.rotate()

	routes := http.NewServeMux()
	routes.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer":"https://%s","jwks_uri":"https://%[1]s/keys"}`, r.Host)
	})
	routes.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{m.key.Load().Public()}})
	})
	m.Server = httptest.NewTLSServer(routes)
	t.Cleanup(m.Close)
	return m
}

func (m *mockIssuer) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *mockIssuer) rotate() {
	_, key, err := ed25519.GenerateKey(nil)
	m.must(err)
	m.key.Store(&jose.JSONWebKey{Key: key, KeyID: rand.Text()})
}

// environment returns the variables that make a front end trust the issuer. Its first key is also that of the issuer "shop".
func (m *mockIssuer) environment() []string {
	folder := m.t.TempDir()
	issuers, root := filepath.Join(folder, "issuers.json"), filepath.Join(folder, "ca.pem")
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{m.key.Load().Public()}})
	m.must(err)
	m.must(os.WriteFile(filepath.Join(folder, "shop.json"), keys, 0o600))
	m.must(os.WriteFile(issuers, fmt.Appendf(nil, `[{"issuer":%q,"audience":"dems","user":"sub"},
		{"issuer":"shop","keys":"shop.json","audience":"dems","user":"sub"}]`, m.URL), 0o600))
	m.must(os.WriteFile(root, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: m.Certificate().Raw}), 0o600))
	return []string{"DEMSD_ISSUERS=" + issuers, "DEMSD_ISSUERS_CA_FILE=" + root}
}

// signIn returns a client of the manager TORM0001 whose token has these claims, too.
func (m *mockIssuer) signIn(claims map[string]any) *harness.UserClient {
	now := time.Now().Unix()
	all := map[string]any{"iss": m.URL, "aud": "dems", "sub": "TORM0001", "iat": now, "exp": now + 3600}
	maps.Copy(all, claims)
	payload, err := json.Marshal(all)
	m.must(err)

	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: m.key.Load()}, nil)
	m.must(err)
	signed, err := signer.Sign(payload)
	m.must(err)
	token, err := signed.CompactSerialize()
	m.must(err)
	return &harness.UserClient{Client: harness.NewClient(m.t), Token: token}
}

// expectStatus repeats a request while its answer is 503, as clients do.
func expectStatus(p *harness.UserClient, t *testing.T, want int, method, url, body string) {
	t.Helper()
	harness.Eventually(t, harness.ReadyDeadline, "an answer", func() error {
		got := p.Ask(t.Context(), method, url, body)
		if got == http.StatusServiceUnavailable {
			return errors.New("unavailable")
		}
		if got != want {
			t.Errorf("%s %s: status %d, want %d", method, url, got, want)
		}
		return nil
	})
}

func TestTokensOfAProvider(t *testing.T) {
	t.Parallel()
	issuer := startMockIssuer(t)
	c := harness.StartProcesses(t, 1, issuer.environment()...)
	identity := c.URL + "/v1/identity"
	expectStatus(issuer.signIn(nil), t, http.StatusOK, http.MethodGet, identity, "")

	t.Run("16 KiB", func(t *testing.T) {
		const maxTokenBytes = 16 << 10
		const padding, tolerance = 12_050, 32 // with the other claims and in base64, the padding almost fills a token
		manager := issuer.signIn(map[string]any{"groups": strings.Repeat("g", padding)})
		if size := len(manager.Token); size < maxTokenBytes-tolerance || size > maxTokenBytes {
			t.Fatalf("the token has %d bytes", size)
		}

		event := c.URL + "/v1/events/seminar/TORM100519"
		expectStatus(manager, t, http.StatusCreated, http.MethodPut, event, `{"capacity":3}`)
		expectStatus(manager, t, http.StatusOK, http.MethodGet, event, "")
		expectStatus(manager, t, http.StatusOK, http.MethodGet, c.URL+"/v1/logs/TOR", "")
	})

	t.Run("reason in the audit line", func(t *testing.T) {
		expectStatus(issuer.signIn(map[string]any{"aud": "mail"}), t, http.StatusUnauthorized, http.MethodGet, identity, "")
		harness.Eventually(t, harness.ReadyDeadline, "the audit line", func() error {
			log := harness.Tail(filepath.Join(c.DataDir, "fe1", "log"))
			if !strings.Contains(log, "The token's audience (aud)") {
				return errors.New(log)
			}
			return nil
		})
	})

	t.Run("revoked with a clock that is ahead", func(t *testing.T) {
		// The issuer's clock is 30 s ahead, so the token seems to be issued after the revocation.
		customer := issuer.signIn(map[string]any{"sub": "MTLC0001", "iat": time.Now().Unix() + 30})
		expectStatus(customer, t, http.StatusOK, http.MethodGet, identity, "")

		c.MustSend(http.MethodPost, "/v1/revocations", map[string]string{"subject": "MTLC0001"})
		harness.Eventually(t, harness.ReadyDeadline, "the token is void", func() error {
			status := customer.Ask(t.Context(), http.MethodGet, identity, "")
			if status != http.StatusUnauthorized {
				return fmt.Errorf("status %d", status)
			}
			return nil
		})
	})

	t.Run("advice for a backdated token", func(t *testing.T) {
		const backdating = 5 * time.Minute // as in Microsoft Entra ID
		customer := issuer.signIn(map[string]any{"sub": "MTLC0002", "iat": time.Now().Add(-backdating).Unix()})
		earliest := time.Now().Add(backdating + time.Minute)
		c.MustSend(http.MethodPost, "/v1/revocations", map[string]string{"subject": "MTLC0002"})

		advice := regexp.MustCompile(`(?m)who=MTLC0002 .*Get a new token at (\S+)`)
		harness.Eventually(t, harness.ReadyDeadline, "the advice", func() error {
			customer.Ask(t.Context(), http.MethodGet, identity, "")
			found := advice.FindStringSubmatch(harness.Tail(filepath.Join(c.DataDir, "fe1", "log")))
			if found == nil {
				return errors.New("the audit trail has none")
			}
			if advised, _ := time.Parse(time.RFC3339, found[1]); advised.Before(earliest) {
				t.Errorf("the advised time is %s, want %s or later", found[1], earliest)
			}
			return nil
		})
	})

	t.Run("a shop's key", func(t *testing.T) {
		expectStatus(issuer.signIn(map[string]any{"iss": "shop", "sub": "TORC0001"}), t, http.StatusOK, http.MethodGet, identity, "")
		expectStatus(issuer.signIn(map[string]any{"iss": "shop", "sub": "TORM0001"}), t, http.StatusUnauthorized, http.MethodGet, identity, "")
	})

	t.Run("rotated key", func(t *testing.T) {
		issuer.rotate()
		expectStatus(issuer.signIn(nil), t, http.StatusOK, http.MethodGet, identity, "")
	})
}
