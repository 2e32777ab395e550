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

// Notes are the refusals of a node, in the order of the log. They are never changed in place.
type Notes []cluster.Refusal

// DecodeNotes decodes the notes of a data folder.
func DecodeNotes(stored string) (Notes, error) {
	if stored == "" {
		return nil, nil
	}

	var notes []cluster.Refusal
	c := cluster.NewReader([]byte(stored))
	cluster.RefusalsFields(c, &notes)
	if err := c.Finish(); err != nil {
		return nil, fmt.Errorf("the refusals in the Raft log: %w", err)
	}
	return notes, nil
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
		machine, err := n.replay(folder, cities, before)
		switch {
		case err == nil && machine.Digest() != had:
			return nil, fmt.Errorf("the state had digest %s, and the log gives %s", had, machine.Digest())
		case err == nil || attempt == rebuildAttempts:
			return machine, err
		}
	}
}

func (n Notes) replay(folder *storage.Folder, cities dems.Cities, before uint64) (*fsm.Machine, error) {
	snapshots, err := folder.Snapshots.List()
	if err != nil {
		return nil, err
	}

	machine, next := fsm.New(cities), uint64(1)
	if at := slices.IndexFunc(snapshots, func(s *raft.SnapshotMeta) bool { return s.Index < before }); at >= 0 {
		if machine, err = ReadSnapshot(folder, cities, snapshots[at].ID); err != nil {
			return nil, err
		}
		next = snapshots[at].Index + 1
	}

	for ; next < before; next++ {
		var entry raft.Log
		if err := folder.Log.GetLog(next, &entry); err != nil {
			return nil, fmt.Errorf("entry %d: %w", next, err)
		}
		if _, err := n.Apply(machine, &entry); err != nil {
			return nil, err
		}
	}
	return machine, nil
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
