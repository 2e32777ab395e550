package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/internal/program/version"
	"dems/internal/wait"
	"dems/quorum"
)

// RaiseTimeout is how long a request waits for the raise of an existing cluster to cluster.Floor, once there is a leader
// that could propose it.
const RaiseTimeout = 2 * time.Second

// unavailablef returns an error of the gate. Anybody may get it, so it must not contain addresses or versions.
func unavailablef(format string, arguments ...any) *dems.Error {
	return &dems.Error{Code: dems.Unavailable, Detail: fmt.Sprintf(format, arguments...)}
}

var (
	errTooOld = unavailablef("Nodes run a version that is too old for this front end, which needs feature level %d. "+
		"To upgrade, %s. To keep selling meanwhile, start the previous version of this front end.", cluster.Floor, cluster.UpgradeStep)
	errBootstrapping = unavailablef("The cluster is bootstrapping and is waiting for all of its initial nodes. Try again.")
)

// LevelGate holds back requests that the cluster's feature level does not allow. It is the only component that knows
// that a cluster can be below cluster.Floor: all others assume the floor once a request has passed. All its exported
// fields are required.
//
// A cluster is below the floor while it bootstraps, while its nodes raise older data, and for as long as it stays at an
// old level under an older version.
type LevelGate struct {
	Members *Tracker
	// Registry reads the registry from a majority. It must not pass through the gate.
	Registry func(ctx context.Context) (cluster.Registry, error)
	Version  string // of this front end
	Workers  *work.Group
	Logger   *slog.Logger

	cause atomic.Pointer[belowFloor] // what Run has found out; nil at the floor, and while that is unknown
}

// belowFloor says why a cluster is below the floor.
type belowFloor struct {
	err           *dems.Error // for the requests that are held back
	hasOlderNodes bool        // they don't raise the level by themselves
}

// Require returns nil if the cluster has reached both level and cluster.Floor. Its errors are Unavailable below the
// floor, UpgradeRequired for a higher level that the cluster lacks, and those of a read.
//
// A command that needs a higher level must not be sent to the nodes. A node that runs an older version could not decode
// it, and the other commands in the same batch or request would fail with it.
func (g *LevelGate) Require(ctx context.Context, level cluster.Level) error {
	if g.Members.View().Level() >= max(level, cluster.Floor) {
		return nil
	}

	if err := g.awaitFloor(ctx); err != nil || g.Members.View().Level() >= level {
		return err
	}

	// The level may have been raised since the last poll. Every response of a node has the index of its topology, and
	// counts only if the view has that topology. So after a successful read, the view has the current level.
	if _, err := g.Registry(ctx); err != nil {
		return err
	}
	if current := g.Members.View().Level(); current < level {
		return dems.Errorf(dems.UpgradeRequired, "This request needs feature level %d, but the cluster is at level %d. "+
			"An operator can raise the level with demsctl cluster upgrade --yes.", level, current)
	}
	return nil
}

// Admit is Require for the level of command. If the cluster's level has no guard for a removal that omits its policy,
// Admit gives command the policy that such a removal has at that level.
func (g *LevelGate) Admit(ctx context.Context, command *dems.Command) error {
	err := g.Require(ctx, cluster.LevelOfCommand(command))
	if command.OmitsPolicy() && errors.Is(err, dems.UpgradeRequired) {
		command.Bookings = dems.Rebook
		return g.Require(ctx, cluster.LevelOfCommand(command))
	}
	return err
}

// RequireFloor is Require for a request that needs no level above cluster.Floor.
func (g *LevelGate) RequireFloor(ctx context.Context) error { return g.Require(ctx, cluster.Floor) }

// awaitFloor waits until the cluster has reached the floor. Like any request, it waits for the nodes, for a leader and
// for the end of a bootstrap as long as ctx allows. Beyond that, it waits only for RaiseTimeout.
func (g *LevelGate) awaitFloor(ctx context.Context) error {
	if _, err := g.Members.AwaitVoters(ctx, g.Workers); err != nil {
		return err
	}
	ctx, cancel := g.Workers.Bind(ctx)
	defer cancel()

	for dueSince := time.Now(); ; {
		view, cause := g.Members.View(), g.cause.Load()
		if view.HasFloor() {
			return nil
		}
		if cause == nil || cause.err == errBootstrapping || !view.HasLeader() {
			dueSince = time.Now()
		}

		switch {
		// Older nodes never raise the level. Waiting would only run into the client's deadline, and leave it in doubt
		// whether its write was applied.
		case cause != nil && cause.hasOlderNodes:
			return cause.err
		case ctx.Err() == nil && time.Since(dueSince) < RaiseTimeout:
			g.Members.Refresh()
			view.AwaitChange(ctx)
		case cause == nil:
			return g.Members.Unavailable()
		default:
			return cause.err
		}
	}
}

// Outdated returns the error that requests get because the nodes are too old for this front end, or because an existing
// cluster is below the floor. Otherwise it returns nil, also while a new cluster bootstraps. It contacts no node.
func (g *LevelGate) Outdated() *dems.Error {
	switch view, cause := g.Members.View(), g.cause.Load(); {
	case view.HasFloor():
		return nil
	case view.isBlockedByOldNodes():
		return errTooOld
	case cause == nil || cause.err == errBootstrapping:
		return nil
	default:
		return cause.err
	}
}

// Run finds out why the cluster is below the floor, whenever it is, and logs that. It returns when ctx is done.
func (g *LevelGate) Run(ctx context.Context) {
	logged := condition.Condition{Grace: RaiseTimeout}
	for ctx.Err() == nil {
		view := g.Members.View()
		if view.HasFloor() {
			g.cause.Store(nil)
			logged.Clear(g.Logger, "the cluster has reached the feature level that this front end needs", "level", view.Level())
			view.awaitReplacement(ctx)
			continue
		}

		cause := g.findCause(ctx, view)
		g.cause.Store(cause)
		if err := g.Outdated(); err != nil {
			logged.Report(g.Logger, slog.LevelError, "this front end cannot sell until the cluster is upgraded", "reason", err.Detail)
		}

		pause := PollInterval
		if view.HasVoters() && (cause == nil || !cause.hasOlderNodes) { // the raise can come at any moment
			pause = RefreshInterval
			g.Members.Refresh()
		}
		wait.Signal(view.Replaced).Wait(ctx, pause)
	}
}

// findCause returns why the cluster of view is below the floor, or nil if that is not known yet.
func (g *LevelGate) findCause(ctx context.Context, view *View) *belowFloor {
	// The cause depends on the version of every voter. A first poll ends within PollTimeout, even if the node is down.
	if !view.HasVoters() || slices.ContainsFunc(view.Voters, (*Node).awaitsFirstPoll) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	registry, err := g.Registry(ctx)
	if err != nil {
		return nil
	}

	var older []string
	for _, n := range view.Voters {
		if peer := n.Peer(); peer.Answers && version.IsOlder(peer.Status.Version, g.Version) {
			older = append(older, string(peer.ID))
		}
	}

	// A cluster without an ID and without front ends is new or restored. Older nodes can leave it at an old level, so
	// with them, the bootstrap is over once all initial nodes have registered.
	isNew := !view.Configuration.Topology.HasID() && len(registry.FrontEnds) == 0
	if isNew && (len(older) == 0 || len(quorum.AwaitedFounders(view.Configuration.Members, &registry)) > 0) {
		return &belowFloor{err: errBootstrapping}
	}

	const levels = "The cluster is at feature level %d, but this front end needs level %d. "
	if len(older) == 0 {
		return &belowFloor{err: unavailablef(levels+"The nodes raise the level automatically, so try again. "+
			"If this lasts, see their logs, and if any runs an older version, %s.", view.Level(), cluster.Floor, cluster.UpgradeStep)}
	}
	return &belowFloor{hasOlderNodes: true, err: unavailablef(levels+"Nodes (%s) still run an older version. "+
		"Either run demsctl cluster upgrade --yes, or %s.",
		view.Level(), cluster.Floor, strings.Join(older, ", "), cluster.UpgradeStep)}
}

// AwaitFloor waits until the view has reached cluster.Floor, however long that takes. It reports false if ctx is done
// first.
func (m *Tracker) AwaitFloor(ctx context.Context) bool {
	for view := m.View(); !view.HasFloor() && ctx.Err() == nil; view = m.View() {
		view.awaitReplacement(ctx)
	}
	return ctx.Err() == nil
}

func (v *View) awaitReplacement(ctx context.Context) {
	select {
	case <-v.Replaced:
	case <-ctx.Done():
	}
}

// Level returns the feature level that a majority has reported. The nodes report none at the first level.
func (v *View) Level() cluster.Level { return max(v.Configuration.Topology.Level, 1) }

// HasFloor reports whether a majority has reported that the cluster has reached cluster.Floor.
func (v *View) HasFloor() bool { return v.Level() >= cluster.Floor }

// isBlockedByOldNodes reports whether this front end reaches no majority, and a node that it would need has no protocol
// in common with it. In a cluster that has reached the floor, such a node is only one more that is down.
func (v *View) isBlockedByOldNodes() bool {
	return v.IsTooOld() ||
		!v.HasFloor() && !v.IsInTouch() && v.countTooOld() > 0 && !slices.ContainsFunc(v.Nodes, (*Node).awaitsFirstPoll)
}

func (n *Node) awaitsFirstPoll() bool { return !n.Peer().Polled }

// IsTooOld reports whether so many nodes have no protocol in common with this front end that the others are no majority.
// Waiting for the nodes is pointless then.
func (v *View) IsTooOld() bool {
	return !v.HasVoters() && v.countTooOld() > 0 && len(v.Nodes)-v.countTooOld() < quorum.Majority(len(v.Nodes))
}

// CheckVersions returns an error with the upgrade step if the view has no majority because nodes are too old.
func (v *View) CheckVersions() error {
	if v.isBlockedByOldNodes() {
		return errTooOld
	}
	return nil
}

func (v *View) countTooOld() (count int) {
	for _, n := range v.Nodes {
		if n.isTooOld.Load() {
			count++
		}
	}
	return count
}
