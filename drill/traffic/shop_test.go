package traffic

import (
	"bytes"
	"fmt"
	"regexp"
	"testing"
	"time"

	"dems"
	"dems/drill/history"
	"dems/test/race"
)

// TestShop shows that the clients meet the rules of orders and tickets, that the model explains them from the
// file of the history, and that the file has no code.
func TestShop(t *testing.T) {
	t.Run("orders", func(t *testing.T) { testShop(t, shopCases) })
	t.Run("numbered seats", func(t *testing.T) { testShop(t, hallCases) })
	t.Run("reseating", func(t *testing.T) { testShop(t, reseatingCases) })
}

func testShop(t *testing.T, cases []string) {
	if shortening > 1 { // the rare ones would take too many rounds
		cases = cases[:3]
	}
	if race.Slowdown > 1 { // the run without the detector waits for the other cases, which can take five rounds
		cases = cases[:1]
	}

	runUntilAllHappen(t, 1, cases, func(t *testing.T, round int, happened map[string]int) {
		w := newWire(t)
		w.delay = 10 * time.Millisecond

		settings := dems.DefaultSettings()
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.isPlain, c.Seed = 14, false, uint64(1+round) })
		recorder.BeginSettings(settings).Settle(history.Answered, dems.Result{}, nil)
		runAndSettle(t, w, traffic, 12_000/shortening)
		checkFindings(t, traffic)

		operations := recorder.Operations()
		checkLinearizable(t, throughFile(t, operations))
		countShop(happened, operations)

		var file bytes.Buffer
		if err := history.Write(&file, operations); err != nil {
			t.Fatal(err)
		}
		if code := regexp.MustCompile(`"code":"[A-Z2-7]{26}"`).Find(file.Bytes()); code != nil {
			t.Errorf("the history has %s", code)
		}
		if err := traffic.Clear(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

var shopCases = []string{
	"putOrder held", "putOrder booked", "putOrder event_full", "putOrder too_many_seats", "putOrder unknown_category",
	"putOrder forbidden_role", "cancelOrder released", "cancelOrder cancelled", "cancelTicket cancelled",
	"checkIn already_checked_in", "checkIn unknown_ticket", "checkIn wrong_event", "undoCheckIn undone",
	"booked by S", "checkedIn by D", "a party waits", "an order is cancelled",
}

var reseatingCases = []string{"putOrder booked", "reseatTicket reseated", "putOrder order_not_found", "reseatTicket place_taken"}

var hallCases = []string{
	"putOrder booked", "replaceTicket replaced", "checkOut checkedOut", "checkOut not_inside", "putOrder place_taken",
	"putOrder not_together", "putOrder precondition_failed", "addEvent place_in_use", "removePlan plan_in_use",
	"checkedIn by M",
}

// countShop counts the situations of orders and tickets in a history.
func countShop(happened map[string]int, operations []history.Operation) {
	for _, o := range operations {
		c, r := &o.Command, &o.Result
		happened[fmt.Sprint(c.Op, " ", r.Code)]++
		happened[fmt.Sprint(c.Op, " ", r.Outcome)]++
		happened[fmt.Sprintf("%s by %c", r.Outcome, c.By.Role)]++

		if r.Outcome == dems.Waiting && c.Seats > 1 {
			happened["a party waits"]++
		}
		for _, affected := range r.Affected {
			if affected.OrderID != "" {
				happened["an order is "+affected.Outcome.String()]++
			}
		}
	}
}

// TestOversoldCategoryIsFound gives inspect a view with too many seats of a category.
func TestOversoldCategoryIsFound(t *testing.T) {
	for held, want := range []int{0, 1} {
		traffic := &Traffic{findings: invariants}
		k := &task{Pending: history.NewRecorder().Begin(1, 0, dems.Command{Op: dems.GetEvent}), group: &group{}}
		traffic.inspect(k, &dems.Result{Event: dems.EventView{
			Capacity: 9, Booked: 2, Held: uint32(held), Details: &dems.Details{Categories: "stalls=7,student=2"},
			ByCategory: &dems.ByCategory{{Name: "stalls"}, {Name: "student", Booked: 2, Held: uint32(held)}},
		}})

		if got := broken(traffic.Findings()); len(got) != want {
			t.Errorf("with %d held: %q", held, got)
		}
	}
}

func TestRepeatedCodeIsFound(t *testing.T) {
	for name, test := range map[string]struct {
		later codes
		want  int
	}{
		"right":         {codes{1: {1}, 2: {2}}, 0},
		"issued twice":  {codes{2: {1}}, 1},
		"a second code": {codes{1: {2}}, 1},
	} {
		traffic, read := &Traffic{findings: invariants}, history.NewRecorder().Begin(1, 0, dems.Command{Op: dems.GetOrder})
		traffic.inspectCodes(&task{Pending: read, codes: codes{1: {1}}})
		traffic.inspectCodes(&task{Pending: read, codes: test.later})

		if got := broken(traffic.Findings()); len(got) != test.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
