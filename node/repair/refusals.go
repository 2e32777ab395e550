package repair

import (
	"context"
	"errors"
	"slices"

	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

// witness is a Peer that tells of commands that fail.
type witness interface {
	Testify(ctx context.Context) (cluster.Testimony, error)
}

var errOtherRefusals = errors.New("no majority of the voters has refused the same commands")

// checkRefusals returns nil once a majority of the voters has the refusals of a node that is to be promoted.
func (m *Manager) checkRefusals(ctx context.Context, id cluster.NodeID, roster *quorum.Roster) error {
	if !feature.Has(roster.Topology.Level, feature.FailedCommands) {
		return nil
	}

	atIndex := func(ctx context.Context, of cluster.Incarnation) cluster.Testimony {
		for {
			if testimony := m.testimonyOf(ctx, of.Node); testimony.Applied >= roster.Index || !wait.For(ctx, busyInterval) {
				return testimony
			}
		}
	}

	voters := quorum.VotersOf(roster.Members)
	newcomer := atIndex(ctx, cluster.Incarnation{Node: id})
	var heard []cluster.Testimony
	for _, testimony := range ask.All(ctx, voters, atIndex) {
		heard = append(heard, testimony)
		if newcomer.Applied >= roster.Index && quorum.SharesRefusals(&newcomer, roster.Index, voters, heard) {
			return nil
		}
	}
	return errOtherRefusals
}

// mayAwaitRefusal reports whether a node may only wait to hear more of a voter's note. It is cut off from some peers
// then, or the note is false. Neither is a reason to replace it.
func (m *Manager) mayAwaitRefusal(ctx context.Context, id cluster.NodeID, voters quorum.Voters) bool {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	testimony := m.testimonyOf(ctx, id)
	hasNote := func(ctx context.Context, voter cluster.Incarnation) bool {
		isAwaited := func(note cluster.Refusal) bool { return note.Index == testimony.Pending }
		return slices.ContainsFunc(m.testimonyOf(ctx, voter.Node).Notes, isAwaited)
	}
	for _, isNoted := range ask.All(ctx, voters, hasNote) {
		if isNoted {
			return true
		}
	}
	return testimony.Node.Node != id
}

// testimonyOf returns the testimony of a node, or the zero one if it does not answer.
func (m *Manager) testimonyOf(ctx context.Context, id cluster.NodeID) cluster.Testimony {
	if peer, is := m.peer(id).(witness); is {
		if testimony, err := peer.Testify(ctx); err == nil && testimony.Node.Node == id {
			return testimony
		}
	}
	return cluster.Testimony{}
}
