package fsm

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"dems"
	"dems/cluster"
)

// shrinking is a state at level 3 that a test fills and empties.
type shrinking struct {
	*workload
	t       *testing.T
	machine *Machine
	events  []dems.EventKey
}

const shrinkingCount = 20_000

// each applies a command for each number below a count.
func (s *shrinking) each(count int, command func(int) dems.Command) {
	var batch []dems.Command
	for i := range count {
		batch = append(batch, command(i))
		if len(batch) == cluster.MaxBatchCommands || i == count-1 {
			s.apply(s.t, s.machine, batch...)
			s.machine.Picture()
			batch = batch[:0]
		}
	}
}

func (s *shrinking) addEvents(count int, capacity uint32) {
	s.each(count, func(i int) dems.Command {
		details := dems.Details{Title: fmt.Sprint("Title ", i), Date: dayAfter(i / 50), EndDate: dayAfter(i/50 + i%9)}
		command := till{}.event(fmt.Sprint("show-", i), capacity, details)
		s.events = append(s.events, command.Event)
		return command
	})
}

func (s *shrinking) removeEvents() {
	s.each(len(s.events), func(i int) dems.Command { return till{}.removal(s.events[i].ID.Name, dems.CancelBookings) })
	s.events = nil
}

// seat returns a customer's request for an event.
func (s *shrinking) seat(op dems.Op, customer, event int) dems.Command {
	by := user("TORC:customer-" + strconv.Itoa(customer))
	return dems.Command{Op: op, Time: workloadTime(0), By: by, Customer: by, Event: s.events[event%len(s.events)]}
}

// settled returns the live memory without the history, stored results and the memory for the next batch. These
// have limits of their own.
func (s *shrinking) settled() int64 {
	for range cluster.MaxStoredBatches {
		s.apply(s.t, s.machine, dems.Command{Op: dems.ListEventAvailability, By: user(tillShop)})
	}
	s.machine.trimHistory(workloadTime(0).AddDate(1, 0, 0))
	s.machine.history.Tail = nil // it is empty
	s.machine.buffers.commands, s.machine.buffers.results, s.machine.buffers.writer = nil, nil, cluster.Codec{}

	live := liveHeap()
	runtime.KeepAlive(s)
	return live
}

func TestStateShrinksInBulk(t *testing.T) {
	const count = shrinkingCount
	book := func(s *shrinking, op dems.Op, customers int) {
		s.each(count, func(i int) dems.Command { return s.seat(op, i%customers, i/customers+i%customers) })
	}
	order := func(s *shrinking, seconds uint32) {
		s.addEvents(10, count)
		s.each(count, func(i int) dems.Command {
			return sale(i, seconds, dems.Item{Event: s.events[i%10], Seats: 1}, dems.Item{Event: s.events[(i+1)%10], Seats: 2})
		})
	}

	for name, test := range map[string]struct {
		fill, empty func(*shrinking)
		most        int64 // bytes for each of count
	}{
		"bookings are cancelled": {
			func(s *shrinking) { s.addEvents(100, count); book(s, dems.BookEvent, count/100) },
			func(s *shrinking) { book(s, dems.CancelEvent, count/100) }, 45,
		},
		"customers leave": {
			func(s *shrinking) { s.addEvents(10, count); book(s, dems.BookEvent, count) },
			func(s *shrinking) { book(s, dems.CancelEvent, count) }, 250,
		},
		"waiting lists go with their events": {
			func(s *shrinking) {
				s.addEvents(10, 1)
				s.each(10, func(i int) dems.Command { return s.seat(dems.BookEvent, count+i, i) })
				book(s, dems.JoinWaitlist, count)
			},
			(*shrinking).removeEvents, 400,
		},
		"events are removed":               {func(s *shrinking) { s.addEvents(count, 5) }, (*shrinking).removeEvents, 1200},
		"orders go with their events":      {func(s *shrinking) { order(s, 0) }, (*shrinking).removeEvents, 500},
		"held orders go with their events": {func(s *shrinking) { order(s, 600) }, (*shrinking).removeEvents, 1200},
		"keys of one user expire":          {func(s *shrinking) { s.addKeys(1) }, (*shrinking).expireKeys, 100},
		"keys of many users expire":        {func(s *shrinking) { s.addKeys(count) }, (*shrinking).expireKeys, 600},
	} {
		t.Run(name, func(t *testing.T) {
			s := &shrinking{workload: newWorkload(false), t: t, machine: New(dems.DefaultCities())}
			s.level3 = true
			s.open(t, s.machine, 0)
			before := s.settled()

			test.fill(s)
			full := s.settled() - before
			test.empty(s)
			left := s.settled() - before

			t.Logf("%d bytes each; %d bytes are left", full/count, left)
			if full < 20*count || full > test.most*count || left > 128<<10 {
				t.Error("that is too much, or nothing was stored")
			}
		})
	}
}

// addKeys stores the keys of refused bookings by some users.
func (s *shrinking) addKeys(users int) {
	s.events = []dems.EventKey{till{}.event("none", 1, dems.Details{}).Event}
	s.each(shrinkingCount, func(i int) dems.Command {
		command := s.seat(dems.BookEvent, i%users, 0)
		command.Key = strconv.Itoa(i)
		return command
	})
}

func (s *shrinking) expireKeys() {
	later := dems.Command{Op: dems.ListEventAvailability, By: user(tillShop), Time: workloadTime(0).Add(2 * dems.KeyLifetime)}
	for s.machine.keys.count > 0 {
		s.apply(s.t, s.machine, later)
	}
}
