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

// layout holds the addresses of a development cluster's nodes, and which of the nodes dev runs.
type layout struct {
	topology  cluster.Topology          // the result of storedTopology when dev started
	addresses map[cluster.NodeID]string // of all nodes
	own       []cluster.NodeID          // the nodes that dev runs, sorted; the user runs the others
}

// initialTopology returns the topology of a new cluster: as many nodes as --nodes says, from n1 on, without addresses.
func (d *dev) initialTopology() cluster.Topology {
	var topology cluster.Topology
	for i := range d.nodes {
		topology.Sites = append(topology.Sites, cluster.Site{Node: cluster.NodeID(d.nodeID(i)), Phase: cluster.Joined})
	}
	return topology
}

// storedTopology returns the newest topology that is stored in the nodes' data directories, or initialTopology if there
// is none. It considers only the cluster that most directories belong to, because a restore can leave directories of
// the previous cluster behind.
func (d *dev) storedTopology() cluster.Topology {
	newest := map[cluster.ID]cluster.Topology{{}: d.initialTopology()}
	folders := make(map[cluster.ID]int)
	var most cluster.ID

	entries, _ := os.ReadDir(d.dataDir) // an unusable directory is reported when the nodes start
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

// hasData reports whether a node has used dir as its data directory, or a backup was restored into it.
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

// isOwn reports whether dev runs the node of site. It does if the node's data directory is inside dev's, and no other
// process has locked it. If the directory is missing, dev still runs one of the initial nodes, unless that node has
// been moved to another address.
func (d *dev) isOwn(ctx context.Context, site cluster.Site) bool {
	if site.Address == "" {
		// Only two kinds of site have no address: one from initialTopology, which dev runs, and that of a removed node.
		return site.Phase != cluster.Removed
	}

	lock, err := storage.Lock(ctx, d.nodeDir(site.Node))
	switch {
	case err == nil:
		_ = lock.Close() // no error check: the lock was only tested
	case errors.Is(err, os.ErrNotExist):
		initial := d.initialTopology()
		return initial.Site(site.Node).Phase != "" && site.Address == site.First
	}
	return !errors.Is(err, storage.ErrInUse)
}

// chooseAddress returns the address on which the node of site will listen. That is its recorded address if it is a
// loopback address and free, and otherwise a new one that is not in taken.
func (d *dev) chooseAddress(ctx context.Context, site cluster.Site, taken []string) (string, error) {
	if isLocal, _ := isLoopback(site.Address); isLocal {
		// A node that was just killed may release the lock on its data directory slightly before its socket.
		err := wait.While(ctx, syscall.EADDRINUSE, 200*time.Millisecond, func() error { return tryUDP(site.Address) })
		if err == nil {
			return site.Address, nil
		}

		// The port is in use. If the same node responds there, dev's data directory is a copy of a running cluster's.
		// Both would have the same cluster ID and CA, so their nodes would accept each other as members.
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

// freeNodeAddress returns a loopback address with a free UDP port that is not in taken. The port is below the kernel's
// range of ephemeral ports, so that no client socket takes it while the node is down.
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

// addressIn returns the address of node id according to now, a topology that may be newer than l.topology. Unless the
// node was moved in between, that is the address that dev chose when it started.
func (l *layout) addressIn(now *cluster.Topology, id cluster.NodeID) string {
	address := now.Site(id).Address
	if address == "" || address == l.topology.Site(id).Address {
		return l.addresses[id]
	}
	return address
}
