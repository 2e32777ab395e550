package target

import (
	"context"
	"fmt"
	"slices"

	"dems/cluster"
)

// Members returns c restricted to the nodes ids. A removed node leaves its directory or container behind, and must not
// be started. Members fails if c does not control one of ids.
func Members(c Cluster, ids []cluster.NodeID) (Cluster, error) {
	for _, id := range ids {
		if !slices.Contains(c.Nodes(), id) {
			return nil, fmt.Errorf("node %[1]s is not one of the %[2]s, so a drill could not restart it; demsd dev "+
				"takes over a stopped node at its next start, if its --data-dir contains the directory %[1]s", id, c.Description())
		}
	}

	if len(ids) == len(c.Nodes()) {
		return c, nil
	}
	return members{c, slices.Sorted(slices.Values(ids))}, nil
}

type members struct {
	Cluster
	ids []cluster.NodeID
}

func (m members) Description() string {
	return fmt.Sprintf("%d members among %s", len(m.ids), m.Cluster.Description())
}

func (m members) Nodes() []cluster.NodeID { return slices.Clone(m.ids) }

func (m members) Heal(ctx context.Context) error { return heal(ctx, m) }
