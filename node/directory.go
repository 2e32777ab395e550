package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dems/cluster"
	"dems/node/storage"
	"dems/transport"
)

// directory knows the other nodes and has a client of each. At level 1 they are those of
// Config.Peers. From level 2 on they are those of the topology. It implements cluster.Directory.
type directory struct {
	config  *Config
	folder  *storage.Folder
	keeping chan struct{} // full during keep, so that mu is not held while the disk writes

	mu       sync.RWMutex
	known    cluster.Topology
	leads    []cluster.Topology // from peers, while this node has missed changes; they only add nodes
	replicas map[cluster.NodeID]*transport.Replica
	ids      []cluster.NodeID // of the replicas, in order
	changed  chan struct{}    // closed when they change
}

func newDirectory(config *Config, folder *storage.Folder) *directory {
	d := &directory{
		config: config, folder: folder, keeping: make(chan struct{}, 1), known: folder.Topology,
		replicas: make(map[cluster.NodeID]*transport.Replica), changed: make(chan struct{}),
	}
	config.Endpoint.Claim(folder.Log.LoggedCluster)
	d.follow(nil)
	return d
}

func (d *directory) Peers() ([]cluster.NodeID, <-chan struct{}) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.ids, d.changed
}

// all returns the other nodes in order. The caller must not change them.
func (d *directory) all() []cluster.NodeID {
	ids, _ := d.Peers()
	return ids
}

func (d *directory) Peer(id cluster.NodeID) cluster.Replica {
	d.mu.RLock()
	defer d.mu.RUnlock()

	if replica := d.replicas[id]; replica != nil {
		return replica
	}
	return nil
}

// timeOf returns what the clock of a peer shows.
func (d *directory) timeOf(ctx context.Context, id cluster.NodeID) (time.Time, error) {
	peer := d.Peer(id)
	if peer == nil {
		return time.Time{}, fmt.Errorf("%s is no node of the cluster", id)
	}

	status, err := peer.Status(ctx)
	return status.Time, err
}

func (d *directory) Topology() cluster.Topology {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.known
}

// keep takes a topology that was applied or proven, if it is newer than the known one.
func (d *directory) keep(next cluster.Topology) error {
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
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.known = next
	d.updateLocked()
	return nil
}

// follow replaces the leads.
func (d *directory) follow(leads []cluster.Topology) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.leads = leads
	d.updateLocked()
}

// addressesLocked returns all nodes, this one included, with the addresses at which they may be.
// Certificates and the cluster's ID make it safe to dial several.
func (d *directory) addressesLocked() map[cluster.NodeID][]string {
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
	for id, address := range d.config.Peers {
		site := d.known.Site(id)
		if !d.known.HasID() || site.Phase != "" && site.First != address {
			add(id, address)
		}
	}
	return addresses
}

// updateLocked brings the endpoint and the clients up to date.
func (d *directory) updateLocked() {
	addresses := d.addressesLocked()
	d.config.Endpoint.SetCluster(d.known.Cluster, addresses)
	d.config.Endpoint.RequireLevel(d.known.Level)

	for id, replica := range d.replicas {
		if addresses[id] == nil {
			_ = replica.Close() // always nil
			delete(d.replicas, id)
		}
	}
	for id := range addresses {
		if id != d.config.ID && d.replicas[id] == nil {
			d.replicas[id] = d.config.Endpoint.Peer(id)
		}
	}

	ids := slices.Sorted(maps.Keys(d.replicas))
	if !slices.Equal(ids, d.ids) {
		close(d.changed)
		d.ids, d.changed = ids, make(chan struct{})
	}
}

func (d *directory) close() (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, replica := range d.replicas {
		err = errors.Join(err, replica.Close())
	}
	return err
}
