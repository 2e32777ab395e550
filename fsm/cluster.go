package fsm

import (
	"cmp"
	"slices"
	"time"

	"dems/cluster"
)

// membership is the part of the state that describes the nodes.
type membership struct {
	time      uint64             // largest time of any accepted verdict, replacement or incident, Unix ms
	members   []cluster.Member   // by ID, without addresses; shared with snapshots, so never changed in place
	statuses  []status           // by node, former members included
	verdicts  []verdict          // those that still count, sorted by node, then by the voter that gave it
	incidents []cluster.Incident // in the order of precedes; shared with snapshots, so never changed in place
}

// status is a node's condition, with the times of its recent automatic removals. Too many of those lead to quarantine.
type status struct {
	cluster.MemberStatus
	removals removalTimes
}

// isConvictedByCluster reports whether verdicts or an automatic request have convicted the node, and no operator has.
// Only such a conviction can lapse, and only such a conviction counts towards quarantine.
func (s *status) isConvictedByCluster() bool { return s.Condition == cluster.Convicted && !s.ByHand }

// verdict is one voter's statement about a node, which is kept until it expires or the node's status changes; see
// verdict.go.
type verdict struct {
	node, by                   cluster.NodeID
	incarnation, byIncarnation uint64
	time                       uint64 // log time when it was applied
}

// Members returns the members of the newest applied configuration, in the order of their IDs. They
// have no addresses.
func (m *Machine) Members() []cluster.Member { return slices.Clone(m.cluster.members) }

// MemberStatuses returns the status of every current or former member, in the order of their IDs. Permanently removed
// nodes have none. Of more than MaxRegistrations nodes, those that left first are forgotten.
func (m *Machine) MemberStatuses() []cluster.MemberStatus {
	plain := make([]cluster.MemberStatus, len(m.cluster.statuses))
	for i := range m.cluster.statuses {
		plain[i] = m.cluster.statuses[i].MemberStatus
	}
	return plain
}

// Incidents returns the incidents at or after the log index from, in log order. There are at most cluster.MaxIncidents.
func (m *Machine) Incidents(from uint64) []cluster.Incident {
	at, _ := search(m.cluster.incidents, from, func(i cluster.Incident) uint64 { return i.Sequence })
	return slices.Clone(m.cluster.incidents[at:])
}

// LastHealth returns the newest suspicion or recovery of that incarnation of node, among the incidents whose log index
// is above after. It reports false if there is none.
func (m *Machine) LastHealth(node cluster.NodeID, incarnation, after uint64) (cluster.Incident, bool) {
	for i := range slices.Backward(m.cluster.incidents) {
		incident := &m.cluster.incidents[i]
		if incident.Sequence <= after {
			break
		}
		health := incident.Kind == cluster.SuspicionIncident || incident.Kind == cluster.RecoveryIncident
		if health && incident.Node == node && incident.Incarnation == incarnation {
			return *incident, true
		}
	}
	return cluster.Incident{}, false
}

func (c *membership) lastIncident() uint64 {
	if len(c.incidents) == 0 {
		return 0
	}
	return c.incidents[len(c.incidents)-1].Sequence
}

// logTime returns the time by which verdicts and the removals of nodes are measured. It never goes back, and comes only
// from the clocks of nodes.
//
// Commands do not advance it, because a front end sets their time. After one command that is dated a month ahead, the
// log time would stand still for a month. All replacements would then seem to happen within one hour, and lead to
// quarantine. Idempotency keys, in contrast, expire by m.clock, which is the time of commands.
func (m *Machine) logTime() uint64 { return m.cluster.time }

// advanceLogTime advances the log time to that of an accepted entry.
func (m *Machine) advanceLogTime(t time.Time) {
	m.cluster.time = max(m.cluster.time, uint64(max(0, t.UnixMilli())))
}

// within reports whether now is at most period after then. Both are in Unix milliseconds. It reports false if now is
// before then, because the difference wraps around.
func within(period time.Duration, then, now uint64) bool {
	return now-then <= uint64(period/time.Millisecond)
}

// repetitionPeriod is the time within which equal incidents become one with a higher count.
const repetitionPeriod = time.Minute

// recordIncident records an incident of the entry that is being applied. If it repeats an earlier incident, it replaces
// that one. Otherwise, if its share of the list is full, it replaces the oldest incident of that share.
func (m *Machine) recordIncident(applied *Applied, incident cluster.Incident) {
	incident.Sequence, incident.Count = m.index, 1
	c := &m.cluster
	if count := len(c.incidents); count > 0 && !precedes(&c.incidents[count-1], &incident) {
		m.fail("incident %s of %q does not come after the last one", incident.Kind, incident.Node)
	}

	// at becomes the index of the incident that makes room, if one has to.
	by := shareOf(incident.Kind)
	at := slices.IndexFunc(c.incidents, func(i cluster.Incident) bool { return repeats(&incident, &i) })
	if at >= 0 {
		incident.Count += c.incidents[at].Count
	} else if held, oldest := c.held(by); held >= m.limits.incidents/shareDivisors[by] {
		at = oldest
	}
	if at >= 0 {
		m.forgetIncident(at)
	}
	c.incidents = append(c.incidents, incident)
	m.common.add(incidentHash(&incident))
	applied.Incidents = append(applied.Incidents, incident)
}

// share is a part of the list of incidents that is reserved for certain kinds. Each share has its own limit, so a flood of
// reports, suspicions and leader changes cannot displace what the cluster found and did, or the verdicts that led to it.
type share uint8

const (
	clusterShare share = iota // what the cluster as a whole found or did
	verdictShare              // what single nodes found
	reportShare               // everything else
)

// shareDivisors says which fraction of the list each share has: a half, and two quarters.
var shareDivisors = [...]int{clusterShare: 2, verdictShare: 4, reportShare: 4}

func shareOf(kind cluster.IncidentKind) share {
	switch kind {
	case cluster.ConvictionIncident, cluster.RemovalIncident, cluster.ReadditionIncident, cluster.QuarantineIncident,
		cluster.ChangeIncident:
		return clusterShare
	case cluster.VerdictIncident:
		return verdictShare
	}
	return reportShare
}

// held returns how many incidents belong to the share by, and the index of the oldest, or -1.
func (c *membership) held(by share) (held, oldest int) {
	oldest = -1
	for i := range c.incidents {
		if shareOf(c.incidents[i].Kind) != by {
			continue
		}
		held++
		if oldest < 0 {
			oldest = i
		}
	}
	return held, oldest
}

// forgetIncident removes an incident. The list is shared with snapshots, so it is copied.
func (m *Machine) forgetIncident(at int) {
	c := &m.cluster
	m.common.remove(incidentHash(&c.incidents[at]))
	if at == 0 {
		c.incidents = c.incidents[1:]
		return
	}
	c.incidents = slices.Concat(c.incidents[:at], c.incidents[at+1:])
}

// repeats reports whether incident repeats an earlier one, so that they become one with a higher count. That takes the
// same kind, the same incarnation and a time within repetitionPeriod, whoever reports it.
func repeats(incident, earlier *cluster.Incident) bool {
	isSameSubject := incident.Node == earlier.Node && incident.Incarnation == earlier.Incarnation
	if incident.Kind != earlier.Kind || !isSameSubject || incident.Time.Sub(earlier.Time).Abs() >= repetitionPeriod {
		return false
	}

	// A conviction by the cluster has no By, and carries evidence. A requested conviction must not replace it.
	if (incident.By == "") != (earlier.By == "") {
		return false
	}

	switch incident.Kind {
	case cluster.ChangeIncident: // each is another change of the cluster
		return false
	case cluster.VerdictIncident: // each voter has its own evidence
		return incident.By == earlier.By
	case cluster.BugIncident: // the detail names the operation and the user
		return incident.Detail == earlier.Detail
	}
	return true
}

// precedes reports whether an incident precedes another: by sequence, then node, then kind.
func precedes(a, b *cluster.Incident) bool {
	return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Kind, b.Kind)) < 0
}

// search returns the index of the first element of list whose key is at least key, and whether the two are equal. list
// must be sorted by keyOf.
func search[T any, K cmp.Ordered](list []T, key K, keyOf func(T) K) (at int, found bool) {
	return slices.BinarySearchFunc(list, key, func(element T, key K) int { return cmp.Compare(keyOf(element), key) })
}

func (c *membership) member(id cluster.NodeID) *cluster.Member {
	at, found := search(c.members, id, func(m cluster.Member) cluster.NodeID { return m.ID })
	if !found {
		return nil
	}
	return &c.members[at]
}

func (c *membership) isVoter(id cluster.NodeID, incarnation uint64) bool {
	member := c.member(id)
	return member != nil && member.Incarnation == incarnation && member.Suffrage == cluster.Voter
}

func (c *membership) status(id cluster.NodeID) *status {
	at, found := c.searchStatus(id)
	if !found {
		return nil
	}
	return &c.statuses[at]
}

func (c *membership) searchStatus(id cluster.NodeID) (int, bool) {
	return search(c.statuses, id, func(s status) cluster.NodeID { return s.Node })
}

// putStatus adds or replaces a node's status, and forgets the verdicts on the node. If the list of statuses has no room
// for a new one, it first calls forgetStatus.
func (m *Machine) putStatus(s status) {
	c := &m.cluster
	s.Since = m.index
	m.dropVerdicts(func(v *verdict) bool { return v.node == s.Node })
	if old := c.status(s.Node); old != nil {
		m.common.remove(old.hash())
		*old = s
	} else {
		if len(c.statuses) >= m.limits.registrations {
			m.forgetStatus()
		}
		at, _ := c.searchStatus(s.Node)
		c.statuses = slices.Insert(c.statuses, at, s)
	}
	m.common.add(s.hash())
}

// forgetStatus forgets the oldest status of a node that is not a member. There is one, because
// there are never more members than the limit of statuses.
func (m *Machine) forgetStatus() {
	c, oldest := &m.cluster, -1
	for i := range c.statuses {
		if c.member(c.statuses[i].Node) == nil && (oldest < 0 || c.statuses[i].Since < c.statuses[oldest].Since) {
			oldest = i
		}
	}
	if oldest < 0 {
		m.fail("%d statuses, and all nodes are members", len(c.statuses))
		return
	}
	m.common.remove(c.statuses[oldest].hash())
	c.statuses = slices.Delete(c.statuses, oldest, oldest+1)
}

func (m *Machine) dropVerdicts(drop func(*verdict) bool) {
	m.cluster.verdicts = slices.DeleteFunc(m.cluster.verdicts, func(v verdict) bool {
		if !drop(&v) {
			return false
		}
		m.common.remove(v.hash())
		return true
	})
}

func (c *membership) recompute() sum {
	total := sumOf(c.members, memberHash)
	total.addSum(sumOf(c.statuses, (*status).hash))
	total.addSum(sumOf(c.verdicts, (*verdict).hash))
	total.addSum(sumOf(c.incidents, incidentHash))
	return total
}

func memberHash(member *cluster.Member) hash { return hashFields(memberSeed, member, memberFields) }

func (s *status) hash() hash { return hashFields(statusSeed, s, statusFields) }

func (v *verdict) hash() hash { return hashFields(verdictSeed, v, verdictFields) }

func incidentHash(incident *cluster.Incident) hash {
	return hashFields(incidentSeed, incident, cluster.RecordedIncidentFields)
}
