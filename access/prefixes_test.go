package access

import (
	"strings"
	"testing"
	"time"

	"dems"
)

// twoShops returns an issuers file with the issuers a and b. ofA and ofB are additional fields of their entries.
func twoShops(ofA, ofB string) string {
	const common = `"keys":"shop.jwks.json","audience":"dems","user":"sub"`
	return `[{"issuer":"a",` + common + `,` + ofA + `},{"issuer":"b",` + common + `,` + ofB + `}]`
}

func TestIssuersCannotRepeatAPrefixByAccident(t *testing.T) {
	a := newAuthority(t, nil)
	newShopSigner(t, a)

	const plain, shared = `"prefix":"TORC:"`, `"prefix":"TORC:","sharedPrefix":true`
	for name, test := range map[string]struct {
		a, b    string
		isValid bool
	}{
		"the same prefix":       {a: plain, b: plain},
		"another spelling":      {a: plain, b: `"prefix":" torc: "`},
		"only the first shares": {a: shared, b: plain},
		"only the last shares":  {a: plain, b: shared},
		"both share":            {a: shared, b: shared, isValid: true},
		"another city":          {a: plain, b: `"prefix":"MTLC:"`, isValid: true},
		"another role":          {a: plain, b: `"prefix":"TORM:"`, isValid: true},
		"names differ in case":  {a: `"prefix":"TORC:x"`, b: `"prefix":"TORC:X"`, isValid: true},
		"no prefixes":           {a: `"prefix":""`, b: `"prefix":""`, isValid: true},
	} {
		_, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, twoShops(test.a, test.b))})
		if test.isValid != (err == nil) || err != nil && !strings.Contains(err.Error(), "sharedPrefix") {
			t.Errorf("%s: got the error %v, want a valid file: %t", name, err, test.isValid)
		}
	}
}

func TestLongerPrefixOwnsItsUsers(t *testing.T) {
	a := newAuthority(t, nil)
	shop := &authority{signer: newShopSigner(t, a)}
	file := a.writeIssuers(t, twoShops(`"prefix":"TORC:"`, `"prefix":"torc:shop:"`))
	v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: file})
	if err != nil {
		t.Fatal(err)
	}

	now := time.Now().Unix()
	token := func(issuer, account string) string {
		return shop.signClaims(t, map[string]any{"iss": issuer, "aud": "dems", "sub": account, "iat": now, "exp": now + 600})
	}
	wantAccepted(t, v, token("a", "42"), "TORC:42")
	wantAccepted(t, v, token("b", "42"), "TORC:shop:42")
	if who, err := v.Verify(token("a", "shop:42")); dems.CodeOf(err) != dems.Unauthenticated {
		t.Errorf("the account shop:42 of a is %+v with the error %v, want unauthenticated", who, err)
	}
}
