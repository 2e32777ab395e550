package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/internal/importing/sheet"
)

func (m *model) Accounts(_ context.Context, addresses []string) (found []dems.Contact, _ error) {
	m.accountSearches++
	for _, stored := range m.contacts {
		if stored.SignIn && slices.Contains(addresses, canonicalAddress(&stored)) {
			found = append(found, stored)
		}
	}
	return found, nil
}

// register gives Zoë the account id. An ID that ends with + has booked the chess club.
func (m *model) register(id string) {
	id, hasBooked := strings.CutSuffix(id, "+")
	customer, _ := dems.ParseUserID(id)
	m.contacts[customer] = dems.Contact{Customer: customer, Name: "Zoë Côté", Email: "Zoe@x.org", SignIn: true, Revision: 1}
	if hasBooked {
		m.book(m.keys()[0], customer)
	}
}

// importFor imports list for the chess club, and returns the plan.
func (m *model) importFor(list, flags string) *Plan {
	m.t.Helper()
	plan := m.plan(list, append(strings.Fields(flags), forChess)...)
	if plan.Blocked() {
		m.t.Fatalf("with %q, got the problems %q", flags, plan.Problems.Lines(nil))
	}
	m.must(plan.Send(context.Background(), m, "", plan.NewTally(new(Forecast))))
	return plan
}

// guestIDs lists the guests of the chess club, with "derived" for a generated ID.
func (m *model) guestIDs() string {
	var ids []string
	for _, customer := range m.guests[m.keys()[0]] {
		if sheet.IsGenerated(customer) {
			ids = append(ids, "derived")
		} else {
			ids = append(ids, customer.String())
		}
	}
	return strings.Join(ids, " ")
}

func TestRowsThatMatchAnAccount(t *testing.T) {
	const (
		zoe      = "Name,Email\nZoë Côté,zoe@x.org\n"
		attendee = "Attendee #,Name,Email\n7,Zoë Côté,zoe@x.org\n"
		use      = "accounts=use"
	)

	for _, test := range []struct {
		name, accounts, list, option, want string
		wantWarning                        bool
	}{
		{name: "only a warning", accounts: "TORC:a", list: zoe, want: "derived", wantWarning: true},
		{name: "used", accounts: "TORC:a", list: zoe, option: use, want: "TORC:a", wantWarning: true},
		{name: "another spelling", accounts: "TORC:a", list: "Name,Email\n\"COTE,  zoe\",ZOE@X.ORG\n", option: use,
			want: "TORC:a", wantWarning: true},
		{name: "a relative", accounts: "TORC:a", list: "Name,Email\nLéo Côté,zoe@x.org\n", option: use, want: "derived"},
		{name: "a part of the name", accounts: "TORC:a", list: "Name,Email\nZoë,zoe@x.org\n", option: use, want: "derived"},
		{name: "no name", accounts: "TORC:a", list: "Name,Email\n,zoe@x.org\n", option: use, want: "derived"},
		{name: "a namesake", accounts: "TORC:a", list: "Name,Email\nZoë Côté,zoe+2@x.org\n", option: use, want: "derived"},
		{name: "not coming", accounts: "TORC:a", list: "Name,Email,Status\nZoë Côté,zoe@x.org,cancelled\n", option: use},
		{name: "she has booked", accounts: "TORC:a+", list: zoe, option: use, want: "TORC:a", wantWarning: true},
		{name: "a second seat", accounts: "TORC:a+", list: zoe, want: "TORC:a derived", wantWarning: true},
		{name: "ignored", accounts: "TORC:a+", list: zoe, option: "accounts=ignore", want: "TORC:a derived"},
		{name: "in another city", accounts: "MTLC:a", list: zoe, option: use, want: "MTLC:a", wantWarning: true},
		{name: "one is local", accounts: "MTLC:a TORC:c TORC:b", list: zoe, option: use, want: "TORC:b", wantWarning: true},
		{name: "one has booked", accounts: "TORC:a MTLC:b+", list: zoe, option: use, want: "MTLC:b", wantWarning: true},
		{name: "an attendee number", accounts: "TORC:a", list: attendee, option: use, want: "TORC:a", wantWarning: true},
		{name: "two attendees", accounts: "TORC:a", list: attendee + "8,Zoë Côté,zoe@x.org\n", option: use,
			want: "TORC:a TORC:8", wantWarning: true},
		{name: "a customer number", accounts: "TORC:a", list: "Customer ID,Name,Email\n7,Zoë Côté,zoe@x.org\n", option: use,
			want: "TORC:7", wantWarning: true},
		{name: "a complete ID", accounts: "TORC:a", list: "Attendee #,Name,Email\nTORC0007,Zoë Côté,zoe@x.org\n", option: use,
			want: "TORC0007", wantWarning: true},
	} {
		for _, contacts := range []string{"", "contacts"} {
			t.Run(test.name+"/"+contacts, func(t *testing.T) {
				m := newChessClub(t)
				for _, id := range strings.Fields(test.accounts) {
					m.register(id)
				}
				registered := maps.Clone(m.contacts)
				flags := contacts
				if strings.HasPrefix(test.list, "Name") {
					flags += " column=Email=person column=Name=person"
				}

				notes := strings.Join(m.importFor(test.list, flags+" "+test.option).Notes(), "\n")
				if strings.Contains(notes, "account") != test.wantWarning || strings.Contains(strings.ToLower(notes), "zo") {
					t.Errorf("got the notes %q; want a warning: %t, and no name or address", notes, test.wantWarning)
				}
				for _, again := range []string{test.option, use} {
					m.importFor(test.list, flags+" "+again)
					if got := m.guestIDs(); got != test.want {
						t.Errorf("after another import with %q, got the guests %q, want %q", again, got, test.want)
					}
				}

				for customer, stored := range m.contacts {
					before, isRegistered := registered[customer]
					if isRegistered && stored != before || !isRegistered && !slices.Contains(m.guests[m.keys()[0]], customer) {
						t.Errorf("got the contact %+v, want no change to an account, and no contact without a booking", stored)
					}
				}
			})
		}
	}
}

func TestAccountsDoNotHideASharedID(t *testing.T) {
	m := newChessClub(t)
	m.register("TORC:a")
	if !m.withContacts("Name,Email\nZoë Côté,zoe@x.org\nLéo Côté,zoe@x.org\n", "column=Email=person accounts=use").Blocked() {
		t.Error("Léo would get no seat, and no problem says so")
	}
}

func TestAccountFromAnImportWithOtherColumns(t *testing.T) {
	const list, byAddress = "Name,Email\nAnn Lee,a@x.org\nBob,b@x.org\n", "contacts column=Email=person accounts=use"
	m := newChessClub(t)
	m.importFor("Name,Email\nAnn Lee,a@x.org\n", "contacts column=Email=person column=Name=person")
	for range 2 {
		m.importFor(list, byAddress)
	}
	if got, want := m.guestIDs(), "derived derived"; got != want {
		t.Errorf("got the guests %q, want %q", got, want)
	}
}

func TestAccountsAreSearchedByThePage(t *testing.T) {
	var list strings.Builder
	list.WriteString("Name,Email\n")
	for i := range 2*dems.MaxPage + 1 {
		fmt.Fprintf(&list, "Guest %d,g%[1]d@x.org\n", i)
	}

	m := newModel(t)
	m.run(header + chess)
	m.plan(list.String(), forChess, "column=Email=person")
	if m.accountSearches != 3 {
		t.Errorf("got %d searches, want 3", m.accountSearches)
	}
}

const byNameAndAddress = "contacts column=Email=person column=Name=person "

func TestCorrectionsComeBeforeAccounts(t *testing.T) {
	const corrected = "Name,Email\nZoë Côté,zoe@x.org\n"

	for _, mistyped := range []string{"Zoe Cotte,zoe@x.org", "Zoë Côté,zoe@y.org"} {
		for flags, want := range map[string]string{"similar=update contact-changes=apply": "derived", "similar=add": "derived TORC:a"} {
			t.Run(mistyped+"/"+flags, func(t *testing.T) {
				m := newChessClub(t)
				m.register("TORC:a")
				m.importFor("Name,Email\n"+mistyped, byNameAndAddress)

				for _, option := range []string{"", "accounts=use"} {
					if plan := m.withContacts(corrected, byNameAndAddress+option); !plan.Blocked() || plan.AccountCounts() != nil {
						t.Errorf("with %q, got the counts %+v, want none, and a question about the correction", option, plan.AccountCounts())
					}
				}
				for _, flags := range []string{flags, "", "similar=add"} {
					m.importFor(corrected, byNameAndAddress+"accounts=use "+flags)
					if got := m.guestIDs(); got != want {
						t.Errorf("with %q, got the guests %q, want %q", flags, got, want)
					}
				}
			})
		}
	}
}

func TestRelativeDoesNotCostAGuestHerAccount(t *testing.T) {
	const leo, zoe, use = "Léo Côté,zoe@x.org\n", "Zoë Côté,zoe@x.org\n", byNameAndAddress + "accounts=use "

	for name, lists := range map[string][]string{
		"he leaves the list":    {leo + zoe, zoe},
		"his row was corrected": {"Leo Cotte,zoe@x.org\n", leo, leo + zoe},
	} {
		t.Run(name, func(t *testing.T) {
			m := newChessClub(t)
			m.register("TORC:a")
			for i, list := range lists {
				flags := use
				if i < len(lists)-1 { // the last import must need no confirmation
					flags += "similar=update contact-changes=apply"
				}
				m.importFor("Name,Email\n"+list, flags)
				for customer, stored := range m.contacts { // Léo is found as a correction, and not as an account
					stored.SignIn = !sheet.IsGenerated(customer)
					m.contacts[customer] = stored
				}
			}
			if got, want := m.guestIDs(), "derived TORC:a"; got != want {
				t.Errorf("got the guests %q, want %q", got, want)
			}
		})
	}
}

func TestNewRowWithTheAddressOfABookedAccount(t *testing.T) {
	const leo, zoe = "Léo Côté,zoe@x.org\n", "Zoë Côté,zoe@x.org\n"

	for _, test := range []struct {
		name, account, rows, want string
		wantWarning               bool
	}{
		{name: "an edited name", account: "TORC:a+", rows: "Zoë Côté-Roy,zoe@x.org\n", want: "TORC:a derived", wantWarning: true},
		{name: "no name", account: "TORC:a+", rows: ",zoe@x.org\n", want: "TORC:a derived", wantWarning: true},
		{name: "she has a row too", account: "TORC:a+", rows: leo + zoe, want: "TORC:a derived"},
		{name: "she has no seat", account: "TORC:a", rows: leo, want: "derived"},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newChessClub(t)
			m.register(test.account)
			for _, wantWarning := range []bool{test.wantWarning, false} { // the second time, the row is not new
				notes := strings.Join(m.importFor("Name,Email\n"+test.rows, byNameAndAddress+"accounts=use").Notes(), "\n")
				if strings.Contains(notes, "row 2") != wantWarning || strings.Contains(strings.ToLower(notes), "zo") {
					t.Errorf("got the notes %q; want a warning for row 2: %t, and no name or address", notes, wantWarning)
				}
				if got := m.guestIDs(); got != test.want {
					t.Errorf("got the guests %q, want %q", got, test.want)
				}
			}
		})
	}
}

func TestCancelledRowOfABookedAccount(t *testing.T) {
	const zoe, bob = "Zoë Côté,zoe@x.org,cancelled", "Bob,b@x.org,attending"

	for _, test := range []struct {
		name, account, rows string
		wantWarning         bool
	}{
		{name: "she keeps her seat", account: "TORC:a+", rows: zoe + "\n" + bob, wantWarning: true},
		{name: "the only row", account: "TORC:a+", rows: zoe, wantWarning: true},
		{name: "she has no seat", account: "TORC:a", rows: zoe},
		{name: "a relative cancels", account: "TORC:a+", rows: "Léo Côté,zoe@x.org,cancelled"},
		{name: "she is coming after all", account: "TORC:a+", rows: zoe + "\nZoë Côté,zoe@x.org,attending"},
	} {
		for _, flags := range []string{"", "contacts accounts=use"} {
			t.Run(test.name+"/"+flags, func(t *testing.T) {
				m := newChessClub(t)
				m.register(test.account)
				plan := m.importFor("Name,Email,Status\n"+test.rows, flags+" column=Email=person column=Name=person")
				notes := strings.Join(plan.Notes(), "\n")
				if strings.Contains(notes, "TORC:a") != test.wantWarning || strings.Contains(strings.ToLower(notes), "zo") {
					t.Errorf("got the notes %q; want the account's ID: %t, and no name or address", notes, test.wantWarning)
				}
			})
		}
	}

	t.Run("no event ID", func(t *testing.T) {
		m := newChessClub(t)
		m.register("TORC:a+")
		const event = "2031-03-04,18:00,Chess club,"
		plan := m.plan("Date,Time,Title,Name,Email,Status\n"+event+zoe+"\n"+event+bob, "column=Email=person", "type=seminar")
		if notes := strings.Join(plan.Notes(), "\n"); !strings.Contains(notes, "TORC:a") {
			t.Errorf("got the notes %q and the problems %q, want the account's ID", notes, plan.Problems.Lines(nil))
		}
	})
}
