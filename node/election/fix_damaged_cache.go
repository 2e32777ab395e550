package election

import (
	"log/slog"
	"sync/atomic"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// Correction: an entry that was damaged in the cache is read from the disk.
//
// Without it:
//  1. The leader stores an entry, and keeps it in its cache. Then one of its bits flips there.
//  2. The followers find a wrong checksum, and reject the entry.
//  3. The leader sends the same bytes again and again, and nothing after them is committed.
//
// Removal: package storage checks an entry before it is stored, and package state when it is applied. Neither sees an
// entry that is only being sent.
//
// Library: LogCache.GetLog, Raft.setNewLogs.
// Test: TestDamagedEntryIsReadFromDisk.

// checkedCache is a cache of the last entries that returns no damaged data.
type checkedCache struct {
	*raft.LogCache
	disk     raft.LogStore
	logger   *slog.Logger
	reported atomic.Uint64 // the index of the last damaged entry that was logged
}

func newCheckedCache(disk raft.LogStore, logger *slog.Logger) (*checkedCache, error) {
	cache, err := raft.NewLogCache(logCacheEntries, disk)
	return &checkedCache{LogCache: cache, disk: disk, logger: logger}, err
}

func (c *checkedCache) GetLog(index uint64, entry *raft.Log) error {
	if err := c.LogCache.GetLog(index, entry); err != nil {
		return err
	}

	switch {
	case len(entry.Data) == 0: // a no-op or a barrier
		return nil
	case entry.Type != raft.LogCommand:
		// A configuration has a checksum only on the disk. The followers would not notice its damage.
	case cluster.CheckEntry(entry.Data) == nil:
		return nil
	case c.reported.Swap(index) != index:
		c.logger.Error("an entry was damaged in this node's memory, and is read from the disk instead; test the "+
			"server's memory if this recurs", "index", index)
	}

	*entry = raft.Log{} // the decoder would otherwise write into the cached data, which other goroutines read
	return c.disk.GetLog(index, entry)
}
