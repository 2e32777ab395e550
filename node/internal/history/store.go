package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/internal/stored/segment"
	"dems/internal/wait"
)

// unwrittenBytes is how many bytes of sealed segments may be waiting to be written. Beyond that, AwaitRoom blocks the
// state machine.
const unwrittenBytes = 16 << 20

// freshSegments is how many segments stay in memory after they are written, because the renderer of the city logs is
// about to read them.
const freshSegments = 4

var errStopped = errors.New("the history is closed")

// Peers are the other nodes.
type Peers interface {
	Peers() (ids []cluster.NodeID, changed <-chan struct{})
	Peer(id cluster.NodeID) cluster.Replica // nil if id is not a peer
}

// Config connects a store with its node.
type Config struct {
	DataDir string
	Peers   Peers // the nodes that may have segments
	Logger  *slog.Logger
	// Ready reports whether the node has caught up. Until then, fetchMissing and sweep wait: an old state may list
	// segments that were trimmed long ago, and catching up with the Raft log is more urgent.
	Ready func() bool
	// Confirmed returns the history of the node's current state, or an error unless a majority of the voters confirms
	// that state.
	Confirmed func(ctx context.Context) (cluster.History, error)
	// Rendered reports whether the city logs contain all facts up to the log index index.
	Rendered func(index uint64) bool
}

// View is the history at one moment. It never changes.
type View struct {
	cluster.History
	// Trimmed lists the segments that have been trimmed from the state, but whose files have not been deleted yet. They
	// precede those in Sealed.
	Trimmed []cluster.Segment
}

// Store stores the sealed segments of one node. A segment is "kept" as long as the state lists it, which is until it is
// trimmed. Its methods are safe for concurrent use.
type Store struct {
	config     Config
	writing    chan struct{} // a lock that is held while a segment file is written, and by Restored
	done       chan struct{} // closed when Run has ended
	sealed     wait.Signal   // wakes Run, which writes the unwritten segments
	lacking    wait.Signal   // wakes fetchMissing
	dropped    wait.Signal   // wakes sweep
	recheckDue wait.Signal   // wakes scrub
	changed    wait.Signal   // see Changed

	packer segment.Packer // guarded by writing

	source   atomic.Pointer[cluster.NodeID] // the peer that last supplied a segment
	repaired atomic.Uint64                  // segments that were fetched and stored
	size     atomic.Int64                   // see Size

	mu           sync.Mutex
	view         View
	unwritten    []cluster.SealedSegment // sealed but not on disk yet, oldest first
	fresh        []cluster.SealedSegment // the most recently written; see freshSegments
	written      chan struct{}           // closed and replaced whenever unwritten gets shorter
	missing      map[uint64]bool         // numbers of kept segments without an intact file; true if no peer has one either
	leaving      []cluster.NodeID        // the argument of the last call of Recheck
	unread       []cluster.Segment       // the rest of the scrub's current pass; shares memory with a View
	isRechecking bool                    // Recheck has started that pass, so it runs fast
}

// Open returns the store for config.DataDir. state is the history in the node's current state. Open lists the files,
// but reads none of them.
func Open(config Config, state cluster.History) (*Store, error) {
	s := &Store{
		config: config, writing: make(chan struct{}, 1), done: make(chan struct{}), written: make(chan struct{}),
		sealed: wait.NewSignal(), lacking: wait.NewSignal(), dropped: wait.NewSignal(), changed: wait.NewSignal(),
		recheckDue: wait.NewSignal(),
	}
	return s, s.Restored(state)
}

// Restored is called when a Raft snapshot replaces the node's state, with the history of that snapshot. It works out
// anew which segments are missing. It must be called by the goroutine that calls Follow.
func (s *Store) Restored(state cluster.History) error {
	// A segment that was written between listFiles and the look at unwritten would appear in neither.
	s.writing <- struct{}{}
	defer func() { <-s.writing }()

	names, err := listFiles(s.config.DataDir)
	if err != nil {
		return fmt.Errorf("history: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	known := s.missing
	s.view, s.missing = View{History: state}, make(map[uint64]bool)
	for _, kept := range state.Sealed {
		_, isDamaged := known[kept.Number]
		if (isDamaged || !names[Name(kept)]) && s.unwrittenLocked(kept) == nil {
			s.missing[kept.Number] = false
		}
	}

	s.lacking.Set()
	s.dropped.Set()
	s.changed.Set()
	return nil
}

// Follow is called after each applied entry, with the resulting history and the segments that the entry has sealed. It
// never blocks.
func (s *Store) Follow(state cluster.History, sealed []cluster.SealedSegment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(sealed) > 0 {
		s.unwritten = append(s.unwritten, sealed...)
		s.sealed.Set()
	}
	isTrimmed := state.FirstKept() != s.view.FirstKept() || !slices.Equal(state.Level1, s.view.Level1)
	if isTrimmed && s.view.HasBegun() {
		s.trimLocked(state.FirstKept())
	}

	if state.Version != s.view.Version {
		s.changed.Set()
	}
	s.view.History = state
}

// trimLocked moves the segments with numbers below firstKept to view.Trimmed, and wakes sweep.
func (s *Store) trimLocked(firstKept uint64) {
	before := slices.Clip(s.view.Sealed)

	// A trim can also drop the open segment, which the state machine then does not pass to Follow as sealed. The city
	// logs may still need its facts, so the store seals and writes it itself.
	if open := s.view.Open; open.Number < firstKept {
		open.Digest = cluster.DigestOf(s.view.Tail)
		before = append(before, open)
		s.unwritten = append(s.unwritten, cluster.SealedSegment{Segment: open, Facts: s.view.Tail})
		s.sealed.Set()
	}

	s.view.Trimmed = slices.Clip(s.view.Trimmed)
	for _, one := range before {
		if one.Number < firstKept {
			s.view.Trimmed = append(s.view.Trimmed, one)
			delete(s.missing, one.Number)
		}
	}
	s.dropped.Set()
}

// View returns the history as of the last call of Follow or Restored.
func (s *Store) View() View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// Changed returns a signal that is set whenever the view changes or a missing segment is back. Only one goroutine may
// wait for it.
func (s *Store) Changed() wait.Signal { return s.changed }

// AwaitRoom blocks while more than unwrittenBytes of sealed segments are waiting to be written.
func (s *Store) AwaitRoom() {
	// The only possible error is that the store has stopped, and then there is nothing to wait for.
	_ = s.await(context.Background(), func(unwritten []cluster.SealedSegment) bool {
		total := 0
		for _, one := range unwritten {
			total += len(one.Facts)
		}
		return total <= unwrittenBytes
	})
}

// Sync waits until all segments that this node has sealed, with numbers below before, are on disk. It does not wait for
// missing segments to be fetched.
func (s *Store) Sync(ctx context.Context, before uint64) error {
	return s.await(ctx, func(unwritten []cluster.SealedSegment) bool {
		return len(unwritten) == 0 || unwritten[0].Number >= before
	})
}

// await waits until holds returns true for the unwritten segments.
func (s *Store) await(ctx context.Context, holds func([]cluster.SealedSegment) bool) error {
	for {
		s.mu.Lock()
		isMet, written := holds(s.unwritten), s.written
		s.mu.Unlock()
		if isMet {
			return nil
		}

		select {
		case <-written:
		case <-s.done:
			return errStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Gaps lists the kept segments for which a node has no intact file. Both lists are in ascending order.
type Gaps struct {
	Missing []cluster.Segment // a peer may have them
	Lost    []cluster.Segment // every peer has answered that it lacks them, too
}

// Gaps returns what the node lacks.
func (s *Store) Gaps() (gaps Gaps) {
	s.mu.Lock()
	view, missing := s.view, maps.Clone(s.missing)
	s.mu.Unlock()

	for _, number := range slices.Sorted(maps.Keys(missing)) {
		described, _ := view.Segment(number)
		if missing[number] {
			gaps.Lost = append(gaps.Lost, described)
		} else {
			gaps.Missing = append(gaps.Missing, described)
		}
	}
	return gaps
}

// Lacking returns the numbers of all segments that the node lacks, in order.
func (s *Store) Lacking() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.missing))
}

// Size returns the total size in bytes of the files of kept segments, as the scrub last measured it.
func (s *Store) Size() int64 { return s.size.Load() }

// Repaired returns how many segments the store has fetched from peers.
func (s *Store) Repaired() uint64 { return s.repaired.Load() }

// Run writes, fetches, verifies and deletes files until ctx ends. It returns early if a sealed segment cannot be
// written, and the node must then stop. Segments that are still unwritten at the end are sealed again when the next
// start replays the Raft log.
func (s *Store) Run(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	defer close(s.done)

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	background.Go(func() { s.fetchMissing(ctx) })
	background.Go(func() { s.scrub(ctx) })
	background.Go(func() { s.sweep(ctx) })

	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.sealed:
		}
		if err := s.writeOldest(); err != nil {
			return err
		}
	}
}

// writeOldest writes the oldest unwritten segment, if there is one.
func (s *Store) writeOldest() error {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()

	s.mu.Lock()
	waiting := s.unwritten
	s.mu.Unlock()
	if len(waiting) == 0 {
		return nil
	}

	if err := s.write(&waiting[0]); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.unwritten = slices.Clone(s.unwritten[1:]) // a copy, so that the written facts can be garbage-collected
	s.keepFreshLocked(waiting[0])
	close(s.written)
	s.written = make(chan struct{})
	s.sealed.Set()
	return nil
}

func (s *Store) write(sealed *cluster.SealedSegment) error {
	dir := s.config.DataDir

	// Replaying the Raft log seals segments again, so the file may exist already. The directory still needs a sync,
	// because a crash may have come between renaming the file and syncing the directory.
	if _, _, err := ReadFile(dir, sealed.Segment); err == nil {
		return durable.SyncFolder(filepath.Dir(Path(dir, sealed.Segment)))
	}
	return WriteFile(dir, sealed.Segment, s.packer.Pack(sealed.Facts))
}

// keepFreshLocked adds written to fresh, and evicts the oldest segment if necessary. It skips an oversized segment,
// such as the removal of a large event produces, to limit memory.
func (s *Store) keepFreshLocked(written cluster.SealedSegment) {
	if len(written.Facts) > 2*cluster.SegmentBytes {
		return
	}

	if len(s.fresh) == freshSegments {
		s.fresh = slices.Delete(s.fresh, 0, 1)
	}
	s.fresh = append(s.fresh, written)
}

// unwrittenLocked returns the facts of seg if it is waiting to be written, and nil otherwise.
func (s *Store) unwrittenLocked(seg cluster.Segment) []byte { return factsAmong(s.unwritten, seg) }

func factsAmong(segments []cluster.SealedSegment, seg cluster.Segment) []byte {
	for _, one := range segments {
		if one.Number == seg.Number && one.Digest == seg.Digest {
			return one.Facts
		}
	}
	return nil
}
