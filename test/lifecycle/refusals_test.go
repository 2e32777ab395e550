package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/internal/story"
)

// lastSeat is a cluster that sells one seat. The booking of customer X panics on the nodes that have the bug.
type lastSeat struct {
	*story.Cluster
	t     *testing.T
	core  *frontend.Core
	event dems.EventKey

	mu       sync.Mutex
	failures map[cluster.NodeID]int // that are left

	onFailure atomic.Pointer[func(cluster.NodeID)]
	slow      sync.Map // has the ids of the nodes that wait 100 ms before they begin an entry
}

const (
	customerX, customerY = 1, 2
	everyTime            = 1 << 30
)

func sellLastSeat(t *testing.T, nodes int) *lastSeat {
	return sellLastSeatWith(t, nodes, cluster.Level5, func(context.Context) { panic("planted") })
}

// sellLastSeatWith takes the bug, whose context ends when its node has failed.
func sellLastSeatWith(t *testing.T, nodes int, level cluster.Level, bug func(failed context.Context)) *lastSeat {
	c := &lastSeat{t: t, failures: map[cluster.NodeID]int{}}
	c.Cluster = story.Start(t, nodes, func(config *node.Config) {
		id := config.ID
		config.Level = level
		var failed context.Context
		config.Applying = func(ctx context.Context, _ uint64) {
			failed = ctx
			if _, isSlow := c.slow.Load(id); isSlow {
				time.Sleep(100 * time.Millisecond)
			}
		}
		config.Halfway = func(command *dems.Command) {
			if command.Customer.Number == customerX && c.takeFailure(id) {
				if do := c.onFailure.Load(); do != nil {
					(*do)(id)
				}
				bug(failed)
			}
		}
	})

	manager, _ := dems.ParseUserID("TORM0001")
	id, _ := dems.ParseEventID("TORM100531")
	c.core, c.event = c.Core("fe1"), dems.EventKey{Type: dems.Seminar, ID: id}
	c.expect(dems.OK, dems.Command{Op: dems.AddEvent, By: manager, Event: c.event, Capacity: 1})
	c.WaitEqual()
	return c
}

func (c *lastSeat) takeFailure(id cluster.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures[id]--
	return c.failures[id] >= 0
}

func (c *lastSeat) plant(times int, ids ...cluster.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		c.failures[id] = times
	}
}

func (c *lastSeat) slowDown(ids ...cluster.NodeID) {
	for _, id := range ids {
		c.slow.Store(id, true)
	}
}

func (c *lastSeat) booking(customer uint16) dems.Command {
	by := dems.UserID{City: c.event.ID.City, Role: dems.Customer, Number: customer}
	return dems.Command{Op: dems.BookEvent, By: by, Customer: by, Event: c.event, Key: "key"}
}

func (c *lastSeat) expect(want dems.Code, command dems.Command) {
	c.t.Helper()
	if reply, err := story.Ask(c.core, 5*time.Second, command); err != nil || reply.Result.Code != want {
		c.t.Errorf("%s by %s: %v, %v, and not %v", command.Op, command.By, reply.Result.Code, err, want)
	}
}

func (c *lastSeat) expectSoldToY() {
	c.t.Helper()
	c.expect(dems.CommandFailed, c.booking(customerX))
	c.expect(dems.OK, c.booking(customerY))
}

func (c *lastSeat) restartAll() {
	for _, id := range c.IDs() {
		c.KillNode(id)
	}
	for _, id := range c.IDs() {
		c.StartNode(id)
	}
}

// awaitIncarnations waits until the nodes are equal, and are some incarnations.
func (c *lastSeat) awaitIncarnations(want ...uint64) {
	c.t.Helper()
	time.Sleep(15 * time.Second)
	c.WaitEqual()
	for _, member := range c.Status("n1").Members {
		i := slices.Index(c.IDs(), member.ID)
		if member.Incarnation != want[i] || member.Suffrage != cluster.Voter {
			c.t.Errorf("%+v, and not incarnation %d", member, want[i])
		}
	}
}

func TestRefusedCommandNeverReturns(t *testing.T) {
	for _, absence := range []string{"dead", "cut off"} {
		t.Run(absence, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := sellLastSeat(t, 3)
				c.plant(everyTime, "n1", "n2")
				for _, other := range c.IDs() {
					c.Network.SetLink(c.Address(other), c.Address("n3"), faultnet.Link{Cut: true})
					c.Network.SetLink(c.Address("n3"), c.Address(other), faultnet.Link{Cut: true})
				}
				if absence == "dead" {
					c.KillNode("n3")
				}
				time.Sleep(2 * time.Second)
				c.expectSoldToY()
				time.Sleep(2 * time.Second)

				c.plant(0, "n1", "n2")
				c.Network.Heal()
				if absence == "dead" {
					c.StartNode("n3")
				}
				c.awaitIncarnations(1, 1, 1)

				if err := c.core.Replace(t.Context(), "n2"); err != nil {
					t.Fatal(err)
				}
				c.awaitIncarnations(1, 2, 1)
				c.restartAll()
				c.awaitIncarnations(1, 2, 1)
				c.expectSoldToY()

				c.WaitEqual()
				had := c.Status("n2").Digest
				c.KillNode("n2")
				if got, err := node.Recover(t.Context(), c.Dir("n2"), io.Discard); err != nil || got.Head.ID.Digest != had {
					t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, had)
				}
			})
		})
	}
}

func TestRefusalWhileARepairedNodeCatchesUp(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		write := func(entries int) {
			for range entries {
				c.expect(dems.OK, dems.Command{
					Op: dems.AddEvent, By: dems.UserID{City: c.event.ID.City, Role: dems.Manager}, Event: c.event, Capacity: 1,
				})
				time.Sleep(100 * time.Millisecond)
			}
		}

		c.plant(everyTime, "n1", "n2")
		c.KillNode("n3")
		write(30)
		c.slowDown("n3")
		c.StartNode("n3")
		write(20)
		c.expectSoldToY()
		c.awaitIncarnations(1, 1, 1)
	})
}

func TestRecoverDoesNotGuessWhetherACommandWasRefused(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		c.plant(everyTime, "n3")
		c.expect(dems.OK, c.booking(customerX))
		time.Sleep(300 * time.Millisecond)

		c.KillNode("n3")
		_, err := node.Recover(t.Context(), c.Dir("n3"), io.Discard)
		if _, isNamed := errors.AsType[*node.Obstacle](err); !isNamed {
			t.Errorf("before the node knows: %v", err)
		}

		c.plant(0, "n3")
		c.StartNode("n3")
		c.awaitIncarnations(1, 1, 1)
		c.KillNode("n3")
		if got, err := node.Recover(t.Context(), c.Dir("n3"), io.Discard); err != nil || got.Bookings != 1 {
			t.Errorf("afterwards: %d bookings, %v", got.Bookings, err)
		}
	})
}

func TestRecoverStopsWhereItsNodeWaitsForPeers(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		c.KillNode("n3")
		c.plant(everyTime, "n1", "n2")
		c.expectSoldToY()

		c.KillNode("n1")
		c.StartNode("n3")
		time.Sleep(10 * time.Second)
		c.KillNode("n3")
		_, err := node.Recover(t.Context(), c.Dir("n3"), io.Discard)
		if _, isNamed := errors.AsType[*node.Obstacle](err); !isNamed {
			t.Errorf("recover does not stop at the refused command: %v", err)
		}
	})
}

// keepLog copies the raft.db of a node. The function that it returns puts the copy back, once the node is stopped.
func (c *lastSeat) keepLog(id cluster.NodeID) (putBack func()) {
	c.KillNode(id)
	path := filepath.Join(c.Dir(id), "raft.db")
	older, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	c.StartNode(id)
	time.Sleep(3 * time.Second)

	return func() {
		if err := os.WriteFile(path, older, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestRefusalOutlastsAnOlderLog(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		putBack := c.keepLog("n1")
		c.KillNode("n3")
		c.plant(everyTime, "n1", "n2")
		c.expectSoldToY()
		time.Sleep(time.Second)

		c.plant(0, "n1", "n2")
		c.KillNode("n1")
		c.KillNode("n2")
		putBack()
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		c.awaitIncarnations(1, 1, 1)
		c.expectSoldToY()
	})
}

func TestRecoverKnowsARefusalThatTheLogHasLost(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 1)
		c.plant(everyTime, "n1")
		c.expectSoldToY()
		had := c.Status("n1").Digest
		c.KillNode("n1")

		path := filepath.Join(c.Dir("n1"), "raft.db")
		data, err := os.ReadFile(path)
		damaged := bytes.ReplaceAll(data, []byte("Refusals"), []byte("Refusalr"))
		if err = errors.Join(err, os.WriteFile(path, damaged, 0o600)); err != nil || bytes.Equal(data, damaged) {
			t.Fatalf("raft.db is not damaged: %v", err)
		}
		if got, err := node.Recover(t.Context(), c.Dir("n1"), io.Discard); err != nil || got.Head.ID.Digest != had {
			t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, had)
		}
	})
}

func TestRecoverKnowsARefusalThatAnOlderLogLacks(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 1)
		path := filepath.Join(c.Dir("n1"), "raft.db")
		var older atomic.Pointer[[]byte] // has the entry, but not its note
		c.onFailure.Store(new(func(cluster.NodeID) {
			data, _ := os.ReadFile(path)
			older.CompareAndSwap(nil, &data)
		}))
		c.plant(everyTime, "n1")
		c.expectSoldToY()
		c.KillNode("n1")

		if err := os.WriteFile(path, *older.Load(), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := node.Recover(t.Context(), c.Dir("n1"), io.Discard); err != nil || got.Bookings != 0 {
			t.Errorf("%d bookings, %v", got.Bookings, err)
		}
	})
}

// Indexes and terms repeat in another cluster, as they do after a restoration.
func TestRefusalsOfAnotherFolderCountForNothing(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		other, c := sellLastSeat(t, 1), sellLastSeat(t, 1)
		other.plant(everyTime, "n1")
		other.expect(dems.CommandFailed, c.booking(customerX))
		c.expect(dems.OK, c.booking(customerX))
		if a, b := other.Status("n1"), c.Status("n1"); a.Applied != b.Applied || a.Term != b.Term {
			t.Fatalf("the bookings are in different entries: %+v, %+v", a, b)
		}

		had := c.Status("n1").Digest
		c.KillNode("n1")
		if err := os.Link(filepath.Join(other.Dir("n1"), "failures.json"), filepath.Join(c.Dir("n1"), "failures.json")); err != nil {
			t.Fatal(err)
		}

		if got, err := node.Recover(t.Context(), c.Dir("n1"), io.Discard); err != nil || got.Head.ID.Digest != had {
			t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, had)
		}
		c.StartNode("n1")
		time.Sleep(3 * time.Second)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}

// n1 and n2 both get the entry after their start, but n1 has voted on it before.
func TestOlderLogHelpsToRefuseNothing(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		putBack := c.keepLog("n1")
		c.KillNode("n2")
		c.expect(dems.OK, c.booking(customerX))
		time.Sleep(time.Second)

		c.plant(everyTime, c.IDs()...)
		c.KillNode("n1")
		c.KillNode("n3")
		putBack()
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		time.Sleep(20 * time.Second)

		c.plant(0, c.IDs()...)
		c.restartAll()
		c.awaitIncarnations(1, 1, 1)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}

func TestAcknowledgedCommandIsNeverRefused(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := sellLastSeat(t, nodes)
				c.expect(dems.OK, c.booking(customerX))

				c.plant(everyTime, c.IDs()...)
				c.restartAll()
				time.Sleep(20 * time.Second)
				for _, id := range c.IDs() {
					c.Eventually("stuck", func(ctx context.Context) error {
						health, err := c.Node(id).Health(ctx)
						if !cluster.NewProblems(health.Problems...).Has(cluster.Stuck) {
							return errors.Join(err, fmt.Errorf("%s has %v", id, health.Problems))
						}
						return nil
					})
				}

				c.plant(0, c.IDs()...)
				c.restartAll()
				c.awaitIncarnations(1, 1, 1)
				c.expect(dems.EventFull, c.booking(customerY))
			})
		})
	}
}

func TestPassingFaultIsNotMadePermanent(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := sellLastSeat(t, nodes)
				if nodes == 3 {
					c.KillNode("n3")
				}
				c.plant(1, "n1")
				c.expect(dems.OK, c.booking(customerX))
			})
		})
	}
}

func TestNodeThatFailsAloneIsReplaced(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		if err := c.core.Transfer(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		c.plant(everyTime, "n1")
		c.expect(dems.OK, c.booking(customerX))
		c.expect(dems.EventFull, c.booking(customerY))
		c.awaitIncarnations(2, 1, 1)
	})
}

func TestRepeatingAFailedCommandDoesNoHarm(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		c.plant(everyTime, c.IDs()...)
		c.expectSoldToY()

		for i, want := range []dems.Code{dems.CommandFailed, dems.CommandFailed, dems.RateLimited, dems.RateLimited} {
			again := c.booking(customerX)
			again.Key = fmt.Sprint(i)

			var others sync.WaitGroup
			for other := range 20 {
				others.Go(func() { c.expect(dems.EventFull, c.booking(uint16(100*(i+1)+other))) })
			}
			c.expect(want, again)
			others.Wait()
		}
		c.expectSoldToY()
		c.awaitIncarnations(1, 1, 1)
	})
}

// falseWitness is a node that says that it has refused a command.
type falseWitness struct {
	*node.Node
	note cluster.Refusal
}

func (w falseWitness) Testify(ctx context.Context) (cluster.Testimony, error) {
	said, err := w.Node.Testify(ctx)
	said.Notes = []cluster.Refusal{w.note}
	return said, err
}

func TestFalseNoteRefusesNothing(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		c.KillNode("n2")
		reply, err := story.Ask(c.core, 5*time.Second, c.booking(customerX))
		if err != nil {
			t.Fatal(err)
		}
		sold := cluster.Refusal{Index: reply.Result.Sequence, Term: c.Status("n3").Term}
		c.Node("n3").Serve(falseWitness{c.Node("n3").Node, sold})

		c.KillNode("n1")
		c.StartNode("n2")
		time.Sleep(10 * time.Second)
		if applied := c.Status("n2").Applied; applied >= sold.Index {
			t.Errorf("n2 has applied %d on the word of n3", applied)
		}

		c.StartNode("n1")
		c.awaitIncarnations(1, 1, 1)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}

func TestOwnFailureConfirmsOneNote(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		c.plant(everyTime, c.IDs()...)
		c.KillNode("n3")
		c.expectSoldToY()

		c.KillNode("n2")
		c.StartNode("n3")
		time.Sleep(3 * time.Second)
		c.expectSoldToY()
	})
}

func TestRefusalOutlastsKills(t *testing.T) {
	for name, test := range map[string]struct {
		nodes        int
		down, killed []cluster.NodeID
	}{
		"the only node":         {1, nil, []cluster.NodeID{"n1"}},
		"all nodes":             {3, nil, []cluster.NodeID{"n1", "n2", "n3"}},
		"one beside a dead one": {3, []cluster.NodeID{"n3"}, []cluster.NodeID{"n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := sellLastSeat(t, test.nodes)
				for _, id := range test.down {
					c.KillNode(id)
				}

				victims := map[cluster.NodeID]*node.Node{}
				for _, id := range test.killed {
					victims[id] = c.Node(id).Node
				}
				c.onFailure.Store(new(func(id cluster.NodeID) {
					if victim := victims[id]; victim != nil {
						victim.Kill()
					}
				}))
				c.plant(everyTime, c.IDs()...)
				_, _ = story.Ask(c.core, 3*time.Second, c.booking(customerX)) // nobody can answer

				for _, id := range test.killed {
					c.KillNode(id)
					c.StartNode(id)
				}
				time.Sleep(10 * time.Second)
				c.expectSoldToY()
			})
		})
	}
}
