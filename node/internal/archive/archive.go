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

// Config says whose entries an archive keeps.
type Config struct {
	Dir          string      // the data folder
	CityLogBytes int64       // bounds the rendered files of each city
	NoCityLogs   bool        // nothing is rendered, and no reads are recorded
	IsDiskLow    func() bool // the same, for as long as it lasts
	Logger       *slog.Logger

	Folder *storage.Folder
	Phase  *lifecycle.Phase
	State  State
	Peers  Directory
	Watch  *bugs.Watch
	// Confirm returns an error unless a majority of the voters has had a state of this node.
	Confirm func(context.Context, *fsm.Snapshot) error
	// IsConfirmed reports whether a majority has had the present one. It also works while the node stops.
	IsConfirmed func(context.Context) bool
}

// State is the state that the archive belongs to.
type State interface {
	Begin() uint64
	Cities() dems.Cities
	View(look func(*fsm.Machine))
	Take(ctx context.Context) (*fsm.Snapshot, error)
}

// Directory is the other nodes, which may have what this one lacks.
type Directory interface {
	cluster.Directory
	history.Peers
}

// Archive is everything that a node keeps of applied entries beside its state. Follow, Append, BeforeInstall and
// Installed are called one at a time; the other methods are safe for concurrent use.
type Archive struct {
	config   Config
	logs     *citylog.Logs // the records of level 1, and of reads
	segments *history.Store
	renderer *render.Renderer

	// archived is the records of level 1 that logs were told to keep, if isArchived.
	archived   []cluster.Level1Log
	isArchived bool
	hasWarned  bool // that level 1 needs the city logs
}

// Open opens what the node keeps beside its state: the records of level 1, the sealed segments,
// and the city logs that are rendered from both.
func Open(config Config) (_ *Archive, err error) {
	a, dir, peers := &Archive{config: config}, config.Dir, joinedPeers{config.Peers}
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

	// The state may be from before the raise, which Raft then replays. The folder knows better.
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

// Start starts the goroutines that write, in a group. When ctx ends they make everything durable and close the
// files, unless the cause is citylog.ErrAbandoned. Fail is called if a write fails.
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

// awaitsDrop reports whether the state may still name history that the cluster's backup has lacked. The entry
// that gives the cluster its ID drops that, and a restart replays it. Until then, nothing counts as missing.
func (a *Archive) awaitsDrop() bool {
	return a.config.Folder.Marker.Lacks != nil && (!a.config.Phase.Ready.Load() || !a.config.Peers.Topology().HasID())
}

// joinedPeers is a directory without the nodes that are being added. One that never comes must not
// count as a node that may have the history.
type joinedPeers struct{ Directory }

func (j joinedPeers) Peers() ([]cluster.NodeID, <-chan struct{}) {
	ids, changed := j.Directory.Peers()
	topology := j.Topology()

	isJoining := func(id cluster.NodeID) bool { return topology.Site(id).Phase == cluster.Joining }
	return slices.DeleteFunc(slices.Clone(ids), isJoining), changed
}
