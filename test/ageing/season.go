package main

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
)

const (
	firstYear = 2010 // so all seasons are over by the node's clock

	eventTickets = 1000
	hallRows     = 26 // of 40 places

	// A subscription is two seats at each of some events. Subscribers have a tenth of the tickets.
	subscribedEvents = 5
	subscribers      = eventTickets / 10 / 2

	// One order in five is of a regular, who comes back. All others are of new customers.
	regulars = 20_000
	// One ticket in eight is never used.
	unusedShare = 8
)

var (
	toronto = dems.City{'T', 'O', 'R'}
	manager = dems.UserID{City: toronto, Role: dems.Manager, Name: "maria"}
	webshop = dems.UserID{City: toronto, Role: dems.Shop, Name: "webshop"}
	door    = dems.UserID{City: toronto, Role: dems.Door, Name: "front"}
)

// theatre sells, admits and archives. Its commands carry the time of their year, by which idempotency keys age.
type theatre struct {
	*nodes
	random    *mathrand.Rand
	now       time.Time
	customers int   // new ones so far
	peak      int64 // of the node's memory, since it was last cleared
}

// season is the events of one year, and the tickets that were sold for them.
type season struct {
	events  []dems.EventKey
	tickets []dems.Ticket
}

// send orders commands in full batches, and passes on their results. Each has to have the code want.
func (t *theatre) send(ctx context.Context, commands []dems.Command, want dems.Code, each func(*dems.Result)) error {
	for some := range slices.Chunk(commands, cluster.MaxBatchCommands) {
		t.now = t.now.Add(4 * time.Hour)
		for i := range some {
			some[i].Time = t.now
			if some[i].Op.Mutates() {
				some[i].Key = rand.Text()
			}
		}

		results, err := t.order(ctx, some, want)
		if err != nil {
			return err
		}
		for i := 0; each != nil && i < len(results); i++ {
			each(&results[i])
		}

		memory, err := t.medianMemory()
		if err != nil {
			return err
		}
		t.peak = max(t.peak, memory)
	}
	return nil
}

// sell puts the events of a year on sale, and sells them out. They have the IDs of the year before last.
func (t *theatre) sell(ctx context.Context, year, events int) (s season, _ error) {
	t.now = time.Date(firstYear+year, 1, 1, 0, 0, 0, 0, time.UTC)

	hall := &dems.Plan{ID: dems.PlanID(fmt.Sprint("TOR:hall-", year))}
	for row := range hallRows {
		hall.Rows = append(hall.Rows, dems.PlanRow{Section: "Stalls", Row: string(rune('A' + row)), Places: "1-20 | 21-40"})
	}
	commands := []dems.Command{{Op: dems.PutPlan, By: manager, Plan: hall}}

	for i := range events {
		event := dems.KeyOf("seminar", dems.EventID{City: toronto, Name: fmt.Sprintf("evening-%d-%d", year%2, i)})
		date, _ := dems.ParseDate(t.now.AddDate(0, 0, i%365).Format(time.DateOnly))
		details := dems.Details{Title: fmt.Sprint("Play ", i/10), Date: date, Plan: hall.ID, SeatsPerCustomer: dems.MaxSeats}
		s.events = append(s.events, event)
		commands = append(commands, dems.Command{Op: dems.AddEvent, By: manager, Event: event, Patch: dems.NewPatch(details)})
	}
	if err := t.send(ctx, commands, dems.OK, nil); err != nil {
		return s, err
	}

	return s, t.send(ctx, t.orders(s.events), dems.OK, func(result *dems.Result) {
		for _, item := range result.Order.Items {
			for _, ticket := range item.Tickets {
				s.tickets = append(s.tickets, dems.Ticket{Number: ticket.Number, Code: ticket.Code, Event: item.Event})
			}
		}
	})
}

// orders returns the subscriptions, and orders of two to four seats for the rest.
func (t *theatre) orders(events []dems.EventKey) (commands []dems.Command) {
	for series := range slices.Chunk(events, subscribedEvents) {
		for range subscribers {
			commands = append(commands, t.orderOf(2, series...))
		}
	}

	for _, event := range events {
		for left := uint32(eventTickets - 2*subscribers); left > 0; {
			if seats := min(2+t.random.Uint32N(3), left); left-seats != 1 {
				commands, left = append(commands, t.orderOf(seats, event)), left-seats
			}
		}
	}

	t.random.Shuffle(len(commands), func(a, b int) { commands[a], commands[b] = commands[b], commands[a] })
	return commands
}

func (t *theatre) orderOf(seats uint32, events ...dems.EventKey) dems.Command {
	name := fmt.Sprint("regular-", t.random.IntN(regulars))
	if t.random.IntN(5) > 0 {
		t.customers++
		name = fmt.Sprintf("%08d", t.customers)
	}

	var items []dems.Item
	for _, event := range events {
		items = append(items, dems.Item{Event: event, Seats: seats, Apart: true})
	}
	return dems.Command{
		Op: dems.PutOrder, By: webshop, Customer: dems.UserID{City: toronto, Role: dems.Customer, Name: name},
		Party: dems.Party{OrderID: rand.Text()[:12]}, Items: &items,
	}
}

// admit lets most guests of a season in.
func (t *theatre) admit(ctx context.Context, s season) error {
	var commands []dems.Command
	for i, ticket := range s.tickets {
		if i%unusedShare != 0 {
			commands = append(commands, dems.Command{Op: dems.CheckIn, By: door, Event: ticket.Event, Code: ticket.Code})
		}
	}
	return t.send(ctx, commands, dems.OK, nil)
}

// archive archives the events of a year, and removes its hall.
func (t *theatre) archive(ctx context.Context, year int, s season) error {
	var commands []dems.Command
	for _, event := range s.events {
		commands = append(commands, dems.Command{Op: dems.RemoveEvent, By: manager, Event: event, Bookings: dems.Archive})
	}
	hall := &dems.Plan{ID: dems.PlanID(fmt.Sprint("TOR:hall-", year))}
	commands = append(commands, dems.Command{Op: dems.RemovePlan, By: manager, Plan: hall})

	for one := range slices.Chunk(commands, 1) { // as demsctl sends them
		now := t.now
		if err := t.send(ctx, one, dems.OK, nil); err != nil {
			return err
		}
		t.now = now
	}
	return nil
}

// turnAway shows every ticket of an archived season at the door of an event. A ticket that still existed would be
// admitted, or be of the wrong event.
func (t *theatre) turnAway(ctx context.Context, archived season, at dems.EventKey) error {
	commands := make([]dems.Command, len(archived.tickets))
	for i, ticket := range archived.tickets {
		commands[i] = dems.Command{Op: dems.CheckIn, By: door, Event: at, Code: ticket.Code}
	}
	return t.send(ctx, commands, dems.UnknownTicket, nil)
}
