package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// verdictLifetime is the log time for which a verdict counts. All nodes notice a wrong one at about
// the same time. Within it a node cannot give a second verdict on the same incarnation.
const verdictLifetime = time.Minute

// applyVerdict counts a verdict. Enough verdicts convict a correct node, or end the conviction of
// one that could not be replaced. It returns why the verdict was refused, or "".
func (m *Machine) applyVerdict(v *cluster.Verdict, applied *Applied) string {
	c := &m.cluster
	if !c.isVoter(v.By, v.ByIncarnation) {
		return fmt.Sprintf("%s of incarnation %d gives a verdict and is no voter", v.By, v.ByIncarnation)
	}
	if !c.isVoter(v.Node, v.Incarnation) {
		return fmt.Sprintf("a verdict on %s of incarnation %d, which is no voter", v.Node, v.Incarnation)
	}
	switch accused := c.status(v.Node); {
	case v.Right && (accused.Condition != cluster.Convicted || accused.ByHand):
		return fmt.Sprintf("%s is found right, and there is no conviction of it that can lapse", v.Node)
	case !v.Right && v.Node == v.By:
		return fmt.Sprintf("%s gives a verdict on itself", v.By)
	case !v.Right && accused.Condition != cluster.Correct:
		return fmt.Sprintf("a verdict on %s, which is %s already", v.Node, accused.Condition)
	}
	now := max(m.logTime(), uint64(max(0, v.Time.UnixMilli())))
	added := verdict{node: v.Node, by: v.By, incarnation: v.Incarnation, byIncarnation: v.ByIncarnation, time: now}
	at, found := slices.BinarySearchFunc(c.verdicts, added, compareVerdicts)
	if found && within(verdictLifetime, c.verdicts[at].time, now) {
		return fmt.Sprintf("%s has given a verdict on %s within the last minute", v.By, v.Node)
	}
	m.advanceLogTime(v.Time)
	m.dropVerdicts(func(old *verdict) bool { return !within(verdictLifetime, old.time, now) })
	at, _ = slices.BinarySearchFunc(c.verdicts, added, compareVerdicts)
	c.verdicts = slices.Insert(c.verdicts, at, added)
	m.common.add(added.hash())
	if v.Right {
		m.lapse(v, applied)
	} else {
		m.convict(v, applied)
	}
	return ""
}

// convict records that a node was found wrong, and convicts it if enough voters agree.
func (m *Machine) convict(v *cluster.Verdict, applied *Applied) {
	incident := cluster.Incident{
		Time: v.Time, Kind: cluster.VerdictIncident, Node: v.Node, Incarnation: v.Incarnation,
		By: string(v.By), Index: v.Index,
		Expected: v.Expected, Answered: v.Answered,
		Detail: fmt.Sprintf("By the records of %s it was wrong at index %d.", v.By, v.Index),
	}
	m.recordIncident(applied, incident)
	found, voters := m.cluster.countVerdicts(v.Node)
	if !quorum.Convicts(found, voters) {
		return
	}
	m.setCondition(v.Node, cluster.Convicted)
	incident.Kind, incident.By = cluster.ConvictionIncident, ""
	incident.Detail = fmt.Sprintf("%d of %d other voters found it wrong.", found, voters-1)
	m.recordIncident(applied, incident)
}

// lapse ends a conviction if enough voters have found the node right again.
func (m *Machine) lapse(v *cluster.Verdict, applied *Applied) {
	found, voters := m.cluster.countVerdicts(v.Node)
	if found < quorum.Majority(voters) {
		return
	}
	m.setCondition(v.Node, cluster.Correct)
	m.recordIncident(applied, cluster.Incident{
		Time: v.Time, Kind: cluster.RecoveryIncident, Node: v.Node, Incarnation: v.Incarnation, Index: v.Index,
		Expected: v.Expected, Answered: v.Answered,
		Detail: fmt.Sprintf("It was not replaced, and %d of %d voters find it right again. It is no longer convicted.",
			found, voters),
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

// countVerdicts returns how many voters have given a verdict on a node, and how many voters there are.
// Verdicts of others are never kept.
func (c *membership) countVerdicts(node cluster.NodeID) (found, voters int) {
	for i := range c.verdicts {
		if c.verdicts[i].node == node {
			found++
		}
	}
	return found, len(quorum.VotersOf(c.members))
}

// applyReplacement convicts a node without verdicts, or ends its quarantine. A request by an
// operator is refused while another node is being replaced. It returns why the entry was refused,
// or "".
func (m *Machine) applyReplacement(r *cluster.Replacement, applied *Applied) string {
	known := m.cluster.status(r.Node)
	if known == nil {
		return fmt.Sprintf("%s was never a member", r.Node)
	}
	s := *known
	if s.Incarnation != r.Incarnation {
		return fmt.Sprintf("the replacement of %s names incarnation %d, and it is at %d: look again",
			r.Node, r.Incarnation, s.Incarnation)
	}
	other := m.cluster.replacing(r.Node)
	switch {
	case other != nil && !r.Automatic:
		return fmt.Sprintf("%s is being replaced: wait until it is back", other.Node)
	case s.Condition == cluster.Correct, s.Condition == cluster.Rejoining,
		s.Condition == cluster.Convicted && !s.ByHand && !r.Automatic:
		s.Condition, s.ByHand = cluster.Convicted, !r.Automatic
	case s.Condition == cluster.Quarantined && !r.Automatic:
		s.Condition, s.ByHand, s.removals = cluster.Expelled, true, [cluster.MaxReplacementsPerHour]uint64{}
	case s.Condition == cluster.Quarantined:
		return fmt.Sprintf("%s is quarantined: it has to be replaced by hand", r.Node)
	default:
		return fmt.Sprintf("%s is being replaced: it is %s", r.Node, s.Condition)
	}
	m.advanceLogTime(r.Time)
	m.putStatus(s)
	m.recordIncident(applied, cluster.Incident{
		Time: r.Time, Kind: cluster.ConvictionIncident, Node: r.Node, Incarnation: r.Incarnation,
		By: r.By, Detail: r.Cause,
	})
	return ""
}

// replacing returns the first other node whose replacement has begun or was asked for by hand, or
// nil. A node that was only found wrong does not count: perhaps the others must be replaced first.
func (c *membership) replacing(besides cluster.NodeID) *status {
	for i := range c.statuses {
		switch s := &c.statuses[i]; {
		case s.Node == besides:
		case s.Condition == cluster.Expelled, s.Condition == cluster.Rejoining,
			s.Condition == cluster.Convicted && s.ByHand:
			return s
		}
	}
	return nil
}

// applyIncident records an incident that a node or a front end reports. It returns why the entry
// was refused, or "": incidents that the cluster as a whole causes cannot be reported. An incident
// about a node or an incarnation that never existed is recorded without a name, so made-up names
// cannot fill the list.
func (m *Machine) applyIncident(incident *cluster.Incident, applied *Applied) string {
	switch incident.Kind {
	case cluster.AccusationIncident, cluster.SuspicionIncident, cluster.RecoveryIncident,
		cluster.LeaderChangeIncident, cluster.NoMajorityIncident:
	default:
		return fmt.Sprintf("a %s is found by all nodes together and cannot be reported", incident.Kind)
	}
	recorded := *incident
	known := m.cluster.status(incident.Node)
	if known == nil || incident.Incarnation == 0 || incident.Incarnation > known.Incarnation {
		recorded.Node, recorded.Incarnation = "", 0
	}
	m.advanceLogTime(incident.Time)
	m.recordIncident(applied, recorded)
	return ""
}
