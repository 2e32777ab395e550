package importer

import (
	"cmp"
	"context"
	"slices"

	"dems"
	"dems/internal/contact"
	"dems/internal/importing/sheet"
)

// listedGuest is a customer whose name or address the file has.
type listedGuest struct {
	sheet.Contact
	customer dems.UserID
	rows     []guestRow

	stored        *dems.Contact // nil if the cluster has none
	conflict      Conflict
	missesTickets bool // the file has a new address for a guest who has already booked
}

type guestRow struct {
	location sheet.Location
	index    int
	event    dems.EventKey
	orderID  string
}

// Conflict is the reason why a contact is stored only after a confirmation.
type Conflict string

// The conflicts. Guest 243 of two files has one ID, so the first two may give one person's tickets to another.
const (
	Differs       Conflict = "differs"
	OtherBookings Conflict = "other_bookings"
	SimilarGuest  Conflict = "similar_guest" // see findCorrectedGuests
)

var conflictCauses = map[Conflict]string{
	Differs:       "this ID already has a contact with another name or address",
	OtherBookings: "this ID has bookings that are not in the file, and news about them would go to this row's address",
}

var applyFlag = sheet.Flag{Name: FlagContactChanges, Value: string(Apply),
	Why: "confirms that these rows describe the same people, and stores their names and addresses; use keep instead to " +
		"book the rows for the stored contacts, who then get the tickets"}

// storesContacts reports whether the file has names or addresses that the user wants stored.
func (p *Plan) storesContacts() bool { return p.options.Contacts && p.reading.HasContacts() }

// omitsContacts reports whether the file has names or addresses that the user could store, but has not asked to.
func (p *Plan) omitsContacts() bool {
	return !p.options.Contacts && p.reading.HasContacts() && p.options.User.IsManager()
}

// checkContacts returns an error if the user may not store the file's contacts, and notes it if none will be stored.
func (p *Plan) checkContacts() error {
	isManager := p.options.User.IsManager()

	switch {
	case p.storesContacts() && !isManager:
		return dems.Errorf(dems.ForbiddenRole, "Only managers can import names and addresses.")
	case p.options.Accounts == Use && !isManager:
		return dems.Errorf(dems.ForbiddenRole, "Only managers can book rows for existing accounts.")
	case p.storesContacts() || !isManager:
	case p.reading.HasContacts():
		p.note("names and email addresses are not stored, so these guests cannot be found by name; --contacts stores them")
	case p.options.Contacts && p.reading.HasBookings():
		p.note("no column of names or email addresses was found, so new guests cannot be found by name; " +
			"to select one, pass --column HEADING=guestName or --column HEADING=email")
	}
	return nil
}

// readingWithContacts returns a reading whose rows have contacts. If the import stores none, that is a second reading,
// which keeps a bad address from becoming a problem of this import.
func (p *Plan) readingWithContacts() (*sheet.Reading, error) {
	if p.options.Contacts {
		return p.reading, nil
	}
	return p.readingWith(sheet.Flag{Name: sheet.FlagContacts})
}

// listGuests fills p.listed from the rows that are imported.
func (p *Plan) listGuests() error {
	byID := make(map[dems.UserID]*listedGuest)
	var unnamed rowList

	for row, err := range p.reading.Rows() {
		if err != nil {
			return err
		}
		event, customer := p.eventOf(row), row.Command.Customer
		if row.Cancelled || row.Contact == (sheet.Contact{}) || p.invalid[row.Index] || !p.mayExist(event) {
			continue
		}

		g := byID[customer]
		if g == nil {
			g = &listedGuest{Contact: row.Contact, customer: customer}
			byID[customer] = g
			p.listed = append(p.listed, g)
		}

		switch {
		case g.merge(row.Contact):
		case p.partyOf(row) != nil: // the row has its own seat, as a companion in an order has
			unnamed.add(row.Location)
		default:
			p.rejectSharedID(row, g)
			continue
		}
		g.rows = append(g.rows, guestRow{location: row.Location, index: row.Index, event: event})
	}

	if unnamed.count > 0 {
		p.warn("a customer has only one contact, so these rows get their seats under the name and address of an earlier row "+
			"with the same ID: %s", &unnamed)
	}
	return nil
}

// mayExist reports whether event exists after the import, or is in a city whose events the plan has not read.
func (p *Plan) mayExist(event dems.EventKey) bool {
	return event.ID.Valid() && (!p.manages(event.ID.City) || p.events.get(event) != nil || p.isImported(event))
}

// merge fills in the values that g lacks. It returns false, and changes nothing, if row describes another person.
func (g *listedGuest) merge(row sheet.Contact) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	if differ(fold(g.Name), fold(row.Name)) || differ(g.Address.Canonical, row.Address.Canonical) {
		return false
	}

	g.Name = cmp.Or(g.Name, row.Name)
	g.Address = cmp.Or(g.Address, row.Address)
	g.AddressIsInID = g.AddressIsInID || row.AddressIsInID
	g.KeepsID = g.KeepsID || row.KeepsID
	g.HasCustomerID = g.HasCustomerID || row.HasCustomerID
	return true
}

func (g *listedGuest) setsName() bool {
	return g.Name != "" && (g.stored == nil || g.Name != sheet.PlainName(g.stored.Name))
}

func (g *listedGuest) setsAddress() bool {
	return g.Address.Typed != "" && (g.stored == nil || g.Address.Canonical != canonicalAddress(g.stored))
}

// changesContact reports whether g differs from its stored contact. Adding the missing name to an address is no change.
func (g *listedGuest) changesContact() bool {
	if g.stored == nil {
		return false
	}
	lacksName := g.stored.Name == "" || sheet.IsAnonymous(g.stored.Name) // version 0.11.0 has stored that word as a name
	fillsInName := lacksName && g.Address.Typed != ""
	return g.setsAddress() || g.setsName() && !fillsInName
}

// storedID returns the customer whose contact g would replace or create.
func (g *listedGuest) storedID() dems.UserID {
	if g.stored != nil {
		return g.stored.Customer
	}
	return g.customer
}

// isStranger reports whether row has neither the name nor the address of stored, which may be nil. Without two addresses
// to compare, it cannot tell a stranger from a corrected name.
func isStranger(row sheet.Contact, stored *dems.Contact) bool {
	if stored == nil || stored.Email == "" || row.Address.Canonical == "" {
		return false
	}
	hasSameName := row.Name != "" && fold(row.Name) == fold(stored.Name)
	return row.Address.Canonical != canonicalAddress(stored) && !hasSameName
}

func canonicalAddress(stored *dems.Contact) string {
	address, _ := contact.ParseAddress(stored.Email) // it fails only if there is none
	return address.Canonical
}

// readContacts returns the contacts that customers have.
func readContacts(ctx context.Context, cluster Cluster, customers []dems.UserID) (map[dems.UserID]*dems.Contact, error) {
	stored := make(map[dems.UserID]*dems.Contact)
	for some := range slices.Chunk(customers, dems.MaxPage) {
		found, err := cluster.Contacts(ctx, some)
		if err != nil {
			return nil, err
		}
		for i := range found {
			stored[found[i].Customer] = &found[i]
		}
	}
	return stored, nil
}

// compareContacts compares p.listed with the cluster, and rejects the rows that need a confirmation.
func (p *Plan) compareContacts(ctx context.Context, cluster Cluster, absent map[trait][]*dems.Contact) error {
	var customers []dems.UserID
	for _, g := range p.listed {
		customers = append(customers, g.customer)
	}
	stored, err := readContacts(ctx, cluster, customers)
	if err != nil {
		return err
	}

	gainsAddress := make(map[dems.UserID]*listedGuest)
	var questions []dems.Command
	for _, g := range p.listed {
		if g.conflict == SimilarGuest {
			continue
		}

		g.stored = stored[g.customer]
		if g.changesContact() {
			g.conflict = Differs
		}
		if g.setsAddress() {
			gainsAddress[g.customer] = g
			questions = append(questions, dems.Command{Op: dems.GetBookingSchedule, Customer: g.customer})
		}
	}

	if len(questions) > 0 {
		err = cluster.Ask(ctx, questions, func(question *dems.Command, schedule *Answer) {
			g := gainsAddress[question.Customer]
			g.missesTickets = len(schedule.Bookings) > 0
			if g.conflict == "" && p.hasOtherBookings(g.customer, schedule) {
				g.conflict = OtherBookings
			}
		})
	}
	if err != nil {
		return err
	}
	p.rejectGuestsBookedSeparately(absent)
	p.rejectUnconfirmed()
	p.noteReplacedGuests()
	return nil
}

// noteReplacedGuests warns of the confirmed changes that leave nothing of a stored contact.
func (p *Plan) noteReplacedGuests() {
	var replaced rowList
	for _, g := range p.listed {
		if p.fateOf(g) == contactWritten && isStranger(g.Contact, g.stored) {
			replaced.add(g.rows[0].location)
		}
	}
	if replaced.count > 0 {
		p.warn("these rows replace both the name and the address of a customer, whose earlier tickets then belong to the "+
			"new person: %s", &replaced)
	}
}

// noteMissedTickets warns of the guests whose address comes too late, because no email is sent about the past.
func (p *Plan) noteMissedTickets() {
	var late, retried, lockedOut rowList
	for _, g := range p.listed {
		if !g.missesTickets || p.fateOf(g) != contactWritten {
			continue
		}

		if g.stored != nil && g.stored.Undeliverable { // resending would double the messages that are waiting
			retried.add(g.rows[0].location)
		} else {
			late.addGuest(g)
		}
		if g.stored != nil && g.stored.SignIn && !g.change().SignIn {
			lockedOut.addGuest(g)
		}
	}
	if !p.options.SendsMail {
		return
	}

	if lockedOut.count > 0 {
		p.warn("signing in with a corrected address opens a separate account, without the guest's tickets: %s; "+
			"to give a guest access, run demsctl contact put ID --sign-in", &lockedOut)
	}
	if retried.count > 0 {
		p.warn("the previous addresses of some guests were undeliverable, so their unsent tickets and messages go to the new "+
			"addresses automatically: %s", &retried)
	}
	if late.count > 0 {
		p.warn("some guests were booked before they had this address, which gets only the messages that are still queued; "+
			"to send their other tickets, "+
			"run demsctl mail resend EVENT --customer ID for each of these guests: %s", &late)
	}
}

// hasOtherBookings reports whether schedule has an event or an order that the file does not book for customer.
func (p *Plan) hasOtherBookings(customer dems.UserID, schedule *Answer) bool {
	return slices.ContainsFunc(slices.Concat(schedule.Bookings, schedule.Holds, schedule.Waits), func(s scheduled) bool {
		_, isInFile := p.booked[dems.KeyOf(s.Type, s.ID)].get(customer)
		isOtherOrder := p.orders && s.OrderID != "" && p.parties[partyKey{customer: customer, orderID: s.OrderID}] == nil
		return !isInFile || isOtherOrder
	})
}

func (p *Plan) rejectUnconfirmed() {
	for _, g := range p.listed {
		if cause := conflictCauses[g.conflict]; cause != "" && p.options.ContactChanges == "" {
			p.rejectGuest(g, &applyFlag, cause+"; if the row is another person, give it another ID; if it is the same person, "+
				"pass "+applyFlag.String())
		}
	}
}

// rejectGuest rejects all rows of g for its conflict.
func (p *Plan) rejectGuest(g *listedGuest, fix *sheet.Flag, cause string) {
	p.rejectRowsOf(g, string(g.conflict), fix, cause)
}

// rejectRowsOf rejects all rows of g. Problems of the same kind are reported together.
func (p *Plan) rejectRowsOf(g *listedGuest, kind string, fix *sheet.Flag, cause string) {
	for _, row := range g.rows {
		p.reject(row.index, &sheet.Problem{
			Location: row.location, Value: g.customer.String(), Kind: kind, Cause: cause, Fix: fix,
		})
	}
}
