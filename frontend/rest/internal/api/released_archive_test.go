package api

import (
	"net/http"
	"slices"
	"strconv"
	"testing"

	"github.com/go-json-experiment/json"

	"dems"
)

// Clients before 0.7.0 don't know "bookings":"archive", so they get a change without that field. They also get a list
// of more than fewOrders orders at the top level, where their webhook relay can split it.
func TestArchiveAsEachClientGetsIt(t *testing.T) {
	id, _ := dems.ParseEventID("TORM100519")
	customer, _ := dems.ParseUserID("TORC:ann")

	for _, test := range []struct {
		agent, bookings string // the User-Agent, and the wanted value of "bookings"
		inside, atTop   int    // the number of orders in "archived" and in "archivedOrders"
	}{
		{agent: "curl/8.0", bookings: "archive", inside: fewOrders + 1},
		{agent: "dems-client/0.7.0", bookings: "archive", inside: fewOrders + 1},
		{agent: "dems-client/0.6.0"},
		{agent: "dems-client/0.6.0", inside: fewOrders},
		{agent: "dems-client/0.6.0", atTop: fewOrders + 1},
		{agent: "dems-client/0.3.0", atTop: fewOrders + 1},
	} {
		change := dems.Change{Outcome: dems.Removed, Archived: &dems.Archived{Tickets: 500, Used: 7}}
		change.Op, change.Bookings, change.Event = dems.RemoveEvent, dems.Archive, dems.EventKey{Type: dems.Seminar, ID: id}
		change.Key = `,"bookings":"archive"` // resembles the field that is removed, but must stay intact
		for i := range test.inside + test.atTop {
			order := dems.ShortenedOrder{OrderKey: dems.OrderKey{Customer: customer, ID: strconv.Itoa(i)}, Revision: 9}
			change.Archived.Orders = append(change.Archived.Orders, order)
		}

		var sent []byte
		// AppendChange passes its output to spill piece by piece, and returns the last piece.
		spill := func(output []byte) []byte {
			sent = append(sent, output...)
			return output[:0]
		}
		request := &http.Request{Header: http.Header{"User-Agent": {test.agent}}}
		spill(AppendChange([]byte(`{"change":`), request, &change, spill))

		var page struct {
			Change struct {
				Key      string                `json:"key"`
				Bookings string                `json:"bookings"`
				Archived dems.Archived         `json:"archived"`
				AtTop    []dems.ShortenedOrder `json:"archivedOrders"`
			} `json:"change"`
		}
		err := json.Unmarshal(append(sent, '}'), &page)
		got := page.Change
		isWhole := got.Key == change.Key && got.Archived.Tickets == 500 && got.Archived.Used == 7 &&
			slices.Equal(slices.Concat(got.Archived.Orders, got.AtTop), change.Archived.Orders)
		if err != nil || !isWhole || got.Bookings != test.bookings || len(got.AtTop) != test.atTop {
			t.Errorf("%+v: %v in %.500s", test, err, sent)
		}
	}
}
