package testcluster

import (
	"maps"

	"dems/cluster"
)

// Place gives a node an address in the network in memory. It starts nothing, and tells the nodes
// nothing. A new node gets itself and all present nodes as its peers; a known one keeps its peers.
func (c *Cluster) Place(id cluster.NodeID, address string) {
	c.peers = maps.Clone(c.peers) // running servers share the map
	c.peers[id] = address
	if c.flags[id] == nil {
		c.flags[id] = c.peers
	}

	if client := c.clients[id]; client != nil {
		client.Close()
	}
	c.clients[id] = c.front.Replica(address)
}

// Forget takes a node that does not run out of IDs. Its folder stays, and Place brings it back.
func (c *Cluster) Forget(id cluster.NodeID) {
	c.peers = maps.Clone(c.peers)
	delete(c.peers, id)
}

// Reconfigure has a node start with all present nodes as its peers from now on.
func (c *Cluster) Reconfigure(id cluster.NodeID) { c.flags[id] = c.peers }
