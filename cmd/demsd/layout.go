package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/node/storage"
)

// layout says where the nodes of a development cluster are, and which of them dev runs.
type layout struct {
	topology  cluster.Topology          // as stored at the start; without a cluster ID, the founders
	addresses map[cluster.NodeID]string // of all nodes
	own       []cluster.NodeID          // in order; people run the others
}

// initialTopology returns the nodes that --nodes stands for.
func (d *dev) initialTopology() cluster.Topology {
	var topology cluster.Topology
	for i := range d.nodes {
		topology.Sites = append(topology.Sites, cluster.Site{Node: cluster.NodeID(d.nodeID(i)), Phase: cluster.Joined})
	}
	return topology
}

// storedTopology returns the newest topology in the nodes' folders, or else the founders. It goes
// by the cluster that most folders belong to, because a restore may leave folders of the former one.
func (d *dev) storedTopology() cluster.Topology {
	newest := map[cluster.ID]cluster.Topology{{}: d.initialTopology()}
	folders := make(map[cluster.ID]int)
	var most cluster.ID

	entries, _ := os.ReadDir(d.dataDir) // nodes report their damaged folders themselves
	for _, entry := range entries {
		dir := filepath.Join(d.dataDir, entry.Name())
		topology, err := storage.StoredTopology(dir)
		if err != nil || !cluster.ValidName(entry.Name()) || !hasData(dir) {
			continue
		}

		id := topology.Cluster
		if topology.Index > newest[id].Index {
			newest[id] = topology
		}
		folders[id]++
		if folders[id] > folders[most] {
			most = id
		}
	}
	return newest[most]
}

// hasData reports whether a folder is that of a node, or was restored for one.
func hasData(dir string) bool {
	cities, _ := storage.StoredCities(dir)
	return cities != ""
}

// planLayout decides which nodes dev runs, and finds a port for each.
func (d *dev) planLayout(ctx context.Context) (*layout, error) {
	l := &layout{topology: d.storedTopology(), addresses: make(map[cluster.NodeID]string)}
	for _, site := range l.topology.Sites {
		if site.Phase != cluster.Removed {
			l.addresses[site.Node] = site.Address
		}
	}

	for _, site := range l.topology.Sites {
		if !d.isOwn(ctx, site) {
			continue
		}

		address, err := d.chooseAddress(ctx, site, slices.Collect(maps.Values(l.addresses)))
		if err != nil {
			return nil, err
		}
		l.own = append(l.own, site.Node)
		l.addresses[site.Node] = address
	}
	return l, nil
}

// isOwn reports whether dev runs a node: its folder is in dev's, and no other process uses it. A
// founder needs no folder, unless it has moved.
func (d *dev) isOwn(ctx context.Context, site cluster.Site) bool {
	if site.Address == "" {
		return site.Phase != cluster.Removed
	}

	lock, err := storage.Lock(ctx, d.nodeDir(site.Node))
	switch {
	case err == nil:
		_ = lock.Close() // nothing was written
	case errors.Is(err, os.ErrNotExist):
		initial := d.initialTopology()
		return initial.Site(site.Node).Phase != "" && site.Address == site.First
	}
	return !errors.Is(err, storage.ErrInUse)
}

// chooseAddress returns the address for a node: the one that the cluster knows if that is free, or another.
func (d *dev) chooseAddress(ctx context.Context, site cluster.Site, taken []string) (string, error) {
	if isLocal, _ := isLoopback(site.Address); isLocal {
		// The socket of a node that was just killed may outlast the lock of its folder.
		err := wait.While(ctx, syscall.EADDRINUSE, 200*time.Millisecond, func() error { return tryUDP(site.Address) })
		if err == nil {
			return site.Address, nil
		}

		// Copies of a folder have one cluster ID and one authority, so their nodes would mix.
		asking, cancel := context.WithTimeout(ctx, healthTimeout)
		defer cancel()
		if _, err := nodeStatus(asking, d.pkiDir(), site.Node, site.Address); err == nil {
			return "", fmt.Errorf("%s is already running at %s, with a data directory other than %s: stop it "+
				"first; to create a second cluster with the same data, use demsd recover and demsd restore",
				site.Node, site.Address, d.nodeDir(site.Node))
		}
	}
	return freeNodeAddress(taken)
}

// freeNodeAddress returns a free UDP port. It is below those that the kernel gives to clients, so
// that it stays free while its node is down.
func freeNodeAddress(taken []string) (address string, err error) {
	for range 1000 {
		address = fmt.Sprint("127.0.0.1:", 20_000+rand.N(12_000))
		err = tryUDP(address)
		if err == nil && !slices.Contains(taken, address) {
			return address, nil
		}
	}
	return "", fmt.Errorf("find a free UDP port: %w", err)
}

func tryUDP(address string) error {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	return socket.Close()
}

// addressIn returns where a node is under a topology, which may be newer than the layout.
func (l *layout) addressIn(now *cluster.Topology, id cluster.NodeID) string {
	address := now.Site(id).Address
	if address == "" || address == l.topology.Site(id).Address {
		return l.addresses[id]
	}
	return address
}
