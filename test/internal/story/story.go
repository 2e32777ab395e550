// Package story is the harness of tests that play one fixed story on a whole cluster in virtual time.
// It adds to testcluster what they all need: faults, the servers' logs, and requests with a deadline.
package story

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/testcluster"
)

// Run runs a test in virtual time, in parallel with others.
func Run(t *testing.T, test func(t *testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// Cluster is a cluster whose nodes accept faults. A test that fails shows the end of its log.
type Cluster struct {
	*testcluster.Cluster
	Log *Log
	t   *testing.T
}

// New makes a cluster without starting its nodes. The changes are applied to each node's configuration
// in their order. They may be nil.
func New(t *testing.T, nodes int, changes ...func(*node.Config)) *Cluster {
	t.Helper()
	log := newLog(t)
	return &Cluster{testcluster.New(t, configure(log, nodes, changes)), log, t}
}

// Start is like New, but starts the nodes and waits for a leader.
func Start(t *testing.T, nodes int, changes ...func(*node.Config)) *Cluster {
	t.Helper()
	log := newLog(t)
	return &Cluster{testcluster.Start(t, configure(log, nodes, changes)), log, t}
}

func configure(log *Log, nodes int, changes []func(*node.Config)) testcluster.Config {
	return testcluster.Config{
		Nodes:  nodes,
		Logger: func(string) slog.Handler { return slog.NewTextHandler(log, nil) },
		Change: func(config *node.Config) {
			config.EnableFaults = true
			for _, change := range changes {
				if change != nil {
					change(config)
				}
			}
		},
	}
}

// Copy returns a cluster with copies of the data folders, none of whose nodes runs. It shares the log.
func (c *Cluster) Copy(name string) *Cluster {
	c.t.Helper()
	return &Cluster{c.Cluster.Copy(name), c.Log, c.t}
}

// Inject gives a node a fault.
func (c *Cluster) Inject(id cluster.NodeID, kind cluster.FaultKind) {
	c.t.Helper()
	if err := c.Node(id).Inject(c.t.Context(), cluster.Fault{Kind: kind}); err != nil {
		c.t.Fatal(err)
	}
}

// Ask has a front end execute a write or a read. A command without a time gets the present one.
func Ask(core *frontend.Core, within time.Duration, command dems.Command) (frontend.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()

	if command.Time.IsZero() {
		command.Time = time.Now()
	}
	if command.Op.Mutates() {
		return core.Do(ctx, command)
	}
	return core.Read(ctx, command)
}

// Change has a front end change the cluster.
func Change(core *frontend.Core, within time.Duration, change cluster.Change) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()

	_, err := core.Change(ctx, change)
	return err
}
