package importer

import (
	"context"
	"fmt"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// collectBooking takes a row in the first pass. Only if its customer or its event is yet to be found does it need a second.
func (p *Plan) collectBooking(row *sheet.Row) {
	switch {
	case row.Command.Op == dems.AddEvent:
	case p.roster != nil:
		p.listGuest(row)
	case p.wishes[row.Index] == nil:
		p.seeBooking(row)
	}
}

// compareGuests finds the customers of the booking rows, and compares their seats with the cluster.
func (p *Plan) compareGuests(ctx context.Context, cluster Cluster) error {
	if p.roster != nil {
		if err := p.identifyGuests(ctx, cluster); err != nil {
			return err
		}
	}

	if p.roster != nil || slices.ContainsFunc(p.wishes, func(w *wish) bool { return w != nil && w.books() }) {
		for row, err := range p.rows() {
			if err != nil {
				return err
			}
			isKept := !row.Cancelled || p.skipped[row.Index] != nil
			if row.Command.Op == dems.BookEvent && isKept && (p.roster != nil || p.wishes[row.Index] != nil) {
				p.seeBooking(row)
			}
		}
	}
	p.early.orders = nil

	if err := p.rejectRetracted(); err != nil {
		return err
	}
	p.rejectBrokenParties()
	return p.readBookings(ctx, cluster)
}

// seeBooking takes a row whose customer and event have been searched for.
func (p *Plan) seeBooking(row *sheet.Row) {
	g := guest{p.eventOf(row), row.Command.Customer}
	hasAnswered := isAnswer(row) && p.stateOf(g).answered
	if row.Cancelled {
		p.seeWithdrawn(row)
		if hasAnswered {
			p.retracted[g] = guestRow{row.Location, row.Index}
		}
		return
	}

	p.join(row)
	p.early.see(row)

	// A line of NDJSON is just sent, unless it has an implied order, which the cluster would accept beside other seats.
	if p.invalid[row.Index] || p.file.Format == sheet.NDJSON && !row.LacksOrder {
		return
	}
	if hasAnswered && !row.LacksOrder && p.roster != nil { // join notes the rows that lack an order
		p.note("%s has the same guest as an earlier row, and adds no seat", row.Location)
	}
	p.updateState(g, func(state *guestState) {
		state.listed = true
		state.answered = state.answered || isAnswer(row)
		state.detailed = state.detailed || row.Command.Party != dems.Party{}
	})
}

// isAnswer reports whether row is a guest's whole reply to an invitation, and not one of several orders or tickets.
func isAnswer(row *sheet.Row) bool {
	command := &row.Command
	namesOrder := command.OrderID != "" && !row.LacksOrder
	return command.Op == dems.BookEvent && !namesOrder && command.Ticket == 0 && command.Places == ""
}

// rejectRetracted rejects the bookings of guests who decline in a later row, as happens when they fill in a form again.
func (p *Plan) rejectRetracted() error {
	if len(p.retracted) == 0 {
		return nil
	}

	for row, err := range p.rows() {
		if err != nil {
			return err
		}

		later := p.retracted[guest{p.eventOf(row), row.Command.Customer}]
		if row.Index < later.index && !row.Cancelled && !p.invalid[row.Index] && isAnswer(row) {
			p.reject(row.Index, &sheet.Problem{Location: row.Location, Value: row.Command.Customer.String(), Kind: "retracted",
				Cause: fmt.Sprintf("%s says that this guest is not coming; remove the row that is out of date", later.location)})
		}
	}
	return nil
}

// matchBookings finds the event of each booking row without an event ID. It searches the events as they will be once
// the file's event rows are imported.
func (p *Plan) matchBookings() error {
	var after map[day][]*event

	for _, w := range p.wishes {
		if w == nil || !w.books() {
			continue
		}

		if !w.named {
			if after == nil {
				after = p.eventsAfter()
			}
			p.findBooked(w, after[w.day()])
		}
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}
	return nil
}

// findBooked sets w.key to the event that the booking fits best, and rejects the row if several fit equally well. If
// none fits, w stays without an ID.
func (p *Plan) findBooked(w *wish, events []*event) {
	for _, least := range []fit{exact, covered, completes} {
		fitting := p.filter(events, func(e *event) bool { return w.fit(e) >= least })
		if len(fitting) == 1 {
			w.key = fitting[0].Key
			return
		}
		if len(fitting) > 1 {
			if _, isSkipped := p.skipped[w.index]; !isSkipped {
				p.askForID(w, "fits", fitting)
			}
			return
		}
	}
}

// eventsAfter returns the events by their days, with the changes that rows make to them.
func (p *Plan) eventsAfter() map[day][]*event {
	after := make(map[day][]*event)
	for d, events := range p.days {
		after[d] = p.filter(unpackAll(events), func(e *event) bool { return !p.isImported(e.Key) })
	}

	for t := range p.validTargets() {
		e := p.eventAfter(p.wishes[t.index]) // in a file with bookings, each target has a wish
		after[e.day] = append(after[e.day], e)
	}
	return after
}
