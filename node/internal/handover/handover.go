// Package handover lets a leader look at its followers before it relies on them: before it hands over to one, and
// before the cluster loses a voter. Writes go on meanwhile.
//
// It owns the choice of a successor that is fit to lead, and hands over when the leader's disk is slow. It never
// changes the members and proposes nothing. Its goroutines have ended when a call returns. The caller runs Relieve.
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
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/directory"
	"dems/node/internal/lifecycle"
	"dems/quorum"
)

const (
	// followTimeout is how long a follower has to apply what its leader had applied, on fast disks.
	followTimeout = time.Second
	// followInterval is how often the follower is asked meanwhile.
	followInterval = 5 * time.Millisecond
	// reliefInterval is how often a leader checks whether its disk holds the cluster up.
	reliefInterval = time.Second
	// reliefPause is the pause after it has tried to hand over for that reason.
	reliefPause = 10 * time.Second
)

var errSilent = errors.New("it does not respond to the leader")

// Followers are the other voters as their leader sees them. Their methods are safe for concurrent use.
type Followers struct {
	Self  cluster.NodeID
	Raft  *lifecycle.Raft
	Peers cluster.Directory
	State interface {
		Applied() uint64
		Voters() quorum.Voters
		Roster() quorum.Roster
	}
}

// awaitFollowing waits until a voter has applied what this node has now. An answer alone would prove
// too little: a node whose disk hangs answers, too.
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

// checkWritable returns an error unless so many of some voters follow this leader that writes go on.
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

// CheckWithout returns an error if writes would stop once a node is no voter any more.
func (f *Followers) CheckWithout(ctx context.Context, id cluster.NodeID) error {
	voters := f.State.Voters()
	if !voters.Has(id) {
		return nil
	}

	rest := besides(voters, id)
	return f.checkWritable(ctx, rest, rest.Majority())
}

// CheckRevocation returns a BadRequest if this node leads, and writes would stop because a voter is
// revoked while another one is down. A cluster of two stops with either node, and may revoke both.
func (f *Followers) CheckRevocation(ctx context.Context, subject string) error {
	name, isNode := strings.CutPrefix(subject, "node/")
	voters := f.State.Voters()
	if !isNode || !voters.Has(cluster.NodeID(name)) || !f.Raft.Member().IsLeader() {
		return nil
	}

	rest := besides(voters, cluster.NodeID(name))
	if len(rest) < voters.Majority() {
		return nil
	}
	if err := f.checkWritable(ctx, rest, voters.Majority()); err != nil {
		return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%w; repair or remove that node first", err))
	}
	return nil
}

func besides(voters quorum.Voters, id cluster.NodeID) quorum.Voters {
	return slices.DeleteFunc(slices.Clone(voters), func(voter cluster.Incarnation) bool { return voter.Node == id })
}

// transfer hands leadership to a node, "" to any that can keep it. If none can, the error is a
// BadRequest.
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

// FindSuccessor returns the first voter that turns out fit to lead. Wanted is the only one to
// consider, or "".
func (f *Followers) FindSuccessor(ctx context.Context, wanted cluster.NodeID) (cluster.NodeID, error) {
	roster := f.State.Roster()
	voters := besides(quorum.VotersOf(roster.Members), f.Self)
	reason := errors.New("the cluster has no other voting member")
	if wanted != "" {
		voters = slices.DeleteFunc(voters, func(voter cluster.Incarnation) bool { return voter.Node != wanted })
		reason = errors.New("it is not a voting member of the cluster")
	}

	check := func(ctx context.Context, voter cluster.Incarnation) error {
		switch {
		case roster.IsConvicted(voter.Node):
			return errors.New("it is due to be replaced, and would give up leadership immediately")
		case roster.Topology.Site(voter.Node).Phase == cluster.Leaving:
			return errors.New("it is being removed, and would give up leadership immediately")
		}
		return f.awaitFollowing(ctx, voter)
	}
	for voter, err := range ask.All(ctx, voters, check) {
		switch {
		case err == nil:
			return voter.Node, nil
		case wanted == "":
			reason = fmt.Errorf("%s, for example: %w", voter.Node, err)
		default:
			reason = err
		}
	}
	return "", reason
}

// Transfer implements cluster.Replica. A transfer from the leader to itself is done already.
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

// HandOver is Transfer for the node's own reasons, which may not take long.
func (f *Followers) HandOver(ctx context.Context, to cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, f.Raft.Member().Patience(directory.AskTimeout))
	defer cancel()
	return f.transfer(ctx, f.Raft.Member(), to)
}

// Relieve hands over whenever this node leads with a slow disk and a voter is much faster, until ctx ends. Every
// write waits for the leader's disk, but only for the faster followers. If all are slow, the leader stays.
func (f *Followers) Relieve(ctx context.Context, logger *slog.Logger) {
	for wait.For(ctx, reliefInterval) {
		member := f.Raft.Member()
		for _, faster := range member.FasterFollowers() {
			if _, err := f.FindSuccessor(ctx, faster); err != nil {
				continue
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
