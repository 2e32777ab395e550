package importer

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// A list of people does not say which customers they are. The roster decides that for each guest at each event, from
// the strongest evidence to the weakest:
//
//  1. The row yields an ID, or has a link to one, that has or had seats at the event (this file).
//  2. An earlier release has booked the row under its number (numbers.go).
//  3. A guest of the event, or an account, has the row's name and address (accounts.go).
//  4. The row resembles a guest whom no row stands for. Only the user can decide that (doubts.go).
//
// Any other row is a new guest, and gets the ID that it yields.

// roster has the guests of a list of people.
type roster struct {
	byRow     []*listedGuest                   // nil for the rows without a guest
	events    []*eventGuests                   // in the order of the file
	keys      map[dems.EventKey]*dems.EventKey // one copy of each
	locations rowLocations

	contacts map[dems.UserID]*dems.Contact // those that have been read
	accounts AccountCounts
}

// eventGuests are the guests that a file has for one event. Rows whose event was not found have a key without an ID.
type eventGuests struct {
	key    dems.EventKey
	guests []*listedGuest       // in the order of the file
	linked map[dems.UserID]bool // the customers of the event's links
	absent []dems.UserID        // see findAbsent
	doubts map[*listedGuest]doubt

	hasOldNumbers bool // see wasImportedByNumber
}

// isImported reports whether an import has booked customer for a row without a customer ID.
func (e *eventGuests) isImported(customer dems.UserID) bool {
	return sheet.IsGenerated(customer) || e.linked[customer]
}

func newRoster(rows int) *roster {
	return &roster{
		byRow: make([]*listedGuest, rows), keys: make(map[dems.EventKey]*dems.EventKey), contacts: make(map[dems.UserID]*dems.Contact),
	}
}

// share returns the roster's copy of key.
func (r *roster) share(key dems.EventKey) *dems.EventKey {
	if r.keys[key] == nil {
		r.keys[key] = new(key)
	}
	return r.keys[key]
}

// listGuest enters a booking row in the roster.
func (p *Plan) listGuest(row *sheet.Row) {
	command := &row.Command
	if !command.Customer.Valid() { // the row has a problem
		return
	}

	g := &listedGuest{
		Contact: row.Contact, event: p.roster.share(command.Event), written: command.Customer, source: row.Source,
		first: int32(row.Index), isComing: !row.Cancelled, isInParty: command.OrderID != "" || command.Ticket != 0 || command.Places != "",
	}
	if g.Address.Canonical == g.Address.Typed { // keep only one copy
		g.Address.Canonical = g.Address.Typed
	}
	if command.OrderID != "" && !row.LacksOrder {
		g.extend().orderID = command.OrderID
	}
	p.roster.byRow[row.Index] = g
}

// rows is like sheet.Reading.Rows, but with the customers that the roster has decided on.
func (p *Plan) rows() iter.Seq2[*sheet.Row, error] {
	if p.roster == nil {
		return p.reading.Rows()
	}

	return func(yield func(*sheet.Row, error) bool) {
		for row, err := range p.reading.Rows() {
			if err == nil && p.roster.byRow[row.Index] != nil {
				g := p.roster.byRow[row.Index]
				row.Command.Customer = g.customer
				if g.isCovered {
					row.Command.Party = dems.Party{}
				}
			}
			if !yield(row, err) {
				return
			}
		}
	}
}

// identifyGuests decides which customer each guest is, and reads the bookings of their events.
func (p *Plan) identifyGuests(ctx context.Context, cluster Cluster) error {
	p.groupGuests()
	if err := p.keyGuests(ctx, cluster); err != nil {
		return err
	}
	if err := p.readSeats(ctx, cluster); err != nil {
		return err
	}
	if err := p.readRecords(ctx, cluster); err != nil {
		return err
	}

	for _, decide := range []func(context.Context, Cluster) error{p.matchIDs, p.matchNumbers, p.checkOwners, p.matchPeople} {
		if err := decide(ctx, cluster); err != nil {
			return err
		}
	}
	for g := range p.roster.open() {
		g.customer = g.ownID()
	}
	return nil
}

// all returns the guests, event by event.
func (r *roster) all() iter.Seq[*listedGuest] {
	return func(yield func(*listedGuest) bool) {
		for _, e := range r.events {
			for _, g := range e.guests {
				if !yield(g) {
					return
				}
			}
		}
	}
}

// open is like all, for the guests who are still undecided.
func (r *roster) open() iter.Seq[*listedGuest] {
	return func(yield func(*listedGuest) bool) {
		for g := range r.all() {
			if g.isOpen() && !yield(g) {
				return
			}
		}
	}
}

// groupGuests joins the rows of each guest. Their events must have been matched.
func (p *Plan) groupGuests() {
	type list struct {
		*eventGuests
		byID map[dems.UserID]*listedGuest
	}
	lists := make(map[*dems.EventKey]list)
	distinction := p.reading.Distinction()

	for index, g := range p.roster.byRow {
		if g == nil {
			continue
		}
		if w := p.wishes[index]; w != nil {
			g.event = p.roster.share(w.key)
		}

		l, exists := lists[g.event]
		if !exists {
			l = list{&eventGuests{key: *g.event}, make(map[dems.UserID]*listedGuest)}
			lists[g.event] = l
			p.roster.events = append(p.roster.events, l.eventGuests)
			p.watch(*g.event)
		}

		if earlier := l.byID[g.written]; earlier != nil {
			p.roster.byRow[index] = earlier
			p.joinGuest(earlier, g, distinction)
		} else {
			l.byID[g.written] = g
			l.guests = append(l.guests, g)
		}
	}
}

// joinGuest adds row, the guest of a single row, to g, who has the same ID. distinction is from sheet.Reading.Distinction.
func (p *Plan) joinGuest(g, row *listedGuest, distinction *sheet.Flag) {
	switch {
	case !row.isComing || p.invalid[row.first]:
		return
	case !g.isComing: // the earlier rows are cancelled
		*g = *row
		return
	case !g.merge(row.Contact) && row.isInParty:
		g.extend().companions = append(g.companions(), row.Contact)
	case !g.merge(row.Contact):
		p.rejectSharedID(row, g)
		return
	case distinction != nil && !row.isInParty && g.event.ID.Valid() && p.options.Similar != Update:
		same := sheet.Flag{Name: FlagSimilar, Value: string(Update), Why: "they are the same guest, who gets one booking"}
		p.askAbout(row, &sheet.Problem{Kind: "namesake", Answers: []sheet.Flag{*distinction, same},
			Cause: fmt.Sprintf("%s yields the same customer ID, so this row would add no seat", p.locate(g))})
		return
	}
	g.addRows(row)
}

// rejectSharedID rejects the rows of other, who has the ID of g, but is another person.
func (p *Plan) rejectSharedID(other, g *listedGuest) {
	p.askAbout(other, &sheet.Problem{Kind: "shared ID", Fix: p.reading.PeopleThatDiffer(other.Contact, g.Contact),
		Cause: fmt.Sprintf("%s has the same customer ID, but another name or address, so the two would become one guest: "+
			"if they are different people, give them different IDs; otherwise, remove the outdated row", p.locate(g))})
}

// askAbout rejects each valid row of g with a copy of problem.
func (p *Plan) askAbout(g *listedGuest, problem *sheet.Problem) {
	for _, index := range g.rows() {
		if !p.invalid[index] {
			ofRow := *problem
			ofRow.Location = p.roster.locations.of(index)
			p.reject(int(index), &ofRow)
		}
	}
}

// keyGuests sets the hash of each guest.
func (p *Plan) keyGuests(ctx context.Context, cluster Cluster) error {
	var hashes []uint64
	for g := range p.roster.all() {
		if g.source != sheet.WrittenID {
			hashes = append(hashes, sheet.GuestHash(g.written, g.source, *g.event))
		}
	}
	keyed, err := p.keyHashes(ctx, cluster, hashes)
	if err != nil {
		return err
	}

	for g := range p.roster.all() {
		if g.source == sheet.WrittenID {
			g.hash = sheet.GuestHash(g.written, g.source, *g.event)
		} else {
			g.hash, keyed = keyed[0], keyed[1:]
		}
	}
	return nil
}

// keyHashes returns hashes as the cluster's secret changes them, so that an ID does not confirm a guess at a name.
func (p *Plan) keyHashes(ctx context.Context, cluster Cluster, hashes []uint64) ([]uint64, error) {
	switch {
	case len(hashes) == 0 || !p.hasRecords():
		return hashes, nil
	case !p.options.User.IsManager():
		return nil, dems.Errorf(dems.ForbiddenRole, "Only managers can import guests who have no customer IDs.")
	}
	return cluster.KeyGuests(ctx, hashes)
}

// matchIDs decides the guests whose rows yield an ID that their event knows, or have a link.
func (p *Plan) matchIDs(ctx context.Context, cluster Cluster) error {
	var candidates []guest
	for g := range p.roster.all() {
		if !p.manages(g.event.ID.City) {
			link := p.records[*g.event].link(g.hash)
			candidates = append(candidates, g.as(g.ownID()), g.as(g.unkeyedID()))
			candidates = append(candidates, g.as(g.written), g.as(link))
		}
	}
	if err := p.lookUp(ctx, cluster, candidates); err != nil {
		return err
	}

	for g := range p.roster.all() {
		switch own := g.ownID(); {
		case p.isKnown(g.as(own)):
			p.claimGuest(g, own)
		case (g.source == sheet.PersonHash || p.isInherited(*g.event)) && p.isKnown(g.as(g.unkeyedID())):
			p.claimGuest(g, g.unkeyedID())
		case g.source == sheet.WrittenID: // no other row may stand for this customer
			p.updateState(g.as(own), func(state *guestState) { state.claimed = true })
		}
	}

	// Links come second, because a file may have both the corrected row and the one that it corrects.
	for g := range p.roster.open() {
		if link := p.records[*g.event].link(g.hash); link.Valid() && p.mayClaim(g, link) {
			p.claimGuest(g, link)
		}
	}
	return nil
}

// checkOwners asks about the rows whose ID or number belongs to somebody with another name and address, if that would get
// the row skipped, or that person's ticket cancelled. compareContacts checks the rows that are booked under their own IDs.
func (p *Plan) checkOwners(ctx context.Context, cluster Cluster) error {
	var guests []*listedGuest
	var customers []dems.UserID
	for g := range p.roster.all() {
		if g.isOpen() || g.source == sheet.PersonHash || g.Address.Typed == "" || p.options.Similar == Update {
			continue
		}
		if g.isComing == p.hasLeft(g.as(g.customer)) || g.isComing && g.isBorrowed {
			guests = append(guests, g)
			customers = append(customers, g.customer)
		}
	}
	if err := p.readContacts(ctx, cluster, customers); err != nil {
		return err
	}

	for _, g := range guests {
		if isStranger(g.Contact, p.roster.contacts[g.customer]) {
			p.askAbout(g, p.strangerProblem(g, sameGuestFlag))
		}
	}
	return nil
}

// strangerProblem returns the question about g, whose ID belongs to another person's contact.
func (p *Plan) strangerProblem(g *listedGuest, answers ...sheet.Flag) *sheet.Problem {
	if byPeople := p.reading.ByPeople(); byPeople != nil {
		answers = append(answers, *byPeople)
	}
	return &sheet.Problem{Value: g.customer.String(), Kind: "stranger " + answers[0].Name, Answers: answers,
		Cause: "this ID belongs to somebody with another name and another address; if the row is another person, give it another ID"}
}

// isKnown reports whether g has seats, or has given them up.
func (p *Plan) isKnown(g guest) bool { return p.stateOf(g).booked || p.hasLeft(g) }

// mayClaim reports whether g can stand for customer. Two IDs in a file are two seats, even if they have the same name,
// so two guests share a customer only if that customer already has the order of the second.
func (p *Plan) mayClaim(g *listedGuest, customer dems.UserID) bool {
	return !p.stateOf(g.as(customer)).claimed || g.orderID() != "" && !p.lacksOrder(g, customer)
}

// lacksOrder reports whether g has an order that customer does not have at the event.
func (p *Plan) lacksOrder(g *listedGuest, customer dems.UserID) bool {
	return g.orderID() != "" && !p.hasOrder(g.as(customer), g.orderID())
}

// claimGuest decides that g is customer.
func (p *Plan) claimGuest(g *listedGuest, customer dems.UserID) {
	at := g.as(customer)
	g.customer = customer
	g.isBorrowed = customer != g.written && customer != g.ownID() && customer != g.unkeyedID()
	g.isCovered = g.isBorrowed && p.stateOf(at).booked && p.lacksOrder(g, customer)
	p.updateState(at, func(state *guestState) { state.claimed = true })
}

// readContacts reads those contacts of customers that the roster lacks. Only managers can read them.
func (p *Plan) readContacts(ctx context.Context, cluster Cluster, customers []dems.UserID) error {
	stored := p.roster.contacts
	customers = slices.DeleteFunc(customers, func(customer dems.UserID) bool {
		return stored[customer] != nil || !p.options.User.IsManager()
	})

	slices.SortFunc(customers, dems.UserID.Compare)
	for some := range slices.Chunk(slices.Compact(customers), dems.MaxPage) {
		found, err := cluster.Contacts(ctx, some)
		if err := cmp.Or(err, p.file.Proceed()); err != nil {
			return err
		}
		for i := range found {
			stored[found[i].Customer] = &found[i]
		}
	}
	return nil
}

// BorrowedIDs returns the index of the first row of each guest who is an account or a corrected guest, with that customer.
func (p *Plan) BorrowedIDs() iter.Seq2[int, dems.UserID] {
	return func(yield func(int, dems.UserID) bool) {
		if p.roster == nil {
			return
		}
		for g := range p.roster.all() {
			if g.isBorrowed && !yield(int(g.first), g.customer) {
				return
			}
		}
	}
}
