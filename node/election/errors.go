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

// outcomeOf wraps err in an error that says what is known about the entry. leader is the hint for a NotLeader error.
// Unless err is ErrNotLeader or in notApplied, the outcome is unknown. That includes ErrLeadershipLost, ErrRaftShutdown
// and timeouts, because another node may have the entry in its log and commit it later.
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
