package quorum

import (
	"slices"

	"dems/cluster"
)

// Roster is the part of an applied state that describes the nodes.
type Roster struct {
	MemberStatuses []cluster.MemberStatus // in the order of the nodes' IDs
	Members        []cluster.Member
	Configuration  uint64 // index of the configuration that names the members
	Index          uint64 // of the state
	Topology       cluster.Topology
}

// Of returns the status of a node, or false if it was never a member.
func (r *Roster) Of(id cluster.NodeID) (cluster.MemberStatus, bool) {
	at := slices.IndexFunc(r.MemberStatuses, func(s cluster.MemberStatus) bool { return s.Node == id })
	if at < 0 {
		return cluster.MemberStatus{}, false
	}
	return r.MemberStatuses[at], true
}

// Has reports whether an incarnation of a node is a member.
func (r *Roster) Has(who cluster.Incarnation) bool {
	return slices.ContainsFunc(r.Members, func(m cluster.Member) bool {
		return m.ID == who.Node && m.Incarnation == who.Number
	})
}

// Settled reports whether no replacement is due or has begun.
func (r *Roster) Settled() bool {
	return !slices.ContainsFunc(r.MemberStatuses, func(s cluster.MemberStatus) bool {
		return s.Condition == cluster.Convicted || s.Condition == cluster.Expelled || s.Condition == cluster.Rejoining
	})
}

// IsConvicted reports whether a node is convicted and has not left the configuration yet.
func (r *Roster) IsConvicted(id cluster.NodeID) bool {
	status, _ := r.Of(id)
	return status.Condition == cluster.Convicted
}
