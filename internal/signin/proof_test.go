package signin

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/mail/message"
)

// exchanges are the two ways to use a message.
var exchanges = map[string]func(s *site, f frontEnd, sent *message.Message) (Proof, error){
	"code": func(s *site, f frontEnd, sent *message.Message) (Proof, error) {
		return f.CheckCode(s.t.Context(), s.address(sent.To), sent.SignInCode, home)
	},
	"link": func(s *site, f frontEnd, sent *message.Message) (Proof, error) {
		return f.OpenLink(s.t.Context(), linkIn(sent))
	},
}

// signIn uses sent in one of the exchanges, and asks for a token for account.
func (s *site) signIn(f frontEnd, exchange string, sent *message.Message, account cluster.Contact) error {
	proof, err := exchanges[exchange](s, f, sent)
	if err == nil {
		_, _, err = f.Issue(s.t.Context(), account, proof)
	}
	return err
}

func (s *site) expectVoid(what string, f frontEnd, sent *message.Message) {
	s.t.Helper()
	for name, exchange := range exchanges {
		_, err := exchange(s, f, sent)
		s.expect(what+", by "+name, err, dems.InvalidSignInCode)
	}
}

func TestTokenSpendsCodeAndLinkAfterAMinute(t *testing.T) {
	for exchange := range exchanges {
		t.Run(exchange, func(t *testing.T) {
			run(t, func(s *site, f frontEnd) {
				ann, _ := s.register(f, "ann@example.org")
				earlier := s.request(f, "ann@example.org", home)
				time.Sleep(5 * time.Minute)
				sent := s.request(f, "ann@example.org", home)
				s.must(s.signIn(f, exchange, sent, ann))
				newer := s.request(f, "ann@example.org", home) // in the same millisecond

				other := s.startFrontEnd()
				time.Sleep(time.Minute - time.Second)
				s.expect("a retry", s.signIn(other, exchange, sent, ann), dems.OK)
				sibling := ann
				sibling.Customer.Name = "sibling"
				s.expect("a retry for another account", s.signIn(other, exchange, sent, sibling), dems.InvalidSignInCode)

				time.Sleep(2 * time.Second)
				s.expectVoid("the used message", other, sent)
				s.expectVoid("an earlier message", other, earlier)
				s.expect("the newer message", s.signIn(other, exchange, newer, ann), dems.OK)
				s.expectVoid("the used message during the newer one's retries", f, sent)
			})
		})
	}
}

// The limit of five messages must not leave a guest with only spent ones.
func TestNewMessageAlwaysWorks(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, _ := s.register(f, "ann@example.org")
		other := s.startFrontEnd()
		for round := range 100 {
			sent := s.request(f, "ann@example.org", home)
			if sent == nil {
				t.Fatalf("message %d was not sent", round)
			}
			proof, err := exchanges[[]string{"code", "link", "link"}[round%3]](s, other, sent)
			if err != nil || proof.IsAfterLastSignIn() != (round > 0) {
				t.Fatalf("message %d gives %+v, %v, want an unspent proof", round, proof, err)
			}
			_, _, err = other.Issue(s.t.Context(), ann, proof)
			s.must(err)
		}
	})
}

func TestProofThatWasSpentSinceItsCheckGetsNoToken(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, _ := s.register(f, "ann@example.org")
		sent := s.request(f, "ann@example.org", home)
		slow, err := exchanges["link"](s, f, sent)
		s.must(err)
		s.must(s.signIn(f, "code", sent, ann))
		s.must(s.signIn(f, "code", s.request(f, "ann@example.org", home), ann))

		_, _, err = f.Issue(s.t.Context(), ann, slow)
		s.expect("the slow attempt", err, dems.InvalidSignInCode)
	})
}

func TestRevokedProofStaysVoidAfterErasure(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, _ := s.register(f, "ann@example.org")
		old := s.request(f, "ann@example.org", home)
		time.Sleep(time.Second)
		revocations := map[string]time.Time{ann.Customer.String(): time.Now()}
		f.learn(revocations)
		s.expectVoid("after the revocation", f, old)

		s.locked(func() { // as the nodes do
			delete(s.contacts, ann.Customer)
			s.cutoffs[ann.Address] = cluster.ProofCutoff{At: uint64(time.Now().UnixMilli()) + 1}
		})
		restarted := s.startFrontEnd() // it can't find the revoked customer's address
		restarted.learn(revocations)
		s.expectVoid("after the erasure", restarted, old)

		newer := s.request(f, "ann@example.org", home)
		for name, exchange := range exchanges {
			_, err := exchange(s, restarted, newer)
			s.expect("a new "+name, err, dems.OK)
		}
	})
}

func TestProofWorksAgainAtALevelWithoutCutoffs(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		s.cutoffs = nil
		ann, _ := s.register(f, "ann@example.org")
		sent := s.request(f, "ann@example.org", home)
		s.must(s.signIn(f, "code", sent, ann))
		time.Sleep(2 * retryWindow)
		s.must(s.signIn(f, "link", sent, ann))
	})
}
