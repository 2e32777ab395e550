package lifecycle

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/test/faultnet"
	"dems/test/internal/story"
)

// slowly simulates a correct command on a slow machine. It takes more than twice the 15 s after which a node assumes a
// hang and exits (bugs.StepLimit). After two such exits, the node reports stuck, and keeps trying with longer limits.
func slowly(failed context.Context) { wait.For(failed, 40*time.Second) }

// sellToX has X book, cancel and book again through do, so the log has several entries that can be slow.
func (c *lastSeat) sellToX(do func(dems.Command)) {
	for i, op := range []dems.Op{dems.BookEvent, dems.CancelEvent, dems.BookEvent} {
		command := c.booking(customerX)
		command.Op, command.Key = op, fmt.Sprint("step-", i)
		do(command)
	}
}

// soldAtTheFloor returns a running cluster that has sold the seat to X.
func soldAtTheFloor(t *testing.T, nodes int) *lastSeat {
	c := startLastSeatWith(t, nodes, slowly)
	c.sellToX(func(command dems.Command) { c.expect(dems.OK, command) })
	c.WaitEqual()
	return c
}

// soldAtLevel4 is like soldAtTheFloor, but the entries are from before the raise, at a level that cannot refuse commands.
func soldAtLevel4(t *testing.T, nodes int) *lastSeat {
	c := newLastSeat(t, nodes, slowly)
	old := c.OldData(cluster.Level4)
	old.Do(c.adding())
	c.sellToX(func(command dems.Command) { old.Do(command) })
	old.Write()

	c.StartAll()
	c.core = c.Core("fe1")
	c.expect(dems.EventFull, c.booking(customerY+1))
	c.WaitEqual()
	return c
}

// superviseUntilStuck supervises some nodes until each shows the problem stuck.
func (c *lastSeat) superviseUntilStuck(ids ...cluster.NodeID) {
	c.t.Helper()
	for range 120 { // seconds
		c.supervise(time.Second, ids...)
		stuck := 0
		for _, id := range ids {
			health, _ := c.Node(id).Health(c.t.Context())
			if problems := cluster.NewProblems(health.Problems...); problems.Has(cluster.Stuck) && isTrying(problems) {
				stuck++
			}
		}
		if stuck == len(ids) {
			return
		}
	}
	c.t.Fatal("the nodes are not stuck")
}

func isTrying(problems cluster.Problems) bool {
	return strings.Contains(problems.String(), "keeps trying")
}

// withSlowReplay restarts a cluster whose acknowledged commands have become slow, and calls test once all nodes are
// stuck. Afterwards, no node may have been replaced, and X must still have the seat.
func withSlowReplay(t *testing.T, test func(c *lastSeat)) {
	for _, nodes := range []int{1, 3} {
		for name, sold := range map[string]func(*testing.T, int) *lastSeat{"level 4": soldAtLevel4, "the floor": soldAtTheFloor} {
			t.Run(fmt.Sprintf("%d nodes with entries of %s", nodes, name), func(t *testing.T) {
				story.Run(t, func(t *testing.T) {
					c := sold(t, nodes)
					c.plantBug(everyTime, c.IDs()...)
					c.restartAll()
					c.superviseUntilStuck(c.IDs()...)

					test(c)
					c.awaitIncarnations(1, 1, 1)
					c.expect(dems.EventFull, c.booking(customerY))
				})
			})
		}
	}
}

func TestSlowReplayGetsThrough(t *testing.T) {
	// Three commands of 40 s each, and time for another restart.
	withSlowReplay(t, func(c *lastSeat) { c.supervise(3*time.Minute, c.IDs()...) })
}

// Once the machine is fast again, a restart is enough. The node doesn't need a new binary.
func TestSameProgramTriesASlowEntryAgain(t *testing.T) {
	withSlowReplay(t, func(c *lastSeat) {
		for _, id := range c.IDs() {
			c.StopNode(id) // at once, and without an error
		}
		c.fixBug(c.IDs()...)
		for _, id := range c.IDs() {
			c.StartNode(id) // the last one finds that the others are past the entry
			time.Sleep(3 * time.Second)
		}
	})
}

// n1 restarts during the hang, so it may have voted on the entry, and its failures don't count towards a refusal. n2
// therefore needs n3. When n3 returns, n1 and n2 have to abandon their long attempts, and refuse the command.
func TestLongTryEndsForARefusal(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeatWith(t, 3, hanging)
		c.KillNode("n3")
		c.plantBug(everyTime, c.IDs()...)
		_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX)) // times out
		c.KillNode("n1")
		c.StartNode("n1")
		c.superviseUntilStuck("n1", "n2")
		c.supervise(7*time.Minute, "n1", "n2") // their time limits grow to several minutes

		for _, near := range []cluster.NodeID{"n1", "n2"} { // slower than the first timeout for asking a peer, 100 ms
			c.Network.SetLink(c.Address("n3"), c.Address(near), faultnet.Link{Delay: 300 * time.Millisecond})
		}
		c.StartNode("n3")
		c.supervise(time.Minute, c.IDs()...)
		c.expectSoldToY()
		c.awaitIncarnations(1, 1, 1)
	})
}
