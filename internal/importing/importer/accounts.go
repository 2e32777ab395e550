package importer

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"dems"
	"dems/internal/spelling"
)

// A guest who has signed in by email has an account, whose ID no file can derive. This file finds the new rows that
// have the address and the name of an account, so that the guest need not get a second ID and a second seat.

// newGuest is an ID in the file, with its rows that are not known to be booked.
type newGuest struct {
	listedGuest
	isShared   bool          // its rows describe different people
	hasBooking bool          // it has one of the file's bookings, which another ID would book again
	isAccount  bool          // the ID is itself a matching account
	accounts   []dems.UserID // the other matching accounts

	mayBeCorrection bool // see markCorrections
}

// booking is a guest's seats in one order. Without an order ID, it stands for any seats.
type booking struct {
	guest
	orderID string
}

func (r guestRow) bookingOf(customer dems.UserID) booking {
	return booking{guest{r.event, customer}, r.orderID}
}

// needsAccounts reports whether matchAccounts has yet to be called.
func (p *Plan) needsAccounts() bool {
	o := &p.options
	mayMatch := p.reading.HasContacts() && o.User.IsManager()
	// The columns of an earlier import seem to be missing if it has created the accounts, so using those can unblock p.
	isBlocked := len(p.Problems.Headers) > 0 && o.Accounts != Use
	return o.matches == nil && o.Accounts != Ignore && mayMatch && !isBlocked
}

// matchAccounts sets p.options.matches, and p.options.AccountOf, with which the caller must plan again if it has entries.
func (p *Plan) matchAccounts(ctx context.Context, cluster Cluster) error {
	p.options.matches = new(accountMatches)
	guests, cancelled, err := p.listNewGuests()
	if err != nil {
		return err
	}

	atAddress, err := p.findAccounts(ctx, cluster, slices.Concat(guests, cancelled))
	if err != nil {
		return err
	}

	unlisted := p.findUnlistedAccounts(guests, cancelled, atAddress)
	guests = slices.DeleteFunc(guests, func(g *newGuest) bool { return len(g.accounts) == 0 && !unlisted.mayInclude(g) })
	present, err := p.readBookingsOf(ctx, cluster, guests, unlisted.all())
	if err != nil {
		return err
	}
	for _, g := range guests {
		g.dropBookedRows(present)
	}
	p.compareUnlistedAccounts(unlisted, guests, present)

	guests = slices.DeleteFunc(guests, func(g *newGuest) bool { return len(g.accounts) == 0 || len(g.rows) == 0 })
	if err := p.markCorrections(ctx, cluster, guests); err != nil {
		return err
	}
	p.options.AccountOf = make(map[dems.UserID]dems.UserID)
	claimed := make(map[booking]bool)
	for _, g := range guests {
		p.chooseAccount(g, present, claimed)
	}
	return nil
}

// listNewGuests returns the guests who have an address and a row that is not known to be booked. It also returns one
// guest for each cancelled row with an address.
func (p *Plan) listNewGuests() (guests, cancelled []*newGuest, _ error) {
	reading, err := p.readingWithContacts()
	if err != nil {
		return nil, nil, err
	}

	onDate := p.bookedEventsByDate()
	byID := make(map[dems.UserID]*newGuest)
	for row, err := range reading.Rows() {
		if err != nil {
			return nil, nil, err
		}
		if row.Cancelled && row.Contact.Address.Canonical != "" {
			cancelled = append(cancelled, p.cancelledGuest(row, onDate))
		}
		event, customer := p.eventOf(row), row.Command.Customer
		if row.Cancelled || row.Command.Op != dems.BookEvent || p.invalid[row.Index] || !p.mayExist(event) {
			continue
		}

		g := byID[customer]
		if g == nil {
			g = &newGuest{listedGuest: listedGuest{Contact: row.Contact, customer: customer}}
			byID[customer] = g
			guests = append(guests, g)
		}
		if !g.merge(row.Contact) && p.partyOf(row) == nil { // in a party, the row is a companion
			g.isShared = true
		}
		if state, _ := p.booked[event].get(customer); state.booked {
			g.hasBooking = true
		} else {
			g.rows = append(g.rows, guestRow{location: row.Location, index: row.Index, event: event, orderID: row.Command.OrderID})
		}
	}
	return slices.DeleteFunc(guests, func(g *newGuest) bool {
		return len(g.rows) == 0 || g.isShared || g.Address.Canonical == ""
	}), cancelled, nil
}

// findAccounts records the accounts that each guest matches. It returns all accounts at the guests' addresses.
func (p *Plan) findAccounts(ctx context.Context, cluster Cluster, guests []*newGuest) (map[string][]dems.UserID, error) {
	byAddress := make(map[string][]*newGuest)
	for _, g := range guests {
		byAddress[g.Address.Canonical] = append(byAddress[g.Address.Canonical], g)
	}

	atAddress := make(map[string][]dems.UserID)
	for addresses := range slices.Chunk(slices.Collect(maps.Keys(byAddress)), dems.MaxPage) {
		accounts, err := cluster.Accounts(ctx, addresses)
		if err := cmp.Or(err, p.file.Proceed()); err != nil {
			return nil, err
		}

		for i := range accounts {
			account, name := &accounts[i], nameWords(accounts[i].Name)
			address := canonicalAddress(account)
			atAddress[address] = append(atAddress[address], account.Customer)
			for _, g := range byAddress[address] {
				switch {
				case len(name) == 0 || !slices.Equal(name, nameWords(g.Name)): // families and secretaries share addresses
				case account.Customer == g.customer:
					g.isAccount = true
				default:
					g.accounts = append(g.accounts, account.Customer)
				}
			}
			if err := p.file.Proceed(); err != nil {
				return nil, err
			}
		}
	}
	return atAddress, nil
}

// nameWords returns the same words for names that differ only in case, accents, spacing or word order.
func nameWords(name string) []string {
	words := spelling.FoldedWords(name)
	slices.Sort(words)
	return words
}

// readBookingsOf returns the bookings that guests and their accounts have for the events of their rows, and those
// of others.
func (p *Plan) readBookingsOf(ctx context.Context, cluster Cluster, guests []*newGuest, others []guest) (map[booking]bool, error) {
	asked := make(map[guest]bool)
	for _, g := range others {
		asked[g] = true
	}
	for _, g := range guests {
		for _, row := range g.rows {
			if !p.manages(row.event.ID.City) { // readBookings may not have asked
				asked[guest{row.event, g.customer}] = true
			}
		}
		for _, account := range g.accountsAtEvents() {
			asked[account] = true
		}
	}
	if len(asked) == 0 {
		return nil, nil
	}

	var questions []dems.Command
	for g := range asked {
		questions = append(questions, dems.Command{Op: dems.GetBooking, Event: g.event, Customer: g.customer})
	}
	present := make(map[booking]bool)
	return present, cluster.Ask(ctx, questions, func(question *dems.Command, answer *Answer) {
		g := guest{question.Event, question.Customer}
		present[booking{guest: g}] = true
		for _, ticket := range answer.Booking.Tickets {
			present[booking{g, ticket.OrderID}] = true
		}
	})
}

// dropBookedRows removes the rows that g's own ID has booked. present is from readBookingsOf.
func (g *newGuest) dropBookedRows(present map[booking]bool) {
	isBooked := func(row guestRow) bool { return present[booking{guest: guest{row.event, g.customer}}] }
	g.hasBooking = g.hasBooking || slices.ContainsFunc(g.rows, isBooked)
	g.rows = slices.DeleteFunc(g.rows, isBooked)
}

// markCorrections marks the guests who resemble an absent imported guest. A row that is for an account has no contact,
// so findCorrectedGuests would miss it, and the guest would have both the old seat and a new one.
func (p *Plan) markCorrections(ctx context.Context, cluster Cluster, guests []*newGuest) error {
	if len(guests) == 0 || !p.storesContacts() {
		return nil
	}
	if err := p.readAbsentGuests(ctx, cluster); err != nil {
		return err
	}

	for _, g := range guests {
		for _, account := range g.accounts { // it only seems absent, because its row has another ID
			delete(p.imported.contacts, account)
		}
	}
	absent := p.absentByTrait()
	for _, g := range guests {
		if found := p.similarGuests(&g.listedGuest, absent); len(found) > 0 {
			g.mayBeCorrection = p.options.Similar != Add || g.isIdenticalTo(found[0])
		}
	}
	return nil
}

// chooseAccount decides whether the rows of g are for an account. present is from readBookingsOf, and claimed has the
// bookings of accounts that earlier guests stand for.
func (p *Plan) chooseAccount(g *newGuest, present, claimed map[booking]bool) {
	// Two IDs in a file are two seats, even if they have the same name. As one ID, they would get only one.
	free := slices.DeleteFunc(slices.Clone(g.accounts), func(account dems.UserID) bool {
		return slices.ContainsFunc(g.rows, func(row guestRow) bool {
			_, isInFile := p.booked[row.event].get(account)
			return isInFile || claimed[row.bookingOf(account)]
		})
	})
	account, hasBooking := g.bestAccount(free, present)

	matches, location := p.options.matches, g.rows[0].location
	isAbsentGuest := slices.ContainsFunc(g.rows, func(row guestRow) bool { return p.imported.absent[guest{row.event, account}] })
	switch {
	case g.isAccount && !hasBooking: // the row is already for one of the guest's accounts
		return
	case len(free) == 0 || g.HasCustomerID || g.hasBooking:
		matches.kept.add(location)
		return
	case isAbsentGuest && !g.KeepsID && p.storesContacts() && p.options.Accounts != Use: // findCorrectedGuests decides
		return
	case g.mayBeCorrection && !hasBooking: // likewise; if the account has the booking, using it adds no seat
		return
	case p.options.Accounts != Use && hasBooking:
		matches.doubled.add(location)
	case p.options.Accounts != Use:
		matches.offered.add(location)
	case !hasBooking && g.hasSeats(account, present):
		matches.added.add(location)
		p.options.AccountOf[g.customer] = account
	default:
		matches.used.add(location)
		p.options.AccountOf[g.customer] = account
	}

	for _, row := range g.rows {
		claimed[row.bookingOf(account)] = true
	}
}

// hasSeats reports whether account has any seats at the event of one of g's rows.
func (g *newGuest) hasSeats(account dems.UserID, present map[booking]bool) bool {
	return slices.ContainsFunc(g.rows, func(row guestRow) bool { return present[booking{guest: guest{row.event, account}}] })
}

// bestAccount returns one of accounts, if there are any, and whether it has the booking of one of g's rows. They all
// have the same name and mailbox, so it prefers one with seats, and then one in the city of the event, to which the
// monthly limit does not apply.
func (g *newGuest) bestAccount(accounts []dems.UserID, present map[booking]bool) (best dems.UserID, hasBooking bool) {
	slices.SortFunc(accounts, dems.UserID.Compare)
	for _, account := range accounts {
		if slices.ContainsFunc(g.rows, func(row guestRow) bool { return present[row.bookingOf(account)] }) {
			return account, true
		}
	}

	if len(accounts) == 0 {
		return best, false
	}
	at := slices.IndexFunc(accounts, func(account dems.UserID) bool { return g.hasSeats(account, present) })
	if at < 0 {
		at = slices.IndexFunc(accounts, func(account dems.UserID) bool { return account.City == g.rows[0].event.ID.City })
	}
	return accounts[max(at, 0)], false
}

// UsedAccounts returns the IDs that are replaced by accounts, in order, each with its account.
func (p *Plan) UsedAccounts() iter.Seq2[dems.UserID, dems.UserID] {
	return func(yield func(dems.UserID, dems.UserID) bool) {
		for _, customer := range slices.SortedFunc(maps.Keys(p.options.AccountOf), dems.UserID.Compare) {
			if !yield(customer, p.options.AccountOf[customer]) {
				return
			}
		}
	}
}
