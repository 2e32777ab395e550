package repair

import (
	"context"
	"errors"
	"slices"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

var errOtherRefusals = errors.New("no majority of the voters has refused the same commands")

// checkRefusals returns nil if the nonvoter id has refused the same commands as a majority of the voters, up to the
// index of roster. Otherwise, the node must not become a voter, because it could execute a command that the others
// skip. checkRefusals waits for nodes that are behind, until ctx ends.
func (m *Manager) checkRefusals(ctx context.Context, id cluster.NodeID, roster *quorum.Roster) error {
	// atIndex polls a node until it has applied roster.Index or ctx ends, and returns its last testimony.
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

// mayAwaitRefusal reports whether the node id may be stalled only because a voter claims to have refused a command of
// its next entry. In that case, the node has to wait until enough other peers confirm or deny the refusal. If it waits
// for long, it is cut off from some peers, or the claim is false, and neither is a reason to replace it.
func (m *Manager) mayAwaitRefusal(ctx context.Context, id cluster.NodeID, voters quorum.Voters) bool {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()

	// Pending is the entry at which the node is waiting, and a voter's Notes are the refusals that it has stored.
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
	return testimony.Node.Node != id // the node hasn't responded, so it may be waiting
}

// testimonyOf asks the node id about its failed and refused commands. To refuse a command is to skip it because it
// triggers a bug; see quorum.Trial. It returns the zero Testimony if the node doesn't respond.
func (m *Manager) testimonyOf(ctx context.Context, id cluster.NodeID) cluster.Testimony {
	if peer := m.peer(id); peer != nil {
		if testimony, err := peer.Testify(ctx); err == nil && testimony.Node.Node == id {
			return testimony
		}
	}
	return cluster.Testimony{}
}
