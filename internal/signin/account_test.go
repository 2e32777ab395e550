package signin

import (
	"encoding/base64"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestCodeAndLinkWorkOnlyForTheirAddressAndTime(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		time.Sleep(59 * time.Second) // the worst moment for a code, which knows only its minute
		sent := s.request(f, "Ann@Example.org", home)
		code, link, ann := sent.SignInCode, linkIn(sent), s.address("ann@example.org")
		if !regexp.MustCompile(`^\w{5}-\w{5}$`).MatchString(code) || sent.To != "ann@example.org" {
			t.Errorf("%s got the code %q", sent.To, code)
		}
		for _, other := range []string{"bob@example.org", "a.nn@example.org", "ann+1@example.org"} {
			s.expect("the code for "+other, s.check(f, s.address(other), code, home), dems.InvalidSignInCode)
		}
		for _, damaged := range []string{link[:len(link)-4], link + "AAAA", "", "?"} {
			_, err := f.OpenLink(s.t.Context(), damaged)
			s.expect("a damaged link", err, dems.InvalidSignInCode)
		}

		second := s.startFrontEnd()
		for _, step := range []struct {
			pause time.Duration
			want  dems.Code
		}{{0, dems.OK}, {30 * time.Minute, dems.OK}, {time.Second, dems.InvalidSignInCode}} {
			time.Sleep(step.pause)
			s.expect("the code", s.check(second, ann, code, home), step.want)
			visit, err := second.OpenLink(s.t.Context(), link)
			s.expect("the link", err, step.want)
			if err == nil && visit.Address.Canonical != ann.Canonical {
				t.Errorf("the link is for %v, want %v", visit.Address, ann)
			}
		}
		if len(s.contacts) > 0 {
			t.Errorf("%v were stored, want nothing", s.contacts)
		}
	})
}

func TestCodeAndLinkWorkOnlyWithTheirKeyAndCluster(t *testing.T) {
	ours, theirs, now := newKey(storedKey{secret: [32]byte{1}}), newKey(storedKey{secret: [32]byte{2}}), time.Now()
	live, rehearsal := cluster.ID{1}, cluster.ID{2}
	var visit Visit
	visit.Address.Typed = "ann@example.org"
	code, link := ours.code(codeSubject{cluster: live, address: "ann@example.org"}, now), ours.seal(live, linkContent{Visit: visit, made: now})

	for name, c := range map[string]struct {
		key  *key
		id   cluster.ID
		want bool
	}{
		"the same":        {ours, live, true},
		"another key":     {theirs, live, false},
		"another cluster": {ours, rehearsal, false},
	} {
		_, opens := c.key.open(c.id, link, now)
		_, accepts := c.key.acceptsCode(codeSubject{cluster: c.id, address: "ann@example.org"}, code, now)
		if accepts != c.want || opens != c.want {
			t.Errorf("%s: the code works: %t, the link: %t, want %t", name, accepts, opens, c.want)
		}
	}
}

func TestCodesAsPeopleTypeThem(t *testing.T) {
	for _, typed := range []string{
		"7K0QM-X1B9D", "7k0qmx1b9d", " 7K0QM X1B9D\n", "7KOQM-XIB9D", "7koqm–xlb9d.", "7K0QM\u200b-\u00a0X1B9D", "７Ｋ０ＱＭーＸ１Ｂ９Ｄ",
	} {
		if got := normalizeCode(typed); got != "7K0QMX1B9D" {
			t.Errorf("%q is read as %q", typed, got)
		}
	}
}

func TestMessageHasNoTextFromTheRequester(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		visit := Visit{Address: s.address("send-money@example.org")}
		s.must(visit.Event.UnmarshalText([]byte("send-money/TOR:send-money")))
		_, err := f.Request(s.t.Context(), visit, home, nil)
		s.must(err)

		sent := s.takeMessages()[0]
		secret, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(linkIn(sent), "https://tickets.example.org/#sign-in="))
		s.must(err)
		if strings.Contains(sent.Subject+sent.Text+sent.HTML+string(secret), "money") {
			t.Errorf("the message or its link has the requester's words:\n%s", sent.Text)
		}
		if got, err := f.OpenLink(s.t.Context(), linkIn(sent)); got.Visit != visit {
			t.Errorf("the link returns %v, %v, want %v", got, err, visit)
		}
	})
}

func TestSimultaneousAttemptsCreateOneAccount(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		ann := s.address("ann@example.org")
		_, err := f.Accounts(s.t.Context(), ann, Choice{City: toronto})
		s.expect("without a name", err, dems.NameRequired)

		var attempts sync.WaitGroup
		for range 5 {
			attempts.Go(func() {
				accounts, err := f.Accounts(s.t.Context(), ann, Choice{Name: "Ann", City: toronto})
				if len(accounts) != 1 || accounts[0].Customer.City != toronto {
					t.Errorf("got %v, %v, want one account in Toronto", accounts, err)
				}
			})
		}
		attempts.Wait()
		if len(s.contacts) != 1 {
			t.Errorf("there are %d accounts, want 1", len(s.contacts))
		}
	})
}

func TestGuestCannotChooseAccountOfAnotherAddress(t *testing.T) {
	run(t, func(s *site, f frontEnd) {
		s.register(f, "ann@example.org")
		bob, _ := s.register(f, "bob@example.org")
		_, err := f.Accounts(s.t.Context(), s.address("ann@example.org"), Choice{Customer: bob.Customer})
		s.expect("Ann choosing Bob", err, dems.ForbiddenCustomer)
	})
}
