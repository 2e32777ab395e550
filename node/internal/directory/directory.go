package directory

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/storage"
	"dems/transport"
)

// Directory lists the other nodes, and has a client for each. At feature level 1, the list comes from the flags. From
// level 2 on, it comes from the topology. Directory implements cluster.Directory, and is safe for concurrent use.
type Directory struct {
	flags    Flags
	endpoint *transport.Endpoint
	folder   *storage.Folder
	stored   func(*cluster.Topology) // see New
	keeping  chan struct{}           // a lock that serialises Keep, so that mu is not held while the disk writes

	mu       sync.RWMutex
	known    cluster.Topology   // the newest topology that was stored or passed to Keep
	leads    []cluster.Topology // see Follow
	replicas map[cluster.NodeID]*transport.Replica
	ids      []cluster.NodeID // the sorted keys of replicas
	changed  chan struct{}    // closed and replaced when ids changes
}

// New returns the directory of a node, and configures endpoint with the cluster's ID and addresses. The directory calls
// stored after each topology that it writes to folder.
func New(flags Flags, endpoint *transport.Endpoint, folder *storage.Folder, stored func(*cluster.Topology)) *Directory {
	d := &Directory{
		flags: flags, endpoint: endpoint, folder: folder, keeping: make(chan struct{}, 1), known: folder.Topology,
		replicas: make(map[cluster.NodeID]*transport.Replica), changed: make(chan struct{}), stored: stored,
	}
	endpoint.Claim(folder.Log.LoggedCluster)
	d.Follow(nil)
	return d
}

// Peers implements cluster.Directory.
func (d *Directory) Peers() ([]cluster.NodeID, <-chan struct{}) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.ids, d.changed
}

// All returns the sorted IDs of the other nodes. The caller must not change the slice.
func (d *Directory) All() []cluster.NodeID {
	ids, _ := d.Peers()
	return ids
}

// Peer returns the client for node id, or nil if id is unknown or is this node.
func (d *Directory) Peer(id cluster.NodeID) cluster.Replica {
	if client := d.client(id); client != nil {
		return client
	}
	return nil
}

// LineagePeer is like Peer, but returns the calls with which nodes compare their committed entries.
func (d *Directory) LineagePeer(id cluster.NodeID) lineage.Peer {
	if client := d.client(id); client != nil {
		return client
	}
	return nil
}

func (d *Directory) client(id cluster.NodeID) *transport.Replica {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.replicas[id]
}

// RoundTrip returns the network's round-trip time to peer id, or 0 if it is unknown. It never blocks.
func (d *Directory) RoundTrip(id cluster.NodeID) (roundTrip time.Duration) {
	if client := d.client(id); client != nil {
		roundTrip, _ = client.RoundTrip()
	}
	return roundTrip
}

// TimeOf asks peer id for the time on its clock.
func (d *Directory) TimeOf(ctx context.Context, id cluster.NodeID) (time.Time, error) {
	status, err := d.StatusAt(ctx, id, "")
	return status.Time, err
}

// Topology returns the newest topology that the node has accepted.
func (d *Directory) Topology() cluster.Topology {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.known
}

// Keep adopts next if it is newer than the known topology. The caller has either applied next from the log, or has
// proof of it from other nodes. Keep writes it to disk only if a part has changed that the node needs before it has
// replayed its log.
func (d *Directory) Keep(next cluster.Topology) error {
	d.keeping <- struct{}{}
	defer func() { <-d.keeping }()

	known := d.Topology()
	if next.Index <= known.Index || !next.HasID() {
		return nil
	}
	if next.Level != known.Level || next.Cluster != known.Cluster || !slices.Equal(next.Sites, known.Sites) ||
		!next.LossAccepted.Equal(known.LossAccepted) {
		if err := d.folder.KeepTopology(&next); err != nil {
			return err
		}
		d.stored(&next)
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.known = next
	d.updateLocked()
	return nil
}

// Follow replaces the leads. A lead is a topology that a peer has reported, and which helps a node that has missed
// changes to find the current members. Leads only add nodes and addresses to dial. They are not stored, and are ignored
// once the known topology is as new as they are.
func (d *Directory) Follow(leads []cluster.Topology) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.leads = leads
	d.updateLocked()
}

// addressesLocked returns the possible addresses of each node, including this one. Dialling a wrong address is safe,
// because a connection checks the peer's certificate and cluster ID.
func (d *Directory) addressesLocked() map[cluster.NodeID][]string {
	addresses := make(map[cluster.NodeID][]string)
	add := func(id cluster.NodeID, address string) {
		if address != "" && d.known.Site(id).Phase != cluster.Removed && !slices.Contains(addresses[id], address) {
			addresses[id] = append(addresses[id], address)
		}
	}

	for _, site := range d.known.Sites {
		add(site.Node, site.Address)
	}
	for _, lead := range d.leads {
		for _, site := range lead.Sites {
			if lead.Index > d.known.Index {
				add(site.Node, site.Address)
			}
		}
	}

	// Without a topology, the flags are the only source. With one, an address in the flags is used only if it differs
	// from the node's first address, which means that the operator has edited it. Without this exception, a cluster
	// whose nodes all have new addresses could never form the majority that it needs to record them.
	for id, address := range d.flags.Peers {
		site := d.known.Site(id)
		if !d.known.HasID() || site.Phase != "" && site.First != address {
			add(id, address)
		}
	}
	return addresses
}

// updateLocked passes the current addresses to the endpoint, and opens and closes clients to match them.
func (d *Directory) updateLocked() {
	addresses := d.addressesLocked()
	d.endpoint.SetCluster(d.known.Cluster, addresses)
	d.endpoint.RequireLevel(d.known.Level)

	for id, client := range d.replicas {
		if addresses[id] == nil {
			_ = client.Close() // always nil
			delete(d.replicas, id)
		}
	}
	for id := range addresses {
		if id != d.flags.Self && d.replicas[id] == nil {
			d.replicas[id] = d.endpoint.Peer(id)
		}
	}

	ids := slices.Sorted(maps.Keys(d.replicas))
	if !slices.Equal(ids, d.ids) {
		close(d.changed)
		d.ids, d.changed = ids, make(chan struct{})
	}
}

// Close closes the clients.
func (d *Directory) Close() (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, client := range d.replicas {
		err = errors.Join(err, client.Close())
	}
	return err
}
