package directory

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/quorum"
)

const (
	// AskTimeout bounds one call to another node.
	AskTimeout = 2 * time.Second
	// ContactTimeout bounds a round of calls to nodes that may well be down, such as LookAround, or the leader's probe
	// of a new node's address.
	ContactTimeout = 700 * time.Millisecond
)

// LookAround asks every node that it can find for its status: the known peers, the nodes in the flags, and the nodes
// that have dialled this one. If the responses show a newer topology, and quorum.Leads finds it credible, LookAround
// passes it to Follow, so that its nodes are dialled too. strangers lists the nodes that rejected the call because they
// belong to another cluster.
func (d *Directory) LookAround(
	ctx context.Context,
) (statuses map[cluster.NodeID]cluster.NodeStatus, strangers []cluster.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, ContactTimeout)
	defer cancel()

	type contact struct {
		id      cluster.NodeID
		address string // "" for a known peer, which has a client already
	}
	var contacts []contact
	for _, id := range d.All() {
		contacts = append(contacts, contact{id: id})
	}

	known, others := d.Topology(), maps.Clone(d.flags.Peers)
	maps.Copy(others, d.endpoint.CallingNodes())
	for id, address := range others {
		if id != d.flags.Self && d.Peer(id) == nil && known.Site(id).Phase != cluster.Removed {
			contacts = append(contacts, contact{id, address})
		}
	}

	type answer struct {
		status cluster.NodeStatus
		err    error
	}
	question := func(ctx context.Context, c contact) (got answer) {
		got.status, got.err = d.StatusAt(ctx, c.id, c.address)
		return got
	}
	statuses = make(map[cluster.NodeID]cluster.NodeStatus)
	for c, got := range ask.All(ctx, contacts, question) {
		if got.status.ID == c.id {
			statuses[c.id] = got.status
		} else if cluster.KindOf(got.err) == cluster.OtherCluster {
			strangers = append(strangers, c.id)
		}
	}
	slices.Sort(strangers)

	leads := quorum.Leads(statuses, func(id cluster.NodeID) bool {
		return d.flags.Peers[id] != "" || known.Site(id).Phase != ""
	})
	if slices.ContainsFunc(leads, func(t cluster.Topology) bool { return t.Index > known.Index }) {
		d.Follow(leads)
	}
	return statuses, strangers
}

// StatusAt returns the status of whichever node responds at address. If address is "", it asks the known peer id.
func (d *Directory) StatusAt(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error) {
	if address != "" {
		replica := d.endpoint.Replica(address)
		defer replica.Close()
		return replica.Status(ctx)
	}

	peer := d.Peer(id)
	if peer == nil {
		return cluster.NodeStatus{}, fmt.Errorf("%s is not a node of the cluster", id)
	}
	return peer.Status(ctx)
}
