package simulation

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/wait"
)

// listing is a door list that a front end has returned. It has to be the list of the state at index.
type listing struct {
	index uint64
	event dems.EventKey
	list  cluster.DoorList
	at    time.Time
}

// runDoors plays doors that were offline for a while, until ctx ends.
func (o *office) runDoors(ctx context.Context) {
	random := o.stream(doorStream)
	for round := 0; wait.For(ctx, upTo(random, shopInterval)); round++ {
		s := o.stall.Load()
		if s == nil || len(s.tickets) == 0 || !o.history.has(feature.OfflineDoors) {
			continue
		}

		ticket := pick(random, s.tickets)
		core, skew := o.frontEnd(random)
		o.sendAtOnce(ctx, core, skew, fmt.Sprint("door-", round), lateScans(ticket, random))
		o.readDoorList(ctx, random, ticket.Event)
	}
}

// lateScans returns the uploads of two doors that have both admitted ticket, and have then checked it out or undone the
// check-in. Only the door whose check-in counts may change it.
func lateScans(ticket dems.Ticket, random *rand.Rand) (commands []dems.Command) {
	first, second := time.Now().Add(-time.Hour).Truncate(time.Second), time.Now().Add(-time.Minute).Truncate(time.Second)
	add := func(op dems.Op, scannedAt time.Time) {
		c := dems.Command{Op: op, By: anyDoor(ticket.Event, random), Event: ticket.Event, Code: ticket.Code, ScannedAt: scannedAt}
		if op == dems.UndoCheckIn {
			c.Code, c.Ticket = dems.TicketCode{}, ticket.Number
		}
		commands = append(commands, c)
	}

	taken := pick(random, []dems.Op{dems.CheckOut, dems.UndoCheckIn})
	add(dems.CheckIn, first)
	add(dems.CheckIn, second)
	add(taken, second)
	if random.IntN(2) == 0 {
		add(taken, first)
	}
	return commands
}

// readDoorList reads the list of event from any front end, and records it.
func (o *office) readDoorList(ctx context.Context, random *rand.Rand, event dems.EventKey) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	core, _ := o.frontEnd(random)
	floor := o.history.acknowledged()
	list, reply, err := core.DoorList(ctx, event)
	if err != nil {
		return
	}

	h := o.history
	h.mu.Lock()
	defer h.mu.Unlock()
	// Like any read, the list must show every write that was acknowledged before it was requested.
	for _, index := range []uint64{reply.Sequence, max(reply.Sequence, floor)} {
		h.listings = append(h.listings, listing{index: index, event: event, list: list, at: time.Now()})
	}
}

// checkDoorLists checks the lists that have to hold before the entry with the index before.
func (r *replay) checkDoorLists(before uint64) error {
	for ; len(r.lists) > 0 && r.lists[0].index < before; r.lists = r.lists[1:] {
		got := &r.lists[0]
		expected := r.machine.Query(&cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: got.event}})
		if !bytes.Equal(cluster.AppendDoorList(nil, &got.list), expected.Result) {
			return r.errorf(got.at, "a door got the list %+v of %s, which does not hold at %d", got.list, got.event, got.index)
		}

		isInside := func(t dems.DoorTicket) bool { return !t.CheckedIn.IsZero() && !t.Outside }
		r.traceIf(slices.ContainsFunc(got.list.Tickets, isInside), listedGuest)
	}
	return nil
}
