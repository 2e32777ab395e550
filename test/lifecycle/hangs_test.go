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

// hanging is a failure that lasts until the node has reported it. The execution then ends, as a false hang does.
func hanging(failed context.Context) { <-failed.Done() }

// supervise starts nodes again that end, for some time.
func (c *lastSeat) supervise(length time.Duration, ids ...cluster.NodeID) {
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(time.Second) {
		for _, id := range ids {
			select {
			case <-c.Node(id).Done():
				_ = c.DropNode(id) // it has met the bug
				c.StartNode(id)
			default:
			}
		}
	}
}

func TestCommandThatHangs(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, running, hanging, times int
		want                           dems.Code
		incarnation                    uint64 // of n1 in the end
	}{
		"on the only node":        {1, 1, 1, everyTime, dems.CommandFailed, 1},
		"once on the only node":   {1, 1, 1, 1, dems.OK, 1},
		"on all nodes":            {3, 3, 3, everyTime, dems.CommandFailed, 1},
		"beside a dead node":      {3, 2, 3, everyTime, dems.CommandFailed, 1},
		"once beside a dead node": {3, 2, 1, 1, dems.OK, 1},
		"on one node alone":       {3, 3, 1, everyTime, dems.OK, 2},
	} {
		t.Run(name, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := sellLastSeatWith(t, test.nodes, cluster.Level6, hanging)
				running, dead := c.IDs()[:test.running], c.IDs()[test.running:]
				for _, id := range dead {
					c.KillNode(id)
				}
				c.plant(test.times, c.IDs()[:test.hanging]...)

				_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX)) // its key has the outcome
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

// The second one is in every log when the nodes start again.
func TestTwoCommandsThatHang(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeatWith(t, 3, cluster.Level6, hanging)
		other, second := c.Core("fe2"), c.booking(customerX)
		second.Key = "second"
		time.Sleep(2 * time.Second)
		c.plant(everyTime, c.IDs()...)
		// A leader that hangs takes no more requests, so both have to arrive before it begins the first.
		c.slowDown(c.IDs()...)

		var asking sync.WaitGroup
		asking.Go(func() { _, _ = story.Ask(other, 5*time.Second, second) })
		_, _ = story.Ask(c.core, 5*time.Second, c.booking(customerX))
		asking.Wait()

		c.supervise(time.Minute, c.IDs()...)
		for _, id := range c.IDs() {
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
		c := sellLastSeatWith(t, 3, cluster.Level6, hanging)
		c.expect(dems.OK, c.booking(customerX))

		c.plant(1, c.IDs()...)
		c.restartAll()
		c.supervise(time.Minute, c.IDs()...)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}
