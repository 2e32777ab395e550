package rush

import (
	"cmp"
	"errors"
	"fmt"

	"dems/test/compare/internal/caller"
)

// mostFindings is how many findings an audit names.
const mostFindings = 10

// counts are the seats of an event or of a category.
type counts struct{ Booked, Held, Available int }

type event struct {
	counts
	ByCategory map[string]counts
}

// seat is a line of a guest list. A held seat has no ticket.
type seat struct {
	CustomerID, OrderID, Category string
	Ticket                        int
}

// books are what the servers have after a rush.
type books struct {
	event  event
	seats  []seat          // booked and held
	places map[string]bool // of those seats
}

func readBooks(office *caller.Conn, token string) (books, error) {
	type guests struct {
		Event    event
		Bookings []struct {
			seat
			Seats int
			Place string
		}
	}

	stored := books{places: map[string]bool{}}
	add := func(page guests) error {
		stored.event = page.Event
		for _, line := range page.Bookings {
			if line.Place != "" {
				stored.places[line.Place] = true
			}
			for range cmp.Or(line.Seats, 1) {
				stored.seats = append(stored.seats, line.seat)
			}
		}
		return nil
	}

	for _, state := range []string{"booked", "held"} {
		if err := caller.Pages(office, eventPath+"/bookings?limit=1000&state="+state, token, add); err != nil {
			return books{}, fmt.Errorf("audit: %w", err)
		}
	}
	return stored, nil
}

// findings are what an audit has found wrong.
type findings []error

func (f *findings) add(format string, args ...any) { *f = append(*f, fmt.Errorf(format, args...)) }

// audit compares what the clients were told with the rules, the guest list and the counts.
func audit(told []order, stored books) error {
	var f findings
	promised := seatsOf(told)
	f.checkRules(told, promised)
	f.checkGuestList(promised, stored.seats)
	f.checkCounts(promised, stored.event)

	if len(f) == 0 {
		return nil
	}
	return fmt.Errorf("the audit of the seats has %d findings:\n%w", len(f), errors.Join(f[:min(len(f), mostFindings)]...))
}

func seatsOf(told []order) (seats []seat) {
	for _, o := range told {
		for _, ticket := range o.tickets {
			seats = append(seats, seat{o.customer, o.id, o.category, ticket})
		}
		if o.isHeld() {
			for range o.seats {
				seats = append(seats, seat{o.customer, o.id, o.category, 0})
			}
		}
	}
	return seats
}

// checkRules finds seats that should have been refused, and refusals without a cause. No seat becomes free during a
// rush, so the cause of a refusal is still there at the end.
func (f *findings) checkRules(told []order, promised []seat) {
	ofCategory := map[string]int{}
	ofCustomer := map[string]int{}
	issued := map[int]bool{}
	for _, s := range promised {
		ofCategory[s.Category]++
		if ofCategory[s.Category] == capacities[s.Category]+1 {
			f.add("%s is oversold", s.Category)
		}

		ofCustomer[s.CustomerID]++
		if ofCustomer[s.CustomerID] == seatsPerCustomer+1 {
			f.add("%s has more than %d seats", s.CustomerID, seatsPerCustomer)
		}
		if s.Ticket != 0 && issued[s.Ticket] {
			f.add("ticket %d was issued twice", s.Ticket)
		}
		issued[s.Ticket] = true
	}

	for _, o := range told {
		hadRoom := o.refusal == eventFull && ofCategory[o.category]+o.seats <= capacities[o.category]
		wasAllowed := o.refusal == tooManySeats && ofCustomer[o.customer]+o.seats <= seatsPerCustomer
		if hadRoom || wasAllowed {
			f.add("order %s of %s was refused with %s without a cause", o.id, o.customer, o.refusal)
		}
	}
}

func (f *findings) checkGuestList(promised, listed []seat) {
	balance := map[seat]int{}
	for _, s := range promised {
		balance[s]++
	}
	for _, s := range listed {
		balance[s]--
	}

	for s, missing := range balance {
		if missing > 0 {
			f.add("the guest list lacks %+v", s)
		} else if missing < 0 {
			f.add("no client was told of %+v", s)
		}
	}
}

func (f *findings) checkCounts(promised []seat, stored event) {
	if want := count(promised, Seats, ""); stored.counts != want {
		f.add("the event counts %+v, the clients %+v", stored.counts, want)
	}
	for _, category := range categories {
		if want := count(promised, capacities[category], category); stored.ByCategory[category] != want {
			f.add("%s counts %+v, the clients %+v", category, stored.ByCategory[category], want)
		}
	}
}

// count counts the seats of a category, or of all if it is empty.
func count(seats []seat, capacity int, category string) (c counts) {
	for _, s := range seats {
		switch {
		case category != "" && s.Category != category:
		case s.Ticket == 0:
			c.Held++
		default:
			c.Booked++
		}
	}
	c.Available = capacity - c.Booked - c.Held
	return c
}
