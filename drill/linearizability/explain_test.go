package linearizability

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/drill/history"
)

// TestExplanation checks the text for violations of several kinds.
func TestExplanation(t *testing.T) {
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
		City: cities[0], Slot: dems.Morning, Date: dems.Date{Year: 26, Month: 3, Day: 1},
	}}
	first := dems.UserID{City: cities[0], Role: dems.Customer, Number: 1}
	second := dems.UserID{City: cities[0], Role: dems.Customer, Number: 2}
	var operations []history.Operation
	// done records an operation of client 0 that was sent and answered so many seconds after the
	// history began.
	done := func(sent, answered time.Duration, command dems.Command, result dems.Result) {
		operations = append(operations, history.Operation{
			Number: uint64(len(operations)) + 1, Group: 4, Call: sent * time.Second, Return: answered * time.Second,
			Outcome: history.Answered, Command: command, Result: result,
		})
	}
	add := func(capacity uint32) {
		done(1, 2, dems.Command{Op: dems.AddEvent, By: manager(event), Event: event, Capacity: capacity},
			dems.Result{Outcome: dems.Created, Event: dems.EventView{Key: event, Capacity: capacity}})
	}
	book := func(sent, answered time.Duration, customer dems.UserID, code dems.Code) {
		command := dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}
		result := booked(command)
		if code != dems.OK {
			result = refused(code)
		}
		done(sent, answered, command, result)
	}
	read := func(sent, answered time.Duration, count, capacity uint32) {
		done(sent, answered, dems.Command{Op: dems.GetEvent, By: manager(event), Event: event},
			dems.Result{Event: dems.EventView{Key: event, Capacity: capacity, Booked: count}})
	}
	for name, test := range map[string]struct {
		play func()
		want string
	}{
		"one answer is right": {
			func() { add(2); book(3, 4, first, dems.OK); read(5, 6, 0, 2); book(7, 8, second, dems.OK) },
			"No ordering of the operations explains the responses in group 4. " +
				"The best one explains 2 of 4, and then fails at <3>. At that point, the state " +
				`is: seminar/MTLM010326 1 of 2 [MTLC0001]. The booking rules would return: {"event":{"key":"seminar/MTLM010326","capacity":2,"booked":1}}.`,
		},
		"another one would be wrong": {
			func() { add(1); book(3, 6, first, dems.OK); book(4, 7, second, dems.OK) },
			"No ordering of the operations explains the responses in group 4. " +
				"The best one explains 2 of 3, and then fails at <3>. At that point, the state " +
				`is: seminar/MTLM010326 1 of 1 [MTLC0001]. The booking rules would return: {"code":"event_full"}.`,
		},
		"others saw that it was done": {
			func() { add(1); book(3, 7, first, dems.EventFull); read(4, 6, 1, 1) },
			"No ordering of the operations explains the responses in group 4. " +
				"The best one explains 1 of 3, and then fails at <3>. At that point, the state " +
				`is: seminar/MTLM010326 0 of 1. The booking rules would return: {"event":{"key":"seminar/MTLM010326","capacity":1,"booked":0}}.`,
		},
		"nothing fits": {
			func() { read(1, 2, 1, 1) },
			"No ordering of the operations explains the responses in group 4. " +
				"The best one explains 0 of 1, and then fails at <1>. At that point, the state " +
				`is: no events. The booking rules would return: {"code":"event_not_found"}.`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			operations = nil
			test.play()
			result := Check(t.Context(), operations, Options{})
			if len(result.Violations) != 1 {
				t.Fatalf("%d violations", len(result.Violations))
			}
			for _, o := range operations {
				test.want = strings.ReplaceAll(test.want, fmt.Sprintf("<%d>", o.Number), o.String())
			}
			if difference := cmp.Diff(test.want, result.Violations[0].String()); difference != "" {
				t.Errorf("(-want +got):\n%s", difference)
			}
		})
	}
}
