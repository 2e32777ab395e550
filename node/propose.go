package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/node/election"
)

// Propose implements cluster.Replica. It appends an entry to the log if this node leads, and
// returns what this node got for it. The entry must not be changed afterwards. If ctx ends first,
// the outcome is unknown.
func (s *server) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	member, err := s.running()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	decoded, err := cluster.DecodeEntry(entry)
	if err != nil { // in the log, it would stop every node
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	return s.order(ctx, member, entry, &decoded)
}

// maxAhead is how far an entry may be ahead of the nodes' clocks. Log time follows the entries.
// One that is far ahead would make idempotency keys expire and convictions end in quarantine.
const maxAhead = 5 * time.Minute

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

// order has an entry appended if this node leads.
func (s *server) order(
	ctx context.Context, member *election.Member, entry []byte, decoded *cluster.Entry,
) (cluster.BatchReply, error) {
	if err := member.MustLead(); err != nil {
		return cluster.BatchReply{}, err
	}
	if ahead := latestTime(decoded).Sub(s.clock.Now()); ahead > maxAhead {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("the entry is %v ahead of the nodes' clocks: set the clocks", ahead.Round(time.Second)))
	}
	if err := s.awaitFounders(ctx, decoded.Kind); err != nil {
		return cluster.BatchReply{}, err
	}
	got, err := s.time.propose(ctx, member, entry, decoded)
	if err != nil {
		return cluster.BatchReply{}, err
	}
	if got.refused != "" {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, errors.New(got.refused))
	}
	return cluster.BatchReply{Vote: got.ballot.Vote, Results: got.ballot.Results}, nil
}

// relay has the leader append an entry for a front end, and returns what this node got for it.
func (s *server) relay(
	ctx context.Context, leader cluster.Replica, entry []byte, decoded *cluster.Entry,
) (cluster.BatchReply, error) {
	release, err := s.relays.Take()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	defer context.AfterFunc(s.work, cancel)()
	reply, err := leader.Propose(ctx, entry)
	if err != nil {
		return cluster.BatchReply{}, err
	}
	session, number := decoded.Batch.Session, decoded.Batch.Number
	if decoded.Kind == cluster.RegisterFrontEndEntry {
		session = decoded.Registration.Session // the registration counts as batch 0
	}
	var own cluster.BatchReply
	if err = s.waitApplied(ctx, reply.Vote.Index); err == nil {
		own, err = s.Results(ctx, session, number)
	}
	if err != nil { // the leader has applied it
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, err)
	}
	return own, nil
}

// ReadIndex implements cluster.Replica. A node that has applied the index knows everything that
// was acknowledged before the call. It is the index of an entry that the state machine sees, so
// callers can wait for it.
func (s *server) ReadIndex(ctx context.Context) (uint64, error) {
	member, err := s.running()
	if err != nil {
		return 0, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.Barrier(ctx); err != nil {
		return 0, err
	}
	return s.state.applied.get(), nil
}

// Transfer implements cluster.Replica. A transfer from the leader to itself is done already.
func (s *server) Transfer(ctx context.Context, to cluster.NodeID) error {
	member, err := s.running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if to == s.config.ID && member.IsLeader() {
		return nil
	}
	return s.transfer(ctx, member, to)
}
