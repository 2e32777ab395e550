package members

import (
	"net/netip"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/quorum"
)

// maxAddresses is the size of View.Nodes at which the front end stops adding addresses that no majority has confirmed.
// A wrong node could otherwise make the front end poll any number of addresses.
const maxAddresses = 4 * cluster.MaxNodes

// NodesHint says what to do if a front end cannot confirm who the cluster's nodes are.
const NodesHint = "If the cluster's nodes have changed, start this front end with the present ones in --nodes."

// Unavailable returns the error for a request that no majority has answered. If the polls do not reach a majority
// either, the error includes NodesHint, or the upgrade step if nodes are too old.
func (m *Tracker) Unavailable() error {
	switch view := m.View(); {
	case view.IsInTouch():
		return &dems.Error{Code: dems.Unavailable}
	case view.isBlockedByOldNodes():
		return errTooOld
	}
	return dems.Errorf(dems.Unavailable, "%s %s", dems.Unavailable.Advice(), NodesHint)
}

// updateNodesLocked adjusts next.Nodes to the topology of next, a view that is not published yet. before is the view
// that it replaces. It drops the nodes that are no longer needed, and adds the addresses of nodes that cannot be
// reached.
//
// A node that responds can be kept even if the topology lists another address for it. For example, the front end may
// reach it through NAT, at an address from Config.Nodes.
func (m *Tracker) updateNodesLocked(next, before *View) {
	topology := &next.Configuration.Topology
	unconfirmed := next.unconfirmedSites()
	if !topology.HasID() && len(unconfirmed) == 0 { // there is no topology yet
		return
	}

	if topology.HasID() {
		var kept []*Node
		for _, n := range next.Nodes {
			if next.needs(n, &before.Configuration.Topology, unconfirmed) {
				kept = append(kept, n)
			} else {
				m.drop(n)
			}
		}
		next.Nodes = kept
	}

	for _, site := range topology.Sites {
		if site.Address != "" && !next.reaches(site.Node) {
			m.findOrAddLocked(next, site).Identify(site.Node)
		}
	}
	for _, site := range unconfirmed {
		if !next.reaches(site.Node) && len(next.Nodes) < maxAddresses {
			m.findOrAddLocked(next, site)
		}
	}

	next.preferAnswering()
	for _, n := range next.Nodes {
		n.Replica.Expect(topology.Cluster)
	}
}

// unconfirmedSites returns the sites of the topologies that individual nodes report, and that are newer than the one
// that a majority has confirmed. These addresses are only polled, so that the front end can find a majority that
// confirms the newer topology.
//
// It omits nodes that the confirmed topology lists as removed. If such a node had reported a newer topology, its own
// last status would otherwise keep it in the view forever.
func (v *View) unconfirmedSites() (sites []cluster.Site) {
	for _, n := range v.Nodes {
		reported := n.Peer().Status.Topology
		if reported.Index <= v.Configuration.Index || !v.Configuration.MayBelongTo(v.Peers(), &reported) {
			continue
		}
		// The last status of a node that no longer responds never changes, so a false one would be used forever. It is
		// used only while the front end lacks a majority, and may have no other way to find the current nodes.
		if !n.Peer().Answers && v.IsInTouch() {
			continue
		}
		for _, site := range reported.Sites {
			if site.Address != "" && v.Configuration.Topology.Site(site.Node).Phase != cluster.Removed {
				sites = append(sites, site)
			}
		}
	}
	return sites
}

// needs reports whether n should stay in v, whose topology has a cluster ID. before is the topology of the previous
// view, and unconfirmed is the result of unconfirmedSites.
func (v *View) needs(n *Node, before *cluster.Topology, unconfirmed []cluster.Site) bool {
	topology := &v.Configuration.Topology
	site := topology.Site(n.Name())
	isAtSite := func(s cluster.Site) bool { return n.mayBe(s) }

	switch {
	case site.Phase == cluster.Removed:
		return false
	case slices.ContainsFunc(topology.Sites, isAtSite), slices.ContainsFunc(unconfirmed, isAtSite):
		return true
	case site.Phase == cluster.Joined && isLoopback(n.Address) && !isLoopback(site.Address):
		// The node runs on this server. The loopback address still works if its address for other servers stops
		// working.
		return true
	case n.Name() == "": // no node has responded at this address yet
		// An address from Config.Nodes may be another way to a member that cannot be reached. Hearsay marks the
		// addresses that were learned from the nodes instead.
		return !n.Peer().Hearsay && slices.ContainsFunc(topology.Nodes(cluster.Joined), func(id cluster.NodeID) bool {
			return !v.reaches(id)
		})
	// The node is not in the topology, for example because an operator has withdrawn its addition. Or this was its
	// address in the previous topology, and it has moved.
	case site.Address == "" || before.Site(site.Node).Address == n.Address:
		return false
	}
	// This is an additional address of a node in the topology. It is useful if it works, or if no other one does.
	return n.Peer().Answers || !v.reaches(site.Node)
}

func isLoopback(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback()
}

// mayBe reports whether n can be the node of site: it has the same address, and its ID is the same or still unknown.
func (n *Node) mayBe(site cluster.Site) bool {
	return n.Address == site.Address && (n.Name() == "" || n.Is(site.Node))
}

// reaches reports whether the node id responds at any of its addresses.
func (v *View) reaches(id cluster.NodeID) bool {
	return slices.ContainsFunc(v.Nodes, func(n *Node) bool { return n.Is(id) && n.Peer().Answers })
}

// preferAnswering reorders v.Nodes so that, for a node with several addresses, Find returns one at which it responds.
func (v *View) preferAnswering() {
	for i, n := range v.Nodes {
		first := v.Find(n.Name())
		if first != nil && n.Peer().Answers && !first.Peer().Answers {
			v.Nodes = slices.Clone(v.Nodes)
			v.Nodes[slices.Index(v.Nodes, first)], v.Nodes[i] = n, first
		}
	}
}

// findOrAddLocked returns the Node in next that matches site. If there is none, it adds one and starts to poll it.
func (m *Tracker) findOrAddLocked(next *View, site cluster.Site) *Node {
	if at := slices.IndexFunc(next.Nodes, func(n *Node) bool { return n.mayBe(site) }); at >= 0 {
		return next.Nodes[at]
	}

	n := NewNode(site.Address, m.dial(site.Address))
	n.Learn(func(peer *quorum.Peer) { peer.Hearsay = true })
	next.Nodes = append(slices.Clone(next.Nodes), n)

	// A response from this address may be the reason why its previous Node was just dropped. Without a pause, the same
	// response would then cause one new connection after another.
	var pause time.Duration
	if slices.ContainsFunc(m.View().Nodes, func(old *Node) bool { return old.Address == n.Address && old.IsDropped() }) {
		pause = RefreshInterval
	}
	m.startPolling(n, pause)
	return n
}

// drop closes the connection to n. The goroutines that poll n and receive its votes then exit.
func (m *Tracker) drop(n *Node) {
	n.dropped.Store(true)
	if err := n.Replica.Close(); err != nil {
		m.logger.Debug("close connection", "node", n.Address, "error", err)
	}
}
