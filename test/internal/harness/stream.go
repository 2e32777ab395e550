//go:build linux

package harness

import (
	"bytes"
	"fmt"
	"iter"
	"net/http"
	"testing"

	"dems"
	"dems/client"
)

var StreamManager = dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Manager, Number: 1}

// seatTurns returns commands that make an event with one seat, which customers then book and cancel
// in turns. All succeed only if each has its effect once and in order.
func seatTurns(day uint8, count int) iter.Seq[dems.Command] {
	id := dems.EventID{City: StreamManager.City, Slot: dems.Morning, Date: dems.Date{Year: 31, Month: 5, Day: day}}
	event := dems.EventKey{Type: dems.Seminar, ID: id}

	return func(yield func(dems.Command) bool) {
		command := dems.Command{Op: dems.AddEvent, Event: event, Capacity: 1}
		for i := 0; i < count && yield(command); i++ {
			customer := dems.UserID{City: id.City, Role: dems.Customer, Number: uint16(i / 2 % 10_000)}
			op := []dems.Op{dems.BookEvent, dems.CancelEvent}[i%2]
			command = dems.Command{Op: op, Customer: customer, Event: event}
		}
	}
}

// StreamTurns sends seatTurns through the Go client, and calls after with the number of each answer.
func StreamTurns(t testing.TB, config client.Config, day uint8, count int, after func(line int)) {
	t.Helper()
	config.User, config.Timeout = StreamManager, ReadyDeadline
	api, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	var last client.BatchAnswer
	for answer, err := range api.Batch(t.Context(), seatTurns(day, count)) {
		if err != nil || answer.Err != nil || answer.Line != last.Line+1 || answer.Sequence < last.Sequence {
			t.Fatalf("after line %d at %d: %+v, %v", last.Line, last.Sequence, answer, err)
		}
		last = answer
		after(answer.Line)
	}
	if last.Line != count {
		t.Fatalf("%d answers, want %d", last.Line, count)
	}
}

// PostTurns sends seatTurns as one request of known length, as curl does.
func (c *Cluster) PostTurns(url string, day uint8, count int) {
	var body bytes.Buffer
	for command := range seatTurns(day, count) {
		fmt.Fprintf(&body, "{\"op\":%q%s}\n", command.Op, command.AppendMembers(nil, command.Op.Parameters()))
	}
	header := http.Header{"Content-Type": {"application/x-ndjson"}, "Dems-User": {StreamManager.String()}}
	_, answers, err := roundTrip(c.T.Context(), c.Client, http.MethodPost, url+"/v1/batch", header, body.Bytes())
	if got := bytes.Count(answers, []byte(`"status":20`)); got != count || err != nil {
		c.T.Errorf("%d of %d lines succeeded, %v: %s", got, count, err, answers[max(0, len(answers)-400):])
	}
}
