package quorum

import (
	"slices"

	"dems/cluster"
)

// Roster is the part of a node's replicated state that describes the cluster's nodes. Members is the Raft
// configuration. MemberStatuses has each node's condition, and also covers nodes that are out of the configuration
// because they are being replaced or are quarantined.
type Roster struct {
	MemberStatuses []cluster.MemberStatus // in the order of the nodes' IDs
	Members        []cluster.Member
	Configuration  uint64 // log index of the configuration that Members comes from
	Index          uint64 // the last log index that the state has applied
	Topology       cluster.Topology
}

// Of returns the status of the node id, or false if it was never a member or its status has been forgotten.
func (r *Roster) Of(id cluster.NodeID) (cluster.MemberStatus, bool) {
	at := slices.IndexFunc(r.MemberStatuses, func(s cluster.MemberStatus) bool { return s.Node == id })
	if at < 0 {
		return cluster.MemberStatus{}, false
	}
	return r.MemberStatuses[at], true
}

// Has reports whether who is in the Raft configuration, with exactly that incarnation.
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

// IsConvicted reports whether the node id is convicted and has not left the configuration yet.
func (r *Roster) IsConvicted(id cluster.NodeID) bool {
	status, _ := r.Of(id)
	return status.Condition == cluster.Convicted
}
