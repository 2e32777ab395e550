package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/internal/importing/sheet"
)

// story is a chess club whose guest list is imported again and again.
type story struct {
	*model
	flags string // of every import
}

const (
	byPerson  = "column=Name=person column=Email=person"
	byAddress = "column=Email=person"

	people    = "Name,Email\n"
	attendees = "Attendee #,Name,Email\n"
	ann       = "Ann Lee,ann@x.org\n"
	bob       = "Bob Smyth,bob@x.org\n"
	zoe       = "Zoë Côté,zoe@x.org\n"
)

func newStory(t rapid.TB, level uint8, flags string) story {
	m := newModel(t)
	m.level = level
	m.run(header + chess)
	return story{m, flags}
}

// try imports list with more flags. If the import is blocked, it returns the answers of its questions instead.
func (s story) try(list, more string) (counts Counts, answers []string) {
	plan := s.plan(list, append(strings.Fields(s.flags+" "+more), forChess)...)
	if !plan.Blocked() {
		tally := plan.NewTally(new(Forecast))
		s.must(plan.Send(context.Background(), s.model, "", tally))
		return tally.Counts, nil
	}

	problems := plan.Problems.Headers
	for _, group := range plan.Problems.Groups {
		problems = append(problems, group.Examples[0])
	}
	answers = []string{}
	for _, problem := range problems {
		flags := problem.Answers
		if flags == nil && problem.Fix != nil {
			flags = []sheet.Flag{*problem.Fix}
		}
		for _, flag := range flags {
			answers = append(answers, flag.Name+"="+flag.Value)
		}
	}
	return counts, answers
}

// imports expects list to be imported without a question, and the event then to have seats guests.
func (s story) imports(list, more string, seats int) Counts {
	s.t.Helper()
	counts, answers := s.try(list, more)
	if got := s.chessGuests(); answers != nil || len(got) != seats {
		s.t.Fatalf("%q with %q: got the guests %q and the answers %q, want %d guests and no question", list, more, got, answers, seats)
	}
	return counts
}

// asks expects list to raise questions with the answers in want.
func (s story) asks(list, more, want string) {
	s.t.Helper()
	if _, answers := s.try(list, more); answers == nil || strings.Join(answers, " ") != want {
		s.t.Fatalf("%q with %q: got the answers %q and the guests %q, want the answers %q", list, more, answers, s.chessGuests(), want)
	}
}

func (s story) expectContacts(want ...string) {
	s.t.Helper()
	if got := s.chessGuests(); !slices.Equal(got, want) {
		s.t.Fatalf("got the guests %q, want %q", got, want)
	}
}

// guest returns the customer of the booking at index.
func (s story) guest(index int) dems.UserID { return s.guests[s.keys()[0]][index] }

func (s story) cancelFor(customer dems.UserID) {
	s.cancel(func(other dems.UserID) bool { return other == customer })
}

func (s story) rename(customer dems.UserID, name string) {
	if stored, exists := s.contacts[customer]; exists {
		stored.Name = name
		s.contacts[customer] = stored
	}
}

func (s story) erase(customer dems.UserID) {
	delete(s.contacts, customer)
	if key := s.keys()[0]; slices.Contains(s.guests[key], customer) {
		s.record(key).Erased[customer.Fingerprint()] = true
	}
}

// raise raises the feature level from 10 to 11.
func (s story) raise() {
	s.level = 11
	s.record(s.keys()[0]).Inherited = true
}

const sameOrOther = "similar=update similar=add"

// forEachLevel runs test at the levels 10 and 11, with flags.
func forEachLevel(t *testing.T, flags string, test func(story)) {
	for _, level := range []uint8{10, 11} {
		t.Run(fmt.Sprint(flags, " at ", level), func(t *testing.T) { test(newStory(t, level, flags)) })
	}
}

func TestOnlyACustomerColumnYieldsRawIDs(t *testing.T) {
	for heading, isRaw := range map[string]bool{
		"Attendee #": false, "Order #": false, "Member ID": false, "Participant no": false, "Customer": true, "Client ID": true,
	} {
		forEachLevel(t, "contacts", func(s story) {
			s.imports(heading+",Name,Email\n243,"+ann, "", 1)
			if got := s.guest(0); (got.Name == "243") != isRaw {
				s.t.Errorf("%s: got the customer %s, want the raw number: %t", heading, got, isRaw)
			}
		})
	}
}

func TestNumbersAreLocalToTheirEvent(t *testing.T) {
	s := newStory(t, 11, "contacts")
	s.run(header + "2031-03-05,18:00,Go,East")
	s.imports(attendees+"1,"+ann, "", 1)

	plan := s.plan(attendees+"1,"+bob, "contacts", "set=event=seminar/TORE050331")
	s.must(plan.Send(t.Context(), s.model, "", plan.NewTally(new(Forecast))))
	if others := s.guests[s.keys()[1]]; plan.Blocked() || len(others) != 1 || others[0] == s.guest(0) {
		t.Errorf("got %v and the problems %q, want another customer than %s", others, plan.Problems.Lines(nil), s.guest(0))
	}

	s.asks(attendees+"1,"+bob, "", "contact-changes=apply contact-changes=keep column=Attendee #=ignore")
	s.asks(attendees+"1,"+bob, "contact-changes=apply", "contact-changes=apply contact-changes=keep column=Attendee #=ignore")
	s.imports(attendees+"1,"+bob, "column=A=ignore "+byPerson, 2)
	s.expectContacts("Ann Lee|ann@x.org", "Bob Smyth|bob@x.org")
}

func TestNumberOfAShopCustomerIsAnotherPerson(t *testing.T) {
	forEachLevel(t, "contacts", func(s story) {
		s.bookEarlier(earlierGuest{"TORC:243", "Cy Fox", "cy@x.org"})
		for range 2 {
			s.imports(attendees+"243,"+ann, "", 2)
		}
		s.expectContacts("Cy Fox|cy@x.org", "Ann Lee|ann@x.org")
	})

	// Without a contact, he may be Ann as an earlier release has booked her, but only at an event of that time.
	forEachLevel(t, "contacts", func(s story) {
		s.bookEarlier(earlierGuest{id: "TORC:243"})
		s.erase(s.guest(0))
		if s.level == 10 {
			s.asks(attendees+"243,"+ann, "", sameOrOther)
			s.flags += " similar=add"
		}
		s.imports(attendees+"243,"+ann, "", 2)
		s.expectContacts("|", "Ann Lee|ann@x.org")
	})
}

func TestListsOfEarlierReleasesBookNothingTwice(t *testing.T) {
	for name, test := range map[string]struct{ id, list, added, flags string }{
		"numbers":                  {"TORC:7", attendees + "7," + ann, "8," + bob, "contacts"},
		"numbers without contacts": {"TORC:7", attendees + "7," + ann, "8," + bob, ""},
		"hashes":                   {"TORC:guest-438c4c7afe600cdf", people + "Ann Lee,ann@example.org\n", bob, "contacts " + byAddress},
		"hashes without contacts":  {"TORC:guest-438c4c7afe600cdf", people + "Ann Lee,ann@example.org\n", bob, byAddress},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t, 10, test.flags)
			s.bookEarlier(earlierGuest{test.id, "Ann Lee", ""})
			if !strings.Contains(test.flags, "contacts") {
				delete(s.contacts, s.guest(0))
			} else {
				s.flags += " contact-changes=apply"
			}

			s.imports(test.list, "", 1)
			s.imports(test.list+test.added, "", 2)
			s.raise()
			s.imports(test.list+test.added, "", 2)
			s.cancelFor(s.guest(0))
			s.imports(test.list+test.added, "", 1)
		})
	}
}

func TestNewIDsAreKeyed(t *testing.T) {
	s := newStory(t, 11, byAddress)
	s.imports(people+"Ann Lee,ann@example.org\n", "", 1)
	if got, want := s.guest(0), sheet.GeneratedID(s.guest(0).City, ^uint64(0x438c4c7afe600cdf)); got != want {
		t.Errorf("got %s, want %s, the hash of the address under the model's key", got, want)
	}
}

func TestRowsThatMatchAnAccount(t *testing.T) {
	for _, test := range []struct{ name, accounts, list, flags, want string }{
		{name: "by default", accounts: "TORC:a", list: people + zoe, want: "TORC:a"},
		{name: "another spelling", accounts: "TORC:a", list: people + "\"COTE,  zoe\",ZOE@X.ORG\n", want: "TORC:a"},
		{name: "a relative", accounts: "TORC:a", list: people + "Léo Côté,zoe@x.org\n", want: "generated"},
		{name: "no name", accounts: "TORC:a", list: people + ",zoe@x.org\n", want: "generated"},
		{name: "a namesake", accounts: "TORC:a+", list: people + "Zoë Côté,zoe+2@x.org\n", want: "TORC:a generated"},
		{name: "she has booked", accounts: "TORC:a+", list: people + zoe, want: "TORC:a"},
		{name: "with a relative", accounts: "TORC:a+", list: people + "Léo Côté,zoe@x.org\n" + zoe, want: "TORC:a generated"},
		{name: "ignored", accounts: "TORC:a+", list: people + zoe, flags: "accounts=ignore", want: "TORC:a generated"},
		{name: "in another city", accounts: "MTLC:a", list: people + zoe, want: "MTLC:a"},
		{name: "one is local", accounts: "MTLC:a TORC:c TORC:b", list: people + zoe, want: "TORC:b"},
		{name: "one has booked", accounts: "TORC:a MTLC:b+", list: people + zoe, want: "MTLC:b"},
		{name: "an attendee number", accounts: "TORC:a", list: attendees + "7," + zoe, want: "TORC:a"},
		{name: "two attendees", accounts: "TORC:a", list: attendees + "7," + zoe + "8," + zoe, want: "TORC:a generated"},
		{name: "a customer number", accounts: "TORC:a", list: "Customer ID,Name,Email\n7," + zoe, want: "TORC:7"},
		{name: "a complete ID", accounts: "TORC:a", list: attendees + "TORC0007," + zoe, want: "TORC0007"},
	} {
		for _, flags := range []string{test.flags, test.flags + " contacts"} {
			if strings.HasPrefix(test.list, people) {
				flags += " " + byPerson
			}
			forEachLevel(t, flags, func(s story) {
				for id := range strings.FieldsSeq(test.accounts) {
					s.register(id)
				}
				registered := maps.Clone(s.contacts)

				want := strings.Fields(test.want)
				for range 2 {
					s.imports(test.list, "", len(want))
				}
				for i, id := range want {
					if got := s.guest(i); got.String() != id && !(id == "generated" && sheet.IsGenerated(got)) {
						s.t.Errorf("%s: got the customer %s, want %s", test.name, got, id)
					}
				}
				for customer, before := range registered {
					if got := s.contacts[customer]; got != before {
						s.t.Errorf("%s: got the account %+v, want it unchanged", test.name, got)
					}
				}
			})
		}
	}
}

func TestRowThatResemblesABookedAccountAsks(t *testing.T) {
	for _, list := range []string{people + "Zoë Côté-Roy,zoe@x.org\n", people + ",zoe@x.org\n", "Customer,Name,Email\n7," + zoe} {
		flags := "contacts"
		if strings.HasPrefix(list, people) {
			flags += " " + byPerson
		}
		s := newStory(t, 11, flags)
		s.register("TORC:a+")

		s.asks(list, "", sameOrOther)
		s.imports(list, "similar=update", 1)
		s.imports(list, "", 1)
		s.expectContacts("Zoë Côté|Zoe@x.org")
	}
}

func TestRenamedGuestKeepsHerSeatAndHerName(t *testing.T) {
	for _, account := range []string{"", "TORC:a"} {
		s := newStory(t, 11, "contacts "+byPerson)
		if account != "" {
			s.register(account)
		}
		s.imports(people+zoe, "", 1)
		s.rename(s.guest(0), "Zoë Roy")

		s.imports(people+zoe+bob, "", 2)
		if got := s.contacts[s.guest(0)].Name; got != "Zoë Roy" {
			t.Errorf("with the account %q, got the name %q, want her new one", account, got)
		}
	}
}

func TestCorrectedRowAsks(t *testing.T) {
	for _, corrected := range []string{"Bob Smith,bob@x.org\n", "Bob Smyth,rob@x.org\n"} {
		for _, flags := range []string{byPerson, byPerson + " contacts"} {
			forEachLevel(t, flags, func(s story) {
				s.imports(people+ann+bob, "", 2)
				s.asks(people+ann+corrected, "", sameOrOther)
				s.imports(people+ann+corrected, "similar=update", 2)

				hasContacts := strings.Contains(flags, "contacts")
				if hasContacts {
					s.expectContacts("Ann Lee|ann@x.org", strings.NewReplacer(",", "|", "\n", "").Replace(corrected))
				}
				if hasContacts || s.level == 11 { // otherwise nothing can remember the answer
					s.imports(people+ann+corrected+zoe, "", 3)
				}
			})
			forEachLevel(t, flags, func(s story) {
				s.imports(people+ann+bob, "", 2)
				s.imports(people+ann+corrected, "similar=add", 3)
				s.imports(people+ann+corrected, "", 3)
			})
		}
	}
}

func TestAnotherListAsksOnlyIfNoContactsTellItApart(t *testing.T) {
	forEachLevel(t, byPerson+" contacts", func(s story) {
		s.imports(people+ann+bob, "", 2)
		s.imports(people+zoe, "", 3)
	})
	forEachLevel(t, byPerson, func(s story) {
		s.imports(people+ann+bob, "", 2)
		s.asks(people+zoe, "", "similar=add")
	})
}

func TestOtherColumnsBookNobodyTwice(t *testing.T) {
	const relative = "Cy Lee,ann@x.org\n"

	forEachLevel(t, "contacts", func(s story) {
		s.imports(people+ann+bob, byAddress, 2)
		s.asks(people+ann+relative+bob, byAddress, "column=Name=person")
		s.imports(people+relative+ann+bob, byPerson, 3)
		s.imports(attendees+"1,"+ann+"2,"+bob+"3,"+relative, "", 3)
	})
	forEachLevel(t, "", func(s story) {
		s.imports(people+ann+bob, byAddress, 2)
		s.asks(people+ann+relative+bob, byPerson, sameOrOther)
		s.imports(people+ann+relative+bob, byPerson+" similar=update", 3)
	})
	forEachLevel(t, byPerson, func(s story) {
		const reordered = "Email,Name\nann@x.org,Ann Lee\nzoe@x.org,Zoë Côté\n"
		s.imports(people+ann, "", 1)
		s.asks(reordered, "", sameOrOther)
		s.imports(reordered, "similar=update", 2)
	})
}

func TestGuestWhoHasCancelledIsSkipped(t *testing.T) {
	for name, test := range map[string]struct{ list, flags, account string }{
		"a hash":     {list: people + zoe + bob, flags: byPerson},
		"an account": {list: people + zoe + bob, flags: byPerson, account: "TORC:a"},
		"a number":   {list: attendees + "1," + zoe + "2," + bob},
		"an ID":      {list: "Customer,Name,Email\n1," + zoe + "2," + bob},
		"only an ID": {list: "Customer\n1\n2\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t, 11, "contacts "+test.flags)
			if test.account != "" {
				s.register(test.account)
			}
			s.imports(test.list, "", 2)
			she := s.guest(0)
			s.cancelFor(she)

			for range 2 {
				if got, want := s.imports(test.list, "", 1), (Counts{Unchanged: 1, Left: 1}); got != want {
					t.Errorf("got %+v, want %+v", got, want)
				}
				s.erase(she)
			}
			if stored, isBack := s.contacts[she]; isBack {
				t.Errorf("got the contact %+v, want her to stay erased", stored)
			}
			s.imports(test.list, "rebook", 2)
		})
	}
}

func TestCorrectedRowOfAnErasedAccountAsks(t *testing.T) {
	s := newStory(t, 11, byPerson)
	s.register("TORC:a")
	s.imports(people+zoe, "", 1)
	s.erase(s.guest(0))
	s.asks(people+"Zoë Roy,zoe@x.org\n", "", sameOrOther)
}

func TestErasedGuestIsNotStoredAgain(t *testing.T) {
	s := newStory(t, 11, "contacts "+byPerson)
	s.imports(people+ann+bob, "", 2)
	s.erase(s.guest(0))
	s.imports(people+ann+bob+zoe, "", 3)
	s.expectContacts("|", "Bob Smyth|bob@x.org", "Zoë Côté|zoe@x.org")
}

func TestRowThatIsNowCancelledAsks(t *testing.T) {
	const list = "Name,Email,Status\nZoë Côté,zoe@x.org,%s\nBob,bob@x.org,Paid\nCy,cy@x.org,Refunded\n"
	refunded := fmt.Sprintf(list, "Refunded")

	for _, flags := range []string{byPerson, byPerson + " only=Status=Paid"} {
		for _, account := range []string{"", "TORC:a"} {
			forEachLevel(t, flags, func(s story) {
				if account != "" {
					s.register(account)
				}
				s.imports(fmt.Sprintf(list, "Paid"), "", 2)

				s.asks(refunded, "", "cancelled=cancel cancelled=keep")
				s.asks(strings.ReplaceAll(refunded, "Paid", "Refunded"), "", "cancelled=cancel cancelled=keep")
				s.imports(refunded, "cancelled=keep", 2)
				if got := s.imports(refunded, "cancelled=cancel", 1); got.Removed != 1 || got.Total() != 3 {
					s.t.Errorf("got %+v, want 1 of 3 rows removed", got)
				}
				s.imports(refunded, "", 1)
			})
		}
	}
}

func TestRowsThatWouldShareAnIDAsk(t *testing.T) {
	s := newStory(t, 11, "column=Parent=person column=Email=person")
	const list = "Parent,Email,Child name\nAnn Lee,a@x.org,Bob\nAnn Lee,a@x.org,Cy\n"
	s.asks(list, "", "column=Child name=person similar=update")
	s.imports(list, "column=C=person", 2)

	s = newStory(t, 11, "column=Name=person")
	s.asks(people+ann+"Ann Lee,lee@x.org\n", "", "column=Email=person")
}

func TestTicketNeverGoesToAnotherPersonsContact(t *testing.T) {
	for rows, want := range map[string]string{
		"243,Bob,b@x.org": "contact-changes=keep", "243,Bob,": "contact-changes=keep", "245,Bob,": "contact-changes=keep",
		"243,Annie,A@x.org": "", "243,Ann,a@x": "", "244,Bob,b@x.org": "",
	} {
		s := newStory(t, 11, "")
		for id, stored := range map[string]dems.Contact{"TORC:243": {Name: "Ann", Email: "a@x.org"}, "TORC:245": {Email: "c@x.org"}} {
			stored.Customer, _ = dems.ParseUserID(id)
			s.contacts[stored.Customer] = stored
		}

		if want != "" {
			s.asks("Customer,Name,Email\n"+rows, "", want)
		}
		s.imports("Customer,Name,Email\n"+rows, want, 1)
	}
}

func TestReusedNumberNeverStandsForAnotherPerson(t *testing.T) {
	const asksWho = "similar=update column=Attendee #=ignore"

	s := newStory(t, 11, "contacts")
	s.register("TORC:a")
	s.imports(attendees+"1,"+zoe+"2,"+ann+"3,Cy Fox,cy@x.org\n", "", 3)
	s.cancelFor(s.guest(2))

	s.asks(attendees+"1,"+bob, "", asksWho) // an account
	s.asks(attendees+"3,"+bob, "", asksWho) // she has left
	s.asks("Attendee #,Name,Email,Status\n2,Bob Smyth,bob@x.org,Refunded\n", "cancelled=cancel", asksWho)
}

func TestNumbersWithoutContactsCountOnlyAsAWholeList(t *testing.T) {
	book := func(s story, names ...string) {
		for _, name := range names {
			s.book(s.keys()[0], dems.UserID{City: s.keys()[0].ID.City, Role: dems.Customer, Name: name})
		}
	}

	s := newStory(t, 10, "")
	book(s, "1") // a customer of the shop
	s.asks("Member ID\n1\n2\n3\n", "", sameOrOther)

	s = newStory(t, 10, "")
	book(s, "11", "12")
	for range 2 {
		s.imports("Member ID\n15\n14\n13\n12\n11\n", "", 5)
	}

	s = newStory(t, 11, "") // its guests have come from an export
	book(s, "11", "12")
	s.asks("Member ID\n11\n12\n", "", sameOrOther)
	s.imports("Member ID\n11\n12\n", "similar=update", 2)
}

func TestRowWithoutAPersonBlamesHerColumn(t *testing.T) {
	plan := newChessClub(t).plan("Name,Seats\nAnn,1\n,1\n", forChess, "column=Name=person")
	if groups := plan.Problems.Groups; len(groups) != 1 || groups[0].Examples[0].Column != "Name" {
		t.Errorf("got the problems %q, want one in the column Name", plan.Problems.Lines(nil))
	}
}
