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

// rebuildAttempts is how often Rebuild begins, because a snapshot may cut the log meanwhile.
const rebuildAttempts = 3

var errOtherState = errors.New("the log gives another state")

// Notes are the refusals of a node, in the order of the log. They are never changed in place.
type Notes []cluster.Refusal

// DecodeNotes decodes the notes of a data folder.
func DecodeNotes(stored string) (Notes, error) {
	if stored == "" {
		return nil, nil
	}
	return cluster.Decode([]byte(stored), "the stored refusals", cluster.RefusalsFields)
}

// OrNewerCopy returns the notes of a copy if they reach further. It is only for a log that is damaged or older: beside a
// sound one the copy may be the wrong file, such as one from before a restoration.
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

// Of returns the refusal that concerns an entry.
func (n Notes) Of(entry *raft.Log) (cluster.Refusal, bool) {
	trial := quorum.Trial{Entry: cluster.Refusal{Index: entry.Index, Term: entry.Term}}
	return trial.NoteIn(n)
}

// Apply applies an entry of any type to a machine, with its refusal if it has one. A running node, a rebuild and a
// recovery all apply entries through it.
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

// Rebuild builds the state before an entry anew from a node's folder. It has to have the digest that the node had.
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

// NewestBefore returns the state of the newest snapshot before an index, and the index of the next entry.
func NewestBefore(folder *storage.Folder, cities dems.Cities, before uint64) (*fsm.Machine, uint64, error) {
	snapshots, err := folder.Snapshots.List()
	at := slices.IndexFunc(snapshots, func(s *raft.SnapshotMeta) bool { return s.Index < before })
	if at < 0 {
		return fsm.New(cities), 1, err
	}

	machine, err := ReadSnapshot(folder, cities, snapshots[at].ID)
	return machine, snapshots[at].Index + 1, err
}

// Replay applies the entries from next up to before-1. The machine must then have the digest had.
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

// ReadSnapshot returns the state of one of a folder's snapshots.
func ReadSnapshot(folder *storage.Folder, cities dems.Cities, id string) (*fsm.Machine, error) {
	_, reader, err := folder.Snapshots.Open(id)
	if err != nil {
		return nil, err
	}
	machine, err := fsm.Restore(reader, cities)
	return machine, errors.Join(err, reader.Close())
}
