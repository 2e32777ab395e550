package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dems"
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

func TestAccountsDoNotHideASharedID(t *testing.T) {
	m := newChessClub(t)
	m.register("TORC:a")
	if !m.withContacts("Name,Email\nZoë Côté,zoe@x.org\nLéo Côté,zoe@x.org\n", "column=Email=person accounts=use").Blocked() {
		t.Error("Léo would get no seat, and no problem says so")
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
