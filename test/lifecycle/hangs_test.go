package lifecycle

import (
	"context"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/story"
)

// hanging is a bug that blocks a command until its node notices the hang, after about 15 s, and exits.
func hanging(failed context.Context) { <-failed.Done() }

// supervise acts like systemd for the given time: it restarts each of these nodes when it exits.
func (c *lastSeat) supervise(length time.Duration, ids ...cluster.NodeID) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(time.Second) {
		for _, id := range ids {
			select {
			case <-c.Node(id).Done():
				_ = c.DropNode(id) // the error only reports the planted bug
				c.StartNode(id)
			default:
			}
		}
	}
}

// The nodes refuse a command that keeps hanging on a majority. A node that hangs alone is replaced.
func TestCommandThatHangs(t *testing.T) {
	for name, test := range map[string]struct {
		nodes       int
		running     int // the first nodes; the others are down during the booking
		hanging     int // how many nodes have the bug, from n1 on
		times       int // how often the booking hangs on each of them
		want        dems.Code
		incarnation uint64 // of n1 in the end; 2 if it was replaced
	}{
		"on the only node":        {nodes: 1, running: 1, hanging: 1, times: everyTime, want: dems.CommandFailed, incarnation: 1},
		"once on the only node":   {nodes: 1, running: 1, hanging: 1, times: 1, want: dems.OK, incarnation: 1},
		"on all nodes":            {nodes: 3, running: 3, hanging: 3, times: everyTime, want: dems.CommandFailed, incarnation: 1},
		"beside a dead node":      {nodes: 3, running: 2, hanging: 3, times: everyTime, want: dems.CommandFailed, incarnation: 1},
		"once beside a dead node": {nodes: 3, running: 2, hanging: 1, times: 1, want: dems.OK, incarnation: 1},
		"on one node alone":       {nodes: 3, running: 3, hanging: 1, times: everyTime, want: dems.OK, incarnation: 2},
	} {
		t.Run(name, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := startLastSeatWith(t, test.nodes, hanging)
				running, dead := c.IDs()[:test.running], c.IDs()[test.running:]
				for _, id := range dead {
					c.KillNode(id)
				}
				c.plantBug(test.times, c.IDs()[:test.hanging]...)

				_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX)) // may time out; the retry below returns the outcome
				c.supervise(time.Minute, running...)
				c.expect(test.want, c.booking(customerX))
				for _, id := range dead {
					c.StartNode(id)
				}
				c.awaitIncarnations(test.incarnation, 1, 1)
			})
		})
	}
}

// The second command is already in every node's log when the first one makes the nodes restart. Both must be refused.
func TestTwoCommandsThatHang(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeatWith(t, 3, hanging)
		other, second := c.Core("fe2"), c.booking(customerX)
		second.Key = "second"
		time.Sleep(2 * time.Second) // fe2 connects to the nodes
		c.plantBug(everyTime, c.IDs()...)
		// A leader that hangs takes no more requests, so both have to arrive before it begins the first.
		c.slowDown(c.IDs()...)

		var asking sync.WaitGroup
		asking.Go(func() { _, _ = story.Ask(other, 5*time.Second, second) })
		_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX))
		asking.Wait()

		c.supervise(time.Minute, c.IDs()...)
		for _, id := range c.IDs() {
			// Notes are the refusals that the node has stored.
			if said, err := c.Node(id).Testify(t.Context()); err != nil || len(said.Notes) != 2 {
				t.Fatalf("%s has not refused both commands: %v, %v", id, said.Notes, err)
			}
		}
		c.expect(dems.CommandFailed, second)
		c.expectSoldToY()
	})
}

func TestAcknowledgedCommandThatHangsIsNotRefused(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeatWith(t, 3, hanging)
		c.expect(dems.OK, c.booking(customerX))

		c.plantBug(1, c.IDs()...)
		c.restartAll() // the booking hangs when the nodes replay it
		c.supervise(time.Minute, c.IDs()...)
		c.expect(dems.EventFull, c.booking(customerY)) // X still has the only seat
	})
}

// n3 needs the word of both peers to refuse the command, but the new address of n1 comes later in the log.
func TestStuckNodeFindsAPeerThatHasMoved(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeatWith(t, 3, hanging)
		c.KillNode("n3")
		c.plantBug(everyTime, "n1", "n2")
		_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX)) // may time out; the retry below returns the outcome
		c.supervise(time.Minute, "n1", "n2")
		c.expect(dems.CommandFailed, c.booking(customerX))

		// n3 stores entries, so the move has a majority.
		c.StopNode("n1")
		c.StartNode("n3")
		c.Place("n1", "new-"+c.Address("n1"))
		time.Sleep(3 * time.Second)                                             // until n3 has a leader
		_ = story.Change(c.core, 5*time.Second, putNode("n1", c.Address("n1"))) // only n2 applies it, so the front end cannot confirm it
		c.StartNode("n1")
		c.awaitIncarnations(1, 1, 1)
	})
}
