package frontend

import (
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/quorum"
)

// maxContacts bounds the addresses that are polled on the word of single nodes.
const maxContacts = 4 * cluster.MaxNodes

// NodesHint says what to do if a front end cannot confirm who the cluster's nodes are.
const NodesHint = "If the cluster's nodes have changed, start this front end with the present ones in --nodes."

// unconfirmedPatience is how long the members may be unconfirmed without a warning. Servers start in any order.
const unconfirmedPatience = 5 * time.Second

// noteTouchLocked logs NodesHint once for each long period in which no majority confirms the members.
func (m *members) noteTouchLocked(v *view) {
	switch {
	case v.isInTouch():
		m.lostTouch, m.warned = time.Time{}, false
	case m.lostTouch.IsZero():
		m.lostTouch = time.Now()
	case !m.warned && time.Since(m.lostTouch) >= unconfirmedPatience:
		m.warned = true
		m.logger.Warn("no majority confirms the members", "advice", NodesHint)
	}
}

// unavailable returns the error of a request that no majority has answered.
func (m *members) unavailable() error {
	if m.view().isInTouch() {
		return &dems.Error{Code: dems.Unavailable}
	}
	return dems.Errorf(dems.Unavailable, "%s %s", dems.Unavailable.Advice(), NodesHint)
}

// arrangeLocked brings the nodes of a new view in line with its topology. A node that answers is
// kept at whatever address, for example one of Config.Nodes behind a translation.
func (m *members) arrangeLocked(next, before *view) {
	topology := &next.configuration.Topology
	rumoured := next.rumouredSites()
	if !topology.HasID() && len(rumoured) == 0 {
		return
	}

	if topology.HasID() {
		var kept []*node
		for _, n := range next.nodes {
			if next.needs(n, &before.configuration.Topology, rumoured) {
				kept = append(kept, n)
			} else {
				m.drop(n)
			}
		}
		next.nodes = kept
	}

	for _, site := range topology.Sites {
		if site.Address != "" && !next.reaches(site.Node) {
			m.contactLocked(next, site).id.CompareAndSwap(nil, &site.Node)
		}
	}
	for _, site := range rumoured {
		if !next.reaches(site.Node) && len(next.nodes) < maxContacts {
			m.contactLocked(next, site)
		}
	}

	next.preferAnswering()
	for _, n := range next.nodes {
		n.replica.Expect(topology.Cluster)
	}
}

// rumouredSites returns the sites of the newer topologies that single nodes report. They are worth
// asking, and nothing more. A removed node is not: its last report would keep it listed for ever.
func (v *view) rumouredSites() (sites []cluster.Site) {
	for _, n := range v.nodes {
		reported := n.peer().Status.Topology
		if reported.Index <= v.configuration.Index || !v.configuration.MayBelongTo(v.peers(), &reported) {
			continue
		}
		if !n.peer().Answers && v.isInTouch() { // its last word would count for ever
			continue
		}
		for _, site := range reported.Sites {
			if site.Address != "" && v.configuration.Topology.Site(site.Node).Phase != cluster.Removed {
				sites = append(sites, site)
			}
		}
	}
	return sites
}

// needs reports whether a view of a cluster with an ID has a use for a node.
func (v *view) needs(n *node, before *cluster.Topology, rumoured []cluster.Site) bool {
	topology := &v.configuration.Topology
	site := topology.Site(n.name())
	isThere := func(s cluster.Site) bool { return n.mayBe(s) }

	switch {
	case site.Phase == cluster.Removed:
		return false
	case slices.ContainsFunc(topology.Sites, isThere), slices.ContainsFunc(rumoured, isThere):
		return true
	case n.name() == "": // it may be another address of a node that is missing
		return !n.peer().Hearsay && slices.ContainsFunc(topology.Nodes(cluster.Joined), func(id cluster.NodeID) bool {
			return !v.reaches(id)
		})
	case site.Address == "" || before.Site(site.Node).Address == n.address: // it was withdrawn, or has moved
		return false
	}
	return n.peer().Answers || !v.reaches(site.Node)
}

// mayBe reports whether the node has the address of a site, and no other ID.
func (n *node) mayBe(site cluster.Site) bool {
	return n.address == site.Address && (n.name() == "" || n.is(site.Node))
}

// reaches reports whether a node answers at any of its addresses.
func (v *view) reaches(id cluster.NodeID) bool {
	return slices.ContainsFunc(v.nodes, func(n *node) bool { return n.is(id) && n.peer().Answers })
}

// preferAnswering has find return an address of a node at which it answers, if there is one.
func (v *view) preferAnswering() {
	for i, n := range v.nodes {
		first := v.find(n.name())
		if first != nil && n.peer().Answers && !first.peer().Answers {
			v.nodes = slices.Clone(v.nodes)
			v.nodes[slices.Index(v.nodes, first)], v.nodes[i] = n, first
		}
	}
}

// contactLocked returns the node at a site. If the view has none, it adds one and starts to poll it.
func (m *members) contactLocked(next *view, site cluster.Site) *node {
	if at := slices.IndexFunc(next.nodes, func(n *node) bool { return n.mayBe(site) }); at >= 0 {
		return next.nodes[at]
	}

	n := m.newNode(site.Address)
	n.learn(func(peer *quorum.Peer) { peer.Hearsay = true })
	next.nodes = append(slices.Clone(next.nodes), n)
	m.startPolling(n)
	return n
}

// drop closes the connection to a node. The goroutines that ask it end.
func (m *members) drop(n *node) {
	n.dropped.Store(true)
	if err := n.replica.Close(); err != nil {
		m.logger.Debug("close connection", "node", n.address, "error", err)
	}
}
