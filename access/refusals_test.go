package access

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReasonsDifferAndAnswersDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		good := l.customerToken(t)
		for reason, token := range map[string]string{
			"too long":    strings.Repeat("x", 16<<10+1),
			"opaque":      strings.Repeat("x", 16<<10),
			"algorithm":   withHeader(good, `{"alg":"HS256"}`),
			"(iss)":       l.token(t, map[string]any{"iss": "another"}),
			"(aud)":       l.token(t, map[string]any{"aud": "another"}),
			"unknown key": withHeader(good, `{"alg":"RS256","kid":"another"}`),
			"signature":   good[:strings.LastIndex(good, ".")] + ".AAAA",
		} {
			err := verifyAfterFetch(a.verifier, token)
			if err == nil || err.Error() != "unauthenticated: The token is not valid for this cluster. Get a new token." {
				t.Errorf("%s: the client gets %v", reason, err)
			}
			if !strings.Contains(Reason(err), reason) {
				t.Errorf("%s: the reason is %q", reason, Reason(err))
			}
		}
	})
}

func TestOnlyARefusalHasAReason(t *testing.T) {
	for _, err := range []error{nil, context.Canceled} {
		if reason := Reason(err); reason != "" {
			t.Errorf("%v has the reason %q, want none", err, reason)
		}
	}
}

func TestRevocationAllowsForTheClockOfAProvider(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, l := runWithProvider(t)
		var early []string
		for _, ahead := range []int64{0, 30, 60} {
			token := l.token(t, map[string]any{"dems_user": "MTLC0001", "iat": time.Now().Unix() + ahead})
			wantAccepted(t, a.verifier, token, "MTLC0001")
			early = append(early, token)
		}

		time.Sleep(time.Millisecond)
		a.verifier.SetRevocations(map[string]time.Time{"MTLC0001": time.Now()})
		wantAccepted(t, a.verifier, sign(t, a.signer, user(t, "MTLC0001"), time.Hour), "MTLC0001")

		time.Sleep(61 * time.Second)
		for _, token := range early {
			wantRefused(t, a.verifier, token, "has been revoked. Get a new token at 2000-01-01T00:01:01Z or later")
		}
		wantAccepted(t, a.verifier, l.customerToken(t), "MTLC0001")
	})
}

func TestAdviceAfterARevocationWorksWithBackdatedTokens(t *testing.T) {
	for name, test := range map[string]struct {
		backdating time.Duration
		age        time.Duration // of the revoked token, when the front end first sees it
	}{
		"Entra ID":                    {backdating: 5 * time.Minute},
		"Entra ID, with a slow clock": {backdating: 5*time.Minute + 20500*time.Millisecond},
		"an old token of Entra ID":    {backdating: 5 * time.Minute, age: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, l := runWithProvider(t)
			issue := func() string {
				issued := time.Now().Add(-test.backdating).Unix()
				return l.token(t, map[string]any{"dems_user": "MTLC0001", "iat": issued, "exp": issued + 7200})
			}
			old := issue()
			time.Sleep(test.age + time.Millisecond)
			a.verifier.SetRevocations(map[string]time.Time{"MTLC0001": time.Now()})

			_, refusal := a.verifier.Verify(old)
			_, advice, _ := strings.Cut(Reason(refusal), "Get a new token at ")
			moment, _, _ := strings.Cut(advice, " ")
			advised, err := time.Parse(time.RFC3339, moment)
			if err != nil || time.Until(advised) > 8*time.Minute {
				t.Fatalf("%s: got %v, want a time within eight minutes", name, refusal)
			}

			time.Sleep(time.Until(advised))
			wantAccepted(t, a.verifier, issue(), "MTLC0001")
		})
	}
}

func TestRevocationMatchesAnyCase(t *testing.T) {
	a := newAuthority(t, nil)
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	a.verifier.SetRevocations(map[string]time.Time{"operator/Alice": past, "operator/aLice": future})

	for _, name := range []string{"alice", "Alice", "ALICE"} {
		token := sign(t, a.signer, Identity{Role: Operator, Name: name}, time.Hour)
		wantRefused(t, a.verifier, token, "Everything issued to operator/"+name)
	}
	wantAccepted(t, a.verifier, sign(t, a.signer, Identity{Role: Auditor, Name: "Alice"}, time.Hour), "auditor/Alice")
}

func TestNameWithAnAccent(t *testing.T) {
	_, err := newAuthority(t, nil).signer.Sign(Identity{Role: Operator, Name: "josé"}, time.Hour)
	if err == nil || !strings.Contains(err.Error(), "ASCII letters (no accents)") {
		t.Errorf("got %v", err)
	}
}
