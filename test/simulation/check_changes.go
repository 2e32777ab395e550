package simulation

import (
	"slices"

	"dems/cluster"
	"dems/fsm"
	"dems/quorum"
)

// electorate is the number of voters from an index on.
type electorate struct {
	index  uint64
	voters int
}

func rosterOf(machine *fsm.Machine) quorum.Roster {
	return quorum.Roster{
		Members: machine.Members(), MemberStatuses: machine.MemberStatuses(), Topology: machine.Topology(),
	}
}

// checkChange checks that an entry keeps to one change at a time, and lets no removed node vote. A
// node without a vote may leave at any time.
func (r *replay) checkChange(e *entry, before *quorum.Roster) error {
	after := rosterOf(r.machine)
	voters := quorum.VotersOf(after.Members)
	if e.Data == nil {
		r.electorates = append(r.electorates, electorate{e.Index, len(voters)})
	}

	changing := slices.DeleteFunc(after.Changing(), func(id cluster.NodeID) bool {
		return after.Topology.Site(id).Phase == cluster.Leaving && !voters.Has(id)
	})
	if len(changing) > 1 {
		return r.errorf(e.at, "%v are being added or removed at once at %d", changing, e.Index)
	}

	for _, site := range before.Topology.Sites {
		id := site.Node
		r.removed[id] = r.removed[id] || site.Phase == cluster.Removed
		if r.removed[id] && voters.Has(id) {
			return r.errorf(e.at, "%s was removed and votes again at %d", id, e.Index)
		}

		isOtherReplaced := slices.ContainsFunc(before.MemberStatuses, func(other cluster.MemberStatus) bool {
			return other.Node != id && (other.Condition == cluster.Expelled || other.Condition == cluster.Rejoining)
		})
		hasVoted := quorum.VotersOf(before.Members).Has(id)
		if site.Phase != cluster.Joined && isOtherReplaced && voters.Has(id) != hasVoted {
			return r.errorf(e.at, "%s ends %s at %d while another node is being replaced", id, site.Phase, e.Index)
		}
	}
	return nil
}

// checkVotes checks that more than half of the voters gave an answer: of those at its index, or of
// later ones if they changed before it arrived. Former voters never count.
func (r *replay) checkVotes(a *answer) error {
	index := max(a.reply.Sequence, a.floor)
	var possible []int
	for _, e := range r.electorates {
		if e.index <= index {
			possible = []int{e.voters}
		} else if e.index <= a.applied {
			possible = append(possible, e.voters)
		}
	}

	if slices.ContainsFunc(possible, func(voters int) bool { return 2*a.reply.Agreeing > voters }) {
		return nil
	}
	return r.errorf(a.at, "%v was answered by %d of %d nodes, which is no majority of the %v voters from %d on",
		a.command.Op, a.reply.Agreeing, a.reply.Asked, possible, index)
}
