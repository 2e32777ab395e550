package bugs

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// limits applies commands to one machine, and finds out how much time they have.
type limits struct {
	t         *testing.T
	machine   *fsm.Machine
	execution *Execution
	index     uint64
}

// apply applies entry, as if hung earlier attempts at it had exceeded their time limit.
func (l *limits) apply(entry cluster.Entry, hung int) {
	l.t.Helper()
	l.index++
	l.execution.Begin(l.index, hung)
	err := l.execution.Run(l.machine, func() error {
		_, err := l.machine.Apply(l.index, cluster.AppendEntry(nil, &entry))
		return err
	})
	if err != nil {
		l.t.Fatal(err)
	}
}

// of applies command, and returns the time limit that it had just after making its changes.
func (l *limits) of(command dems.Command, hung int) (limit time.Duration) {
	l.t.Helper()
	l.machine.Sabotage(func(*dems.Command) { limit = l.execution.Limit() }) // a hook that runs within the command
	l.apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: 1, Number: l.index, Commands: []dems.Command{command}}}, hung)
	return limit
}

func TestOnlyLargeCommandsGetMoreTime(t *testing.T) {
	const noHangs = 0
	l := &limits{t: t, machine: fsm.New(dems.DefaultCities()), execution: NewWatch(slog.New(slog.DiscardHandler)).Execute(nil)}
	l.apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe1", Session: 1, Time: time.Unix(1, 0).UTC()}}, noHangs)

	const tickets = 1000
	manager, _ := dems.ParseUserID("TORM0001")
	put := func(id string) dems.Command {
		event, _ := dems.ParseEventID(id)
		return dems.Command{Op: dems.AddEvent, By: manager, Event: dems.EventKey{Type: dems.Seminar, ID: event}, Capacity: tickets}
	}
	large := put("TORM100531")
	l.of(large, noHangs) // creates it
	for i := range tickets {
		customer, _ := dems.ParseUserID(fmt.Sprintf("TORC%04d", i))
		if got := l.of(dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: large.Event}, noHangs); got != StepLimit {
			t.Fatalf("booking %d has %v", i, got)
		}
	}

	// From the second hang on, each one multiplies the limit by four.
	for hung, want := range []time.Duration{StepLimit, StepLimit, 4 * StepLimit, 16 * StepLimit} {
		if got := l.of(put("TORM110531"), hung); got != want {
			t.Errorf("an empty event has %v after %d hangs, and not %v", got, hung, want)
		}
	}
	// Updating or removing the event may visit all of its tickets.
	for _, command := range []dems.Command{large, {Op: dems.RemoveEvent, By: manager, Event: large.Event, Bookings: dems.Rebook}} {
		if got := l.of(command, noHangs); got < limitFor(tickets) {
			t.Errorf("%s of the large event has %v", command.Op, got)
		}
	}
}
