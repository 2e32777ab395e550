package client_test

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
)

// newerChanges are the members of changes of a later version, and what this one does not know of them.
var newerChanges = [][2]string{
	{`"op":"bookEvent","by":"TORC0001","eventID":"TORM100519","eventType":"seminar","outcome":"booked"`, ""},
	{`"op":"addEvent","title":null,"venue":"Hall","free":true`, "/free true"},
	{`"op":"putQuote","by":"TORX:shop","quote":{"items":[1]}`, `/by TORX:shop, /op putQuote, /quote {"items":[1]}`},
	{`"op":"merge","bookings":[1],"affected":7,"capacity":"all"`, "/affected 7, /bookings [1], /capacity all, /op merge"},
	{`"op":"bookEvent","customerID":"TORC#2345","eventID":"TOR#m100519"`, "/customerID TORC#2345, /eventID TOR#m100519"},
	{`"op":"bookEvent","eventType":"seminars"`, "/eventType seminars"},
	{
		`"op":"expireHold","effects":[{"outcome":"left"},{"outcome":"moved","reason":"lottery","rows":2}]`,
		"/effects/1/outcome moved, /effects/1/reason lottery, /effects/1/rows 2",
	},
	{
		`"op":"putOrder","state":"paid","order":{"sum":9,"items":[1,{"tickets":[{"row":"F"}]}]},"dropped":[{"why":"x"}]`,
		"/dropped/0/why x, /order/items/0 1, /order/items/1/tickets/0/row F, /order/sum 9, /state paid",
	},
}

func newerChange(i int) string {
	return fmt.Sprintf(`{"id":"%d.0","time":"2031-05-01T09:00:00Z",%s}`, i+1, newerChanges[i][0])
}

func jsonAnswer(status int, mediaType, body string) *http.Response {
	answer := linesAnswer(strings.NewReader(body), "", "Content-Type", mediaType)
	answer.StatusCode = status
	return answer
}

func TestNewerChangesArePassedOn(t *testing.T) {
	var body, logged strings.Builder
	for i := range newerChanges {
		body.WriteString(newerChange(i) + "\n")
	}
	api := newClient(t, client.Config{
		Endpoints: []string{"http://fe1.test"}, Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		RoundTripper: transportFunc(func(*http.Request) (*http.Response, error) {
			return linesAnswer(strings.NewReader(body.String()), "99.0"), nil
		}),
	})

	for page, err := range api.ChangePages(t.Context(), client.ChangesQuery{}) {
		if err != nil {
			t.Fatal(err)
		}
		for i, change := range newerChanges {
			check(t, nil, change[1], page.Unknown[i].String())
			check(t, nil, newerChange(i), string(page.Lines[i]))
		}
		check(t, nil, "putQuote", page.Changes[2].Name())
		check(t, nil, "Hall", page.Changes[1].Patch.Details.Venue)
		check(t, nil, true, page.Changes[5].Event == dems.EventKey{})
		check(t, nil, dems.Left, page.Changes[6].Effects[0].Outcome)
	}

	indexes, err := indexesOf(t, api, client.ChangesQuery{}, 99)
	check(t, err, len(newerChanges), len(indexes))
	check(t, nil, 1, strings.Count(logged.String(), "newer than this client"))
}

// TestOwnLinesHaveNothingUnknown fails if front ends write a member that the client does not read.
func TestOwnLinesHaveNothingUnknown(t *testing.T) {
	event, customer, now := eventKey(t, dems.Seminar, "TORM100519"), userID(t, "TORC0001"), time.UnixMilli(1).UTC()
	details := dems.Details{Title: "seminars", Opens: now, OfferSeconds: 60}

	for op := dems.Op(1); op.Valid(); op++ {
		change := dems.Change{
			ID: dems.Position{Index: 1}, Outcome: dems.Held, Position: 1, Revision: 1, Expires: now,
			Op: op, Time: now, By: customer, Key: "k", Customer: customer, Event: event, OldEvent: event,
			Capacity: 1, Seconds: 60, If: dems.Precondition{Revision: 1},
			Patch:    dems.NewPatch(details, slices.Collect(dems.DetailParameters.All())...),
			Affected: []dems.Affected{{Customer: customer, Outcome: dems.Rebooked, Event: event}},
			Effects:  []dems.SeatEffect{{Customer: customer, Event: event, Outcome: dems.Held, Reason: 1, Expires: now}},
		}
		if op.Mutates() {
			_, unknown, err := client.ReadChange(change.AppendJSON(nil, nil))
			check(t, err, "", unknown.String())
		}
	}

	for _, kind := range []dems.ExportKind{dems.ExportEvent, dems.ExportBooking, dems.ExportHold, dems.ExportWait} {
		line := dems.ExportLine{
			Kind: kind, Event: dems.EventView{Key: event, Details: &details}, Customer: customer, Expires: now, Offer: true,
		}
		read, err := client.ReadExportLine(line.AppendJSON(nil))
		check(t, err, "", read.Unknown.String())
	}
}

func TestAChangeNeedsItsPlace(t *testing.T) {
	for _, line := range []string{`{"id":"x","op":"a"}`, `{"id":"1.0","time":3,"op":"a"}`, `{"id":"1.0"}`, `[]`, `{"op":"a"`} {
		if _, err := client.ParseChange([]byte(line)); err == nil {
			t.Errorf("%s is accepted", line)
		}
	}
}

func TestUnknownCodeIsJudgedByItsStatus(t *testing.T) {
	for status, want := range map[int]struct {
		code    dems.Code
		retried bool
	}{
		400: {client.Refused, false}, 401: {dems.Unauthenticated, false}, 409: {client.Refused, false},
		429: {dems.RateLimited, true}, 500: {dems.Indeterminate, true}, 503: {dems.NoMajority, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			api := clientOf(t, func(*http.Request) (*http.Response, error) {
				attempts++
				return jsonAnswer(status, "application/problem+json", `{"code":"on_loan","detail":"Ask the shop."}`), nil
			}, nil).As(userID(t, "TORM0001"))

			_, err := api.AddEvent(t.Context(), eventKey(t, dems.Seminar, "TORM100519"), 1)
			failed, _ := errors.AsType[*client.Error](err)
			check(t, nil, "on_loan: Ask the shop.", err.Error())
			if failed.UnknownCode != "on_loan" || dems.CodeOf(err) != want.code || attempts > 1 != want.retried {
				t.Errorf("%d: %+v after %d attempts", status, *failed, attempts)
			}
		})
	}
}

func TestUnknownDenialSettlesNoEarlierAttempt(t *testing.T) {
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		if request.URL.Host == "fe1.test" {
			return problemAnswer(504, dems.Indeterminate), nil
		}
		return jsonAnswer(403, "application/problem+json", `{"code":"forbidden_shop"}`), nil
	}, nil).As(userID(t, "TORM0001"))

	_, err := api.AddEvent(t.Context(), eventKey(t, dems.Seminar, "TORM100519"), 1)
	wantError(t, err, dems.Indeterminate)
}

func TestBatchPassesOnNewerAnswers(t *testing.T) {
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		_, _ = io.Copy(io.Discard, request.Body)
		return jsonAnswer(200, "application/x-ndjson", `{"line":1,"status":201,"body":{"outcome":"lent"}}
{"line":2,"status":409,"body":{"code":"on_loan"}}
`), nil
	}, nil).As(userID(t, "TORM0001"))

	var got []string
	command := dems.Command{Op: dems.AddEvent, Event: eventKey(t, dems.Seminar, "TORM100519"), Capacity: 1}
	for answer, err := range api.Batch(t.Context(), slices.Values([]dems.Command{command, command})) {
		if err != nil {
			t.Fatal(err)
		}

		if result, err := answer.Result(); err == nil {
			got = append(got, result.Unknown.String())
		} else {
			got = append(got, answer.Err.CodeName())
		}
	}
	check(t, nil, "[/outcome lent on_loan]", fmt.Sprint(got))
}

func TestBrowseGoesOnAfterAnUnknownKey(t *testing.T) {
	pages := map[string]string{
		"":           `{"events":[{"eventID":"TOR#a"}],"next":"play/TOR#a"}`,
		"play/TOR#a": `{"events":[{"eventID":"TORM100519","eventType":"seminars"}],"next":"seminars/TORM100519"}`,

		"seminars/TORM100519": `{"events":[{"eventID":"TORA100519"}],"sequence":7,"next":"seminar/TORA100519"}`,
	}
	api := clientOf(t, func(request *http.Request) (*http.Response, error) {
		return jsonAnswer(200, "application/json", pages[request.URL.Query().Get("after")]), nil
	}, nil)

	page, err := api.Browse(t.Context(), dems.Browse{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	check(t, nil, "3 7 seminar/TORA100519", fmt.Sprint(len(page.Events), page.PageBody.Sequence, page.Next))
	check(t, nil, "/events/0/eventID TOR#a, /events/1/eventType seminars", page.Unknown.String())

	pages["play/TOR#a"] = pages[""]
	_, err = api.Browse(t.Context(), dems.Browse{Limit: 1})
	wantError(t, err, dems.Internal)
}

// FuzzNewerLines checks that no member keeps a change or a line of an export from being read, or vanishes.
func FuzzNewerLines(f *testing.F) {
	for _, change := range newerChanges {
		_, members, _ := strings.Cut(change[0], ",")
		f.Add(members)
	}

	f.Fuzz(func(t *testing.T, members string) {
		line := []byte(`{"id":"1.0","time":"2031-05-01T09:00:00Z","op":"addEvent","a/b":[1],` + members + "}")
		isValid := jsontext.Value(line).IsValid()

		change, unknown, err := client.ReadChange(line)
		if (err == nil) != isValid || isValid && (change.ID.Index != 1 || unknown["/a~1b"] != "[1]") {
			t.Errorf("as a change: %v, %v", unknown, err)
		}

		exported, err := client.ReadExportLine(line)
		if (err == nil) != isValid || isValid && exported.Unknown["/a~1b"] != "[1]" {
			t.Errorf("as a line of an export: %v, %v", exported.Unknown, err)
		}
	})
}
