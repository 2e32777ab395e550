package doorlist

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dems"
)

// hall is the true state of an event's tickets.
type hall struct {
	version uint64
	tickets map[uint64]dems.DoorTicket
}

// change sells, refunds, checks in or undoes one of a few tickets, so that tickets often change back.
func (h *hall) change(random *rand.Rand) {
	h.version++
	number := 1 + random.Uint64N(12)
	switch random.IntN(3) {
	case 0:
		delete(h.tickets, number)
	case 1:
		h.tickets[number] = dems.DoorTicket{Number: number}
	default:
		h.tickets[number] = dems.DoorTicket{Number: number, CheckedIn: time.UnixMilli(int64(h.version)).UTC()}
	}
}

func (h *hall) sorted() []dems.DoorTicket {
	return slices.SortedFunc(maps.Values(h.tickets), func(a, b dems.DoorTicket) int { return cmp.Compare(a.Number, b.Number) })
}

// play lets three door scanners make 500 requests for updates to random front ends. It returns how many updates were
// exact, and how many had a wrong checksum. It fails if a scanner accepts a list that differs from the true one.
func play(t *testing.T, seed uint64, frontEnds int) (exact, rejected int) {
	random, h := rand.New(rand.NewPCG(seed, 0)), &hall{version: 1, tickets: map[uint64]dems.DoorTicket{}}
	lists, doors := make([]*List, frontEnds), make([]dems.DoorList, 3)

	for range 500 {
		for range random.IntN(4) {
			h.change(random)
		}
		list, door := &lists[random.IntN(frontEnds)], &doors[random.IntN(len(doors))]
		*list = (*list).Next(h.version, h.sorted())

		update, isUpdate := (*list).Since(door.Version)
		next, fits := door.Apply(&update)
		switch {
		case isUpdate && fits:
			exact++
		case isUpdate:
			rejected++
			fallthrough
		default:
			next, fits = door.Apply(new((*list).Complete()))
		}
		if !fits || !slices.Equal(next.Tickets, h.sorted()) {
			t.Fatalf("seed %d: at version %d, a door has %+v, want %+v", seed, h.version, next.Tickets, h.sorted())
		}
		*door = next
	}
	return exact, rejected
}

// Nearly all of the 500 requests get an update. A scanner's first request needs the complete list.
func TestUpdatesOfOneFrontEndAreExact(t *testing.T) {
	for seed := range uint64(10) {
		if exact, rejected := play(t, seed, 1); exact < 490 || rejected > 0 {
			t.Errorf("seed %d: %d updates were exact, and %d were rejected", seed, exact, rejected)
		}
	}
}

// With two front ends, a ticket can change and change back without one of them noticing. Some updates are then wrong,
// but at least four in five must still be exact.
func TestChecksumFindsWhatAnotherFrontEndMissed(t *testing.T) {
	for seed := range uint64(10) {
		if exact, rejected := play(t, seed, 2); exact < 400 || rejected == 0 {
			t.Errorf("seed %d: %d updates were exact, and %d were rejected", seed, exact, rejected)
		}
	}
}

// numbered returns the tickets with the numbers in the range [from, until).
func numbered(from, until uint64) (tickets []dems.DoorTicket) {
	for number := from; number < until; number++ {
		tickets = append(tickets, dems.DoorTicket{Number: number})
	}
	return tickets
}

func TestUpdateHasOnlyWhatChanged(t *testing.T) {
	// Version 5 has the tickets 1 to 99. Version 6 removes ticket 1, and version 7 removes 2 and adds 100.
	list := (*List)(nil).Next(5, numbered(1, 100)).Next(6, numbered(2, 100)).Next(7, numbered(3, 101))
	update, _ := list.Since(6)
	if !slices.Equal(update.Tickets, numbered(100, 101)) || !slices.Equal(update.Removed, []uint64{2}) {
		t.Errorf("the update is %+v, want ticket 100 and the removal of 2", update)
	}
}

func TestSomeVersionsGetNoUpdate(t *testing.T) {
	tickets := numbered(1, 2000)           // more than minRemovals
	first := (*List)(nil).Next(5, tickets) // version 5
	for name, c := range map[string]struct {
		list  *List
		since uint64
	}{
		"before the first list": {list: first, since: 4},
		"in the future":         {list: first, since: 6},
		"before a rollback":     {list: first.Next(9, tickets).Next(7, tickets), since: 5}, // from version 9 back to 7
		"before many removals":  {list: first.Next(6, nil), since: 5},
	} {
		if update, exists := c.list.Since(c.since); exists {
			t.Errorf("a version %s gets the update %+v", name, update)
		}
	}
}
