package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/node/election"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Log keeps Raft's entries, terms and votes in raft.db. It implements raft.LogStore and
// raft.StableStore.
//
// It stores every entry with a checksum over its index, term, type, data and time, and returns no
// entry whose checksum is wrong. It reports a failed write or a damaged entry to Config.Fail, too.
type Log struct {
	path     string
	dir      string
	fail     func(error)                 // Config.Fail
	observe  func(time.Duration)         // Config.Observe
	writing  func()                      // Config.Writing
	storing  func([]byte, bool)          // Config.Storing; may be nil
	marking  *marking                    // records the feature level of new entries in node.json
	deletion *Deletion                   // detects that raft.db was deleted
	raise    atomic.Pointer[loggedRaise] // the first entry that raises the feature level, or nil

	// RewriteLog holds both locks when it replaces bolt. A write doesn't hold mu, so readers never wait for the disk.
	writes logWrites

	mu   sync.RWMutex
	bolt *raftboltdb.BoltStore
}

// logWrites lets RewriteLog notice writes, and make them wait.
type logWrites struct {
	mu         sync.Mutex // is held during each write
	revisions  uint64     // counts the writes that have deleted or overwritten entries
	unwritable error      // if it is not nil, every write fails with it
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns a checksum over everything that decides what an entry means. It is stored in the entry's Extensions.
func checksum(entry *raft.Log) []byte {
	var head [25]byte
	binary.LittleEndian.PutUint64(head[0:], entry.Index)
	binary.LittleEndian.PutUint64(head[8:], entry.Term)
	binary.LittleEndian.PutUint64(head[16:], uint64(entry.AppendedAt.UnixMilli()))
	head[24] = byte(entry.Type)
	sum := crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, entry.Data)
	return binary.LittleEndian.AppendUint32(nil, sum)
}

// checkedLog is a log whose GetLog verifies and removes the checksum of an entry.
type checkedLog struct{ raft.LogStore }

func (c checkedLog) GetLog(index uint64, entry *raft.Log) error {
	if err := c.LogStore.GetLog(index, entry); err != nil {
		return err
	}
	if entry.Index != index {
		return fmt.Errorf("it holds entry %d", entry.Index)
	}
	return verify(entry)
}

// verify checks and removes the checksum of a stored entry.
func verify(entry *raft.Log) error {
	if len(entry.Extensions) != 4 || string(entry.Extensions) != string(checksum(entry)) {
		return errors.New("wrong checksum")
	}
	entry.Extensions = nil
	return nil
}

// report passes err to Config.Fail, and returns it.
func (l *Log) report(err error) error {
	l.fail(err)
	return err
}

// checkWrite handles err, the result of writing what. If the write has failed, it reports and returns a WriteError.
func (l *Log) checkWrite(what string, err error) error {
	if err != nil {
		return l.report(WriteError(what, l.dir, err))
	}
	return nil
}

// file returns the current raft.db. It stays current only for RewriteLog, and while l.writes.mu is held.
func (l *Log) file() *raftboltdb.BoltStore {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.bolt
}

// exchange makes next the current raft.db, and returns the previous one, which no reader uses any longer.
func (l *Log) exchange(next *raftboltdb.BoltStore) *raftboltdb.BoltStore {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous := l.bolt
	l.bolt = next
	return previous
}

// write calls change with the current raft.db.
func (l *Log) write(change func(*raftboltdb.BoltStore) error) error {
	l.writes.mu.Lock()
	defer l.writes.mu.Unlock()
	if l.writes.unwritable != nil {
		return l.writes.unwritable
	}
	return change(l.file())
}

func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.bolt.FirstIndex()
}

func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.bolt.LastIndex()
}

func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	l.mu.RLock()
	err := checkedLog{l.bolt}.GetLog(index, entry)
	l.mu.RUnlock()
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return l.report(corruptAt(l.path, index, err))
	}
	return err
}

// Contradicts reports whether the log contradicts a snapshot from the leader; see election.Contradicts. If it does, the
// node must stop without acknowledging the snapshot. The next Open deletes the log's entries.
func (l *Log) Contradicts(snapshot *raft.SnapshotMeta) (bool, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return election.Contradicts(checkedLog{l.bolt}, snapshot)
}

func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. The entries are durable when it returns. If one of them was damaged in memory,
// it stores none, and reports ErrDamagedInMemory.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	start := time.Now()
	l.showToTest(entries, false)
	l.writing()

	copies := make([]raft.Log, len(entries))
	sealed := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		copies[i] = *entry
		copies[i].Extensions = checksum(entry)
		sealed[i] = &copies[i]
		if entry.Type != raft.LogCommand {
			continue
		}

		// The entry is checked after the new checksum is computed. In the other order, a bit that flips between the
		// two steps would be stored under a correct checksum.
		if err := l.CheckInMemory(entry); err != nil {
			return l.report(err)
		}
		if err := l.marking.raise(cluster.LevelOfEntry(entry.Data)); err != nil {
			return l.report(err)
		}
		l.noteRaise(raiseIn(entry))
	}

	err := l.write(func(bolt *raftboltdb.BoltStore) error {
		// Raft deletes entries before it replaces them, but a copy of the log must not depend on that.
		if last, err := bolt.LastIndex(); err != nil || len(sealed) > 0 && sealed[0].Index <= last {
			l.writes.revisions++
		}
		return bolt.StoreLogs(sealed)
	})
	l.deletion.stored(entries)
	l.observe(time.Since(start))
	l.showToTest(entries, true)
	return l.checkWrite("raft log", err)
}

// showToTest passes entries to Config.Storing, if there is one.
func (l *Log) showToTest(entries []*raft.Log, isStored bool) {
	if l.storing == nil {
		return
	}
	for _, entry := range entries {
		l.storing(entry.Data, isStored)
	}
}

// CheckInMemory returns an error that wraps ErrDamagedInMemory if the data of entry has changed since it was encoded.
// Nodes decode every entry before they accept it, so no other server can cause that error.
//
// A Raft configuration has no checksum of its own, so it can only be compared with its stored copy.
func (l *Log) CheckInMemory(entry *raft.Log) error {
	var stored raft.Log
	isDamaged := false
	switch entry.Type {
	case raft.LogCommand:
		isDamaged = cluster.CheckEntry(entry.Data) != nil
	case raft.LogConfiguration:
		isDamaged = l.GetLog(entry.Index, &stored) == nil && !bytes.Equal(stored.Data, entry.Data)
	}
	if isDamaged {
		return fmt.Errorf("entry %d was %w", entry.Index, ErrDamagedInMemory)
	}
	return nil
}

func (l *Log) DeleteRange(first, last uint64) error {
	l.forgetRaise(first, last)
	l.writing()
	return l.checkWrite("raft log", l.write(func(bolt *raftboltdb.BoltStore) error {
		l.writes.revisions++
		return bolt.DeleteRange(first, last)
	}))
}

func (l *Log) Set(key, value []byte) error {
	l.writing()
	return l.checkWrite("raft term and vote", l.write(func(bolt *raftboltdb.BoltStore) error {
		return bolt.Set(key, sealValue(key, value))
	}))
}

// SetRefusals durably stores the node's encoded refusals, the commands that it skips because they trigger a bug.
func (l *Log) SetRefusals(encoded []byte) error { return l.Set([]byte(keyRefusals), encoded) }

func (l *Log) Get(key []byte) ([]byte, error) {
	l.mu.RLock()
	sealed, err := l.bolt.Get(key)
	l.mu.RUnlock()
	if err != nil {
		return nil, err
	}
	value, err := openValue(key, sealed)
	if err != nil {
		return nil, l.report(corrupt(l.path, err))
	}
	return value, nil
}

func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

func (l *Log) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// sealValue returns value followed by a checksum of key and value.
func sealValue(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return binary.LittleEndian.AppendUint32(append([]byte(nil), value...), sum)
}

// openValue is the inverse of sealValue. It verifies the checksum, and that a numeric value has 8 bytes.
func openValue(key, sealed []byte) ([]byte, error) {
	if len(sealed) < 4 || string(sealValue(key, sealed[:len(sealed)-4])) != string(sealed) {
		return nil, fmt.Errorf("%s has a wrong checksum", key)
	}
	value := sealed[:len(sealed)-4]
	if string(key) != election.KeyVote && string(key) != keyRefusals && len(value) != 8 {
		return nil, fmt.Errorf("%s has %d bytes", key, len(value))
	}
	return value, nil
}
