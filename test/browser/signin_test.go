//go:build linux

package browser

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/go-jose/go-jose/v4"

	"dems/test/internal/harness"
)

// identityProvider is a fake OpenID Connect provider that signs every visitor in as MTLC0007.
type identityProvider struct {
	*httptest.Server
	t   *testing.T
	key jose.JSONWebKey

	mu           sync.Mutex
	challenges   map[string]string // the PKCE challenge of each authorization code
	accessTokens []string          // those that have not expired
	refreshToken string            // the only one that works
	refreshes    int
	failsWith    int      // the status of the token endpoint; 0 while it works
	issuers      []string // the iss parameters of its authorization responses
	prompt       string   // of the latest authorization request
	exchanges    int      // of authorization codes
}

const tokenLifetimeSeconds = 300

// providerScope is the scope that the provider demands.
const providerScope = "openid offline_access api://dems/book"

func startIdentityProvider(t *testing.T) *identityProvider {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	p := &identityProvider{t: t, key: jose.JSONWebKey{Key: key, KeyID: "1", Algorithm: string(jose.RS256), Use: "sig"}, challenges: map[string]string{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		p.answer(w, map[string]any{
			"issuer": p.URL, "jwks_uri": p.URL + "/keys", "authorization_endpoint": p.URL + "/authorize", "token_endpoint": p.URL + "/token",
			"authorization_response_iss_parameter_supported": true,
		})
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		p.answer(w, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}})
	})
	mux.HandleFunc("GET /authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)
	p.Server = httptest.NewTLSServer(mux)
	t.Cleanup(p.Close)
	p.respondAs(p.URL)
	return p
}

func (p *identityProvider) respondAs(issuers ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.issuers = issuers
}

// expect checks how many codes the console has exchanged, and the prompt that it has last asked for.
func (p *identityProvider) expect(exchanges int, prompt string) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.exchanges != exchanges || p.prompt != prompt {
		p.t.Errorf("got %d exchanges and the prompt %q, want %d and %q", p.exchanges, p.prompt, exchanges, prompt)
	}
}

func (p *identityProvider) answer(w http.ResponseWriter, value any) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(value); err != nil {
		p.t.Error(err)
	}
}

// authorize redirects the browser to the console with a code.
func (p *identityProvider) authorize(w http.ResponseWriter, r *http.Request) {
	asked := r.URL.Query()
	if asked.Get("response_type") != "code" || asked.Get("code_challenge_method") != "S256" || asked.Get("client_id") != "console" {
		p.t.Errorf("the console asks for %v", asked)
	}
	if asked.Get("scope") != providerScope || asked.Get("audience") != "dems" {
		p.t.Errorf("the console asks for the scope %q and the audience %q", asked.Get("scope"), asked.Get("audience"))
	}
	if asked.Get("nonce") == "" {
		p.t.Errorf("the console sends no nonce, which Glewlwyd demands: %v", asked)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.prompt = asked.Get("prompt")
	code := rand.Text()
	p.challenges[code] = asked.Get("code_challenge")
	back := url.Values{"code": {code}, "state": {asked.Get("state")}, "iss": p.issuers}
	http.Redirect(w, r, asked.Get("redirect_uri")+"?"+back.Encode(), http.StatusFound)
}

// token returns a token for a code and the secret that belongs to the code's challenge, or for the newest
// refresh token.
func (p *identityProvider) token(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failsWith != 0 {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.WriteHeader(p.failsWith)
		return
	}

	sum := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	challenge := p.challenges[r.FormValue("code")]
	if r.FormValue("code") != "" {
		p.exchanges++
	}
	if r.FormValue("grant_type") == "refresh_token" {
		p.refreshes++
		if r.FormValue("refresh_token") != p.refreshToken || r.FormValue("client_id") != "console" {
			p.t.Errorf("the console refreshes with %v; the newest refresh token is %s", r.Form, p.refreshToken)
		}
	} else if challenge != base64.RawURLEncoding.EncodeToString(sum[:]) {
		p.t.Errorf("the verifier %q does not fit the challenge %q", r.FormValue("code_verifier"), challenge)
	}

	now := time.Now().Unix()
	payload, _ := json.Marshal(map[string]any{ // always works
		"iss": p.URL, "aud": "dems", "user": "MTLC0007", "iat": now, "exp": now + tokenLifetimeSeconds, "jti": rand.Text(),
	})
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: p.key}, nil)
	if err != nil {
		p.t.Error(err)
		return
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		p.t.Error(err)
		return
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		p.t.Error(err)
	}

	p.accessTokens = append(p.accessTokens, token)
	p.refreshToken = rand.Text()
	p.answer(w, map[string]any{
		"access_token": token, "token_type": "Bearer", "expires_in": tokenLifetimeSeconds, "refresh_token": p.refreshToken,
	})
}

// TestConsoleSignIn signs in to the console through an identity provider, and with pasted tokens.
func TestConsoleSignIn(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	provider := startIdentityProvider(t)
	folder := t.TempDir()
	issuers, authority := filepath.Join(folder, "issuers.json"), filepath.Join(folder, "ca.pem")
	entries, _ := json.Marshal([]map[string]string{
		{"issuer": provider.URL, "audience": "dems", "user": "user", "client": "console", "scope": providerScope},
	})
	for file, content := range map[string][]byte{
		issuers:   entries,
		authority: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw}),
	} {
		if err := os.WriteFile(file, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	c := harness.StartProcesses(t, 1, "DEMSD_ISSUERS="+issuers, "SSL_CERT_FILE="+authority)

	w := openWindow(t, browser, c.URL, phoneWidth, provider.URL)
	w.shows("Paste a token")
	w.auditLayouts("signing in", "body", allWidths...)
	signIn := "Sign in with " + provider.Listener.Addr().String()
	for _, issuers := range [][]string{{"https://other.example"}, {provider.URL + "/"}, {provider.URL, "https://other.example"}, nil} {
		provider.respondAs(issuers...)
		w.runScript(`window.isOld = true`)
		w.click(signIn)
		w.waitUntil(`!window.isOld && document.querySelector('[data-key="note problem"][role=alert]') !== null`)
	}
	provider.expect(0, "")

	provider.respondAs(provider.URL)
	w.click(signIn)
	w.shows("MTLC0007")
	provider.expect(1, "")
	w.shows("Your bookings")
	if address := evaluate[string](w, `location.href`); address != c.URL+"/#events" {
		t.Errorf("the address is %s; a code or a token in it could be seen by others", address)
	}
	w.click("MTLC0007 customer")
	w.click("Sign out")
	w.click(signIn)
	w.shows("Your bookings")
	provider.expect(2, "login") // or the provider's own session would sign the next person in

	w = openWindow(t, browser, c.URL, 1600)
	paste := func(token string) {
		w.do(chromedp.SetValue(chromedp.CSS("#token"), token))
		w.click("Use this token")
	}
	paste("not a token")
	w.shows("You are not signed in.")
	paste(c.NewUserClient("", 1).Token) // an operator's
	w.shows("n1 is the only node.")
	c.Kill("fe1")
	w.shows("The server is not responding.")
	c.Start("fe1")
	w.shows("n1 is the only node.")
	w.click("tests operator")                                      // the account link: the harness's operator is named "tests"
	paste(`"Bearer ` + c.NewUserClient("OTWC0007", 1).Token + `"`) // the page strips the quotes and the prefix
	w.shows("Your bookings")
	c.MustSend(http.MethodPost, "/v1/revocations", map[string]any{"subject": "OTWC0007"})
	w.shows("Your session has expired or been revoked.")
}
