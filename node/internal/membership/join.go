package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	retryPauseMin = 50 * time.Millisecond
	retryPauseMax = time.Second
)

// pause waits, longer each time, and reports whether ctx has not ended.
func pause(ctx context.Context, attempt int) bool {
	return wait.For(ctx, min(retryPauseMin<<min(attempt, 10), retryPauseMax))
}

// Joiner makes a node part of the cluster: it writes the first configuration, registers the node,
// and finds out when it may answer.
type Joiner struct {
	Flags   directory.Flags
	Dir     string
	Cities  dems.Cities
	Level   cluster.Level // the highest at which a cluster that this node founds begins; 0: cluster.MaxLevel
	Version string
	Logger  *slog.Logger

	Folder   *storage.Folder
	Record   *Record
	Phase    *lifecycle.Phase
	Raft     *lifecycle.Raft
	Peers    *directory.Directory
	Endpoint interface {
		CallingNodes() map[cluster.NodeID]string
	}
	State interface {
		Applied() uint64
		Wait(ctx context.Context, index uint64) error
		Roster() quorum.Roster
		Logged(index uint64, servers raft.Configuration)
	}
	Manager interface {
		AwaitReplacement(ctx context.Context) bool
		HasSuccessor(ctx context.Context) bool
	}

	Node Node // this one
	// LeaderIndex asks the leader for an index that covers everything acknowledged.
	LeaderIndex func(context.Context) (uint64, error)
}

// Node is a node as a joiner asks it.
type Node interface {
	Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
	ReadIndex(ctx context.Context) (uint64, error)
	Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error)
}

// nodeByID returns a node to ask, this one included; nil if it is not configured.
func (j *Joiner) nodeByID(id cluster.NodeID) Node {
	if id == j.Flags.Self {
		return j.Node
	}
	return j.Peers.Peer(id)
}

// Join prepares the data folder for Raft. It returns the index of the last entry in the log that
// the state machine sees.
//
// A node without a past first makes sure that it has none, and then writes the first configuration.
// An added node and the next incarnation of a removed one write nothing: they wait for the leader.
func (j *Joiner) Join(ctx context.Context) (goal uint64, err error) {
	marker, extent := &j.Folder.Marker, &j.Folder.Extent
	hasCluster := j.Folder.Topology.HasID()
	if !j.Folder.Fresh() || marker.Incarnation > 1 || marker.Added && hasCluster {
		if hasCluster { // a node that has applied a change of the voters must not answer as before it
			return max(extent.LastCommand, extent.ConfigurationIndex), nil
		}
		return extent.LastCommand, nil
	}

	if marker.Added || hasCluster { // a crash has interrupted its admission
		return 0, j.awaitAdmission(ctx, false)
	}

	goal, err = j.bootstrap(ctx)
	for errors.Is(err, errRunning) {
		if err := j.awaitAdmission(ctx, true); err != nil {
			return 0, err
		}
		goal, err = j.bootstrap(ctx)
	}
	isEmpty := j.Folder.Marker.Backup == cluster.BackupID{}
	if (errors.Is(err, ErrLostData) || errors.Is(err, errOtherBackup) && isEmpty) && j.Manager.AwaitReplacement(ctx) {
		return 0, context.Cause(j.Phase.Failed)
	}
	return goal, err
}

// CatchUp waits until the node may answer reads. Raft does not store the commit index, so a node
// starts with an older state than the one that it last voted with, but front ends rely on its
// knowledge never going back.
//
// The node is ready when it has applied the goal, the last entry that was in its log at the start.
// A newer leader may have cut that entry off. So the node is also ready when it has applied an
// index that, the leader says, covers everything acknowledged.
func (j *Joiner) CatchUp(ctx context.Context, goal uint64) {
	var group sync.WaitGroup
	defer group.Wait()
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	isJoining := j.Folder.Fresh() && !j.Folder.Marker.IsFounder() // its own log is not enough
	if !isJoining {
		group.Go(func() {
			if j.State.Wait(waiting, goal) == nil {
				j.becomeReady()
				cancel()
			}
		})
	}
	for attempt := 0; waiting.Err() == nil; attempt++ {
		if index, err := j.LeaderIndex(waiting); err == nil && j.State.Wait(waiting, index) == nil {
			j.becomeReady()
			return
		}
		pause(waiting, attempt)
	}
}

func (j *Joiner) becomeReady() {
	if j.Phase.Ready.CompareAndSwap(false, true) {
		j.Logger.Info("ready", "applied", j.State.Applied())
	}
}
