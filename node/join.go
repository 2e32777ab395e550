package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

const (
	// askTimeout bounds one question to another node.
	askTimeout = 2 * time.Second

	retryPauseMin = 50 * time.Millisecond
	retryPauseMax = time.Second
)

// pause waits, longer each time, and reports whether ctx has not ended.
func pause(ctx context.Context, attempt int) bool {
	return wait.For(ctx, min(retryPauseMin<<min(attempt, 10), retryPauseMax))
}

// joiner makes a node part of the cluster: it writes the first configuration, registers the node,
// and finds out when it may answer.
type joiner struct{ *server }

// ask returns a node to ask, this one included; nil if it is not configured.
func (j joiner) ask(id cluster.NodeID) cluster.Replica {
	if id == j.config.ID {
		return j.server
	}
	return j.peers.Peer(id)
}

// join prepares the data folder for Raft. It returns the index of the last entry in the log that
// the state machine sees.
//
// A node without a past first makes sure that it has none, and then writes the first configuration.
// An added node and the next incarnation of a removed one write nothing: they wait for the leader.
func (j joiner) join(ctx context.Context) (goal uint64, err error) {
	marker, extent := &j.folder.Marker, &j.folder.Extent
	hasCluster := j.folder.Topology.HasID()
	if !j.folder.Fresh() || marker.Incarnation > 1 || marker.Added && hasCluster {
		if hasCluster { // a node that has applied a change of the voters must not answer as before it
			return max(extent.LastCommand, extent.ConfigurationIndex), nil
		}
		return extent.LastCommand, nil
	}

	if marker.Added || hasCluster { // a crash has interrupted its admission
		return 0, j.awaitAdmission(ctx, false)
	}

	goal, err = j.found(ctx)
	for errors.Is(err, errRunning) {
		if err := j.awaitAdmission(ctx, true); err != nil {
			return 0, err
		}
		goal, err = j.found(ctx)
	}
	isEmpty := j.folder.Marker.Backup == cluster.BackupID{}
	if (errors.Is(err, ErrLostData) || errors.Is(err, errOtherBackup) && isEmpty) && j.manager.AwaitReplacement(ctx) {
		return 0, context.Cause(j.failed)
	}
	return goal, err
}

// catchUp waits until the node may answer reads. Raft does not store the commit index, so a node
// starts with an older state than the one that it last voted with, but front ends rely on its
// knowledge never going back.
//
// The node is ready when it has applied the goal, the last entry that was in its log at the start.
// A newer leader may have cut that entry off. So the node is also ready when it has applied an
// index that, the leader says, covers everything acknowledged.
func (j joiner) catchUp(ctx context.Context, goal uint64) {
	var group sync.WaitGroup
	defer group.Wait()
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	isJoining := j.folder.Fresh() && !j.folder.Marker.IsFounder() // its own log is not enough
	if !isJoining {
		group.Go(func() {
			if j.state.applied.wait(waiting, goal) == nil {
				j.becomeReady()
				cancel()
			}
		})
	}
	for attempt := 0; waiting.Err() == nil; attempt++ {
		if index, err := j.leaderIndex(waiting); err == nil && j.state.applied.wait(waiting, index) == nil {
			j.becomeReady()
			return
		}
		pause(waiting, attempt)
	}
}

func (j joiner) becomeReady() {
	if j.ready.CompareAndSwap(false, true) {
		j.config.Logger.Info("ready", "applied", j.state.applied.get())
	}
}
