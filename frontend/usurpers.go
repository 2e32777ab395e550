package frontend

import (
	"fmt"
	"slices"

	"dems/cluster"
)

// checkAnswererLocked returns an error if another node has answered a poll than the one that was known
// at the address. The address has changed hands, and its name may follow later, so the connection to any
// wrong server is made again.
func (m *members) checkAnswererLocked(n *node, status *cluster.NodeStatus) error {
	configuration := &m.view().configuration
	mayBeStranger := len(configuration.Members) > 0 && status.Topology.Cluster != configuration.Topology.Cluster
	if mayBeStranger || !n.is(status.ID) {
		n.replica.Redial()
	}

	if n.is(status.ID) {
		return nil
	}
	n.usurper = status.ID
	return fmt.Errorf("%s answers at the address of %s", status.ID, n.name())
}

// followUsurpersLocked has a new view ask a member at an address that it has taken over, because the
// name may never follow. The former owner is given up there once it answers elsewhere. An entry of the
// view keeps its ID, so no answer counts for two nodes.
func (m *members) followUsurpersLocked(next *view) {
	for _, n := range next.nodes {
		if n.usurper == "" {
			continue
		}

		site := cluster.Site{Node: n.usurper, Address: n.address}
		isMissing := next.isMember(site.Node) && !next.reaches(site.Node)
		if isMissing && len(next.nodes) < maxContacts {
			m.contactLocked(next, site).id.CompareAndSwap(nil, &site.Node)
		}

		isNeedless := next.reaches(n.name()) || !next.isMember(n.name())
		if isNeedless && slices.ContainsFunc(next.nodes, func(other *node) bool { return other.mayBe(site) }) {
			m.drop(n)
			next.nodes = slices.DeleteFunc(slices.Clone(next.nodes), func(other *node) bool { return other == n })
		}
	}
	next.preferAnswering()
}

// isMember reports whether a node may be a member. Any may, until a majority has named the members.
func (v *view) isMember(id cluster.NodeID) bool {
	members := v.configuration.Members
	return len(members) == 0 || slices.ContainsFunc(members, func(member cluster.Member) bool { return member.ID == id })
}
