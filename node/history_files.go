package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/node/citylog"
	"dems/node/internal/history"
	"dems/node/internal/render"
	"dems/node/storage"
)

// cursorFile says how far the city logs are rendered. It lies beside the history, because logs/ may
// be deleted.
const cursorFile = "city-logs.cursor"

// openHistory opens what the node keeps beside its state: the records of level 1, the sealed segments,
// and the city logs that are rendered from both.
func (r *replica) openHistory() (err error) {
	s, dir := r.state, r.config.DataDir
	state, peers := s.machine.History(), joinedPeers{r.peers}
	isReady := func() bool { return r.ready.Load() && !r.awaitsDrop() }

	s.segments, err = history.Open(history.Config{
		DataDir: dir, Peers: peers, Logger: r.config.Logger, Ready: isReady, Confirmed: s.confirmedHistory,
		Rendered: func(index uint64) bool { return s.renderer.Rendered() >= index },
	}, state)
	if err != nil {
		return err
	}

	// The state may be from before the raise, which Raft then replays. The folder knows better.
	cursor := filepath.Join(dir, storage.HistoryFolder, cursorFile)
	_, err = os.Stat(cursor)
	wasRaised := err == nil || state.HasBegun() || feature.Has(r.folder.Topology.Level, feature.History)

	cities := s.cities()
	if state.HasBegun() {
		cities = keptCities(state.Level1)
	}
	s.logs, err = citylog.Open(citylog.Config{
		Dir: filepath.Join(dir, storage.CityLogFolder), Cities: cities, State: s, Directory: peers,
		Logger: r.config.Logger, Archive: filepath.Join(dir, storage.Level1Folder), Archived: wasRaised,
		Postponed: r.awaitsDrop,
	})
	if err != nil {
		return err
	}

	s.renderer = render.New(render.Config{
		Dir: filepath.Join(dir, storage.CityLogFolder), Cursor: cursor,
		MaxBytes: cmp.Or(r.config.CityLogBytes, DefaultConfig().CityLogBytes),
		Logged:   max(r.folder.Extent.Last, r.begin), History: s.segments, Level1: s.logs, Cities: s.cities,
		Ready: isReady, Confirmed: r.isConfirmed, Logger: r.config.Logger,
	})
	return nil
}

// awaitsDrop reports whether the state may still name history that the cluster's backup has lacked. The entry
// that gives the cluster its ID drops that, and a restart replays it. Until then, nothing counts as missing.
func (r *replica) awaitsDrop() bool {
	return r.folder.Marker.Lacks != nil && (!r.ready.Load() || !r.peers.Topology().HasID())
}

// History returns what the node's state knows of the history. The caller must not change its lists.
func (n *Node) History() cluster.History { return n.state.segments.View().History }

// joinedPeers is a directory without the nodes that are being added. One that never comes must not
// count as a node that may have the history.
type joinedPeers struct{ *directory }

func (j joinedPeers) Peers() ([]cluster.NodeID, <-chan struct{}) {
	ids, changed := j.directory.Peers()
	topology := j.Topology()

	isJoining := func(id cluster.NodeID) bool { return topology.Site(id).Phase == cluster.Joining }
	return slices.DeleteFunc(slices.Clone(ids), isJoining), changed
}

// level1Records are the records that the raise has frozen. They implement citylog.State.
type level1Records []cluster.Level1Log

func (logs level1Records) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	for _, log := range logs {
		if log.City == city {
			return log.Records, log.Chain
		}
	}
	return 0, cluster.Digest{}
}

// keptCities returns the cities whose records of level 1 are part of the history.
func keptCities(logs []cluster.Level1Log) (cities dems.Cities) {
	for _, log := range logs {
		if !log.Gone {
			cities = append(cities, dems.NamedCity{City: log.City})
		}
	}
	return cities
}

// recorded is a state machine or its snapshot.
type recorded interface {
	citylog.State
	History() cluster.History
}

// recordsOf returns what a state says about the records of level 1.
func recordsOf(state recorded) citylog.State {
	if kept := state.History(); kept.HasBegun() {
		return level1Records(kept.Level1)
	}
	return state
}

// CityLog implements citylog.State.
func (s *stateMachine) CityLog(city dems.City) (records uint64, chain cluster.Digest) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return recordsOf(s.machine).CityLog(city)
}

// archive has the records of level 1 moved at the raise, and dropped at a trim. It follows their last
// Append.
func (s *stateMachine) archive() {
	view := s.segments.View()
	if !view.HasBegun() || s.isArchived && slices.Equal(view.Level1, s.archived) {
		return
	}

	s.isArchived, s.archived = true, view.Level1
	s.logs.Archive(keptCities(view.Level1))
}

// syncHistory makes durable what a snapshot counts and Raft will not replay. From level 2 on it is no
// error to lack older history: the snapshot does not make that worse.
func (s *stateMachine) syncHistory(ctx context.Context, taken *fsm.Snapshot) error {
	kept := taken.History()
	err := s.logs.Sync(ctx, recordsOf(taken))
	if !kept.HasBegun() || err != nil && !errors.Is(err, citylog.ErrGap) {
		return err
	}
	return s.segments.Sync(ctx, kept.Open.Number)
}

// confirmedHistory returns the history of the present state, if a majority of the voters has that state.
func (s *stateMachine) confirmedHistory(ctx context.Context) (cluster.History, error) {
	taken, err := s.take(ctx)
	if err == nil {
		err = taken.check(ctx)
	}
	if err == nil {
		err = s.confirm(ctx, takeTimeout, s.configuration().Members, taken.Index(), taken.Digest(), true)
	}

	if err != nil {
		return cluster.History{}, err
	}
	return taken.History(), nil
}

// cityLogSize returns the bytes of the file that has a city's name in logs/.
func (s *stateMachine) cityLogSize(city dems.City) int64 {
	if !s.logs.Moved() {
		return s.logs.Size(city)
	}

	info, err := os.Stat(s.renderer.Path(city))
	if err != nil {
		return 0
	}
	return info.Size()
}

// CityLog implements cluster.Replica. From level 2 on it serves the records from before the raise.
func (s *server) CityLog(_ context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error) {
	if err := s.gone(); err != nil {
		return cluster.CityLogPage{}, err
	}
	if !s.state.cities().Has(city) {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("there is no city %q", city))
	}

	if view := s.state.segments.View(); view.HasBegun() && !keptCities(view.Level1).Has(city) {
		return cluster.CityLogPage{First: first}, nil
	}

	page, err := s.state.logs.Page(city, first, math.MaxUint64, maxBytes)
	if err != nil {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return page, nil
}

var _ cluster.SegmentServer = served{}

// Segment implements cluster.SegmentServer.
func (s *server) Segment(ctx context.Context, number uint64) ([]byte, error) {
	if err := s.gone(); err != nil {
		return nil, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return s.state.segments.Segment(ctx, number)
}

// Segment implements cluster.SegmentServer. In a drill, the bytes may be wrong.
func (s served) Segment(ctx context.Context, number uint64) ([]byte, error) {
	packed, err := s.server.Segment(ctx, number)
	if err == nil {
		s.server.state.faults.SpoilSegment(packed)
	}
	return packed, err
}
