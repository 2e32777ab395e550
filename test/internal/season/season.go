// Package season makes the sales of a real year: events in a hall, orders of two to four places, mostly new customers,
// and check-ins. Tests of size stream them to a cluster, or restore them from a backup (backup.go).
package season

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"time"

	"dems"
)

const (
	// Days is the length of the year.
	Days = 365

	rows, placesInRow = 25, 40
	// soldOfEvent is about how many of an event's thousand places are sold.
	soldOfEvent = 900
	// One order in returning is of a customer who has bought before, and one ticket in absent is not used.
	returning, absent = 5, 10
)

var (
	// City has all events and customers.
	City = dems.City{'T', 'O', 'R'}
	// Manager gives all commands.
	Manager = dems.UserID{City: City, Role: dems.Manager, Number: 1}
)

// Year is the sales of a new cluster, one day after the other.
type Year struct {
	Tickets int       // that it sells, or up to three more
	Begins  time.Time // its first day

	random                  *rand.Rand
	sold, events, customers int
}

// New returns a year that has just ended.
func New(tickets int) *Year {
	begins := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -Days)
	return &Year{Tickets: tickets, Begins: begins, random: rand.New(rand.NewPCG(1, 1))}
}

// Sold returns the number of tickets so far.
func (y *Year) Sold() int { return y.sold }

// Noon returns the middle of a day.
func (y *Year) Noon(day int) time.Time { return y.Begins.AddDate(0, 0, day).Add(12 * time.Hour) }

// Event returns the key of an event. They are numbered from 0.
func Event(number int) dems.EventKey {
	return dems.KeyOf("seminar", dems.EventID{City: City, Name: fmt.Sprint("performance-", number)})
}

// Customer returns the ID of a customer. They are numbered from 0.
func Customer(number int) dems.UserID {
	return dems.UserID{City: City, Role: dems.Customer, Name: fmt.Sprintf("cus_%014x", uint64(number)*0x9e3779b97f4a7c15>>8)}
}

// Day yields the commands of a day, each with its user, time and idempotency key. Days have to come in order, from 0.
func (y *Year) Day(day int) iter.Seq[dems.Command] {
	return func(yield func(dems.Command) bool) {
		var commands []dems.Command
		if day == 0 {
			commands = append(commands, dems.Command{Op: dems.PutPlan, Plan: hall()})
		}
		for y.sold < y.Tickets*(day+1)/Days {
			commands = y.appendEvent(commands, day)
		}

		for _, command := range commands {
			command.By, command.Time = Manager, y.Noon(day)
			command.Key = fmt.Sprintf("%016x%016x", y.random.Uint64(), y.random.Uint64())
			if !yield(command) {
				return
			}
		}
	}
}

func hall() *dems.Plan {
	plan := &dems.Plan{ID: "TOR:main"}
	for row := range rows {
		line := dems.PlanRow{Section: "Stalls", Row: string(rune('A' + row)), Category: "stalls", Places: fmt.Sprint("1-", placesInRow)}
		plan.Rows = append(plan.Rows, line)
	}
	return plan
}

// appendEvent appends an event with its orders and check-ins.
func (y *Year) appendEvent(commands []dems.Command, day int) []dems.Command {
	event, first := Event(y.events), y.sold+1
	date, _ := dems.ParseDate(y.Noon(day).Format(time.DateOnly))
	details := dems.Details{
		Title: fmt.Sprint("A Midsummer Night's Dream, evening ", y.events), Venue: "Harbour Hall", Date: date,
		StartTime: dems.NewTimeOfDay(19, 30), Plan: "TOR:main", SeatsPerCustomer: dems.MaxSeats,
	}
	commands = append(commands, dems.Command{Op: dems.AddEvent, Event: event, Patch: dems.NewPatch(details)})
	y.events++

	for y.sold < min(first+soldOfEvent-1, y.Tickets) {
		customer := y.customers
		if customer > 0 && y.random.IntN(returning) == 0 {
			customer = y.random.IntN(y.customers)
		} else {
			y.customers++
		}

		seats := 2 + y.random.IntN(3)
		order := dems.Command{Op: dems.PutOrder, Customer: Customer(customer)}
		order.OrderID = fmt.Sprintf("ord_%016x", y.random.Uint64())
		order.Items = &[]dems.Item{{Event: event, Category: "stalls", Seats: uint32(seats)}}
		commands, y.sold = append(commands, order), y.sold+seats
	}

	for ticket := first; ticket <= y.sold; ticket++ {
		if y.random.IntN(absent) != 0 {
			scan := dems.Command{Op: dems.CheckIn, Event: event}
			scan.Ticket = uint64(ticket)
			commands = append(commands, scan)
		}
	}
	return commands
}
