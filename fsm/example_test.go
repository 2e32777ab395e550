package fsm_test

import (
	"fmt"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// A front end opens its session, then proposes batches; every node applies the same entries and
// gets the same results.
func Example() {
	cities := dems.DefaultCities()
	machine := fsm.New(cities)
	opened := cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: 42}}
	if _, err := machine.Apply(1, cluster.AppendEntry(nil, &opened)); err != nil {
		fmt.Println(err)
		return
	}
	batch := cluster.Batch{Session: 42, Number: 1}
	for _, request := range []dems.Request{
		{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Capacity: "1"},
		{Op: "bookEvent", By: "MTLC0001", CustomerID: "MTLC0001", EventID: "TORM100519", EventType: "seminar"},
		{Op: "bookEvent", By: "MTLC0002", CustomerID: "MTLC0002", EventID: "TORM100519", EventType: "seminar"},
	} {
		command, err := cities.Parse(request)
		if err != nil {
			fmt.Println(err)
			return
		}
		command.Time = time.Date(2026, 11, 22, 11, 35, 37, 0, time.UTC)
		batch.Commands = append(batch.Commands, command)
	}
	applied, err := machine.Apply(2, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
	if err != nil {
		fmt.Println(err)
		return
	}
	results, err := cluster.DecodeResults(applied.Results)
	if err != nil {
		fmt.Println(err)
		return
	}
	for i := range results {
		fmt.Println(results[i].Text(&batch.Commands[i]))
	}
	// The event is logged in TOR. Each of the two requests to book is logged in both MTL and TOR.
	fmt.Println(len(applied.Records), "records in city logs; the digest is right:", machine.Recompute() == applied.StateDigest)
	// Output:
	// seminar/TORM100519 created with capacity 1.
	// Booked seminar/TORM100519 for MTLC0001.
	// All seats are taken. Choose another event, or try again after someone cancels.
	// 5 records in city logs; the digest is right: true
}
