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

// slowly is lawful work on a machine that needs more than twice the limit for it.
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
	for range 120 {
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

func withSlowReplay(t *testing.T, test func(c *lastSeat)) {
	for _, nodes := range []int{1, 3} {
		for _, level := range []cluster.Level{cluster.Level4, cluster.MaxLevel} {
			t.Run(fmt.Sprintf("%d nodes at level %d", nodes, level), func(t *testing.T) {
				story.Run(t, func(t *testing.T) {
					c := sellLastSeatWith(t, nodes, level, slowly)
					c.sellToX()
					c.plant(everyTime, c.IDs()...)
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
	withSlowReplay(t, func(c *lastSeat) { c.supervise(3*time.Minute, c.IDs()...) })
}

func TestSameProgramTriesASlowEntryAgain(t *testing.T) {
	withSlowReplay(t, func(c *lastSeat) {
		for _, id := range c.IDs() {
			c.StopNode(id) // at once, and without an error
		}
		c.plant(0, c.IDs()...)
		for _, id := range c.IDs() {
			c.StartNode(id) // the last one finds that the others are past the entry
			time.Sleep(3 * time.Second)
		}
	})
}

// n1 may have voted on the entry, so n2 needs n3 to refuse it. Both are in a long try when n3 returns.
func TestLongTryEndsForARefusal(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeatWith(t, 3, cluster.MaxLevel, hanging)
		c.KillNode("n3")
		c.plant(everyTime, c.IDs()...)
		_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX))
		c.KillNode("n1")
		c.StartNode("n1")
		c.superviseUntilStuck("n1", "n2")
		c.supervise(7*time.Minute, "n1", "n2")

		for _, near := range []cluster.NodeID{"n1", "n2"} { // too far for a hasty question
			c.Network.SetLink(c.Address("n3"), c.Address(near), faultnet.Link{Delay: 300 * time.Millisecond})
		}
		c.StartNode("n3")
		c.supervise(time.Minute, c.IDs()...)
		c.expectSoldToY()
		c.awaitIncarnations(1, 1, 1)
	})
}
