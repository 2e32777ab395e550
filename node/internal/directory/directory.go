package directory

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/node/storage"
	"dems/transport"
)

// Directory knows the other nodes and has a client of each. At level 1 they are those of
// the flags. From level 2 on they are those of the topology. It implements cluster.Directory.
type Directory struct {
	flags    Flags
	endpoint *transport.Endpoint
	folder   *storage.Folder
	stored   func(*cluster.Topology)
	keeping  chan struct{} // full during Keep, so that mu is not held while the disk writes

	mu       sync.RWMutex
	known    cluster.Topology
	leads    []cluster.Topology // from peers, while this node has missed changes; they only add nodes
	replicas map[cluster.NodeID]*transport.Replica
	ids      []cluster.NodeID // of the replicas, in order
	changed  chan struct{}    // closed when they change
}

// New returns the directory of a node, and tells the endpoint of its cluster. It calls stored with each
// topology that it has stored in folder.
func New(flags Flags, endpoint *transport.Endpoint, folder *storage.Folder, stored func(*cluster.Topology)) *Directory {
	d := &Directory{
		flags: flags, endpoint: endpoint, folder: folder, keeping: make(chan struct{}, 1), known: folder.Topology,
		replicas: make(map[cluster.NodeID]*transport.Replica), changed: make(chan struct{}), stored: stored,
	}
	endpoint.Claim(folder.Log.LoggedCluster)
	d.Follow(nil)
	return d
}

func (d *Directory) Peers() ([]cluster.NodeID, <-chan struct{}) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.ids, d.changed
}

// All returns the other nodes in order. The caller must not change them.
func (d *Directory) All() []cluster.NodeID {
	ids, _ := d.Peers()
	return ids
}

func (d *Directory) Peer(id cluster.NodeID) cluster.Replica {
	if client := d.client(id); client != nil {
		return client
	}
	return nil
}

// Server is Peer with every call that a node answers.
func (d *Directory) Server(id cluster.NodeID) replica.Server {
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

// TimeOf returns what the clock of a peer shows.
func (d *Directory) TimeOf(ctx context.Context, id cluster.NodeID) (time.Time, error) {
	status, err := d.StatusAt(ctx, id, "")
	return status.Time, err
}

func (d *Directory) Topology() cluster.Topology {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.known
}

// Keep takes a topology that was applied or proven, if it is newer than the known one.
func (d *Directory) Keep(next cluster.Topology) error {
	d.keeping <- struct{}{}
	defer func() { <-d.keeping }()

	known := d.Topology()
	if next.Index <= known.Index || !next.HasID() {
		return nil
	}
	if next.Level != known.Level || next.Cluster != known.Cluster || !slices.Equal(next.Sites, known.Sites) {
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

// Follow replaces the leads.
func (d *Directory) Follow(leads []cluster.Topology) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.leads = leads
	d.updateLocked()
}

// addressesLocked returns all nodes, this one included, with the addresses at which they may be.
// Certificates and the cluster's ID make it safe to dial several.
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

	// An address that was edited in the flags counts, too. No majority could order the move of a
	// cluster whose nodes have all got new addresses.
	for id, address := range d.flags.Peers {
		site := d.known.Site(id)
		if !d.known.HasID() || site.Phase != "" && site.First != address {
			add(id, address)
		}
	}
	return addresses
}

// updateLocked brings the endpoint and the clients up to date.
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
