//go:build linux

package reliability

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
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

	var answer *client.Result
	began, restore, removed := time.Now(), throttle(pids()), make(chan error, 1)
	go func() {
		var err error
		answer, err = h.api.Do(t.Context(), remove)
		removed <- err
	}()
	time.Sleep(time.Second)
	restore()
	if len(removed) > 0 {
		t.Fatal("the removal has ended before the pause")
	}
	pause(pids(), time.Minute)
	restore = throttle(pids())
	err := <-removed
	restore()
	harness.MustSucceed(t, err)
	t.Logf("the removal has taken %v beside the pause", time.Since(began)-time.Minute)

	h.sell(h.addEvent("afterwards", 20), 20, 1)
	for _, name := range c.Nodes {
		c.Kill(name)
		if taken := harness.Snapshots(c.DataDir, name); len(taken) > 0 && harness.SnapshotIndex(taken[0]) >= answer.Sequence {
			t.Fatalf("%s has a snapshot, and will not execute the removal again", name)
		}
	}
	for _, name := range c.Nodes {
		c.Start(name)
	}
	began, restore = time.Now(), throttle(pids())
	c.WaitHealthy(slowDeadline)
	restore()
	t.Logf("the restart has taken %v", time.Since(began))

	c.ExpectNoAccusations()
	if got := c.WaitEqual(slowDeadline).Nodes[0].Applied; got <= answer.Sequence {
		t.Errorf("the removal was entry %d, and the nodes are at %d", answer.Sequence, got)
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
