package fakecluster

import (
	"crypto/rand"

	"dems/cluster"
)

// Restore makes the cluster continue as if it had been restored from a backup of this moment. It keeps its ID, which a real
// cluster does not. The cluster must have no front end yet.
func (c *Cluster) Restore() error {
	c.mu.Lock()
	topology := c.machine.Topology()
	_, err := c.applyLocked(cluster.Entry{Kind: cluster.RestoreEntry, Backup: c.machine.BackupID()})
	c.mu.Unlock()
	if err != nil {
		return err
	}
	if err := c.bootstrap(); err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	raise := cluster.Change{Kind: cluster.Raise, Level: topology.Level, Cluster: topology.Cluster, Sites: topology.Sites, Time: c.nowLocked()}
	rand.Read(raise.Secret[:])
	_, err = c.applyLocked(cluster.Entry{Kind: cluster.ChangeEntry, Change: raise})
	return err
}
