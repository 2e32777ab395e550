package members

import (
	"net/netip"
	"slices"

	"dems"
	"dems/cluster"
	"dems/quorum"
)

// maxContacts bounds the addresses that are polled on the word of single nodes.
const maxContacts = 4 * cluster.MaxNodes

// NodesHint says what to do if a front end cannot confirm who the cluster's nodes are. Package frontend exports it,
// so its wording is released and cannot change.
const NodesHint = "If the cluster's nodes have changed, start this front end with the present ones in --nodes."

// Unavailable returns the error of a request that no majority has answered.
func (m *Tracker) Unavailable() error {
	if m.View().IsInTouch() {
		return &dems.Error{Code: dems.Unavailable}
	}
	return dems.Errorf(dems.Unavailable, "%s %s", dems.Unavailable.Advice(), NodesHint)
}

// updateNodesLocked brings the nodes of a new view in line with its topology. A node that answers is
// kept at whatever address, for example one of Config.Nodes behind a translation.
func (m *Tracker) updateNodesLocked(next, before *View) {
	topology := &next.Configuration.Topology
	unconfirmed := next.unconfirmedSites()
	if !topology.HasID() && len(unconfirmed) == 0 {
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
			m.contactLocked(next, site).Identify(site.Node)
		}
	}
	for _, site := range unconfirmed {
		if !next.reaches(site.Node) && len(next.Nodes) < maxContacts {
			m.contactLocked(next, site)
		}
	}

	next.preferAnswering()
	for _, n := range next.Nodes {
		n.Replica.Expect(topology.Cluster)
	}
}

// unconfirmedSites returns the sites of the newer topologies that single nodes report. They are worth
// asking, and nothing more. A removed node is not: its last report would keep it listed for ever.
func (v *View) unconfirmedSites() (sites []cluster.Site) {
	for _, n := range v.Nodes {
		reported := n.Peer().Status.Topology
		if reported.Index <= v.Configuration.Index || !v.Configuration.MayBelongTo(v.Peers(), &reported) {
			continue
		}
		if !n.Peer().Answers && v.IsInTouch() { // its last word would count for ever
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

// needs reports whether a view of a cluster with an ID has a use for a node.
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
		return true // the node of this machine stays within reach if its address for other servers stops working
	case n.Name() == "": // it may be another address of a node that is missing
		return !n.Peer().Hearsay && slices.ContainsFunc(topology.Nodes(cluster.Joined), func(id cluster.NodeID) bool {
			return !v.reaches(id)
		})
	case site.Address == "" || before.Site(site.Node).Address == n.Address: // it was withdrawn, or has moved
		return false
	}
	return n.Peer().Answers || !v.reaches(site.Node)
}

func isLoopback(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback()
}

// mayBe reports whether the node has the address of a site, and no other ID.
func (n *Node) mayBe(site cluster.Site) bool {
	return n.Address == site.Address && (n.Name() == "" || n.Is(site.Node))
}

// reaches reports whether a node answers at any of its addresses.
func (v *View) reaches(id cluster.NodeID) bool {
	return slices.ContainsFunc(v.Nodes, func(n *Node) bool { return n.Is(id) && n.Peer().Answers })
}

// preferAnswering has find return an address of a node at which it answers, if there is one.
func (v *View) preferAnswering() {
	for i, n := range v.Nodes {
		first := v.Find(n.Name())
		if first != nil && n.Peer().Answers && !first.Peer().Answers {
			v.Nodes = slices.Clone(v.Nodes)
			v.Nodes[slices.Index(v.Nodes, first)], v.Nodes[i] = n, first
		}
	}
}

// contactLocked returns the node at a site. If the view has none, it adds one and starts to poll it.
func (m *Tracker) contactLocked(next *View, site cluster.Site) *Node {
	if at := slices.IndexFunc(next.Nodes, func(n *Node) bool { return n.mayBe(site) }); at >= 0 {
		return next.Nodes[at]
	}

	n := NewNode(site.Address, m.dial(site.Address))
	n.Learn(func(peer *quorum.Peer) { peer.Hearsay = true })
	next.Nodes = append(slices.Clone(next.Nodes), n)
	m.startPolling(n)
	return n
}

// drop closes the connection to a node. The goroutines that ask it end.
func (m *Tracker) drop(n *Node) {
	n.dropped.Store(true)
	if err := n.Replica.Close(); err != nil {
		m.logger.Debug("close connection", "node", n.Address, "error", err)
	}
}
