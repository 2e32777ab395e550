package importer

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"dems"
)

func (m *model) Contacts(_ context.Context, customers []dems.UserID) (found []dems.Contact, _ error) {
	for _, customer := range customers {
		if stored, exists := m.contacts[customer]; exists {
			found = append(found, stored)
		}
	}
	return found, nil
}

func (m *model) AddType(context.Context, dems.NamedType) error { return nil }

func (m *model) WriteContacts(_ context.Context, writes []dems.ContactWrite) (codes []string, _ error) {
	for _, w := range writes {
		revision := m.contacts[w.Customer].Revision
		if w.IfAbsent && revision != 0 || w.IfRevision != 0 && w.IfRevision != revision {
			codes = append(codes, dems.PreconditionFailed.String())
			continue
		}
		m.contacts[w.Customer] = dems.Contact{Customer: w.Customer, Name: w.Name, Email: w.Email, SignIn: *w.SignIn, Revision: revision + 1}
		codes = append(codes, "")
	}
	return codes, nil
}

// Send executes only bookings, and cancellations of tickets.
func (m *model) Send(_ context.Context, commands iter.Seq[dems.Command]) iter.Seq2[Reply, error] {
	return func(yield func(Reply, error) bool) {
		for command := range commands {
			reply := Reply{Outcome: dems.Booked}
			if command.Op == dems.CancelTicket {
				reply.Outcome = dems.Cancelled
				m.cancel(func(customer dems.UserID) bool { return customer.Fingerprint() == command.Ticket })
			} else {
				m.book(command.Event, command.Customer)
			}
			if !yield(reply, nil) {
				return
			}
		}
	}
}

// cancel cancels the bookings at the first event of the customers for which isCancelled is true.
func (m *model) cancel(isCancelled func(dems.UserID) bool) {
	key := m.keys()[0]
	m.guests[key] = slices.DeleteFunc(m.guests[key], func(customer dems.UserID) bool {
		if isCancelled(customer) {
			m.record(key).Left[customer.Fingerprint()] = true
		}
		return isCancelled(customer)
	})
}

func newChessClub(t *testing.T) *model {
	m := newModel(t)
	m.run(header + chess)
	return m
}

// withContacts plans a guest list for the chess club. flags are separated by spaces.
func (m *model) withContacts(list, flags string) *Plan {
	return m.plan(list, append(strings.Fields(flags), forChess, "contacts")...)
}

// importGuests imports list, and returns the event's guests as name|address, with a * for an account.
func (m *model) importGuests(list, flags string) string {
	m.t.Helper()
	plan := m.withContacts(list, flags)
	if plan.Blocked() {
		m.t.Fatalf("got the problems %q", plan.Problems.Lines(nil))
	}
	m.must(plan.Send(context.Background(), m, "", plan.NewTally(new(Forecast))))

	var guests []string
	for _, customer := range m.guests[m.keys()[0]] {
		stored := m.contacts[customer]
		guests = append(guests, stored.Name+"|"+stored.Email+map[bool]string{true: "*"}[stored.SignIn])
	}
	return strings.Join(guests, "; ")
}

func TestContactsAsPeopleSaveThem(t *testing.T) {
	for _, test := range []struct{ name, list, flags, want string }{
		{name: "two halves", list: "Customer,Last name,First name,E-mail\n1,Côté,Zoë, Z@x.org \n", want: "Zoë Côté|Z@x.org"},
		{name: "Name is the surname", list: "Customer;Name;Vorname\n1;Thomas;Thomas\n2;Null;Jo\n", want: "Thomas Thomas|; Jo Null|"},
		{name: "Name is the first name", list: "Customer,Name,Surname\n1,Иван,Петров\n", want: "Иван Петров|"},
		{name: "a whole and a half", list: "Customer,Name,First name\n1,Ann Lee,Ann\n", want: "Ann Lee|"},
		{name: "family name first", list: "Customer,名,姓\n1,太郎,山田\n", want: "山田 太郎|"},
		{name: "pasted from a mail program", list: "Customer,Guest\n1,\"\"\"Lee, Ann\"\" <a@x.org>;\"\n2,b@x.org\n3,प्रिया\n",
			want: "Lee, Ann|a@x.org; |b@x.org; प्रिया|"},
		{name: "placeholders and marks", list: "Customer,Name,Email\n1,\u202bليلى\u202c,n/a\n2,-,mailto:b@x.org\n", want: "ليلى|; |b@x.org"},
		{name: "the buyer fills in", list: "Customer,Buyer name,Attendee name\n1,Ann,Bob\n2,Ann,\n", want: "Bob|; Ann|"},
		{name: "somebody else's address", list: "Customer,Name,Organiser email\n1,Ann,o@x.org\n", want: "Ann|"},
		{name: "an ignored column", list: "Customer,Name,Email\n1,Ann,a@x.org\n", flags: "column=Email=ignore", want: "Ann|"},
		{name: "unknown headings", list: "Customer,Kto,Gdzie\n1,Ola,o@x.org\n", flags: "column=Kto=guestName", want: "Ola|o@x.org"},
		{name: "name means the guest", list: "Customer,Kto\n1,Ola\n", flags: "column=Kto=name", want: "Ola|"},
		{name: "a form sent twice", list: "Customer,Name,Email\n1,Ann Lee,\n1,ann lee,a@x.org\n", want: "Ann Lee|a@x.org"},
		{name: "ID from the address", list: "Name,Email\nAnn,a@x.org\n", flags: "column=Email=person", want: "Ann|a@x.org*"},
		{name: "ID from the name", list: "Name,Email\nAnn,a@x.org\n", flags: "column=Name=person", want: "Ann|a@x.org"},
		{name: "not coming", list: "Customer,Name,Status\n1,Ann,cancelled\n2,Bob,paid\n", want: "Bob|"},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := newChessClub(t)
			for range 2 {
				if got := m.importGuests(test.list, test.flags); got != test.want {
					t.Errorf("got %q, want %q", got, test.want)
				}
			}
			for customer, stored := range m.contacts {
				if stored.Revision != 1 || !slices.Contains(m.guests[m.keys()[0]], customer) {
					t.Errorf("got %+v, want one write for each guest, and no others", stored)
				}
			}
		})
	}
}

// advice returns the flags that plan needs, separated by spaces.
func (m *model) advice(plan *Plan) string {
	advice, err := plan.Advise(context.Background(), m)
	m.must(err)

	var flags []string
	for _, flag := range advice.Flags {
		flags = append(flags, flag.Name+"="+flag.Value)
	}
	return strings.Join(flags, " ")
}

func TestCorrectedGuestIsRecognisedBelowARelative(t *testing.T) {
	const byBoth = "column=Email=person column=Name=person"
	m := newChessClub(t)
	m.importGuests("Name,Email\nBob Smyth,s@x.org\n", byBoth)
	m.importGuests("Name,Email\nBob Smith,s@x.org\n", byBoth+" similar=update contact-changes=apply")

	got := m.importGuests("Name,Email\nAnn Smith,s@x.org\nBob Smith,s@x.org\n", byBoth+" similar=add")
	if want := "Bob Smith|s@x.org*; Ann Smith|s@x.org*"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProblemsQuoteNoGuests(t *testing.T) {
	for name, list := range map[string]string{
		"a column of names":     "Customer,Kto\n1,Ann Lee\n",
		"a column of addresses": "Customer,Email,Partner\n1,a@x.org,Lee@x.org\n",
		"an address as an ID":   "Customer\n1\n2\n3\n4\n5\n6\n7\n8\n9\n10\nLee@x.org\n",
	} {
		plan := newChessClub(t).plan(list, forChess)
		said := strings.Join(append(plan.Problems.Lines(nil), plan.Notes()...), "\n")
		if !plan.Blocked() || strings.Contains(said, "Lee") {
			t.Errorf("%s: got %q, want a problem without the guest", name, said)
		}
	}
}

func TestContactWrittenMeanwhileStopsTheBookings(t *testing.T) {
	m := newChessClub(t)
	plan := m.withContacts("Customer,Name\n1,Ann\n", "")
	customer, _ := dems.ParseUserID("TORC:1")
	m.contacts[customer] = dems.Contact{Name: "Bob", Revision: 1}

	err := plan.Send(t.Context(), m, "", plan.NewTally(new(Forecast)))
	if dems.CodeOf(err) != dems.PreconditionFailed || len(m.guests) > 0 || m.contacts[customer].Name != "Bob" {
		t.Errorf("got %v, the guests %v and the contacts %v; want precondition_failed and no change", err, m.guests, m.contacts)
	}
}

func TestAudienceOfAnImport(t *testing.T) {
	const booked = "Customer,Name,Email\n1,Ann,a@x.org\n2,Bob,\n"
	m := newChessClub(t)
	m.importGuests(booked, "")

	for name, test := range map[string]struct {
		plan *Plan
		want Audience
	}{
		"only new guests": {m.withContacts(booked+"3,Cy,c@x.org\n4,Di,c@x.org\n5,Ed,\n", ""), Audience{Recipients: 2, Unreachable: 1}},
		"another venue":   {m.plan("event,venue\nseminar/TORE040331,West\n"), Audience{Recipients: 1, Unreachable: 1}},
	} {
		test.plan.options.SendsMail = true
		tally := test.plan.NewTally(&Forecast{plan: test.plan})
		m.must(test.plan.Preview(tally))
		if got, err := test.plan.Audience(t.Context(), m, tally); got == nil || *got != test.want {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, err, test.want)
		}
	}
}

// KeyGuests uses a secret that any test can compute.
func (m *model) KeyGuests(_ context.Context, hashes []uint64) (keyed []uint64, _ error) {
	for _, hash := range hashes {
		keyed = append(keyed, ^hash)
	}
	return keyed, nil
}

func (m *model) GuestRecord(_ context.Context, event dems.EventKey) (*GuestRecord, error) {
	return m.record(event), nil
}

func (m *model) LinkGuests(_ context.Context, event dems.EventKey, links map[uint64]dems.UserID) error {
	maps.Copy(m.record(event).Links, links)
	return nil
}

func (m *model) record(event dems.EventKey) *GuestRecord {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.records[event] == nil {
		m.records[event] = &GuestRecord{Left: map[uint64]bool{}, Erased: map[uint64]bool{}, Links: map[uint64]dems.UserID{}}
	}
	return m.records[event]
}
