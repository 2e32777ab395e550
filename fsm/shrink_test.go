package fsm

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"dems"
	"dems/cluster"
)

// memoryTest is a state at level 3 that a test fills and empties.
type memoryTest struct {
	*workload
	t       *testing.T
	machine *Machine
	events  []dems.EventKey
}

const memoryTestRecords = 20_000

// each applies command(i) for each i below count.
func (s *memoryTest) each(count int, command func(int) dems.Command) {
	var batch []dems.Command
	for i := range count {
		batch = append(batch, command(i))
		if len(batch) == cluster.MaxBatchCommands || i == count-1 {
			s.apply(s.t, s.machine, batch...)
			s.machine.Picture() // a node takes pictures too, and the copies that they cause must be freed
			batch = batch[:0]
		}
	}
}

func (s *memoryTest) addEvents(count int, capacity uint32) {
	s.each(count, func(i int) dems.Command {
		// 50 events start on each day, and last up to nine days.
		details := dems.Details{Title: fmt.Sprint("Title ", i), Date: dayAfter(i / 50), EndDate: dayAfter(i/50 + i%9)}
		command := scenario{}.event(fmt.Sprint("show-", i), capacity, details)
		s.events = append(s.events, command.Event)
		return command
	})
}

func (s *memoryTest) removeEvents() {
	s.each(len(s.events), func(i int) dems.Command { return scenario{}.removal(s.events[i].ID.Name, dems.CancelBookings) })
	s.events = nil
}

// seat returns a customer's request for an event.
func (s *memoryTest) seat(op dems.Op, customer, event int) dems.Command {
	by := user("TORC:customer-" + strconv.Itoa(customer))
	return dems.Command{Op: op, Time: workloadTime(0), By: by, Customer: by, Event: s.events[event%len(s.events)]}
}

// settled returns the live memory without the history, stored results and the memory for the next batch. These
// have limits of their own.
func (s *memoryTest) settled() int64 {
	for range cluster.MaxStoredBatches { // replaces the stored results by tiny ones
		s.apply(s.t, s.machine, dems.Command{Op: dems.ListEventAvailability, By: user(testShop)})
	}
	s.machine.trimHistory(workloadTime(0).AddDate(1, 0, 0))
	s.machine.history.Tail = nil // it is empty
	s.machine.buffers.commands = nil
	s.machine.buffers.results = nil
	s.machine.buffers.writer = cluster.Codec{}

	live := liveHeap()
	runtime.KeepAlive(s)
	return live
}

// TestStateShrinksInBulk checks that each kind of record stays within its memory budget, and that removing the records
// frees the memory. The budgets are not limits of the product. Each is a round number above the measured size, so that
// the test notices if a record grows much. Run it with -v to see the current sizes.
func TestStateShrinksInBulk(t *testing.T) {
	const count = memoryTestRecords
	// book sends count requests, each for a different pair of customer and event.
	book := func(s *memoryTest, op dems.Op, customers int) {
		s.each(count, func(i int) dems.Command { return s.seat(op, i%customers, i/customers+i%customers) })
	}
	order := func(s *memoryTest, holdSeconds uint32) {
		s.addEvents(10, count)
		s.each(count, func(i int) dems.Command {
			return sale(i, holdSeconds, dems.Item{Event: s.events[i%10], Seats: 1}, dems.Item{Event: s.events[(i+1)%10], Seats: 2})
		})
	}

	for name, test := range map[string]struct {
		fill, empty  func(*memoryTest)
		maxBytesEach int64 // the budget for one record
	}{
		"bookings are cancelled": {
			fill:         func(s *memoryTest) { s.addEvents(100, count); book(s, dems.BookEvent, count/100) },
			empty:        func(s *memoryTest) { book(s, dems.CancelEvent, count/100) },
			maxBytesEach: 45, // measured: 38
		},
		"customers leave": {
			fill:         func(s *memoryTest) { s.addEvents(10, count); book(s, dems.BookEvent, count) },
			empty:        func(s *memoryTest) { book(s, dems.CancelEvent, count) },
			maxBytesEach: 250, // measured: 182
		},
		"waiting lists go with their events": {
			fill: func(s *memoryTest) {
				s.addEvents(10, 1)
				s.each(10, func(i int) dems.Command { return s.seat(dems.BookEvent, count+i, i) })
				book(s, dems.JoinWaitlist, count)
			},
			empty:        (*memoryTest).removeEvents,
			maxBytesEach: 400, // measured: 272
		},
		"events are removed": {
			fill:         func(s *memoryTest) { s.addEvents(count, 5) },
			empty:        (*memoryTest).removeEvents,
			maxBytesEach: 1200, // measured: 997
		},
		"orders go with their events": {
			fill:         func(s *memoryTest) { order(s, bookNow) },
			empty:        (*memoryTest).removeEvents,
			maxBytesEach: 500, // measured: 380
		},
		"held orders go with their events": {
			fill:         func(s *memoryTest) { order(s, 600) },
			empty:        (*memoryTest).removeEvents,
			maxBytesEach: 1200, // measured: 832
		},
		"keys of one user expire": {
			fill:         func(s *memoryTest) { s.addKeys(1) },
			empty:        (*memoryTest).expireKeys,
			maxBytesEach: 100, // measured: 53
		},
		"keys of many users expire": {
			fill:         func(s *memoryTest) { s.addKeys(count) },
			empty:        (*memoryTest).expireKeys,
			maxBytesEach: 600, // measured: 466
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := &memoryTest{workload: newWorkload(withoutKeys), t: t, machine: New(dems.DefaultCities())}
			s.level3 = true
			s.open(t, s.machine, 0)
			before := s.settled()

			test.fill(s)
			full := s.settled() - before
			test.empty(s)
			left := s.settled() - before

			t.Logf("%d bytes each; %d bytes are left", full/count, left)
			const minBytesEach = 20        // with less, fill can't have stored its records
			const maxBytesLeft = 128 << 10 // up to 100 events of about 1000 bytes remain
			if full < minBytesEach*count || full > test.maxBytesEach*count || left > maxBytesLeft {
				t.Error("that is too much, or nothing was stored")
			}
		})
	}
}

// addKeys stores the keys of refused bookings by some users.
func (s *memoryTest) addKeys(users int) {
	s.events = []dems.EventKey{scenario{}.event("none", 1, dems.Details{}).Event}
	s.each(memoryTestRecords, func(i int) dems.Command {
		command := s.seat(dems.BookEvent, i%users, 0)
		command.Key = strconv.Itoa(i)
		return command
	})
}

func (s *memoryTest) expireKeys() {
	later := dems.Command{Op: dems.ListEventAvailability, By: user(testShop), Time: workloadTime(0).Add(2 * dems.KeyLifetime)}
	for s.machine.keys.count > 0 {
		s.apply(s.t, s.machine, later)
	}
}
