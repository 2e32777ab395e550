package signin

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/internal/contact"
	"dems/internal/program/ratelimit"
)

// registerAndErase creates an account for address, and erases it again.
func (s *site) registerAndErase(f frontEnd, address string) error {
	accounts, err := f.Accounts(s.t.Context(), s.address(address), Choice{Name: "Ann Lee", City: toronto})
	if err == nil {
		s.locked(func() { delete(s.contacts, accounts[0].Customer) })
	}
	return err
}

func TestAddressGetsThreeNewAccountsADay(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		var clicks sync.WaitGroup // they create one account, so they count once
		for range 10 {
			clicks.Go(func() {
				_, err := f.Accounts(s.t.Context(), s.address("ann@example.org"), Choice{Name: "Ann Lee", City: toronto})
				s.expect("a simultaneous attempt", err, dems.OK)
			})
		}
		clicks.Wait()
		for range 3 { // the first finds that account
			s.must(s.registerAndErase(f, "ann@example.org"))
		}

		err := s.registerAndErase(f, "Ann@Example.org")
		s.expect("the fourth account", err, dems.AccountLimit)
		s.must(s.registerAndErase(f, "bob@example.org"))

		refusal, _ := errors.AsType[*ratelimit.Refusal](err)
		time.Sleep(refusal.Wait)
		s.must(s.registerAndErase(f, "ann@example.org"))
	})
}

func TestTagsOfAMailboxShareTheirLimits(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		for n := range 2 * DefaultBudget {
			_ = s.ask(f, fmt.Sprint("ann+", n, "@example.org"), networkNumber(n%2)) // most get RateLimited
		}
		if sent := len(s.takeMessages()); sent != aliasMessages {
			t.Errorf("the tags got %d messages, want %d", sent, aliasMessages)
		}
		s.expectProblems(f)
		if s.request(f, "ann@example.org", networkNumber(0)) == nil || s.request(f, "bob@example.org", networkNumber(0)) == nil {
			t.Error("want messages for the mailbox's owner, and for a neighbour of the script")
		}

		for n := range 1000 {
			_ = s.check(f, s.address(fmt.Sprint("ann+", n, "@example.org")), "0", school) // the same
		}
		s.expect("a neighbour's typo", s.check(f, s.address("bob@example.org"), "0", school), dems.InvalidSignInCode)

		for n := range 100 {
			s.register(f, fmt.Sprint("ann+", n, "@example.org"))
		}
		s.expect("one more account", s.registerAndErase(f, "ann+more@example.org"), dems.AccountLimit)
		s.register(f, "ann+7@example.org") // it exists
		s.register(f, "ann@example.org")
	})
}

func TestTokensOfOneMailboxAreCountedTogether(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		mailboxOf := func(address string) string {
			_, token := s.register(f, address)
			var mailboxes [2]string // from a read, and from the cache
			for i := range mailboxes {
				who, err := f.Guard(f.verifier.Verify)(token)
				s.must(err)
				mailboxes[i] = who.Mailbox
			}
			if mailboxes[0] == "" || mailboxes[0] != mailboxes[1] {
				t.Errorf("%s has the mailboxes %q", address, mailboxes)
			}
			return mailboxes[0]
		}
		if ann := mailboxOf("ann@example.org"); mailboxOf("Ann+x+y@example.org") != ann || mailboxOf("a.nn@example.org") == ann {
			t.Error("want the same mailbox with a tag, and another with a dot")
		}
	})
}

func TestNoAccountLimitsLiftsTheLimitsOfAMailbox(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		f := s.startFrontEndWith(s, func(c *Config) { c.NoAccountLimits = true })
		for n := range 240 { // within the network's share
			if s.request(f, fmt.Sprint("ann+", n, "@example.org"), home) == nil {
				t.Fatalf("message %d was not sent", n)
			}
			s.must(s.registerAndErase(f, "ann@example.org"))
		}
	})
}

func TestCrowdArrivesAtOnceWithinALargeBudget(t *testing.T) {
	run(t, func(s *site, _ frontEnd) {
		f := s.startFrontEndWith(s, func(c *Config) { c.Budget = 4000 })
		for n := range 2000 {
			network := networkNumber(max(n, 499)) // 500 share one
			receipt, err := f.Request(s.t.Context(), Visit{Address: s.address(fmt.Sprint(n, "@example.org"))}, network, nil)
			if err != nil || receipt.MayNotArrive {
				t.Fatalf("guest %d got %+v, %v", n, receipt, err)
			}
		}
		if sent := len(s.takeMessages()); sent != 2000 {
			t.Errorf("%d messages were sent, want 2000", sent)
		}
	})
}

// Two sites get the same requests, but half of the addresses have an account at one of them.
func TestWarningCoversEveryLimitAndRevealsNoAccount(t *testing.T) {
	type response struct {
		Receipt
		code dems.Code
	}
	const count = 2400
	play := func(hasAccounts bool) (responses []response) {
		run(t, func(s *site, _ frontEnd) {
			f := s.startFrontEndWith(s, func(c *Config) { c.Budget = 600 })
			unlimited := s.startFrontEndWith(s, func(c *Config) { c.NoAccountLimits = true })
			random := rand.New(rand.NewPCG(5, 6))
			unsent := 0
			for n := range count {
				// The limits of the mailbox, the school and the front end are all reached.
				address := fmt.Sprint([]string{"ann+", "guest", "guest"}[random.IntN(3)], n, "@example.org")
				network := []netip.Prefix{school, school, networkNumber(n / 24)}[random.IntN(3)] // some pass their first requests
				if random.IntN(2) == 0 && hasAccounts {
					s.register(unlimited, address)
				} else {
					time.Sleep(time.Millisecond) // as long as registering takes
				}

				receipt, err := f.Request(s.t.Context(), Visit{Address: s.address(address)}, network, nil)
				responses = append(responses, response{receipt, dems.CodeOf(err)})
				if len(s.takeMessages()) == 0 && err == nil {
					unsent++
					if !receipt.MayNotArrive {
						t.Fatalf("request %d got neither a message nor a warning", n)
					}
				}
			}
			if unsent == 0 || responses[0].MayNotArrive {
				t.Errorf("%d messages were not sent, and the first response is %+v", unsent, responses[0])
			}
		})
		return responses
	}

	with, without := play(true), play(false)
	for n := range count {
		if with[n] != without[n] {
			t.Fatalf("response %d is %+v with accounts, and %+v without", n, with[n], without[n])
		}
	}
}

func TestMillionAddressesNeedNoMemoryAndLockNobodyOut(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		_, token := s.register(f, "ann@example.org")
		heapBytes := func() int64 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			return int64(stats.HeapAlloc)
		}

		before := heapBytes()
		for n := range 1_000_000 {
			r := &request{Visit: Visit{Address: contact.Address{Canonical: fmt.Sprint(n, "+x@example.org")}}, network: networkNumber(n)}
			f.limits.ofRequests(r.network, r.Address).Take(1)
			f.limits.admit(r)
			f.limits.ofGuesses(r.network, r.Address).Take(1)
			s.must(f.limits.createAccount(r.Address, func() error { return nil }))
		}
		grown := heapBytes() - before
		t.Logf("the heap has grown by %d KiB", grown>>10)
		if grown > 50<<20 {
			t.Error("want at most 50 MiB")
		}

		s.must(f.verify(token))
		sent := s.request(f, "ann@example.org", home)
		if sent == nil {
			t.Fatal("Ann gets no message")
		}
		s.must(s.check(f, s.address("ann@example.org"), sent.SignInCode, home))
	})
}
