package quorum

import (
	"cmp"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
)

// Action is a step of the leader's replica manager.
type Action uint8

// The actions, in the order of a replacement.
const (
	Wait        Action = iota // nothing to do; Step.Reason says what a replacement waits for
	HandOver                  // the convicted node leads: transfer leadership to Step.To
	Remove                    // remove the convicted incarnation from the configuration
	AddNonvoter               // add the emptied node's new incarnation
	Compare                   // make it a voter if it has the majority's state, else replace it again
)

var actionNames = [...]string{"wait", "hand over", "remove", "add nonvoter", "compare"}

// String returns the action's name.
func (a Action) String() string { return dems.NameOf(actionNames[:], a) }

// Step is the next step of a replacement.
type Step struct {
	Action      Action
	Node        cluster.NodeID
	Incarnation uint64
	To          cluster.NodeID // HandOver only
	Reason      string         // Wait only; "" if no replacement is due
	Planned     uint64         // index of the roster that it follows from; the caller of Plan sets it
}

// View is the input of Plan.
type View struct {
	Roster
	Self         cluster.NodeID                        // the leader
	Own          cluster.NodeStatus                    // its status
	Statuses     map[cluster.NodeID]cluster.NodeStatus // of the members that answered, without the leader
	Contradicted map[cluster.NodeID]bool               // voters with another state than the majority
}

// planReplacement returns the next step of a replacement. They run one at a time: the one begun ends first,
// and none begins while the other voters are not healthy enough to do without the node. A convicted
// leader transfers leadership; if no other node can lead, it plans like any leader.
func planReplacement(v *View) Step {
	if own, _ := v.Of(v.Self); own.Condition == cluster.Convicted {
		if successor := v.Successor(); successor != "" {
			return Step{Action: HandOver, Node: own.Node, Incarnation: own.Incarnation, To: successor}
		}
	}
	if begun := v.inOrder(cluster.Expelled, cluster.Rejoining); len(begun) > 0 {
		return v.goOn(&begun[0])
	}
	var waiting Step
	for _, convicted := range v.inOrder(cluster.Convicted) {
		step := Step{Action: Remove, Node: convicted.Node, Incarnation: convicted.Incarnation}
		if step.Reason = v.CannotSpare(convicted.Node, convicted.ByHand); convicted.Node == v.Self {
			step.Reason = "no other node can lead"
		}
		if step.Reason == "" && convicted.ByHand { // a wrong node may withhold history, and must not stay for it
			step.Reason = v.awaitsHistory(convicted.Node)
		}
		if step.Reason == "" {
			return step
		}
		if waiting.Reason == "" {
			waiting = step
			waiting.Action = Wait
		}
	}
	return waiting
}

// Successor returns the voter to which the leader transfers leadership: of those that answer and
// are neither convicted nor leaving, the one that has applied most.
// It returns "" if there is none.
func (v *View) Successor() cluster.NodeID {
	var best cluster.NodeID
	for _, member := range v.Members {
		if member.Suffrage != cluster.Voter || member.ID == v.Self || v.IsConvicted(member.ID) || !v.answers(&member) {
			continue
		}
		if v.Topology.Site(member.ID).Phase == cluster.Leaving {
			continue
		}
		if best == "" || v.Statuses[member.ID].Applied > v.Statuses[best].Applied {
			best = member.ID
		}
	}
	return best
}

// inOrder returns the members in some conditions: those that were found wrong before those that an
// operator wants replaced, then the earlier ones first.
func (v *View) inOrder(conditions ...cluster.Condition) []cluster.MemberStatus {
	selected := slices.DeleteFunc(slices.Clone(v.MemberStatuses), func(s cluster.MemberStatus) bool {
		return !slices.Contains(conditions, s.Condition)
	})
	slices.SortFunc(selected, func(a, b cluster.MemberStatus) int {
		switch {
		case a.ByHand && !b.ByHand:
			return 1
		case b.ByHand && !a.ByHand:
			return -1
		}
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Node, b.Node))
	})
	return selected
}

// goOn returns the next step of a replacement that has begun.
func (v *View) goOn(s *cluster.MemberStatus) Step {
	step := Step{Node: s.Node, Incarnation: s.Incarnation}
	status, answers := v.Statuses[s.Node]
	switch {
	case v.Topology.Site(s.Node).Phase == cluster.Leaving: // it was let go because it has no vote
		step.Reason = fmt.Sprintf("%s is being removed", s.Node)
	case s.Condition == cluster.Rejoining:
		step.Action = Compare
	case !answers:
		step.Reason = fmt.Sprintf("%s does not answer", s.Node)
	case status.Incarnation != s.Incarnation:
		// A node gets its next incarnation once it is emptied. It may have entries again by now,
		// from a leader that added it and was deposed before that was committed. They do no harm.
		step.Reason = fmt.Sprintf("%s is not emptied yet", s.Node)
	default:
		step.Action = AddNonvoter
	}
	return step
}

// CannotSpare returns why a node cannot be removed now, or "" if it can. The other voters must have
// as many healthy nodes as a majority has today: both others of three nodes, three of the other
// four of five. A nonvoter can be removed, unless an operator asks that for the second node.
//
// A healthy node answers, no majority contradicts its state, and it was not found wrong. The last
// condition is waived for a replacement by hand, which is the way out when too many nodes were
// found wrong. Beside a voter that is not healthy, a node that is being removed does not count for a
// replacement by hand: if both went at once, too few would remain to tell the front ends of that.
func (v *View) CannotSpare(id cluster.NodeID, byHand bool) string {
	voters, healthy, leaving := VotersOf(v.Members), 0, 0
	if byHand && len(voters) == 1 && v.Topology.Site(id).Phase == cluster.Joining {
		return "a node empties its folder only on the word of two others; remove it, and add another"
	}
	if !voters.Has(id) {
		return ""
	}
	for i := range v.Members {
		member := &v.Members[i]
		status, _ := v.Of(member.ID)
		wrong := v.Contradicted[member.ID] || !byHand && status.Condition != cluster.Correct && !status.ByHand
		isOther := member.Suffrage == cluster.Voter && member.ID != id
		if !isOther || !v.answers(member) || wrong {
			continue
		}

		healthy++
		if v.Topology.Site(member.ID).Phase == cluster.Leaving {
			leaving++
		}
	}

	if byHand && healthy < len(voters)-1 {
		healthy -= leaving
	}

	// A node in quarantine counts as well, because it does in the proof of the removal.
	nodes := max(len(voters), len(v.Topology.Nodes(cluster.Joined, cluster.Leaving)))
	if needed := Majority(nodes); healthy < needed {
		return fmt.Sprintf("%d of the other %d voters are healthy, %d are needed", healthy, len(voters)-1, needed)
	}
	return ""
}

// answers reports whether a member answers in its current incarnation and has caught up.
func (v *View) answers(member *cluster.Member) bool {
	status, answers := v.Statuses[member.ID]
	return member.ID == v.Self || answers && status.Ready && status.Incarnation == member.Incarnation
}

// ConfirmsRemoval reports whether a majority of the other voters says that the node id is convicted or leaving. The
// leader's own state may be wrong, and a node that is removed empties its folder.
func (v *View) ConfirmsRemoval(id cluster.NodeID) bool {
	others, confirming := 0, 0
	for _, voter := range VotersOf(v.Members) {
		if voter.Node == id {
			continue
		}

		others++
		said := v.Statuses[voter.Node]
		roster := Roster{MemberStatuses: said.MemberStatuses}
		if voter.Node == v.Self || roster.IsConvicted(id) || said.Topology.Site(id).Phase == cluster.Leaving {
			confirming++
		}
	}
	return confirming >= Majority(others)
}
