package traffic

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"dems"
	"dems/drill/history"
)

// group is a set of events and customers. Its operations don't affect other groups, so its history is checked separately.
type group struct {
	number     int
	events     []dems.EventKey
	customers  []dems.UserID
	operations int                          // how many to run after the events have been created
	unique     *unique                      // nil: the group is contended
	office     *office                      // nil: the group has no details, holds and waiting lists
	programme  *programme                   // nil: the group has no custom IDs
	shop       *shop                        // nil: the group has no parties, categories, orders and doors
	plans      []*dems.Plan                 // of its events
	opened     atomic.Bool                  // at least one of its events has been created
	recent     atomic.Pointer[dems.Command] // the last booking of a contended group; it may be gone again

	// mu guards lost and last while clients run. After the group's final reads, conclude uses last and concluded without it.
	mu        sync.Mutex
	lost      []*task                      // operations of unknown outcome that no client is retrying
	last      map[dems.Command]dems.Result // the results of the final reads
	concluded bool                         // conclude has checked the final state
}

func (g *group) String() string { return fmt.Sprintf("group %d", g.number) }

// opening returns the command that creates event.
func (g *group) opening(event dems.EventKey, random *rand.Rand) dems.Command {
	capacity := uint32(uniqueSeats)
	if g.unique == nil {
		capacity = 1 + random.Uint32N(maxSeats)
	}

	command := dems.Command{Op: dems.AddEvent, By: anyManager(event.ID.City, random), Event: event, Capacity: capacity}
	if g.office != nil {
		furnish(&command, random)
	}
	if g.programme != nil {
		g.programme.reschedule(&command, random)
	}
	if g.shop != nil {
		g.shop.furnish(&command, random)
	}
	return command
}

func (g *group) choose(number int, random *rand.Rand) dems.Command {
	if g.unique != nil {
		return g.chooseUnique(number, random)
	}
	return g.chooseContended(random)
}

// learn remembers the result of k, the group's operation with the given number, for later commands and checks.
func (g *group) learn(number int, k *task) {
	if g.office != nil {
		g.office.learn(k)
	}
	if g.shop != nil {
		g.shop.learn(k)
	}

	booked := k.Command.Op == dems.BookEvent || k.Command.Op == dems.SwapEvent
	switch {
	case g.unique != nil && booked:
		g.unique.booked[bookingOf(number)] = k
	case g.unique == nil && booked && k.Outcome == history.Answered && k.Result.Code == dems.OK:
		g.recent.Store(&k.Command)
	}
}

// cut returns a result without the events of other groups.
func (g *group) cut(result dems.Result) dems.Result {
	result.Events = ofGroup(g, result.Events, func(v dems.EventView) dems.EventKey { return v.Key })
	result.Bookings = ofGroup(g, result.Bookings, func(k dems.EventKey) dems.EventKey { return k })
	result.Holds = ofGroup(g, result.Holds, func(h dems.Hold) dems.EventKey { return h.Event })
	result.Waits = ofGroup(g, result.Waits, func(w dems.Wait) dems.EventKey { return w.Event })
	if result.Customer != (dems.UserID{}) { // a schedule
		result.Tickets = ofGroup(g, result.Tickets, func(t dems.Ticket) dems.EventKey { return t.Event })
	}
	result.Captions = ofGroup(g, result.Captions, func(c dems.EventCaption) dems.EventKey { return c.Event })
	return result
}

// ofGroup returns a new list of the elements that are about the events of a group.
func ofGroup[T any](g *group, list []T, event func(T) dems.EventKey) []T {
	return slices.DeleteFunc(slices.Clone(list), func(one T) bool { return !slices.Contains(g.events, event(one)) })
}

// leave stores k, whose outcome is unknown and whose client has stopped retrying, so that it can be settled later.
func (g *group) leave(k *task) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lost = append(g.lost, k)
}

// take removes and returns the operations that leave has stored.
func (g *group) take() []*task {
	g.mu.Lock()
	defer g.mu.Unlock()
	taken := g.lost
	g.lost = nil
	return taken
}

func (g *group) unsettled() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.lost)
}

func readEvent(event dems.EventKey) dems.Command {
	return dems.Command{Op: dems.GetEvent, By: manager(event.ID.City, 1), Event: event}
}

func readSchedule(customer dems.UserID) dems.Command {
	return dems.Command{Op: dems.GetBookingSchedule, By: customer, Customer: customer}
}

// lastReads returns the reads that are still needed to know the group's final state.
func (g *group) lastReads() []dems.Command {
	var reads []dems.Command
	for _, event := range g.events {
		reads = append(reads, readEvent(event))
	}
	for _, customer := range g.customers {
		reads = append(reads, readSchedule(customer))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(reads, func(read dems.Command) bool { _, made := g.last[read]; return made })
}

// keep stores the result of k, which has performed read, as part of the final state. It reports false if there was no
// response, or an unexpected error.
func (g *group) keep(read dems.Command, k *task) bool {
	gone := read.Op == dems.GetEvent && k.Result.Code == dems.EventNotFound
	if k.Outcome != history.Answered || k.Result.Code != dems.OK && !gone {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.last[read] = k.Result
	return true
}
