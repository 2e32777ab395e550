package traffic

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"dems"
	"dems/drill/history"
)

// officeMix is a hundred operations that the clients of a group with a box office choose from.
var officeMix = slices.Concat(
	slices.Repeat([]dems.Op{dems.BookEvent}, 17), slices.Repeat([]dems.Op{dems.CancelEvent}, 10),
	slices.Repeat([]dems.Op{dems.SwapEvent}, 6), slices.Repeat([]dems.Op{dems.AddEvent}, 9),
	slices.Repeat([]dems.Op{dems.RemoveEvent}, 3), slices.Repeat([]dems.Op{dems.GetBookingSchedule}, 8),
	slices.Repeat([]dems.Op{dems.GetEvent}, 3), slices.Repeat([]dems.Op{dems.ListEventAvailability}, 2),
	slices.Repeat([]dems.Op{dems.HoldSeat}, 14), slices.Repeat([]dems.Op{dems.ReleaseHold}, 4),
	slices.Repeat([]dems.Op{dems.JoinWaitlist}, 18), slices.Repeat([]dems.Op{dems.LeaveWaitlist}, 3),
	slices.Repeat([]dems.Op{dems.ListWaitlist}, 3),
)

// holdSeconds are the lengths of holds. Most expire while their group is still in use.
var holdSeconds = []uint32{1, 1, 2, 30}

// windows are sales windows. None opens or closes while a drill runs, which the model of the rules needs.
var windows = []dems.Details{
	{}, {}, {Opens: yearBegins(1990), Closes: yearBegins(9000)}, {Closes: yearBegins(1990)}, {Opens: yearBegins(9000)},
}

// office remembers the revisions, holds and waiting-list entries that a group's clients have seen, so that later
// commands can refer to them. It is safe for concurrent use.
type office struct {
	mu        sync.Mutex
	revisions map[dems.EventKey]uint64
	hold      dems.Hold // the last hold seen; like wait, it may no longer exist
	wait      dems.Wait
}

func newOffice() *office { return &office{revisions: make(map[dems.EventKey]uint64)} }

// furnish gives the event that c creates a title, and so few seats that a waiting list forms. Half of the events offer
// a freed seat instead of booking it.
func furnish(c *dems.Command, random *rand.Rand) {
	c.Capacity = 1 + random.Uint32N(2)
	c.Patch = dems.NewPatch(dems.Details{Title: `Café "Zoë"; 東京`, OfferSeconds: random.Uint32N(2)})
}

func (o *office) learn(k *task) {
	if k.Outcome != history.Answered {
		return
	}

	o.mu.Lock()
	defer o.mu.Unlock()

	if event := k.Result.Event; event.Revision != 0 {
		o.revisions[event.Key] = event.Revision
	}
	if len(k.Result.Holds) > 0 {
		o.hold = k.Result.Holds[0]
	}
	if len(k.Result.Waits) > 0 {
		o.wait = k.Result.Waits[0]
	}
}

// favour returns event or, half of the time, the event of the last waiting-list entry seen. This makes waiting lists
// grow, and frees seats for them.
func (o *office) favour(event dems.EventKey, random *rand.Rand) dems.EventKey {
	o.mu.Lock()
	defer o.mu.Unlock()

	if random.IntN(2) == 0 {
		return cmp.Or(o.wait.Event, event)
	}
	return event
}

// vary adds the parameters of the box office to a command, or aims it at a known hold or waiting-list entry.
func (o *office) vary(c *dems.Command, random *rand.Rand) {
	o.mu.Lock()
	defer o.mu.Unlock()

	switch c.Op {
	case dems.AddEvent:
		c.Capacity = min(c.Capacity, 1+random.Uint32N(maxSeats))
		c.Patch, c.If = anyPatch(random), o.anyConditionLocked(c, random)
		if c.Patch != nil && (c.If.Exists || c.If.Revision != 0) && random.IntN(2) == 0 {
			c.Capacity = 0
		}
	case dems.RemoveEvent:
		c.If.Revision = o.anyConditionLocked(c, random).Revision
	case dems.HoldSeat:
		c.Seconds = holdSeconds[random.IntN(len(holdSeconds))]
	case dems.ListWaitlist:
		c.Limit = dems.DefaultPage
	case dems.BookEvent:
		aim(c, o.hold.Customer, o.hold.Event, random.IntN(6) == 0)
	case dems.ReleaseHold:
		aim(c, o.hold.Customer, o.hold.Event, random.IntN(3) > 0)
	case dems.LeaveWaitlist:
		aim(c, o.wait.Customer, o.wait.Event, random.IntN(2) == 0)
	}
}

// aim turns c into a request by customer for event, if isWanted is true and customer is set.
func aim(c *dems.Command, customer dems.UserID, event dems.EventKey, isWanted bool) {
	if isWanted && customer != (dems.UserID{}) {
		c.By = customer
		c.Customer = customer
		c.Event = event
	}
}

// anyConditionLocked returns a precondition, or none. It names only revisions that answers have shown.
func (o *office) anyConditionLocked(c *dems.Command, random *rand.Rand) dems.Precondition {
	switch random.IntN(8) {
	case 0:
		return dems.Precondition{Absent: true}
	case 1:
		return dems.Precondition{Exists: true}
	case 2, 3:
		return dems.Precondition{Revision: o.revisions[c.Event]}
	}
	return dems.Precondition{}
}

// anyPatch returns a patch that sets or clears some details, or nil.
func anyPatch(random *rand.Rand) *dems.Patch {
	text := fmt.Sprintf("=%d+<b>", random.IntN(100))
	switch random.IntN(6) {
	case 0:
		return dems.NewPatch(dems.Details{Title: text, Description: text + "\nfor all"}, dems.ParamVenue)
	case 1:
		start := dems.NewTimeOfDay(random.IntN(24), random.IntN(60))
		return dems.NewPatch(dems.Details{Venue: text, StartTime: start}, dems.ParamTitle, dems.ParamEndTime)
	case 2:
		return dems.NewPatch(dems.Details{OfferSeconds: random.Uint32N(3)}, dems.ParamOfferSeconds)
	case 3:
		return dems.NewPatch(windows[random.IntN(len(windows))], dems.ParamOpens, dems.ParamCloses)
	}
	return nil
}
