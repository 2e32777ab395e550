package traffic

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

// TestProgramme shows that the clients meet the rules of custom IDs and types under any monthly limit, and that the model
// explains each group alone, also from the file of the history.
func TestProgramme(t *testing.T) {
	limits := []*int{new(0), new(1), nil}
	cases := []string{
		"own customer: monthly_limit", "own type, own ID true", "own type, own ID false", "a new month for seats",
		"rebooked by title", "rebooked to a target",
	}
	if shortening > 1 { // the rare ones would take too many rounds
		cases = cases[:3]
	}

	runUntilAllHappen(t, len(limits), cases, func(t *testing.T, round int, happened map[string]int) {
		limit := limits[round%len(limits)]
		settings := dems.Settings{MonthlyLimit: limit}
		w := newWire(t)
		w.delay = 5 * time.Millisecond
		if _, err := w.cluster.Change(t.Context(), cluster.Change{Kind: cluster.PutSettings, Settings: settings}); err != nil {
			t.Fatal(err)
		}

		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.isPlain, c.Seed = 14, false, uint64(1+round) })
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

// runUntilAllHappen runs at least some rounds, each in a bubble, and further ones until every case has been counted.
// The scheduler decides how clients interleave, so no seed ensures that a round meets a rare case.
func runUntilAllHappen(t *testing.T, least int, cases []string, run func(t *testing.T, round int, happened map[string]int)) {
	t.Helper()
	const most = 60 // only clients that cannot bring a case about get so far

	happened := make(map[string]int)
	for round := 0; !t.Failed(); round++ {
		missing := slices.DeleteFunc(slices.Clone(cases), func(what string) bool { return happened[what] > 0 })
		if round >= least && len(missing) == 0 {
			return
		}
		if round == most {
			t.Fatalf("%q never happened, but %v", missing, happened)
		}

		synctest.Test(t, func(t *testing.T) { run(t, round, happened) })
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

// countProgramme counts the situations with custom IDs and types in a history.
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
			month := r.Event.Start().Date.Month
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
