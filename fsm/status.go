package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/feature"
)

// A node's status follows from the configurations, verdicts and replacements in the log:
//
//	Correct ── verdicts, replacement ──► Convicted ── removed ──► Expelled ── added ──► Rejoining ── voter ──► Correct
//
// A node that is removed has to return as its next incarnation. After too many convictions within
// an hour it is Quarantined instead, until an operator replaces it, which makes it Expelled.

// removalPeriod is the log time within which automatic removals count towards quarantine.
const removalPeriod = time.Hour

// ApplyConfiguration applies a configuration of the cluster, which is an entry of the log: index
// must be above the last. Its incidents get the time at which the leader appended it. Nobody checks
// that clock, so it decides nothing else. Addresses are not part of the state. After an error,
// which means that the configuration is invalid or an invariant broken, the node must stop.
func (m *Machine) ApplyConfiguration(index uint64, appended time.Time, members []cluster.Member) (Applied, error) {
	if err := m.expect(index); err != nil {
		return Applied{}, err
	}
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })
	for i := range sorted {
		member := &sorted[i]
		member.Address = ""
		if !isMember(member) || i > 0 && sorted[i-1].ID == member.ID || len(sorted) > m.limits.registrations {
			return Applied{}, fmt.Errorf("index %d: a configuration of %d members with %q, incarnation %d, %q: %w",
				index, len(sorted), member.ID, member.Incarnation, member.Suffrage, cluster.ErrMalformed)
		}
	}
	m.index = index
	var applied Applied
	m.replaceMembers(sorted)
	for _, id := range m.everyone() {
		if m.topology.Site(id).Phase != cluster.Leaving || m.cluster.member(id) != nil { // else it does not return
			m.follow(id, appended, &applied)
		}
		m.followSite(id, appended, &applied)
	}
	if feature.Has(m.Level(), feature.Topology) {
		m.setTopology(m.topology) // its index tells front ends that the members have changed
	}
	return m.finish(applied)
}

func isMember(member *cluster.Member) bool {
	return cluster.ValidName(string(member.ID)) && member.Incarnation > 0 &&
		(member.Suffrage == cluster.Voter || member.Suffrage == cluster.Nonvoter)
}

// replaceMembers replaces the members and forgets verdicts that are not by voters on voters any
// more.
func (m *Machine) replaceMembers(members []cluster.Member) {
	c := &m.cluster
	m.common.removeSum(sumOf(c.members, memberHash))
	m.common.addSum(sumOf(members, memberHash))
	c.members = members
	m.dropVerdicts(func(v *verdict) bool {
		return !c.isVoter(v.node, v.incarnation) || !c.isVoter(v.by, v.byIncarnation)
	})
}

// everyone returns the IDs of all members and former members, in order.
func (m *Machine) everyone() []cluster.NodeID {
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

// follow updates a node's status after a new configuration.
func (m *Machine) follow(id cluster.NodeID, appended time.Time, applied *Applied) {
	member, known := m.cluster.member(id), m.cluster.status(id)
	if known == nil {
		if member != nil { // else it was just forgotten in favour of others
			m.putStatus(status{MemberStatus: cluster.MemberStatus{Node: id, Incarnation: member.Incarnation}})
		}
		return
	}
	s := *known
	inside := s.Condition == cluster.Correct || s.Condition == cluster.Convicted || s.Condition == cluster.Rejoining
	if inside && (member == nil || member.Incarnation != s.Incarnation) {
		m.leave(&s, appended, applied)
	}
	if member == nil || member.Incarnation < s.Incarnation {
		return
	}
	switch {
	case s.Condition == cluster.Expelled && member.Suffrage == cluster.Nonvoter:
		s.Condition, s.Incarnation = cluster.Rejoining, member.Incarnation
		m.putStatus(s)
	case (s.Condition == cluster.Expelled || s.Condition == cluster.Rejoining) && member.Suffrage == cluster.Voter:
		s.Condition, s.Incarnation, s.ByHand = cluster.Correct, member.Incarnation, false
		m.putStatus(s)
		m.recordIncident(applied, about(&s, appended, cluster.ReadditionIncident, s.Incarnation,
			fmt.Sprintf("Incarnation %d is a voter.", s.Incarnation)))
	}
}

// leave updates the status of a node that has left the configuration: it has to return as its next
// incarnation, or is quarantined.
func (m *Machine) leave(s *status, appended time.Time, applied *Applied) {
	now, left := max(1, m.logTime(), s.removals[len(s.removals)-1]), s.Incarnation // 0 means no removal
	quarantined := false
	if s.Condition == cluster.Convicted && !s.ByHand {
		oldest := s.removals[0]
		if quarantined = oldest != 0 && within(removalPeriod, oldest, now); !quarantined {
			copy(s.removals[:], s.removals[1:])
			s.removals[len(s.removals)-1] = now
		}
	}
	s.Condition, s.Incarnation = cluster.Expelled, left+1
	if quarantined {
		s.Condition = cluster.Quarantined
	}
	m.putStatus(*s)
	m.recordIncident(applied, about(s, appended, cluster.RemovalIncident, left,
		fmt.Sprintf("Incarnation %d has left the configuration.", left)))
	if quarantined {
		m.recordIncident(applied, about(s, appended, cluster.QuarantineIncident, left, fmt.Sprintf(
			"It was replaced %d times within an hour. Find out why, then replace it by hand.", len(s.removals))))
	}
}

// about returns an incident that the cluster as a whole reports.
func about(
	s *status, appended time.Time, kind cluster.IncidentKind, incarnation uint64, detail string,
) cluster.Incident {
	now := time.UnixMilli(appended.UnixMilli()).UTC()
	return cluster.Incident{Time: now, Kind: kind, Node: s.Node, Incarnation: incarnation, Detail: detail}
}
