package bugs

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/internal/seal"

	"github.com/go-json-experiment/json"
	"github.com/zeebo/xxh3"
)

// RecordFile is the file of a Record in the data folder.
const RecordFile = "failures.json"

const (
	// Chances is how often one program tries an entry before its node is stuck.
	Chances = 2
	// A read that has ended the node is held back for firstHold, because the machine may have been at fault. If it
	// does so again, it is held back for laterHold.
	firstHold = 10 * time.Minute
	laterHold = 24 * time.Hour
	// maxReads is how many such reads are remembered.
	maxReads = 64
)

// Cause is the way in which an entry fails. It continues the name of the entry in a sentence.
type Cause string

// The causes.
const (
	Panics  Cause = "panics"
	Hangs   Cause = "hangs"
	Crashes Cause = "crashes the process"
	Breaks  Cause = "breaks an invariant or cannot be decoded"
)

// Failure is an entry that the program has not got past.
type Failure struct {
	Index     uint64 `json:"index"`
	Operation string `json:"operation"`
	Cause     Cause  `json:"cause"`
	Times     int    `json:"times"`

	// Command is the number of the failing command in its batch, from 1. It is 0 unless a majority can refuse it.
	Command int `json:"command,omitzero"`
	// Ends is how often the entry has ended the node. A hang also counts those of other entries in the same replay.
	Ends int `json:"ends,omitzero"`
	// IsUnvoted says that the node has never voted on this entry or a later one. The record forgets the failure
	// before it does.
	IsUnvoted bool `json:"unvoted,omitzero"`
}

func (f Failure) String() string {
	return fmt.Sprintf("entry %d (%s) %s", f.Index, f.Operation, f.Cause)
}

// IsFinal reports whether the program has given the entry up. It never gives one up that hangs.
func (f Failure) IsFinal() bool { return f.Cause != Hangs && f.Command == 0 && f.Times >= Chances }

// NeedsRefusal reports whether the program has given the command up, but not its entry.
func (f Failure) NeedsRefusal() bool { return f.Cause != Hangs && f.Ends >= Chances }

// IsSlow reports whether the entry has hung so often that it gets more time, and its node is stuck meanwhile.
func (f Failure) IsSlow() bool { return f.Cause == Hangs && f.Ends >= Chances }

// IsOutsideCommand reports whether the failure is in work that no request has asked for.
func (f Failure) IsOutsideCommand() bool { return f.Operation == noOperation }

// heldRead is a read that has blocked the state.
type heldRead struct {
	Name  string    `json:"name"`
	Until time.Time `json:"until"`
}

// recorded is the content of RecordFile.
type recorded struct {
	Program     string     `json:"program"`
	Incarnation uint64     `json:"incarnation"`
	Entry       Failure    `json:"entry,omitzero"`
	Reads       []heldRead `json:"reads,omitempty"`

	// Undecided is an entry in which a command has failed at its first execution, or of which a peer says so. It counts
	// for every program.
	Undecided uint64 `json:"undecided,omitzero"`
	// Refusals is a copy of the notes in raft.db. A log that is cut or older must not bring a refused command back.
	Refusals []byte `json:"refusals,omitempty"`
	// Broken and BrokenDigest name a state that breaks an invariant, until a snapshot covers it. They, too, count for
	// every program.
	Broken       uint64         `json:"broken,omitzero"`
	BrokenDigest cluster.Digest `json:"brokenDigest,omitzero"`
}

// Record is the failures of this program in one incarnation of a node. Its methods are safe for concurrent use.
type Record struct {
	dir     string
	current atomic.Pointer[recorded] // never changed in place

	mu sync.Mutex // is held during a change
}

// OpenRecord reads the record of a data folder. It ignores one that is damaged, or of another program or incarnation,
// so the node tries again.
func OpenRecord(dir string, incarnation uint64) *Record {
	stored := readRecord(dir)
	if stored.Incarnation != incarnation {
		stored = recorded{Incarnation: incarnation}
		_ = os.Remove(filepath.Join(dir, RecordFile)) // if it stays, recover may stop at an entry without need
	}

	r := &Record{dir: dir}
	r.current.Store(&stored)
	return r
}

// FailureIn returns the last failure of this program in the folder of a stopped node, or the zero Failure.
func FailureIn(dir string) Failure { return readRecord(dir).Entry }

// UndecidedIn returns the index of an entry whose command the peers of a stopped node may have refused, or 0.
func UndecidedIn(dir string) uint64 { return readRecord(dir).Undecided }

// RefusalsIn returns what SetRefusals has stored last in a data folder, or "".
func RefusalsIn(dir string) string { return string(readRecord(dir).Refusals) }

// BrokenByAnother returns the state of a folder in which another program has found a breach, or the index 0. This
// program may be repaired. Unless its replay gives the same, it would refuse orders that were acknowledged. The digest
// is zero if that program has noted none.
func BrokenByAnother(dir string) (index uint64, digest cluster.Digest) {
	if stored := readRecord(dir); stored.Broken != 0 && stored.Program != program() {
		return stored.Broken, stored.BrokenDigest
	}
	return 0, cluster.Digest{}
}

func readRecord(dir string) (stored recorded) {
	data, err := os.ReadFile(filepath.Join(dir, RecordFile))
	if err != nil || seal.Check(data) != nil || json.Unmarshal(data, &stored) != nil {
		return recorded{}
	}
	if stored.Program != program() {
		stored.Entry, stored.Reads = Failure{}, nil
	}
	return stored
}

// Entry returns the last failure of an entry, or the zero Failure.
func (r *Record) Entry() Failure { return r.current.Load().Entry }

// AddEntry counts a failure of an entry.
func (r *Record) AddEntry(failure Failure) error {
	return r.change(func(next *recorded) {
		failure.Times = 1
		if next.Entry.Index == failure.Index && next.Entry.Command == failure.Command {
			failure.Times += next.Entry.Times
			failure.Ends = next.Entry.Ends
		}
		next.Entry = failure
		if failure.IsUnvoted && failure.Command != 0 {
			next.Undecided = failure.Index
		}
	})
}

// SetUndecided records that a majority may have refused a command of an entry.
func (r *Record) SetUndecided(index uint64) error {
	if index <= r.current.Load().Undecided {
		return nil
	}
	return r.change(func(next *recorded) { next.Undecided = index })
}

// Refusals returns what SetRefusals has stored last, or "".
func (r *Record) Refusals() string { return string(r.current.Load().Refusals) }

// SetRefusals stores a copy of the node's encoded refusals.
func (r *Record) SetRefusals(encoded []byte) error {
	return r.change(func(next *recorded) { next.Refusals = encoded })
}

// AddEnd counts that the last failure ends the node.
func (r *Record) AddEnd() error { return r.change(func(next *recorded) { next.Entry.Ends++ }) }

// Votes is Passed for an entry on which the node is about to vote, if the record says that it never has.
func (r *Record) Votes(index uint64) error {
	if !r.current.Load().Entry.IsUnvoted {
		return nil
	}
	return r.Passed(index)
}

// Passed forgets the failure of an entry up to an index that the state has reached.
func (r *Record) Passed(index uint64) error {
	isPassed := func(failed uint64) bool { return failed != 0 && failed <= index }
	if current := r.current.Load(); !isPassed(current.Entry.Index) && !isPassed(current.Undecided) {
		return nil
	}

	return r.change(func(next *recorded) {
		if isPassed(next.Entry.Index) {
			next.Entry = Failure{}
		}
		if isPassed(next.Undecided) {
			next.Undecided = 0
		}
	})
}

// Broken returns the index of a broken state that no snapshot covers, or 0.
func (r *Record) Broken() uint64 { return r.current.Load().Broken }

// SetBroken records that the state breaks an invariant at an index.
func (r *Record) SetBroken(index uint64, digest cluster.Digest) error {
	return r.change(func(next *recorded) {
		if index >= next.Broken {
			next.Broken, next.BrokenDigest = index, digest
		}
	})
}

// Covered forgets a broken state up to the index of a snapshot that is kept.
func (r *Record) Covered(index uint64) error {
	if r.Broken() == 0 {
		return nil
	}

	return r.change(func(next *recorded) {
		if next.Broken <= index {
			next.Broken, next.BrokenDigest = 0, cluster.Digest{}
		}
	})
}

// AddRead holds a read back.
func (r *Record) AddRead(name string) error {
	return r.change(func(next *recorded) {
		others := slices.DeleteFunc(slices.Clone(next.Reads), func(held heldRead) bool { return held.Name == name })
		hold := firstHold
		if len(others) < len(next.Reads) {
			hold = laterHold
		}

		others = others[max(0, len(others)-maxReads+1):]
		next.Reads = append(others, heldRead{Name: name, Until: time.Now().Add(hold)})
	})
}

// HeldReads returns the names of the reads that are held back now.
func (r *Record) HeldReads() (names []string) {
	for _, held := range r.current.Load().Reads {
		if time.Now().Before(held.Until) {
			names = append(names, held.Name)
		}
	}
	return names
}

// change changes the record, unless it cannot be made durable.
func (r *Record) change(edit func(next *recorded)) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	next := *r.current.Load()
	next.Program = program()
	edit(&next)

	data, err := json.Marshal(&next)
	if err == nil {
		err = durable.Write(filepath.Join(r.dir, RecordFile), 0o600, seal.Add(data))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", RecordFile, err)
	}
	r.current.Store(&next)
	return nil
}

// program returns the hash of the running program. A repaired program often has the version of the broken one.
var program = sync.OnceValue(func() string {
	path, _ := os.Executable()
	for _, path := range []string{"/proc/self/exe", path} { // an upgrade may have replaced the file at the path
		file, err := os.Open(path)
		if err != nil {
			continue
		}

		hash := xxh3.New()
		_, err = io.Copy(hash, file)
		_ = file.Close() // only read
		if err == nil {
			return fmt.Sprintf("%016x", hash.Sum64())
		}
	}
	return "unknown"
})
