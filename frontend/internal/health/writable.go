package health

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// successMemory is how long a successful write counts as evidence that writes work.
const successMemory = 2 * time.Second

// writeProblems returns the problem of a front end that could not commit a valid write now, and logs when that begins and
// ends. It asks no node, and writes nothing.
func (c *Checker) writeProblems() []cluster.Problem {
	obstacle := c.obstacle(c.Members.View())
	if obstacle == "" {
		c.CannotWrite.Clear(c.Logger, "this front end can take bookings again")
		return nil
	}

	c.CannotWrite.Report(c.Logger, slog.LevelError, "this front end cannot take bookings", "reason", obstacle)
	return []cluster.Problem{cluster.Problemf(cluster.CannotWrite, "It cannot take bookings: %s.", obstacle)}
}

// obstacle returns why a write would fail, or "" if no reason is known. It mostly relies on the polls, so it also works
// while no client is writing.
func (c *Checker) obstacle(view *members.View) string {
	writes := c.Writes.Outcomes()
	ready := view.Configuration.Ready(view.Peers())

	// Under heavy load or on a slow link, polls can time out although writes succeed.
	areSucceeding := time.Since(c.Writes.LastSuccess()).Abs() < successMemory // the clock may have been set back
	trustsPolls := !writes.OutweighPolls(time.Now()) && !areSucceeding

	// These conditions count only if a majority reports them, so that no single node can cause the problem or hide it.
	followsLeader := func(status *cluster.NodeStatus) bool { return view.HasLeader() && view.Leader.Is(status.Leader) }
	isFarBehind := func(status *cluster.NodeStatus) bool {
		return time.Since(status.Time) > cluster.MaxAhead
	}

	switch outdated := c.Outdated(); {
	case outdated != nil:
		return "the cluster has to be upgraded. " + strings.TrimSuffix(outdated.Detail, ".")
	case !view.HasVoters():
		return "it has not reached a majority of the nodes yet"
	case trustsPolls && ready < view.Majority():
		return fmt.Sprintf("only %d of %d voting nodes respond and are ready", ready, len(view.Voters))
	case trustsPolls && !view.MostReport(followsLeader):
		return "the nodes have no leader. If this lasts, check the network between them, and their disks"
	case view.MostReport(isFarBehind):
		return fmt.Sprintf("its clock is more than %.0f minutes ahead of the nodes' clocks. Set the clocks", cluster.MaxAhead.Minutes())
	case c.Writes.Session() == 0:
		return "the nodes have not opened a session for it yet"
	case c.Cities() == nil || !c.KnowsRevocations():
		return "it has not been able to read the cities and the revocations from the nodes yet"
	case view.LacksIntactMajority(): // a probe (test write) would miss this, because its command is a read
		return "a node's Raft log was deleted, and too few other nodes are intact. Follow the advice for data_deleted"
	case view.Short != "":
		return fmt.Sprintf("the nodes have nearly no %s left", view.Short)
	case writes.KeepFailing() && c.hasProbeFailed.Load():
		return "the nodes respond, but no majority of them confirms its writes. Check their logs, their disks and the network"
	}
	return ""
}

// probeIfInDoubt starts a probe, which is a test write, if the last write has failed, or if the polls fail. Without it,
// an idle front end would learn neither that a failure persists, nor that it is over.
func (c *Checker) probeIfInDoubt(ctx context.Context) {
	view := c.Members.View()
	c.noteAndProbe(ctx, view, view.Configuration.Ready(view.Peers()))
}
