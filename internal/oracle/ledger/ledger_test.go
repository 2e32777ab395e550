package ledger

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
)

var (
	noon    = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	toronto = dems.City{'T', 'O', 'R'}
	seminar = dems.EventKey{
		Type: dems.Seminar,
		ID:   dems.EventID{City: toronto, Slot: dems.Morning, Date: dems.Date{Year: 31, Month: 1, Day: 1}},
	}
)

func customer(number uint16) dems.UserID {
	return dems.UserID{City: toronto, Role: dems.Customer, Number: number}
}

func effect(number uint16, outcome dems.Outcome, reason dems.Reason) dems.SeatEffect {
	return dems.SeatEffect{Customer: customer(number), Event: seminar, Outcome: outcome, Reason: reason}
}

// The places of changes in the story.
const (
	created, held, joined, expired, updated, removed = 0, 1, 3, 5, 6, 7
)

// story returns changes in which a hold expires, a list is served, and the event is removed.
func story() []dems.Change {
	asks := func(op dems.Op, number uint16) dems.Command {
		return dems.Command{Op: op, Customer: customer(number), Event: seminar}
	}
	put := func(capacity uint32) dems.Command {
		return dems.Command{Op: dems.AddEvent, Event: seminar, Capacity: capacity}
	}

	changes := []dems.Change{
		{Command: put(1), Outcome: dems.Created, Revision: 1},
		{Command: asks(dems.HoldSeat, 1), Expires: noon},
		{Command: asks(dems.JoinWaitlist, 2), Position: 1},
		{Command: asks(dems.JoinWaitlist, 3), Position: 2},
		{Command: asks(dems.JoinWaitlist, 4), Position: 3},
		{Command: asks(0, 1), Timed: dems.ExpireHold, Effects: []dems.SeatEffect{
			effect(1, dems.Released, dems.ReasonExpired), effect(2, dems.Booked, dems.ReasonWaitlist),
		}},
		{Command: put(2), Outcome: dems.Updated, Revision: 2, Effects: []dems.SeatEffect{
			effect(3, dems.Booked, dems.ReasonWaitlist),
		}},
		{
			Command: dems.Command{Op: dems.RemoveEvent, Event: seminar},
			Affected: []dems.Affected{
				{Customer: customer(2), Outcome: dems.Cancelled}, {Customer: customer(3), Outcome: dems.Cancelled},
			},
			Effects: []dems.SeatEffect{effect(4, dems.Left, dems.ReasonEventRemoved)},
		},
	}
	for i := range changes {
		changes[i].ID, changes[i].Time = dems.Position{Index: uint64(i + 1)}, noon
	}
	return changes
}

// follow returns the ledger after some changes, or the first error.
func follow(changes []dems.Change) (*Ledger, error) {
	l, err := New(dems.Position{}, nil)
	for i := 0; err == nil && i < len(changes); i++ {
		err = l.Apply(&changes[i])
	}
	return l, err
}

func TestBrokenPromises(t *testing.T) {
	if l, err := follow(story()); err != nil || l.Differences(nil) != nil {
		t.Fatalf("%v, %q", err, l.Differences(nil))
	}

	for want, alter := range map[string]func(c []dems.Change){
		"comes after":             func(c []dems.Change) { c[held].ID = c[created].ID },
		"1 holds for 0 seats":     func(c []dems.Change) { c[created].Capacity = 0 },
		"1 free seats while 3":    func(c []dems.Change) { c[expired].Effects = c[expired].Effects[:1] },
		"TORC0002 is overtaken":   func(c []dems.Change) { c[expired].Effects[1].Customer = customer(3) },
		"ends 1ms early":          func(c []dems.Change) { c[expired].Time = noon.Add(-time.Millisecond) },
		"is told position 1":      func(c []dems.Change) { c[joined].Position = 1 },
		"has a second place":      func(c []dems.Change) { c[joined].Customer = customer(1) },
		"gets revision 1 after":   func(c []dems.Change) { c[updated].Revision = 1 },
		"no seat is free":         func(c []dems.Change) { c[updated].Capacity = 1 },
		"has another outcome":     func(c []dems.Change) { c[updated].Effects[0].Outcome = dems.Held },
		"not told of its removal": func(c []dems.Change) { c[removed].Effects = nil },
		"who booked earlier":      func(c []dems.Change) { slices.Reverse(c[removed].Affected) },
		"sales have not closed":   func(c []dems.Change) { c[removed].Effects[0].Reason = dems.ReasonSalesClosed },
		"limit is not reached": func(c []dems.Change) {
			c[updated].Effects[0] = effect(3, dems.Left, dems.ReasonMonthlyLimit)
		},
	} {
		changes := story()
		alter(changes)
		if _, err := follow(changes); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", want, err)
		}
	}
}

// TestExport goes on from an export at every point of the story, and compares with the exports of all points.
func TestExport(t *testing.T) {
	changes := story()
	var exports [][]dems.ExportLine
	for i := range changes {
		l, _ := follow(changes[:i+1])
		exports = append(exports, l.lines())
	}

	for i, export := range exports[:removed] {
		l, err := New(changes[i].ID, export)
		if err == nil {
			err = l.Apply(&changes[i+1])
		}
		if err != nil {
			t.Fatal(err)
		}

		for j, other := range exports {
			if differences := l.Differences(other); (differences == nil) != (j == i+1) {
				t.Errorf("after change %d, the export after %d: %q", i+1, j, differences)
			}
		}
	}

	l, _ := follow(changes[:removed])
	swapped := l.lines()
	swapped[1], swapped[2] = swapped[2], swapped[1]
	if l.Differences(swapped) == nil {
		t.Error("the order of bookings does not count")
	}
	if _, err := New(dems.Position{}, swapped[:2]); err == nil {
		t.Error("an export without some of its bookings is accepted")
	}
}
