//go:build linux

package harness

import (
	"fmt"
	"strings"

	"dems/cluster"
)

const HighestLevel = int(cluster.MaxLevel)

// ExpectLevel waits until the cluster reports a level, and fails on a higher one. A front end may learn of a raise late.
func (c *Cluster) ExpectLevel(want int) {
	c.T.Helper()
	status := c.waitStatus(ReadyDeadline, fmt.Sprint("level ", want), func(s ClusterStatus) bool { return s.Level >= want })

	if status.Level != want || status.ID == "" {
		c.T.Fatalf("level %d and ID %q, want level %d and an ID", status.Level, status.ID, want)
	}
}

func (c *DevCluster) ExpectNoUpgradeDue() {
	c.T.Helper()
	c.ExpectLevel(HighestLevel)
	if strings.Contains(c.Errors(), "upgrade") {
		c.T.Errorf("no upgrade is due, but dev says:\n%s", c.Errors())
	}
}
