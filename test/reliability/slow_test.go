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

// TestLongWorkEndsNoNode checks that a node does not mistake slow but valid work for a hang. It removes the largest
// possible events while the nodes get a tenth of a processor, and suspends them for a minute in the middle. Then it
// restarts them, so that they replay the removal just as slowly.
func TestLongWorkEndsNoNode(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("chairs/", nodes), func(t *testing.T) { removeSlowly(t, nodes, (*benchCluster).pairsIntoSingleSeats) })
		t.Run(fmt.Sprint("million/", nodes), func(t *testing.T) { removeSlowly(t, nodes, (*benchCluster).fullEventIntoAnother) })
	}
}

func removeSlowly(t *testing.T, nodes int, prepare func(*benchCluster) dems.Command) {
	c := harness.StartProcesses(t, nodes)
	bench := connectBenchCluster(t, c.URL, c.Tokens())
	remove := prepare(bench)
	pids := func() (all []int) {
		for _, name := range c.Nodes {
			all = append(all, c.Child(name).Command.Process.Pid)
		}
		return all
	}

	// The client gives up early. Its retries would add log entries until the nodes take a snapshot, and then the
	// restart would not replay the removal.
	remove.Key = "removal"
	before, began, unthrottle := highestApplied(&c.Cluster), time.Now(), throttle(pids())
	asking, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := bench.api.Do(asking, remove); err == nil {
		t.Fatal("the removal has ended before the pause")
	}
	unthrottle()
	pause(pids(), time.Minute)

	unthrottle = throttle(pids())
	harness.Eventually(t, slowDeadline, "the event is gone", func() error {
		if _, err := bench.api.Do(t.Context(), dems.Command{Op: dems.GetEvent, Event: remove.Event}); dems.CodeOf(err) != dems.EventNotFound {
			return fmt.Errorf("it is answered with the error %v", err)
		}
		return nil
	})
	t.Logf("the removal has taken %v beside the pause", time.Since(began)-time.Minute)

	const laterOrders = 20 // of one seat each
	later := bench.addEvent("afterwards", laterOrders)
	bench.sell(later, laterOrders, 1)
	for _, name := range c.Nodes {
		c.Kill(name)
		if taken := harness.Snapshots(c.DataDir, name); len(taken) > 0 && harness.SnapshotIndex(taken[0]) > before {
			t.Errorf("%s has a snapshot, and will not execute the removal again", name)
		}
	}
	unthrottle()

	for _, name := range c.Nodes {
		c.Start(name)
	}
	began, unthrottle = time.Now(), throttle(pids())
	c.WaitHealthy(slowDeadline)
	unthrottle()
	t.Logf("the restart has taken %v", time.Since(began))

	c.ExpectNoAccusations()
	if answer, err := bench.api.Do(t.Context(), remove); err != nil || !answer.Replayed {
		t.Errorf("the removal has no stored success: %v", err)
	}
	if answer, err := bench.api.Do(t.Context(), dems.Command{Op: dems.GetEvent, Event: later}); err != nil || answer.Event.Booked != laterOrders {
		t.Errorf("the later orders are not all there: %v", err)
	}
	if hangs := c.Logged(c.Nodes, "work hangs"); hangs > 0 {
		t.Errorf("valid work was taken for a hang %d times", hangs)
	}
}

// fullEventIntoAnother sells the largest event, and returns the removal that moves its guests.
func (c *benchCluster) fullEventIntoAnother() dems.Command {
	full, empty := c.addEvent("full", dems.MaxCapacity), c.addEvent("empty", dems.MaxCapacity)
	const seatsPerOrder = 4
	c.sell(full, dems.MaxCapacity/seatsPerOrder, seatsPerOrder)
	return dems.Command{Op: dems.RemoveEvent, Event: full, To: empty}
}

// pairsIntoSingleSeats sells 90% of the largest seating plan to pairs. It returns the removal that moves them to a plan
// with an aisle (|) between any two seats, where each search for adjacent seats fails.
func (c *benchCluster) pairsIntoSingleSeats() dems.Command {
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
		if _, err := c.api.PutPlan(c.b.Context(), plan); err != nil {
			c.b.Fatal(err)
		}
		return c.addEventWith(name, dems.MaxPlaces, plan.ID)
	}

	rows, single := withPlan("rows", fmt.Sprint("1-", perRow)), withPlan("chairs", strings.Join(chairs, "|"))
	const pairs = dems.MaxPlaces / 2 / 10 * 9 // not all, because the last free seats would not be side by side
	c.sell(rows, pairs, 2)
	return dems.Command{Op: dems.RemoveEvent, Event: rows, To: single}
}
