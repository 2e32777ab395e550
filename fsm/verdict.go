package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// A verdict is one voter's statement, from its own records, that a node is wrong or is right again. One verdict changes
// nothing, because the voter that gives it may be the wrong one. This file counts verdicts, and handles the requests
// that convict a node without any. status.go has what happens to a convicted node.
//
// The texts of incidents are replicated state, and must not be reworded.

// verdictLifetime is the log time for which a verdict counts. All nodes notice a wrong one at about the same time, so
// verdicts that lie further apart concern different faults, and must not add up.
const verdictLifetime = time.Minute

// applyVerdict counts a verdict. Enough verdicts convict a correct node, or end the conviction of
// one that could not be replaced. It returns why the verdict was rejected, or "".
func (m *Machine) applyVerdict(v *cluster.Verdict, applied *Applied) (refused string) {
	c := &m.cluster
	if refused := c.refusalOfVerdict(v); refused != "" {
		return refused
	}

	// A rejected entry must not advance the log time, so now is what the log time will be if the verdict is accepted.
	now := max(m.logTime(), uint64(max(0, v.Time.UnixMilli())))
	added := verdict{node: v.Node, by: v.By, incarnation: v.Incarnation, byIncarnation: v.ByIncarnation, time: now}

	// Each voter counts once, so that one node cannot convict another by repeating itself.
	at, found := slices.BinarySearchFunc(c.verdicts, added, compareVerdicts)
	if found && within(verdictLifetime, c.verdicts[at].time, now) {
		return fmt.Sprintf("%s has given a verdict on %s within the last minute", v.By, v.Node)
	}

	// Expired verdicts are dropped only here, just before verdicts are counted. That includes this voter's earlier one.
	m.advanceLogTime(v.Time)
	m.dropVerdicts(func(old *verdict) bool { return !within(verdictLifetime, old.time, now) })
	at, _ = slices.BinarySearchFunc(c.verdicts, added, compareVerdicts)
	c.verdicts = slices.Insert(c.verdicts, at, added)
	m.common.add(added.hash())

	if v.Right {
		m.endConvictionIfAgreed(v, applied)
	} else {
		m.convictIfAgreed(v, applied)
	}
	return ""
}

// refusalOfVerdict returns why v cannot count, or "".
//
// It accepts "wrong" only for a Correct node, and "right" only for a Convicted one. Every change of a status drops the
// verdicts on that node. So the stored verdicts on a node all say the same, and need not record what they say.
func (c *membership) refusalOfVerdict(v *cluster.Verdict) string {
	// A verdict may have been on its way while either node was replaced. The incarnations make sure that a removed node
	// has no say, and that a new incarnation is not blamed for the faults of the old one.
	if !c.isVoter(v.By, v.ByIncarnation) {
		return fmt.Sprintf("%s of incarnation %d gives a verdict and is no voter", v.By, v.ByIncarnation)
	}
	if !c.isVoter(v.Node, v.Incarnation) {
		return fmt.Sprintf("a verdict on %s of incarnation %d, which is no voter", v.Node, v.Incarnation)
	}

	judged := c.status(v.Node) // every member has a status
	if v.Right {
		// Voters can take back a conviction by the cluster, but cannot overrule an operator. A node may find itself right.
		if !judged.isConvictedByCluster() {
			return fmt.Sprintf("%s is found right, and there is no conviction of it that can lapse", v.Node)
		}
		return ""
	}

	if v.Node == v.By { // a conviction takes a majority of the other voters
		return fmt.Sprintf("%s gives a verdict on itself", v.By)
	}
	if judged.Condition != cluster.Correct { // usually a late verdict, after the others were enough
		return fmt.Sprintf("a verdict on %s, which is %s already", v.Node, judged.Condition)
	}
	return ""
}

// convictIfAgreed records the evidence of v, and convicts its node if enough voters have found it wrong.
func (m *Machine) convictIfAgreed(v *cluster.Verdict, applied *Applied) {
	incident := cluster.Incident{
		Time: v.Time, Kind: cluster.VerdictIncident, Node: v.Node, Incarnation: v.Incarnation,
		By: string(v.By), Index: v.Index,
		Expected: v.Expected, Answered: v.Answered,
		Detail: fmt.Sprintf("By the records of %s it was wrong at index %d.", v.By, v.Index),
	}
	m.recordIncident(applied, incident)

	verdicts, voters := m.cluster.countVerdicts(v.Node)
	if !quorum.Convicts(verdicts, voters) {
		return
	}
	m.setCondition(v.Node, cluster.Convicted)

	// The conviction carries the evidence of the deciding verdict. It is by the cluster as a whole, so it names no voter.
	incident.Kind = cluster.ConvictionIncident
	incident.By = ""
	incident.Detail = fmt.Sprintf("%d of %d other voters found it wrong.", verdicts, voters-1)
	m.recordIncident(applied, incident)
}

// endConvictionIfAgreed makes the node of v Correct again if a majority of all voters, itself included, finds it right.
//
// A convicted node is removed only while enough other voters are healthy. If convictions were final, two of three nodes
// that were convicted together would block each other's replacement forever, even once both are right again.
func (m *Machine) endConvictionIfAgreed(v *cluster.Verdict, applied *Applied) {
	verdicts, voters := m.cluster.countVerdicts(v.Node)
	if verdicts < quorum.Majority(voters) {
		return
	}

	m.setCondition(v.Node, cluster.Correct)
	m.recordIncident(applied, cluster.Incident{
		Time: v.Time, Kind: cluster.RecoveryIncident, Node: v.Node, Incarnation: v.Incarnation, Index: v.Index,
		Expected: v.Expected, Answered: v.Answered,
		Detail: fmt.Sprintf("It was not replaced, and %d of %d voters find it right again. It is no longer convicted.",
			verdicts, voters),
	})
}

// setCondition changes a node's condition and forgets the verdicts on it.
func (m *Machine) setCondition(node cluster.NodeID, condition cluster.Condition) {
	changed := *m.cluster.status(node)
	changed.Condition = condition
	m.putStatus(changed)
}

func compareVerdicts(a, b verdict) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.by, b.by))
}

// countVerdicts returns how many voters have given a verdict on node, and how many voters there are. It need not check
// who gave them, because replaceMembers drops the verdicts of a node that is no longer a voter.
func (c *membership) countVerdicts(node cluster.NodeID) (verdicts, voters int) {
	for i := range c.verdicts {
		if c.verdicts[i].node == node {
			verdicts++
		}
	}
	return verdicts, len(quorum.VotersOf(c.members))
}

// applyReplacement convicts a node without verdicts, or ends its quarantine. It returns why the entry was rejected, or "".
//
// The request is by an operator, or it is automatic: for example, the node is stuck, or has rejoined with a state that
// differs from the majority's.
func (m *Machine) applyReplacement(r *cluster.Replacement, applied *Applied) (refused string) {
	known := m.cluster.status(r.Node)
	if known == nil {
		return fmt.Sprintf("%s was never a member", r.Node)
	}
	if known.Incarnation != r.Incarnation { // a late or repeated request must not replace the node a second time
		return fmt.Sprintf("the replacement of %s names incarnation %d, and it is at %d: look again",
			r.Node, r.Incarnation, known.Incarnation)
	}

	// Nodes are replaced one at a time, and an operator is told to wait. An automatic request reports a fault, so it is
	// recorded anyway. That is safe, because it only convicts: the leader still removes one node at a time.
	byHand := !r.Automatic
	if other := m.cluster.otherBeingReplaced(r.Node); other != nil && byHand {
		return fmt.Sprintf("%s is being replaced: wait until it is back", other.Node)
	}

	next := *known
	switch {
	case known.Condition == cluster.Correct, known.Condition == cluster.Rejoining:
		// The node is a member, so it is convicted as verdicts would do. A rejoining one starts over.
		next.Condition = cluster.Convicted
		next.ByHand = byHand

	case known.isConvictedByCluster() && byHand:
		// The operator takes the conviction over. It can no longer lapse, and does not count towards quarantine.
		next.ByHand = true

	case known.Condition == cluster.Quarantined && byHand:
		// The node has left the configuration already, so it only needs permission to return. Its earlier removals are
		// forgotten, or its next conviction would quarantine it again.
		next.Condition = cluster.Expelled
		next.ByHand = true
		next.removals = removalTimes{}

	case known.Condition == cluster.Quarantined:
		// Automatic replacements have not helped, which is why it is quarantined.
		return fmt.Sprintf("%s is quarantined: it has to be replaced by hand", r.Node)

	default:
		// It is expelled, or convicted in a way to which this request adds nothing.
		return fmt.Sprintf("%s is being replaced: it is %s", r.Node, known.Condition)
	}

	m.advanceLogTime(r.Time)
	m.putStatus(next)
	m.recordIncident(applied, cluster.Incident{
		Time: r.Time, Kind: cluster.ConvictionIncident, Node: r.Node, Incarnation: r.Incarnation,
		By: r.By, Detail: r.Cause,
	})
	return ""
}

// otherBeingReplaced returns the first node other than node whose replacement has begun or was requested by an operator,
// or nil. A conviction by the cluster does not count: that node may be waiting for the others to be healthy, and an
// operator may have to replace one of them first.
func (c *membership) otherBeingReplaced(node cluster.NodeID) *status {
	for i := range c.statuses {
		s := &c.statuses[i]
		hasBegun := s.Condition == cluster.Expelled || s.Condition == cluster.Rejoining
		isRequested := s.Condition == cluster.Convicted && s.ByHand
		if s.Node != node && (hasBegun || isRequested) {
			return s
		}
	}
	return nil
}

// applyIncident records an incident that a node or a front end reports. It returns why the entry was rejected, or "".
func (m *Machine) applyIncident(incident *cluster.Incident, applied *Applied) (refused string) {
	if !isReportable(incident.Kind) {
		return fmt.Sprintf("a %s is found by all nodes together and cannot be reported", incident.Kind)
	}

	// Repeated incidents about one incarnation are merged. One about an incarnation that never existed is recorded
	// without a name, so a faulty reporter cannot fill the list by making names up.
	recorded := *incident
	known := m.cluster.status(incident.Node)
	hasExisted := known != nil && incident.Incarnation >= 1 && incident.Incarnation <= known.Incarnation
	if !hasExisted {
		recorded.Node = ""
		recorded.Incarnation = 0
	}

	m.advanceLogTime(incident.Time)
	m.recordIncident(applied, recorded)
	return ""
}

// isReportable reports whether a kind of incident is the observation of a single server. The state machine records the
// other kinds itself, so no server can fake a conviction or a removal.
func isReportable(kind cluster.IncidentKind) bool {
	switch kind {
	case cluster.AccusationIncident, cluster.SuspicionIncident, cluster.RecoveryIncident,
		cluster.LeaderChangeIncident, cluster.NoMajorityIncident:
		return true
	}
	return false
}
