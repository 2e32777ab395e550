package ordering

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/node/election"
	"dems/node/internal/clock"
	"dems/node/internal/decoding"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
)

// Orderer puts entries into the log while its node leads. Its methods are safe for concurrent use.
type Orderer struct {
	Raft  *lifecycle.Raft
	Clock *clock.Clock
	Time  *Timekeeper
	Peers cluster.Directory
	State interface{ Applied() uint64 }
	// AwaitFounders returns nil once an entry of a kind may be ordered.
	AwaitFounders func(context.Context, cluster.EntryKind) error
	// LacksDurability reports whether this node's Raft log was deleted, or those of too many others. It does not wait.
	LacksDurability func() bool
}

// ErrDeleted is why a write is not accepted, or not acknowledged.
var ErrDeleted = errors.New("a Raft log was deleted, so a write would not survive a restart; see demsctl cluster status")

// Propose implements cluster.Replica. It appends an entry to the log if this node leads, and
// returns what this node got for it. The entry must not be changed afterwards. If ctx ends first,
// the outcome is unknown.
func (o *Orderer) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	member, err := o.Raft.Running()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	decoded, err := cluster.DecodeEntry(entry)
	if err != nil { // in the log, it would stop every node
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	return o.Order(ctx, member, entry, &decoded)
}

// latestTime returns the latest time in an entry. The time of a node's registration does not count:
// it is for people only, and a node whose clock is wrong registers, too.
func latestTime(entry *cluster.Entry) time.Time {
	if entry.Kind == cluster.RegisterNodeEntry {
		return time.Time{}
	}
	latest := slices.MaxFunc([]time.Time{
		entry.Registration.Time, entry.Verdict.Time, entry.Incident.Time, entry.Replacement.Time,
		entry.Revocation.Before,
	}, time.Time.Compare)
	for i := range entry.Batch.Commands {
		if command := &entry.Batch.Commands[i]; command.Time.After(latest) {
			latest = command.Time
		}
	}
	return latest
}

// Order has an entry appended if this node leads.
func (o *Orderer) Order(
	ctx context.Context, member *election.Member, entry []byte, decoded *cluster.Entry,
) (cluster.BatchReply, error) {
	if err := member.MustLead(); err != nil {
		return cluster.BatchReply{}, err
	}
	if ahead := latestTime(decoded).Sub(o.Clock.Now()); ahead > clock.MaxAhead {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("the entry is %v ahead of the nodes' clocks: set the clocks", ahead.Round(time.Second)))
	}
	if err := o.AwaitFounders(ctx, decoded.Kind); err != nil {
		return cluster.BatchReply{}, err
	}
	if o.LacksDurability() && decoding.IsWrite(decoded) {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, ErrDeleted)
	}

	got, err := o.Time.propose(ctx, member, entry, decoded)
	if err != nil {
		return cluster.BatchReply{}, err
	}
	if o.LacksDurability() && decoding.IsWrite(decoded) { // storing this entry has revealed the deletion
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, ErrDeleted)
	}
	if got.Refused != "" {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, errors.New(got.Refused))
	}
	return cluster.BatchReply{Vote: got.Ballot.Vote, Results: got.Ballot.Results}, nil
}

// ReadIndex implements cluster.Replica. A node that has applied the index knows everything that
// was acknowledged before the call. It is the index of an entry that the state machine sees, so
// callers can wait for it.
func (o *Orderer) ReadIndex(ctx context.Context) (uint64, error) {
	member, err := o.Raft.Running()
	if err != nil {
		return 0, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.Barrier(ctx); err != nil {
		return 0, err
	}
	if _, err := o.Raft.Running(); err != nil { // a node that has failed passes over entries
		return 0, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	return o.State.Applied(), nil
}

// LeaderIndex asks the leader for an index that covers everything acknowledged.
func (o *Orderer) LeaderIndex(ctx context.Context) (uint64, error) {
	member := o.Raft.Member()
	ctx, cancel := context.WithTimeout(ctx, member.Patience(directory.AskTimeout))
	defer cancel()
	if leader := o.Peers.Peer(member.Leader()); !member.IsLeader() && leader != nil {
		return leader.ReadIndex(ctx)
	}
	return o.ReadIndex(ctx)
}
