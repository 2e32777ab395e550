package election

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// A leader that fails only some writes still responds to probes and commits entries, so the election of campaign.go
// would never replace it: the voters could not even compare their logs. Once a majority of the voters has complained
// about such a leader, each of them therefore rejects its messages, and agrees that it is gone.
//
// To Raft, a rejected message is a lost one, so this is always safe. Stored entries are never discarded.

const (
	// rejectionTimeouts is for how many election timeouts a node rejects a leader's messages. If the election fails, the
	// old leader is better than none.
	rejectionTimeouts = 2
	// barTimeouts is for how many election timeouts a voter must have had no leader before it votes for a deposed one.
	// That node may be the only one that has a committed entry.
	barTimeouts = 4
	// deposalInterval is how often Depose checks whether the term has ended.
	deposalInterval = 10 * time.Millisecond
)

var errDeposed = errors.New("a majority of the voting members has complained about this leader, and is replacing it")

// Judge knows which leaders were deposed. Its methods never wait.
type Judge interface {
	// IsDeposed reports whether any other node should be preferred to the node id as the leader.
	IsDeposed(id cluster.NodeID) bool
	// IsBarred reports whether this node should refuse the node id its vote.
	IsBarred(id cluster.NodeID) bool
}

// rejection holds the term whose leader this node is deposing, or 0. It is safe for concurrent use.
type rejection struct{ term atomic.Uint64 }

// rejects reports whether the messages of the leader of term are being rejected.
func (r *rejection) rejects(term uint64) bool { return term != 0 && r.term.Load() == term }

// check returns an error if message is from the leader that is being deposed.
func (r *rejection) check(message any) error {
	var term uint64
	switch request := message.(type) {
	case *raft.AppendEntriesRequest:
		term = request.Term
	case *raft.InstallSnapshotRequest:
		term = request.Term
	}
	if r.rejects(term) {
		return errDeposed
	}
	return nil
}

// Following returns this node's leader and its term. isFollower is false if this node is the leader, or has had no
// leader in the current term.
func (m *Member) Following() (leader cluster.Suspicion, isFollower bool) {
	if m == nil {
		return cluster.Suspicion{}, false
	}
	leader = m.election.detector.observe()
	isOther := leader.Leader != "" && leader.Leader != m.config.Node.Node
	return leader, isOther && m.election.follows(leader)
}

// Depose rejects the messages of the leader in against, and takes part in the election of a successor. The caller must
// know that a majority of the voters does the same. Depose returns when that leader's term has ended, which it reports,
// or after a timeout. Only one call may run at a time.
func (m *Member) Depose(ctx context.Context, against cluster.Suspicion) (hasEnded bool) {
	m.transport.rejection.term.Store(against.Term)
	defer m.transport.rejection.term.Store(0)

	ctx, cancel := context.WithTimeout(ctx, rejectionTimeouts*m.patience.electionTimeout())
	defer cancel()
	for m.election.follows(against) {
		m.election.detector.suspect(against)
		if !wait.For(ctx, deposalInterval) {
			return false
		}
	}
	return true
}

// isAvoided reports whether the node id should be the last choice as a candidate.
func (c *Config) isAvoided(id cluster.NodeID) bool {
	return c.IsConvicted(id) || c.Judge != nil && c.Judge.IsDeposed(id)
}

func (c *Config) isBarred(id cluster.NodeID) bool { return c.Judge != nil && c.Judge.IsBarred(id) }

// withoutBarred removes the barred nodes from agreeing, which begins with this node, if the others are a majority. A
// barred node would be the preferred candidate if its log were the newest, but would get no votes. The result is nil if
// this node is removed.
func (e *election) withoutBarred(agreeing []quorum.Candidate) []quorum.Candidate {
	others := slices.DeleteFunc(slices.Clone(agreeing), func(c quorum.Candidate) bool { return e.config.isBarred(c.Node) })
	voters := quorum.VotersOf(Members(e.raft.GetConfiguration().Configuration()))
	switch {
	case len(others) < voters.Majority():
		return agreeing
	case others[0].Node != e.config.Node.Node:
		return nil
	}
	return others
}

// refuseBarred makes Raft refuse its vote to candidate if that node is barred. lastTerm and lastIndex point to the
// end of the candidate's log in its request.
//
// The request still reaches Raft, as that of a candidate with an empty log. So this node learns the candidate's term,
// and its own next campaign is for a term in which the barred node can still vote.
func (in *inbox) refuseBarred(candidate *raft.RPCHeader, lastTerm, lastIndex *uint64) {
	if !in.config.isBarred(cluster.NodeID(candidate.Addr)) {
		return
	}
	isLeaderless := in.raft.State() != raft.Leader &&
		time.Since(in.raft.LastContact()) >= barTimeouts*in.patience.electionTimeout()
	if !isLeaderless {
		*lastTerm = 0
		*lastIndex = 0
	}
}
