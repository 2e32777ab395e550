package refusals

import (
	"errors"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/node/election"
	"dems/node/storage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// rebuildAttempts is how often Rebuild tries. An attempt can fail because a concurrent Raft snapshot deletes the
// entries that it is about to replay.
const rebuildAttempts = 3

var errOtherState = errors.New("the log gives another state")

// Notes lists the commands that a node has refused (skipped) because they hit a bug, in the order of the log. A Notes
// value is never modified in place.
type Notes []cluster.Refusal

// DecodeNotes decodes stored, the notes as they are kept in raft.db or in the record of failures (bugs.Record).
func DecodeNotes(stored string) (Notes, error) {
	if stored == "" {
		return nil, nil
	}
	return cluster.Decode([]byte(stored), "the stored refusals", cluster.RefusalsFields)
}

// OrNewerCopy decodes copied, the second copy of the notes in the record of failures. It returns that copy if it ends
// with a later refusal than n, and otherwise n.
//
// Use it only if raft.db is damaged or outdated. If raft.db is intact, a copy that differs may not belong to it, for
// example because it is left over from before a restore.
func (n Notes) OrNewerCopy(copied string) (Notes, error) {
	other, err := DecodeNotes(copied)
	if other.lastIndex() > n.lastIndex() {
		return other, nil
	}
	return n, err
}

// lastIndex returns the index of the last refusal, or 0.
func (n Notes) lastIndex() uint64 {
	if len(n) == 0 {
		return 0
	}
	return n[len(n)-1].Index
}

// Of returns the refusal of a command in entry, and reports whether there is one.
func (n Notes) Of(entry *raft.Log) (cluster.Refusal, bool) {
	trial := quorum.Trial{Entry: cluster.Refusal{Index: entry.Index, Term: entry.Term}}
	return trial.NoteIn(n)
}

// Apply applies entry, which may be of any type, to machine. If n has a refusal for entry, that command is skipped. A
// running node, a rebuild and demsd recover all apply entries through this method.
func (n Notes) Apply(machine *fsm.Machine, entry *raft.Log) (fsm.Applied, error) {
	switch refusal, isRefused := n.Of(entry); {
	case entry.Type == raft.LogConfiguration:
		members := election.Members(raft.DecodeConfiguration(entry.Data))
		return machine.ApplyConfiguration(entry.Index, entry.AppendedAt, members)
	case entry.Type != raft.LogCommand:
		return fsm.Applied{}, nil
	case isRefused:
		return machine.ApplyRefusing(refusal, entry.Data)
	}
	return machine.Apply(entry.Index, entry.Data)
}

// Rebuild recreates the state just before the entry at index before, from a snapshot and the log in folder. It returns
// an error unless the result has the digest had, which the node had at that point.
func (n Notes) Rebuild(folder *storage.Folder, cities dems.Cities, before uint64, had cluster.Digest) (*fsm.Machine, error) {
	for attempt := 1; ; attempt++ {
		machine, next, err := NewestBefore(folder, cities, before)
		if err == nil {
			err = n.Replay(folder, machine, next, before, had)
		}
		if err == nil || errors.Is(err, errOtherState) || attempt == rebuildAttempts {
			return machine, err
		}
	}
}

// NewestBefore loads the newest snapshot in folder whose index is less than before, or returns an empty state if there
// is none. It also returns the index of the first entry to apply to that state.
func NewestBefore(folder *storage.Folder, cities dems.Cities, before uint64) (*fsm.Machine, uint64, error) {
	snapshots, err := folder.Snapshots.List()
	at := slices.IndexFunc(snapshots, func(s *raft.SnapshotMeta) bool { return s.Index < before })
	if at < 0 {
		return fsm.New(cities), 1, err
	}

	machine, err := ReadSnapshot(folder, cities, snapshots[at].ID)
	return machine, snapshots[at].Index + 1, err
}

// Replay applies the entries from next up to before-1 to machine. It returns an error unless the resulting digest
// equals had.
func (n Notes) Replay(folder *storage.Folder, machine *fsm.Machine, next, before uint64, had cluster.Digest) error {
	for ; next < before; next++ {
		var entry raft.Log
		if err := folder.Log.GetLog(next, &entry); err != nil {
			return fmt.Errorf("entry %d: %w", next, err)
		}
		if _, err := n.Apply(machine, &entry); err != nil {
			return err
		}
	}

	if machine.Digest() != had {
		return fmt.Errorf("%w: digest %s, and not %s", errOtherState, machine.Digest(), had)
	}
	return nil
}

// ReadSnapshot loads the Raft snapshot id from folder.
func ReadSnapshot(folder *storage.Folder, cities dems.Cities, id string) (*fsm.Machine, error) {
	_, reader, err := folder.Snapshots.Open(id)
	if err != nil {
		return nil, err
	}
	machine, err := fsm.Restore(reader, cities)
	return machine, errors.Join(err, reader.Close())
}
