package archive

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/citylog"
	"dems/node/internal/bugs"
	"dems/node/internal/history"
	"dems/node/internal/lifecycle"
	"dems/node/internal/render"
	"dems/node/internal/rendered"
	"dems/node/storage"
)

// Config connects an Archive with its node.
type Config struct {
	Dir          string      // the data directory
	CityLogBytes int64       // limits the total size of each city's rendered files
	NoCityLogs   bool        // turns off the rendered city logs and the logs of reads
	IsDiskLow    func() bool // suspends the same files while it returns true
	Logger       *slog.Logger

	Folder *storage.Folder
	Phase  *lifecycle.Phase
	State  State
	Peers  Directory
	Watch  *bugs.Watch
	// Confirm returns an error unless a majority of the voters had the same state at the snapshot's index.
	Confirm func(context.Context, *fsm.Snapshot) error
	// IsConfirmed reports whether a majority confirms the node's current state. It also works during shutdown.
	IsConfirmed func(context.Context) bool
}

// State gives access to the node's state machine.
type State interface {
	Begin() uint64 // the index of the state when the node started
	Cities() dems.Cities
	View(look func(*fsm.Machine))
	Take(ctx context.Context) (*fsm.Snapshot, error)
}

// Directory gives access to the other nodes, from which missing records and segments are fetched.
type Directory interface {
	cluster.Directory
	history.Peers
}

// Archive manages a node's history, city logs and logs of reads. The history consists of the sealed segments and the
// level-1 records, which are the lines that the city logs got at feature level 1, before segments existed.
//
// Calls of Follow, Append, BeforeInstall and Installed must not overlap. The other methods are safe for concurrent use.
type Archive struct {
	config   Config
	logs     *citylog.Logs // the level-1 records, and the logs of reads
	segments *history.Store
	renderer *render.Renderer

	// archived is the list of level-1 logs that archiveLevel1 last acted on. It is valid only if isArchived is true.
	archived   []cluster.Level1Log
	isArchived bool
}

// Open opens the level-1 records, the sealed segments and the rendered city logs in config.Dir.
func Open(config Config) (_ *Archive, err error) {
	a := &Archive{config: config}
	dir := config.Dir
	peers := joinedPeers{config.Peers}
	isReady := func() bool { return config.Phase.Ready.Load() && !a.awaitsDrop() }

	var state cluster.History
	config.State.View(func(machine *fsm.Machine) { state = machine.History() })

	a.segments, err = history.Open(history.Config{
		DataDir: dir, Peers: peers, Logger: config.Logger, Ready: isReady, Confirmed: a.confirmedHistory,
		Rendered: func(index uint64) bool { return config.NoCityLogs || a.renderer.Rendered() >= index },
	}, state)
	if err != nil {
		return nil, err
	}

	// The state comes from the last snapshot, which may be from before the feature level was raised to 2. The level-1
	// records may then have been moved into the history already, although Raft has yet to replay that change. The
	// renderer's cursor file or the stored topology shows that.
	cursor := filepath.Join(dir, storage.HistoryFolder, rendered.File)
	_, err = os.Stat(cursor)
	wasRaised := err == nil || state.HasBegun() || feature.Has(config.Folder.Topology.Level, feature.History)

	cities := config.State.Cities()
	if state.HasBegun() {
		cities = keptCities(state.Level1)
	}
	a.logs, err = citylog.Open(citylog.Config{
		Dir: filepath.Join(dir, storage.CityLogFolder), Cities: cities, State: currentRecords{config.State},
		Directory: peers, Logger: config.Logger, Archive: filepath.Join(dir, storage.Level1Folder),
		Archived: wasRaised, Postponed: a.awaitsDrop, IsDiskLow: config.IsDiskLow,
	})
	if err != nil {
		return nil, err
	}

	a.renderer = render.New(render.Config{
		Dir: filepath.Join(dir, storage.CityLogFolder), Cursor: cursor, MaxBytes: config.CityLogBytes,
		Logged: max(config.Folder.Extent.Last, config.State.Begin()), History: a.segments, Level1: a.logs,
		Cities: config.State.Cities, Ready: isReady, Confirmed: config.IsConfirmed, Logger: config.Logger,
		IsDiskLow: config.IsDiskLow,
	})
	return a, nil
}

// Start starts the goroutines that write the files, and adds them to writing. When ctx ends, they sync and close the
// files, unless its cause is citylog.ErrAbandoned. They call fail if a write fails.
func (a *Archive) Start(ctx context.Context, writing *sync.WaitGroup, fail func(error)) {
	writing.Go(func() {
		if err := a.logs.Run(ctx); err != nil {
			fail(storage.WriteError("city log", a.config.Dir, err))
		}
	})
	writing.Go(func() {
		if err := a.segments.Run(ctx); err != nil {
			fail(storage.WriteError("history", a.config.Dir, err))
		}
	})
	if !a.config.NoCityLogs {
		render := func(task *bugs.Task) { a.renderer.Run(ctx, task) }
		writing.Go(func() { a.config.Watch.Keep("the rendering of the city logs", render) })
	}
}

// Close closes the files of an archive that was never started.
func (a *Archive) Close() error { return a.logs.Close() }

// awaitsDrop reports whether the cluster was restored from a backup with incomplete history, and the state may still
// list the missing parts. The entry that gives the restored cluster its ID drops them from the state. Until the node
// has applied that entry, or replayed it after a restart, it neither fetches nor reports missing history.
func (a *Archive) awaitsDrop() bool {
	return a.config.Folder.Marker.Lacks != nil && (!a.config.Phase.Ready.Load() || !a.config.Peers.Topology().HasID())
}

// joinedPeers is a Directory that omits the nodes that are still being added. History counts as lost only once every
// peer has said that it lacks it, so an added node that never starts would prevent that conclusion.
type joinedPeers struct{ Directory }

func (j joinedPeers) Peers() ([]cluster.NodeID, <-chan struct{}) {
	ids, changed := j.Directory.Peers()
	topology := j.Topology()

	isJoining := func(id cluster.NodeID) bool { return topology.Site(id).Phase == cluster.Joining }
	return slices.DeleteFunc(slices.Clone(ids), isJoining), changed
}
