package quorum

import (
	"cmp"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
)

// Action is something that the leader does to replace, add or remove a node.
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

// Step is the next step in replacing, adding or removing Node.
type Step struct {
	Action      Action
	Node        cluster.NodeID
	Incarnation uint64
	To          cluster.NodeID // HandOver only
	Reason      string         // Wait only; "" if no replacement is due
	Planned     uint64         // the Roster.Index on which the step is based; the caller of Plan sets it
}

// View is what the leader knows about the cluster: its own roster, and what the other nodes have just reported. It is
// the input of Plan and CheckChange.
type View struct {
	Roster
	Self         cluster.NodeID                        // the leader
	Own          cluster.NodeStatus                    // its status
	Statuses     map[cluster.NodeID]cluster.NodeStatus // of the members that answered, without the leader
	Contradicted map[cluster.NodeID]bool               // voters with another state than the majority
	Deleted      map[cluster.NodeID]bool               // nodes whose Raft log was deleted while they ran; may include Self
	Unverified   map[cluster.NodeID]bool               // nodes that have sent a status, but no report on their Raft log

	Deposed map[cluster.NodeID]bool // the nodes that Deposals.Has reports; may be nil
}

// planReplacement returns the next step of a replacement.
func planReplacement(v *View) Step {
	// A convicted leader cannot replace itself, so it hands over first. If no other node can lead, it continues: a
	// replacement of another node may give it a successor.
	if own, _ := v.Of(v.Self); own.Condition == cluster.Convicted {
		if successor := v.Successor(); successor != "" {
			return Step{Action: HandOver, Node: own.Node, Incarnation: own.Incarnation, To: successor}
		}
	}

	// Each replacement takes a voter away for a while, so only one runs at a time.
	if begun := v.inReplacementOrder(cluster.Expelled, cluster.Rejoining); len(begun) > 0 {
		return v.continueReplacement(&begun[0])
	}

	// A node that has to wait does not block the next one. If all have to wait, the step explains the first.
	var firstWaiting Step
	for _, convicted := range v.inReplacementOrder(cluster.Convicted) {
		step := Step{Node: convicted.Node, Incarnation: convicted.Incarnation, Reason: v.whyRemovalWaits(&convicted)}
		if step.Reason == "" {
			step.Action = Remove
			return step
		}
		if firstWaiting.Reason == "" {
			firstWaiting = step
		}
	}
	return firstWaiting
}

// whyRemovalWaits returns why the replacement of convicted cannot begin now, or "".
func (v *View) whyRemovalWaits(convicted *cluster.MemberStatus) string {
	if convicted.Node == v.Self { // with a successor, it would have handed over
		return "no other node can lead"
	}
	if reason := v.CannotSpare(convicted.Node, convicted.ByHand); reason != "" {
		return reason
	}

	// A node that an operator wants replaced may hold the last copy of some history, so it stays until the others have
	// fetched that. A wrong node is removed without waiting: it might never deliver the history, and would then stay
	// forever.
	if convicted.ByHand {
		return v.awaitsHistory(convicted.Node)
	}
	return ""
}

// Successor returns the voter to which the leader transfers leadership, or "" if none can lead. It chooses the one
// that has applied most, because the transfer waits until the successor has caught up.
func (v *View) Successor() cluster.NodeID {
	var best cluster.NodeID
	for _, member := range v.Members {
		if !v.canLeadNext(&member) {
			continue
		}
		if best == "" || v.leadsBetter(member.ID, best) {
			best = member.ID
		}
	}
	return best
}

// canLeadNext reports whether member could take over from the leader, and stay leader.
func (v *View) canLeadNext(member *cluster.Member) bool {
	isOtherVoter := member.Suffrage == cluster.Voter && member.ID != v.Self
	wouldHandOverAgain := v.IsConvicted(member.ID) || v.isLeaving(member.ID) || v.Deleted[member.ID]
	return isOtherVoter && v.isReady(member) && !wouldHandOverAgain
}

// leadsBetter reports whether the node id is a better successor than other. A deposed node is the last choice.
func (v *View) leadsBetter(id, other cluster.NodeID) bool {
	if v.Deposed[id] != v.Deposed[other] {
		return v.Deposed[other]
	}
	return v.Statuses[id].Applied > v.Statuses[other].Applied
}

// isLeaving reports whether an operator is removing the node id permanently.
func (v *View) isLeaving(id cluster.NodeID) bool { return v.Topology.Site(id).Phase == cluster.Leaving }

// inReplacementOrder returns the members that are in one of conditions. Those that were found wrong are more urgent,
// so they come before those that an operator wants replaced. Within each group, the longest wait comes first.
func (v *View) inReplacementOrder(conditions ...cluster.Condition) []cluster.MemberStatus {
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

// continueReplacement returns the next step for a node that is expelled or rejoining. The incarnation in s is
// already the next one.
func (v *View) continueReplacement(s *cluster.MemberStatus) Step {
	step := Step{Node: s.Node, Incarnation: s.Incarnation}
	status, hasAnswered := v.Statuses[s.Node]
	switch {
	case v.isLeaving(s.Node):
		// An operator has removed it in the middle of its replacement. planRemoval takes it out.
		step.Reason = fmt.Sprintf("%s is being removed", s.Node)
	case s.Condition == cluster.Rejoining:
		// It is a nonvoter, and may vote once it has the majority's state.
		step.Action = Compare
	case !hasAnswered:
		// It is expelled, and only its own status can show that it has emptied its data directory.
		step.Reason = fmt.Sprintf("%s does not respond", s.Node)
	case status.Incarnation != s.Incarnation:
		// It still runs as the removed incarnation, with the wrong state.
		step.Reason = fmt.Sprintf("%s has not been emptied yet", s.Node)
	default:
		// A node gets its next incarnation once it is emptied. It may have entries again by now,
		// from a leader that added it and was deposed before that was committed. They do no harm.
		step.Action = AddNonvoter
	}
	return step
}

// CannotSpare returns why the node id cannot be taken out for a replacement now, or "" if it can. byHand says that
// an operator has asked for the replacement.
//
// The node empties its data directory only after a majority of the whole cluster has confirmed its removal (see
// ProveRemoval). So the other voters must have that many healthy nodes: both others of three nodes, or three of the
// other four of five.
func (v *View) CannotSpare(id cluster.NodeID, byHand bool) string {
	voters := VotersOf(v.Members)

	// A node that is joining a single server has one peer, but the proof of its removal needs two. Its replacement
	// would never finish, so an operator's request is refused. An automatic one is not: the faulty node is then removed
	// like any nonvoter, and stays expelled until an operator removes it permanently.
	isJoiningSingleVoter := len(voters) == 1 && v.Topology.Site(id).Phase == cluster.Joining
	if byHand && isJoiningSingleVoter {
		return fmt.Sprintf("a replacement needs two other nodes to confirm it; run demsctl cluster remove %s --yes, "+
			"then add a node with a new ID", id)
	}
	if !voters.Has(id) { // no majority depends on a nonvoter
		return ""
	}

	others := len(voters) - 1
	healthy, leaving := v.countHealthyVotersBesides(id, byHand)
	if byHand && healthy < others {
		// A front end believes a new topology only if enough nodes report it: three, if it knows five (see Confirmed).
		// With one of five unhealthy, one leaving and this one replaced, two would remain, and writes would stop. So the
		// leaving ones do not count, and the operator has to wait. If all others are healthy, three remain.
		//
		// An automatic replacement does count them. Otherwise it and the removal would both wait for the unhealthy node,
		// and the wrong one would stay for as long as that is dead.
		healthy -= leaving
	}

	// A node in quarantine is no voter, but it counts towards the cluster's size in the proof of the removal.
	nodes := max(len(voters), len(v.Topology.Nodes(cluster.Joined, cluster.Leaving)))
	if needed := Majority(nodes); healthy < needed {
		return fmt.Sprintf("%d of the other %d voting members are healthy, but %d are needed", healthy, others, needed)
	}
	return ""
}

// countHealthyVotersBesides returns how many other voters can keep the cluster running while the node id is replaced,
// and how many of those are leaving.
func (v *View) countHealthyVotersBesides(id cluster.NodeID, byHand bool) (healthy, leaving int) {
	for i := range v.Members {
		member := &v.Members[i]
		if member.Suffrage != cluster.Voter || member.ID == id {
			continue
		}
		if !v.isReady(member) || v.Contradicted[member.ID] {
			continue
		}
		if !v.isIntact(member.ID) { // it may lose its copy at a restart, and acknowledge no writes
			continue
		}

		// A node that was found wrong blocks automatic replacements, even if its state is right now. It does not block
		// an operator, because a replacement by hand is the way out when too many nodes were found wrong.
		status, _ := v.Of(member.ID)
		wasFoundWrong := status.Condition != cluster.Correct && !status.ByHand
		if wasFoundWrong && !byHand {
			continue
		}

		healthy++
		if v.isLeaving(member.ID) {
			leaving++
		}
	}
	return healthy, leaving
}

// isReady reports whether member answers in its current incarnation and has caught up.
func (v *View) isReady(member *cluster.Member) bool {
	if member.ID == v.Self { // the leader plans only when it is ready, and is not in Statuses
		return true
	}
	status, hasAnswered := v.Statuses[member.ID]
	return hasAnswered && status.Ready && status.Incarnation == member.Incarnation
}

// ConfirmsRemoval reports whether a majority of the other voters says that the node id is convicted or leaving. The
// leader checks this before it removes the node, because its own state may be wrong, and a removal makes the node
// delete its data.
func (v *View) ConfirmsRemoval(id cluster.NodeID) bool {
	others := v.votersBesides(id)
	confirming := 0
	for _, voter := range others {
		// The leader has planned the removal, so it agrees. A voter that has not answered has an empty status.
		if voter == v.Self || saysMustLeave(v.Statuses[voter], id) {
			confirming++
		}
	}
	return confirming >= Majority(len(others))
}

// saysMustLeave reports whether the node id is convicted or leaving according to status.
func saysMustLeave(status cluster.NodeStatus, id cluster.NodeID) bool {
	roster := Roster{MemberStatuses: status.MemberStatuses}
	return roster.IsConvicted(id) || status.Topology.Site(id).Phase == cluster.Leaving
}
