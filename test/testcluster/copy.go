package testcluster

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing/synctest"

	"dems/cluster"
	"dems/node"
	"dems/transport"
)

// Beside returns another cluster on the same network, with the same authority and IDs. Its folders are
// empty, and none of its nodes runs. Each has the address NAME-ID:7000, and the others as its peers.
// Change takes the place of Config.Change.
func (c *Cluster) Beside(name string, change func(*node.Config)) *Cluster {
	c.t.Helper()
	other := newCluster(c.t, Config{Logger: c.config.Logger, Change: change})
	other.Network = c.Network
	if err := copyFolder(c.pki(), other.pki()); err != nil {
		c.t.Fatal(err)
	}

	for id := range c.peers {
		other.peers[id] = name + "-" + string(id) + ":7000"
	}
	other.front = other.Endpoint(transport.RoleFrontEnd, name)
	for id := range other.peers {
		other.clients[id], other.flags[id] = other.front.Peer(id), other.peers
	}
	c.t.Cleanup(other.stop)
	return other
}

// Copy is Beside with copies of the data folders. The cluster runs in a synctest bubble.
func (c *Cluster) Copy(name string) *Cluster {
	c.t.Helper()
	other := c.Beside(name, nil)

	synctest.Wait() // no node writes, and time stands still until the folders are copied
	for id := range c.peers {
		if err := copyFolder(c.Dir(id), other.Dir(id)); err != nil {
			c.t.Fatal(err)
		}
	}
	return other
}

// SetPeers has a node start with some peers from now on.
func (c *Cluster) SetPeers(id cluster.NodeID, peers map[cluster.NodeID]string) { c.flags[id] = peers }

// copyFolder copies the content of a folder into another, for the owner only, as keys need it.
func copyFolder(from, to string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, path), 0o700)
		}

		data, err := os.ReadFile(filepath.Join(from, path))
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, path), data, 0o600)
	})
}
