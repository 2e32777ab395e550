package importer

import (
	"maps"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// An account's ID doesn't show that an import has booked it, so noteAbsentGuests misses an account whose row was edited
// or cancelled. This file finds such accounts by their addresses. It only warns, and never changes an ID.

// unlistedAccounts are accounts that no row books for an event, although the file has their addresses.
type unlistedAccounts struct {
	ofNewRows map[trait][]guest // by the event and the address of a new row
	cancelled map[guest]bool    // those that match a cancelled row
}

func (g *newGuest) addressAt(row guestRow) trait {
	return trait{event: row.event, address: g.Address.Canonical}
}

// mayInclude reports whether one of the accounts has the address of g, at the event of one of g's rows.
func (u *unlistedAccounts) mayInclude(g *newGuest) bool {
	return slices.ContainsFunc(g.rows, func(row guestRow) bool { return len(u.ofNewRows[g.addressAt(row)]) > 0 })
}

func (u *unlistedAccounts) all() []guest {
	all := slices.Collect(maps.Keys(u.cancelled))
	for _, accounts := range u.ofNewRows {
		all = append(all, accounts...)
	}
	return all
}

// bookedEventsByDate returns the events that were found for booking rows without an event ID.
func (p *Plan) bookedEventsByDate() map[dems.Date][]dems.EventKey {
	onDate := make(map[dems.Date][]dems.EventKey)
	for _, w := range p.wishes {
		if w != nil && w.books() && p.mayExist(w.key) && !slices.Contains(onDate[w.date], w.key) {
			onDate[w.date] = append(onDate[w.date], w.key)
		}
	}
	return onDate
}

// cancelledGuest returns the guest of a cancelled row. No event is searched for such a row, so without an event ID it
// stands for those that the other rows book on its date.
func (p *Plan) cancelledGuest(row *sheet.Row, onDate map[dems.Date][]dems.EventKey) *newGuest {
	g := &newGuest{listedGuest: listedGuest{Contact: row.Contact, customer: row.Command.Customer}}
	switch event := row.Command.Event; {
	case !event.ID.Valid():
		for _, event := range onDate[row.Details.Date] {
			g.rows = append(g.rows, guestRow{event: event})
		}
	case p.canRead(event) || p.booked[event] != nil: // the row is not checked, and a bad key must not fail the import
		g.rows = []guestRow{{event: event}}
	}
	return g
}

// findUnlistedAccounts selects from the results of findAccounts.
func (p *Plan) findUnlistedAccounts(guests, cancelled []*newGuest, atAddress map[string][]dems.UserID) *unlistedAccounts {
	matched := make(map[guest]bool)
	for _, g := range guests {
		for _, account := range g.accountsAtEvents() {
			matched[account] = true
		}
	}
	isUnlisted := func(account guest) bool {
		_, isInFile := p.booked[account.event].get(account.customer)
		return !isInFile && !matched[account] && !p.imported.absent[account] // noteAbsentGuests lists the absent ones
	}

	u := &unlistedAccounts{ofNewRows: make(map[trait][]guest), cancelled: make(map[guest]bool)}
	seen := make(map[trait]bool)
	for _, g := range guests {
		for _, row := range g.rows {
			at := g.addressAt(row)
			if seen[at] {
				continue
			}
			seen[at] = true
			for _, customer := range atAddress[at.address] {
				if account := (guest{row.event, customer}); isUnlisted(account) {
					u.ofNewRows[at] = append(u.ofNewRows[at], account)
				}
			}
		}
	}
	for _, g := range cancelled {
		for _, account := range g.accountsAtEvents() {
			if isUnlisted(account) {
				u.cancelled[account] = true
			}
		}
	}
	return u
}

// accountsAtEvents pairs each of g's accounts with the event of each of its rows.
func (g *newGuest) accountsAtEvents() (pairs []guest) {
	for _, row := range g.rows {
		for _, account := range g.accounts {
			pairs = append(pairs, guest{row.event, account})
		}
	}
	return pairs
}

// compareUnlistedAccounts records the accounts in u that have seats: either the new rows that have their addresses, or
// that their own rows are cancelled. present is from readBookingsOf.
func (p *Plan) compareUnlistedAccounts(u *unlistedAccounts, guests []*newGuest, present map[booking]bool) {
	matches := p.options.matches
	hasSeats := func(account guest) bool { return present[booking{guest: account}] }

	for _, g := range guests {
		at := slices.IndexFunc(g.rows, func(row guestRow) bool { return slices.ContainsFunc(u.ofNewRows[g.addressAt(row)], hasSeats) })
		if at >= 0 && !slices.ContainsFunc(g.accountsAtEvents(), hasSeats) { // with seats of her own, she is not new
			matches.sharesAddress.add(g.rows[at].location)
		}
	}

	matches.cancelled = make(map[dems.EventKey][]dems.UserID)
	for account := range u.cancelled {
		if hasSeats(account) {
			matches.cancelled[account.event] = append(matches.cancelled[account.event], account.customer)
		}
	}
	for _, accounts := range matches.cancelled {
		slices.SortFunc(accounts, dems.UserID.Compare)
	}
}
