package election

import (
	"errors"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// The errors of a leader that cannot write.
var (
	errStalled  = errors.New("a write to this node's disk hangs")
	errRefusing = errors.New("this node is the leader, but has rejected every write for several seconds")
	errOutrun   = errors.New("this node is stuck at an entry that a majority has applied")
	errStuck    = errors.New("this node is stuck, and accepts no more entries")
)

// notApplied are the errors after which an entry is certainly not in the log.
var notApplied = []error{
	raft.ErrEnqueueTimeout, raft.ErrLeadershipTransferInProgress, errHandingOver, errStalled, errRefusing,
	errOutrun, errStuck, cluster.ErrStopping, cluster.ErrBusy,
}

// outcomeOf says what is known of an entry after an error. After every error that is neither in
// notApplied nor ErrNotLeader the outcome is unknown, ErrLeadershipLost, ErrRaftShutdown and
// timeouts included: another node may have the entry in its log and commit it later.
func outcomeOf(err error, leader cluster.NodeID) error {
	if errors.Is(err, raft.ErrNotLeader) {
		return &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: leader, Err: err}
	}
	for _, known := range notApplied {
		if errors.Is(err, known) {
			return cluster.NewReplicaError(cluster.NotApplied, err)
		}
	}
	return cluster.NewReplicaError(cluster.UnknownOutcome, err)
}
