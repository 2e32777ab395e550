package importer

import (
	"fmt"
	"hash/maphash"

	"dems"
)

// Audit finds the bookings of an export that were made under other rules, and that import would refuse today.
type Audit struct {
	monthlyLimit *int

	rules  map[dems.EventKey]rules // of the events that have bookings
	event  dems.EventKey           // of the last booking
	seats  map[uint64]holding      // what each customer has at event, by the customer's hash to save memory
	seed   maphash.Seed
	abroad map[customerMonth]int

	losses [lossCount]loss
}

// holding is what one customer has booked at one event.
type holding struct {
	seats      uint16
	hasBooking bool // without an order
}

// The causes for which import rejects an exported booking.
const (
	lacksCategory = iota
	hasTooManySeats
	isLargeOrder
	isOverLimit
	isSecondBooking
	lossCount
)

var lossAdvice = [lossCount]string{
	"have no category, but their events now have categories: add one to each row, or import the events without " +
		"their categories first",
	"have more seats than their events' seatsPerCustomer: import the events with --set seatsPerCustomer=100 first",
	"are in orders with more seats than their events' seatsPerCustomer: import them with --over-limit",
	"exceed the monthly limit: ask an operator to raise it for the import",
	"were transferred to customers who have other seats for the event that are not in an order: give each of " +
		"these rows an orderID",
}

// loss counts the rows that import would reject for one cause.
type loss struct {
	rows  int
	first guest
}

// NewAudit returns an audit under the settings of a cluster.
func NewAudit(settings dems.Settings) *Audit {
	return &Audit{
		monthlyLimit: settings.MonthlyLimit, rules: make(map[dems.EventKey]rules), seed: maphash.MakeSeed(),
		abroad: make(map[customerMonth]int),
	}
}

// Add takes the next line of an export.
func (a *Audit) Add(line *dems.ExportLine) {
	key := line.Event.Key
	if line.Kind == dems.ExportEvent && line.Event.Booked > 0 {
		a.rules[key] = rulesOf(key.ID, new(line.Event.Body().Details))
	}

	r, known := a.rules[key]
	if line.Kind != dems.ExportBooking || !known {
		return
	}
	if key != a.event {
		a.event, a.seats = key, make(map[uint64]holding)
	}

	customer := maphash.Comparable(a.seed, line.Customer)
	month, had := customerMonth{line.Customer, r.month}, a.seats[customer]
	isCounted := a.monthlyLimit != nil && key.IsForeign(line.Customer) && had.seats == 0

	var lost *loss
	switch _, sold := r.quota(line.Category); {
	case !sold && line.Places == "":
		lost = &a.losses[lacksCategory]
	case int(had.seats)+int(line.Count()) > r.perCustomer:
		lost = &a.losses[hasTooManySeats]
		if line.OrderID != "" {
			lost = &a.losses[isLargeOrder]
		}
	case had.hasBooking && line.OrderID == "":
		lost = &a.losses[isSecondBooking]
	case isCounted && a.abroad[month] >= *a.monthlyLimit:
		lost = &a.losses[isOverLimit]
	default:
		a.seats[customer] = holding{had.seats + uint16(line.Count()), had.hasBooking || line.OrderID == ""}
		if isCounted {
			a.abroad[month]++
		}
		return
	}

	lost.rows++
	if lost.rows == 1 {
		lost.first = guest{key, line.Customer}
	}
}

// Warnings say which rows import would reject, and how to bring them in.
func (a *Audit) Warnings() (warnings []string) {
	for cause, lost := range a.losses {
		if lost.rows > 0 {
			warnings = append(warnings, fmt.Sprintf("import will reject %d of these rows and the rest of their "+
				"orders, starting with that of %s for %s. They %s", lost.rows, lost.first.customer, lost.first.event, lossAdvice[cause]))
		}
	}
	return warnings
}
