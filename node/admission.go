package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/quote"
	"dems/internal/wait"
	"dems/quorum"
)

// admissionInterval is how often a new node asks whether it was added.
const admissionInterval = 250 * time.Millisecond

var (
	// ErrAdmitted is the error of Run when a running cluster has admitted the node. The data folder
	// now has the cluster's ID and cities. The caller opens the node again.
	ErrAdmitted = errors.New("the node was added to a running cluster")

	// errRunning means that there is nothing to found: a peer belongs to a cluster with an ID.
	errRunning = errors.New("the cluster is running")
)

// awaitAdmission waits until an operator has added this empty node to the running cluster of its
// peers. The error is ErrAdmitted, or says why the node cannot enter. For a node that may still found
// a cluster, it is nil once no peer reports a running one.
func (j joiner) awaitAdmission(ctx context.Context, mayFound bool) error {
	var said string
	var saidAt time.Time

	for ctx.Err() == nil {
		statuses, _ := j.lookAround(ctx)
		running := j.runningPeers(statuses)
		if len(running) == 0 && mayFound {
			j.peers.follow(nil)
			return nil
		}

		why, err := j.enter(ctx, statuses)
		if err != nil {
			return err
		}

		if ctx.Err() == nil && (why != said || time.Since(saidAt) >= waitingLogInterval) {
			j.logWaiting(why, running)
			said, saidAt = why, time.Now()
		}
		wait.For(ctx, admissionInterval)
	}
	return ctx.Err()
}

// runningPeers returns the peers whose cluster has an ID: those of the flags, and others that count
// this node as one of theirs.
func (j joiner) runningPeers(statuses map[cluster.NodeID]cluster.NodeStatus) []cluster.NodeID {
	return slices.DeleteFunc(slices.Clone(j.peers.all()), func(id cluster.NodeID) bool {
		topology := statuses[id].Topology
		return !topology.HasID() || j.config.Peers[id] == "" && topology.Site(j.config.ID).Address == ""
	})
}

// isCalledByCluster reports whether this empty node belongs to a cluster whose present nodes are not
// in its flags. They dial it.
func (j joiner) isCalledByCluster(ctx context.Context) bool {
	for id := range j.config.Endpoint.CallingNodes() {
		if j.config.Peers[id] == "" && j.folder.Newest == nil {
			statuses, _ := j.lookAround(ctx)
			return len(j.runningPeers(statuses)) > 0
		}
	}
	return false
}

func (j joiner) logWaiting(why string, running []cluster.NodeID) {
	if len(running) == 0 {
		j.config.Logger.Warn("waiting for peers: no node of the cluster answers", "udp", j.config.Peers)
		return
	}
	j.config.Logger.Warn("waiting for peers: their cluster exists already", "peer", running[0],
		"udp", j.config.Peers[running[0]], "why", why)
}

// enter makes one attempt to enter the cluster. Without an error, it says why the node has to wait.
func (j joiner) enter(ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus) (why string, err error) {
	leader, found := j.leaderStatus(ctx, statuses)
	if !found {
		return "it holds data of a cluster that has no leader: " + foldersHint, nil
	}

	topology := &leader.Topology
	roster := quorum.Roster{MemberStatuses: leader.MemberStatuses}
	_, wasMember := roster.Of(j.config.ID)
	switch phase := topology.Site(j.config.ID).Phase; {
	case phase == "":
		return "this node is not added yet; run: " + j.addCommand(), nil

	case !quorum.MayEnter(j.config.ID, topology, statuses):
		return fmt.Sprintf("the leader %s calls this node %s, and too few nodes confirm that", leader.ID, phase), nil

	case phase == cluster.Removed:
		return "", j.removedError()

	case phase == cluster.Joining && !wasMember:
		if err := j.folder.Enter(topology, leader.Backup, true); err != nil {
			return "", err
		}
		return "", ErrAdmitted

	case !j.manager.AwaitReplacement(ctx):
		return "", j.lostData(leader.ID, "it is a node of cluster "+topology.Cluster.String())
	}

	// The next incarnation needs the cluster's cities, whatever the flags say. A restored folder has them.
	if j.folder.Newest == nil {
		if err := j.folder.Enter(topology, leader.Backup, false); err != nil {
			j.config.Logger.Error("the cluster's topology cannot be stored", "error", err)
		}
	}
	return "", context.Cause(j.failed)
}

func (j joiner) addCommand() string {
	return fmt.Sprintf("demsctl cluster add %s %s", j.config.ID, quote.Shell(j.config.Peers[j.config.ID]))
}

// leaderStatus returns a status of the leader that covers everything committed. An older one could
// call this node new although it has voted since, with a folder that is lost.
func (j joiner) leaderStatus(
	ctx context.Context, statuses map[cluster.NodeID]cluster.NodeStatus,
) (leader cluster.NodeStatus, found bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	for id, status := range statuses {
		peer := j.peers.Peer(id)
		if status.Leader != id || !status.Topology.HasID() || peer == nil {
			continue
		}
		if status.Topology.Site(j.config.ID).Phase == "" {
			return status, true // waiting is always safe, and a barrier is an entry in the log
		}

		if _, err := peer.ReadIndex(ctx); err == nil {
			leader, err = peer.Status(ctx)
			return leader, err == nil
		}
	}
	return cluster.NodeStatus{}, false
}
