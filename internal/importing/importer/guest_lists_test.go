package importer

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"dems"
	"dems/internal/importing/sheet"
)

// follow plans list with flags, adds the flags that are advised, and imports it unless it is still blocked. It fills in
// the chess club for a blank. It returns the last plan.
func (m *model) follow(list string, flags ...string) *Plan {
	m.t.Helper()
	flags = append(flags, "contacts")
	plan := m.plan(list, flags...)

	if plan.Blocked() {
		advice, err := plan.Advise(context.Background(), m)
		m.must(err)
		for _, flag := range advice.Flags {
			if flag.Name == sheet.FlagSet && hasBlank(flag) {
				flags = append(flags, forChess)
			} else {
				flags = append(flags, flag.Name+"="+flag.Value)
			}
		}
		plan = m.plan(list, flags...)
	}
	if !plan.Blocked() {
		m.must(plan.Send(context.Background(), m, "", plan.NewTally(new(Forecast))))
	}
	return plan
}

// chessGuests returns the contacts of the chess club's guests.
func (m *model) chessGuests() (guests []string) {
	for _, customer := range m.guests[m.keys()[0]] {
		guests = append(guests, m.contacts[customer].Name+"|"+m.contacts[customer].Email)
	}
	return guests
}

// bookEarlier gives the chess club a guest from an earlier import.
func (m *model) bookEarlier(stored earlierGuest) {
	customer, _ := dems.ParseUserID(stored.id)
	m.book(m.keys()[0], customer)
	m.contacts[customer] = dems.Contact{Customer: customer, Name: stored.name, Email: stored.email, Revision: 1}
}

type earlierGuest struct{ id, name, email string }

func hasNote(plan *Plan, part string) bool {
	return slices.ContainsFunc(plan.Notes(), func(note string) bool { return strings.Contains(note, part) })
}

func TestAdvisedImportsOfCommonExports(t *testing.T) {
	lists, err := txtar.ParseFile("testdata/guest_lists.txtar")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"Marie Tremblay|mt@example.org", "Marie Gagnon|mg@example.org"}

	for _, list := range lists.Files {
		t.Run(list.Name, func(t *testing.T) {
			m := newChessClub(t)
			for _, flags := range [][]string{nil, {forChess}} { // the second import must find the guests of the first
				plan := m.follow(string(list.Data), flags...)
				if got := m.chessGuests(); plan.Blocked() || !slices.Equal(got, want) {
					t.Fatalf("with %q, got %q and the problems %q, want %q", flags, got, plan.Problems.Lines(nil), want)
				}
				if plan.orders { // the model does not remember orders
					break
				}
			}
		})
	}
}

const (
	frenchHeader = "Prénom,Nom de famille,Adresse de courriel\n"
	firstMarie   = "Marie,Tremblay,mt@example.org\n"
	secondMarie  = "Marie,Gagnon,mg@example.org\n"
)

// marieByFirstName is firstMarie as version 0.11.0 has imported her.
var marieByFirstName = earlierGuest{"TORC:guest-c6d17a3613b9914e", "Marie Tremblay", "mt@example.org"}

func TestNamesakeInAnotherListGetsHerOwnTicket(t *testing.T) {
	for name, bookFirst := range map[string]func(*model){
		"after an advised import":        func(m *model) { m.follow(frenchHeader+firstMarie, forChess) },
		"after an import by first names": func(m *model) { m.bookEarlier(marieByFirstName) },
	} {
		m := newChessClub(t)
		bookFirst(m)
		m.follow(frenchHeader+secondMarie, forChess)

		want := []string{"Marie Tremblay|mt@example.org", "Marie Gagnon|mg@example.org"}
		if got := m.chessGuests(); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestChangingAContactIsNeverAdvised(t *testing.T) {
	for name, list := range map[string]string{
		"a change that only the advised flags uncover": "Customer,Name,Email,Diet\n1,Ann Leigh,ann@example.org,vegan\n2,Cy,,\n",
		"another person with the same ID":              "Customer,Name,Email\n1,Bob Day,bob@example.org\n2,Cy,\n",
	} {
		m := newChessClub(t)
		m.bookEarlier(earlierGuest{"TORC:1", "Ann Lee", "ann@example.org"})

		plan := m.follow(list, forChess)
		changes := slices.Collect(plan.ContactChanges())
		if got := m.chessGuests(); !slices.Equal(got, []string{"Ann Lee|ann@example.org"}) || !changes[0].Unconfirmed {
			t.Errorf("%s: got the guests %q and the changes %+v, want only Ann, and a change to confirm", name, got, changes)
		}
	}
}

// The flags are those that version 0.11.0 has advised, and the guests are what its demsctl has then stored.
func TestListsOfVersion11AreNotBookedTwice(t *testing.T) {
	for _, test := range []struct {
		name, list string
		flags      []string
		stored     earlierGuest
		asks       bool // even with the same flags, because the stored name is not the guest's
	}{
		{name: "first names", list: frenchHeader + firstMarie, flags: []string{"column=Prénom=person"}, stored: marieByFirstName},
		{
			name: "a companion's name", list: "Your name,Your email,Guest name (if bringing one)\nAnn Lee,ann@example.org,Paul Roy\n",
			flags:  []string{"column=Your email=person"},
			stored: earlierGuest{"TORC:guest-438c4c7afe600cdf", "Paul Roy", "ann@example.org"}, asks: true,
		},
		{
			name: "no name", list: "Votre nom,Courriel\nZoë Côté,zoe@example.org\n",
			flags:  []string{"column=Courriel=person", "column=Votre nom=ignore"},
			stored: earlierGuest{"TORC:guest-1763c758c09a8e6d", "", "zoe@example.org"},
		},
		{
			name: "Microsoft Forms",
			list: "ID,Heure de début,Heure de fin,Adresse de messagerie,Nom\n" +
				"1,2031-01-14 10:01:11,2031-01-14 10:01:55,ed@example.org,Éva Dion\n",
			flags:  []string{"column=Nom=person", "column=Heure de début=ignore", "column=Heure de fin=ignore"},
			stored: earlierGuest{"TORC:guest-ee8d588e34847648", "Éva Dion", "ed@example.org"},
		},
		{
			name: "Google Contacts", list: "Name,Given Name,Family Name,E-mail 1 - Value\nCy Fox,Cy,Fox,cy@example.org\n",
			flags:  []string{"column=Name=person", "column=Given Name=person", "column=Family Name=person"},
			stored: earlierGuest{"TORC:guest-70bcdf9c786b40a8", "Cy Fox", "cy@example.org"},
		},
		{
			name: "a number in the ID", list: "Nom,Nombre\nGuy Hébert,1\n", flags: []string{"column=Nom=person", "column=Nombre=person"},
			stored: earlierGuest{"TORC:guest-28e57a1a45c106a7", "Guy Hébert", ""},
		},
		{
			name: "an anonymous response", list: "Name,Email,Your full name\nanonymous,a@example.org,Ann Lee\n",
			flags:  []string{"column=Email=person"},
			stored: earlierGuest{"TORC:guest-e16bfe08be114c7b", "anonymous", "a@example.org"},
		},
		{
			name: "a column of IDs", list: "Name,Email,ID\nIda Jay,ida@example.org,9917\n",
			stored: earlierGuest{"TORC:9917", "Ida Jay", "ida@example.org"},
		},
		{
			name: "an unused column of IDs", list: "Name,Email,ID\nKim Low,kim@example.org,9918\n", flags: []string{"column=Email=person"},
			stored: earlierGuest{"TORC:guest-1b8d24966640ed8b", "Kim Low", "kim@example.org"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newChessClub(t)
			m.bookEarlier(test.stored)

			if plan := m.follow(test.list, append(test.flags, forChess)...); plan.Blocked() != test.asks {
				t.Errorf("the same command has the problems %q, want some: %t", plan.Problems.Lines(nil), test.asks)
			}
			m.follow(test.list, forChess) // the advice has other columns, so this may ask
			m.follow(test.list)

			if got := m.guests[m.keys()[0]]; len(got) != 1 || m.contacts[got[0]].Email != test.stored.email {
				t.Errorf("got %q, want only %+v", m.chessGuests(), test.stored)
			}
		})
	}
}

func TestRowIsNotBookedForAnotherPerson(t *testing.T) {
	const (
		byAddress = "column=Email=person"
		ann       = "Name,Email\nAnn Lee,a@example.org\n"
		annByID   = "Customer,Name,Email\n1,Ann Lee,a@example.org\n"
	)

	for _, test := range []struct {
		name, earlier, list string
		flags, laterFlags   []string
	}{
		{
			name: "she is his emergency contact", earlier: ann, flags: []string{byAddress},
			list: "Name,Email,Emergency contact name\nBob Lee,a@example.org,Ann Lee\n",
		},
		{
			name: "she has registered him", earlier: ann, flags: []string{byAddress},
			list: "Name,Email,Attendee name\nAnn Lee,a@example.org,Bob Lee\n", laterFlags: []string{"column=Attendee name=guestName"},
		},
		{
			name: "the column of names could not be passed over", earlier: ann, flags: []string{byAddress},
			list: "Votre nom,Email\nBob Lee,a@example.org\n",
		},
		{
			name: "a flag selects the names", earlier: ann, flags: []string{byAddress},
			list: "First and last name,Email\nBob Lee,a@example.org\n", laterFlags: []string{"column=First and last name=name"},
		},
		{
			name: "a flag selects the addresses", earlier: annByID,
			list: "Customer,Name,Email,Work email\n1,Ann Lee,b@example.org,c@example.org\n", laterFlags: []string{"column=Work email=email"},
		},
		{
			name: "the contact has no name", earlier: "Customer,Email\n1,a@example.org\n",
			list:       "Customer,Name,Email,Work email\n1,Bob Day,,b@example.org\n2,Cy Fox,c@example.org,\n",
			laterFlags: []string{"column=Email=email", "column=Work email=email"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newChessClub(t)
			flags := append(test.flags, forChess, "contacts")
			m.follow(test.earlier, flags...)

			plan := m.plan(test.list, append(flags, test.laterFlags...)...)
			if problems := plan.Problems.Lines(nil); !plan.Blocked() || len(plan.Problems.Headers) > 0 {
				t.Errorf("got the problems %q and the notes %q, want a problem in row 2", problems, plan.Notes())
			}
		})
	}
}

// If the second guest were skipped, the first one's seats would replace the event's capacity.
func TestGuestsWhoRepeatAnEventAreNotSkipped(t *testing.T) {
	const rows = "seminar/TOR:a,2031-03-01,Ann,a@example.org,2\nseminar/TOR:a,2031-03-01,Bob,b@example.org,1\n"

	for heading, wantsSkip := range map[string]bool{
		"Event,Date,Votre nom,Courriel principal,Places\n": false,
		"Event,Date,Name,Email,Seats\n":                    false,
		"Event,Date,Name,Description,Seats\n":              true, // a programme with a repeated row
	} {
		m := newChessClub(t)
		plan := m.plan(heading + rows)
		advice, err := plan.Advise(context.Background(), m)
		m.must(err)

		skips := slices.ContainsFunc(advice.Flags, func(f sheet.Flag) bool { return f.Name == FlagSkipInvalid })
		if !plan.Blocked() || skips != wantsSkip {
			t.Errorf("%sgot blocked %t and the flags %v, want blocked, and --skip-invalid: %t", heading, plan.Blocked(), advice.Flags, wantsSkip)
		}
	}
}

func TestUnclearNamesAreNotDroppedSilently(t *testing.T) {
	for _, test := range []struct {
		name, list, wantFlag string
		wantBlocked          bool
	}{
		{name: "an unknown heading", list: "Qui?,Courriel\nZoë Côté,z@example.org\n", wantFlag: "Qui?=guestName", wantBlocked: true},
		{name: "somebody's name", list: "Child's name,Email\nAnn,a@example.org\n", wantFlag: "s name=guestName"},
		{name: "half a name", list: "Prénom,Famille,Courriel\nZoë,Côté,z@example.org\n", wantFlag: "Famille=guestName"},
	} {
		plan := newChessClub(t).follow(test.list, forChess)
		if plan.Blocked() != test.wantBlocked || !hasNote(plan, test.wantFlag) {
			t.Errorf("%s: got the problems %q and the notes %q, want %+v", test.name, plan.Problems.Lines(nil), plan.Notes(), test)
		}
	}
}

func TestCompetingColumnsBlockUntilOneIsChosen(t *testing.T) {
	for list, wantAnswer := range map[string]string{
		"Customer,Name,Guest name,Email\n1,Ann,Bob,a@example.org\n":            "Guest name=guestName",
		"Customer,Name (parent),Email,Child's name\n1,Ann,a@example.org,Bob\n": "Child's name=guestName",
		"Customer,Name,Email,Your email\n1,Ann,a@example.org,b@example.org\n":  "Your email=email",
	} {
		m := newChessClub(t)
		problems := m.plan(list, forChess, "contacts").Problems.Headers
		if len(problems) != 1 || problems[0].Answers[1].Value != wantAnswer {
			t.Errorf("%s: got %v, want a question with the answer %s", list, problems, wantAnswer)
		}
		if plan := m.plan(list, forChess, "contacts", "column="+wantAnswer); plan.Blocked() {
			t.Errorf("%s: got the problems %q with the answer", list, plan.Problems.Lines(nil))
		}
	}
}

func TestListsOfParentsAskForTheNames(t *testing.T) {
	for _, header := range []string{"Parent name,Parent email,Child name", "Nom du parent,Courriel du parent,Nom de l'enfant"} {
		plan := newChessClub(t).follow(header+"\nAnn Lee,a@example.org,Bob Lee\n", forChess)
		if !hasNote(plan, "=guestName") {
			t.Errorf("%s: got the notes %q, want a question about the names", header, plan.Notes())
		}
	}
}

func TestResendingIsAdvisedOnlyIfNoTicketIsWaiting(t *testing.T) {
	for _, isUndeliverable := range []bool{false, true} {
		m := newChessClub(t)
		m.bookEarlier(earlierGuest{"TORC:1", "Ann Lee", "ann@exmaple.org"})
		for customer, stored := range m.contacts {
			stored.Undeliverable = isUndeliverable
			m.contacts[customer] = stored
		}

		plan := m.plan("Customer,Name,Email\n1,Ann Lee,ann@example.org\n", forChess, "contacts", "contact-changes=apply")
		plan.options.SendsMail = true
		plan.listed[0].missesTickets = true // the model has no schedules
		plan.noteMissedTickets()

		advisesResending := hasNote(plan, "mail resend") && hasNote(plan, "TORC:1")
		if advisesResending == isUndeliverable || hasNote(plan, "undeliverable") != isUndeliverable {
			t.Errorf("with undeliverable = %t, got the notes %q", isUndeliverable, plan.Notes())
		}
	}
}
