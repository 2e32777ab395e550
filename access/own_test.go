package access

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"dems"
)

// ownIDs have every character that a name may have. The first two differ only in case.
var ownIDs = []string{
	"TORC:alice", "TORC:Alice", "TORM:alice", "TORC:2345", "TORC2345", "TORC:auth0|abc", "TORC:a:b", "TORC::", "TORC:..",
	"TORS:alice", "TORD:alice",
	"MTLC:ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-",
}

func TestRevocationVoidsOnlyTheOwnIDThatItNames(t *testing.T) {
	a := newAuthority(t, nil)
	tokens := map[string]string{}
	for _, id := range ownIDs {
		tokens[id] = sign(t, a.signer, user(t, id), time.Hour)
	}

	for _, revoked := range ownIDs {
		subject, ok := ParseSubject(" " + strings.ToLower(revoked[:4]) + revoked[4:])
		if !ok || subject != revoked {
			t.Errorf("%s is the subject %q, %t", revoked, subject, ok)
		}

		a.verifier.SetRevocations(map[string]time.Time{subject: time.Now().Add(time.Minute)})
		for id, token := range tokens {
			if id == revoked {
				wantRefused(t, a.verifier, token, "Everything issued to "+id+" before")
			} else {
				wantAccepted(t, a.verifier, token, id)
			}
		}
	}
}

// shopWithPrefix returns an issuers' file with a shop that may name customers only.
func shopWithPrefix(prefix string) string {
	return strings.Replace(oneShop, `"may"`, `"prefix":"`+prefix+`","may"`, 1)
}

func TestPrefixIsPutBeforeTheClaim(t *testing.T) {
	const noID = "sub claim does not form a valid user ID"
	a := newAuthority(t, nil)
	shop := &authority{signer: newShopSigner(t, a)}

	for _, test := range []struct {
		prefix           string
		claim            any
		subject, refusal string
	}{
		{prefix: "TORC:", claim: "auth0|Abc", subject: "TORC:auth0|Abc"},
		{prefix: " torc: ", claim: "Ann", subject: "TORC:Ann"},
		{prefix: "TORC:Shop:", claim: "7", subject: "TORC:Shop:7"},
		{prefix: "TORC:", claim: 48213, subject: "TORC:48213"},
		{prefix: "TORC:", claim: 0, subject: "TORC:0"},
		{prefix: "TORC:", claim: "TORM2345", subject: "TORC:TORM2345"},
		{prefix: "TORC:", claim: "TORM:alice", subject: "TORC:TORM:alice"},
		{prefix: "", claim: "torc:Ann", subject: "TORC:Ann"},

		{prefix: "TORM:", claim: "alice", refusal: "not allowed to issue tokens for the manager role"},
		{prefix: "", claim: "TORM:alice", refusal: "not allowed to issue tokens for the manager role"},
		{prefix: "", claim: "TORC:ann\u200b", refusal: "does not contain a user ID"},
		{prefix: "TORC:shop-", claim: "", refusal: noID},
		{prefix: "TORC:shop-", claim: nil, refusal: noID},
		{prefix: "TORC:", claim: "ann ", refusal: noID},
		{prefix: "TORC:", claim: "ann\u200b", refusal: noID},
		{prefix: "TORC:", claim: "ann@example.org", refusal: noID},
		{prefix: "TORC:", claim: strings.Repeat("a", dems.MaxOwnNameBytes+1), refusal: noID},
		{prefix: "TORC:", claim: -1, refusal: noID},
		{prefix: "TORC:", claim: 1.5, refusal: noID},
		{prefix: "TORC:", claim: int64(1<<53 + 1), refusal: noID},
	} {
		v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, shopWithPrefix(test.prefix))})
		if err != nil {
			t.Fatal(err)
		}

		now := time.Now().Unix()
		token := shop.signClaims(t, map[string]any{"iss": "shop", "aud": "dems", "sub": test.claim, "iat": now, "exp": now + 60})
		if test.refusal != "" {
			wantRefused(t, v, token, test.refusal)
		} else {
			wantAccepted(t, v, token, test.subject)
		}
	}
}

func TestPrefixDecidesCityAndRole(t *testing.T) {
	a := newAuthority(t, nil)
	newShopSigner(t, a)

	tooLong := "TORC:" + strings.Repeat("a", dems.MaxOwnNameBytes)
	for _, prefix := range []string{"TOR", "TORC", "TORC000", "TOR:", "TORX:", ":", "TORC:a b", tooLong} {
		_, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: a.writeIssuers(t, shopWithPrefix(prefix))})
		if err == nil || !strings.Contains(err.Error(), `issuer "shop": prefix: `) {
			t.Errorf("%q: %v", prefix, err)
		}
	}
}

func TestShopsAndDoorsHaveToBeAskedFor(t *testing.T) {
	a := newAuthority(t, nil)
	issuer := &authority{signer: newShopSigner(t, a)}

	for id, role := range map[string]Role{"TORS:webshop": Shop, "TORD:gate-1": Door} {
		if identity, err := a.verifier.Verify(sign(t, a.signer, user(t, id), time.Hour)); identity.Role != role {
			t.Errorf("%s: %+v, %v", id, identity, err)
		}

		for members, claim := range map[string]string{
			`"may":["shop","door"]`: id, `"prefix":"` + id[:5] + `"`: id[5:],
			`"scope":""`: "", `"may":["customer","manager"]`: "",
		} {
			file := a.writeIssuers(t, strings.Replace(oneShop, `"may":["customer"]`, members, 1))
			v, err := NewVerifier(VerifierConfig{Dir: a.dir, IssuersFile: file})
			if err != nil {
				t.Fatal(err)
			}

			now := time.Now().Unix()
			token := issuer.signClaims(t, map[string]any{
				"iss": "shop", "aud": "dems", "sub": cmp.Or(claim, id), "iat": now, "exp": now + 60,
			})
			if claim == "" {
				wantRefused(t, v, token, "not allowed to issue tokens for the "+role.String())
			} else {
				wantAccepted(t, v, token, id)
			}
		}
	}
}
