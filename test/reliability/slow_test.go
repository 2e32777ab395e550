//go:build linux

package reliability

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/test/internal/harness"
)

const slowDeadline = 15 * time.Minute

// The largest removals are no hang on a tenth of a processor, nor is a pause of a minute in the middle of them. A
// restart on such a machine gets through them.
func TestLongWorkEndsNoNode(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("chairs/", nodes), func(t *testing.T) { removeSlowly(t, nodes, (*hall).pairsIntoChairs) })
		t.Run(fmt.Sprint("million/", nodes), func(t *testing.T) { removeSlowly(t, nodes, (*hall).fullEventIntoAnother) })
	}
}

func removeSlowly(t *testing.T, nodes int, prepare func(*hall) dems.Command) {
	c := harness.StartProcesses(t, nodes)
	h := hallWith(t, c.URL, c.Tokens())
	remove := prepare(h)
	pids := func() (all []int) {
		for _, name := range c.Nodes {
			all = append(all, c.Child(name).Command.Process.Pid)
		}
		return all
	}

	// The client gives up early. Otherwise its repeats would keep the nodes busy until they have a snapshot.
	remove.Key = "removal"
	before, began, restore := applied(&c.Cluster), time.Now(), throttle(pids())
	asking, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := h.api.Do(asking, remove); err == nil {
		t.Fatal("the removal has ended before the pause")
	}
	restore()
	pause(pids(), time.Minute)

	restore = throttle(pids())
	harness.Eventually(t, slowDeadline, "the event is gone", func() error {
		if _, err := h.api.Do(t.Context(), dems.Command{Op: dems.GetEvent, Event: remove.Event}); dems.CodeOf(err) != dems.EventNotFound {
			return fmt.Errorf("it is answered with the error %v", err)
		}
		return nil
	})
	t.Logf("the removal has taken %v beside the pause", time.Since(began)-time.Minute)
	later := h.addEvent("afterwards", 20)
	h.sell(later, 20, 1)
	for _, name := range c.Nodes {
		c.Kill(name)
		if taken := harness.Snapshots(c.DataDir, name); len(taken) > 0 && harness.SnapshotIndex(taken[0]) > before {
			t.Errorf("%s has a snapshot, and will not execute the removal again", name)
		}
	}
	restore()

	for _, name := range c.Nodes {
		c.Start(name)
	}
	began, restore = time.Now(), throttle(pids())
	c.WaitHealthy(slowDeadline)
	restore()
	t.Logf("the restart has taken %v", time.Since(began))

	c.ExpectNoAccusations()
	if answer, err := h.api.Do(t.Context(), remove); err != nil || !answer.Replayed {
		t.Errorf("the removal has no stored success: %v", err)
	}
	if answer, err := h.api.Do(t.Context(), dems.Command{Op: dems.GetEvent, Event: later}); err != nil || answer.Event.Booked != 20 {
		t.Errorf("the later orders are not all there: %v", err)
	}
	if hangs := c.Logged(c.Nodes, "work hangs"); hangs > 0 {
		t.Errorf("lawful work was taken for a hang %d times", hangs)
	}
}

// fullEventIntoAnother sells the largest event, and returns the removal that moves its guests.
func (h *hall) fullEventIntoAnother() dems.Command {
	full, empty := h.addEvent("full", dems.MaxCapacity), h.addEvent("empty", dems.MaxCapacity)
	h.sell(full, dems.MaxCapacity/4, 4)
	return dems.Command{Op: dems.RemoveEvent, Event: full, To: empty}
}

// pairsIntoChairs sells the largest hall to pairs, and returns the removal that moves them to chairs without neighbours.
func (h *hall) pairsIntoChairs() dems.Command {
	const perRow = 100
	var chairs []string
	for i := range perRow {
		chairs = append(chairs, fmt.Sprint(i+1))
	}

	withPlan := func(name, places string) dems.EventKey {
		plan := dems.Plan{ID: dems.PlanID("TOR:" + name)}
		for row := range dems.MaxPlaces / perRow {
			plan.Rows = append(plan.Rows, dems.PlanRow{Section: name, Row: fmt.Sprint(row + 1), Places: places})
		}
		if _, err := h.api.PutPlan(h.b.Context(), plan); err != nil {
			h.b.Fatal(err)
		}
		return h.addEventWith(name, dems.MaxPlaces, plan.ID)
	}

	rows, single := withPlan("rows", fmt.Sprint("1-", perRow)), withPlan("chairs", strings.Join(chairs, "|"))
	h.sell(rows, dems.MaxPlaces/20*9, 2) // the last places would not be side by side
	return dems.Command{Op: dems.RemoveEvent, Event: rows, To: single}
}
