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
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/election"
	"dems/node/internal/clock"
	"dems/node/internal/faults"
	"dems/node/internal/resources"
	"dems/node/internal/rollback"
	"dems/node/internal/votes"
	"dems/node/repair"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// Node is one replica. It implements cluster.Replica for callers in its own process, which the
// faults of drills do not affect. Its methods are safe for concurrent use.
type Node struct {
	*server
	metrics  *metrics
	ran      atomic.Bool // Run was called, and closes the city logs
	closing  sync.Once
	closeErr error
}

var _ cluster.Replica = (*Node)(nil)

// replica has the fields that server, joiner and managed share.
type replica struct {
	*lifecycle
	config  Config
	folder  *storage.Folder
	state   *stateMachine
	manager *repair.Manager
	peers   *directory
	guard   *rollback.Guard
	kept    atomic.Pointer[[]string]        // what storage.RolledBack has returned last
	member  atomic.Pointer[election.Member] // nil until Raft has started
	begin   uint64                          // the index of the state at the start
	clock   *clock.Clock
	short   *resources.Shortage
}

func (c *Config) storageConfig() storage.Config {
	return storage.Config{Dir: c.DataDir, ID: c.ID, Cities: c.Cities, Logger: c.Logger}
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
	if config.ShortOf == nil {
		config.ShortOf = func() string { return resources.ShortOf(config.DataDir) }
	}
	if config.Now == nil {
		config.Now = time.Now
	}
	r := &replica{lifecycle: newLifecycle(), config: config}
	r.short = &resources.Shortage{Look: config.ShortOf, Logger: config.Logger}
	measured := newMetrics()
	settings := config.storageConfig()
	settings.Fail = r.fail
	settings.Observe = func(took time.Duration) { measured.store.Observe(took.Seconds()) }
	var err error
	if r.folder, err = storage.Open(ctx, settings); err != nil {
		r.stop()
		return nil, err
	}
	if err := r.adoptFolder(); err != nil {
		r.stop()
		return nil, errors.Join(err, r.folder.Close())
	}
	r.peers = newDirectory(&r.config, r.folder)
	r.clock = clock.New(clock.Config{Self: config.ID, Own: config.Now, Read: r.peers.timeOf, Logger: config.Logger})
	s := newServer(r)
	r.manager = newManager(s)
	if err := r.openState(measured); err != nil {
		r.stop()
		return nil, errors.Join(err, r.peers.close(), r.folder.Close())
	}
	n := &Node{server: s, metrics: measured}
	if err := measured.watch(s); err != nil {
		n.config.Metrics = nil // Close must not unregister another node's
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// adoptFolder takes what the data folder knows better than the configuration.
func (r *replica) adoptFolder() (err error) {
	if r.folder.Topology.Site(r.config.ID).Phase == cluster.Removed {
		return r.removedError()
	}

	if stored := r.folder.Marker.Cities; stored != r.config.Cities.String() {
		r.config.Logger.Info("the cluster has its own cities; --cities only founds a cluster")
		if r.config.Cities, err = dems.ParseCities(stored); err != nil {
			return fmt.Errorf("the cities of data folder %s: %w", r.config.DataDir, err)
		}
	}
	return nil
}

func (r *replica) openState(measured *metrics) error {
	marker := r.folder.Marker
	r.state = &stateMachine{
		lifecycle: r.lifecycle, config: &r.config, folder: r.folder, metrics: measured,
		node:   cluster.Incarnation{Node: marker.ID, Number: marker.Incarnation},
		recent: votes.NewRecent(), past: votes.NewPastStates(votes.MaxPastStates), machine: fsm.New(r.config.Cities),
		membersChanged: r.manager.MembersChanged, confirm: r.manager.Confirm, revoked: r.revoked,
		applied: appliedIndex{advanced: wait.NewSignal()}, keepTopology: r.peers.keep,
	}
	r.openGuard()
	r.state.faults = faults.New(r.config.EnableFaults, r.state.corrupt, r.config.Endpoint)
	if meta := r.folder.Newest; meta != nil {
		machine, err := r.restore(meta)
		if errors.Is(err, cluster.ErrNewer) {
			return fmt.Errorf("snapshot %s in %s: %w", meta.ID, r.config.DataDir, err)
		}
		if err != nil {
			return fmt.Errorf("snapshot %s in %s cannot be restored: %w: %w", meta.ID,
				r.config.DataDir, err, storage.ErrReplace)
		}
		if backup := marker.Backup; r.folder.Fresh() && machine.BackupID() != backup {
			return fmt.Errorf("data folder %s was restored from %s, but its state is %s: "+
				"empty it and restore the backup again", r.config.DataDir, backup, machine.BackupID())
		}
		r.begin = machine.Index()
		r.state.machine = machine
		r.state.past.Restored(machine.Index(), machine.Digest())
		r.state.applied.advance(machine.Index())
		r.state.configurations.applied.set(meta.ConfigurationIndex, meta.Configuration)
	}
	r.state.revoke()
	r.state.followTopology()
	if extent := r.folder.Extent; extent.ConfigurationIndex > 0 {
		r.state.configurations.logged.set(extent.ConfigurationIndex, extent.Configuration)
	}
	return r.openHistory()
}

// revoked closes the connections and refuses the tokens that were revoked.
func (r *replica) revoked(void map[string]time.Time) {
	r.config.Endpoint.Revoke(void)
	if r.config.Verifier != nil {
		r.config.Verifier.SetRevocations(void)
	}
}

func (r *replica) restore(meta *raft.SnapshotMeta) (*fsm.Machine, error) {
	_, reader, err := r.folder.Snapshots.Open(meta.ID)
	if err != nil {
		return nil, err
	}
	machine, err := fsm.Restore(reader, r.config.Cities)
	return machine, errors.Join(err, reader.Close())
}

// Close closes what Open opened. It is for nodes that never run: Run closes everything itself.
func (n *Node) Close() error {
	n.closing.Do(func() {
		n.stop()
		if n.config.Metrics != nil {
			n.config.Metrics.Unregister(n.metrics)
		}
		if !n.ran.Load() {
			n.closeErr = n.state.logs.Close()
		}
		n.closeErr = errors.Join(n.closeErr, n.peers.close(), n.folder.Close())
	})
	return n.closeErr
}

// Kill makes Run end as a crash would: nothing is flushed, and leadership is not handed over. Run
// returns ErrKilled. It is for tests.
func (n *Node) Kill() { n.fail(ErrKilled) }

// raft returns this node's member of the Raft cluster, nil until it has started.
func (r *replica) raft() *election.Member { return r.member.Load() }

// running returns the member to ask, or an error if it takes no new work.
func (r *replica) running() (*election.Member, error) {
	switch member := r.raft(); {
	case r.hasFailed():
		return nil, cluster.ErrFailed
	case r.work.Err() != nil:
		return nil, cluster.ErrStopping
	case member == nil:
		return nil, cluster.ErrStarting
	default:
		return member, nil
	}
}
