package access

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// identityProvider publishes its configuration and keys as an http.Handler, and signs tokens. It is
// safe for concurrent use.
type identityProvider struct {
	*http.ServeMux

	mu  sync.Mutex
	key jose.JSONWebKey
}

func newProvider(t *testing.T) *identityProvider {
	t.Helper()
	p := &identityProvider{ServeMux: http.NewServeMux()}
	p.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{
			"issuer": issuerURL, "jwks_uri": issuerURL + "/keys",
			"authorization_endpoint": issuerURL + "/auth", "token_endpoint": issuerURL + "/token",
			"authorization_response_iss_parameter_supported": true,
		})
	})
	p.HandleFunc("GET /keys", p.keys)
	p.rotate(t)
	return p
}

// rotate replaces the key that signs tokens.
func (p *identityProvider) rotate(t *testing.T) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.key = jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.RS256), Use: "sig"}
}

// sign returns a token with the claims, to which it adds iss, iat and exp where they are missing.
func (p *identityProvider) sign(t *testing.T, claims map[string]any) string {
	t.Helper()
	now := time.Now().Unix()
	all := map[string]any{"iss": issuerURL, "iat": now, "exp": now + 300}
	maps.Copy(all, claims)
	payload, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: p.key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// keys serves the key, and as providers do, one of an unknown kind and one for encryption.
func (p *identityProvider) keys(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	other := p.key.Public()
	other.KeyID, other.Algorithm, other.Use = "encrypts", "RSA-OAEP", "enc"
	_ = json.NewEncoder(w).Encode(map[string]any{"keys": []any{map[string]string{"kty": "unknown"}, other, p.key.Public()}})
}
