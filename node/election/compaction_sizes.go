package election

import (
	"io"

	"github.com/hashicorp/raft"
)

const (
	// stateShare keeps a large state from being written after every few entries: a snapshot is not due until the
	// entries since the newest one have 1/stateShare of its size.
	stateShare = 8
	// urgentShare is the ratio between the size at which the log is urgent and the size at which it is overdue.
	urgentShare = 2
	// usualGrowth is the initial value of sizes.growth, which fits orders of a few seats. It is measured again at
	// each snapshot that covers at least growthSample bytes of new entries, and is at most maxGrowth.
	usualGrowth  = 5
	growthSample = 1 << 20
	maxGrowth    = 16
)

// sizes is what the compaction knows about the newest snapshot and the entries since.
//
// The bytes of an entry count in applied at first. When Raft captures the state for a snapshot, they move to
// captured. If the snapshot is written they are dropped, and otherwise they move back.
type sizes struct {
	newestIndex uint64 // the last index in the newest snapshot
	newestBytes uint64 // the size of the newest snapshot
	applied     uint64 // bytes of the applied entries that no snapshot covers
	captured    uint64 // bytes of the entries that only the snapshot in progress covers
	attempted   uint64 // the most bytes that an attempt at a snapshot has written since the newest one
	growth      uint64 // how many bytes a byte of entries adds to a snapshot
	hasFailed   bool   // a scheduled snapshot has failed since the newest one
}

// setNewest records snapshot as the newest one. It does nothing if snapshot is nil.
func (s *sizes) setNewest(snapshot *raft.SnapshotMeta) {
	if snapshot != nil {
		s.newestIndex = snapshot.Index
		s.newestBytes = uint64(snapshot.Size)
		s.attempted = 0
		s.hasFailed = false
	}
}

// SnapshotDue returns how many bytes of entries make a snapshot due if the newest snapshot has state bytes. The
// threshold limits both the replay after a restart and the share of time that is spent on snapshots.
func (s *Settings) SnapshotDue(state uint64) uint64 { return max(s.SnapshotBytes, state/stateShare) }

// isDue reports whether enough bytes were applied for a snapshot.
func (s sizes) isDue(settings *Settings) bool {
	return settings.SnapshotBytes > 0 && s.applied >= settings.SnapshotDue(s.newestBytes)
}

// isOverdue reports whether the log is so large that the next snapshot cannot wait for the end of the pause that
// follows each snapshot; see pauseFactor.
func (s sizes) isOverdue(settings *Settings) bool { return s.applied >= s.overdueBytes(settings) }

// isUrgent reports whether the log is too large to wait for this node's turn. With a large state, that is when the
// log is as large as the newest snapshot.
func (s sizes) isUrgent(settings *Settings) bool {
	return settings.SnapshotBytes > 0 && s.applied >= urgentShare*s.overdueBytes(settings)
}

// overdueBytes returns the size at which a snapshot is overdue. That is between stateShare/urgentShare (large state)
// and stateShare (small state) times the size at which it is due.
func (s sizes) overdueBytes(settings *Settings) uint64 {
	return max(stateShare*settings.SnapshotBytes, s.newestBytes/urgentShare)
}

// NextSnapshotBytes estimates the size of a snapshot of the current state, from the newest one and the entries since.
func (m *Member) NextSnapshotBytes() uint64 {
	if m == nil {
		return 0
	}

	s := m.compaction.currentSizes()
	return max(s.newestBytes+s.growth*(s.captured+s.applied), s.attempted)
}

// currentSizes returns a copy of the sizes.
func (c *compaction) currentSizes() sizes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sizes
}

// noteApplied records that entries are being applied, and wakes run if a snapshot is due.
func (c *compaction) noteApplied(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, entry := range entries {
		c.sizes.applied += uint64(len(entry.Data))
	}
	if c.sizes.isDue(&c.config.Settings) {
		c.wake.Set()
	}
}

// noteCaptured records that the state was captured for a snapshot. Raft takes only one snapshot at a time.
func (c *compaction) noteCaptured() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes.captured = c.sizes.applied
	c.sizes.applied = 0
}

// noteAttempted records that the snapshot in progress has reached a size of bytes.
func (c *compaction) noteAttempted(bytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes.attempted = max(c.sizes.attempted, bytes)
}

// noteFailed records that a scheduled snapshot has failed.
func (c *compaction) noteFailed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes.hasFailed = true
}

// notePersisted records that the captured state was written, and measures how much the snapshot has grown.
func (c *compaction) notePersisted() {
	newest, _ := newestSnapshot(c.snapshots) // after an error, the previous figures remain

	c.mu.Lock()
	defer c.mu.Unlock()

	before, entries := c.sizes.newestBytes, c.sizes.captured
	c.sizes.captured = 0
	c.sizes.setNewest(newest)
	if entries >= growthSample {
		added := max(before, c.sizes.newestBytes) - before
		c.sizes.growth = min(1+added/entries, maxGrowth)
	}
}

// noteReleased records the end of a snapshot. Unless it was persisted, its entries count towards the next one.
func (c *compaction) noteReleased() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes.applied += c.sizes.captured
	c.sizes.captured = 0
}

// noteRestored records that a snapshot from the leader has replaced the state.
func (c *compaction) noteRestored() {
	newest, _ := newestSnapshot(c.snapshots) // after an error, the previous figures remain

	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes.applied = 0
	c.sizes.setNewest(newest)
	c.retention.keepFrom = 0
}

// meteredMachine is a state machine that reports to a compaction. It implements raft.BatchingFSM.
type meteredMachine struct {
	raft.FSM
	of *compaction
}

func (m meteredMachine) ApplyBatch(entries []*raft.Log) []any {
	m.of.noteApplied(entries)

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

func (m meteredMachine) Snapshot() (raft.FSMSnapshot, error) {
	taken, err := m.FSM.Snapshot()
	if err != nil {
		return nil, err
	}

	m.of.noteCaptured()
	return &meteredSnapshot{FSMSnapshot: taken, of: m.of}, nil
}

func (m meteredMachine) Restore(snapshot io.ReadCloser) error {
	if err := m.FSM.Restore(snapshot); err != nil {
		return err
	}

	m.of.noteRestored()
	return nil
}

// meteredSnapshot is a snapshot in progress that reports to a compaction.
type meteredSnapshot struct {
	raft.FSMSnapshot
	of *compaction
}

// Persist writes the snapshot. Raft compacts the log right afterwards, so Persist also decides how much of it to keep.
func (s *meteredSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.FSMSnapshot.Persist(&meteredSink{SnapshotSink: sink, of: s.of}); err != nil {
		return err
	}

	s.of.notePersisted()
	s.of.setKeepFrom()
	return s.of.setTrailingLogs()
}

func (s *meteredSnapshot) Release() {
	s.of.noteReleased()
	s.FSMSnapshot.Release()
}

// meteredSink counts the bytes of a snapshot. Even one that fails for lack of space gives a lower bound for the size
// of the next.
type meteredSink struct {
	raft.SnapshotSink
	of    *compaction
	bytes uint64
}

func (s *meteredSink) Write(data []byte) (int, error) {
	s.bytes += uint64(len(data))
	s.of.noteAttempted(s.bytes)
	return s.SnapshotSink.Write(data)
}
