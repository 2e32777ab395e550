package reads

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/bugs"
)

// machineWith returns a state in which manager has added the given number of events.
func machineWith(t *testing.T, manager dems.UserID, events int) *fsm.Machine {
	machine := fsm.New(dems.DefaultCities())
	apply := func(entry cluster.Entry) {
		if _, err := machine.Apply(machine.Index()+1, cluster.AppendEntry(nil, &entry)); err != nil {
			t.Fatal(err)
		}
	}
	apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: 7, Time: time.UnixMilli(1)}})

	for i := range events {
		// Each event gets its own date, from 300 a year: the first 25 days of each month.
		date := dems.Date{Year: uint8(i / 300), Month: uint8(1 + i%12), Day: uint8(1 + i%300/12)}
		event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: manager.City, Slot: dems.Morning, Date: date}}
		add := dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 1}
		apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: 7, Number: uint64(i + 1), Commands: []dems.Command{add}}})
	}
	return machine
}

// Both a single long answer and a large number of short ones must be deferred, instead of being computed under the
// lock.
func TestWorkUnderTheLockIsBounded(t *testing.T) {
	manager, _ := dems.ParseUserID("TORM0001")
	list := cluster.Query{Kind: cluster.OperationQuery, Command: dems.Command{
		Op: dems.ListEventAvailability, By: manager, Event: dems.EventKey{Type: dems.Seminar},
	}}

	for _, test := range []struct{ events, lists, deferred int }{
		{events: 200, lists: 1, deferred: 0},
		{events: 200, lists: 100, deferred: 95}, // five lists of 200 events fit into lockedSteps
		{events: lockedSteps, lists: 1, deferred: 1},
	} {
		machine := machineWith(t, manager, test.events)
		// The cheap query at the end is never deferred.
		queries := append(slices.Repeat([]cluster.Query{list}, test.lists), cluster.Query{Kind: cluster.RegistryQuery})
		a := &answering{queries: queries, reply: &cluster.QueryReply{Answers: make([]cluster.Answer, len(queries))}}
		a.server, a.task = new(Server), new(bugs.Task)

		a.answerOrFreeze(machine)
		if len(a.deferred) != test.deferred {
			t.Errorf("%+v: %d are deferred", test, len(a.deferred))
		}

		// Deferred queries are answered later from frozen, a read-only copy of the state.
		for _, i := range a.deferred {
			a.reply.Answers[i] = a.frozen.Query(&queries[i])
		}
		for i := range queries {
			if !reflect.DeepEqual(a.reply.Answers[i], machine.Query(&queries[i])) {
				t.Errorf("%+v: answer %d is not the machine's", test, i)
			}
		}
	}
}

// A long query calls pause regularly, which sleeps to leave the processor to other work. It does so from the first call
// on, until it has slept for maxRest in total.
func TestLongAnswerRestsFromItsBeginningUpToALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pause, rested := newPause(), time.Duration(0)
		for step := range 1000 { // more than enough to reach maxRest
			time.Sleep(time.Millisecond) // the work
			began := time.Now()
			pause()
			if rested += time.Since(began); rested == 0 {
				t.Fatalf("no rest after step %d", step)
			}
		}
		if rested != maxRest {
			t.Errorf("the answer has rested for %s, want %s", rested, maxRest)
		}
	})
}
