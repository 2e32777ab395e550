// Package twin keeps a copy of a node's data folder out of the cluster that it was copied from. A copy
// has the ID, the certificate and the cluster of its original, so no other server can tell them apart.
// The copy finds out by itself: its original answers where the cluster dials the node.
//
// The package only asks for statuses, which every version answers and which change nothing. Its
// goroutines end before its methods return.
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
	// retryPause is the time between two looks of a node that waits.
	retryPause = 100 * time.Millisecond
	// watchInterval is the time between two looks of a running node that may be a copy.
	watchInterval = time.Second

	copyAdvice = "to create a second cluster with this data, back up the copied directory with demsd recover, and " +
		"restore that backup into new directories with demsd restore"
)

// ErrFound means that the node runs already, in another process and with another copy of its folder.
var ErrFound = errors.New("this node is a copy of one that is running")

// Network is the part of a transport.Endpoint that a Guard needs.
type Network interface {
	Probe(ctx context.Context, id cluster.NodeID, address string) (cluster.NodeStatus, error)
	CallingNodes() map[cluster.NodeID]string
}

// Guard looks for the twin of one node. Its methods must not be called concurrently.
type Guard struct {
	Node   cluster.Incarnation
	Backup cluster.BackupID // that the cluster was restored from
	Flag   string           // the node's own address in --peers
	// Registered has the address with which each node last started, as far as the folder knows. The
	// Guard owns the map, which is not nil.
	Registered map[cluster.NodeID]string
	Topology   func() cluster.Topology
	Voters     func() quorum.Voters
	Network    Network
	Logger     *slog.Logger

	ownAddress string // a recorded address that has led to this process
}

// Await returns nil once the node may take part in Raft and answer other servers. That is at once if
// its recorded address leads to this process. The error is ErrFound, or that of ctx.
func (g *Guard) Await(ctx context.Context) error {
	var lastReason string
	var reasons condition.Set[string]

	for isFirst := true; ; isFirst = false {
		// A node with a new address gives its twin the whole first look, because other copies may dial it.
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
			lastReason = "" // the look may have fallen between the end of the original and its restart, so one more follows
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

// Watch returns ErrFound if a twin answers later, or nil when ctx ends. It looks while the node runs at
// another address than the recorded one: the original may have been down. It also looks while the node
// has no leader: the cluster may have moved the node since the folder was copied.
func (g *Guard) Watch(ctx context.Context, hasLeader func() bool) error {
	for wait.For(ctx, watchInterval) {
		if hasLeader() {
			g.Registered[g.Node.Node] = g.Flag // at level 1, nothing else records a new address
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
