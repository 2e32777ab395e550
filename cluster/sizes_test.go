package cluster_test

import (
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

func TestLargestRemovalFits(t *testing.T) {
	name := strings.Repeat("x", dems.MaxOwnNameBytes)
	customer := dems.UserID{City: cities[0].City, Role: dems.Customer, Name: name}
	event := dems.KeyOf(name[:dems.MaxTypeNameBytes], dems.EventID{City: customer.City, Name: name})

	bytesOf := func(result dems.Result) int { return len(cluster.AppendResults(nil, []dems.Result{result})) }
	party := dems.Party{Seats: dems.MaxSeats, Category: name, OrderID: name, Ticket: 1 << 62}
	moved := dems.Affected{Customer: customer, Outcome: dems.Rebooked, Event: event, Party: party}
	moved.Tickets, moved.Revision = &[]uint64{1 << 48}, 1<<48
	left := dems.SeatEffect{Customer: customer, Event: event, Outcome: dems.Left, Reason: dems.ReasonEventRemoved, Party: party}
	booking := bytesOf(dems.Result{Affected: []dems.Affected{moved}}) - bytesOf(dems.Result{})
	wait := bytesOf(dems.Result{Released: []dems.SeatEffect{left}}) - bytesOf(dems.Result{})

	const earlier = 16 << 20 // once a batch's results exceed this, its remaining commands are not executed
	if size := earlier + dems.MaxCapacity*booking + dems.MaxWaiting*wait; size > cluster.MaxResultsBytes {
		t.Errorf("its batch has results of %d bytes", size)
	}
	if names := (dems.MaxCapacity + dems.MaxWaiting) * len(customer.Name+party.OrderID); names > cluster.MaxPackedSealedBytes {
		t.Errorf("its names take %d bytes if they cannot be compressed", names)
	}
}

func TestOnlyAPlanMakesALargerEntry(t *testing.T) {
	rows := []dems.PlanRow{{Places: strings.Repeat("1", dems.MaxPlanBytes)}}
	put := dems.Command{Op: dems.PutPlan, Plan: &dems.Plan{ID: "TOR:main", Rows: rows}}
	entry := cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: 1, Number: 1}}

	for _, next := range []dems.Command{put, {Op: dems.BookEvent}} {
		entry.Batch.Commands = append(entry.Batch.Commands, next)
		if _, err := cluster.DecodeEntry(cluster.AppendEntry(nil, &entry)); (err == nil) != (next == put) {
			t.Errorf("%d commands: %v", len(entry.Batch.Commands), err)
		}
	}
}

func TestLargeBatchHasTheLevelOfItsCommands(t *testing.T) {
	batch := cluster.Batch{Commands: make([]dems.Command, cluster.MaxBatchCommands+1)}
	if got := batch.Level(); got != cluster.Level2 {
		t.Errorf("level %d with short IDs", got)
	}

	batch.Commands[cluster.MaxBatchCommands].By.Name = "alice"
	if got := batch.Level(); got != cluster.Level3 {
		t.Errorf("level %d with an own ID", got)
	}
}
