package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"dems"
)

const issuerURL = "https://id.example.org/realms/tickets"

// providerTransport takes requests to an identity provider without a network, unless it is cut.
type providerTransport struct {
	provider *identityProvider
	cut      atomic.Bool
	requests atomic.Int32
}

func newProviderTransport(t *testing.T) *providerTransport {
	t.Helper()
	return &providerTransport{provider: newProvider(t)}
}

func (l *providerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests.Add(1)
	if l.cut.Load() {
		return nil, errors.New("no route to host")
	}
	recorder := httptest.NewRecorder()
	http.StripPrefix("/realms/tickets", l.provider).ServeHTTP(recorder, r)
	return recorder.Result(), nil
}

func (l *providerTransport) token(t *testing.T, claims map[string]any) string {
	t.Helper()
	if claims["aud"] == nil {
		claims["aud"] = "dems"
	}
	return l.provider.sign(t, claims)
}

// writeIssuers writes the issuers' file into the authority's folder.
func (a *authority) writeIssuers(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(a.dir, "issuers.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const oneProvider = `[{"issuer":"` + issuerURL + `","audience":"dems","user":"dems_user"}]`

func wantAccepted(t *testing.T, v *Verifier, token, subject string) {
	t.Helper()
	if identity, err := v.Verify(token); err != nil || identity.Subject() != subject {
		t.Errorf("%+v, %v, want %s", identity, err, subject)
	}
}

// TestIdentityProvider verifies a provider's tokens before its keys are fetched, afterwards, and
// when it can no longer be reached.
func TestIdentityProvider(t *testing.T) {
	l := newProviderTransport(t)
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t, nil)
		l.cut.Store(true)
		runVerifier(t, a, l, a.writeIssuers(t, oneProvider))
		claims := map[string]any{"dems_user": "torm2345", "aud": []string{"account", "dems"}, "iat": time.Now().Unix(), "exp": time.Now().Unix() + 36000}
		token := l.token(t, claims)
		waitForReload()
		if _, err := a.verifier.Verify(token); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("%v before the keys are fetched", err)
		}
		l.cut.Store(false)
		time.Sleep(firstInterval)
		wantAccepted(t, a.verifier, token, "TORM2345")
		for _, test := range []struct {
			claims map[string]any
			detail string
		}{
			{map[string]any{"sub": "TORM2345"}, "dems_user claim"},
			{map[string]any{"dems_user": "TORM2345\u200b"}, "dems_user claim"},
			{map[string]any{"dems_user": "\u00a0TORM2345"}, "dems_user claim"},
			{map[string]any{"sub": "alice", "role": "operator"}, "dems_user claim"},
			{map[string]any{"dems_user": "TORM2345", "aud": []string{"account"}}, "not valid for this cluster"},
			{map[string]any{"dems_user": "TORM2345", "iss": issuerURL + "/"}, "not valid for this cluster"},
			{map[string]any{"sub": "TORM2345", "iss": ""}, "not valid for this cluster"},
		} {
			test.claims["iat"], test.claims["exp"] = claims["iat"], claims["exp"]
			wantRefused(t, a.verifier, l.token(t, test.claims), test.detail)
		}
		l.cut.Store(true)
		time.Sleep(2 * time.Hour)
		wantAccepted(t, a.verifier, token, "TORM2345")
	})
}

// newShopSigner returns the signer of a web shop, an issuer whose keys are in a file.
func newShopSigner(t *testing.T, a *authority) *Signer {
	t.Helper()
	signer := newAuthority(t, nil)
	a.writeShopKeys(t, signer.verifier.trust.Load().issuers[""].keys...)
	return signer.signer
}

// writeShopKeys writes the key set that oneShop refers to.
func (a *authority) writeShopKeys(t *testing.T, keys ...jose.JSONWebKey) {
	t.Helper()
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: keys})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(a.dir, "shop.jwks.json"), set, 0o600); err != nil {
		t.Fatal(err)
	}
}

const oneShop = `[{"issuer":"shop","keys":"shop.jwks.json","audience":"dems","user":"sub","may":["customer"]}]`

// TestIssuerForCustomersOnly shows that a web shop can sign for customers only.
func TestIssuerForCustomersOnly(t *testing.T) {
	a := newAuthority(t, nil)
	signer := &authority{signer: newShopSigner(t, a)}
	v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, oneShop)})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().Unix()
	token := func(issuer, user string) string {
		return signer.signClaims(t, map[string]any{"iss": issuer, "aud": "dems", "sub": user, "iat": now, "exp": now + 60})
	}
	wantAccepted(t, v, token("shop", "MTLC0001"), "MTLC0001")
	wantRefused(t, v, token("shop", "MTLM0001"), "not allowed to issue tokens for the manager role")
	wantRefused(t, v, token("", "MTLC0001"), "not valid for this cluster")
}

func TestRolesOfAnIssuerWithAKeyFile(t *testing.T) {
	a := newAuthority(t, nil)
	signer := &authority{signer: newShopSigner(t, a)}
	now := time.Now().Unix()

	for name, test := range map[string]struct {
		fields, claim string
		want          Role // Nobody: the token is rejected
	}{
		"a customer by default":   {claim: "MTLC0001", want: Customer},
		"no manager by default":   {claim: "MTLM0001"},
		"no manager's custom ID":  {claim: "MTLM:anna"},
		"no shop by default":      {claim: "MTLS:web"},
		"may is null":             {fields: `,"may":null`, claim: "MTLM0001"},
		"may lists the manager":   {fields: `,"may":["manager"]`, claim: "MTLM0001", want: Manager},
		"the prefix of a manager": {fields: `,"prefix":"MTLM:"`, claim: "anna", want: Manager},
	} {
		entry := `[{"issuer":"shop","keys":"shop.jwks.json","audience":"dems","user":"sub"` + test.fields + `}]`
		v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, entry)})
		if err != nil {
			t.Fatal(err)
		}
		who, err := v.Verify(signer.signClaims(t, map[string]any{"iss": "shop", "aud": "dems", "sub": test.claim, "iat": now, "exp": now + 600}))
		if who.Role != test.want || (dems.CodeOf(err) == dems.Unauthenticated) != (test.want == Nobody) {
			t.Errorf("%s: got the role %s and the error %v, want %s", name, who.Role, err, test.want)
		}
	}
}

// TestKeyIDsOfAnIssuer verifies a token that has a key ID. A key without an ID may have signed it, but a key with
// another ID is not tried.
func TestKeyIDsOfAnIssuer(t *testing.T) {
	a, shop := newAuthority(t, nil), newAuthority(t, nil)
	key, now := shop.verifier.trust.Load().issuers[""].keys[0], time.Now().Unix()
	token := shop.signClaims(t, map[string]any{"iss": "shop", "aud": "dems", "sub": "MTLC0001", "iat": now, "exp": now + 600})

	for id, want := range map[string]dems.Code{key.KeyID: dems.OK, "": dems.OK, "another": dems.Unauthenticated} {
		key.KeyID = id
		a.writeShopKeys(t, key)
		v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, oneShop)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := v.Verify(token); dems.CodeOf(err) != want {
			t.Errorf("key ID %q: got %v, want %s", id, err, want)
		}
	}
}

func TestInvalidIssuersFile(t *testing.T) {
	a := newAuthority(t, nil)
	newShopSigner(t, a)
	for text, detail := range map[string]string{
		``:                       "EOF",
		`[{"issuer":"shop"}]`:    "required",
		oneShop[:len(oneShop)-1]: "EOF",
		`[` + oneShop[1:len(oneShop)-1] + `,` + oneShop[1:]:             "listed more than once",
		strings.Replace(oneShop, "may", "mey", 1):                       "mey",
		strings.Replace(oneShop, `"may"`, `"may":["manager"],"may"`, 1): "duplicate",
		oneShop + `[]`:            "after",
		"[\r{\r\"scopes\":\"\"}]": "(line 3)",
		"[\r\n{,}]":               "(line 2)",
		strings.Replace(oneShop, `"customer"`, `"operator"`, 1):                               "not one of customer, manager",
		strings.Replace(oneShop, "shop.jwks", "absent", 1):                                    "no such file",
		strings.Replace(oneShop, "shop.jwks.json", "tokens.pub", 1):                           "invalid character",
		`[{"issuer":"http://id.example.org","audience":"dems","user":"sub"}]`:                 "only over https",
		`[{"issuer":"","keys":"shop.jwks.json","audience":"dems","user":"sub"}]`:              "required",
		`[{"issuer":"file:///etc/passwd","audience":"dems","user":"sub","client":"console"}]`: "only over https",
	} {
		if _, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, text)}); err == nil || !strings.Contains(err.Error(), detail) {
			t.Errorf("%s: %v, want %q", text, err, detail)
		}
	}
}

// TestIssuersFileIsReloaded shows that a changed file takes effect within a second, and that an
// invalid one changes nothing.
func TestIssuersFileIsReloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAuthority(t, nil)
		signer := &authority{signer: newShopSigner(t, a)}
		log := runVerifier(t, a, nil, a.writeIssuers(t, `[]`))
		now := time.Now().Unix()
		token := signer.signClaims(t, map[string]any{"iss": "shop", "aud": "dems", "sub": "MTLC0001", "iat": now, "exp": now + 60})
		wantRefused(t, a.verifier, token, "not valid for this cluster")
		a.writeIssuers(t, oneShop)
		waitForReload()
		wantAccepted(t, a.verifier, token, "MTLC0001")
		a.writeIssuers(t, oneShop[:20])
		waitForReload()
		wantAccepted(t, a.verifier, token, "MTLC0001")
		if !strings.Contains(log.String(), "issuers.json: jsontext: unexpected EOF") {
			t.Errorf("the log says %s", log)
		}
		a.writeIssuers(t, `[]`)
		waitForReload()
		wantRefused(t, a.verifier, token, "not valid for this cluster")
	})
}

// TestInvalidProviders shows that the error says why no keys were fetched.
func TestInvalidProviders(t *testing.T) {
	for name, test := range map[string]struct{ discovery, detail string }{
		"another issuer":    {`{"issuer":"https://evil.example.org","jwks_uri":"` + issuerURL + `/keys"}`, "reports its issuer as"},
		"keys over http":    {`{"issuer":"` + issuerURL + `","jwks_uri":"http://id.example.org/keys"}`, "only over https"},
		"no JSON":           {`<html>`, "invalid character"},
		"keys without keys": {`{"issuer":"` + issuerURL + `","jwks_uri":"` + issuerURL + `/x"}`, "no public key"},
	} {
		t.Run(name, func(t *testing.T) {
			client := &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
				recorder := httptest.NewRecorder()
				fmt.Fprint(recorder, test.discovery)
				return recorder.Result(), nil
			})}
			if _, keys, err := fetchKeys(t.Context(), client, issuerURL); err == nil || !strings.Contains(err.Error(), test.detail) {
				t.Errorf("%v, %v, want %q", keys, err, test.detail)
			}
		})
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestScopeAndAudienceOfSignIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := runWithProvider(t)
		for member, scope := range map[string]string{
			``:                                    "openid",
			`,"scope":" openid  api://dems/book"`: "openid api://dems/book",
		} {
			a.writeIssuers(t, `[{"issuer":"`+issuerURL+`","audience":"dems ","user":"sub","client":"web"`+member+`}]`)
			waitForReload()

			want := SignIn{
				Issuer: issuerURL, Client: "web", Authorize: issuerURL + "/auth", Token: issuerURL + "/token",
				Scope: scope, Audience: "dems", SendsIssuer: true,
			}
			got := a.verifier.SignIns()
			if len(got) != 1 || got[0] != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
	})
}

func TestUnusableKeySets(t *testing.T) {
	public := `"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"`
	for text, cause := range map[string]string{
		`{` + public + `}`:                        `"keys" is missing`,
		`{"keys":[{` + public + `,"use":"enc"}]}`: "key 1 is for encryption",
		`{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}`: "a shared secret",
		`{"keys":[null,{"kty":"okp"}]}`:           "key 2: ",
	} {
		_, err := parseKeys([]byte(text))
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v, want %q", text, err, cause)
		}
	}
}
