package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// This file checks the time limits of docs/internals/testing.md in virtual time. Only timers and messages
// take time there, so a busy machine changes nothing.

// timed is a cluster with a front end, for measuring how long requests take.
type timed struct {
	*testcluster.Cluster
	core             *frontend.Core
	leader, follower cluster.NodeID // at the start
}

// slowest are the durations of the slowest requests.
type slowest struct{ write, read time.Duration }

// measure starts a cluster with the production timeouts, and calls fail while one client writes and another reads. It
// returns how long the slowest requests took. No request may fail.
func measure(t *testing.T, fail func(*timed)) slowest { return measureWithTolerance(t, 0, fail) }

// productionTimeouts gives a node the default timeouts, lengthened by tolerance.
func productionTimeouts(tolerance time.Duration) func(*node.Config) {
	return func(config *node.Config) {
		config.Settings = node.DefaultConfig().Settings
		config.PauseTolerance = tolerance
		config.EnableFaults = true
	}
}

// measureWithTolerance is like measure, for nodes whose election timeout exceeds the default by tolerance.
func measureWithTolerance(t *testing.T, tolerance time.Duration, fail func(*timed)) (took slowest) {
	c := &timed{Cluster: testcluster.Start(t, testcluster.Config{Change: productionTimeouts(tolerance)})}
	c.Network.SetAll(faultnet.Link{Delay: 500 * time.Microsecond})
	c.core, c.leader = c.Core("fe1"), c.WaitLeader()
	c.follower = c.IDs()[(slices.Index(c.IDs(), c.leader)+1)%len(c.IDs())]
	write := dems.Command{Op: dems.AddEvent, By: managerOf(testEvent(0)), Event: testEvent(0), Capacity: 1}
	read := dems.Command{Op: dems.GetBookingSchedule, By: testCustomer(0), Customer: testCustomer(0)}
	request(t, c.core.Do, write) // opens the session

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	repeat := func(do func()) {
		clients.Go(func() {
			for due := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-due {
				do()
			}
		})
	}
	repeat(func() { took.write = max(took.write, request(t, c.core.Do, write)) })
	repeat(func() { took.read = max(took.read, request(t, c.core.Read, read)) })
	time.Sleep(time.Second)
	fail(c)
	time.Sleep(time.Second)
	stop()
	clients.Wait()
	return took
}

// request returns the duration of a request that has to succeed.
func request(
	t *testing.T, do func(context.Context, dems.Command) (frontend.Reply, error), command dems.Command,
) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	command.Time = time.Now()
	if reply, err := do(ctx, command); err != nil || reply.Result.Code != dems.OK {
		t.Errorf("%s: %+v, %v", command.Op, reply, err)
	}
	return time.Since(command.Time)
}

// kill ends a node without a last message.
func (c *timed) kill(id cluster.NodeID) {
	c.Node(id).Kill()
	c.Unplug(id)
	_ = c.DropNode(id) // says that it was killed and has no socket
}

// waitIncident waits for an incident about a node.
func (c *timed) waitIncident(kind cluster.IncidentKind, id cluster.NodeID) {
	c.Eventually(fmt.Sprint(kind, " of ", id), func(ctx context.Context) error {
		all, err := c.core.Incidents(ctx, 0)
		if slices.ContainsFunc(all, func(i cluster.Incident) bool { return i.Kind == kind && i.Node == id }) {
			return nil
		}
		return errors.Join(err, fmt.Errorf("incidents %v", all))
	})
}

func expectWithin(t *testing.T, what string, got, limit time.Duration) {
	t.Helper()
	t.Logf("%s: %v", what, got)
	if got > limit {
		t.Errorf("%s: %v, at most %v wanted", what, got, limit)
	}
}

func TestPauseOfKilledLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := measure(t, func(c *timed) { c.kill(c.leader) })
		expectWithin(t, "slowest write", took.write, 150*time.Millisecond)
		expectWithin(t, "slowest read", took.read, 250*time.Millisecond)
	})
}

func TestPauseOfHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := measure(t, func(c *timed) {
			if err := c.core.Transfer(t.Context(), c.follower); err != nil {
				t.Error(err)
			}
		})
		expectWithin(t, "slowest request", max(took.write, took.read), 50*time.Millisecond)
	})
}

func TestDeadFollowerChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := measure(t, func(c *timed) {
			before := c.Status(c.leader)
			c.kill(c.follower)
			time.Sleep(8 * time.Second) // longer than the 5 s after which the leader's messages to it time out
			if after := c.Status(c.leader); after.Leader != c.leader || after.Term != before.Term {
				t.Errorf("%s leads in term %d, after %s in term %d", after.Leader, after.Term, c.leader, before.Term)
			}
		})
		expectWithin(t, "slowest request", max(took.write, took.read), 50*time.Millisecond)
	})
}

func TestDurationOfReplacement(t *testing.T) {
	for _, kind := range []cluster.FaultKind{cluster.WrongResults, cluster.WrongState} {
		for _, role := range []string{"follower", "leader"} {
			t.Run(fmt.Sprint(kind, " ", role), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testDurationOfReplacement(t, kind, role == "leader") })
			})
		}
	}
}

func testDurationOfReplacement(t *testing.T, kind cluster.FaultKind, ofLeader bool) {
	took := measure(t, func(c *timed) {
		victim, injected := c.follower, time.Now()
		if ofLeader {
			victim = c.leader
		}
		if err := c.core.Inject(t.Context(), victim, cluster.Fault{Kind: kind}); err != nil {
			t.Fatal(err)
		}
		c.waitIncident(cluster.ConvictionIncident, victim)
		expectWithin(t, "convicted", time.Since(injected), 100*time.Millisecond)
		c.waitIncident(cluster.ReadditionIncident, victim)
		expectWithin(t, "voter again", time.Since(injected), 2*time.Second)
	})
	expectWithin(t, "slowest request", max(took.write, took.read), 50*time.Millisecond) // as for a handover
}
