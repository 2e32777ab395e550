// Package twin keeps a node that was started on a copy of a data directory from joining the original's cluster. The
// copy and the original, called twins, have the same node ID, certificate and cluster ID, so no other server can tell
// them apart. The copy has to find out itself: if it calls the address that the cluster has for the node, the original
// responds.
//
// Without this check, the copy would also direct a front end that was started for it to the original cluster's nodes.
//
// The package only sends status requests, which change nothing. Its goroutines have exited when its methods return.
package twin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// retryPause is the time between two lookups while Await keeps the node waiting.
	retryPause = 100 * time.Millisecond
	// watchInterval is the time between two lookups of a running node that may be a copy.
	watchInterval = time.Second

	copyAdvice = "to create a second cluster with this data, back up the copied directory with demsd recover, and " +
		"restore that backup into new directories with demsd restore"
)

// ErrFound means that the same node is already running in another process, with another copy of its data directory.
var ErrFound = errors.New("this node is a copy of one that is running")

// Network is the part of a transport.Endpoint that a Guard needs.
type Network interface {
	Probe(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error)
	CallingNodes() map[cluster.NodeID]string
}

// Guard looks for the twin of one node. Its methods must not be called concurrently.
type Guard struct {
	Node   cluster.Incarnation
	Backup cluster.BackupID // the backup that the cluster was restored from, or zero
	Flag   string           // the node's own address in --peers
	// Registered has the address with which each node last started, according to the data directory. It must not be
	// nil, and the Guard modifies it.
	Registered map[cluster.NodeID]string
	Topology   func() cluster.Topology
	Voters     func() quorum.Voters
	Network    Network
	Logger     *slog.Logger

	ownAddress string // an address that is known to lead to this process, and is not probed again
}

// Await returns nil once the node may take part in Raft and serve other servers. It returns immediately if the node's
// recorded address leads to this process. The error is ErrFound, or that of ctx.
func (g *Guard) Await(ctx context.Context) error {
	var lastReason string
	var reasons condition.Set[string]

	for isFirst := true; ; isFirst = false {
		// If a majority has connected to this process, the cluster evidently uses it, and the lookup can end early. But
		// with a new address, those peers may be copies that were started together with this one. The first lookup then
		// runs to its end, so that the original has time to respond.
		l := g.lookup(ctx, func(l *lookup) bool {
			return l.reachesItself() || (!isFirst || !l.hasNewFlag()) && l.isDialled()
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := l.twin(); err != nil {
			return err
		}

		why := l.reasonToWait()
		isSettled := lastReason == "" || l.reachesItself() || l.isDialled()
		if why == "" && isSettled {
			return nil
		}

		if why == "" {
			// The reason to wait has disappeared, but the original may just have been restarting during this lookup.
			// The node therefore starts only after one more.
			lastReason = ""
		} else {
			reasons.Of(why).Report(g.Logger, slog.LevelWarn, "this node is waiting, because it may be a copy of another one",
				"why", why, "advice", copyAdvice)
			lastReason = why
		}
		if !wait.For(ctx, retryPause) {
			return ctx.Err()
		}
	}
}

// Watch keeps looking for the original while the node runs. It returns ErrFound if the original responds, or nil when
// ctx is done.
//
// It sends requests in only two situations. If the node runs at an address other than the recorded one, the original
// may have been down during Await. If the node has no leader, the cluster may have moved the original to a new address
// since the directory was copied.
func (g *Guard) Watch(ctx context.Context, hasLeader func() bool) error {
	for wait.For(ctx, watchInterval) {
		if hasLeader() {
			// A node that has a leader registers its current address. At feature level 1 there is no topology, so that
			// becomes its recorded address.
			g.Registered[g.Node.Node] = g.Flag
			if l := g.newLookup(); l.reachesItself() || l.hasRecordedFlag() {
				continue
			}
		}

		l := g.lookup(ctx, func(*lookup) bool { return false })
		if err := l.twin(); err != nil {
			return err
		}
	}
	return nil
}

func foundError(id cluster.NodeID, address string) error {
	return fmt.Errorf("%w: %s is running at %s, and two of them would mix their bookings; %s; to move the node, stop "+
		"the other process first", ErrFound, id, address, copyAdvice)
}
