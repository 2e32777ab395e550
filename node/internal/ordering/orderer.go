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
	"dems/quorum"
)

// Orderer appends entries to the Raft log while its node is the leader. Its methods are safe for concurrent use.
type Orderer struct {
	Raft  *lifecycle.Raft
	Clock *clock.Clock
	Time  *Timekeeper
	Peers cluster.Directory
	State interface{ Applied() uint64 }
	// AwaitFounders returns nil once an entry of the given kind may be proposed. Entries from front ends have to wait
	// until all initial nodes have registered, and the cluster has reached cluster.Floor.
	AwaitFounders func(context.Context, cluster.EntryKind) error
	// LacksDurability reports whether a write might not survive a restart, because the Raft log file was deleted on
	// this node, or on so many others that no majority has one. It does not block.
	LacksDurability func() bool
	// MissesIndex is called when another node leads, and is slow or fails to return the index for LeaderIndex.
	MissesIndex func()
}

// ErrDeleted is the reason for rejecting a write, or for not acknowledging it, while LacksDurability is true.
var ErrDeleted = errors.New("a Raft log was deleted, so a write would not survive a restart; see demsctl cluster status")

// Propose implements cluster.Replica. If this node is the leader, it appends entry to the log, and returns this node's
// vote and results. The caller must not modify entry afterwards. If ctx is done first, the outcome is unknown.
func (o *Orderer) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	member, err := o.Raft.Running()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	decoded, err := cluster.DecodeEntry(entry)
	if err != nil { // once committed, an entry that cannot be decoded would stop every node
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	return o.Order(ctx, member, entry, &decoded)
}

// latestTime returns the latest timestamp in entry. It ignores that of a node's registration, which is only displayed,
// so that a node with a wrong clock can still register.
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

// Order is Propose for a caller that has already decoded entry into decoded. member is this node's running Raft member.
func (o *Orderer) Order(
	ctx context.Context, member *election.Member, entry []byte, decoded *cluster.Entry,
) (cluster.BatchReply, error) {
	if err := member.MustLead(); err != nil {
		return cluster.BatchReply{}, err
	}
	if err := o.checkTime(decoded, clock.MaxAhead); err != nil {
		return cluster.BatchReply{}, err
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

// checkTime returns an error if entry is stamped already, or is more than limit ahead of the nodes' clocks.
func (o *Orderer) checkTime(entry *cluster.Entry, limit time.Duration) error {
	if !entry.Time.IsZero() || entry.Salt != 0 {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("only the leader stamps entries"))
	}
	if ahead := latestTime(entry).Sub(o.Clock.Now()); ahead > limit {
		return cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("the entry is %v ahead of the nodes' clocks: set the clocks", ahead.Round(time.Second)))
	}
	return nil
}

// CheckForLeader returns an error if a correct leader might reject entry, a batch or a front end's registration. A
// follower calls it before it expects entry to be executed. Every reason for which Order rejects an entry must be here,
// or the followers would depose a correct leader.
func (o *Orderer) CheckForLeader(ctx context.Context, entry *cluster.Entry) error {
	if err := o.checkTime(entry, clock.MaxAhead-maxOwnClockLag); err != nil { // the leader's clock may be behind this one
		return err
	}
	if err := o.Time.checkLevel("batch", entry.Batch.Level()); err != nil {
		return err
	}
	if o.LacksDurability() && decoding.IsWrite(entry) {
		return cluster.NewReplicaError(cluster.BadRequest, ErrDeleted)
	}
	return o.AwaitFounders(ctx, entry.Kind)
}

// ReadIndex implements cluster.Replica. It returns an index that covers every write that was acknowledged before the
// call, and fails unless this node is the leader. The index is that of an entry that the state machine applies, and not
// of the barrier itself, so callers can wait for their applied index to reach it.
func (o *Orderer) ReadIndex(ctx context.Context) (uint64, error) {
	member, err := o.Raft.Running()
	if err != nil {
		return 0, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.Barrier(ctx); err != nil {
		return 0, err
	}
	// A node that has failed skips entries, so its applied index may be too low although the barrier has succeeded.
	if _, err := o.Raft.Running(); err != nil {
		return 0, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	return o.State.Applied(), nil
}

// LeaderIndex returns the result of ReadIndex on the leader, which may be this node.
func (o *Orderer) LeaderIndex(ctx context.Context) (uint64, error) {
	member := o.Raft.Member()
	ctx, cancel := context.WithTimeout(ctx, member.Patience(directory.AskTimeout))
	defer cancel()
	leader := o.Peers.Peer(member.Leader())
	if member.IsLeader() || leader == nil {
		return o.ReadIndex(ctx)
	}

	late := time.AfterFunc(member.Patience(quorum.SlowMargin), o.MissesIndex)
	index, err := leader.ReadIndex(ctx)
	if isPrompt := late.Stop(); isPrompt && err != nil && ctx.Err() == nil {
		o.MissesIndex()
	}
	return index, err
}
