package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/feature"
)

// A node's status follows from the configurations, verdicts and replacement requests in the log. The leader reads it to
// decide on the next change of Raft's configuration (quorum.Plan), and this file records each change once it is made.
//
//	from                           when                                            to
//	(no status)                    it appears in a configuration                   Correct
//	Correct                        enough verdicts find it wrong (verdict.go)      Convicted
//	Correct, Rejoining             its replacement is requested (verdict.go)       Convicted
//	Convicted by the cluster       enough verdicts find it right (verdict.go)      Correct
//	Correct, Convicted, Rejoining  its incarnation leaves the configuration        Expelled
//	Convicted by the cluster       the same, once too often within removalPeriod   Quarantined
//	Quarantined                    an operator replaces it (verdict.go)            Expelled
//	Expelled                       its next incarnation is added as a nonvoter     Rejoining
//	Expelled, Rejoining            its next incarnation is a voter                 Correct
//
// The texts of incidents are replicated state, and must not be reworded.

// removalPeriod is the log time (see Machine.logTime) within which automatic removals count towards quarantine.
const removalPeriod = time.Hour

// removalTimes are the log times of a node's last automatic removals, oldest first. Unused slots are 0, and come first.
type removalTimes [cluster.MaxReplacementsPerHour]uint64

func (r *removalTimes) newest() uint64 { return r[len(r)-1] }

// isFullAt reports whether every slot has a removal within removalPeriod before now.
func (r *removalTimes) isFullAt(now uint64) bool {
	oldest := r[0]
	return oldest != 0 && within(removalPeriod, oldest, now)
}

// add adds a removal, and forgets the oldest.
func (r *removalTimes) add(now uint64) {
	copy(r[:], r[1:])
	r[len(r)-1] = now
}

// ApplyConfiguration applies a configuration of the cluster, which is an entry of the log: index
// must be above the last. Its incidents get the time at which the leader appended it. Nobody checks
// that clock, so it decides nothing else. Addresses are not part of the state. After an error,
// which means that the configuration is invalid or an invariant broken, the node must stop.
func (m *Machine) ApplyConfiguration(index uint64, appended time.Time, members []cluster.Member) (Applied, error) {
	if err := m.expect(index); err != nil {
		return Applied{}, err
	}
	sorted, err := m.canonicalMembers(members)
	if err != nil {
		return Applied{}, fmt.Errorf("index %d: %w", index, err)
	}

	m.index = index
	m.replaceMembers(sorted)

	// A configuration lists the members, and does not say what has changed. So every node is compared with its status.
	var applied Applied
	for _, id := range m.knownNodes() {
		// A node that an operator removes permanently is not expelled, because it is not expected back. followSite
		// forgets its status.
		hasLeftPermanently := m.topology.Site(id).Phase == cluster.Leaving && m.cluster.member(id) == nil
		if !hasLeftPermanently {
			m.updateStatus(id, appended, &applied)
		}
		m.followSite(id, appended, &applied)
	}

	if feature.Has(m.Level(), feature.Topology) {
		// This only gives the topology the current index, which tells front ends that the members have changed.
		m.setTopology(m.topology)
	}
	return m.finish(applied)
}

// canonicalMembers returns members as the state keeps them: sorted by ID, and without addresses. It returns an error if
// they cannot be a configuration.
func (m *Machine) canonicalMembers(members []cluster.Member) ([]cluster.Member, error) {
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })

	areTooMany := len(sorted) > m.limits.registrations // each member needs a status, and there are no more of those
	for i := range sorted {
		member := &sorted[i]
		member.Address = ""

		isDuplicate := i > 0 && sorted[i-1].ID == member.ID
		if !isValidMember(member) || isDuplicate || areTooMany {
			return nil, fmt.Errorf("a configuration of %d members with %q, incarnation %d, %q: %w",
				len(sorted), member.ID, member.Incarnation, member.Suffrage, cluster.ErrMalformed)
		}
	}
	return sorted, nil
}

func isValidMember(member *cluster.Member) bool {
	return cluster.ValidName(string(member.ID)) && member.Incarnation > 0 &&
		(member.Suffrage == cluster.Voter || member.Suffrage == cluster.Nonvoter)
}

// replaceMembers replaces the members. It forgets the verdicts by and on incarnations that are no longer voters, so that
// every stored verdict can be counted against the current voters.
func (m *Machine) replaceMembers(members []cluster.Member) {
	c := &m.cluster
	m.common.removeSum(sumOf(c.members, memberHash))
	m.common.addSum(sumOf(members, memberHash))
	c.members = members
	m.dropVerdicts(func(v *verdict) bool {
		return !c.isVoter(v.node, v.incarnation) || !c.isVoter(v.by, v.byIncarnation)
	})
}

// knownNodes returns the IDs of all members and former members, in order.
func (m *Machine) knownNodes() []cluster.NodeID {
	var all []cluster.NodeID
	for i := range m.cluster.statuses {
		all = append(all, m.cluster.statuses[i].Node)
	}
	for i := range m.cluster.members {
		all = append(all, m.cluster.members[i].ID)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// updateStatus brings the status of the node id into line with the new configuration.
func (m *Machine) updateStatus(id cluster.NodeID, appended time.Time, applied *Applied) {
	member := m.cluster.member(id) // nil if it is not in the configuration
	known := m.cluster.status(id)
	switch {
	case known == nil && member == nil:
		// It was a former member when knownNodes listed it. The statuses were full, and a new member has just taken its slot.
		return
	case known == nil:
		// It is new to the cluster. It starts as Correct, which is the zero condition, even while it is a nonvoter.
		m.putStatus(status{MemberStatus: cluster.MemberStatus{Node: id, Incarnation: member.Incarnation}})
		return
	}

	// One configuration can both remove an incarnation and add a later one, so both steps may apply.
	s := *known
	wasMember := s.Condition == cluster.Correct || s.Condition == cluster.Convicted || s.Condition == cluster.Rejoining
	isStillMember := member != nil && member.Incarnation == s.Incarnation
	if wasMember && !isStillMember {
		s = m.recordRemoval(s, appended, applied)
	}

	// After a removal, the status has the incarnation that is expected back. An earlier one has not emptied its data, so
	// it does not count as the node's return.
	if member != nil && member.Incarnation >= s.Incarnation {
		m.recordReturn(s, member, appended, applied)
	}
}

// recordRemoval records that the incarnation of s has left the configuration, and returns the new status. The node has
// to return as its next incarnation, unless it is quarantined.
func (m *Machine) recordRemoval(s status, appended time.Time, applied *Applied) status {
	// Nobody checks the clock that appended comes from, so removals are measured in log time. now is at least 1, because
	// 0 marks an unused slot, and is never before the previous removal, so that the slots stay in order.
	now := max(1, m.logTime(), s.removals.newest())

	switch {
	case !s.isConvictedByCluster():
		// An operator has asked for it, or it was not convicted at all. That is no sign of a recurring fault.
		s.Condition = cluster.Expelled
	case s.removals.isFullAt(now):
		// Replacing it does not help, so the fault is probably in its machine or its binary. It stays out until an
		// operator has looked at it.
		s.Condition = cluster.Quarantined
	default:
		s.Condition = cluster.Expelled
		s.removals.add(now)
	}

	removed := s.Incarnation
	s.Incarnation++
	m.putStatus(s)

	m.recordIncident(applied, clusterIncident(cluster.RemovalIncident, s.Node, removed, appended,
		fmt.Sprintf("Incarnation %d has left the configuration.", removed)))
	if s.Condition == cluster.Quarantined {
		m.recordIncident(applied, clusterIncident(cluster.QuarantineIncident, s.Node, removed, appended, fmt.Sprintf(
			"It was replaced %d times within an hour. Find out why, then replace it by hand.", len(s.removals))))
	}
	return s
}

// recordReturn advances the replacement of a node whose expected incarnation, or a later one, is in the configuration
// as member. It changes nothing for a node that is not on its way back: a Correct or Convicted one has not left, and
// only an operator ends a quarantine.
func (m *Machine) recordReturn(s status, member *cluster.Member, appended time.Time, applied *Applied) {
	isOnItsWayBack := s.Condition == cluster.Expelled || s.Condition == cluster.Rejoining
	switch {
	case isOnItsWayBack && member.Suffrage == cluster.Voter:
		// The leader makes the node a voter only after its state has matched the majority's. The replacement is over.
		s.Condition = cluster.Correct
		s.Incarnation = member.Incarnation
		s.ByHand = false
		m.putStatus(s)
		m.recordIncident(applied, clusterIncident(cluster.ReadditionIncident, s.Node, s.Incarnation, appended,
			fmt.Sprintf("Incarnation %d is a voter.", s.Incarnation)))

	case s.Condition == cluster.Expelled:
		// The emptied node was added as a nonvoter, to catch up. It stays Rejoining until it is a voter.
		s.Condition = cluster.Rejoining
		s.Incarnation = member.Incarnation
		m.putStatus(s)
	}
}

// clusterIncident returns an incident that the cluster as a whole reports. Its time is cut to milliseconds, as in a
// snapshot, so that a restored node has the same incident.
func clusterIncident(
	kind cluster.IncidentKind, node cluster.NodeID, incarnation uint64, at time.Time, detail string,
) cluster.Incident {
	at = time.UnixMilli(at.UnixMilli()).UTC()
	return cluster.Incident{Time: at, Kind: kind, Node: node, Incarnation: incarnation, Detail: detail}
}
