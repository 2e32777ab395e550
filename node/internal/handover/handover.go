// Package handover lets a leader check that its followers are keeping up before it relies on them: before it transfers
// leadership to one, and before the cluster loses a voter. Writes continue during a check.
//
// It owns the choice of a successor, and transfers leadership if the leader's disk is slow. It never changes the
// members and proposes no entries. The caller runs Relieve, and no goroutine of the package outlives a call.
package handover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

const (
	// followTimeout is how long a follower gets to reach the leader's applied index. Member.Patience extends it on slow
	// disks.
	followTimeout = time.Second
	// followInterval is how often the follower's status is polled during that time.
	followInterval = 5 * time.Millisecond
	// reliefInterval is how often Relieve checks whether the leader's disk slows the cluster down.
	reliefInterval = time.Second
	// reliefPause is how long Relieve waits after it has tried to transfer leadership.
	reliefPause = 10 * time.Second
)

var errSilent = errors.New("it does not respond to the leader")

// Followers checks the other voters on behalf of the leader. Its methods are safe for concurrent use.
type Followers struct {
	Self  cluster.NodeID
	Raft  *lifecycle.Raft
	Peers cluster.Directory
	State interface {
		Applied() uint64
		Voters() quorum.Voters
		Roster() quorum.Roster
	}
	Judge election.Judge
}

// awaitFollowing waits until voter has applied every entry that this node has applied so far. After a timeout, it
// returns the reason why voter has not. A mere response would not show that voter can commit entries, because a node
// whose disk hangs still responds.
func (f *Followers) awaitFollowing(ctx context.Context, voter cluster.Incarnation) error {
	if voter.Node == f.Self {
		return nil
	}
	peer := f.Peers.Peer(voter.Node)
	if peer == nil {
		return errSilent
	}

	ctx, cancel := context.WithTimeout(ctx, f.Raft.Member().Patience(followTimeout))
	defer cancel()

	goal, reason := f.State.Applied(), errSilent
	for {
		status, err := peer.Status(ctx)
		switch {
		case err != nil:
		case status.Incarnation != voter.Number || !status.Ready:
			reason = errors.New("it has not caught up since it started")
		case status.Applied < goal:
			reason = fmt.Errorf("it has applied entry %d, but the leader is at entry %d", status.Applied, goal)
		default:
			return nil
		}

		if !wait.For(ctx, followInterval) {
			return reason
		}
	}
}

// checkWritable returns an error unless at least needed of voters are keeping up with this leader.
func (f *Followers) checkWritable(ctx context.Context, voters quorum.Voters, needed int) error {
	following, reason := 0, errors.New("too few voting members would be left")
	for voter, err := range ask.All(ctx, voters, f.awaitFollowing) {
		if err != nil {
			reason = fmt.Errorf("writes would stop because of %s: %w", voter.Node, err)
			continue
		}

		following++
		if following >= needed {
			return nil
		}
	}
	return reason
}

// CheckWithout returns an error if writes would stop once node id is removed from the voters.
func (f *Followers) CheckWithout(ctx context.Context, id cluster.NodeID) error {
	voters := f.State.Voters()
	if !voters.Has(id) {
		return nil
	}

	rest := besides(voters, id)
	return f.checkWritable(ctx, rest, rest.Majority())
}

// CheckRevocation returns a BadRequest error if revoking subject would stop writes, because subject is a voter
// ("node/ID") and another voter is down. A revoked node stays a voter, so the size of a majority does not change. Only
// the leader checks; on other nodes the result is nil.
func (f *Followers) CheckRevocation(ctx context.Context, subject string) error {
	name, isNode := strings.CutPrefix(subject, "node/")
	voters := f.State.Voters()
	if !isNode || !voters.Has(cluster.NodeID(name)) || !f.Raft.Member().IsLeader() {
		return nil
	}

	rest := besides(voters, cluster.NodeID(name))
	// A cluster of one or two voters needs all of them, so any such revocation stops writes. It must still be possible.
	if len(rest) < voters.Majority() {
		return nil
	}
	if err := f.checkWritable(ctx, rest, voters.Majority()); err != nil {
		return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%w; repair or remove that node first", err))
	}
	return nil
}

// besides returns a copy of voters without node id.
func besides(voters quorum.Voters, id cluster.NodeID) quorum.Voters {
	return slices.DeleteFunc(slices.Clone(voters), func(voter cluster.Incarnation) bool { return voter.Node == id })
}

// transfer transfers leadership to the node to, or to any suitable voter if to is "". If there is no suitable
// successor, it returns a BadRequest error.
func (f *Followers) transfer(ctx context.Context, member *election.Member, to cluster.NodeID) error {
	if err := member.MustLead(); err != nil {
		return err
	}

	successor, err := f.FindSuccessor(ctx, to)
	if err != nil {
		return cluster.NewReplicaError(cluster.BadRequest, err)
	}
	return member.Transfer(ctx, successor)
}

// FindSuccessor returns the first other voter that proves fit to be the next leader; see checkFit. If wanted is not "",
// only that node is considered.
func (f *Followers) FindSuccessor(ctx context.Context, wanted cluster.NodeID) (cluster.NodeID, error) {
	return f.FindSuccessorOf(ctx, f.Self, wanted)
}

// FindSuccessorOf is like FindSuccessor, but also works on a follower of leader.
func (f *Followers) FindSuccessorOf(ctx context.Context, leader, wanted cluster.NodeID) (cluster.NodeID, error) {
	roster := f.State.Roster()
	voters := besides(quorum.VotersOf(roster.Members), leader)
	reason := errors.New("the cluster has no other voting member")
	if wanted != "" {
		voters = slices.DeleteFunc(voters, func(voter cluster.Incarnation) bool { return voter.Node != wanted })
		reason = errors.New("it is not a voting member of the cluster")
	}

	check := func(ctx context.Context, voter cluster.Incarnation) error { return f.checkFit(ctx, &roster, voter) }
	var lastChoice cluster.NodeID
	for voter, err := range ask.All(ctx, voters, check) {
		switch {
		case err == nil && f.Judge.IsDeposed(voter.Node):
			lastChoice = voter.Node
		case err == nil:
			return voter.Node, nil
		case wanted == "":
			reason = fmt.Errorf("%s, for example: %w", voter.Node, err)
		default:
			reason = err
		}
	}
	if lastChoice != "" {
		return lastChoice, nil
	}
	return "", reason
}

// checkFit returns an error unless voter is keeping up, and is not convicted, barred or being removed.
func (f *Followers) checkFit(ctx context.Context, roster *quorum.Roster, voter cluster.Incarnation) error {
	switch {
	case roster.IsConvicted(voter.Node):
		return errors.New("it is due to be replaced, and would give up leadership immediately")
	case roster.Topology.Site(voter.Node).Phase == cluster.Leaving:
		return errors.New("it is being removed, and would give up leadership immediately")
	case f.Judge.IsBarred(voter.Node):
		return errors.New("the other nodes have deposed it, and would not vote for it; see demsctl cluster status")
	}
	return f.awaitFollowing(ctx, voter)
}

// Transfer implements cluster.Replica. A transfer from the leader to itself succeeds without doing anything.
func (f *Followers) Transfer(ctx context.Context, to cluster.NodeID) error {
	member, err := f.Raft.Running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if to == f.Self && member.IsLeader() {
		return nil
	}
	return f.transfer(ctx, member, to)
}

// HandOver is like Transfer, but for transfers that the node itself decides on. It sets a short timeout of its own.
func (f *Followers) HandOver(ctx context.Context, to cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, f.Raft.Member().Patience(directory.AskTimeout))
	defer cancel()
	return f.transfer(ctx, f.Raft.Member(), to)
}

// Relieve transfers leadership whenever this node is the leader, its disk is slow, another voter's disk is much
// faster, and the other voters are a majority without this node. It returns when ctx ends. Every write waits for the
// leader's disk, but only for the fastest of the followers, so a slow disk does less harm in a follower. If all disks
// are slow, the leader stays.
func (f *Followers) Relieve(ctx context.Context, logger *slog.Logger) {
	var staying condition.Condition // limits log lines
	for wait.For(ctx, reliefInterval) {
		member := f.Raft.Member()
		for _, faster := range member.FasterFollowers() {
			if _, err := f.FindSuccessor(ctx, faster); err != nil {
				continue
			}

			// If the others need this node, every write would still wait for its disk. The election would wait for it
			// too: a vote takes three writes, which can outlast the deadline of a request.
			if !f.areOthersAMajority(ctx) {
				if ctx.Err() == nil {
					staying.Occur(logger, slog.LevelWarn,
						"this node's disk is slow, but it remains the leader, because the other nodes are not a majority without it",
						"write", member.SlowDisk())
				}
				break
			}

			logger.Warn("this node's disk is slow; handing leadership over", "to", faster, "write", member.SlowDisk())
			if err := member.Transfer(ctx, faster); err != nil {
				logger.Info("leadership could not be handed over", "error", err)
			}
			wait.For(ctx, reliefPause)
			break
		}
	}
}

// areOthersAMajority reports whether the voters that are keeping up with this leader could elect a leader and commit
// entries without it. A voter that is convicted or is being removed doesn't count, because its removal may already be
// in the log.
func (f *Followers) areOthersAMajority(ctx context.Context) bool {
	roster := f.State.Roster()
	voters := quorum.VotersOf(roster.Members)
	others := slices.DeleteFunc(besides(voters, f.Self), func(voter cluster.Incarnation) bool {
		return roster.IsConvicted(voter.Node) || roster.Topology.Site(voter.Node).Phase == cluster.Leaving
	})
	return f.checkWritable(ctx, others, voters.Majority()) == nil
}
