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
	const session = 7
	events := testscale.Of(5_000, 100_000)
	c.OpenSession(session)
	managers := map[dems.City]dems.UserID{}
	add := func(day int, slot dems.Slot, city dems.City, eventType dems.EventType) dems.Command {
		date := time.Date(2000, 1, 1+day, 0, 0, 0, 0, time.UTC)
		managers[city] = dems.UserID{City: city, Role: dems.Manager}
		return dems.Command{Op: dems.AddEvent, Time: time.Now(), By: managers[city], Capacity: 1, Event: dems.EventKey{Type: eventType,
			ID: dems.EventID{City: city, Slot: slot, Date: dems.Date{Year: uint8(date.Year() - 2000), Month: uint8(date.Month()), Day: uint8(date.Day())}}}}
	}
	var commands []dems.Command
	for day := 0; len(commands) < events; day++ {
		for _, named := range dems.DefaultCities() {
			for _, eventType := range dems.EventTypes {
				commands = append(commands, add(day, dems.Morning, named.City, eventType), add(day, dems.Evening, named.City, eventType))
			}
		}
	}
	commands = commands[:events]
	number := uint64(0)
	for batch := range slices.Chunk(commands, cluster.MaxBatchCommands) {
		number++
		c.Propose(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry,
			Batch: cluster.Batch{Session: session, Number: number, Commands: batch}}))
	}

	core := c.Core("fe1")
	// Changes go on for longer than nodes keep showing one state, so no two pages show the same.
	const changesPerPage, changeInterval = 3, 100 * time.Millisecond
	due, changes, shown := time.Tick(changeInterval), 0, uint64(0)
	seen := map[dems.EventKey]int{}
	for browse := (dems.Browse{Limit: dems.MaxPage}); ; {
		for range changesPerPage { // of the first page, so that all later events move
			<-due
			command := add(0, dems.Afternoon, dems.DefaultCities()[0].City, dems.Seminar)
			if changes++; changes%2 == 0 {
				command.Op, command.Capacity = dems.RemoveEvent, 0
			}
			if reply, err := core.Do(t.Context(), command); err != nil || reply.Result.Code != dems.OK {
				t.Fatalf("change %d: %+v, %v", changes, reply, err)
			}
		}
		page, err := core.Browse(t.Context(), browse)
		if err != nil || page.Sequence <= shown {
			t.Fatalf("a page of index %d after one of %d: %v", page.Sequence, shown, err)
		}
		shown = page.Sequence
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
