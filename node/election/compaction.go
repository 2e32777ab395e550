package election

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// Raft counts entries, and an entry has between some bytes and half a megabyte. This file bounds the
// log by bytes, too.

const (
	// stateShare is which part of the last snapshot's size the log has to reach for the next one. So a
	// large state is not written for every few entries.
	stateShare = 8
	// The pause after a snapshot is snapshotRest times its duration, unless the log gets overdue
	// meanwhile. So snapshots leave most of the processor to a burst of requests.
	snapshotRest = 10
	// A node stops waiting for its turn when the log is as large as the state. It is overdue when it has
	// one part in urgentShare of that.
	urgentShare = 2
	// For a follower that was sent a snapshot, the log keeps heldShare times the bytes of the state, or
	// of TrailingBytes if that is more. Restoring takes longer the larger the state is.
	heldShare = 16
	// usualGrowth is how many bytes a byte of entries adds to a snapshot if they are orders of a few seats. It holds
	// until the node has measured that over growthSample bytes of entries. The result counts up to maxGrowth.
	usualGrowth  = 5
	growthSample = 1 << 20
	maxGrowth    = 16
	// heldTimeout is how long the log is kept for such a follower after the last message to it.
	heldTimeout = 10 * time.Second
)

// compaction takes a snapshot when enough entries or bytes were applied and it is this node's turn. It tells
// Raft how many entries to keep behind each snapshot.
type compaction struct {
	config    *Config
	log       raft.LogStore
	snapshots raft.SnapshotStore
	reloader  reloader
	raft      atomic.Pointer[raft.Raft] // nil until Raft has started
	grown     wait.Signal               // is set while a snapshot is due
	applied   atomic.Uint64             // bytes of the entries that no snapshot covers
	pending   atomic.Uint64             // bytes of the entries that only an unfinished snapshot covers
	attempted atomic.Uint64             // the most bytes that a snapshot has reached since the newest
	state     atomic.Uint64             // bytes of the newest snapshot
	covered   atomic.Uint64             // index of the newest snapshot
	growth    atomic.Uint64             // see usualGrowth
	damaged   atomic.Pointer[string]    // the last snapshot that could not be read
	cuts      atomic.Bool               // the log keeps no entry behind the present snapshot
	kept      atomic.Uint64             // the first index that no compaction deletes; 0: Raft decides

	mu        sync.Mutex
	followers map[raft.ServerID]restoring
}

// restoring is a follower that was sent a snapshot and has not caught up since.
type restoring struct {
	index uint64    // it needs the entries from here on
	until time.Time // zero while the snapshot is on its way
}

func newCompaction(config *Config, log raft.LogStore, snapshots raft.SnapshotStore) *compaction {
	c := &compaction{
		config: config, log: log, snapshots: snapshots, grown: wait.NewSignal(),
		followers: make(map[raft.ServerID]restoring),
	}
	c.growth.Store(usualGrowth)
	c.noteState()
	return c
}

// noteState notes the size and the index of the newest snapshot.
func (c *compaction) noteState() {
	if all, err := c.snapshots.List(); err == nil && len(all) > 0 {
		c.state.Store(uint64(all[0].Size))
		c.covered.Store(all[0].Index)
		c.attempted.Store(0)
	}
}

// noteTaken notes a snapshot that this node has taken, and how much its entries have added.
func (c *compaction) noteTaken() {
	before, entries := c.state.Load(), c.pending.Swap(0)
	c.noteState()

	if entries >= growthSample {
		added := max(before, c.state.Load()) - before
		c.growth.Store(min(1+added/entries, maxGrowth))
	}
}

// SnapshotDue returns how many bytes of entries make a snapshot due after one of some bytes.
func (s *Settings) SnapshotDue(state uint64) uint64 { return max(s.SnapshotBytes, state/stateShare) }

func (c *compaction) isDue() bool {
	return c.config.SnapshotBytes > 0 && c.applied.Load() >= c.config.SnapshotDue(c.state.Load())
}

// isOverdue reports whether the log is too long for a rest.
func (c *compaction) isOverdue() bool { return c.applied.Load() >= c.overdueBytes() }

// isUrgent reports whether the log is too long to wait for a turn.
func (c *compaction) isUrgent() bool {
	return c.config.SnapshotBytes > 0 && c.applied.Load() >= urgentShare*c.overdueBytes()
}

func (c *compaction) overdueBytes() uint64 {
	return max(stateShare*c.config.SnapshotBytes, c.state.Load()/urgentShare)
}

// hasManyEntries reports whether a snapshot is due by the number of entries.
func (c *compaction) hasManyEntries() bool {
	last, covered := c.raft.Load().LastIndex(), c.covered.Load()
	return last > covered && last-covered >= c.config.SnapshotThreshold
}

// mayFreeSpace reports whether a snapshot could end a shortage of disk: the state may be smaller than estimated, or have
// shrunk. Too few entries arrive during a shortage to make one due.
func (c *compaction) mayFreeSpace() bool {
	return c.applied.Load() > 0 && c.config.IsDiskLow != nil && c.config.IsDiskLow()
}

// run takes the snapshots, until the node stops.
func (c *compaction) run() {
	var rested time.Time
	for c.awaitDue(rested) && c.awaitTurn() {
		isNeeded := c.isDue() || c.hasManyEntries() || c.isDamaged() || c.mayFreeSpace()
		if !isNeeded { // the leader has sent a snapshot meanwhile
			continue
		}

		start := time.Now()
		if err := c.raft.Load().Snapshot().Error(); err != nil { // Raft has logged it
			wait.For(c.config.Work, c.config.SnapshotInterval)
			continue
		}

		rested = time.Now().Add(snapshotRest * time.Since(start))
	}
}

// awaitDue waits until a snapshot is due. It looks at the entries once in a SnapshotInterval, and at the
// bytes when the rest is over or the log is overdue. It reports whether the node still runs.
func (c *compaction) awaitDue(rested time.Time) bool {
	look := time.Now().Add(c.config.SnapshotInterval)
	for c.config.Work.Err() == nil {
		if c.isDamaged() {
			return true
		}

		rest := time.Until(rested)
		if c.isDue() && (rest <= 0 || c.isOverdue()) {
			return true
		}

		if time.Until(look) <= 0 {
			if c.hasManyEntries() {
				return true
			}
			if rest <= 0 && c.mayFreeSpace() {
				return true
			}
			look = time.Now().Add(c.config.SnapshotInterval)
		}

		pause := time.Until(look)
		if rest > 0 {
			pause = min(pause, rest)
		}
		c.grown.Wait(c.config.Work, pause)
	}
	return false
}

// awaitTurn waits until this node's next turn begins, or the log is urgent. It reports whether the node
// still runs.
func (c *compaction) awaitTurn() bool {
	members := Members(c.raft.Load().GetConfiguration().Configuration())
	length := turnLength(c.state.Load(), c.config.SnapshotInterval)

	// The sum is on the monotonic clock, so a clock that is set meanwhile cannot prolong the wait.
	now := time.Now()
	turn := now.Add(untilTurn(now, length, c.config.Node.Node, members))

	for time.Until(turn) > 0 && !c.isUrgent() {
		if !c.grown.Wait(c.config.Work, time.Until(turn)) {
			return false
		}
	}
	return true
}

// Compact takes a snapshot, and keeps no entry behind it. So a node that begins empty gets the snapshot.
func (m *Member) Compact() error {
	m.compaction.cuts.Store(true)
	defer m.compaction.cuts.Store(false)
	return m.raft.Snapshot().Error()
}

// reachBack has the log of a sole voter continue the snapshot before the newest, or begin at 1 if there is none. No
// peer could replace a damaged snapshot of that node. On a disk that is nearly full, the room matters more.
func (c *compaction) reachBack() {
	running := c.raft.Load()
	isAlone := running != nil && len(quorum.VotersOf(Members(running.GetConfiguration().Configuration()))) == 1
	isDiskLow := c.config.IsDiskLow != nil && c.config.IsDiskLow()

	kept := uint64(0)
	if store, keepsOlder := c.snapshots.(olderSnapshots); keepsOlder && isAlone && !isDiskLow && !c.cuts.Load() {
		kept = store.OlderIndex() + 1
	}
	c.kept.Store(kept)
}

// olderSnapshots is a snapshot store that keeps the snapshot before the newest.
type olderSnapshots interface {
	OlderIndex() uint64
}

// reachingLog spares the entries of reachBack. TrailingLogs cannot do that, because it counts from an end that moves.
type reachingLog struct {
	raft.LogStore
	of *compaction
}

func (l reachingLog) DeleteRange(first, last uint64) error {
	isCompaction := last <= l.of.covered.Load()
	if kept := l.of.kept.Load(); kept > 0 && isCompaction {
		last = min(last, kept-1)
	}
	if last < first {
		return nil
	}
	return l.LogStore.DeleteRange(first, last)
}

// limitLog sets how many entries Raft keeps when it compacts the log after a snapshot.
func (c *compaction) limitLog() error {
	running := c.raft.Load()
	if running == nil || c.config.TrailingBytes == 0 {
		return nil
	}

	last, err := c.log.LastIndex()
	if err != nil {
		return err
	}

	trailing := c.fitting(last, c.config.TrailingLogs, c.config.TrailingBytes)
	if c.cuts.Load() {
		trailing = 0
	}
	if needed, found := c.needed(); found && needed <= last {
		// Raft counts from the end of the log, which may have grown by then.
		wanted := last - needed + 1 + maxAppendEntries
		limit := heldShare * max(c.config.TrailingBytes, c.state.Load())
		trailing = max(trailing, c.fitting(last, wanted, limit))
	}

	return c.reloader.reload(running, func(settings *raft.ReloadableConfig) { settings.TrailingLogs = trailing })
}

// fitting returns how many of the last entries of the log fit into some bytes, at most limit.
func (c *compaction) fitting(last, limit, bytes uint64) uint64 {
	for count := uint64(0); count < min(limit, last); count++ {
		var entry raft.Log
		if c.log.GetLog(last-count, &entry) != nil { // the log begins here
			break
		}
		if uint64(len(entry.Data)) > bytes {
			return count
		}
		bytes -= uint64(len(entry.Data))
	}
	return limit
}

// needed returns the first entry that a restoring follower needs.
func (c *compaction) needed() (index uint64, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for id, follower := range c.followers {
		switch {
		case !follower.until.IsZero() && time.Now().After(follower.until):
			delete(c.followers, id)
		case !found || follower.index < index:
			index, found = follower.index, true
		}
	}
	return index, found
}

// sendSnapshot keeps the entries after a snapshot while send runs, and afterwards if it succeeds.
// Otherwise a follower that restores slowly would need the next snapshot, again and again.
func (c *compaction) sendSnapshot(id raft.ServerID, index uint64, send func() error) error {
	c.mu.Lock()
	c.followers[id] = restoring{index: index}
	c.mu.Unlock()

	err := send()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.followers[id] = restoring{index: index, until: time.Now().Add(heldTimeout)}
	if err != nil {
		delete(c.followers, id)
	}
	return err
}

// noteEntries follows the progress of a restoring follower by the entries that it is sent.
func (c *compaction) noteEntries(id raft.ServerID, request *raft.AppendEntriesRequest) {
	if request.PrevLogEntry == 0 { // a heartbeat
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	_, found := c.followers[id]
	switch {
	case !found:
	case request.PrevLogEntry >= request.LeaderCommitIndex:
		delete(c.followers, id)
	default:
		c.followers[id] = restoring{index: request.PrevLogEntry, until: time.Now().Add(heldTimeout)}
	}
}

// meteredMachine counts the bytes that a state machine applies. It implements raft.BatchingFSM.
type meteredMachine struct {
	raft.FSM
	of *compaction
}

func (m meteredMachine) ApplyBatch(entries []*raft.Log) []any {
	for _, entry := range entries {
		m.of.applied.Add(uint64(len(entry.Data)))
	}
	if m.of.isDue() {
		m.of.grown.Set()
	}

	if batching, ok := m.FSM.(raft.BatchingFSM); ok {
		return batching.ApplyBatch(entries)
	}

	responses := make([]any, len(entries))
	for i, entry := range entries {
		if entry.Type == raft.LogCommand {
			responses[i] = m.Apply(entry)
		}
	}
	return responses
}

// Snapshot begins to count anew. If the snapshot fails, its bytes count again.
func (m meteredMachine) Snapshot() (raft.FSMSnapshot, error) {
	taken, err := m.FSM.Snapshot()
	if err != nil {
		return nil, err
	}
	m.of.pending.Store(m.of.applied.Swap(0))
	return &meteredSnapshot{FSMSnapshot: taken, of: m.of}, nil
}

func (m meteredMachine) Restore(snapshot io.ReadCloser) error {
	if err := m.FSM.Restore(snapshot); err != nil {
		return err
	}

	m.of.applied.Store(0)
	m.of.kept.Store(0)
	m.of.noteState()
	return nil
}

type meteredSnapshot struct {
	raft.FSMSnapshot
	of *compaction
}

// Persist is the last call before Raft compacts the log.
func (s *meteredSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.FSMSnapshot.Persist(&meteredSink{SnapshotSink: sink, of: s.of}); err != nil {
		return err
	}

	s.of.noteTaken()
	s.of.reachBack()
	return s.of.limitLog()
}

func (s *meteredSnapshot) Release() {
	s.of.applied.Add(s.of.pending.Swap(0))
	s.FSMSnapshot.Release()
}

// meteredSink notes how far a snapshot gets. One that finds no room shows how large the state is at least.
type meteredSink struct {
	raft.SnapshotSink
	of    *compaction
	bytes uint64
}

func (s *meteredSink) Write(data []byte) (int, error) {
	s.bytes += uint64(len(data))
	s.of.attempted.Store(max(s.bytes, s.of.attempted.Load()))
	return s.SnapshotSink.Write(data)
}

// NextSnapshotBytes estimates the size of a snapshot of the present state, from the newest one and the entries since.
func (m *Member) NextSnapshotBytes() uint64 {
	if m == nil {
		return 0
	}

	c := m.compaction
	entries := c.pending.Load() + c.applied.Load()
	return max(c.state.Load()+c.growth.Load()*entries, c.attempted.Load())
}
