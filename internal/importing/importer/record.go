package importer

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/internal/feature"
	"dems/internal/importing/sheet"
)

// GuestRecord is what an event remembers of its guests, so that a list can be imported again.
type GuestRecord struct {
	// Left has the fingerprints of the customers and the orders that have given up seats. Erased has those of the
	// customers whose contacts were erased while they had seats.
	Left, Erased map[uint64]bool
	// Links has the customers that rows stand for, if the rows do not yield those IDs. The keys are opaque.
	Links map[uint64]dems.UserID
	// Inherited says that the event may have bookings or cancellations from before feature level 11.
	Inherited bool
}

// link returns the customer that the rows with hash stand for. It is not valid if there is none. r may be nil.
func (r *GuestRecord) link(hash uint64) dems.UserID {
	if r == nil {
		return dems.UserID{}
	}
	return r.Links[hash]
}

// hasRecords reports whether the cluster's feature level keys IDs and stores links.
func (p *Plan) hasRecords() bool { return feature.Has(p.options.Catalogue.Level, feature.GuestRecords) }

// readRecords fills p.records for the booked events that exist, unless the file has only plain bookings that all exist.
func (p *Plan) readRecords(ctx context.Context, cluster Cluster) error {
	if !p.options.User.IsManager() || p.file.Format == sheet.NDJSON {
		return nil
	}

	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readsAtOnce)
	for key, guests := range p.booked {
		if p.manages(key.ID.City) && p.events.get(key) == nil || p.roster == nil && !p.orders && guests.areBooked() {
			continue
		}
		group.Go(func() error {
			record, err := cluster.GuestRecord(ctx, key)
			if err != nil {
				return err
			}

			mu.Lock()
			defer mu.Unlock()
			p.records[key] = record
			return p.file.Proceed()
		})
	}
	return group.Wait()
}

// isInherited reports whether an earlier release may have imported guests for event.
func (p *Plan) isInherited(event dems.EventKey) bool {
	return !p.hasRecords() || p.records[event] != nil && p.records[event].Inherited
}

// hasLeft reports whether g has given up the seats, and has no others.
func (p *Plan) hasLeft(g guest) bool {
	record := p.records[g.event]
	return record != nil && len(record.Left) > 0 && !p.stateOf(g).booked && record.Left[g.customer.Fingerprint()]
}

// hasOrderLeft reports whether the order of o has given up seats at event, and now has fewer there than its rows.
func (p *Plan) hasOrderLeft(o *party, event dems.EventKey) bool {
	record := p.records[event]
	if record == nil || len(record.Left) == 0 || o.orderID == "" || len(o.parts) > dems.MaxSeats { // checkSize rejects that many
		return false
	}

	missing := p.seatsOfParty(o, event)
	for _, lot := range p.seats[guest{event, o.customer}] {
		if lot.OrderID == o.orderID {
			missing -= int(lot.Seats)
		}
	}
	return missing > 0 && record.Left[dems.OrderKey{Customer: o.customer, ID: o.orderID}.Fingerprint()]
}

// hasRowLeft reports whether the guest of row has given up all her seats, unless the row is a new order of hers.
func (p *Plan) hasRowLeft(row *sheet.Row) bool {
	// The history does not show all orders, and the seats of an account may have stood for the row without being in its order.
	g := guest{p.eventOf(row), row.Command.Customer}
	isBorrowed := p.roster != nil && p.roster.byRow[row.Index].isBorrowed
	isNewOrder := row.Command.OrderID != "" && !row.LacksOrder && !p.isInherited(g.event) && !isBorrowed
	return p.hasLeft(g) && !isNewOrder
}

// isErased reports whether the contact of g was erased while g had seats, and must therefore not come back.
func (p *Plan) isErased(g guest) bool {
	record := p.records[g.event]
	return record != nil && len(record.Erased) > 0 && p.stateOf(g).booked && record.Erased[g.customer.Fingerprint()]
}

// findLeftGuests returns the listed guests who have given up their seats.
func (p *Plan) findLeftGuests() (left []guest) {
	for key, record := range p.records {
		if len(record.Left) == 0 {
			continue
		}
		for customer := range p.booked[key].listed() {
			if g := (guest{key, customer}); p.hasLeft(g) {
				left = append(left, g)
			}
		}
	}
	return left
}

// findLeftOrders returns the indexes of the rows for which hasOrderLeft is true.
func (p *Plan) findLeftOrders() map[int]bool {
	rows := make(map[int]bool)
	for _, o := range p.parties {
		for _, part := range o.parts {
			if p.hasOrderLeft(o, p.eventOfPart(part)) {
				rows[part.Index] = true
			}
		}
	}
	return rows
}

// skipLeftGuests leaves out the rows of the guests who have given up their seats.
func (p *Plan) skipLeftGuests(ctx context.Context, cluster Cluster) error {
	left, ofOrders := p.findLeftGuests(), p.findLeftOrders()
	if len(left)+len(ofOrders) == 0 || p.options.Rebook {
		return nil
	}
	if err := p.lookUp(ctx, cluster, left); err != nil { // they may have booked again
		return err
	}

	var skipped rowList
	for row, err := range p.rows() {
		if err != nil {
			return err
		}
		if row.Cancelled || p.invalid[row.Index] || row.Command.Op != dems.BookEvent || !ofOrders[row.Index] && !p.hasRowLeft(row) {
			continue
		}

		skipped.add(row.Location)
		p.invalid[row.Index] = true
		p.leaveParty(row)
	}

	p.left = skipped.count
	if skipped.count > 0 {
		p.warn("these rows are skipped, because their guests have cancelled their bookings or passed them on: %s; "+
			"--rebook books them again", &skipped)
	}
	return nil
}

// newLinks returns the links that the import stores, by event. They let the next import recognise an account or a
// corrected guest without a question, even after she has changed her name or has been erased.
func (p *Plan) newLinks() map[dems.EventKey]map[uint64]dems.UserID {
	if p.roster == nil || !p.hasRecords() || !p.options.User.IsManager() {
		return nil
	}

	links := make(map[dems.EventKey]map[uint64]dems.UserID)
	for g := range p.roster.all() {
		needsLink := g.isBorrowed || g.source == sheet.OthersNumber && g.customer == g.written
		isUsed := p.isKnown(g.as(g.customer)) || p.hasValidRow(g)
		if !needsLink || !isUsed || !p.mayExist(*g.event) || p.records[*g.event].link(g.hash) == g.customer {
			continue
		}

		if links[*g.event] == nil {
			links[*g.event] = make(map[uint64]dems.UserID)
		}
		links[*g.event][g.hash] = g.customer
	}
	return links
}

// sendLinks stores p.links, either for the events that the import creates, or for the others.
func (p *Plan) sendLinks(ctx context.Context, sender Sender, ofNewEvents bool) error {
	for _, event := range sortedEvents(p.links) {
		if isNew := p.manages(event.ID.City) && p.events.get(event) == nil; isNew != ofNewEvents {
			continue
		}
		if err := sender.LinkGuests(ctx, event, p.links[event]); err != nil {
			return err
		}
	}
	return nil
}
