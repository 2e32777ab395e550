package signin

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/mail"
)

func TestFloodStaysWithinBudgetWhileKnownGuestsSignIn(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		s.register(f, "ann@example.org")
		for n := range 10 * DefaultBudget {
			s.must(s.ask(f, fmt.Sprint(n, "@example.org"), networkNumber(n)))
		}
		if sent := len(s.takeMessages()); sent != DefaultBudget {
			t.Errorf("%d messages were sent, want %d", sent, DefaultBudget)
		}
		s.expectProblems(f, cluster.SignInBudgetSpent)

		time.Sleep(day - time.Second)
		if s.request(f, "ann@example.org", home) == nil || s.request(f, "bob@example.org", home) != nil {
			t.Error("want a message for Ann, who has an account, and none for Bob")
		}
		time.Sleep(time.Second)
		if s.request(f, "bob@example.org", home) == nil {
			t.Error("Bob gets no message on the next day")
		}
		s.expectProblems(f)
	})
}

func TestOneNetworkSpendsOnlyItsShare(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		s.register(f, "ann@example.org")
		var last error
		for n := range 2 * DefaultBudget {
			last = s.ask(f, fmt.Sprint(n, "@example.org"), school)
		}
		s.expect("the last request", last, dems.RateLimited)
		if sent := len(s.takeMessages()); sent != DefaultBudget/2 {
			t.Errorf("%d messages were sent, want half the budget", sent)
		}
		s.expectProblems(f, cluster.SignInBudgetSpent)

		time.Sleep(time.Second)
		if s.request(f, "ann@example.org", school) == nil || s.request(f, "bob@example.org", home) == nil {
			t.Error("want messages for a known guest on that network, and for a new one elsewhere")
		}
	})
}

func TestClassRegistersBehindOneAddress(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		for n := range 100 { // each pupil asks twice, and mistypes twice
			pupil := fmt.Sprint("pupil", n, "@example.org")
			s.request(f, pupil, school)
			sent := s.request(f, pupil, school)
			if sent == nil {
				s.t.Fatalf("%s got no message", pupil)
			}
			for range 2 {
				s.expect("a typo", s.check(f, s.address(pupil), sent.SignInCode[1:], school), dems.InvalidSignInCode)
			}
			s.must(s.check(f, s.address(pupil), sent.SignInCode, school))
		}
	})
}

func TestNobodyLocksAnotherPersonOut(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann := s.address("ann@example.org")
		latest, count := s.request(f, ann.Typed, school), 1
		for minute := range 120 {
			if sent := s.request(f, ann.Typed, networkNumber(minute)); sent != nil {
				latest = sent
				count++
			}
			for range 10 {
				_ = s.check(f, ann, "00000-00000", school) // the next line shows that these have counted
			}
			s.expect("even the right code from the guesser", s.check(f, ann, latest.SignInCode, school), dems.RateLimited)

			s.must(s.check(f, ann, latest.SignInCode, home))
			_, err := f.OpenLink(s.t.Context(), linkIn(latest))
			s.must(err)
			time.Sleep(time.Minute)
		}
		if want := 5 + 119/20; count != want { // five at first, and then one every 20 minutes
			t.Errorf("Ann got %d messages, want %d", count, want)
		}
	})
}

func TestGuessesOfOneNetworkAreLimitedAcrossAddresses(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		for n := range 5 * classSize {
			s.expect("a guess", s.check(f, s.address(fmt.Sprint(n, "@example.org")), "0", school), dems.InvalidSignInCode)
		}
		s.expect("one more", s.check(f, s.address("ann@example.org"), "0", school), dems.RateLimited)
	})
}

func TestWhileMailFails(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		_, token := s.register(f, "ann@example.org")
		s.locked(func() { s.outcome = mail.Refused })
		for range 10 {
			s.request(f, "ann@example.org", home)
		}
		if log := s.log.String(); log == "" || strings.Contains(log, "ann@") {
			t.Errorf("want a warning without the address, got %q", log)
		}
		s.locked(func() { s.outcome = mail.Delivered })
		if s.request(f, "ann@example.org", home) == nil {
			t.Error("the lost messages have counted towards Ann's limit")
		}

		s.locked(func() { s.health.Failing = true })
		s.expect("signing in", s.ask(f, "ann@example.org", home), dems.Unavailable)
		s.must(f.verify(token))
	})
}

// subnet returns one of the 65,536 networks of an IPv6 site. Each 256 of them are a /56.
func subnet(n int) netip.Prefix { return netip.MustParsePrefix(fmt.Sprintf("2001:db8:1:%x::/64", n)) }

func TestOneStrangerLocksNobodyOut(t *testing.T) {
	numbered := func(format string) func(int) string { return func(n int) string { return fmt.Sprintf(format, n) } }
	dotted := func(n int) string { // the bits of n say which letters have a dot
		var local strings.Builder
		for i, letter := range "annabellele" {
			local.WriteString(string(letter) + strings.Repeat(".", n>>i&1))
		}
		return local.String() + "e@gmail.com"
	}
	twoNetworks := func(n int) netip.Prefix { return networkNumber(n % 2) }
	oneSite := func(n int) netip.Prefix { return subnet(n * 37) }
	oneHousehold := func(n int) netip.Prefix { return subnet(n % 256) }
	sevenPhones := func(n int) netip.Prefix { return subnet(n % 7) }
	const unreserved, share = DefaultBudget * 3 / 4, DefaultBudget / 2

	for name, c := range map[string]struct {
		budget   int
		address  func(n int) string // the stranger's
		network  func(n int) netip.Prefix
		wantSent int
		guest    string
		guestAt  netip.Prefix
	}{
		"two networks":   {DefaultBudget, numbered("%d@example.org"), twoNetworks, unreserved, "ann@example.org", home},
		"a small budget": {20, numbered("%d@example.org"), twoNetworks, 15, "ann@example.org", home},
		"her tags":       {DefaultBudget, numbered("ann+%d@example.org"), twoNetworks, aliasMessages, "ann+shop@example.org", home},
		"her dots":       {DefaultBudget, dotted, twoNetworks, aliasMessages, "annabellel.e.e@gmail.com", home},
		"an IPv6 site":   {DefaultBudget, numbered("%d@example.org"), oneSite, share + 12*maxFirstRequests, "ann@example.org", home},
		"her IPv6 neighbour": {
			DefaultBudget, numbered("%d@example.org"), oneHousehold, share + 8*maxFirstRequests, "ann@example.org", subnet(256),
		},
		"phones of her carrier": {DefaultBudget, numbered("%d@example.org"), sevenPhones, share, "ann@example.org", subnet(7)},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, _ frontEnd) {
				f := s.startFrontEndWith(s, func(config *Config) { config.Budget = c.budget })
				for n := 1; n <= 2*DefaultBudget; n++ {
					_ = s.ask(f, c.address(n), c.network(n)) // some get RateLimited
				}
				if sent := len(s.takeMessages()); sent != c.wantSent {
					t.Errorf("the stranger caused %d messages, want %d", sent, c.wantSent)
				}

				receipt, err := f.Request(s.t.Context(), Visit{Address: s.address(c.guest)}, c.guestAt, nil)
				if sent := len(s.takeMessages()); sent != 1 || err != nil || receipt.MayNotArrive {
					t.Errorf("the guest got %d messages and %+v, %v, want one without a warning", sent, receipt, err)
				}
			})
		})
	}
}

func TestCarriersGuestsGetMessagesAfterOtherGuestsAndAStranger(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		for n := range classSize {
			s.request(f, fmt.Sprint("early", n, "@example.org"), subnet(n*256))
		}
		for n := range DefaultBudget {
			s.must(s.ask(f, fmt.Sprint(n, "@example.org"), subnet(1+n%2)))
		}
		for phone := 3; phone < 10; phone++ { // their first requests need the reserve
			for n := range 2 * maxFirstRequests {
				s.request(f, fmt.Sprint(phone, "-", n, "@example.org"), subnet(phone))
			}
		}
		if s.request(f, "ann@example.org", subnet(10)) == nil {
			t.Error("Ann gets no message")
		}
	})
}

func TestIPv6SiteLeavesSomeOfTheReserveAllDay(t *testing.T) {
	for _, budget := range []int{20, 100, DefaultBudget} {
		run(t, func(s *site, _ frontEnd) {
			f := s.startFrontEndWith(s, func(config *Config) { config.Budget = budget })
			for n := range budget {
				s.request(f, fmt.Sprint("early", n, "@example.org"), networkNumber(n%2))
			}
			for n := range 1000 {
				s.request(f, fmt.Sprint(n, "@example.org"), subnet(n*37))
				time.Sleep(day / 1001)
			}
			if s.request(f, "ann@example.org", home) == nil {
				t.Errorf("with a budget of %d, Ann gets no message", budget)
			}
		})
	}
}

func TestWrongCodesOfOnePhoneStopNoOther(t *testing.T) {
	for name, guessed := range map[string]func(n int) string{
		"her address":     func(int) string { return "ann+shop@example.org" },
		"her mailbox":     func(n int) string { return fmt.Sprint("ann+", n, "@example.org") },
		"other addresses": func(n int) string { return fmt.Sprint(n, "@example.org") },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *site, f frontEnd) {
				ann := s.address("ann+shop@example.org")
				sent := s.request(f, ann.Typed, subnet(2))
				var last error
				for n := range 6 * classSize {
					last = s.check(f, s.address(guessed(n)), "0", subnet(1))
				}
				s.expect("the last guess", last, dems.RateLimited)
				s.expect("Ann's code", s.check(f, ann, sent.SignInCode, subnet(2)), dems.OK)
			})
		})
	}
}

func TestGuessesOfAnIPv6SiteAreLimited(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		guess := func(n int) error { return s.check(f, s.address("ann@example.org"), "0", subnet(n*256)) }
		const allowed = 12 * 10 // as many as twelve networks have
		for n := range allowed {
			s.expect("a guess", guess(n), dems.InvalidSignInCode)
		}
		s.expect("one more", guess(allowed), dems.RateLimited)
	})
}
