package traffic

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

// TestProgramme shows that the clients meet the rules of level 3 under any monthly limit, and that the model
// explains each group alone, also from the file of the history.
func TestProgramme(t *testing.T) {
	happened := make(map[string]int)
	for _, limit := range []*int{new(0), new(1), nil} {
		synctest.Test(t, func(t *testing.T) {
			settings := dems.Settings{MonthlyLimit: limit}
			w := newWire(t)
			w.delay = 5 * time.Millisecond
			for _, change := range []cluster.Change{{Kind: cluster.Raise}, {Kind: cluster.PutSettings, Settings: settings}} {
				if _, err := w.cluster.Change(t.Context(), change); err != nil {
					t.Fatal(err)
				}
			}

			traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.BoxOffice, c.Settings = 14, limit != nil, &settings })
			recorder.BeginSettings(settings).Settle(history.Answered, dems.Result{}, nil)
			runAndSettle(t, w, traffic, 4_000/shortening)
			checkFindings(t, traffic)
			checkLinearizable(t, throughFile(t, recorder.Operations()))
			countProgramme(happened, recorder.Operations())

			if err := traffic.Clear(t.Context()); err != nil {
				t.Fatal(err)
			}
			ofOwnType, err := traffic.API.As(manager(traffic.calendar.cities[0].City, 1)).ListEventsOfType(t.Context(), ownType)
			if err != nil || len(ofOwnType.Events)+countEvents(t, w) != 0 {
				t.Errorf("events are left, or %v", err)
			}
		})
	}

	for _, what := range []string{
		"own customer: monthly_limit", "own type, own ID true", "own type, own ID false", "a new month for seats",
		"rebooked by title", "rebooked to a target",
	} {
		if happened[what] == 0 && shortening == 1 {
			t.Errorf("%q never happened, but %v", what, happened)
		}
	}
}

func throughFile(t *testing.T, operations []history.Operation) []history.Operation {
	t.Helper()
	var file bytes.Buffer
	if err := history.Write(&file, operations); err != nil {
		t.Fatal(err)
	}

	read, err := history.Read(&file)
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// countProgramme counts the situations of level 3 in a history.
func countProgramme(happened map[string]int, operations []history.Operation) {
	months := make(map[dems.EventKey]uint8)
	for _, o := range operations {
		c, r := &o.Command, &o.Result
		if c.Customer.IsOwn() {
			happened["own customer: "+r.Code.String()]++
		}
		if r.Booking.TypeName == ownType {
			happened[fmt.Sprint("own type, own ID ", r.Booking.ID.IsOwn())]++
		}

		if c.Op == dems.AddEvent && r.Code == dems.OK {
			month := r.Event.Place().Date.Month
			if r.Event.Booked > 0 && months[c.Event] != month {
				happened["a new month for seats"]++
			}
			months[c.Event] = month
		}

		for _, affected := range r.Affected {
			switch {
			case c.To != dems.EventKey{}:
				happened[affected.Outcome.String()+" to a target"]++
			case c.Event.ID.IsOwn():
				happened[affected.Outcome.String()+" by title"]++
			}
		}
	}
}
