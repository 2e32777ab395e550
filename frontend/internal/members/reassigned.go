package members

import (
	"fmt"
	"slices"

	"dems/cluster"
)

// checkResponderLocked returns an error if status, the response to a poll of n, comes from a different node than n.
// That happens when addresses are reassigned, for example when two servers swap their IP addresses.
//
// If the response comes from another node or another cluster, it also redials. n.Address may be a DNS name that will
// soon resolve to the right server, but the existing connection would never notice that.
func (m *Tracker) checkResponderLocked(n *Node, status *cluster.NodeStatus) error {
	configuration := &m.View().Configuration
	mayBeOtherCluster := len(configuration.Members) > 0 && status.Topology.Cluster != configuration.Topology.Cluster
	if mayBeOtherCluster || !n.Is(status.ID) {
		n.Replica.Redial()
	}

	if n.Is(status.ID) {
		return nil
	}
	n.answeredBy = status.ID
	return fmt.Errorf("%s responds at the address of %s", status.ID, n.Name())
}

// followReassignedAddressesLocked updates next for the addresses at which a different node now responds.
//
// If that node is a member that cannot be reached otherwise, it gets a Node with this address, because the DNS name
// under which it is listed may never be updated. The Node of the previous owner is dropped once that owner responds at
// another address, or is no longer expected at this one. The ID of an existing Node is never changed, because one
// response could then count for two nodes.
func (m *Tracker) followReassignedAddressesLocked(next *View) {
	for _, n := range next.Nodes {
		if n.answeredBy == "" {
			continue
		}

		site := cluster.Site{Node: n.answeredBy, Address: n.Address}
		isMissing := next.mayBeMember(site.Node) && !next.reaches(site.Node)
		if isMissing && len(next.Nodes) < maxAddresses {
			m.findOrAddLocked(next, site).Identify(site.Node)
		}

		// A joining node is not a member yet. If its Node were dropped, updateNodesLocked would add it again immediately.
		isExpected := next.mayBeMember(n.Name()) || next.Configuration.Topology.Site(n.Name()).Address == n.Address
		isNeedless := next.reaches(n.Name()) || !isExpected
		if isNeedless && slices.ContainsFunc(next.Nodes, func(other *Node) bool { return other.mayBe(site) }) {
			m.drop(n)
			next.Nodes = slices.DeleteFunc(slices.Clone(next.Nodes), func(other *Node) bool { return other == n })
		}
	}
	next.preferAnswering()
}

// mayBeMember reports whether id is a member. Until a majority has reported the members, it is true for any id.
func (v *View) mayBeMember(id cluster.NodeID) bool {
	members := v.Configuration.Members
	return len(members) == 0 || slices.ContainsFunc(members, func(member cluster.Member) bool { return member.ID == id })
}
