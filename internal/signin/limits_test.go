package signin

import (
	"fmt"
	"strconv"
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
			s.must(f.Request(t.Context(), Visit{Address: s.address(fmt.Sprint(n, "@example.org"))}, networkNumber(n), nil))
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
			last = f.Request(t.Context(), Visit{Address: s.address(fmt.Sprint(n, "@example.org"))}, school, nil)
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
				s.expect("a typo", f.CheckCode(s.address(pupil), sent.SignInCode[1:], school), dems.InvalidSignInCode)
			}
			s.must(f.CheckCode(s.address(pupil), sent.SignInCode, school))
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
				_ = f.CheckCode(ann, "00000-00000", school) // the next line shows that these have counted
			}
			s.expect("even the right code from the guesser", f.CheckCode(ann, latest.SignInCode, school), dems.RateLimited)

			s.must(f.CheckCode(ann, latest.SignInCode, home))
			_, err := f.OpenLink(linkIn(latest))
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
			s.expect("a guess", f.CheckCode(s.address(fmt.Sprint(n, "@example.org")), "0", school), dems.InvalidSignInCode)
		}
		s.expect("one more", f.CheckCode(s.address("ann@example.org"), "0", school), dems.RateLimited)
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
		s.expect("signing in", f.Request(t.Context(), Visit{Address: s.address("ann@example.org")}, home, nil), dems.Unavailable)
		s.must(f.verify(token))
	})
}

func TestLimiterSurvivesFloodInFixedMemory(t *testing.T) {
	l := newLimiter(2, day)
	l.take("greedy")
	l.take("greedy")

	names := make([]string, 4*limiterGroups*groupSize)
	for n := range names {
		names[n] = strconv.Itoa(n)
	}
	allocations := testing.AllocsPerRun(len(names)-1, func() { // it runs once more, to warm up
		if !l.take(names[0]) {
			t.Fatalf("the first use by %s is rejected", names[0])
		}
		names = names[1:]
	})
	if allocations > 0 || len(l.groups) != limiterGroups {
		t.Errorf("each name needs %v allocations, and there are %d groups", allocations, len(l.groups))
	}
	if l.take("greedy") {
		t.Error("the flood has freed a name that was at its limit")
	}
}
