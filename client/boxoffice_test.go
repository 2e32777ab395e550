package client_test

import (
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
)

// startWithEvent returns a system whose user is a manager in Toronto, and an event there.
func startWithEvent(t *testing.T, change func(*client.Config)) (*system, dems.EventKey) {
	t.Helper()
	s := start(t, "TORM0001", 1, change)
	return s, eventKey(t, dems.Seminar, "TORM100519")
}

// succeeding returns a function that fails the test for an error and returns the result.
func succeeding(t *testing.T) func(*client.Result, error) *client.Result {
	return func(result *client.Result, err error) *client.Result {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
}

func TestTitlesStayText(t *testing.T) {
	for _, title := range []string{"=1+1", "<script>", `Café "Zoë"; 東京`, `a\n&q=%41#`, "null", "👩‍🔬\u00a0\u2028"} {
		folder, must := t.TempDir(), succeeding(t)
		s, event := startWithEvent(t, withLog(t, folder))
		customer := userID(t, "MTLC0001")

		patch := dems.NewPatch(dems.Details{Title: title, Description: title + "\n" + title})
		put := must(s.PutEvent(t.Context(), event, 1, patch, dems.Precondition{}))
		check(t, nil, patch.Details, put.Event.Details)

		must(s.BookEvent(t.Context(), customer, event))
		check(t, nil, title, must(s.GetBookingSchedule(t.Context(), customer)).Bookings[0].Title)

		found, err := s.Browse(t.Context(), dems.Browse{Query: strings.ToUpper(title)})
		if err != nil || len(found.Events) != 1 || found.Events[0].Title != title {
			t.Errorf("searching for %q: %+v, %v", title, found, err)
		}

		logged := readLog(t, folder, "TORM0001")
		check(t, nil, any(title), logged[0]["title"])
		check(t, nil, any(title), logged[1]["response"].(map[string]any)["event"].(map[string]any)["title"])
		check(t, nil, any(strings.ToUpper(title)), logged[6]["q"])
	}
}

func TestPutEventKeepsAColleaguesChange(t *testing.T) {
	s, event := startWithEvent(t, nil)
	ctx, must := t.Context(), succeeding(t)
	first := dems.NewPatch(dems.Details{Title: "First", Venue: "Hall"})

	created := must(s.PutEvent(ctx, event, 3, first, dems.Precondition{Absent: true}))
	_, err := s.PutEvent(ctx, event, 4, nil, dems.Precondition{Absent: true})
	wantError(t, err, dems.PreconditionFailed)

	read := dems.Precondition{Revision: created.Event.Revision}
	changed := must(s.PutEvent(ctx, event, 0, dems.NewPatch(dems.Details{}, dems.ParamVenue), read))
	check(t, nil, dems.Details{Title: "First"}, changed.Event.Details)
	check(t, nil, 3, changed.Event.Capacity)

	_, err = s.PutEvent(ctx, event, 0, first, read)
	wantError(t, err, dems.PreconditionFailed)
	_, err = s.Do(ctx, dems.Command{Op: dems.RemoveEvent, Event: event, If: read})
	wantError(t, err, dems.PreconditionFailed)
}

func TestHoldsAndWaits(t *testing.T) {
	s, event := startWithEvent(t, nil)
	ctx, must := t.Context(), succeeding(t)
	holder, first, second := userID(t, "MTLC0001"), userID(t, "MTLC0002"), userID(t, "MTLC0003")
	must(s.AddEvent(ctx, event, 1))

	short := must(s.HoldSeat(ctx, holder, event, 60)).Hold
	must(s.ReleaseHold(ctx, holder, event))
	usual := must(s.HoldSeat(ctx, holder, event, 0)).Hold
	check(t, nil, 9*time.Minute, usual.Expires.Sub(short.Expires).Round(time.Minute))

	must(s.JoinWaitlist(ctx, first, event))
	check(t, nil, 2, must(s.JoinWaitlist(ctx, second, event)).Wait.Position)
	page := must(s.ListWaitlist(ctx, event, 0, 1))
	check(t, nil, second, must(s.ListWaitlist(ctx, event, page.Next, 0)).Waits[0].Customer)

	check(t, nil, dems.Left, must(s.LeaveWaitlist(ctx, first, event)).Outcome)
	check(t, nil, dems.Released, must(s.ReleaseHold(ctx, holder, event)).Outcome)
	must(s.GetBooking(ctx, second, event))
}

func TestWrongDetailsAreNotSent(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	event := eventKey(t, dems.Seminar, "TORM100519")

	for want, command := range map[string]dems.Command{
		"venue must be text":            {Op: dems.AddEvent, Event: event, Patch: dems.NewPatch(dems.Details{Venue: "a\nb"})},
		"its operation does not accept": {Op: dems.GetEvent, Event: event, If: dems.Precondition{Absent: true}},
	} {
		_, err := s.Do(t.Context(), command)
		if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	check(t, nil, 0, len(s.frontEnds[0].Requests()))
}
