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
	"dems/internal/wait"
)

// listing is a door list or a list of contacts that a front end has returned. It has to be that of the state at index.
type listing struct {
	index  uint64
	query  cluster.Query
	result []byte
	shows  string // the case that it covers, if any
	at     time.Time
}

// runDoors plays doors that were offline for a while, until ctx ends.
func (o *office) runDoors(ctx context.Context) {
	random := o.stream(doorStream)
	for round := 0; wait.For(ctx, upTo(random, shopInterval)); round++ {
		s := o.stall.Load()
		if s == nil || len(s.tickets) == 0 {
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

	query := cluster.Query{Kind: cluster.DoorListQuery, Command: dems.Command{Event: event}}
	got := listing{index: reply.Sequence, query: query, result: cluster.AppendDoorList(nil, &list)}
	if slices.ContainsFunc(list.Tickets, func(t dems.DoorTicket) bool { return !t.CheckedIn.IsZero() && !t.Outside }) {
		got.shows = listedGuest
	}
	o.history.listed(got, floor)
}

// listed records got. Like any read, it must also show the writes up to floor, which were acknowledged before the request.
func (h *history) listed(got listing, floor uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	got.at = time.Now()
	h.listings = append(h.listings, got)
	got.index = max(got.index, floor)
	h.listings = append(h.listings, got)
}

// checkListings checks the lists that have to hold before the entry with the index before.
func (r *replay) checkListings(before uint64) error {
	for ; len(r.lists) > 0 && r.lists[0].index < before; r.lists = r.lists[1:] {
		got := &r.lists[0]
		if !bytes.Equal(got.result, r.machine.Query(&got.query).Result) {
			return r.errorf(got.at, "a query of kind %d got %q, which does not hold at %d", got.query.Kind, got.result, got.index)
		}
		r.traceIf(got.shows != "", got.shows)
	}
	return nil
}
