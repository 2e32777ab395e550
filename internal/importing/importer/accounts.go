package importer

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/spelling"
)

// A guest who has signed in by email has an account, whose ID no file can derive. This file finds the new rows that
// have the address and the name of an account, so that the guest need not get a second ID and a second seat.

// AccountCounts counts the guests whose rows match an account.
type AccountCounts struct {
	Used    int `json:"used"`    // the rows are for the account
	Offered int `json:"offered"` // they would be with --accounts use
}

// accountMatches has the first row of each guest who matches an account, by what the import does about it.
type accountMatches struct {
	used    rowList // because of --accounts use
	added   rowList // likewise, but they add an order to the account's seats
	offered rowList // they would be used with the option
	doubled rowList // likewise, and the account already has the booking
	kept    rowList // the rows keep their IDs with any option

	isUnsupported bool // the front end cannot search for accounts
}

// newGuest is an ID in the file, with its rows that are not known to be booked.
type newGuest struct {
	listedGuest
	isShared   bool          // its rows describe different people
	hasBooking bool          // it has one of the file's bookings, which another ID would book again
	isAccount  bool          // the ID is itself a matching account
	accounts   []dems.UserID // the other matching accounts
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
	// Options.Level can lag behind an upgrade, so the cluster decides if the user asks for accounts.
	mayMatch := p.reading.HasContacts() && o.User.IsManager() && (feature.Has(o.Level, feature.Contacts) || o.Accounts == Use)
	// The columns of an earlier import seem to be missing if it has created the accounts, so using those can unblock p.
	isBlocked := len(p.Problems.Headers) > 0 && o.Accounts != Use
	return o.matches == nil && o.Accounts != Ignore && mayMatch && !isBlocked
}

// matchAccounts sets p.options.matches, and p.options.AccountOf, with which the caller must plan again if it has entries.
func (p *Plan) matchAccounts(ctx context.Context, cluster Cluster) error {
	p.options.matches = new(accountMatches)
	guests, err := p.listNewGuests()
	if err != nil {
		return err
	}

	guests, err = p.findAccounts(ctx, cluster, guests)
	switch needsUpgrade := dems.CodeOf(err) == dems.UpgradeRequired; {
	case needsUpgrade && !feature.Has(p.options.Level, feature.Contacts): // nobody has an account
		return nil
	case needsUpgrade && p.options.Accounts != Use: // an older front end can still import the file
		p.options.matches.isUnsupported = true
		return nil
	case err != nil:
		return err
	}

	present, err := p.readBookingsOf(ctx, cluster, guests)
	if err != nil {
		return err
	}
	p.options.AccountOf = make(map[dems.UserID]dems.UserID)
	claimed := make(map[booking]bool)
	for _, g := range guests {
		p.chooseAccount(g, present, claimed)
	}
	return nil
}

// listNewGuests returns the guests who have a name, an address, and a row that is not known to be booked.
func (p *Plan) listNewGuests() (guests []*newGuest, _ error) {
	reading, err := p.readingWithContacts()
	if err != nil {
		return nil, err
	}

	byID := make(map[dems.UserID]*newGuest)
	for row, err := range reading.Rows() {
		if err != nil {
			return nil, err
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
			g.rows = append(g.rows, guestRow{place: row.Place, index: row.Index, event: event, orderID: row.Command.OrderID})
		}
	}
	return slices.DeleteFunc(guests, func(g *newGuest) bool {
		return len(g.rows) == 0 || g.isShared || g.Name == "" || g.Address.Canonical == ""
	}), nil
}

// findAccounts returns the guests who match an account with another ID.
func (p *Plan) findAccounts(ctx context.Context, cluster Cluster, guests []*newGuest) ([]*newGuest, error) {
	byAddress := make(map[string][]*newGuest)
	for _, g := range guests {
		byAddress[g.Address.Canonical] = append(byAddress[g.Address.Canonical], g)
	}

	for addresses := range slices.Chunk(slices.Collect(maps.Keys(byAddress)), dems.MaxPage) {
		accounts, err := cluster.Accounts(ctx, addresses)
		if err := cmp.Or(err, p.file.Proceed()); err != nil {
			return nil, err
		}

		for i := range accounts {
			account, name := &accounts[i], nameWords(accounts[i].Name)
			for _, g := range byAddress[canonicalAddress(account)] {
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
	return slices.DeleteFunc(guests, func(g *newGuest) bool { return len(g.accounts) == 0 }), nil
}

// nameWords returns the same words for names that differ only in case, accents, spacing or word order.
func nameWords(name string) []string {
	words := spelling.FoldedWords(name)
	slices.Sort(words)
	return words
}

// readBookingsOf returns the bookings that guests and their accounts have for the events of their rows.
func (p *Plan) readBookingsOf(ctx context.Context, cluster Cluster, guests []*newGuest) (map[booking]bool, error) {
	asked := make(map[guest]bool)
	for _, g := range guests {
		for _, row := range g.rows {
			if !p.manages(row.event.ID.City) { // readBookings may not have asked
				asked[guest{row.event, g.customer}] = true
			}
			for _, account := range g.accounts {
				asked[guest{row.event, account}] = true
			}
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

// chooseAccount decides whether the rows of g are for an account. present is from readBookingsOf, and claimed has the
// bookings of accounts that earlier guests stand for.
func (p *Plan) chooseAccount(g *newGuest, present, claimed map[booking]bool) {
	isBooked := func(row guestRow) bool { return present[booking{guest: guest{row.event, g.customer}}] }
	g.hasBooking = g.hasBooking || slices.ContainsFunc(g.rows, isBooked)
	g.rows = slices.DeleteFunc(g.rows, isBooked)
	if len(g.rows) == 0 {
		return
	}

	// Two IDs in a file are two seats, even if they have the same name. As one ID, they would get only one.
	free := slices.DeleteFunc(slices.Clone(g.accounts), func(account dems.UserID) bool {
		return slices.ContainsFunc(g.rows, func(row guestRow) bool {
			_, isInFile := p.booked[row.event].get(account)
			return isInFile || claimed[row.bookingOf(account)]
		})
	})
	account, hasBooking := g.bestAccount(free, present)

	matches, place := p.options.matches, g.rows[0].place
	isAbsentGuest := slices.ContainsFunc(g.rows, func(row guestRow) bool { return p.imported.absent[guest{row.event, account}] })
	switch {
	case g.isAccount && !hasBooking: // the row is already for one of the guest's accounts
		return
	case len(free) == 0 || g.HasCustomerID || g.hasBooking:
		matches.kept.add(place)
		return
	case isAbsentGuest && !g.KeepsID && p.storesContacts() && p.options.Accounts != Use: // findCorrectedGuests decides
		return
	case p.options.Accounts != Use && hasBooking:
		matches.doubled.add(place)
	case p.options.Accounts != Use:
		matches.offered.add(place)
	case !hasBooking && g.hasSeats(account, present):
		matches.added.add(place)
		p.options.AccountOf[g.customer] = account
	default:
		matches.used.add(place)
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

// noteAccounts lists the rows that match an account.
func (p *Plan) noteAccounts() {
	matches := p.options.matches
	if matches == nil {
		return
	}

	warn := func(rows *rowList, format string) {
		if rows.count > 0 {
			p.warn(format, rows)
		}
	}
	warn(&matches.used, "these rows are for the existing accounts that have their names and addresses: %s")
	warn(&matches.added, "these rows are new orders for accounts that already have seats at the event: %s; remove a row "+
		"if it describes those seats")
	warn(&matches.doubled, "these rows match accounts that have already booked, so those guests get a second seat: %s; "+
		"--accounts use leaves each with the seat of the account")
	warn(&matches.kept, "these rows match an account but keep their own customer IDs, so the guest may get a second seat: %s; "+
		"to prevent that, remove the row, or enter the account's ID in a customerID column")
	warn(&matches.offered, "these new rows have the name and address of an account, but get separate customer IDs: %s; "+
		"--accounts use books them for the accounts instead")
	if matches.isUnsupported {
		p.warn("the front end is too old to search for accounts, so a guest who has one may get a second seat")
	}
}

// AccountCounts returns nil unless an account is used or offered.
func (p *Plan) AccountCounts() *AccountCounts {
	matches := p.options.matches
	if matches == nil {
		return nil
	}
	counts := AccountCounts{Used: len(p.options.AccountOf), Offered: matches.offered.count + matches.doubled.count}
	if counts == (AccountCounts{}) {
		return nil
	}
	return &counts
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
