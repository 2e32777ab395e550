package election

import (
	"errors"

	"dems/quorum"

	"github.com/hashicorp/raft"
)

// After a snapshot, the log normally keeps the last TrailingLogs entries, or as many of them as fit into
// TrailingBytes. There are three exceptions:
//
//   - Compact keeps no entries.
//   - A follower that is restoring a snapshot needs more, even during Compact; see fix_slow_restore.go.
//   - A sole voter keeps all entries since its previous snapshot; see setKeepFrom.

// retention holds the first and the last of these exceptions.
type retention struct {
	keepsNothing bool   // Compact is in progress
	keepFrom     uint64 // no compaction deletes entries from this index on; 0 if there is no such limit
}

// currentRetention returns a copy of the retention.
func (c *compaction) currentRetention() retention {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.retention
}

// Compact takes a snapshot immediately, and deletes all entries that it covers. A node that starts empty then
// receives the snapshot instead of those entries. If TrailingBytes is 0, the last TrailingLogs entries stay.
func (m *Member) Compact() error {
	m.compaction.setKeepsNothing(true)
	defer m.compaction.setKeepsNothing(false)
	return m.raft.Snapshot().Error()
}

// Snapshot takes a snapshot immediately, and keeps as much of the log as usual. Raft can't take one until it has applied an
// entry since its start. The newest snapshot then has the current state, so that is no error.
func (m *Member) Snapshot() error {
	if err := m.raft.Snapshot().Error(); !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	return nil
}

// ClearLogCache must be called after entries were removed from the log without Raft. A leader would otherwise still send
// them to a follower.
func (m *Member) ClearLogCache() {
	// Any deletion clears the whole cache, and soleVoterLog keeps an empty range from the disk.
	_ = m.cache.DeleteRange(1, 0) // always nil
}

func (c *compaction) setKeepsNothing(keepsNothing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retention.keepsNothing = keepsNothing
}

// setTrailingLogs sets how many entries Raft keeps when it compacts the log after the snapshot in progress.
func (c *compaction) setTrailingLogs() error {
	if c.raft.get() == nil || c.config.TrailingBytes == 0 {
		return nil
	}

	last, err := c.log.LastIndex()
	if err != nil {
		return err
	}

	trailing := c.fitting(last, c.config.TrailingLogs, c.config.TrailingBytes)
	if c.currentRetention().keepsNothing {
		trailing = 0
	}
	if needed, found := c.restoring.firstNeeded(); found && needed <= last {
		// Raft counts from the end of the log, which may have grown by another batch when it compacts.
		wanted := last - needed + 1 + maxAppendEntries
		limit := heldShare * max(c.config.TrailingBytes, c.currentSizes().newestBytes)
		trailing = max(trailing, c.fitting(last, wanted, limit))
	}

	return c.raft.reload(func(settings *raft.ReloadableConfig) { settings.TrailingLogs = trailing })
}

// fitting counts backwards from the index last, and returns how many entries fit into bytes. It returns limit if
// that many fit, or if the whole log does.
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

// setKeepFrom makes a sole voter keep all entries after its previous snapshot, or its whole log if it has only one
// snapshot. No peer could replace that node's newest snapshot if it were damaged, so recovery has to start from the
// previous one. If the disk is nearly full, freeing space matters more.
func (c *compaction) setKeepFrom() {
	running := c.raft.get()
	isAlone := running != nil && len(quorum.VotersOf(Members(running.GetConfiguration().Configuration()))) == 1
	isDiskLow := c.config.isDiskLow()
	store, keepsOlder := c.snapshots.(olderSnapshots)

	keepFrom := uint64(0)
	if keepsOlder && isAlone && !isDiskLow && !c.currentRetention().keepsNothing {
		keepFrom = store.OlderIndex() + 1
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.retention.keepFrom = keepFrom
}

// olderSnapshots is a snapshot store that keeps the snapshot before the newest.
type olderSnapshots interface {
	// OlderIndex returns the index of that snapshot, or 0 if there is none.
	OlderIndex() uint64
}

// soleVoterLog is a log that enforces retention.keepFrom. TrailingLogs cannot protect a fixed index, because Raft
// counts it from the end of the log, which moves.
type soleVoterLog struct {
	raft.LogStore
	of *compaction
}

func (l soleVoterLog) DeleteRange(first, last uint64) error {
	// Raft also deletes entries that conflict with the leader's. Those come after the snapshot, and must go.
	isCompaction := last <= l.of.currentSizes().newestIndex
	if keepFrom := l.of.currentRetention().keepFrom; keepFrom > 0 && isCompaction {
		last = min(last, keepFrom-1)
	}
	if last < first {
		return nil
	}
	return l.LogStore.DeleteRange(first, last)
}
