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
	"dems/internal/peer/replica"
	"dems/internal/stored/durable"
	"dems/internal/stored/segment"
	"dems/internal/wait"
)

// unwrittenBytes is how many bytes of sealed segments may wait for the disk. Beyond it the state
// machine waits.
const unwrittenBytes = 16 << 20

// freshSegments is how many segments stay in memory after they are written. The city logs need them next.
const freshSegments = 4

var errStopped = errors.New("the history is closed")

// Peers are the other nodes.
type Peers interface {
	Peers() (ids []cluster.NodeID, changed <-chan struct{})
	Server(id cluster.NodeID) replica.Server // nil if the node is no peer
}

// Config connects a store with its node.
type Config struct {
	DataDir string
	Peers   Peers // the nodes that may have segments
	Logger  *slog.Logger
	// Ready reports whether the node has caught up. Before that it fetches nothing: its state may name
	// segments that were trimmed long ago, and the log is more urgent.
	Ready func() bool
	// Confirmed returns the history of a present state that a majority of the voters shares.
	Confirmed func(ctx context.Context) (cluster.History, error)
	// Rendered reports whether the city logs have all facts up to a log index.
	Rendered func(index uint64) bool
}

// View is the history at one moment. It never changes.
type View struct {
	cluster.History
	// Trimmed are the segments before the sealed ones whose files have not been deleted yet.
	Trimmed []cluster.Segment
}

// Store keeps the sealed segments of one node. Its methods are safe for concurrent use.
type Store struct {
	config     Config
	writing    chan struct{} // full while a file is written or deleted
	done       chan struct{} // closed when Run has ended
	sealed     wait.Signal   // for write
	lacking    wait.Signal   // for fetchMissing
	dropped    wait.Signal   // for sweep
	recheckDue wait.Signal   // for scrub
	changed    wait.Signal   // for the reader of Changed

	packer segment.Packer // used while writing is full

	source   atomic.Pointer[cluster.NodeID] // the peer that has supplied a segment last
	repaired atomic.Uint64                  // segments that were fetched and stored
	size     atomic.Int64                   // of all files, when they were looked at last

	mu           sync.Mutex
	view         View
	unwritten    []cluster.SealedSegment // oldest first
	fresh        []cluster.SealedSegment // the last that were written
	written      chan struct{}           // closed and replaced whenever unwritten gets shorter
	missing      map[uint64]bool         // kept segments without an intact file; true if no peer has one either
	leaving      []cluster.NodeID        // of the last call of Recheck
	unread       []cluster.Segment       // in the scrub's present reading of all files; shared with a view
	isRechecking bool                    // Recheck waits for that reading
}

// Open returns the store of a data folder whose state has a history. It reads no segment.
func Open(config Config, state cluster.History) (*Store, error) {
	s := &Store{
		config: config, writing: make(chan struct{}, 1), done: make(chan struct{}), written: make(chan struct{}),
		sealed: wait.NewSignal(), lacking: wait.NewSignal(), dropped: wait.NewSignal(), changed: wait.NewSignal(),
		recheckDue: wait.NewSignal(),
	}
	return s, s.Restored(state)
}

// Restored says that a snapshot's state has replaced the state. It must be called by the goroutine
// that calls Follow.
func (s *Store) Restored(state cluster.History) error {
	s.writing <- struct{}{} // no segment moves from memory into a file meanwhile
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

// Follow takes the history after an entry, and the segments that the entry has sealed. It does not wait.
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

// trimLocked notes that the segments before a number have left the state.
func (s *Store) trimLocked(firstKept uint64) {
	before := slices.Clip(s.view.Sealed)

	// The state machine hands over no segment that it drops at once, but the city logs may still need it.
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

// View returns the history that the store has followed to.
func (s *Store) View() View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// Changed is set whenever the view has changed or a gap has closed. It is for one reader.
func (s *Store) Changed() wait.Signal { return s.changed }

// AwaitRoom waits while too many sealed segments are in memory only.
func (s *Store) AwaitRoom() {
	_ = s.await(context.Background(), func(unwritten []cluster.SealedSegment) bool { // after the end nobody needs them
		total := 0
		for _, one := range unwritten {
			total += len(one.Facts)
		}
		return total <= unwrittenBytes
	})
}

// Sync waits until the segments before a number are durable, as far as this node has sealed them.
func (s *Store) Sync(ctx context.Context, before uint64) error {
	return s.await(ctx, func(unwritten []cluster.SealedSegment) bool {
		return len(unwritten) == 0 || unwritten[0].Number >= before
	})
}

// await waits until a condition on the unwritten segments holds.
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

// Gaps are the kept segments of which a node has no intact file, each in order.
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

// Size returns the bytes of the files of kept segments, as they were some seconds ago.
func (s *Store) Size() int64 { return s.size.Load() }

// Repaired returns how many segments the store has fetched from peers.
func (s *Store) Repaired() uint64 { return s.repaired.Load() }

// Run keeps the files until ctx ends. It returns early if a sealed segment cannot be written; the node
// must stop then. Segments that are unwritten at the end are sealed again at the next start.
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
	s.unwritten = slices.Clone(s.unwritten[1:]) // frees the facts
	s.keepFreshLocked(waiting[0])
	close(s.written)
	s.written = make(chan struct{})
	s.sealed.Set()
	return nil
}

func (s *Store) write(sealed *cluster.SealedSegment) error {
	dir := s.config.DataDir

	// Raft's replay seals segments again. The crash may have come before the file's name was durable.
	if _, _, err := ReadFile(dir, sealed.Segment); err == nil {
		return durable.SyncFolder(filepath.Dir(Path(dir, sealed.Segment)))
	}
	return WriteFile(dir, sealed.Segment, s.packer.Pack(sealed.Facts))
}

// keepFreshLocked keeps a segment that was just written, unless a large removal has filled it.
func (s *Store) keepFreshLocked(written cluster.SealedSegment) {
	if len(written.Facts) > 2*cluster.SegmentBytes {
		return
	}

	if len(s.fresh) == freshSegments {
		s.fresh = slices.Delete(s.fresh, 0, 1)
	}
	s.fresh = append(s.fresh, written)
}

// unwrittenLocked returns the facts of a segment that waits for the disk, or nil.
func (s *Store) unwrittenLocked(seg cluster.Segment) []byte { return factsAmong(s.unwritten, seg) }

func factsAmong(segments []cluster.SealedSegment, seg cluster.Segment) []byte {
	for _, one := range segments {
		if one.Number == seg.Number && one.Digest == seg.Digest {
			return one.Facts
		}
	}
	return nil
}
