package access

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems"
)

// authority is a folder with a signing key, and the signer and verifier that use it.
type authority struct {
	dir      string
	signer   *Signer
	verifier *Verifier
}

func newAuthority(t testing.TB, change func(*VerifierConfig)) *authority {
	t.Helper()
	a := &authority{dir: t.TempDir()}
	a.signer = a.addKey(t, "tokens")
	config := VerifierConfig{Dir: a.dir}
	if change != nil {
		change(&config)
	}
	var err error
	if a.verifier, err = NewVerifier(config); err != nil {
		t.Fatal(err)
	}
	return a
}

func (a *authority) addKey(t testing.TB, name string) *Signer {
	t.Helper()
	if err := CreateKey(a.dir, a.dir, name); err != nil {
		t.Fatal(err)
	}
	signer, err := LoadSigner(filepath.Join(a.dir, name+".key"))
	if err != nil {
		t.Fatal(err)
	}
	return signer
}

func sign(t testing.TB, signer *Signer, identity Identity, lifetime time.Duration) string {
	t.Helper()
	token, err := signer.Sign(identity, lifetime)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// signClaims signs any content with the authority's key.
func (a *authority) signClaims(t testing.TB, claims map[string]any) string {
	t.Helper()
	payload, err := json.Marshal(claims)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := a.signer.signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func user(t testing.TB, id string) Identity {
	t.Helper()
	parsed, ok := dems.ParseUserID(id)
	if !ok {
		t.Fatalf("%s is no user", id)
	}
	return UserIdentity(parsed)
}

// wantRefused checks the code and a part of the detail of a refusal.
func wantRefused(t *testing.T, v *Verifier, token, detail string) {
	t.Helper()
	identity, err := v.Verify(token)
	if dems.CodeOf(err) != dems.Unauthenticated || !strings.Contains(err.Error(), detail) {
		t.Errorf("%+v, %v, want a refusal with %q", identity, err, detail)
	}
}

func TestTokens(t *testing.T) {
	a := newAuthority(t, nil)
	for _, want := range []Identity{
		user(t, "TORM2345"), user(t, "MTLC0001"), {Role: Operator, Name: "alice"}, {Role: Auditor, Name: "bob@example.org"},
	} {
		before := time.Now().Truncate(time.Millisecond)
		token := sign(t, a.signer, want, time.Hour)
		for range 2 { // the second time it is known
			got, err := a.verifier.Verify(token)
			if err != nil {
				t.Fatal(err)
			}
			if got.Issued.Before(before) || got.Issued.After(time.Now()) || got.Expires.Sub(got.Issued) != time.Hour || got.TokenID == "" {
				t.Errorf("%+v, made after %v", got, before)
			}
			got.Issued, got.Expires, got.TokenID = time.Time{}, time.Time{}, ""
			if got != want {
				t.Errorf("%+v, want %+v", got, want)
			}
		}
	}
}

func TestSignerRefuses(t *testing.T) {
	a := newAuthority(t, nil)
	for _, test := range []struct {
		identity Identity
		lifetime time.Duration
	}{
		{user(t, "TORM2345"), 0}, {user(t, "TORM2345"), dems.MaxTokenLifetime + 1}, {Identity{}, time.Hour}, {Identity{Role: Customer}, time.Hour},
		{Identity{Role: Operator}, time.Hour}, {Identity{Role: Operator, Name: "a/b"}, time.Hour}, {Identity{Role: Auditor, Name: "a\nb"}, time.Hour},
	} {
		if token, err := a.signer.Sign(test.identity, test.lifetime); err == nil {
			t.Errorf("%+v for %v got %s", test.identity, test.lifetime, token)
		}
	}
}

// TestTokensWithoutKeyID shows that the header of a token need not name the key that signed it.
func TestTokensWithoutKeyID(t *testing.T) {
	a := newAuthority(t, nil)
	a.addKey(t, "tokens-2")
	if err := a.verifier.load(); err != nil {
		t.Fatal(err)
	}
	now := seconds(time.Now())
	claims, err := json.Marshal(map[string]any{"sub": "TORM2345", "iat": now, "exp": now + 60})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"tokens.key", "tokens-2.key"} {
		key, err := readPrivateKey(filepath.Join(a.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
		if err != nil {
			t.Fatal(err)
		}
		signed, err := signer.Sign(claims)
		if err != nil {
			t.Fatal(err)
		}
		token, err := signed.CompactSerialize()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := a.verifier.Verify(token); err != nil || got.Subject() != "TORM2345" {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// The cluster's own tokens are valid for every audience, because only an entry of the issuers file sets one.
func TestOwnTokenWithAnAudience(t *testing.T) {
	a, now := newAuthority(t, nil), seconds(time.Now())
	token := a.signClaims(t, map[string]any{"sub": "TORM2345", "aud": "dems", "iat": now, "exp": now + 600})
	wantAccepted(t, a.verifier, token, "TORM2345")
}

// TestEveryChangedByte changes each byte of a token into each other character of a token.
func TestEveryChangedByte(t *testing.T) {
	a := newAuthority(t, nil)
	token := sign(t, a.signer, user(t, "TORM2345"), time.Hour)
	if _, err := a.verifier.Verify(token); err != nil {
		t.Fatal(err)
	}
	const characters = "ABab01-_=.+/ \n\x00\xff"
	last := "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" // of which four decode to the same bytes
	for i := range len(token) {
		others := characters
		if i == len(token)-1 || token[i+1] == '.' {
			others = last
		}
		for _, other := range []byte(others) {
			if other == token[i] {
				continue
			}
			wantRefused(t, a.verifier, token[:i]+string([]byte{other})+token[i+1:], "not valid for this cluster")
		}
		wantRefused(t, a.verifier, token[:i]+token[i+1:], "not valid for this cluster")
		wantRefused(t, a.verifier, token[:i]+"\n"+token[i:], "not valid for this cluster")
	}
}

func TestForgeries(t *testing.T) {
	a, other := newAuthority(t, nil), newAuthority(t, nil)
	now := seconds(time.Now())
	valid := map[string]any{"sub": "TORM2345", "iat": now, "exp": now + 60}
	payload, err := json.Marshal(valid)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	key := a.verifier.keys["tokens.pub"]
	spki, err := os.ReadFile(filepath.Join(a.dir, "tokens.pub"))
	if err != nil {
		t.Fatal(err)
	}
	shared := func(secret []byte) string {
		text := encode(fmt.Appendf(nil, `{"alg":"HS256","kid":%q}`, keyID(key))) + "." + encode(payload)
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(text))
		return text + "." + encode(mac.Sum(nil))
	}
	header := func(text string) string { return encode([]byte(text)) + "." + encode(payload) + "." }
	good := sign(t, a.signer, user(t, "TORM2345"), time.Hour)
	_, mine, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	embedding, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: mine}, &jose.SignerOptions{EmbedJWK: true})
	if err != nil {
		t.Fatal(err)
	}
	embedded, err := embedding.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	embeddedToken, err := embedded.CompactSerialize()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.verifier.Verify(a.signClaims(t, valid)); err != nil {
		t.Fatal("the valid token is refused", err)
	}
	for name, test := range map[string]struct{ token, detail string }{
		"none at all":               {"", "Authorization: Bearer"},
		"alg none":                  {header(`{"alg":"none"}`), "not valid for this cluster"},
		"alg none with a signature": {header(`{"alg":"none"}`) + good[strings.LastIndexByte(good, '.')+1:], "not valid for this cluster"},
		"HS256 with the key":        {shared(key), "not valid for this cluster"},
		"HS256 with the key's file": {shared(spki), "not valid for this cluster"},
		"a key that it brings":      {embeddedToken, "not valid for this cluster"},
		"another cluster's key":     {sign(t, other.signer, user(t, "TORM2345"), time.Hour), "not valid for this cluster"},
		"another issuer":            {a.signClaims(t, map[string]any{"iss": "x", "sub": "TORM2345", "iat": now, "exp": now + 60}), "not valid for this cluster"},
		"no claims":                 {a.signClaims(t, nil), "iat and exp"},
		"no end":                    {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now}), "iat and exp"},
		"no beginning":              {a.signClaims(t, map[string]any{"sub": "TORM2345", "exp": now + 60}), "iat and exp"},
		"an end that is a text":     {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now, "exp": "9999999999"}), "iat and exp"},
		"ten years":                 {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now, "exp": now + 10*365*24*3600}), "iat and exp"},
		"an end out of range":       {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now, "exp": 1e300}), "iat and exp"},
		"expired":                   {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": 1.7e9, "exp": 1.7e9 + 60}), "expired at 2023-11-14T22:14:20Z"},
		"from the future":           {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": 4e9, "exp": 4e9 + 60}), "not valid until 2096-10-02T07:06:40Z"},
		"not yet":                   {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now, "nbf": now + 600, "exp": now + 900}), "not valid until"},
		"no user":                   {a.signClaims(t, map[string]any{"sub": "alice", "iat": now, "exp": now + 60}), "sub claim does not contain a user ID"},
		"an unknown role":           {a.signClaims(t, map[string]any{"sub": "alice", "role": "root", "iat": now, "exp": now + 60}), "role and sub"},
		"a name with a line feed":   {a.signClaims(t, map[string]any{"sub": "a\nb", "role": "operator", "iat": now, "exp": now + 60}), "role and sub"},
		"too long":                  {a.signClaims(t, map[string]any{"sub": "TORM2345", "iat": now, "exp": now + 60, "x": strings.Repeat("x", maxTokenBytes)}), "not valid for this cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			for range 2 { // the second time it may be known
				wantRefused(t, a.verifier, test.token, test.detail)
			}
		})
	}
}

// FuzzVerify shows that nothing makes the parser panic, and that only tokens that were signed are
// accepted.
func FuzzVerify(f *testing.F) {
	a := newAuthority(f, nil)
	valid := []string{
		sign(f, a.signer, user(f, "TORM2345"), time.Hour), sign(f, a.signer, Identity{Role: Operator, Name: "alice"}, dems.MaxTokenLifetime),
	}
	for _, token := range valid {
		f.Add(token)
	}
	encode := base64.RawURLEncoding.EncodeToString
	for _, header := range []string{
		`{"alg":"none"}`, `{"alg":"EdDSA","crit":["b64"],"b64":false}`, `{"alg":"ES256","jwk":{"kty":"EC","crv":"P-256","x":"","y":""}}`,
		`{"alg":"EdDSA","x5c":["AA=="]}`, `{"alg":"EdDSA","kid":1}`,
	} {
		f.Add(encode([]byte(header)) + "." + encode([]byte(`{"sub":"TORM2345","iat":1e9,"exp":2e9}`)) + "." + encode(make([]byte, 64)))
	}
	f.Fuzz(func(t *testing.T, token string) {
		if _, err := a.verifier.Verify(token); err == nil && !slices.Contains(valid, token) {
			t.Errorf("%q is accepted", token)
		} else if err != nil && dems.CodeOf(err) != dems.Unauthenticated {
			t.Error(err)
		}
	})
}
