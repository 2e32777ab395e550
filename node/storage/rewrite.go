package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"

	"dems/internal/stored/durable"
	"dems/node/internal/resources"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// bbolt never overwrites the pages of deleted entries until it needs them again, and never shrinks its file. The only way
// to remove the bytes of an entry is to copy the other entries to a new file.

const (
	// copySuffix follows the path of raft.db in the path of its unfinished copy.
	copySuffix = ".tmp"
	// chunkBytes is how much of the log one transaction copies. Writes to the log wait for the disk behind each.
	chunkBytes = 1 << 20
	// entryOverhead is about how many bytes an entry takes in addition to its data.
	entryOverhead = 128
	// rewriteAttempts is how often RewriteLog begins again because entries were deleted while it was copying them.
	rewriteAttempts = 3
)

// RewriteSteps are the steps of RewriteLog, in order, after which it calls its failpoint. Writes to the log wait during
// the last three.
var RewriteSteps = []string{"rewrite-created", "rewrite-copied", "rewrite-verified", "rewrite-renamed", "rewrite-synced"}

var errLogRevised = errors.New("entries were deleted from the Raft log while it was being copied")

// RewriteLog removes all bytes of the entries up to index cut from the data directory. It replaces raft.db with a copy
// that has only the later entries, the term, the vote and the refusals. Both snapshots must be intact and cover cut, so
// that the node can still recover from either. Any older snapshot is deleted.
//
// The log stays usable meanwhile. After a crash at any point, raft.db has every write that has returned. An error leaves
// the previous file in use, and doesn't stop the node, except in the one case that install explains. failpoint, which may
// be nil, is called after each of RewriteSteps. Calls must not overlap.
func (f *Folder) RewriteLog(ctx context.Context, cut uint64, failpoint func(step string)) (err error) {
	if failpoint == nil {
		failpoint = func(string) {}
	}
	if f.Deletion.Check() {
		return errDeleted
	}
	if err := f.Snapshots.checkCover(cut); err != nil {
		return err
	}
	if err := f.Snapshots.prune(); err != nil {
		return err
	}

	for range rewriteAttempts {
		if err = f.Log.rewrite(ctx, cut, failpoint); !errors.Is(err, errLogRevised) {
			break
		}
	}
	return err
}

// checkCover returns an error unless there are two intact snapshots that include the entry at index.
func (s *Snapshots) checkCover(index uint64) error {
	known, _ := s.List() // never fails
	if len(known) < retainSnapshots || known[retainSnapshots-1].Index < index {
		return fmt.Errorf("fewer than %d Raft snapshots include entry %d", retainSnapshots, index)
	}

	for _, meta := range known {
		_, reader, err := s.Open(meta.ID) // verifies the checksum
		if err != nil {
			return fmt.Errorf("snapshot %s: %w", meta.ID, err)
		}
		_ = reader.Close() // only read
	}
	return nil
}

// logCopy is a new raft.db that is being filled.
type logCopy struct {
	log       *Log
	target    string // the path of raft.db, with symbolic links resolved
	bolt      *raftboltdb.BoltStore
	next      uint64 // the index of the next entry to copy
	revisions uint64 // logWrites.revisions before the first entry was read
}

// removeLogCopy deletes the unfinished copy of the raft.db at path, if there is one. It returns the path of the file that
// a copy would replace. If raft.db is a symbolic link to another disk, the log must stay on that disk.
func removeLogCopy(path string) (target string, err error) {
	if target, err = filepath.EvalSymlinks(path); err != nil {
		return "", err
	}
	if err := os.Remove(target + copySuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return target, nil
}

// rewrite makes one attempt at RewriteLog.
func (l *Log) rewrite(ctx context.Context, cut uint64, failpoint func(step string)) (err error) {
	c := &logCopy{log: l, next: cut + 1}
	if c.target, err = removeLogCopy(l.path); err != nil {
		return err
	}
	defer func() {
		_, removal := removeLogCopy(l.path)
		err = errors.Join(err, removal)
	}()

	if c.bolt, err = openBolt(c.path()); err != nil {
		return err
	}
	// After install, this closes the previous file, whose blocks the disk then frees. No write waits for that.
	defer func() { err = errors.Join(err, c.bolt.Close()) }()
	failpoint("rewrite-created")

	l.writes.mu.Lock()
	c.revisions = l.writes.revisions
	l.writes.mu.Unlock()

	// The second pass copies what has arrived during the slow steps, so that little is left to do under the lock.
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	if err := c.checkFile(); err != nil {
		return err
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	failpoint("rewrite-copied")

	l.writes.mu.Lock()
	defer l.writes.mu.Unlock()
	if err := c.finish(ctx); err != nil {
		return err
	}
	failpoint("rewrite-verified")
	if err := c.install(failpoint); err != nil {
		return err
	}
	l.forgetRaise(0, cut)
	return nil
}

func (c *logCopy) path() string { return c.target + copySuffix }

// catchUp copies the entries up to the one that is the last when it is called.
func (c *logCopy) catchUp(ctx context.Context) error {
	first, firstErr := c.log.file().FirstIndex()
	last, lastErr := c.log.file().LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return err
	}

	for c.next = max(c.next, first); c.next <= last; {
		if err := ctx.Err(); err != nil {
			return err
		}
		chunk, err := c.readChunk(last)
		if err != nil {
			return err
		}
		if err := c.writeChunk(chunk); err != nil {
			return err
		}
	}
	return nil
}

// readChunk returns the next entries up to index last, with their checksums.
func (c *logCopy) readChunk(last uint64) (chunk []*raft.Log, err error) {
	for size := 0; c.next <= last && size < chunkBytes; c.next++ {
		entry := new(raft.Log)
		err := checkedLog{c.log.file()}.GetLog(c.next, entry)
		// Either a snapshot from the leader stands in for the entry, or it has just been deleted, which finish notices.
		if errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d of the Raft log: %w", c.next, err)
		}
		chunk = append(chunk, entry)
		size += len(entry.Data) + entryOverhead
	}
	return chunk, nil
}

// writeChunk durably adds chunk to the copy, and compares what it reads back with the original.
func (c *logCopy) writeChunk(chunk []*raft.Log) error {
	// bbolt leaves its pages half empty. The node can do without the copy, but not without room for its log.
	size := 0
	for _, entry := range chunk {
		entry.Extensions = checksum(entry)
		size += 2 * (len(entry.Data) + entryOverhead)
	}
	if !resources.Fits(filepath.Dir(c.target), size) {
		return errors.New("the disk has no room for a copy of the Raft log")
	}
	if err := c.bolt.StoreLogs(chunk); err != nil {
		return err
	}

	// Both are read again, because a bit may have flipped in chunk before it got its new checksum.
	for _, entry := range chunk {
		var original, copied raft.Log
		if err := (checkedLog{c.bolt}).GetLog(entry.Index, &copied); err != nil {
			return fmt.Errorf("entry %d in the copy of the Raft log: %w", entry.Index, err)
		}
		if (checkedLog{c.log.file()}).GetLog(entry.Index, &original) != nil || !isSameEntry(&original, &copied) {
			return errLogRevised
		}
	}
	return nil
}

func isSameEntry(a, b *raft.Log) bool {
	return a.Term == b.Term && a.Type == b.Type && a.AppendedAt.Equal(b.AppendedAt) && bytes.Equal(a.Data, b.Data)
}

// checkFile checks the pages of the copy as the next Open will.
func (c *logCopy) checkFile() (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the copy of the Raft log cannot be read: %v", cause)
		}
	}()

	if err = checkMeta(c.path()); err == nil {
		_, err = checkStructure(c.path())
	}
	return withoutAdvice(err)
}

// finish makes the copy equal to the log, apart from the entries that are left out. The caller holds logWrites.mu.
func (c *logCopy) finish(ctx context.Context) error {
	if c.log.writes.revisions != c.revisions {
		return errLogRevised
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}

	for _, key := range stableKeys {
		if err := c.copyStable([]byte(key)); err != nil {
			return fmt.Errorf("copying %s: %w", key, err)
		}
	}
	return checkMeta(c.path())
}

// copyStable copies the value of key, if the stable store has one, and reads it back.
func (c *logCopy) copyStable(key []byte) error {
	sealed, err := c.log.file().Get(key)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := c.bolt.Set(key, sealed); err != nil {
		return err
	}

	copied, err := c.bolt.Get(key)
	if err == nil {
		_, err = openValue(key, copied)
	}
	return err
}

// install gives the copy the name raft.db, and makes the log use it. c.bolt is then the previous file. The caller holds
// logWrites.mu.
func (c *logCopy) install(failpoint func(step string)) error {
	l, dir := c.log, filepath.Dir(c.target)

	// A directory that can't be synced is harmless only before the rename.
	if err := durable.SyncFolder(dir); err != nil {
		return err
	}
	if err := l.deletion.replace(c.path(), c.target); err != nil {
		return err
	}
	c.bolt = l.exchange(c.bolt)
	failpoint("rewrite-renamed")

	// If this fails, a power cut could bring back either file. Both have all writes so far, but a later one would reach
	// only the copy. So this counts as a failed write to the log, and no other may follow.
	if err := durable.SyncFolder(dir); err != nil {
		l.writes.unwritable = err
		return l.checkWrite("raft log", err)
	}
	failpoint("rewrite-synced")
	return nil
}
