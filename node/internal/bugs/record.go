package bugs

import (
	"encoding/json/v2"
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

	"github.com/zeebo/xxh3"
)

// RecordFile is the file in the data directory that stores the Record.
const RecordFile = "failures.json"

const (
	// Chances is how many times one program may fail at an entry before the node changes its approach. See IsFinal,
	// NeedsRefusal and IsSlow.
	Chances = 2
	// A read that hangs while holding the state's lock makes the node exit. Afterwards the node holds that read back,
	// which means that it rejects it. The first time, this lasts only for firstHold, because a stalled machine may have
	// been the cause. If the read hangs again, it lasts for laterHold.
	firstHold = 10 * time.Minute
	laterHold = 24 * time.Hour
	// maxReads is how many such reads are remembered.
	maxReads = 64
)

// Cause is the way in which an entry fails. The values complete a sentence, as in "entry 7 (putOrder) panics".
type Cause string

// The causes.
const (
	Panics  Cause = "panics"
	Hangs   Cause = "hangs"
	Crashes Cause = "crashes the process"
	Breaks  Cause = "breaks an invariant or cannot be decoded"
)

// Failure describes a log entry that this program has failed to apply. A "program" is one build of the binary,
// identified by its hash.
type Failure struct {
	Index     uint64 `json:"index"`
	Operation string `json:"operation"`
	Cause     Cause  `json:"cause"`
	Times     int    `json:"times"` // how many times the program has failed at this entry and command

	// Command is the position of the failing command in its batch, counting from 1. It is 0 unless the nodes can agree
	// to refuse that command and apply the entry without it.
	Command int `json:"command,omitzero"`
	// Ends is how many times the entry has made the node exit. For a hang, it includes earlier hangs of other entries
	// that the node has to replay, so that the longer time limit applies to all of them.
	Ends int `json:"ends,omitzero"`
	// IsUnvoted says that the node has never published a vote on this entry or a later one. Record.Votes clears the
	// failure before the node does so.
	IsUnvoted bool `json:"unvoted,omitzero"`
}

func (f Failure) String() string {
	return fmt.Sprintf("entry %d (%s) %s", f.Index, f.Operation, f.Cause)
}

// IsFinal reports whether this program should stop trying the entry: it has failed repeatedly, and there is no command
// to refuse. A hang is never final, because the machine may just be slow.
func (f Failure) IsFinal() bool { return f.Cause != Hangs && f.Command == 0 && f.Times >= Chances }

// NeedsRefusal reports whether a command has made the node exit so often that the node should not execute it again, and
// should wait for the nodes to refuse it instead.
func (f Failure) NeedsRefusal() bool { return f.Cause != Hangs && f.Ends >= Chances }

// IsSlow reports whether the entry has hung so often that it now gets more time. The node reports that it is stuck
// while it keeps trying.
func (f Failure) IsSlow() bool { return f.Cause == Hangs && f.Ends >= Chances }

// IsOutsideCommand reports whether the entry failed outside any of its commands, for example while expiring holds.
func (f Failure) IsOutsideCommand() bool { return f.Operation == noOperation }

// heldRead is a read that has hung while holding the state's lock. The node rejects reads with that Name until Until.
type heldRead struct {
	Name  string    `json:"name"`
	Until time.Time `json:"until"`
}

// recorded is the content of RecordFile. Entry and Reads apply only to the program that wrote the file. The fields from
// Undecided on stay valid when the binary is replaced.
type recorded struct {
	Program     string     `json:"program"`
	Incarnation uint64     `json:"incarnation"`
	Entry       Failure    `json:"entry,omitzero"`
	Reads       []heldRead `json:"reads,omitempty"`

	// Undecided is the index of an entry of which a majority may have refused a command: either the command failed here
	// before the node had voted on the entry, or a peer has reported a refusal. demsd recover stops there.
	Undecided uint64 `json:"undecided,omitzero"`
	// Refusals is a second copy of the refusals that are stored in raft.db. If raft.db is truncated or rolled back, the
	// node must still not execute a refused command.
	Refusals []byte `json:"refusals,omitempty"`
	// Broken and BrokenDigest are the index and digest of a state that violates an invariant. They are kept until a
	// Raft snapshot covers that index. See BrokenByAnother.
	Broken       uint64         `json:"broken,omitzero"`
	BrokenDigest cluster.Digest `json:"brokenDigest,omitzero"`
}

// Record stores the failures of one incarnation of a node in RecordFile. Its methods are safe for concurrent use.
type Record struct {
	dir     string
	current atomic.Pointer[recorded] // never changed in place

	mu sync.Mutex // serialises change
}

// OpenRecord reads the record in the data directory dir. It ignores a file that is damaged or belongs to another
// incarnation. It also ignores the failed entry and reads of another program, so a new binary tries them again.
func OpenRecord(dir string, incarnation uint64) *Record {
	stored := readRecord(dir)
	if stored.Incarnation != incarnation {
		stored = recorded{Incarnation: incarnation}
		// If the file cannot be removed, the worst result is that demsd recover stops at an entry unnecessarily.
		_ = os.Remove(filepath.Join(dir, RecordFile))
	}

	r := &Record{dir: dir}
	r.current.Store(&stored)
	return r
}

// FailureIn returns the last failure of this program in dir, the data directory of a stopped node, or the zero Failure.
func FailureIn(dir string) Failure { return readRecord(dir).Entry }

// UndecidedIn returns the index of an entry of which a majority may have refused a command, according to dir, the data
// directory of a stopped node. It returns 0 if there is none.
func UndecidedIn(dir string) uint64 { return readRecord(dir).Undecided }

// RefusalsIn returns what SetRefusals last stored in the data directory dir, or "".
func RefusalsIn(dir string) string { return string(readRecord(dir).Refusals) }

// BrokenByAnother returns the index and digest of a state in dir in which a different program has found a violated
// invariant. index is 0 if there is none, and digest is zero if that program did not record one.
//
// The current program may have the bug fixed, and would then replay the log with different results. For example, it
// could reject orders that were already acknowledged. The caller must therefore check that a replay yields the same
// state.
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

// AddEntry records failure as the last failure of an entry. If the previous one was at the same entry and command, its
// counts carry over.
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

// SetUndecided records that a majority may have refused a command of the entry at index.
func (r *Record) SetUndecided(index uint64) error {
	if index <= r.current.Load().Undecided {
		return nil
	}
	return r.change(func(next *recorded) { next.Undecided = index })
}

// Refusals returns what SetRefusals last stored, or "".
func (r *Record) Refusals() string { return string(r.current.Load().Refusals) }

// SetRefusals stores a copy of the node's encoded refusals.
func (r *Record) SetRefusals(encoded []byte) error {
	return r.change(func(next *recorded) { next.Refusals = encoded })
}

// AddEnd records that the node is about to exit because of the last failure.
func (r *Record) AddEnd() error { return r.change(func(next *recorded) { next.Entry.Ends++ }) }

// Votes must be called before the node publishes a vote on the entry at index. If the record says that the node has
// never voted on the failed entry, Votes calls Passed, so that the record cannot make that claim after a crash.
func (r *Record) Votes(index uint64) error {
	if !r.current.Load().Entry.IsUnvoted {
		return nil
	}
	return r.Passed(index)
}

// Passed is called when the state has reached index. It clears a failure or an undecided entry at or before index.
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

// Broken returns the index of a state that violates an invariant and that no Raft snapshot covers yet, or 0.
func (r *Record) Broken() uint64 { return r.current.Load().Broken }

// SetBroken records that the state at index, which has digest, violates an invariant.
func (r *Record) SetBroken(index uint64, digest cluster.Digest) error {
	return r.change(func(next *recorded) {
		if index >= next.Broken {
			next.Broken, next.BrokenDigest = index, digest
		}
	})
}

// Covered is called when a Raft snapshot at index has been stored. It clears a broken state at or before index, because
// those entries are never replayed again.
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

// AddRead records that the read called name has hung, so that HeldReads lists it for firstHold or laterHold.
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

// HeldReads returns the names of the reads that the node currently has to reject.
func (r *Record) HeldReads() (names []string) {
	for _, held := range r.current.Load().Reads {
		if time.Now().Before(held.Until) {
			names = append(names, held.Name)
		}
	}
	return names
}

// change applies edit to a copy of the record, and writes that to disk. If the write fails, the record stays unchanged.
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

// program returns the hash of the running binary. The version string would not do, because a binary with a fix often
// has the same version as the faulty one.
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
