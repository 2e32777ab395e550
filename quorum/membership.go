package quorum

import (
	"fmt"
	"slices"

	"dems/cluster"
)

// Changing returns the nodes that are being added or removed.
func (r *Roster) Changing() []cluster.NodeID {
	return r.Topology.Nodes(cluster.Joining, cluster.Leaving)
}

// Overtakes reports whether the topology or a node's condition has changed since step was planned, in which case step
// must not be carried out. Planning waits for the nodes' statuses, and meanwhile an operator may have cancelled the
// change.
func (r *Roster) Overtakes(step *Step) bool {
	isLater := func(s cluster.MemberStatus) bool { return s.Since > step.Planned }
	return r.Topology.Index > step.Planned || slices.ContainsFunc(r.MemberStatuses, isLater)
}

// member returns the member with the given id, or the zero Member.
func (r *Roster) member(id cluster.NodeID) cluster.Member {
	for _, member := range r.Members {
		if member.ID == id {
			return member
		}
	}
	return cluster.Member{}
}

// Plan returns the leader's next step in changing the members. An operator's removal of a node comes first, then
// replacements, then an addition. A step that has to wait does not hold up the others. Otherwise a node that was added
// but never started could block the replacement of a wrong one. If all have to wait, the result has the first reason.
func Plan(v *View) Step {
	var waiting Step
	for _, step := range []Step{v.planRemoval(), planReplacement(v), v.planAddition()} {
		if step.Action == Remove && !v.isKnownToMajority() {
			step.Action = Wait
			step.Reason = "a majority has not applied the last change yet"
		}
		if step.Action != Wait {
			return step
		}
		if waiting.Reason == "" {
			waiting = step
		}
	}
	return waiting
}

// isKnownToMajority reports whether a majority of the voters has applied the current topology. Only then may the voters
// change again.
//
// This protects a front end that still counts votes among an old set of voters. After two changes, a majority of those
// need not overlap with a current majority. With this rule, it includes a node that has applied the first change, and
// whose vote shows the front end that it is out of date (see Outdates).
func (v *View) isKnownToMajority() bool {
	voters := VotersOf(v.Members)
	knowing := 0
	for _, voter := range voters {
		if voter.Node == v.Self || v.Statuses[voter.Node].Applied >= v.Topology.Index {
			knowing++
		}
	}
	return knowing >= voters.Majority()
}

// IsSpreading reports whether news of the last election or topology change has yet to reach some voter that responds.
// That voter looks unhealthy for a moment, so the leader waits briefly before it checks an operator's change.
func (v *View) IsSpreading() bool {
	return slices.ContainsFunc(VotersOf(v.Members), func(voter cluster.Incarnation) bool {
		status, answers := v.Statuses[voter.Node]
		return answers && (status.Applied < v.Topology.Index || status.Leader != v.Self)
	})
}

// planRemoval returns the step for the first leaving node that can go now, or else why the last one has to wait.
func (v *View) planRemoval() Step {
	var step Step
	for _, id := range v.Topology.Nodes(cluster.Leaving) {
		step = Step{Node: id, Incarnation: v.member(id).Incarnation, Reason: v.whyCannotLeave(id)}
		switch {
		case step.Reason != "":
			continue
		case id == v.Self: // whyCannotLeave has found another healthy voter, so there is a successor
			step.Action = HandOver
			step.To = v.Successor()
		default:
			step.Action = Remove
		}
		return step
	}
	return step
}

// planAddition returns the next step for the first joining node. It does nothing during a replacement.
func (v *View) planAddition() Step {
	joining := v.Topology.Nodes(cluster.Joining)
	if len(joining) == 0 || !v.Settled() {
		return Step{}
	}

	id := joining[0]
	member := v.member(id)
	// member is zero until the node is in the Raft configuration, which it enters as incarnation 1.
	step := Step{Node: id, Incarnation: max(member.Incarnation, 1)}
	status, answers := v.Statuses[id]
	isExpectedNode := answers && status.Topology.Cluster == v.Topology.Cluster && status.Incarnation == step.Incarnation
	_, wasMember := v.Of(id)
	switch {
	case !isExpectedNode:
		step.Reason = fmt.Sprintf("%s does not respond as a new node of this cluster", id)
	case !wasMember:
		step.Action = AddNonvoter
	case !v.isHealthy(id) || !v.isKnownToMajority():
		step.Reason = fmt.Sprintf("%s has not caught up", id)
	default: // an additional voter can increase the size of a majority, so enough must be healthy for that
		step.Reason = v.whyCannotBeVoters(append(v.votersBesides(id), id))
		if step.Reason == "" {
			step.Action = Compare
		}
	}
	return step
}

// whyCannotLeave returns why the node id cannot be removed permanently now, or "" if it can. A nonvoter always can.
func (v *View) whyCannotLeave(id cluster.NodeID) string {
	if !VotersOf(v.Members).Has(id) {
		return ""
	}
	if begun := v.inReplacementOrder(cluster.Expelled, cluster.Rejoining); len(begun) > 0 {
		return fmt.Sprintf("%s is being replaced", begun[0].Node)
	}

	// When a node is leaving, the others verify their history files, so that they can still replace a damaged file with
	// its copy. The removal waits for that even if the leaving node does not respond, because it may be back in a
	// moment.
	isRechecking := func(other cluster.NodeID) bool { return v.statusOf(other).Rechecking }
	return v.whyCannotBeVoters(v.votersBesides(id), demand{"have verified their history", isRechecking})
}

func (v *View) votersBesides(id cluster.NodeID) []cluster.NodeID {
	var ids []cluster.NodeID
	for _, voter := range VotersOf(v.Members) {
		if voter.Node != id {
			ids = append(ids, voter.Node)
		}
	}
	return ids
}

// demand is a requirement that a majority of the voters has to meet.
type demand struct {
	met   string // describes the voters that meet it, for the message of whyCannotBeVoters
	fails func(cluster.NodeID) bool
}

// whyCannotBeVoters returns why it would be unsafe to make voters the cluster's voting members, or "" if it is safe. A
// majority of them must each be healthy, have the complete history, and meet the demands in further.
func (v *View) whyCannotBeVoters(voters []cluster.NodeID, further ...demand) string {
	always := []demand{
		{"would be healthy", func(id cluster.NodeID) bool { return !v.isHealthy(id) }},
		{"would have the complete history", v.lacksHistory},
	}

	fit := slices.Clone(voters)
	needed := Majority(len(voters))
	for _, next := range append(always, further...) {
		fit = slices.DeleteFunc(fit, next.fails)
		if len(fit) < needed {
			return fmt.Sprintf("of the voting members %v, only %v %s, and %d are needed", voters, fit, next.met, needed)
		}
	}
	return ""
}

// isHealthy reports whether the node id is a correct member with an intact Raft log, follows this leader and has
// applied the topology.
func (v *View) isHealthy(id cluster.NodeID) bool {
	member := v.member(id)
	own, _ := v.Of(id)
	isCorrectMember := member.ID != "" && own.Condition == cluster.Correct
	if !isCorrectMember || v.Contradicted[id] || !v.isIntact(id) || !v.isReady(&member) {
		return false
	}
	if id == v.Self {
		return true
	}

	status := v.Statuses[id]
	return status.Leader == v.Self && status.Applied >= v.Topology.Index
}

// lacksHistory reports whether the node id lacks history that it could fetch from another member. History that no
// member can supply is ignored, because waiting for it could block changes forever.
func (v *View) lacksHistory(id cluster.NodeID) bool {
	return slices.ContainsFunc(v.statusOf(id).Gaps, v.AnybodyHas)
}

// AnybodyHas reports whether a ready member has at least part of gap, a range of history in the format of
// NodeStatus.Gaps.
func (v *View) AnybodyHas(gap string) bool {
	return slices.ContainsFunc(v.Members, func(member cluster.Member) bool {
		return v.isReady(&member) && !cluster.LacksAll(v.statusOf(member.ID).Gaps, gap)
	})
}

// awaitsHistory returns why the replacement of the node id has to wait for other voters to fetch the history, or "". A
// replaced node becomes a voter again before it has fetched the history. So without this check, replacing one node
// after another could delete the last copy.
func (v *View) awaitsHistory(id cluster.NodeID) string {
	voters := VotersOf(v.Members)
	// Replacing a nonvoter leaves all the voters' copies intact.
	if !voters.Has(id) {
		return ""
	}

	var fetching []cluster.NodeID
	whole := 0
	for _, other := range v.votersBesides(id) {
		member := v.member(other)
		if v.lacksHistory(other) {
			fetching = append(fetching, other)
		} else if v.isReady(&member) {
			whole++
		}
	}

	if len(fetching) > 0 && whole < voters.Majority() {
		return fmt.Sprintf("the voting members %v do not have the complete history yet", fetching)
	}
	return ""
}

func (v *View) statusOf(id cluster.NodeID) cluster.NodeStatus {
	if id == v.Self {
		return v.Own
	}
	return v.Statuses[id]
}
