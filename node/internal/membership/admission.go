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
	"dems/internal/program/quote"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

// admissionInterval is how often a new node asks whether it was added.
const admissionInterval = 250 * time.Millisecond

// errRunning means that there is nothing to found: a peer belongs to a cluster with an ID.
var errRunning = errors.New("the cluster is running")

// awaitAdmission waits until an operator has added this empty node to the running cluster of its
// peers. The error is ErrAdmitted, or says why the node cannot enter. For a node that may still found
// a cluster, it is nil once no peer reports a running one.
func (j *Joiner) awaitAdmission(ctx context.Context, mayBootstrap bool) error {
	var reasons condition.Set[string] // the node logs "ready" when the waiting is over

	for ctx.Err() == nil {
		statuses, _ := j.Peers.LookAround(ctx)
		running := j.runningPeers(statuses)
		if len(running) == 0 && mayBootstrap {
			j.Peers.Follow(nil)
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

// runningPeers returns the peers whose cluster has an ID: those of the flags, and others that count
// this node as one of theirs.
func (j *Joiner) runningPeers(statuses map[cluster.NodeID]cluster.NodeStatus) []cluster.NodeID {
	return slices.DeleteFunc(slices.Clone(j.Peers.All()), func(id cluster.NodeID) bool {
		topology := statuses[id].Topology
		return !topology.HasID() || j.Flags.Peers[id] == "" && topology.Site(j.Flags.Self).Address == ""
	})
}

// isCalledByCluster reports whether this empty node belongs to a cluster whose present nodes are not
// in its flags. They dial it.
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

// enter makes one attempt to enter the cluster. Without an error, it says why the node has to wait.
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

	case phase == cluster.Joining && !wasMember:
		if err := j.Folder.Enter(topology, leader.Backup, true); err != nil {
			return "", err
		}
		return "", lifecycle.ErrAdmitted

	case !j.Manager.AwaitReplacement(ctx):
		return "", j.lostData(leader.ID, "it is a node of cluster "+topology.Cluster.String())
	}

	// The next incarnation needs the cluster's cities, whatever the flags say. A restored folder has them.
	if j.Folder.Newest == nil {
		if err := j.Folder.Enter(topology, leader.Backup, false); err != nil {
			j.Logger.Error("the cluster's list of nodes and cities cannot be saved", "error", err)
		}
	}
	return "", context.Cause(j.Phase.Failed)
}

func (j *Joiner) addCommand() string {
	return fmt.Sprintf("demsctl cluster add %s %s", j.Flags.Self, quote.Shell(j.Flags.Peers[j.Flags.Self]))
}

// leaderStatus returns a status of the leader that covers everything committed. An older one could
// call this node new although it has voted since, with a folder that is lost.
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
			return status, true // waiting is always safe, and a barrier is an entry in the log
		}

		if _, err := peer.ReadIndex(ctx); err == nil {
			leader, err = peer.Status(ctx)
			return leader, err == nil
		}
	}
	return cluster.NodeStatus{}, false
}
