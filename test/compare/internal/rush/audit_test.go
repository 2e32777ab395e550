package rush

import (
	"fmt"
	"strings"
	"testing"
)

// sale is what the clients were told, and what the servers have.
type sale struct {
	told []order
	books
}

// soundSale returns a sale without faults. It has a booked order, a held one, and a rejection of each kind: the category
// "box" is full, and the customer TORC:0 has the maximum of 10 seats.
func soundSale() *sale {
	s := &sale{told: []order{
		{customer: "TORC:a", id: "0", category: "stalls", seats: 2, tickets: []int{1, 2}},
		{customer: "TORC:b", id: "0", category: "floor", seats: 1},
		{customer: "TORC:c", id: "0", category: "box", seats: 1, refusal: eventFull},
		{customer: "TORC:0", id: "1", category: "floor", seats: 1, refusal: tooManySeats},
	}}
	// A seat is a customer, an order ID, a category and a ticket number, which is 0 if the seat is only held.
	s.seats = []seat{{"TORC:a", "0", "stalls", 1}, {"TORC:a", "0", "stalls", 2}, {"TORC:b", "0", "floor", 0}}
	// 50 customers with 10 seats each fill the box.
	for i := range 50 {
		s.hold(fmt.Sprint("TORC:", i), "0", "box", 10)
	}

	// The counts are the booked, held and available seats. They add up to Seats, or to the category's entry in
	// capacities.
	s.event = event{counts{2, 501, 19_497}, map[string]counts{
		"box": {0, 500, 0}, "floor": {0, 1, 3499}, "balcony": {0, 0, 6000}, "stalls": {2, 0, 9998},
	}}
	return s
}

func (s *sale) hold(customer, id, category string, seats int) {
	s.told = append(s.told, order{customer: customer, id: id, category: category, seats: seats})
	for range seats {
		s.seats = append(s.seats, seat{customer, id, category, 0})
	}
}

func TestAuditPassesASoundSale(t *testing.T) {
	s := soundSale()
	if err := audit(s.told, s.books); err != nil {
		t.Error(err)
	}
}

func TestAuditFindsEachFault(t *testing.T) {
	// Each key is a part of the error that the audit must return after that change.
	for want, spoil := range map[string]func(*sale){
		"lacks {CustomerID:TORC:a":           func(s *sale) { s.seats = s.seats[1:] },
		"lacks {CustomerID:TORC:b":           func(s *sale) { s.seats[2].Category = "stalls" },
		"told of {CustomerID:TORC:b":         func(s *sale) { s.seats = append(s.seats, s.seats[2]) },
		"told of {CustomerID:TORC:z":         func(s *sale) { s.seats[0].CustomerID = "TORC:z" },
		"ticket 1 was issued twice":          func(s *sale) { s.told[0].tickets[1], s.seats[1].Ticket = 1, 1 },
		"box is oversold":                    func(s *sale) { s.hold("TORC:z", "0", "box", 1) },
		"TORC:0 has more than 10 seats":      func(s *sale) { s.hold("TORC:0", "2", "floor", 1) },
		"event_full without a cause":         func(s *sale) { s.told[2].category = "floor" },
		"too_many_seats without a cause":     func(s *sale) { s.told[3].customer = "TORC:a" },
		"the event counts {Booked:3":         func(s *sale) { s.event.Booked++ },
		"balcony counts {Booked:0 Held:1 Av": func(s *sale) { s.event.ByCategory["balcony"] = counts{0, 1, 5999} },
	} {
		s := soundSale()
		spoil(s)
		if err := audit(s.told, s.books); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
