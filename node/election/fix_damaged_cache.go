package election

import (
	"log/slog"
	"sync"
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
// If the bit is in the entry's term, type or time instead, the followers notice nothing, and store another entry than the
// leader has.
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

	mu      sync.Mutex
	headers [logCacheEntries]entryHeader // of the cached entries, by their index modulo the length
}

// entryHeader is a second copy of the fields of an entry that the checksums in its data don't cover.
type entryHeader struct {
	index, term uint64
	kind        raft.LogType
	appended    int64 // in Unix milliseconds, like the checksum on the disk
	length      int
}

func entryHeaderOf(entry *raft.Log) entryHeader {
	return entryHeader{
		index: entry.Index, term: entry.Term, kind: entry.Type, appended: entry.AppendedAt.UnixMilli(), length: len(entry.Data),
	}
}

func newCheckedCache(disk raft.LogStore, logger *slog.Logger) (*checkedCache, error) {
	cache, err := raft.NewLogCache(logCacheEntries, disk)
	return &checkedCache{LogCache: cache, disk: disk, logger: logger}, err
}

func (c *checkedCache) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

func (c *checkedCache) StoreLogs(entries []*raft.Log) error {
	c.mu.Lock()
	for _, entry := range entries {
		c.headers[entry.Index%logCacheEntries] = entryHeaderOf(entry)
	}
	c.mu.Unlock()
	return c.LogCache.StoreLogs(entries)
}

func (c *checkedCache) GetLog(index uint64, entry *raft.Log) error {
	c.mu.Lock()
	header := c.headers[index%logCacheEntries]
	c.mu.Unlock()
	if header.index != index { // the entry is not cached, or is about to be displaced
		return c.readFromDisk(index, entry)
	}

	if err := c.LogCache.GetLog(index, entry); err != nil {
		return err
	}
	hasChecksum := entry.Type == raft.LogCommand && len(entry.Data) > 0
	isDamaged := entryHeaderOf(entry) != header || hasChecksum && cluster.CheckEntry(entry.Data) != nil
	if isDamaged && c.reported.Swap(index) != index {
		c.logger.Error("an entry was damaged in this node's memory, and is read from the disk instead; test the "+
			"server's memory if this recurs", "index", index)
	}

	// A configuration has a checksum only on the disk. The followers would not notice its damage.
	if isDamaged || entry.Type == raft.LogConfiguration {
		return c.readFromDisk(index, entry)
	}
	return nil
}

func (c *checkedCache) readFromDisk(index uint64, entry *raft.Log) error {
	*entry = raft.Log{} // the decoder would otherwise write into the cached data, which other goroutines read
	return c.disk.GetLog(index, entry)
}
