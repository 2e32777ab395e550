package feed

import (
	"bytes"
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
	"dems/internal/oracle/ledger"
	"dems/test/testscale"
)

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
			run(t, func(s *scenario) { followThrough(s, uint64(seed), failures[name]) })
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
	_, body := s.get(http.StatusOK, auditor, "/v1/export")
	state := linesOf(s.t, body, client.ParseExportLine)

	requested := 0
	for i := range changes {
		if changes[i].Timed == "" { // caused by a request, and not by an expiry
			requested++
		}
	}
	if requested != succeeded {
		s.t.Errorf("the feed has %d of %d changes", requested, succeeded)
	}
	s.follow(s.ledgerAt("0", nil), changes, state)

	for position, export := range exports {
		lines, _ := fronts[1].pages(auditor, position, "&limit=10000")
		s.follow(s.ledgerAt(position, export), linesOf(s.t, lines, client.ParseChange), state)
	}
}

// ledgerAt returns the ledger of export, which was made at position.
func (f *front) ledgerAt(position string, export []byte) *ledger.Ledger {
	f.t.Helper()
	start, _ := dems.ParsePosition(position)
	l, err := ledger.New(start, linesOf(f.t, export, client.ParseExportLine))
	if err != nil {
		f.t.Fatal(err)
	}
	return l
}
