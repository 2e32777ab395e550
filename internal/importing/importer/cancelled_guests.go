package importer

import (
	"context"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// A row such as "Refunded" books nothing. But if an earlier import has booked it, its tickets still admit. This file finds
// those tickets, and asks whether to cancel them.

type guestRow struct {
	location sheet.Location
	index    int
}

// withdrawnRow is a booking row that a cell calls off.
type withdrawnRow struct {
	guestRow
	guest
	dems.Party

	written orderAt          // as the row has it
	tickets []answeredTicket // that stand for the row
}

// orderAt is the seats that one order of a guest has at an event. Without an order ID, it is those outside orders.
type orderAt struct {
	guest
	orderID string
}

// seeUnchosen notes a booking row that --only leaves out, although nothing calls it off. If it belongs to an order, it may
// have a ticket there.
func (p *Plan) seeUnchosen(row *sheet.Row) {
	if c := &row.Command; c.OrderID != "" {
		p.unchosenSeats[orderAt{guest{c.Event, c.Customer}, c.OrderID}] += countSeats(c.Seats, c.Places, c.TicketTypes)
	}
}

func (w *withdrawnRow) seats() int { return countSeats(w.Seats, w.Places, w.TicketTypes) }

// seeWithdrawn notes a booking row that is called off. Its event and its customer must be known.
func (p *Plan) seeWithdrawn(row *sheet.Row) {
	g := guest{p.eventOf(row), row.Command.Customer}
	if !g.event.Valid() || !g.customer.Valid() || p.invalid[row.Index] {
		return
	}

	w := &withdrawnRow{guestRow: guestRow{row.Location, row.Index}, guest: g, Party: row.Command.Party}
	w.written = orderAt{guest{row.Command.Event, g.customer}, w.OrderID}
	if p.roster != nil {
		w.written.customer = p.roster.byRow[row.Index].written
	}
	if row.LacksOrder {
		w.OrderID = ""
	}
	p.calledOff = append(p.calledOff, w)
	p.updateState(g, func(*guestState) {}) // so that readSeats notes the guest's seats
}

var (
	cancelTicketsFlag = sheet.Flag{Name: FlagCancelled, Value: string(Cancel),
		Why: "cancels the tickets of these rows, so that they no longer admit"}
	keepTicketsFlag = sheet.Flag{Name: FlagCancelled, Value: string(KeepCancelled), Why: "leaves their tickets valid"}
)

// compareWithdrawn finds the tickets of p.calledOff, and keeps only the rows whose tickets the import cancels.
func (p *Plan) compareWithdrawn(ctx context.Context, cluster Cluster) error {
	tickets := make(map[guest][]answeredTicket)
	var questions []dems.Command
	for _, w := range p.calledOff {
		if _, isAsked := tickets[w.guest]; !isAsked && (p.stateOf(w.guest).booked || !p.manages(w.event.ID.City)) {
			tickets[w.guest] = nil
			questions = append(questions, dems.Command{Op: dems.GetBooking, Event: w.event, Customer: w.customer})
		}
	}
	if len(questions) == 0 {
		p.calledOff = nil
		return nil
	}
	err := cluster.Ask(ctx, questions, func(question *dems.Command, answer *Answer) {
		tickets[guest{question.Event, question.Customer}] = answer.Booking.Tickets
	})
	if err != nil {
		return err
	}

	wanted := p.partiesOf(tickets)
	withdrawn := make(map[orderAt]int)
	for _, w := range p.calledOff {
		withdrawn[orderAt{w.guest, w.OrderID}] += w.seats()
	}

	for _, w := range p.calledOff {
		surplus, candidates := p.surplusOf(w, tickets[w.guest], wanted[w.guest])
		if surplus <= 0 {
			continue
		}

		// A row that says nothing about its seats stands for the guest's whole booking.
		if w.Party == (dems.Party{}) && surplus == len(candidates) {
			w.tickets = candidates
		} else if surplus <= withdrawn[orderAt{w.guest, w.OrderID}] {
			w.tickets = w.choose(candidates, surplus)
		}
		tickets[w.guest] = slices.DeleteFunc(tickets[w.guest], func(t answeredTicket) bool { return slices.Contains(w.tickets, t) })
		p.askAboutTickets(w, surplus > withdrawn[orderAt{w.guest, w.OrderID}] && len(w.tickets) == 0)
	}

	p.calledOff = slices.DeleteFunc(p.calledOff, func(w *withdrawnRow) bool { return len(w.tickets) == 0 || p.options.Cancelled != Cancel })
	for _, w := range p.calledOff {
		p.uncountSkipped(w.index)
	}
	return nil
}

// partiesOf returns the parties of the other rows of each guest in tickets.
func (p *Plan) partiesOf(tickets map[guest][]answeredTicket) map[guest][]*party {
	parties := make(map[guest][]*party)
	for _, o := range p.parties {
		for _, part := range o.parts {
			g := guest{p.eventOfPart(part), o.customer}
			if tickets[g] != nil && !slices.Contains(parties[g], o) {
				parties[g] = append(parties[g], o)
			}
		}
	}
	return parties
}

// askAboutTickets asks about the tickets of w, unless the options have the answer. isUnclear says that the guest has
// tickets for which the file has no rows at all, so that it is unknown whether w has been cancelled before.
func (p *Plan) askAboutTickets(w *withdrawnRow, isUnclear bool) {
	problem := &sheet.Problem{Location: w.location, Value: w.customer.String()}
	switch {
	case isUnclear && p.options.Cancelled != KeepCancelled:
		problem.Cause = "the row is cancelled, but its guest has more tickets than the file accounts for; list all seats of the " +
			"booking, or cancel the ticket yourself"
		problem.Answers = []sheet.Flag{keepTicketsFlag}
	case len(w.tickets) > 0 && p.options.Cancelled == "":
		problem.Cause = "the row is cancelled, but its guest still has a ticket that admits"
		problem.Answers = []sheet.Flag{cancelTicketsFlag, keepTicketsFlag}
	default:
		return
	}
	p.reject(w.index, problem)
}

// surplusOf returns those of the guest's tickets that are in the order of w, and how many of them no other row wants.
// parties are the guest's other rows.
func (p *Plan) surplusOf(w *withdrawnRow, tickets []answeredTicket, parties []*party) (surplus int, candidates []answeredTicket) {
	// A row without an order is not about the orders that the guest has placed in the shop.
	candidates = slices.DeleteFunc(slices.Clone(tickets), func(t answeredTicket) bool {
		return t.OrderID != w.OrderID && (w.OrderID != "" || !sheet.IsImpliedOrder(t.OrderID, w.event))
	})
	parties = slices.DeleteFunc(slices.Clone(parties), func(o *party) bool { return o.orderID != w.OrderID && (w.OrderID != "" || !o.isImplied) })
	if len(parties) == 0 && w.OrderID == "" && p.stateOf(w.guest).answered { // another row says that she is coming
		return 0, nil
	}

	surplus = len(candidates)
	for _, o := range parties {
		surplus -= p.seatsOfParty(o, w.event)
	}
	for _, o := range parties {
		o.isShrunk = o.isShrunk || surplus > 0
	}
	return surplus - p.unchosenSeats[w.written], candidates
}

// choose returns those of candidates that stand for w, up to most.
func (w *withdrawnRow) choose(candidates []answeredTicket, most int) []answeredTicket {
	tickets := slices.DeleteFunc(candidates, func(t answeredTicket) bool { return !w.describes(t) })
	slices.Reverse(tickets) // without other signs, the last rows have the newest tickets
	if at := slices.IndexFunc(tickets, func(t answeredTicket) bool { return t.Number == w.Ticket }); at >= 0 {
		tickets[0], tickets[at] = tickets[at], tickets[0]
	}
	return tickets[:min(len(tickets), most, w.seats())]
}

// describes reports whether t has the category, the seat number and the ticket type of w, as far as w has them.
func (w *withdrawnRow) describes(t answeredTicket) bool {
	_, hasType := spellType(t.TicketType, w.TicketTypes)
	hasPlace := slices.ContainsFunc(slices.Collect(w.Places.All()), func(place string) bool {
		return strings.HasSuffix(fold("/"+t.Place), fold("/"+place)) // a row may omit the section
	})
	return (w.Category == "" || w.Category == t.Category) && (w.Places == "" || hasPlace) && (w.TicketTypes == "" || hasType)
}

// cancellations returns a step for each ticket that the import cancels.
func (p *Plan) cancellations() (steps []Step) {
	for _, w := range p.calledOff {
		for i, t := range w.tickets {
			step := Step{Location: w.location, Index: w.index, Expected: dems.Cancelled, holder: w.customer, sequel: i}
			step.Command = dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: t.Number}}
			step.Parts = []Part{{Location: w.location, Index: w.index, Event: w.event, Category: t.Category, Places: dems.NewPlaceList(t.Place)}}

			switch {
			case !t.CheckedIn.IsZero():
				step.Refusal = &dems.Error{Code: dems.AlreadyCheckedIn, Detail: step.Command.Advice(dems.AlreadyCheckedIn)}
			case p.ledger != nil:
				p.release(w.guest, t)
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// release frees the seat of t, a ticket of g, in the ledger.
func (p *Plan) release(g guest, t answeredTicket) {
	s := p.ledger.stocks[g.event]
	if s == nil {
		return
	}

	s.taken--
	s.takenIn[t.Category]--
	p.ledger.give(g, -1)
	if t.Place == "" || s.layout == nil {
		return
	}
	if place, found := s.layout.findIn(t.Category, t.Place); found {
		s.hall.Release(place)
	}
}
