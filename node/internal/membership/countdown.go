package membership

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/condition"
	"dems/internal/program/version"
	"dems/internal/wait"
	"dems/node/internal/clock"
	"dems/node/internal/lifecycle"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// countInterval is how often a node looks for older servers and advances its count, while a raise is outstanding.
	countInterval = 5 * time.Second
	// savesPerDelay is how often the count is saved during the whole wait. In seven days, that is every ten minutes,
	// which is the most that a crash postpones the raise, apart from the downtime.
	savesPerDelay = 1008
)

// CountdownConfig is what a Countdown needs.
type CountdownConfig struct {
	Level  cluster.Level // the node's --level, or 0
	Delay  time.Duration // how long the node waits; normally quorum.RaiseDelay
	Logger *slog.Logger

	Folder  *storage.Folder
	Phase   *lifecycle.Phase
	Raft    *lifecycle.Raft
	Clock   *clock.Clock
	State   interface{ View(look func(*fsm.Machine)) }
	Manager interface {
		View(ctx context.Context) *quorum.View
	}
}

// Countdown counts the days until a cluster at or above the floor raises itself to cluster.MaxLevel. The state at the
// lower level has no room for the count, so each node keeps its own, and reports it in its status. Its methods are safe
// for concurrent use.
type Countdown struct {
	config     CountdownConfig
	report     atomic.Pointer[cluster.Countdown] // without Allows
	registered wait.Signal                       // wakes awaitRaise for the first count

	mu        sync.Mutex
	stored    storage.Countdown // what the data directory has
	cluster   cluster.ID        // to which count belongs
	count     quorum.DayCount
	countedAt time.Time // count.At by the monotonic clock; zero if this process has not counted yet
	// proposed is the time in the last registration that this process has proposed. While it is zero, count may still
	// be from before a downgrade.
	proposed  time.Time
	saveFails condition.Condition
}

// NewCountdown returns a Countdown that continues the count in the data directory.
func NewCountdown(config CountdownConfig) *Countdown {
	c := &Countdown{config: config, registered: wait.NewSignal(), stored: config.Folder.Countdown()}
	c.report.Store(new(cluster.Countdown))
	if c.stored.Level == cluster.MaxLevel {
		c.cluster = c.stored.Cluster
		c.count = quorum.DayCount{Waited: time.Duration(c.stored.Seconds) * time.Second, At: c.stored.At}
	}
	return c
}

// Report returns the countdown for the node's status. It never waits.
func (c *Countdown) Report() cluster.Countdown {
	report := *c.report.Load()
	report.Allows = cluster.MaxLevel
	if c.config.Level >= cluster.Floor { // a lower one is left over from an earlier upgrade
		report.Allows = c.config.Level
	}
	return report
}

// beforeRegistering must be called before the node proposes next, its registration. It returns an error only if ctx ends.
//
// The previous release knows nothing of the count, but it registers whenever it starts. A registration that is newer
// than the stored count therefore reveals a downgrade, even one that no other node has seen. next is about to replace
// that evidence.
func (c *Countdown) beforeRegistering(ctx context.Context, next cluster.Registration) error {
	c.mu.Lock()
	mustCheck := c.proposed.IsZero() && c.count.Waited > 0
	c.mu.Unlock()

	var last cluster.Registration
	if mustCheck {
		for attempt := 0; !c.config.Phase.Ready.Load(); attempt++ { // the node is still replaying its log
			if !pause(ctx, attempt) {
				return ctx.Err()
			}
		}
		last = c.registrationOf(next.ID)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if mustCheck && (last.Time.After(c.stored.Registered) || version.IsOlder(next.Version, last.Version)) {
		c.beginAgainLocked("this node has been downgraded")
	}
	c.proposed = next.Time
	c.saveLocked()
	c.registered.Set()
	return nil
}

// registrationOf returns the registration of node id in this node's state, or the zero value.
func (c *Countdown) registrationOf(id string) (found cluster.Registration) {
	c.config.State.View(func(machine *fsm.Machine) {
		for _, registration := range machine.Registry().Nodes {
			if registration.ID == id {
				found = registration
			}
		}
	})
	return found
}

// awaitRaise counts until this node is the leader and the raise is due, and then returns the level to propose. It returns
// 0 once the cluster has that level, or when ctx ends.
func (c *Countdown) awaitRaise(ctx context.Context, changer Changer) cluster.Level {
	isDue := func() bool { return c.step(ctx) && c.config.Raft.Member().IsLeader() }
	for !c.isRaised() {
		if isDue() {
			changer.SupplyOffsets(ctx, cluster.MaxLevel)
			if isDue() { // that can take seconds, in which a server may have been downgraded
				return cluster.MaxLevel
			}
		}
		if !c.registered.Wait(ctx, countInterval) {
			c.saveAtShutdown()
			return 0
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.count = quorum.DayCount{}
	c.saveLocked()
	return 0
}

func (c *Countdown) isRaised() (isRaised bool) {
	c.config.State.View(func(machine *fsm.Machine) { isRaised = machine.Level() >= cluster.MaxLevel })
	return isRaised
}

// step polls the other nodes, advances the count, and reports whether the raise is due.
func (c *Countdown) step(ctx context.Context) (isDue bool) {
	if !c.config.Phase.Ready.Load() {
		return false
	}
	view := c.config.Manager.View(ctx)
	if view.Own.ID == "" { // this node has failed to report, and would look like an older one
		return false
	}

	var voters []cluster.NodeID
	for _, voter := range quorum.VotersOf(view.Members) {
		voters = append(voters, voter.Node)
	}
	now, err := c.config.Clock.Confirm(ctx, voters)
	report := c.advance(view, now, err == nil && quorum.IsPrecise(now))
	c.report.Store(&report)

	// view has this node's previous report, so the new one has to be checked too.
	_, isDue = view.PlanRaise(cluster.MaxLevel)
	return isDue && report.IsOver && view.Topology.Level < cluster.MaxLevel
}

// advance updates the count from view and, if isConfirmed is set, from now. It returns the node's new report.
func (c *Countdown) advance(view *quorum.View, now cluster.Time, isConfirmed bool) cluster.Countdown {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.proposed.IsZero() {
		return cluster.Countdown{}
	}

	if view.Topology.Cluster != c.cluster { // a restored cluster has a new ID
		c.beginAgainLocked("the cluster has been restored")
		c.cluster = view.Topology.Cluster
	}
	if view.HasOlderServer(cluster.MaxLevel) {
		c.beginAgainLocked("a server runs an older version")
		return cluster.Countdown{}
	}
	if !isConfirmed {
		return cluster.Countdown{} // the next confirmed time covers this interval, too
	}

	next := c.count.Resume(now)
	if !c.countedAt.IsZero() {
		next = c.count.Advance(now, time.Since(c.countedAt))
	}
	if next.Waited < c.count.Waited {
		c.beginAgainLocked("the clocks have jumped, or this node was stopped for more than seven days")
	}
	hasBegun := c.count.At.IsZero()
	c.count = next
	c.countedAt = time.Now()
	if next.Waited-time.Duration(c.stored.Seconds)*time.Second >= c.config.Delay/savesPerDelay {
		c.saveLocked()
	}

	left := max(0, c.config.Delay-next.Waited)
	report := cluster.Countdown{Ends: next.At.Add(left).Truncate(time.Second), IsOver: left == 0}
	if hasBegun {
		c.config.Logger.Info("counting the days until the cluster raises its feature level, unless a node's --level is lower",
			"to", cluster.MaxLevel, "earliest", report.Ends)
	}
	return report
}

// beginAgainLocked discards the count. reason is for the log.
func (c *Countdown) beginAgainLocked(reason string) {
	if c.count.Waited > 0 {
		c.config.Logger.Info("the wait for the raise of the feature level begins again", "reason", reason)
	}
	c.count = quorum.DayCount{}
	c.saveLocked()
}

// saveAtShutdown saves the count, so that an orderly restart loses none of it.
func (c *Countdown) saveAtShutdown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.proposed.IsZero() && !c.config.Phase.HasFailed() {
		c.saveLocked()
	}
}

// saveLocked stores the count, if it has changed. A failure does not stop the node, because it only postpones the raise.
func (c *Countdown) saveLocked() {
	var next storage.Countdown
	if c.count.Waited >= time.Second {
		next = storage.Countdown{
			Cluster: c.cluster, Level: cluster.MaxLevel, Seconds: int64(c.count.Waited / time.Second), At: c.count.At,
			Registered: c.proposed,
		}
	}
	if next == c.stored {
		return
	}

	if err := c.config.Folder.KeepCountdown(next); err != nil {
		c.saveFails.Report(c.config.Logger, slog.LevelWarn,
			"the wait for the raise of the feature level cannot be saved, so it would begin again after a restart", "error", err)
		return
	}
	c.saveFails.Clear(c.config.Logger, "the wait for the raise of the feature level is saved again")
	c.stored = next
}
