package feed

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/testscale"
)

// model is the events as a consumer rebuilds them. It knows no booking rule.
type model map[dems.EventKey]*modelEvent

type modelEvent struct {
	capacity uint32
	revision uint64
	details  dems.Details
	seats    []dems.ExportLine // bookings, holds and waits, each in their order
}

// load fills the model from an export.
func (m model) load(lines []dems.ExportLine) {
	for _, line := range lines {
		if line.Kind != dems.ExportEvent {
			m[line.Event.Key].seats = append(m[line.Event.Key].seats, line)
			continue
		}

		details := cmp.Or(line.Event.Details, new(dems.Details))
		m[line.Event.Key] = &modelEvent{capacity: line.Event.Capacity, revision: line.Event.Revision, details: *details}
	}
}

// put replaces the customer's booking, hold or waiting-list entry for event with seat. A seat without a Kind only
// removes it.
func (m model) put(event dems.EventKey, seat dems.ExportLine) {
	e := m[event]
	if e == nil {
		return // it was removed by this change
	}

	e.seats = slices.DeleteFunc(e.seats, func(other dems.ExportLine) bool { return other.Customer == seat.Customer })
	if seat.Kind != "" {
		seat.Event.Key = event
		e.seats = append(e.seats, seat)
	}
}

// kinds says what a customer has after each outcome. Other outcomes leave nothing.
var kinds = map[dems.Outcome]dems.ExportKind{
	dems.Booked: dems.ExportBooking, dems.Swapped: dems.ExportBooking, dems.Rebooked: dems.ExportBooking,
	dems.Held: dems.ExportHold, dems.Waiting: dems.ExportWait,
}

func (m model) apply(c *dems.Change) {
	switch c.Op {
	case dems.AddEvent:
		e := cmp.Or(m[c.Event], new(modelEvent))
		e.capacity, e.revision, e.details = c.Capacity, c.Revision, c.Patch.Apply(e.details)
		m[c.Event] = e
	case dems.RemoveEvent:
		delete(m, c.Event)
	default:
		m.put(c.OldEvent, dems.ExportLine{Customer: c.Customer})
		m.put(c.Event, dems.ExportLine{Kind: kinds[c.Outcome], Customer: c.Customer, Expires: c.Expires})
	}

	for _, a := range c.Affected {
		m.put(a.Event, dems.ExportLine{Kind: kinds[a.Outcome], Customer: a.Customer})
	}
	for _, e := range c.Effects {
		m.put(e.Event, dems.ExportLine{
			Kind: kinds[e.Outcome], Customer: e.Customer, Expires: e.Expires, Offer: e.Outcome == dems.Held,
		})
	}
}

// export returns what GET /v1/export should.
func (m model) export() (text []byte) {
	for _, key := range slices.SortedFunc(maps.Keys(m), dems.EventKey.Compare) {
		e := m[key]
		counts := map[dems.ExportKind]uint32{}

		var seats []byte
		for _, kind := range []dems.ExportKind{dems.ExportBooking, dems.ExportHold, dems.ExportWait} {
			for _, seat := range e.seats {
				if seat.Kind == kind {
					counts[kind]++
					seat.Position = counts[kind]
					seats = append(seat.AppendJSON(seats), '\n')
				}
			}
		}

		line := dems.ExportLine{Kind: dems.ExportEvent, Event: dems.EventView{
			Key: key, Capacity: e.capacity, Revision: e.revision, Details: &e.details,
			Booked: counts[dems.ExportBooking], Held: counts[dems.ExportHold], Waiting: counts[dems.ExportWait],
		}}
		text = append(append(line.AppendJSON(text), '\n'), seats...)
	}
	return text
}

// randomCommand returns a command about few events and customers, so that they get in each other's way.
func randomCommand(random *rand.Rand) dems.Command {
	city := func() string { return []string{"TOR", "MTL"}[random.IntN(2)] }
	event := func() dems.EventKey { return seminar(fmt.Sprintf("%sM0%d0531", city(), 1+random.IntN(2))) }
	customer := user(fmt.Sprintf("%sC000%d", city(), random.IntN(3)))

	switch choice := random.IntN(20); { // the weights are arbitrary
	case choice < 3:
		command := addEvent(event(), 1+random.Uint32N(3))
		// Descriptions of 4 KB fill history segments quickly. Offers last a second, or are turned off.
		details := dems.Details{Description: string(bytes.Repeat([]byte("é"), 2000)), OfferSeconds: random.Uint32N(2)}
		command.Patch = dems.NewPatch(details, dems.ParamOfferSeconds)
		return command
	case choice < 4:
		removed := event()
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(removed), Event: removed}
	case choice < 6:
		command := byCustomer(dems.SwapEvent, customer, event())
		command.OldEvent = event()
		return command
	case choice < 8:
		command := byCustomer(dems.HoldSeat, customer, event())
		command.Seconds = 1
		return command
	case choice < 11:
		return byCustomer(dems.CancelEvent, customer, dems.EventKey{ID: event().ID})
	}

	ops := []dems.Op{
		dems.BookEvent, dems.BookEvent, dems.JoinWaitlist, dems.JoinWaitlist, dems.LeaveWaitlist, dems.ReleaseHold,
	}
	return byCustomer(ops[random.IntN(len(ops))], customer, event())
}

// keepWriting makes random changes until stop is called, which returns how many succeeded.
func (f *front) keepWriting(seed uint64) (stop func() int) {
	ctx, cancel := context.WithCancel(context.Background())
	succeeded := make([]int, 16) // one counter for each concurrent client

	var running sync.WaitGroup
	for i := range succeeded {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		running.Go(func() {
			for ctx.Err() == nil {
				if f.try(randomCommand(random)) == dems.OK {
					succeeded[i]++
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
	}

	return func() (total int) {
		cancel()
		running.Wait()
		for _, count := range succeeded {
			total += count
		}
		return total
	}
}

// TestExportAndFeedGiveTheState follows the feed, at two front ends in turns, from the beginning and from
// exports that are made under load, while a node fails.
func TestExportAndFeedGiveTheState(t *testing.T) {
	failures := map[string]func(*scenario){
		"wrong-state": func(s *scenario) { s.Inject("n1", cluster.WrongState) },
	}
	if testscale.Full {
		failures["wrong-results"] = func(s *scenario) { s.Inject("n1", cluster.WrongResults) }
		failures["killed leader"] = func(s *scenario) { s.KillNode(s.WaitLeader()) }
		failures["growth"] = func(s *scenario) {
			s.Place("n4", "n4:7000")
			s.change(cluster.Change{Kind: cluster.PutNode, Node: "n4", Address: "n4:7000"})
			s.StartNode("n4")
		}
	}

	for seed, name := range slices.Sorted(maps.Keys(failures)) {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Level2, func(s *scenario) { followThrough(s, uint64(seed), failures[name]) })
		})
	}
}

// followThrough reads the feed and takes exports during random writes, and calls fail partway through. The whole feed
// must produce the final state, and so must each export with the changes after it.
func followThrough(s *scenario, seed uint64, fail func(*scenario)) {
	fronts := []*front{s.front, serve(s.t, s.Core("fe2"))}
	stop := s.keepWriting(seed)

	var followed []byte
	exports, position := map[string][]byte{}, "0"
	for turn := range 6 {
		if turn == 2 {
			fail(s)
		}
		time.Sleep(300 * time.Millisecond)

		header, export := fronts[turn%2].get(http.StatusOK, auditor, "/v1/export")
		exports[header.Get("Dems-Position")] = export

		lines, end := fronts[turn%2].pages(auditor, position, "&limit=50")
		followed, position = append(followed, lines...), end
	}

	succeeded := stop()
	time.Sleep(7 * time.Second) // a hold expires, and then offers to up to five other customers, after 1 s each
	lines, _ := s.pages(auditor, position, "")
	changes := linesOf(s.t, append(followed, lines...), client.ParseChange)
	_, state := s.get(http.StatusOK, auditor, "/v1/export")

	rebuilt, requested := model{}, 0
	for i := range changes {
		rebuilt.apply(&changes[i])
		if changes[i].Timed == "" { // caused by a request, and not by an expiry
			requested++
		}
	}
	if got := rebuilt.export(); requested != succeeded || !bytes.Equal(got, state) {
		s.t.Errorf("%d of %d changes give\n%s\nwant\n%s", requested, succeeded, got, state)
	}

	for position, export := range exports {
		continued := model{}
		continued.load(linesOf(s.t, export, client.ParseExportLine))

		lines, _ := fronts[1].pages(auditor, position, "&limit=10000")
		for _, change := range linesOf(s.t, lines, client.ParseChange) {
			continued.apply(&change)
		}
		if got := continued.export(); !bytes.Equal(got, state) {
			s.t.Errorf("the export at %s and the feed give\n%s\nwant\n%s", position, got, state)
		}
	}
}
