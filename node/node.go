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
	"dems/node/internal/erasure"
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
	"dems/node/internal/stopwatch"
	"dems/node/repair"
	"dems/node/storage"
	"dems/transport"
)

// Node is one replica. It implements cluster.Replica for callers in the same process. Except for gateCalls, their calls
// bypass the gate, the component that checks calls from other servers, so they aren't affected by faults that a failure
// drill injects there. Its methods are safe for concurrent use.
type Node struct {
	calls
	gateCalls

	config  *Config
	metrics *metrics
	phase   *lifecycle.Phase // tracks whether the node is ready, stopping or has failed
	raft    *lifecycle.Raft  // holds the Raft member once Run has started it

	// The components that load or hold the node's data, in the order in which Open creates them.
	folder  *storage.Folder      // the data directory
	record  *membership.Record   // the file Config.MembersFile
	disk    *resources.Disk      // the free space on the disk
	peers   *directory.Directory // the other nodes and their addresses
	clock   *clock.Clock         // the time according to a majority of the nodes
	state   *state.State         // the state machine
	judge   *stopwatch.Judge     // times the leader, and deposes it
	manager *repair.Manager      // judges and replaces nodes
	guard   *rollback.Guard      // detects data directories that were rolled back
	proof   *rollback.Proof      // compares the log with the server's backups
	crashes *bugs.CrashWatch     // nil unless Config.RecordCrashes is set
	applier *state.Applier       // applies the Raft log to state
	archive *archive.Archive     // the history and the city logs
	sweeper *erasure.Sweeper     // removes erased contacts from the files

	// The remaining components.
	queries    slots.Slots          // enforces Config.MaxQueries
	gate       *gate.Gate           // checks the calls of other servers
	joiner     *membership.Joiner   // bootstraps or joins the cluster
	founders   *membership.Founders // tracks whether all initial nodes of a new cluster have registered
	floor      *membership.Floor    // guards the raise of an older cluster
	countdown  *membership.Countdown
	monitor    *membership.Monitor  // looks for the cluster while the node has no leader
	split      *membership.Split    // detects a second cluster that sells the same seats
	followers  *handover.Followers  // transfers leadership
	changer    *changes.Changer     // carries out operators' changes to the cluster
	timekeeper *ordering.Timekeeper // adds the confirmed time to batches, and expires holds
	watch      *health.Watch        // tracks the node's problems
	former     *archive.Former      // deletes the data of earlier incarnations when it expires
	restart    *startcheck.Watch    // checks regularly that a restart would work

	// hasStartedArchive is set once Run has started the archive. From then on the archive closes its own files, and
	// Close must not.
	hasStartedArchive atomic.Bool
	closing           sync.Once
	closeErr          error
}

var _ transport.Handler = (*Node)(nil)

func (c *Config) storageConfig() storage.Config {
	return storage.Config{Dir: c.DataDir, ID: c.ID, Cities: c.Cities, Logger: c.Logger, Founders: len(c.Peers)}
}

func (c *Config) olderPeers() membership.OlderPeers {
	return membership.OlderPeers{Flags: c.flags(), Version: c.Version, Endpoint: c.Endpoint}
}

// Replaced is returned by Run when this incarnation was removed from the cluster. It holds the proof of the removal.
// The caller passes it to Empty, and then opens the node again.
type Replaced = repair.Replaced

// Empty prepares the data directory of a removed node for its next incarnation, which the caller then opens. Run must
// have returned. If Empty is interrupted, the next Open finishes its work. The previous data is kept as storage.Empty
// describes.
func Empty(ctx context.Context, config Config, replaced *Replaced) error {
	return storage.Empty(ctx, config.storageConfig(), replaced.Removal, config.Failpoint)
}

// Open checks and opens a node's data directory. Its errors say what is wrong with the directory and what to do. The
// node does nothing until Run. A caller that never calls Run must call Close.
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
	if err := config.olderPeers().CheckBeforeOpening(ctx, config.DataDir); err != nil {
		return nil, err
	}

	phase, measured := lifecycle.NewPhase(), newMetrics()
	n := &Node{config: &config, metrics: measured, phase: phase, raft: lifecycle.NewRaft(phase)}
	settings := config.storageConfig()
	settings.Fail, settings.Writing = phase.Fail, config.Writing
	settings.Storing = config.Storing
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
		// Registration fails if another node has registered the same metrics, which Close must not unregister.
		n.config.Metrics = nil
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// adoptFolder lets what the node has stored override its configuration. It fails if the node was permanently removed,
// replaces Config.Cities with the stored cities, and loads the members file.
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

// Close closes what Open opened. Callers need it only for a node that never runs, because Run calls it before
// returning.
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

// History returns the description of the history in the node's state. The caller must not change its slices.
func (n *Node) History() cluster.History { return n.archive.History() }

// Kill stops the node as a crash would: nothing is flushed, and leadership is not transferred. Run returns ErrKilled.
// Kill is for tests.
func (n *Node) Kill() { n.phase.Fail(ErrKilled) }
