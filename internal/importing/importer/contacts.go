package importer

import (
	"cmp"
	"context"
	"slices"

	"dems"
	"dems/internal/contact"
	"dems/internal/importing/sheet"
)

// Conflict is the reason why a contact is stored only after a confirmation.
type Conflict string

// The conflicts. Two files may use one ID for different people, so the first two may give one person's tickets to another.
const (
	Differs       Conflict = "differs"
	OtherBookings Conflict = "other_bookings"
	SimilarGuest  Conflict = "similar_guest" // see askWhetherSame
)

var (
	applyFlag = sheet.Flag{Name: FlagContactChanges, Value: string(Apply),
		Why: "these rows describe the same people: stores their names and addresses"}
	keepFlag = sheet.Flag{Name: FlagContactChanges, Value: string(Keep),
		Why: "books the rows for the stored contacts, who then get the tickets"}
)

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

// mayExist reports whether event exists after the import, or is in a city whose events the plan has not read.
func (p *Plan) mayExist(event dems.EventKey) bool {
	return event.ID.Valid() && (!p.manages(event.ID.City) || p.events.get(event) != nil || p.isImported(event))
}

// merge fills in the values that g lacks. It returns false, and changes nothing, if row describes another person.
func (g *listedGuest) merge(row sheet.Contact) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b && fold(a) != fold(b) }
	if differ(g.Name, row.Name) || differ(g.Address.Canonical, row.Address.Canonical) {
		return false
	}

	g.Name = cmp.Or(g.Name, row.Name)
	g.Address = cmp.Or(g.Address, row.Address)
	g.NameIsInID = g.NameIsInID || row.NameIsInID
	g.AddressIsInID = g.AddressIsInID || row.AddressIsInID
	return true
}

// resembles reports whether g has the name or the address of stored.
func (g *listedGuest) resembles(stored *dems.Contact) bool {
	hasAddress := g.Address.Typed != "" && g.Address.Canonical == canonicalAddress(stored)
	return hasAddress || g.Name != "" && nameKey(g.Name) == nameKey(stored.Name)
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

// compareContacts fills p.listed with one guest for each customer whom the file describes, compares them with their
// stored contacts, and asks about the differences.
func (p *Plan) compareContacts(ctx context.Context, cluster Cluster) error {
	if p.roster == nil || !p.reading.HasContacts() || !p.options.User.IsManager() {
		return nil
	}

	described := p.describedGuests()
	customers := make([]dems.UserID, len(described))
	for i, g := range described {
		customers[i] = g.customer
	}
	if err := p.readContacts(ctx, cluster, customers); err != nil {
		return err
	}
	for _, g := range described {
		if g.conflict != SimilarGuest {
			g.stored = p.roster.contacts[g.customer]
			p.keepOwnChanges(g)
		}
	}
	p.roster.contacts = nil

	if !p.storesContacts() {
		p.checkRecipients(described)
		return nil
	}
	p.listed = described
	if err := p.findConflicts(ctx, cluster); err != nil {
		return err
	}
	p.askAboutConflicts()
	p.noteMissedTickets()
	return nil
}

// describedGuests returns a guest for each customer whose name or address a valid row has, with the rows of all events.
// Unless contacts are stored, only those matter whose new tickets could go to another address.
func (p *Plan) describedGuests() (described []*listedGuest) {
	byID := make(map[dems.UserID]*listedGuest)
	var unnamed rowList

	for g := range p.roster.all() {
		at := g.as(g.customer)
		isImported := p.hasValidRow(g) || g.conflict == SimilarGuest && g.isComing
		mayMisdirect := !p.stateOf(at).booked && !g.AddressIsInID
		if !g.hasContact() || !isImported || !p.mayExist(*g.event) || !p.storesContacts() && !mayMisdirect {
			continue
		}
		g.isErased = p.isErased(at)
		g.missesTickets = p.stateOf(at).booked
		if len(g.companions()) > 0 {
			unnamed.add(p.locate(g))
		}

		switch earlier := byID[g.customer]; {
		case earlier == nil:
			described = append(described, g)
			if len(p.roster.events) > 1 || g.isBorrowed { // otherwise no other guest has this customer
				byID[g.customer] = g
			}
		case earlier.merge(g.Contact) || g.isBorrowed || g.isInParty:
			earlier.addRows(g)
			earlier.isErased = earlier.isErased || g.isErased
			earlier.missesTickets = earlier.missesTickets || g.missesTickets
		default:
			p.rejectSharedID(g, earlier)
		}
	}

	if unnamed.count > 0 && p.storesContacts() {
		p.warn("a customer has only one contact, so later rows with the same ID get their seats under the name and address of "+
			"these rows: %s", &unnamed)
	}
	slices.SortFunc(described, func(a, b *listedGuest) int { return cmp.Compare(a.first, b.first) })
	return described
}

func (p *Plan) hasValidRow(g *listedGuest) bool {
	return g.isComing && slices.ContainsFunc(g.rows(), func(index int32) bool { return !p.invalid[index] })
}

// keepOwnChanges clears the values of g that must not replace the stored ones, because the guest or the staff have
// changed or erased those in DEMS. A value that is a part of the ID cannot have changed in the file.
func (p *Plan) keepOwnChanges(g *listedGuest) {
	isAccount := g.isBorrowed && !sheet.IsGenerated(g.customer)
	mayReplace := g.isCorrection || p.options.ContactChanges == Apply

	switch {
	case isAccount, g.stored == nil && g.isErased:
		g.Contact = sheet.Contact{}
	case g.stored == nil || mayReplace:
	case g.isBorrowed:
		g.Contact = sheet.Contact{}
	case g.NameIsInID && g.AddressIsInID, g.NameIsInID && !g.setsAddress(), g.AddressIsInID && !g.setsName():
		if g.changesContact() && (g.setsAddress() || fold(g.Name) != fold(g.stored.Name)) {
			g.Contact = sheet.Contact{}
		}
	}
}

// checkRecipients asks about the new bookings whose IDs have another person's contact, in an import that stores no
// contacts. That person would get the tickets.
func (p *Plan) checkRecipients(described []*listedGuest) {
	for _, g := range described {
		if g.stored == nil || !g.hasContact() || g.conflict != "" || g.isCorrection || p.options.ContactChanges == Keep {
			continue
		}

		isOwner := func(row sheet.Contact) bool { return isSamePerson(row, g.stored) }
		if !isOwner(g.Contact) && !slices.ContainsFunc(g.companions(), isOwner) {
			p.askAbout(g, &sheet.Problem{Value: g.customer.String(), Kind: string(Differs), Answers: []sheet.Flag{keepFlag},
				Cause: "this ID has a contact with another name or address, who would get the ticket; if the row is another person, " +
					"give it another ID"})
		}
	}
}

// isSamePerson compares the addresses if it can, because they decide who gets the ticket, and otherwise the names.
func isSamePerson(row sheet.Contact, stored *dems.Contact) bool {
	if row.Address.Canonical != "" && stored.Email != "" {
		return row.Address.Canonical == canonicalAddress(stored)
	}
	return row.Name != "" && fold(row.Name) == fold(stored.Name)
}

// findConflicts sets the conflicts of p.listed.
func (p *Plan) findConflicts(ctx context.Context, cluster Cluster) error {
	gainsAddress := make(map[dems.UserID]*listedGuest)
	var questions []dems.Command
	for _, g := range p.listed {
		if g.conflict == SimilarGuest || g.isCorrection && p.options.ContactChanges != Keep {
			continue
		}
		if g.changesContact() {
			g.conflict = Differs
		}

		// An ID that is generated from the address, or for one event, has no bookings of other people.
		mayBeShared := !g.AddressIsInID && (g.source != sheet.OthersNumber || g.customer == g.written)
		if g.setsAddress() && mayBeShared {
			gainsAddress[g.customer] = g
			questions = append(questions, dems.Command{Op: dems.GetBookingSchedule, Customer: g.customer})
		}
	}
	if len(questions) == 0 {
		return nil
	}

	return cluster.Ask(ctx, questions, func(question *dems.Command, schedule *Answer) {
		g := gainsAddress[question.Customer]
		g.missesTickets = g.missesTickets || len(schedule.Bookings) > 0
		if g.conflict == "" && p.hasOtherBookings(g.customer, schedule) {
			g.conflict = OtherBookings
		}
	})
}

// isConfirmed reports whether the options say what to do about the conflict of g. Replacing both the name and the address
// passes a customer's tickets to another person, so --contact-changes apply is not enough for that.
func (p *Plan) isConfirmed(g *listedGuest) bool {
	switch {
	case g.conflict == SimilarGuest:
		return false
	case g.conflict == "" || p.options.ContactChanges == Keep:
		return true
	}
	return p.options.ContactChanges == Apply && (p.options.Similar == Update || !isStranger(g.Contact, g.stored))
}

// askAboutConflicts asks about the contacts in p.listed that need a confirmation.
func (p *Plan) askAboutConflicts() {
	replaceFlag := applyFlag
	replaceFlag.Why = "gives the tickets of these IDs to the people in the rows"
	replaceFlag.With = &sameGuestFlag

	for _, g := range p.listed {
		if g.conflict == SimilarGuest || p.isConfirmed(g) {
			continue
		}

		problem := &sheet.Problem{Value: g.customer.String(), Kind: string(g.conflict), Answers: []sheet.Flag{applyFlag, keepFlag}}
		switch {
		case g.conflict == OtherBookings:
			problem.Cause = "this ID has bookings that are not in the file, and news about them would go to this row's address; " +
				"if the row is another person, give it another ID"
		case isStranger(g.Contact, g.stored):
			problem = p.strangerProblem(g, replaceFlag, keepFlag)
		default:
			problem.Cause = "this ID already has a contact with another name or address; if the row is another person, give it another ID"
		}
		p.askAbout(g, problem)
	}
}

// noteMissedTickets warns of the guests whose address comes too late, because no email is sent about the past.
func (p *Plan) noteMissedTickets() {
	var late, retried, lockedOut rowList
	for _, g := range p.listed {
		if !g.missesTickets || !g.setsAddress() || p.fateOf(g) != contactWritten {
			continue
		}

		if g.stored != nil && g.stored.Undeliverable { // resending would double the messages that are waiting
			retried.add(p.locate(g))
		} else {
			late.addGuest(p.locate(g), g.customer)
		}
		if g.stored != nil && g.stored.SignIn && !g.change().SignIn {
			lockedOut.addGuest(p.locate(g), g.customer)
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
		isInFile := p.stateOf(guest{dems.KeyOf(s.Type, s.ID), customer}).listed
		isOtherOrder := p.orders && s.OrderID != "" && p.parties[partyKey{customer: customer, orderID: s.OrderID}] == nil
		return !isInFile || isOtherOrder
	})
}
