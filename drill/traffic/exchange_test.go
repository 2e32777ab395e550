package traffic

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/client"
	"dems/drill/history"
)

func userOf(t *testing.T, text string) dems.UserID {
	t.Helper()
	user, ok := dems.ParseUserID(text)
	if !ok {
		t.Fatalf("%s is no user", text)
	}
	return user
}

// TestErrorsOfTheClient checks the outcome that follows from each code.
func TestErrorsOfTheClient(t *testing.T) {
	write, read := &dems.Command{Op: dems.BookEvent}, &dems.Command{Op: dems.GetEvent}
	for code, test := range map[dems.Code]struct {
		write, read history.Outcome
		impossible  bool
	}{
		dems.EventFull:            {history.Answered, history.Answered, false},
		dems.ForbiddenRole:        {history.Answered, history.Answered, false},
		dems.AmbiguousEventType:   {history.Answered, history.Answered, false},
		dems.Unavailable:          {history.Failed, history.Failed, false},
		dems.RateLimited:          {history.Failed, history.Failed, false},
		dems.Indeterminate:        {history.Unknown, history.Failed, false},
		dems.NoMajority:           {history.Unknown, history.Failed, false},
		dems.Internal:             {history.Unknown, history.Failed, true},
		dems.MalformedRequest:     {history.Unknown, history.Failed, true},
		dems.InvalidEventID:       {history.Unknown, history.Failed, true},
		dems.IdempotencyKeyReused: {history.Unknown, history.Failed, true},
		dems.NotFound:             {history.Unknown, history.Failed, true},
		dems.Unauthenticated:      {history.Unknown, history.Failed, true},
	} {
		err := &client.Error{Code: code, Sequence: 7, Detail: "Because."}
		for command, want := range map[*dems.Command]history.Outcome{write: test.write, read: test.read} {
			got := attemptOf(command, err)
			if got.outcome != want || (got.problem != "") != test.impossible {
				t.Errorf("%s of %s: %s, %q", code, command.Op, got.outcome, got.problem)
			}
			if want == history.Answered && (got.result.Code != code || got.result.Sequence != 7 || got.err != nil) ||
				want != history.Answered && got.err != err {
				t.Errorf("%s of %s: %+v, %v", code, command.Op, got.result, got.err)
			}
		}
	}
	if got := attemptOf(write, errors.New("the disk is full")); got.outcome != history.Unknown || got.problem == "" {
		t.Errorf("%+v", got)
	}
}

// TestAnswers checks the result of each body, and whether it counts as impossible.
func TestAnswers(t *testing.T) {
	customer := userOf(t, "MTLC4000")
	seminar, other := eventOn(t, "TORM010150"), eventOn(t, "TORA020150")
	conference := dems.EventKey{Type: dems.Conference, ID: seminar.ID}
	untyped := dems.EventKey{ID: seminar.ID}
	const (
		event   = `{"eventID":"TORM010150","eventType":"seminar","city":"TOR","capacity":3,"booked":1,"available":2}`
		booking = `"customerID":"MTLC4000","eventID":"TORM010150","eventType":"seminar"`
	)
	view := dems.EventView{Key: seminar, Capacity: 3, Booked: 1}
	for name, test := range map[string]struct {
		command    dems.Command
		body       string
		want       dems.Result
		impossible bool
	}{
		"created": {dems.Command{Op: dems.AddEvent, Event: seminar, Capacity: 3}, `{"outcome":"created","event":` + event +
			`}`,
			dems.Result{Outcome: dems.Created, Event: view}, false},
		"created, with another outcome": {dems.Command{Op: dems.AddEvent, Event: seminar, Capacity: 3}, `{"outcome":"removed","event":` +
			event + `}`,
			dems.Result{Outcome: dems.Removed, Event: view}, true},
		"another event created": {dems.Command{Op: dems.AddEvent, Event: other, Capacity: 3}, `{"outcome":"created","event":` +
			event + `}`,
			dems.Result{Outcome: dems.Created, Event: view}, true},
		"in another city": {dems.Command{Op: dems.GetEvent, Event: seminar}, `{"event":` +
			strings.ReplaceAll(event, `"TOR"`, `"MTL"`) + `}`,
			dems.Result{Event: view}, true},
		"seats that do not add up": {dems.Command{Op: dems.GetEvent, Event: seminar}, `{"event":` +
			strings.ReplaceAll(event, `:2}`, `:1}`) + `}`,
			dems.Result{Event: view}, true},
		"too many bookings": {dems.Command{Op: dems.GetEvent, Event: seminar}, `{"event":` +
			strings.NewReplacer(`:3`, `:0`, `:2}`, `:4294967295}`).Replace(event) + `}`,
			dems.Result{Event: dems.EventView{Key: seminar, Booked: 1}}, false},
		"removed": {dems.Command{Op: dems.RemoveEvent, Event: seminar},
			`{"outcome":"removed","event":` + event + `,"affected":[{"customerID":"MTLC4000","outcome":"rebooked","eventID":"TORA020150"},` +
				`{"customerID":"MTLC4000","outcome":"cancelled"}],"released":[]}`,
			dems.Result{Outcome: dems.Removed, Event: view, Affected: []dems.Affected{
				{Customer: customer, Outcome: dems.Rebooked, Event: other}, {Customer: customer, Outcome: dems.Cancelled},
			}}, false},
		"removed, with a booking that was booked": {dems.Command{Op: dems.RemoveEvent, Event: seminar},
			`{"outcome":"removed","event":` + event + `,"affected":[{"customerID":"MTLC4000","outcome":"booked"}],"released":[]}`,
			dems.Result{Outcome: dems.Removed, Event: view, Affected: []dems.Affected{{Customer: customer,
				Outcome: dems.Booked}}}, true},
		"booked": {dems.Command{Op: dems.BookEvent, Customer: customer, Event: seminar}, `{"outcome":"booked","booking":{` +
			booking + `}}`,
			dems.Result{Outcome: dems.Booked, Booking: seminar, Customer: customer}, false},
		"cancelled instead": {dems.Command{Op: dems.BookEvent, Customer: customer, Event: seminar},
			`{"outcome":"cancelled","booking":{` + booking + `}}`,
			dems.Result{Outcome: dems.Cancelled, Booking: seminar, Customer: customer}, true},
		"booked for another customer": {dems.Command{Op: dems.BookEvent, Customer: userOf(t, "MTLC4001"), Event: seminar},
			`{"outcome":"booked","booking":{` + booking + `}}`,
			dems.Result{Outcome: dems.Booked, Booking: seminar, Customer: customer}, true},
		"booked another type": {dems.Command{Op: dems.BookEvent, Customer: customer, Event: conference},
			`{"outcome":"booked","booking":{` + booking + `}}`,
			dems.Result{Outcome: dems.Booked, Booking: seminar, Customer: customer}, true},
		"cancelled without a type": {dems.Command{Op: dems.CancelEvent, Customer: customer, Event: untyped},
			`{"outcome":"cancelled","booking":{` + booking + `}}`,
			dems.Result{Outcome: dems.Cancelled, Booking: seminar, Customer: customer}, false},
		"cancelled, but another ID": {dems.Command{Op: dems.CancelEvent, Customer: customer,
			Event: dems.EventKey{ID: other.ID}},
			`{"outcome":"cancelled","booking":{` + booking + `}}`,
			dems.Result{Outcome: dems.Cancelled, Booking: seminar, Customer: customer}, true},
		"swapped": {dems.Command{Op: dems.SwapEvent, Customer: customer, Event: seminar, OldEvent: other},
			`{"outcome":"swapped","old":{"eventID":"TORA020150","eventType":"seminar"},"new":{"eventID":"TORM010150","eventType":"seminar"}}`,
			dems.Result{Outcome: dems.Swapped, Booking: seminar, Old: other, Customer: customer}, false},
		"swapped the other way round": {dems.Command{Op: dems.SwapEvent, Customer: customer, Event: other, OldEvent: seminar},
			`{"outcome":"swapped","old":{"eventID":"TORA020150","eventType":"seminar"},"new":{"eventID":"TORM010150","eventType":"seminar"}}`,
			dems.Result{Outcome: dems.Swapped, Booking: seminar, Old: other, Customer: customer}, true},
		"a schedule": {dems.Command{Op: dems.GetBookingSchedule, Customer: customer},
			`{"customerID":"MTLC4000","bookings":[{"eventID":"TORM010150","eventType":"seminar","city":"TOR"}],"holds":[],"waits":[]}`,
			dems.Result{Customer: customer, Bookings: []dems.EventKey{seminar}}, false},
		"an empty schedule": {dems.Command{Op: dems.GetBookingSchedule, Customer: customer},
			`{"customerID":"MTLC4000","bookings":[],"holds":[],"waits":[]}`,
			dems.Result{Customer: customer}, false},
		"another customer's schedule": {dems.Command{Op: dems.GetBookingSchedule, Customer: userOf(t, "MTLC4001")},
			`{"customerID":"MTLC4000","bookings":[],"holds":[],"waits":[]}`,
			dems.Result{Customer: customer}, true},
		"a schedule with a wrong city": {dems.Command{Op: dems.GetBookingSchedule, Customer: customer},
			`{"customerID":"MTLC4000","bookings":[{"eventID":"TORM010150","eventType":"seminar","city":"MTL"}],"holds":[],"waits":[]}`,
			dems.Result{Customer: customer, Bookings: []dems.EventKey{seminar}}, true},
		"a list": {dems.Command{Op: dems.ListEventAvailability, Event: dems.EventKey{Type: dems.Seminar}},
			`{"eventType":"seminar","events":[` + event + `]}`,
			dems.Result{Type: dems.Seminar, Events: []dems.EventView{view}}, false},
		"a list of another type": {dems.Command{Op: dems.ListEventAvailability, Event: dems.EventKey{Type: dems.Conference}},
			`{"eventType":"seminar","events":[]}`,
			dems.Result{Type: dems.Seminar}, true},
		"a list with another type": {dems.Command{Op: dems.ListEventAvailability,
			Event: dems.EventKey{Type: dems.Conference}},
			`{"eventType":"conference","events":[` + event + `]}`,
			dems.Result{Type: dems.Conference, Events: []dems.EventView{view}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWire(t)
			w.planted = func(*http.Request, forwardTo) *http.Response {
				answer := answerOf(200, test.body)
				answer.Header.Set("Dems-Sequence", "12")
				return answer
			}
			test.command.By, test.command.Key = userOf(t, "TORM0001"), "key"
			got := exchange(t.Context(), w.client(t, 0), &test.command)
			test.want.Sequence = 12
			if difference := cmp.Diff(test.want, got.result); difference != "" || got.outcome != history.Answered ||
				(got.problem != "") != test.impossible {
				t.Errorf("%s, problem %q, (-want +got):\n%s", got.outcome, got.problem, difference)
			}
		})
	}
}
