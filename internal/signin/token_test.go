package signin

import (
	"context"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
)

func TestKeySignsOnlyForAccounts(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, _ := s.register(f, "ann@example.org")
		active := f.config.Keys.current()
		walkIn := ann
		walkIn.Customer.Name = "walk-in"
		walkIn.SignIn = false
		s.locked(func() { s.contacts[walkIn.Customer] = walkIn })

		sign := func(changes map[string]any) string {
			claims := map[string]any{
				"iss": access.AccountIssuer, "sub": ann.Customer.String(), "account": active.binding(s.id, ann),
				"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
			}
			maps.Copy(claims, changes)
			token, err := active.sign(claims)
			s.must(err)
			return token
		}
		s.must(f.verify(sign(nil)))
		for name, changes := range map[string]map[string]any{
			"an operator":                     {"sub": "alice", "role": "operator"},
			"an operator, without an issuer":  {"sub": "alice", "role": "operator", "iss": ""},
			"a customer, without an issuer":   {"iss": ""},
			"a manager":                       {"sub": "TORM0001"},
			"a shop":                          {"sub": "TORS:web"},
			"a door":                          {"sub": "TORD:gate"},
			"a customer without a contact":    {"sub": "TORC0001"},
			"a customer, without the binding": {"sub": "TORC0001", "account": ""},
			"a contact that is no account":    {"sub": walkIn.Customer.String()},
		} {
			s.expect(name, f.verify(sign(changes)), dems.Unauthenticated)
		}

		ofNode, err := access.NewVerifier(access.VerifierConfig{Dir: s.dir})
		s.must(err)
		_, err = ofNode.Verify(sign(nil))
		s.expect("a verifier that checks no contacts", err, dems.Unauthenticated)
		if _, err := access.LoadSigner(filepath.Join(s.dir, KeyFile)); err == nil {
			t.Error("the file works as a token-signing key")
		}
	})
}

func TestAccessEndsWithinAMinute(t *testing.T) {
	for name, change := range map[string]func(*site, *cluster.Contact){
		"erased":                   func(_ *site, c *cluster.Contact) { *c = cluster.Contact{} },
		"the address is set again": func(_ *site, c *cluster.Contact) { c.AddressIndex++ },
		"the index is used again":  func(_ *site, c *cluster.Contact) { c.Address = "bob@example.org" },
		"the flag is cleared":      func(_ *site, c *cluster.Contact) { c.SignIn = false },
		"another cluster":          func(s *site, _ *cluster.Contact) { s.id = cluster.ID{2} },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, f frontEnd) {
				ann, token := s.register(f, "ann@example.org")
				s.must(f.verify(token))
				s.locked(func() {
					delete(s.contacts, ann.Customer)
					change(s, &ann)
					s.contacts[ann.Customer] = ann
				})
				time.Sleep(time.Minute)
				s.expect("the token", f.verify(token), dems.Unauthenticated)
			})
		})
	}
}

func TestNewerTokenWorksDespiteCache(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, old := s.register(f, "ann@example.org")
		s.must(f.verify(old))
		ann.AddressIndex++
		s.locked(func() { s.contacts[ann.Customer] = ann })

		_, token := s.register(s.startFrontEnd(), "ann@example.org")
		s.must(f.verify(token))
		s.expect("the old token", f.verify(old), dems.Unauthenticated)
	})
}

func TestTokenLasts30DaysUnlessRevoked(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann, old := s.register(f, "ann@example.org")
		time.Sleep(time.Millisecond)
		f.verifier.SetRevocations(map[string]time.Time{ann.Customer.String(): time.Now()})
		s.expect("a revoked token", f.verify(old), dems.Unauthenticated)

		_, token := s.register(f, "ann@example.org")
		time.Sleep(30*day - time.Second)
		s.must(f.verify(token))
		time.Sleep(time.Second)
		s.expect("after 30 days", f.verify(token), dems.Unauthenticated)
	})
}

func TestOutageSignsNobodyOut(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		_, seen := s.register(f, "ann@example.org")
		_, unseen := s.register(f, "bob@example.org")
		s.must(f.verify(seen))

		s.locked(func() { s.isDown = true })
		time.Sleep(time.Hour)
		s.must(f.verify(seen))
		s.expect("a token that is not cached", f.verify(unseen), dems.Unavailable)

		s.locked(func() { s.isDown = false })
		s.must(f.verify(unseen))
	})
}

func customerNumber(n int) dems.UserID {
	return dems.UserID{City: toronto, Role: dems.Customer, Name: strconv.Itoa(n)}
}

func TestCrowdSharesReadsAndOpenPagesNeverWait(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		b := newBindings(func(ctx context.Context, customers []dems.UserID) (map[dems.UserID]binding, error) {
			time.Sleep(5 * time.Millisecond)
			found := map[dems.UserID]binding{}
			for _, customer := range customers {
				found[customer] = binding{claim: "valid"}
			}
			_, err := s.FindContacts(ctx, cluster.ContactSearch{Customers: customers})
			return found, err
		})
		go b.run(s.t.Context())

		var pages sync.WaitGroup
		for n := range 2500 {
			pages.Go(func() {
				for poll := range 6 {
					began := time.Now()
					if _, err := b.check(customerNumber(n), "valid"); err != nil || poll > 0 && time.Since(began) > 0 {
						t.Errorf("poll %d took %v: %v", poll, time.Since(began), err)
					}
					time.Sleep(20 * time.Second)
				}
			})
		}
		pages.Wait()
		s.locked(func() {
			if s.reads > 20 { // three rounds of three full reads, and a few partial ones
				t.Errorf("15,000 checks took %d reads, want at most 20", s.reads)
			}
		})
	})
}

func TestCacheAndQueueAreBounded(t *testing.T) {
	b := newBindings(nil)
	queued := 0
	for n := range maxBindings + 100 {
		customer := customerNumber(n)
		b.store(&lookup{customers: map[dems.UserID]struct{}{customer: {}}, found: map[dems.UserID]binding{customer: {}}}, time.Now())
		if b.enqueue(customer) != nil {
			queued++
		}
	}
	if len(b.cached) != maxBindings || queued != maxLookups*dems.MaxPage {
		t.Errorf("%d are cached and %d queued, want %d and %d", len(b.cached), queued, maxBindings, maxLookups*dems.MaxPage)
	}
}
