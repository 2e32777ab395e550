package testcluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/testscale"
)

// TestBrowseWhileEventsChange reads many events in pages while another is added and removed.
// Every event that exists throughout appears exactly once.
func TestBrowseWhileEventsChange(t *testing.T) { synctest.Test(t, testBrowseWhileEventsChange) }

func testBrowseWhileEventsChange(t *testing.T) {
	c := Start(t, Config{})
	c.WaitLeader()
	const session = 7                      // any number; a batch needs the session of a registered front end
	events := testscale.Of(5_000, 100_000) // in a quick run, and at full scale
	c.OpenSession(session)
	managers := map[dems.City]dems.UserID{}
	addEvent := func(day int, slot dems.Slot, city dems.City, eventType dems.EventType) dems.Command {
		date := time.Date(2000, 1, 1+day, 0, 0, 0, 0, time.UTC)
		managers[city] = dems.UserID{City: city, Role: dems.Manager}
		return dems.Command{Op: dems.AddEvent, Time: time.Now(), By: managers[city], Capacity: 1, Event: dems.EventKey{Type: eventType,
			ID: dems.EventID{City: city, Slot: slot, Date: dems.Date{Year: uint8(date.Year() - 2000), Month: uint8(date.Month()), Day: uint8(date.Day())}}}}
	}
	var commands []dems.Command
	for day := 0; len(commands) < events; day++ {
		for _, named := range dems.DefaultCities() {
			for _, eventType := range dems.EventTypes {
				commands = append(commands, addEvent(day, dems.Morning, named.City, eventType), addEvent(day, dems.Evening, named.City, eventType))
			}
		}
	}
	commands = commands[:events]
	batchNumber := uint64(0)
	for batch := range slices.Chunk(commands, cluster.MaxBatchCommands) {
		batchNumber++
		c.Propose(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry,
			Batch: cluster.Batch{Session: session, Number: batchNumber, Commands: batch}}))
	}

	core := c.Core("fe1")
	// Nodes serve pages from a view of the state that they keep for a short time. The changes between two pages take
	// longer than that, so each page comes from a newer state.
	const changesPerPage, changeInterval = 3, 100 * time.Millisecond
	ticks, changes, previousIndex := time.Tick(changeInterval), 0, uint64(0)
	seen := map[dems.EventKey]int{}
	for browse := (dems.Browse{Limit: dems.MaxPage}); ; {
		// Add and remove an event of the first day in turns. An odd number of changes shifts the position of all later
		// events.
		for range changesPerPage {
			<-ticks
			command := addEvent(0, dems.Afternoon, dems.DefaultCities()[0].City, dems.Seminar)
			if changes++; changes%2 == 0 {
				command.Op, command.Capacity = dems.RemoveEvent, 0
			}
			if reply, err := core.Do(t.Context(), command); err != nil || reply.Result.Code != dems.OK {
				t.Fatalf("change %d: %+v, %v", changes, reply, err)
			}
		}
		page, err := core.Browse(t.Context(), browse)
		if err != nil || page.Sequence <= previousIndex {
			t.Fatalf("a page of index %d after one of %d: %v", page.Sequence, previousIndex, err)
		}
		previousIndex = page.Sequence
		body := page.Result.PageBody(browse.Limit)
		for _, event := range body.Events {
			seen[event.Key()]++
		}
		if browse.After = body.Next; body.Next == (dems.EventKey{}) {
			break
		}
	}
	for i := range commands {
		if times := seen[commands[i].Event]; times != 1 {
			t.Fatalf("%s appears %d times", commands[i].Event, times)
		}
	}
}
