package signin

import (
	"testing"
	"time"

	"dems"
	"dems/internal/mail/message"
)

func (f frontEnd) learn(revocations map[string]time.Time) {
	f.config.Revocations.Set(revocations)
	f.verifier.SetRevocations(revocations)
}

// signInTwice returns the result of using the code in sent, and then its link, up to the first request with the token.
func (s *site) signInTwice(issuer, server frontEnd, sent *message.Message) (results [2]dems.Code) {
	ctx, address := s.t.Context(), s.address(sent.To)
	accounts, err := issuer.Accounts(ctx, address, Choice{})
	s.must(err)
	use := func(proof Proof, err error) dems.Code {
		if err != nil {
			return dems.CodeOf(err)
		}
		token, _, err := issuer.Issue(ctx, accounts[0], proof)
		s.must(err)
		return dems.CodeOf(server.verify(token))
	}
	return [2]dems.Code{use(issuer.CheckCode(ctx, address, sent.SignInCode, home)), use(issuer.OpenLink(ctx, linkIn(sent)))}
}

func TestRevocationEndsOlderCodesAndLinks(t *testing.T) {
	for name, age := range map[string]time.Duration{
		"in the same second": time.Millisecond, "in the same minute": 20 * time.Second, "minutes later": 10 * time.Minute,
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, f frontEnd) {
				expect := func(what string, issuer frontEnd, sent *message.Message, want dems.Code) {
					t.Helper()
					if got := s.signInTwice(issuer, f, sent); got != [2]dems.Code{want, want} {
						t.Errorf("%s: the code and the link give %v, want %v", what, got, want)
					}
				}
				s.cutoffs = nil // so only the revocation can end a proof
				ann, _ := s.register(f, "ann@example.org")
				s.register(f, "bob@example.org")
				uninformed := s.startFrontEnd()
				old, ofBob := s.request(f, "ann@example.org", home), s.request(f, "bob@example.org", home)
				for s.request(f, "ann@example.org", home) != nil { // she reaches her limit of messages
				}

				time.Sleep(age)
				f.learn(map[string]time.Time{ann.Customer.String(): time.Now()})
				expect("the old message", f, old, dems.InvalidSignInCode)
				expect("a front end that hasn't heard yet", uninformed, old, dems.Unauthenticated)
				expect("another guest's message", f, ofBob, dems.OK)

				newer := s.request(f, "ann@example.org", home)
				expect("a new message", f, newer, dems.OK)
				time.Sleep(proofLifetime - time.Minute)
				expect("the new message later", f, newer, dems.OK)

				f.learn(nil)
				expect("while the revocations are unknown", f, newer, dems.Unavailable)
			})
		})
	}
}

func TestRevokedCodeCreatesNoAccountAfterSignInIsTurnedOff(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, _ := s.register(f, "ann@example.org")
		old := s.request(f, "ann@example.org", home)
		time.Sleep(time.Second)
		f.learn(map[string]time.Time{ann.Customer.String(): time.Now()})
		ann.SignIn = false
		s.locked(func() { s.contacts[ann.Customer] = ann })

		s.expect("the code", s.check(f, s.address(old.To), old.SignInCode, home), dems.InvalidSignInCode)
		_, err := f.OpenLink(s.t.Context(), linkIn(old))
		s.expect("the link", err, dems.InvalidSignInCode)
	})
}
