package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
)

// clusterModel implements the rules of statuses and incidents a second time, written to be
// obviously right and not to be fast. It shares no code with the machine.
type clusterModel struct {
	now      time.Time // log time
	members  map[cluster.NodeID]cluster.Member
	nodes    map[cluster.NodeID]*modelNode
	verdicts []cluster.Verdict // accepted, with the log time as their time
	events   []string          // the incidents that the last entry caused, as in "removal n2.1"

	incidents []cluster.Incident // that are remembered
	slots     int                // how many incidents can be remembered
}

type modelNode struct {
	condition   string
	incarnation uint64
	automatic   bool        // convicted by the cluster, and not by an operator
	removals    []time.Time // the automatic ones, which count towards a quarantine
}

func newClusterModel() *clusterModel {
	return &clusterModel{
		members: map[cluster.NodeID]cluster.Member{}, nodes: map[cluster.NodeID]*modelNode{}, now: time.UnixMilli(0),
		slots: comparedIncidents,
	}
}

// pass advances the log time to t, unless it is later already.
func (m *clusterModel) pass(t time.Time) {
	if t.After(m.now) {
		m.now = t
	}
}

func (m *clusterModel) event(kind string, node cluster.NodeID, incarnation uint64) {
	m.events = append(m.events, fmt.Sprintf("%s %s.%d", kind, node, incarnation))
}

func (m *clusterModel) voter(id cluster.NodeID, incarnation uint64) bool {
	member, found := m.members[id]
	return found && member.Suffrage == "voter" && member.Incarnation == incarnation
}

// change sets a node's condition and drops the verdicts on it.
func (m *clusterModel) change(id cluster.NodeID, condition string, incarnation uint64) {
	n := m.nodes[id]
	n.condition = condition
	n.incarnation = incarnation
	n.automatic = false
	m.verdicts = slices.DeleteFunc(m.verdicts, func(v cluster.Verdict) bool { return v.Node == id })
}

// configure applies a Raft configuration. A node that has left it is expelled. Its next incarnation is rejoining while
// it is a nonvoter, and correct once it is a voter.
func (m *clusterModel) configure(members []cluster.Member) {
	m.events = nil
	m.members = map[cluster.NodeID]cluster.Member{}
	for _, member := range members {
		m.members[member.ID] = member
		if m.nodes[member.ID] == nil {
			m.nodes[member.ID] = &modelNode{condition: "correct", incarnation: member.Incarnation}
		}
	}
	m.verdicts = slices.DeleteFunc(m.verdicts, func(v cluster.Verdict) bool {
		return !m.voter(v.By, v.ByIncarnation) || !m.voter(v.Node, v.Incarnation)
	})
	for _, id := range sortedNodes(m.nodes) {
		n := m.nodes[id]
		member, isMember := m.members[id]
		isMember = isMember && member.Incarnation >= n.incarnation
		if slices.Contains([]string{"correct", "convicted", "rejoining"}, n.condition) && (!isMember || member.Incarnation != n.incarnation) {
			m.remove(id, n)
			isMember = isMember && member.Incarnation >= n.incarnation
		}
		if !isMember {
			continue
		}
		if n.condition == "expelled" && member.Suffrage == "nonvoter" {
			m.change(id, "rejoining", member.Incarnation)
		} else if slices.Contains([]string{"expelled", "rejoining"}, n.condition) && member.Suffrage == "voter" {
			m.change(id, "correct", member.Incarnation)
			m.event("readdition", id, member.Incarnation)
		}
	}
}

// remove expels a node. Its fourth automatic removal within an hour quarantines it instead.
func (m *clusterModel) remove(id cluster.NodeID, n *modelNode) {
	left, condition := n.incarnation, "expelled"
	if n.automatic {
		recent := 0
		for _, removed := range n.removals {
			if m.now.Sub(removed) <= time.Hour {
				recent++
			}
		}
		if recent >= 3 {
			condition = "quarantined"
		} else {
			n.removals = append(n.removals, m.now)
		}
	}
	m.change(id, condition, left+1)
	m.event("removal", id, left)
	if condition == "quarantined" {
		m.event("quarantine", id, left)
	}
}

// verdict applies a verdict and reports whether it is accepted.
func (m *clusterModel) verdict(v cluster.Verdict) bool {
	m.events = nil
	if !m.voter(v.By, v.ByIncarnation) || !m.voter(v.Node, v.Incarnation) {
		return false
	}
	accused := m.nodes[v.Node]
	if v.Right && (accused.condition != "convicted" || !accused.automatic) {
		return false
	}
	if !v.Right && (accused.condition != "correct" || v.By == v.Node) {
		return false
	}
	now := m.now
	if v.Time.After(now) {
		now = v.Time
	}
	// A verdict counts for a minute, and each node counts once.
	finders := map[cluster.NodeID]bool{}
	for _, held := range m.verdicts {
		if held.Node == v.Node && now.Sub(held.Time) <= time.Minute {
			finders[held.By] = true
		}
	}
	if finders[v.By] {
		return false
	}
	m.pass(now)
	finders[v.By] = true
	v.Time = now
	m.verdicts = append(m.verdicts, v)
	voters := 0
	for _, member := range m.members {
		if member.Suffrage == "voter" {
			voters++
		}
	}
	if v.Right {
		// A majority of all voters lifts a conviction.
		if 2*len(finders) > voters {
			m.change(v.Node, "correct", v.Incarnation)
			m.event("recovery", v.Node, v.Incarnation)
		}
		return true
	}
	m.event("verdict", v.Node, v.Incarnation)
	// A conviction needs more than half of the other voters, and at least two.
	if len(finders) > 1 && len(finders) > (voters-1)/2 {
		m.change(v.Node, "convicted", v.Incarnation)
		m.nodes[v.Node].automatic = true
		m.event("conviction", v.Node, v.Incarnation)
	}
	return true
}

// replacement applies a replacement and reports whether it is accepted.
func (m *clusterModel) replacement(r cluster.Replacement) bool {
	m.events = nil
	n := m.nodes[r.Node]
	if n == nil || n.incarnation != r.Incarnation {
		return false
	}
	// An operator can't start a replacement while another node's is under way.
	for id, other := range m.nodes {
		begun := other.condition == "expelled" || other.condition == "rejoining"
		byHand := other.condition == "convicted" && !other.automatic
		if id != r.Node && !r.Automatic && (begun || byHand) {
			return false
		}
	}
	foundWrong := n.condition == "convicted" && n.automatic
	switch {
	case n.condition == "correct", n.condition == "rejoining", foundWrong && !r.Automatic:
		m.change(r.Node, "convicted", n.incarnation)
		n.automatic = r.Automatic
	case n.condition == "quarantined" && !r.Automatic:
		m.change(r.Node, "expelled", n.incarnation)
		n.removals = nil
	default:
		return false
	}
	m.pass(r.Time)
	m.event("conviction", r.Node, r.Incarnation)
	return true
}

// incident applies an incident and reports whether it is accepted.
func (m *clusterModel) incident(i cluster.Incident) bool {
	m.events = nil
	switch i.Kind.String() {
	case "verdict", "conviction", "removal", "readdition", "quarantine": // only the machine itself records these
		return false
	}
	m.pass(i.Time)
	if n := m.nodes[i.Node]; n == nil || i.Incarnation < 1 || i.Incarnation > n.incarnation {
		i.Node, i.Incarnation = "", 0
	}
	m.event(i.Kind.String(), i.Node, i.Incarnation)
	return true
}

// remember stores an incident, or counts it once more if it happened within the last minute. Half
// of the slots are for incidents that judge a node, a quarter for verdicts, and a quarter for all
// others. The newest are kept.
func (m *clusterModel) remember(i cluster.Incident) {
	i.Count = 1
	for at, old := range m.incidents {
		who := old.Node == i.Node && old.Incarnation == i.Incarnation
		apart := i.Time.Sub(old.Time)
		sameSource := (old.By == "") == (i.By == "")
		if i.Kind.String() == "verdict" {
			sameSource = old.By == i.By
		}
		if old.Kind == i.Kind && who && sameSource && -time.Minute < apart && apart < time.Minute {
			i.Count = old.Count + 1
			m.incidents = slices.Concat(m.incidents[:at], m.incidents[at+1:])
			break
		}
	}
	slots := map[string]int{"judgment": m.slots / 2, "verdict": m.slots / 4, "report": m.slots / 4}
	var kept []cluster.Incident
	for _, old := range slices.Backward(append(m.incidents, i)) {
		share := "report"
		switch old.Kind.String() {
		case "conviction", "removal", "readdition", "quarantine":
			share = "judgment"
		case "verdict":
			share = "verdict"
		}
		slots[share]--
		if slots[share] >= 0 {
			kept = append(kept, old)
		}
	}
	slices.Reverse(kept)
	m.incidents = kept
}

func sortedNodes[V any](nodes map[cluster.NodeID]V) []cluster.NodeID {
	var ids []cluster.NodeID
	for id := range nodes {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b cluster.NodeID) int { return cmp.Compare(a, b) })
	return ids
}
