package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/stored/startcheck"
	"dems/node/internal/archive"
	"dems/node/internal/bugs"
	"dems/node/internal/changes"
	"dems/node/internal/clock"
	"dems/node/internal/directory"
	"dems/node/internal/gate"
	"dems/node/internal/handover"
	"dems/node/internal/health"
	"dems/node/internal/lifecycle"
	"dems/node/internal/membership"
	"dems/node/internal/ordering"
	"dems/node/internal/resources"
	"dems/node/internal/rollback"
	"dems/node/internal/slots"
	"dems/node/internal/state"
	"dems/node/repair"
	"dems/node/storage"
)

// Node is one replica. It implements cluster.Replica for callers in its own process, which the
// faults of drills do not affect. Its methods are safe for concurrent use.
type Node struct {
	calls

	config  *Config
	metrics *metrics
	phase   *lifecycle.Phase
	raft    *lifecycle.Raft

	// The node's stores, in the order in which openState opens them.
	folder  *storage.Folder
	record  *membership.Record
	disk    *resources.Disk
	peers   *directory.Directory
	clock   *clock.Clock
	state   *state.State
	manager *repair.Manager
	guard   *rollback.Guard
	crashes *bugs.CrashWatch
	applier *state.Applier
	archive *archive.Archive

	// The parts that Run starts or asks.
	queries    slots.Slots
	gate       *gate.Gate
	joiner     *membership.Joiner
	founders   *membership.Founders
	contact    *membership.Contact
	split      *membership.Split
	followers  *handover.Followers
	changer    *changes.Changer
	timekeeper *ordering.Timekeeper
	watch      *health.Watch
	former     *archive.Former
	restart    *startcheck.Watch

	hasStartedArchive atomic.Bool // Run was called, and closes the city logs
	closing           sync.Once
	closeErr          error
}

var _ cluster.Replica = (*Node)(nil)

func (c *Config) storageConfig() storage.Config {
	return storage.Config{Dir: c.DataDir, ID: c.ID, Cities: c.Cities, Logger: c.Logger, Founders: len(c.Peers)}
}

// Replaced is the error of Run when this incarnation was removed from the cluster. The caller
// empties the data folder with Empty, which requires this proof, and opens the node again.
type Replaced = repair.Replaced

// Empty turns the data folder of a node that was removed into the folder of its next incarnation,
// which Open opens. The node must have ended. If Empty is interrupted, the next Open finishes its
// work. The former data is kept as storage.Empty describes.
func Empty(ctx context.Context, config Config, replaced *Replaced) error {
	return storage.Empty(ctx, config.storageConfig(), replaced.Removal, config.Failpoint)
}

// Open checks and opens a node's data folder. Errors say what is wrong with the folder and what to
// do. The node does nothing until Run. If Run is never called, Close closes the folder.
func Open(ctx context.Context, config Config) (*Node, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	config.Peers = maps.Clone(config.Peers)
	if config.Now == nil {
		config.Now = time.Now
	}

	phase, measured := lifecycle.NewPhase(), newMetrics()
	n := &Node{config: &config, metrics: measured, phase: phase, raft: lifecycle.NewRaft(phase)}
	settings := config.storageConfig()
	settings.Fail, settings.Writing = phase.Fail, config.Writing
	settings.Observe = func(took time.Duration) { measured.store.Observe(took.Seconds()) }

	var err error
	if n.folder, err = storage.Open(ctx, settings); err != nil {
		phase.Stop()
		return nil, err
	}
	if err := n.adoptFolder(); err != nil {
		phase.Stop()
		return nil, errors.Join(err, n.folder.Close())
	}

	n.disk = &resources.Disk{
		Dir: config.DataDir, Snapshots: n.folder.Snapshots.Bytes,
		NextSnapshot: func() uint64 { return n.raft.Member().NextSnapshotBytes() },
	}
	if config.ShortOf == nil {
		config.ShortOf = func() string { return resources.ShortOf(n.disk) }
	}

	n.peers = directory.New(config.flags(), config.Endpoint, n.folder, n.record.Keep)
	if err := n.assemble(); err != nil {
		phase.Stop()
		n.crashes.Close()
		return nil, errors.Join(err, n.peers.Close(), n.folder.Close())
	}
	if err := n.registerMetrics(); err != nil {
		n.config.Metrics = nil // Close must not unregister another node's
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// adoptFolder takes what the data folder and the record of the members know better than the configuration.
func (n *Node) adoptFolder() (err error) {
	if n.folder.Topology.Site(n.config.ID).Phase == cluster.Removed {
		return membership.RemovedError(n.config.ID, n.config.DataDir)
	}

	if stored := n.folder.Marker.Cities; stored != n.config.Cities.String() {
		n.config.Logger.Info("using the cluster's stored cities; --cities applies only to a new cluster")
		if n.config.Cities, err = dems.ParseCities(stored); err != nil {
			return fmt.Errorf("the cities of data directory %s: %w", n.config.DataDir, err)
		}
	}

	n.record = &membership.Record{Path: n.config.MembersFile, Self: n.config.ID, Dir: n.config.DataDir, Logger: n.config.Logger}
	return n.record.Load(n.folder, n.config.Peers)
}

// Close closes what Open opened. It is for nodes that never run: Run closes everything itself.
func (n *Node) Close() error {
	n.closing.Do(func() {
		n.phase.Stop()
		if n.config.Metrics != nil {
			n.config.Metrics.Unregister(n.metrics)
		}
		if !n.hasStartedArchive.Load() {
			n.closeErr = n.archive.Close()
		}
		n.crashes.Close()
		n.closeErr = errors.Join(n.closeErr, n.peers.Close(), n.folder.Close())
	})
	return n.closeErr
}

// History returns what the node's state knows of the history. The caller must not change its lists.
func (n *Node) History() cluster.History { return n.archive.History() }

// Kill makes Run end as a crash would: nothing is flushed, and leadership is not handed over. Run
// returns ErrKilled. It is for tests.
func (n *Node) Kill() { n.phase.Fail(ErrKilled) }
