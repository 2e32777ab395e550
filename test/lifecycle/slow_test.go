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

// sellToX has X book, cancel and book again, so the log has several entries that can be slow.
func (c *lastSeat) sellToX() {
	for i, op := range []dems.Op{dems.BookEvent, dems.CancelEvent, dems.BookEvent} {
		command := c.booking(customerX)
		command.Op, command.Key = op, fmt.Sprint("step-", i)
		c.expect(dems.OK, command)
	}
	c.WaitEqual()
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
		for _, level := range []cluster.Level{cluster.Level4, cluster.MaxLevel} { // level 4 can't refuse commands yet
			t.Run(fmt.Sprintf("%d nodes at level %d", nodes, level), func(t *testing.T) {
				story.Run(t, func(t *testing.T) {
					c := startLastSeatWith(t, nodes, level, slowly)
					c.sellToX()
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
		c := startLastSeatWith(t, 3, cluster.MaxLevel, hanging)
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
