package decoding

import (
	"slices"

	"dems"
	"dems/cluster"
)

// IsWrite reports whether entry is a change that a client or an operator has requested, and expects to survive a
// restart. A node whose Raft log was deleted must not acknowledge such an entry. Registrations, and reads that go
// through the log, do not count: a front end needs both to take the backup that rescues the data.
func IsWrite(entry *cluster.Entry) bool {
	if entry.Kind == cluster.BatchEntry {
		return slices.ContainsFunc(entry.Batch.Commands, func(command dems.Command) bool { return command.Op.Mutates() })
	}
	return entry.Kind == cluster.ChangeEntry || entry.Kind == cluster.RevocationEntry
}
