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

// pause waits before a retry, twice as long for each attempt, up to retryPauseMax. It returns false if ctx has ended.
func pause(ctx context.Context, attempt int) bool {
	return wait.For(ctx, min(retryPauseMin<<min(attempt, 10), retryPauseMax))
}

// Joiner makes a node part of its cluster. Join runs before Raft starts, and writes the first configuration if the
// cluster is new. Register and CatchUp run concurrently once Raft has started.
type Joiner struct {
	Flags   directory.Flags
	Dir     string
	Cities  dems.Cities
	Level   cluster.Level // the highest feature level at which a new cluster may start; 0 means cluster.MaxLevel
	Version string
	Logger  *slog.Logger

	Folder    *storage.Folder
	Record    *Record
	Countdown *Countdown
	Phase     *lifecycle.Phase
	Raft      *lifecycle.Raft
	Peers     *directory.Directory
	Endpoint  interface {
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

	Node Node // this node
	// LeaderIndex asks the leader for a log index that is at or after every acknowledged write.
	LeaderIndex func(context.Context) (uint64, error)
}

// Node has the calls that a Joiner makes, either to its own node or to a peer.
type Node interface {
	Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error)
	ReadIndex(ctx context.Context) (uint64, error)
	Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error)
}

// nodeByID returns this node or a client of the peer id. It returns nil if id is unknown.
func (j *Joiner) nodeByID(id cluster.NodeID) Node {
	if id == j.Flags.Self {
		return j.Node
	}
	return j.Peers.Peer(id)
}

// Join prepares the data directory for Raft. goal is the index of the last entry in the log that the state machine will
// apply, which excludes Raft's internal entries. The caller passes it to CatchUp.
//
// A node with an empty directory first makes sure that it has never been a member, and then writes the first
// configuration. A node that an operator has added, and the new incarnation of a replaced node, write nothing: they get
// their log from the leader.
func (j *Joiner) Join(ctx context.Context) (goal uint64, err error) {
	marker, extent := &j.Folder.Marker, &j.Folder.Extent
	hasCluster := j.Folder.Topology.HasID()
	// There is nothing to write if the node has a log, is a new incarnation, or has been admitted to a running cluster.
	if !j.Folder.Fresh() || marker.Incarnation > 1 || marker.Added && hasCluster {
		// In a cluster with an ID, a configuration also changes the topology. The node may have applied it before the
		// restart, and must not report the previous voters again.
		if hasCluster {
			return max(extent.LastCommand, extent.ConfigurationIndex), nil
		}
		return extent.LastCommand, nil
	}

	if marker.Added || hasCluster { // a crash has interrupted the node's admission
		return 0, j.awaitAdmission(ctx, false)
	}

	goal, err = j.bootstrap(ctx)
	for errors.Is(err, errRunning) {
		if err := j.awaitAdmission(ctx, true); err != nil {
			return 0, err
		}
		goal, err = j.bootstrap(ctx)
	}
	// An empty node that should have data cannot continue as this incarnation, but its peers may be replacing it.
	// AwaitReplacement then stops the node, which restarts as the next incarnation.
	isEmpty := j.Folder.Marker.Backup == cluster.BackupID{}
	if (errors.Is(err, ErrLostData) || errors.Is(err, errOtherBackup) && isEmpty) && j.Manager.AwaitReplacement(ctx) {
		return 0, context.Cause(j.Phase.Failed)
	}
	return goal, err
}

// CatchUp waits until the node may serve reads, and then marks it as ready. Raft does not store the commit index, so a
// restarted node begins with an older state than it had before. Front ends rely on a node's state never going back.
//
// The node is ready once it has applied goal, the last entry that was in its log at the start. But that entry may have
// been uncommitted, and a newer leader may have truncated it. The node is therefore also ready once it has applied an
// index from LeaderIndex.
func (j *Joiner) CatchUp(ctx context.Context, goal uint64) {
	var group sync.WaitGroup
	defer group.Wait()
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	// A node that was just added or replaced has an empty log, so reaching goal proves nothing.
	isJoining := j.Folder.Fresh() && !j.Folder.Marker.IsFounder()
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
