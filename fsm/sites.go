package fsm

import (
	"fmt"
	"slices"
	"time"

	"dems/cluster"
)

// A site is a node's record in the topology. An operator's change sets its phase to Joining or Leaving. The leader then
// changes Raft's configuration, and followSite advances the phase to Joined or Removed. cluster.Phase has the transitions.

// putNode adds the node id, changes its address, or cancels its pending removal. done is a sentence for the list of
// incidents, and refused says why the change was rejected. Both are "" if there was nothing to do.
func (m *Machine) putNode(id cluster.NodeID, address string) (done, refused string) {
	site := m.topology.Site(id)
	switch {
	case site.Phase == cluster.Removed:
		return "", fmt.Sprintf("%s was removed for good", id)

	case site.Phase == "" && len(m.topology.Sites)-len(m.topology.Nodes(cluster.Removed)) >= cluster.MaxNodes:
		return "", fmt.Sprintf("a cluster has at most %d nodes", cluster.MaxNodes)

	case site.Phase == "":
		site = cluster.Site{Node: id, Phase: cluster.Joining, First: address}
		done = "It is added at %s."

	case site.Phase == cluster.Leaving:
		site.Phase = cluster.Joining
		if member := m.cluster.member(id); member != nil && member.Suffrage == cluster.Voter {
			site.Phase = cluster.Joined
		}
		done = "It stays, at %s."

	case site.Address == address:
		return "", ""

	default:
		done = "It moves to %s."
	}

	site.Address = address
	m.putSite(site)
	return fmt.Sprintf(done, address), ""
}

// removeNode begins the permanent removal of the node id, or completes it at once if the node is not in Raft's
// configuration. Its results are as for putNode.
func (m *Machine) removeNode(id cluster.NodeID) (done, refused string) {
	site := m.topology.Site(id)
	switch {
	case site.Phase == "" || site.Phase == cluster.Leaving || site.Phase == cluster.Removed:
		return "", ""

	case slices.Equal(m.topology.Nodes(cluster.Joined), []cluster.NodeID{id}):
		return "", fmt.Sprintf("%s is the last node", id)

	case m.cluster.status(id) == nil: // it never became a member, so its ID may be used again
		m.forgetNode(id)
		m.dropSite(id)
		return "Its addition is withdrawn.", ""

	case m.cluster.member(id) == nil:
		m.retire(site)
		return "It is removed.", ""
	}

	site.Phase = cluster.Leaving
	m.putSite(site)
	return "It is to be removed.", ""
}

// followSite updates a node's phase after a new configuration.
func (m *Machine) followSite(id cluster.NodeID, appended time.Time, applied *Applied) {
	site, member := m.topology.Site(id), m.cluster.member(id)
	switch {
	case !m.topology.HasID(): // there are no sites yet

	case member == nil:
		if site.Phase == cluster.Leaving {
			m.retire(site)
			m.noteChange(applied, appended, id, "", "It is removed.")
		}

	case site.Phase == "" || site.Phase == cluster.Removed: // the leader added it while an operator removed it
		site.Node, site.Phase = id, cluster.Leaving
		m.putSite(site)

	case site.Phase == cluster.Joining && member.Suffrage == cluster.Voter:
		site.Phase = cluster.Joined
		m.putSite(site)
		m.noteChange(applied, appended, id, "", "It has joined, and votes.")
	}
}

// retire marks the node of site as permanently removed. It must have left Raft's configuration.
func (m *Machine) retire(site cluster.Site) {
	m.forgetNode(site.Node)
	m.putSite(cluster.Site{Node: site.Node, Phase: cluster.Removed})
}

// forgetNode forgets the status and the registration of a node that is not a member.
func (m *Machine) forgetNode(id cluster.NodeID) {
	if at, found := m.cluster.searchStatus(id); found {
		m.common.remove(m.cluster.statuses[at].hash())
		m.cluster.statuses = slices.Delete(m.cluster.statuses, at, at+1)
	}

	if at, found := searchRegistration(m.registry.nodes, string(id)); found {
		m.common.remove(m.registry.nodes[at].hash(nodeSeed))
		m.registry.nodes = slices.Delete(m.registry.nodes, at, at+1)
	}
}

// putSite adds or replaces a site. If there are too many, it first forgets a removed node.
func (m *Machine) putSite(site cluster.Site) {
	m.dropSite(site.Node)
	if removed := m.topology.Nodes(cluster.Removed); len(m.topology.Sites) >= m.limits.registrations && removed != nil {
		m.dropSite(removed[0])
	}

	next := m.topology
	at, _ := search(next.Sites, site.Node, func(s cluster.Site) cluster.NodeID { return s.Node })
	next.Sites = slices.Insert(slices.Clone(next.Sites), at, site)
	m.setTopology(next)
}

func (m *Machine) dropSite(id cluster.NodeID) {
	next := m.topology
	next.Sites = slices.DeleteFunc(slices.Clone(next.Sites), func(s cluster.Site) bool { return s.Node == id })
	m.setTopology(next)
}
