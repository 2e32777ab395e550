package fsm

import "dems/cluster"

func (m *Machine) checkCluster() error {
	c := &m.cluster
	for i := range c.members {
		member := &c.members[i]
		if !isValidMember(member) || member.Address != "" || i > 0 && c.members[i-1].ID >= member.ID {
			return broken("member %s is out of order", member.ID)
		}
		if c.status(member.ID) == nil {
			return broken("member %s has no status", member.ID)
		}
	}
	if len(c.statuses) > m.limits.registrations {
		return broken("%d nodes have a status", len(c.statuses))
	}
	for i := range c.statuses {
		if i > 0 && c.statuses[i-1].Node >= c.statuses[i].Node {
			return broken("the status of %s is out of order", c.statuses[i].Node)
		}
		if err := m.checkStatus(&c.statuses[i]); err != nil {
			return err
		}
	}
	if err := m.checkVerdicts(); err != nil {
		return err
	}
	return m.checkIncidents()
}

// checkStatus checks that the condition of s agrees with the configuration, and that its removal times are in order.
// status.go has the transitions.
func (m *Machine) checkStatus(s *status) error {
	member := m.cluster.member(s.Node)
	inside := member != nil && member.Incarnation == s.Incarnation
	possible := true
	switch s.Condition {
	case cluster.Correct, cluster.Convicted:
		possible = inside
	case cluster.Rejoining:
		possible = inside && member.Suffrage == cluster.Nonvoter
	case cluster.Expelled, cluster.Quarantined:
		// Its removal has advanced the incarnation.
		possible = s.Incarnation > 1
	default:
		possible = false
	}
	if s.ByHand && (s.Condition == cluster.Correct || s.Condition == cluster.Quarantined) {
		possible = false
	}
	if !possible || s.Incarnation == 0 || s.Since == 0 || s.Since > m.index {
		return broken("%s of incarnation %d is %s since %d", s.Node, s.Incarnation, s.Condition, s.Since)
	}
	last := uint64(0)
	for _, removed := range s.removals {
		// A removal at log time 0 is stored as 1, because 0 marks an unused slot. For m.clock, see checkVerdicts.
		if removed < last || removed > max(1, m.clock, m.logTime()) {
			return broken("%s was removed at %d, after %d and before %d", s.Node, removed, last, m.logTime())
		}
		last = removed
	}
	return nil
}

func (m *Machine) checkVerdicts() error {
	// m.clock counts because a state from an early build may have verdicts and removals with the time of commands.
	c, now := &m.cluster, max(m.clock, m.logTime())
	for i := range c.verdicts {
		v := &c.verdicts[i]
		if !c.isVoter(v.node, v.incarnation) || !c.isVoter(v.by, v.byIncarnation) || v.time > now {
			return broken("a verdict of %s on %s that cannot be", v.by, v.node)
		}
		switch s := c.status(v.node); {
		case s.isConvictedByCluster(): // the verdicts on such a node say that it is right again
		case s.Condition != cluster.Correct || v.node == v.by:
			return broken("a verdict of %s on %s, which is %s", v.by, v.node, s.Condition)
		}
		if i > 0 && compareVerdicts(c.verdicts[i-1], *v) >= 0 {
			return broken("the verdict of %s on %s is out of order", v.by, v.node)
		}
	}
	return nil
}

func (m *Machine) checkIncidents() error {
	for by, fraction := range shareDivisors {
		if held, _ := m.cluster.held(share(by)); held > m.limits.incidents/fraction {
			return broken("%d incidents of share %d have more than 1/%d of the places", held, by, fraction)
		}
	}
	for i := range m.cluster.incidents {
		incident := &m.cluster.incidents[i]
		if incident.Count == 0 {
			return broken("the incident at %d has not happened", incident.Sequence)
		}
		ordered := i == 0 || precedes(&m.cluster.incidents[i-1], incident)
		if incident.Sequence == 0 || incident.Sequence > m.index || !ordered {
			return broken("the incident at %d is out of order", incident.Sequence)
		}
	}
	return nil
}
