package members

import (
	"fmt"
	"slices"

	"dems/cluster"
)

// checkResponderLocked returns an error if another node has answered a poll than the one that was known
// at the address. The address has changed hands, and its name may follow later, so the connection to any
// wrong server is made again.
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

// followReassignedAddressesLocked has a new view ask a member at an address that it has taken over, because the
// name may never follow. The former owner is given up there once it answers elsewhere. An entry of the
// view keeps its ID, so no answer counts for two nodes.
func (m *Tracker) followReassignedAddressesLocked(next *View) {
	for _, n := range next.Nodes {
		if n.answeredBy == "" {
			continue
		}

		site := cluster.Site{Node: n.answeredBy, Address: n.Address}
		isMissing := next.mayBeMember(site.Node) && !next.reaches(site.Node)
		if isMissing && len(next.Nodes) < maxContacts {
			m.contactLocked(next, site).Identify(site.Node)
		}

		isNeedless := next.reaches(n.Name()) || !next.mayBeMember(n.Name())
		if isNeedless && slices.ContainsFunc(next.Nodes, func(other *Node) bool { return other.mayBe(site) }) {
			m.drop(n)
			next.Nodes = slices.DeleteFunc(slices.Clone(next.Nodes), func(other *Node) bool { return other == n })
		}
	}
	next.preferAnswering()
}

// mayBeMember reports whether a node may be a member. Any may, until a majority has named the members.
func (v *View) mayBeMember(id cluster.NodeID) bool {
	members := v.Configuration.Members
	return len(members) == 0 || slices.ContainsFunc(members, func(member cluster.Member) bool { return member.ID == id })
}
