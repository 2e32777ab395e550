package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/internal/wait"
	"dems/node/internal/decoding"

	"github.com/hashicorp/raft"
)

var errDeleted = errors.New("the Raft log was deleted or replaced, so the node writes nothing to its data directory")

// Deletion detects that raft.db is no longer the file that the node has open. Writes to a deleted file still succeed,
// but the next start would not find them. Its methods are safe for concurrent use.
//
// A node whose log was deleted keeps running, because its memory may hold the last copy of the data. If the file was
// only moved and is moved back, it has all entries, and the node continues normally.
//
// A file that is truncated or overwritten in place counts as damaged, not as deleted. bbolt maps the file into memory,
// so the process may then crash at any access, and no check could prevent that.
type Deletion struct {
	path    string
	noticed wait.Signal

	isDeleted atomic.Bool

	mu     sync.Mutex
	opened fs.FileInfo
	// first and last are the lowest and highest index of the writes (see decoding.IsWrite) that were stored after the
	// deletion, or 0.
	first, last uint64
}

// watchDeletion watches the file at path, which the caller has just opened.
func watchDeletion(path string) (*Deletion, error) {
	opened, err := os.Stat(path)
	if err != nil {
		return nil, openError(path, err)
	}
	return &Deletion{path: path, opened: opened, noticed: wait.NewSignal()}, nil
}

// Check reports whether the file was deleted or replaced. It costs one system call.
func (d *Deletion) Check() bool {
	if d == nil { // the directory is still being opened
		return false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	return d.checkLocked()
}

func (d *Deletion) checkLocked() bool {
	// Check the path, and not the open file's link count. The count would miss a directory that was renamed, or covered
	// by a mount.
	info, err := os.Stat(d.path)
	isMissing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	if err != nil && !isMissing { // the file may be intact, so keep the last result; CheckStart reports the error
		return d.isDeleted.Load()
	}

	isDeleted := err != nil || !os.SameFile(info, d.opened)
	if !isDeleted {
		d.first, d.last = 0, 0
	}
	if d.isDeleted.Swap(isDeleted) != isDeleted {
		d.noticed.Set()
	}
	return isDeleted
}

// replace renames the file at from to target, which is the watched file, and watches the new one. It fails if the watched
// file was deleted, because target may belong to other data by now.
func (d *Deletion) replace(from, target string) error {
	next, err := os.Stat(from)
	if err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.checkLocked() {
		return errDeleted
	}
	if err := os.Rename(from, target); err != nil {
		return err
	}
	d.opened = next
	return nil
}

// IsDeleted returns the result of the last check.
func (d *Deletion) IsDeleted() bool { return d.isDeleted.Load() }

// Noticed returns a signal that is set whenever IsDeleted changes. Only one goroutine may wait for it.
func (d *Deletion) Noticed() wait.Signal { return d.noticed }

// stored must be called after entries were written to the file, and before Raft learns that they are stored. If the
// file was deleted, it records which of them Affects has to report. Checking after the write ensures that a deletion
// during the write is noticed too.
func (d *Deletion) stored(entries []*raft.Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.checkLocked() {
		return
	}

	for _, entry := range entries {
		if entry.Type != raft.LogCommand {
			continue
		}
		if decoded, err := cluster.DecodeEntry(entry.Data); err != nil || !decoding.IsWrite(&decoded) {
			continue
		}

		if d.first == 0 || entry.Index < d.first { // a new leader may overwrite the end of the log
			d.first = entry.Index
		}
		d.last = max(d.last, entry.Index)
	}
}

// Affects reports whether the entry at index may be a write that was stored in the deleted file. The node must not
// acknowledge it.
func (d *Deletion) Affects(index uint64) bool {
	if !d.IsDeleted() {
		return false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	return d.first != 0 && d.first <= index && index <= d.last
}

// PrepareReplacement writes node.json (the marker) and topology.json again if they were deleted together with the Raft
// log, because the next incarnation takes its cities and its peers from them. Call it only once the node's removal is
// proven.
func (f *Folder) PrepareReplacement(topology *cluster.Topology) error {
	dir := f.marking.dir
	if exists(filepath.Join(dir, markerFile)) {
		return nil
	}

	f.marking.mu.Lock()
	defer f.marking.mu.Unlock()

	if err := durable.MakeFolder(dir); err != nil {
		return WriteError(markerFile, dir, err)
	}
	if err := writeMarker(dir, f.marking.marker); err != nil || !topology.HasID() {
		return err
	}
	return writeTopology(dir, topology)
}
