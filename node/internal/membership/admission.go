package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/program/safetext"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

// admissionInterval is how often a new node asks whether it was added.
const admissionInterval = 250 * time.Millisecond

// errRunning means that this node must not bootstrap a cluster, because a peer already belongs to a cluster with an ID.
// From feature level 2 on, a cluster gets its ID when bootstrapping is complete.
var errRunning = errors.New("the cluster is running")

// awaitAdmission waits until an operator has added this empty node to the running cluster of its peers, and then
// returns lifecycle.ErrAdmitted. Any other error says why the node cannot join.
//
// If mayBootstrap is true, it returns nil as soon as no peer reports a running cluster any more, so that the caller can
// try to bootstrap one.
func (j *Joiner) awaitAdmission(ctx context.Context, mayBootstrap bool) error {
	// Each reason for waiting is logged as a condition of its own. None needs to be cleared, because the node logs
	// "ready" when the wait is over.
	var reasons condition.Set[string]

	for ctx.Err() == nil {
		statuses, _ := j.Peers.LookAround(ctx)
		running := j.runningPeers(statuses)
		if len(running) == 0 && mayBootstrap {
			j.Peers.Follow(nil) // forget the nodes that the running cluster had reported
			return nil
		}

		why, err := j.enter(ctx, statuses)
		if err != nil {
			return err
		}

		if ctx.Err() == nil {
			j.logWaiting(reasons.Of(why), why, running)
		}
		wait.For(ctx, admissionInterval)
	}
	return ctx.Err()
}

// runningPeers returns the peers that belong to a cluster with an ID, according to statuses. A peer that is not in this
// node's flags counts only if its topology lists this node.
func (j *Joiner) runningPeers(statuses map[cluster.NodeID]cluster.NodeStatus) []cluster.NodeID {
	return slices.DeleteFunc(slices.Clone(j.Peers.All()), func(id cluster.NodeID) bool {
		topology := statuses[id].Topology
		return !topology.HasID() || j.Flags.Peers[id] == "" && topology.Site(j.Flags.Self).Address == ""
	})
}

// isCalledByCluster reports whether a running cluster exists although the flags may not list any of its current nodes.
// An empty node can discover such a cluster only because those nodes dial it.
//
// A caller that the flags list is asked only at the listed address, even if it has moved. Otherwise an initial node n2
// that is waiting for its own n1 and n3 could join another cluster with the same IDs, which still dials a reused address.
func (j *Joiner) isCalledByCluster(ctx context.Context) bool {
	for id := range j.Endpoint.CallingNodes() {
		if j.Flags.Peers[id] == "" && j.Folder.Newest == nil {
			statuses, _ := j.Peers.LookAround(ctx)
			return len(j.runningPeers(statuses)) > 0
		}
	}
	return false
}

func (j *Joiner) logWaiting(waiting *condition.Condition, why string, running []cluster.NodeID) {
	if len(running) == 0 {
		waiting.Report(j.Logger, slog.LevelWarn, "waiting for peers: no node of the cluster responds", "udp", j.Flags.Peers)
		return
	}
	waiting.Report(j.Logger, slog.LevelWarn, "waiting for peers: they already belong to a cluster", "peer", running[0],
		"udp", j.Flags.Peers[running[0]], "why", why)
}

// enter makes one attempt to join the running cluster whose nodes have reported statuses. If the node has to keep
// waiting, why gives the reason and err is nil. Otherwise err says why the node has to stop, which is
// lifecycle.ErrAdmitted if it has joined.
func (j *Joiner) enter(ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus) (why string, err error) {
	leader, found := j.leaderStatus(ctx, statuses)
	if !found {
		return "it holds data from a cluster that has no leader: " + foldersHint, nil
	}

	topology := &leader.Topology
	roster := quorum.Roster{MemberStatuses: leader.MemberStatuses}
	_, wasMember := roster.Of(j.Flags.Self)
	switch phase := topology.Site(j.Flags.Self).Phase; {
	case phase == "":
		return "this node has not been added yet; run: " + j.addCommand(), nil

	case !quorum.MayEnter(j.Flags.Self, topology, statuses):
		return fmt.Sprintf("the leader %s reports this node as %s, but too few nodes confirm that", leader.ID, phase), nil

	case phase == cluster.Removed:
		return "", RemovedError(j.Flags.Self, j.Dir)

	case j.Record.isTakenBy(topology.Site(j.Flags.Self), j.Flags.Peers[j.Flags.Self]):
		return "the node with this ID was added at " + topology.Site(j.Flags.Self).Address, nil

	// The normal case: an operator has added this node, and it has never been a member.
	case phase == cluster.Joining && !wasMember:
		if err := j.Folder.Enter(topology, leader.Backup, true); err != nil {
			return "", err
		}
		return "", lifecycle.ErrAdmitted

	// The node has been a member, so it has lost its data. It can return only as a new incarnation, which requires the
	// cluster to replace it.
	case !j.Manager.AwaitReplacement(ctx):
		return "", j.lostData(leader.ID, "it is a node of cluster "+topology.Cluster.String())
	}

	// The node has been removed for its replacement, and AwaitReplacement has stopped it. The next incarnation must
	// start with the cluster's cities, whatever the flags say, so they are stored now. A directory that was restored
	// from a backup has them already.
	if j.Folder.Newest == nil {
		if err := j.Folder.Enter(topology, leader.Backup, false); err != nil {
			j.Logger.Error("the cluster's list of nodes and cities cannot be saved", "error", err)
		}
	}
	return "", context.Cause(j.Phase.Failed)
}

func (j *Joiner) addCommand() string {
	return fmt.Sprintf("demsctl cluster add %s %s", j.Flags.Self, safetext.ShellWord(j.Flags.Peers[j.Flags.Self]))
}

// leaderStatus finds the leader among statuses, and returns a status of it that reflects every committed entry. An
// outdated status could describe this node as new, although it has since been a voter and then lost its data directory.
func (j *Joiner) leaderStatus(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus,
) (leader cluster.NodeStatus, found bool) {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout)
	defer cancel()

	for id, status := range statuses {
		peer := j.Peers.Peer(id)
		if status.Leader != id || !status.Topology.HasID() || peer == nil {
			continue
		}
		if status.Topology.Site(j.Flags.Self).Phase == "" {
			// The node has not been added, so it will only keep waiting, which is safe even if the status is outdated.
			// ReadIndex would append a barrier to the leader's log at every poll.
			return status, true
		}

		if _, err := peer.ReadIndex(ctx); err == nil {
			leader, err = peer.Status(ctx)
			return leader, err == nil
		}
	}
	return cluster.NodeStatus{}, false
}
