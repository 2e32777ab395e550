package testcluster

import (
	"context"
	"fmt"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// pollInterval is the time between checks of a condition.
const pollInterval = 2 * time.Millisecond

// Eventually waits until check returns nil.
func (c *Cluster) Eventually(what string, check func(ctx context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	for err := check(ctx); err != nil; {
		if !wait.For(ctx, pollInterval) {
			c.t.Fatalf("%s: %v", what, err)
		}
		if now := check(ctx); now == nil || ctx.Err() == nil { // else the error only says that ctx ended
			err = now
		}
	}
}

// Status returns the status of a running node.
func (c *Cluster) Status(id cluster.NodeID) cluster.NodeStatus {
	c.t.Helper()
	status, err := c.Node(id).Status(c.t.Context())
	if err != nil {
		c.t.Fatalf("status of %s: %v", id, err)
	}
	return status
}

// WaitReady waits until a node answers reads.
func (c *Cluster) WaitReady(id cluster.NodeID) {
	c.t.Helper()
	c.Eventually(fmt.Sprintf("%s becomes ready", id), func(context.Context) error {
		if status := c.Status(id); !status.Ready || status.Fresh {
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
}

// WaitLeader waits until a majority of the running nodes knows the same leader, which runs, and
// returns its ID.
func (c *Cluster) WaitLeader() cluster.NodeID {
	c.t.Helper()
	var leader cluster.NodeID
	c.Eventually("a leader", func(ctx context.Context) error {
		followers := make(map[cluster.NodeID]int)
		for id := range c.members {
			status, _ := c.Node(id).Status(ctx) // empty if the node has ended
			leader = status.Leader
			followers[leader]++
			if c.members[leader] != nil && followers[leader] >= quorum.Majority(len(c.peers)) {
				return nil
			}
		}
		return fmt.Errorf("nodes follow %v", followers)
	})
	return leader
}

// WaitApplied waits until a node has applied an index.
func (c *Cluster) WaitApplied(id cluster.NodeID, index uint64) {
	c.t.Helper()
	c.Eventually(fmt.Sprintf("%s applies %d", id, index), func(context.Context) error {
		if applied := c.Status(id).Applied; applied < index {
			return fmt.Errorf("applied %d", applied)
		}
		return nil
	})
}

// Propose proposes an entry, to one leader after another until it is ordered, and returns the
// leader's reply.
func (c *Cluster) Propose(entry []byte) cluster.BatchReply {
	c.t.Helper()
	var reply cluster.BatchReply
	c.Eventually("a proposal succeeds", func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		reply, err = c.clients[c.WaitLeader()].Propose(ctx, entry)
		if cluster.KindOf(err) == cluster.BadRequest {
			c.t.Fatal(err)
		}
		return err
	})
	return reply
}

// OpenSession registers a front end with a session of that number.
func (c *Cluster) OpenSession(session uint64) cluster.BatchReply {
	c.t.Helper()
	return c.Propose(Registration("fe1", session))
}

// Registration returns the entry that registers a front end with a session.
func Registration(id string, session uint64) []byte {
	return cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry,
		Registration: cluster.Registration{
			ID: id, Address: "http://" + id, Version: "test", Time: time.UnixMilli(1), Session: session,
		}})
}

// WaitEqual waits until all running nodes have applied everything and have equal city logs. It
// fails the test at once if two nodes have different states at one index.
func (c *Cluster) WaitEqual() {
	c.t.Helper()
	c.Eventually("equal states", c.equalStates)
	c.Eventually("equal city logs", c.equalLogs)
}

func (c *Cluster) equalStates(context.Context) error {
	digests := make(map[uint64]cluster.NodeStatus)
	for id := range c.members {
		status := c.Status(id)
		if other, found := digests[status.Applied]; found && other.Digest != status.Digest {
			c.t.Fatalf("at index %d %s has digest %s, %s has %s", status.Applied, other.ID, other.Digest, id,
				status.Digest)
		}
		digests[status.Applied] = status
	}
	if len(digests) > 1 {
		return fmt.Errorf("different indexes: %v", digests)
	}
	return nil
}
