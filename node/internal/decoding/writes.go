package decoding

import (
	"slices"

	"dems"
	"dems/cluster"
)

// IsWrite reports whether entry is a change that a client or an operator has asked for, and expects to survive a
// restart. Registrations and ordered reads are not: a front end needs both to take a backup.
func IsWrite(entry *cluster.Entry) bool {
	if entry.Kind == cluster.BatchEntry {
		return slices.ContainsFunc(entry.Batch.Commands, func(command dems.Command) bool { return command.Op.Mutates() })
	}
	return entry.Kind == cluster.ChangeEntry || entry.Kind == cluster.RevocationEntry
}
