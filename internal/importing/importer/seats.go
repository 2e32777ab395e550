package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unsafe"

	"dems"
)

// guest is a customer at an event.
type guest struct {
	event    dems.EventKey
	customer dems.UserID
}

// Answer has the fields that a plan needs from a response to getBooking, getOrder, getEvent or getBookingSchedule. It
// omits ticket codes.
type Answer struct {
	Booking struct {
		Tickets []answeredTicket `json:"tickets"`
	} `json:"booking"`

	Order struct {
		State    string `json:"state"`
		Revision uint64 `json:"revision"`
		Items    []struct {
			Type     string         `json:"eventType"`
			ID       dems.EventID   `json:"eventID"`
			Seats    uint32         `json:"seats"`
			Category string         `json:"category"`
			Places   dems.PlaceList `json:"places"`

			TicketTypes dems.TicketTypes `json:"ticketTypes"`
		} `json:"items"`
	} `json:"order"`

	Event struct {
		Capacity   uint32           `json:"capacity"`
		Follows    bool             `json:"capacityFollows"`
		Booked     uint32           `json:"booked"`
		Held       uint32           `json:"held"`
		Waiting    uint32           `json:"waiting"`
		ByCategory *dems.ByCategory `json:"byCategory"`
		dems.Details
	} `json:"event"`

	Bookings []scheduled `json:"bookings"`
	Holds    []scheduled `json:"holds"`
	Waits    []scheduled `json:"waits"`
}

type answeredTicket struct {
	Number     uint64    `json:"ticket"`
	Category   string    `json:"category"`
	OrderID    string    `json:"orderID"`
	Place      string    `json:"place"`
	TicketType string    `json:"ticketType"`
	CheckedIn  time.Time `json:"checkedIn"`
}

// scheduled is a booking, a hold or a waiting-list entry in a schedule.
type scheduled struct {
	Type string       `json:"eventType"`
	ID   dems.EventID `json:"eventID"`
	Date dems.Date    `json:"date"`
	dems.Party
}

// readBookings finds out which of the bookings and orders the cluster has, and which guests have left.
func (p *Plan) readBookings(ctx context.Context, cluster Cluster) error {
	if p.roster == nil { // otherwise identifyGuests has read them
		if err := p.readSeats(ctx, cluster); err != nil {
			return err
		}
		if err := p.readRecords(ctx, cluster); err != nil {
			return err
		}
	}

	// A plain booking in another city is just sent, and already_booked then counts as unchanged.
	var foreign []guest
	for key, booked := range p.booked {
		if p.manages(key.ID.City) {
			continue
		}
		for customer, state := range booked.listed() {
			if p.options.DryRun || state.detailed || p.orders {
				foreign = append(foreign, guest{key, customer})
			}
		}
	}
	if err := p.lookUp(ctx, cluster, foreign); err != nil {
		return err
	}

	if err := p.compareWithdrawn(ctx, cluster); err != nil {
		return err
	}
	if err := p.skipLeftGuests(ctx, cluster); err != nil {
		return err
	}
	return p.ask(ctx, cluster, p.orderQuestions())
}

// readSeats reads the booked events of the manager's city with their seats: those of all customers for a roster, and
// otherwise those of the customers in the file.
func (p *Plan) readSeats(ctx context.Context, cluster Cluster) error {
	query := Query{Events: make(map[dems.EventKey]bool)}
	for key := range p.booked {
		if p.canRead(key) {
			query.Events[key] = true
		}
	}

	return p.readListed(ctx, cluster, query, func(line dems.ExportLine) error {
		switch key := line.Event.Key; {
		case p.booked[key] == nil:
		case line.Kind == dems.ExportEvent && p.events.get(key) == nil:
			return p.keepEvent(pack(line.Event))
		case line.Kind == dems.ExportBooking && query.Events[key]:
			if _, isInFile := p.booked[key].get(line.Customer); isInFile || p.roster != nil {
				p.noteSeats(guest{key, line.Customer}, line.Party)
			}
		}
		return p.checkKept()
	})
}

// lookUp asks for the bookings of those candidates whose events readSeats cannot list.
func (p *Plan) lookUp(ctx context.Context, cluster Cluster, candidates []guest) error {
	var questions []dems.Command
	for _, g := range candidates {
		if !p.manages(g.event.ID.City) && g.event.Valid() && g.customer.Valid() && !p.stateOf(g).lookedUp {
			p.updateState(g, func(state *guestState) { state.lookedUp = true })
			questions = append(questions, dems.Command{Op: dems.GetBooking, Event: g.event, Customer: g.customer})
		}
	}
	return p.ask(ctx, cluster, questions)
}

func (p *Plan) ask(ctx context.Context, cluster Cluster, questions []dems.Command) error {
	if len(questions) == 0 {
		return nil
	}
	return cluster.Ask(ctx, questions, p.noteAnswer)
}

func (p *Plan) noteAnswer(question *dems.Command, answer *Answer) {
	switch e := &answer.Event; question.Op {
	case dems.GetOrder:
		p.parties[partyKey{customer: question.Customer, orderID: question.OrderID}].noteOrder(answer)
	case dems.GetBookingSchedule:
		p.ledger.noteSchedule(question.Customer, answer)
	case dems.GetEvent:
		p.ledger.open(dems.EventView{
			Key: question.Event, Capacity: e.Capacity, Booked: e.Booked, Held: e.Held, Waiting: e.Waiting,
			CapacityFollows: e.Follows,
			Details:         &e.Details, ByCategory: e.ByCategory,
		})
		if e.Plan != "" {
			p.halls.current[question.Event] = e.Plan
		}
	default:
		p.noteBooking(question, answer)
	}
}

func (p *Plan) noteBooking(question *dems.Command, answer *Answer) {
	g := guest{question.Event, question.Customer}
	for _, ticket := range answer.Booking.Tickets {
		p.noteSeats(g, dems.Party{Category: ticket.Category, OrderID: ticket.OrderID, Places: dems.NewPlaceList(ticket.Place)})
	}
}

var oneSeat = dems.Party{Seats: 1}

// seatsOf returns what a guest has, by category and order.
func (p *Plan) seatsOf(g guest) []dems.Party {
	if state, _ := p.booked[g.event].get(g.customer); state.booked && p.seats[g] == nil {
		return []dems.Party{oneSeat}
	}
	return p.seats[g]
}

// hasOrder reports whether g has seats in the order orderID.
func (p *Plan) hasOrder(g guest, orderID string) bool {
	return slices.ContainsFunc(p.seats[g], func(lot dems.Party) bool { return lot.OrderID == orderID })
}

// noteSeats adds to what a guest has.
func (p *Plan) noteSeats(g guest, added dems.Party) {
	added.Seats, added.Ticket = added.Count(), 0
	lots := p.seatsOf(g)
	at := slices.IndexFunc(lots, func(l dems.Party) bool { return l.Category == added.Category && l.OrderID == added.OrderID })

	switch {
	case at >= 0:
		has := dems.Item{Seats: lots[at].Seats, TicketTypes: lots[at].TicketTypes}
		lots[at].TicketTypes = joinTypes(has, dems.Item{Seats: added.Seats, TicketTypes: added.TicketTypes})
		lots[at].Seats += added.Seats
		lots[at].Places = joinPlaces(lots[at].Places, added.Places)
		p.seats[g] = lots
	case len(lots) > 0 || added != oneSeat:
		p.seats[g] = append(lots, added)
		p.keptBytes += int(unsafe.Sizeof(added)) + len(added.Category) + len(added.OrderID) + len(added.Places)
	}

	p.updateState(g, func(state *guestState) { state.booked = true })
}

// compareBooking completes the step of a booking without an order. Seats that a customer has are never changed.
func (p *Plan) compareBooking(step *Step) {
	command := &step.Command
	g := guest{command.Event, command.Customer}
	state, _ := p.booked[g.event].get(g.customer)

	step.Expected = dems.Booked

	if !state.booked {
		step.AcceptsAnyBooking = command.Party == dems.Party{} && !p.orders
		p.noteSeats(g, command.Party)
		return
	}

	lots := p.seatsOf(g)
	isInOrder := func(l dems.Party) bool { return l.OrderID != "" }
	isOfOtherRows := func(l dems.Party) bool { return p.parties[partyKey{customer: g.customer, orderID: l.OrderID}] != nil }

	// The row may describe only the seats outside orders. It may also include the seats of orders that the file does
	// not mention.
	step.Unchanged = agrees(command.Party, lots, isInOrder) || agrees(command.Party, lots, isOfOtherRows)
	if !step.Unchanged {
		step.Refusal = &dems.Error{Code: dems.AlreadyBooked, Detail: fmt.Sprintf(
			"%s has %s, either already or from an earlier row, but this row specifies %s. An import never changes "+
				"existing seats: correct the row, change the booking, or give the additional seats an orderID.",
			g.customer, p.describeLots(g.event, lots), p.DescribeSeats(g.event, command.Party))}
	}
}

// agrees reports whether lots, except those for which isLeftOut is true, add up to the seats in row. A value that row
// omits agrees with anything.
func agrees(row dems.Party, lots []dems.Party, isLeftOut func(dems.Party) bool) bool {
	seats, places := uint32(0), dems.PlaceList("")
	for _, l := range lots {
		if !isLeftOut(l) && (row.Category == "" || row.Category == l.Category) {
			seats, places = seats+l.Seats, joinPlaces(places, l.Places)
		}
	}
	return seats > 0 && (row.Seats == 0 || row.Seats == seats) && placesAgree(row.Places, places)
}

// DescribeSeats describes party to people, as in "2 seats (Stalls) in order a1". It uses the category's label if the
// plan has read the layout of event.
func (p *Plan) DescribeSeats(event dems.EventKey, party dems.Party) string {
	if l := p.layoutAfter(event); l != nil {
		party.Category = cmp.Or(l.styles[party.Category].Label, party.Category)
	}
	return describeSeats(party)
}

// describeSeats describes a party to people, as in "2 seats (stalls) in order a1".
func describeSeats(party dems.Party) string {
	text := "1 seat"
	if party.Seats > 1 {
		text = fmt.Sprintf("%d seats", party.Seats)
	}
	if party.Category != "" {
		text += " (" + party.Category + ")"
	}
	if party.Places != "" {
		text += " at " + string(party.Places)
	}
	text += describeTypes(party.TicketTypes)
	if party.OrderID != "" {
		text += " in order " + party.OrderID
	}
	return text
}

// describeTypes returns the ticket types of some seats after a space, or "".
func describeTypes(types dems.TicketTypes) string {
	if types == "" {
		return ""
	}
	return " as " + types.String()
}

func (p *Plan) describeLots(event dems.EventKey, lots []dems.Party) string {
	texts := make([]string, len(lots))
	for i, l := range lots {
		texts[i] = p.DescribeSeats(event, l)
	}
	return strings.Join(texts, " and ")
}
