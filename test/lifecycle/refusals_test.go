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
	"dems/node/offline"
	"dems/test/faultnet"
	"dems/test/internal/story"
)

// lastSeat is a cluster with an event of one seat. The commands of customer X trigger a bug on the nodes that plantBug
// has selected. If a majority hits the bug, the nodes refuse the command: they agree to skip it, and each stores a note
// of that. Whether customer Y can then book shows whether X got the seat. See docs/internals/decisions/bugs.md.
type lastSeat struct {
	*story.Cluster
	t     *testing.T
	core  *frontend.Core
	event dems.EventKey

	mu       sync.Mutex
	failures map[cluster.NodeID]int // how many more times each node hits the bug

	onFailure atomic.Pointer[func(cluster.NodeID)] // if set, it is called just before a node hits the bug
	slow      sync.Map                             // has the ids of the nodes that wait 100 ms before they begin an entry
}

const (
	customerX, customerY = 1, 2
	everyTime            = 1 << 30 // for plantBug
)

// startLastSeat starts that many nodes. The bug is a panic.
func startLastSeat(t *testing.T, nodes int) *lastSeat {
	return startLastSeatWith(t, nodes, func(context.Context) { panic("planted") })
}

// startLastSeatWith also takes the bug. The bug's context is cancelled when its node has failed.
func startLastSeatWith(t *testing.T, nodes int, bug func(failed context.Context)) *lastSeat {
	c := newLastSeat(t, nodes, bug)
	c.StartAll()
	c.core = c.Core("fe1")
	c.expect(dems.OK, c.adding())
	c.WaitEqual()
	return c
}

// newLastSeat is like startLastSeatWith, but starts no server, and doesn't add the event.
func newLastSeat(t *testing.T, nodes int, bug func(failed context.Context)) *lastSeat {
	id, _ := dems.ParseEventID("TORM100531")
	c := &lastSeat{t: t, event: dems.EventKey{Type: dems.Seminar, ID: id}, failures: map[cluster.NodeID]int{}}
	c.Cluster = story.New(t, nodes, func(config *node.Config) {
		id := config.ID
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
	return c
}

// adding returns the command that creates the event.
func (c *lastSeat) adding() dems.Command {
	manager, _ := dems.ParseUserID("TORM0001")
	return dems.Command{Op: dems.AddEvent, By: manager, Event: c.event, Capacity: 1}
}

func (c *lastSeat) takeFailure(id cluster.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures[id]--
	return c.failures[id] >= 0
}

// plantBug makes the next executions of X's commands fail on these nodes, the given number of times.
func (c *lastSeat) plantBug(times int, ids ...cluster.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		c.failures[id] = times
	}
}

func (c *lastSeat) fixBug(ids ...cluster.NodeID) { c.plantBug(0, ids...) }

func (c *lastSeat) slowDown(ids ...cluster.NodeID) {
	for _, id := range ids {
		c.slow.Store(id, true)
	}
}

// booking always has the same idempotency key, so sending it again returns the outcome of the first attempt.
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

// expectSoldToY checks that the booking of X is refused, and that Y gets the seat.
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

// awaitIncarnations waits until the nodes have equal states, and checks the incarnations of n1, n2 and n3, as far as
// they exist. Incarnation 1 means that a node was never replaced.
func (c *lastSeat) awaitIncarnations(want ...uint64) {
	c.t.Helper()
	time.Sleep(15 * time.Second) // enough for a replacement, if one is due
	c.WaitEqual()
	for _, member := range c.Status("n1").Members {
		i := slices.Index(c.IDs(), member.ID)
		if member.Incarnation != want[i] || member.Suffrage != cluster.Voter {
			c.t.Errorf("%+v, and not incarnation %d", member, want[i])
		}
	}
}

// n3 misses the refusal, and the bug is then fixed. The command must stay refused when n3 catches up, and after a
// replacement, a restart and a recovery.
func TestRefusedCommandNeverReturns(t *testing.T) {
	for _, absence := range []string{"dead", "cut off"} {
		t.Run(absence, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := startLastSeat(t, 3)
				c.plantBug(everyTime, "n1", "n2")
				for _, other := range c.IDs() {
					c.Network.SetLink(c.Address(other), c.Address("n3"), faultnet.Link{Cut: true})
					c.Network.SetLink(c.Address("n3"), c.Address(other), faultnet.Link{Cut: true})
				}
				if absence == "dead" {
					c.KillNode("n3")
				}
				time.Sleep(2 * time.Second) // n1 or n2 becomes the leader
				c.expectSoldToY()
				time.Sleep(2 * time.Second)

				c.fixBug("n1", "n2")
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
				wantDigest := c.Status("n2").Digest
				c.KillNode("n2")
				if got, err := offline.Recover(t.Context(), c.Dir("n2"), 0, io.Discard); err != nil || got.Head.ID.Digest != wantDigest {
					t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, wantDigest)
				}
			})
		})
	}
}

// n3 doesn't have the bug, and is behind when the others refuse the command. It has to skip the command too.
func TestRefusalWhileARepairedNodeCatchesUp(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		write := func(entries int) {
			for range entries {
				c.expect(dems.OK, dems.Command{
					Op: dems.AddEvent, By: dems.UserID{City: c.event.ID.City, Role: dems.Manager}, Event: c.event, Capacity: 1,
				})
				time.Sleep(100 * time.Millisecond)
			}
		}

		c.plantBug(everyTime, "n1", "n2")
		c.KillNode("n3")
		write(30) // a backlog of 3 s for the slow n3
		c.slowDown("n3")
		c.StartNode("n3")
		write(20) // as fast as n3 applies them, so it stays behind
		c.expectSoldToY()
		c.awaitIncarnations(1, 1, 1)
	})
}

func TestRecoverDoesNotGuessWhetherACommandWasRefused(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		c.plantBug(everyTime, "n3")
		c.expect(dems.OK, c.booking(customerX))
		time.Sleep(300 * time.Millisecond) // n3 hits the bug; the booking did not wait for it

		c.KillNode("n3")
		_, err := offline.Recover(t.Context(), c.Dir("n3"), 0, io.Discard)
		if _, isObstacle := errors.AsType[*offline.Obstacle](err); !isObstacle {
			t.Errorf("before the node knows: %v", err)
		}

		c.fixBug("n3")
		c.StartNode("n3")
		c.awaitIncarnations(1, 1, 1)
		c.KillNode("n3")
		if got, err := offline.Recover(t.Context(), c.Dir("n3"), 0, io.Discard); err != nil || got.Bookings != 1 {
			t.Errorf("afterwards: %d bookings, %v", got.Bookings, err)
		}
	})
}

// n3 receives the refused entry, but only n2 is there to report the refusal, and one report isn't enough. n3 waits at
// that entry, so a recovery of its directory must stop there too.
func TestRecoverStopsWhereItsNodeWaitsForPeers(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		c.KillNode("n3")
		c.plantBug(everyTime, "n1", "n2")
		c.expectSoldToY()

		c.KillNode("n1")
		c.StartNode("n3")
		time.Sleep(10 * time.Second)
		c.KillNode("n3")
		_, err := offline.Recover(t.Context(), c.Dir("n3"), 0, io.Discard)
		if _, isObstacle := errors.AsType[*offline.Obstacle](err); !isObstacle {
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
		c := startLastSeat(t, 3)
		putBack := c.keepLog("n1")
		c.KillNode("n3")
		c.plantBug(everyTime, "n1", "n2")
		c.expectSoldToY()
		time.Sleep(time.Second)

		c.fixBug("n1", "n2")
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
		c := startLastSeat(t, 1)
		c.plantBug(everyTime, "n1")
		c.expectSoldToY()
		wantDigest := c.Status("n1").Digest
		c.KillNode("n1")

		path := filepath.Join(c.Dir("n1"), "raft.db")
		data, err := os.ReadFile(path)
		// Change the key under which raft.db stores the refusals. failures.json has a second copy of them.
		damaged := bytes.ReplaceAll(data, []byte("Refusals"), []byte("Refusalr"))
		if err = errors.Join(err, os.WriteFile(path, damaged, 0o600)); err != nil || bytes.Equal(data, damaged) {
			t.Fatalf("raft.db is not damaged: %v", err)
		}
		if got, err := offline.Recover(t.Context(), c.Dir("n1"), 0, io.Discard); err != nil || got.Head.ID.Digest != wantDigest {
			t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, wantDigest)
		}
	})
}

func TestRecoverKnowsARefusalThatAnOlderLogLacks(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 1)
		path := filepath.Join(c.Dir("n1"), "raft.db")
		var older atomic.Pointer[[]byte] // has the entry, but not its note
		c.onFailure.Store(new(func(cluster.NodeID) {
			data, _ := os.ReadFile(path)
			older.CompareAndSwap(nil, &data)
		}))
		c.plantBug(everyTime, "n1")
		c.expectSoldToY()
		c.KillNode("n1")

		if err := os.WriteFile(path, *older.Load(), 0o600); err != nil {
			t.Fatal(err)
		}
		// X's booking is refused, and Y's isn't in the older log.
		if got, err := offline.Recover(t.Context(), c.Dir("n1"), 0, io.Discard); err != nil || got.Bookings != 0 {
			t.Errorf("%d bookings, %v", got.Bookings, err)
		}
	})
}

// A node gets the failures.json of another cluster, which has refused a command at the same index and term. The node
// must ignore it. Indexes and terms repeat like this after a restore.
func TestRefusalsOfAnotherFolderCountForNothing(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		other, c := startLastSeat(t, 1), startLastSeat(t, 1)
		other.plantBug(everyTime, "n1")
		other.expect(dems.CommandFailed, c.booking(customerX))
		c.expect(dems.OK, c.booking(customerX))
		if a, b := other.Status("n1"), c.Status("n1"); a.Applied != b.Applied || a.Term != b.Term {
			t.Fatalf("the bookings are in different entries: %+v, %+v", a, b)
		}

		wantDigest := c.Status("n1").Digest
		c.KillNode("n1")
		if err := os.Link(filepath.Join(other.Dir("n1"), "failures.json"), filepath.Join(c.Dir("n1"), "failures.json")); err != nil {
			t.Fatal(err)
		}

		if got, err := offline.Recover(t.Context(), c.Dir("n1"), 0, io.Discard); err != nil || got.Head.ID.Digest != wantDigest {
			t.Errorf("recovered %v, %v, and not %v", got.Head.ID, err, wantDigest)
		}
		c.StartNode("n1")
		time.Sleep(3 * time.Second)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}

// X's booking is acknowledged by n1 and n3. Then n1's raft.db is rolled back, so that the entry looks new to both n1
// and n2, and both hit the bug. They must not refuse it, because n1 has already voted on it.
func TestOlderLogHelpsToRefuseNothing(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		putBack := c.keepLog("n1")
		c.KillNode("n2")
		c.expect(dems.OK, c.booking(customerX))
		time.Sleep(time.Second)

		c.plantBug(everyTime, c.IDs()...)
		c.KillNode("n1")
		c.KillNode("n3")
		putBack()
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		time.Sleep(20 * time.Second) // ample time for a wrong refusal

		c.fixBug(c.IDs()...)
		c.restartAll()
		c.awaitIncarnations(1, 1, 1)
		c.expect(dems.EventFull, c.booking(customerY))
	})
}

func TestAcknowledgedCommandIsNeverRefused(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := startLastSeat(t, nodes)
				c.expect(dems.OK, c.booking(customerX))

				c.plantBug(everyTime, c.IDs()...)
				c.restartAll()
				time.Sleep(20 * time.Second) // ample time for a wrong refusal
				for _, id := range c.IDs() {
					c.Eventually("stuck", func(ctx context.Context) error {
						health, err := c.Node(id).Health(ctx)
						if !cluster.NewProblems(health.Problems...).Has(cluster.Stuck) {
							return errors.Join(err, fmt.Errorf("%s has %v", id, health.Problems))
						}
						return nil
					})
				}

				c.fixBug(c.IDs()...)
				c.restartAll()
				c.awaitIncarnations(1, 1, 1)
				c.expect(dems.EventFull, c.booking(customerY))
			})
		})
	}
}

// A command that fails only once is executed again, and succeeds.
func TestPassingFaultIsNotMadePermanent(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := startLastSeat(t, nodes)
				if nodes == 3 {
					c.KillNode("n3")
				}
				c.plantBug(1, "n1")
				c.expect(dems.OK, c.booking(customerX))
			})
		})
	}
}

func TestNodeThatFailsAloneIsReplaced(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		if err := c.core.Transfer(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		c.plantBug(everyTime, "n1")
		c.expect(dems.OK, c.booking(customerX))
		c.expect(dems.EventFull, c.booking(customerY))
		c.awaitIncarnations(2, 1, 1)
	})
}

func TestRepeatingAFailedCommandDoesNoHarm(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		c.plantBug(everyTime, c.IDs()...)
		c.expectSoldToY()

		// X is held back after three failures, of which one was above. See fsm/hold_back.go.
		for i, want := range []dems.Code{dems.CommandFailed, dems.CommandFailed, dems.RateLimited, dems.RateLimited} {
			again := c.booking(customerX)
			again.Key = fmt.Sprint(i)

			// Twenty new customers book at the same time, and must get their normal result.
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
		c := startLastSeat(t, 3)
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

// One peer's note of a refusal isn't enough (see above), unless the node hits the bug itself. Here, n3 has only n1's
// note.
func TestOwnFailureConfirmsOneNote(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := startLastSeat(t, 3)
		c.plantBug(everyTime, c.IDs()...)
		c.KillNode("n3")
		c.expectSoldToY()

		c.KillNode("n2")
		c.StartNode("n3")
		time.Sleep(3 * time.Second)
		c.expectSoldToY()
	})
}

// The nodes in killed crash at the moment when they hit the bug. Those in down are stopped throughout.
func TestRefusalOutlastsKills(t *testing.T) {
	for name, test := range map[string]struct {
		nodes        int
		down, killed []cluster.NodeID
	}{
		"the only node":         {nodes: 1, killed: []cluster.NodeID{"n1"}},
		"all nodes":             {nodes: 3, killed: []cluster.NodeID{"n1", "n2", "n3"}},
		"one beside a dead one": {nodes: 3, down: []cluster.NodeID{"n3"}, killed: []cluster.NodeID{"n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			story.Run(t, func(t *testing.T) {
				c := startLastSeat(t, test.nodes)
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
				c.plantBug(everyTime, c.IDs()...)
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
