// Package timeline sorts the files of a log archive, and the backups that belong to them, into histories.
//
// A directory may hold the overlapping files of several servers, and those of several clusters. It may even hold
// different entries with the same cluster ID and index, because a server was cloned or its disk was rolled back. The
// package only reads files, applies no entry, and starts no goroutine.
package timeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// Backup describes a backup that has not been verified.
type Backup struct {
	Path    string
	ID      cluster.BackupID
	Cluster cluster.ID
	At      time.Time // roughly when it was taken

	IsAmended bool // demsd restore changes its state by default, which takes the next index
}

// Part is what a history takes from one file: the entries from After+1 to Last.
type Part struct {
	Path        string
	After, Last uint64
	From, Until time.Time // the earliest and the latest time of any entry in the file
}

// History is one sequence of entries. It may have gaps.
type History struct {
	Name    string
	Cluster cluster.ID
	Parts   []Part   // in order; they don't overlap
	Backups []Backup // those that may belong to it, by index
	// Fork is the lowest index at which another history of the cluster may differ, or 0 if there is none. From there on,
	// only a digest shows to which of them a backup belongs.
	Fork uint64

	origin cluster.Digest // distinguishes the histories of one cluster
	recent window
}

// Last returns the index of the last entry, or 0 if there are only backups.
func (h *History) Last() uint64 {
	if len(h.Parts) == 0 {
		return 0
	}
	return h.Parts[len(h.Parts)-1].Last
}

// End returns the highest index of any entry or backup.
func (h *History) End() uint64 {
	if len(h.Backups) == 0 {
		return h.Last()
	}
	return max(h.Last(), h.Backups[len(h.Backups)-1].ID.Index)
}

// From returns the parts with the entries from index on.
func (h *History) From(index uint64) []Part {
	at, _ := slices.BinarySearchFunc(h.Parts, index, func(p Part, index uint64) int { return cmp.Compare(p.Last, index) })
	return h.Parts[at:]
}

// Has reports whether h has the entry at index.
func (h *History) Has(index uint64) bool {
	parts := h.From(index)
	return len(parts) > 0 && parts[0].After < index
}

// Read calls visit with each entry from the index first on, and passes over gaps. state is the digest that the cluster
// had after the entry, or zero if that is unknown. An error of visit is returned as it is.
func (h *History) Read(ctx context.Context, first uint64,
	visit func(entry *logfile.Entry, state cluster.Digest) error) error {
	for _, part := range h.From(first) {
		file, err := logfile.Read(part.Path)
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}

		for entry := range file.Entries() {
			if entry.Index < first || entry.Index <= part.After || entry.Index > part.Last {
				continue
			}
			var state cluster.Digest
			if entry.Index == file.Last {
				state = file.State
			}
			if err := visit(&entry, state); err != nil {
				return err
			}
		}
	}
	return nil
}

// String describes h for an operator who has to choose a history.
func (h *History) String() string {
	from, until := h.Period()
	return fmt.Sprintf("from %s to %s, up to entry %d (backups: %d, log files: %d)",
		from.Format(time.RFC3339), until.Format(time.RFC3339), h.End(), len(h.Backups), len(h.Parts))
}

// Absorb makes h the only history of its cluster. others are all the other ones, and must have only backups.
func (h *History) Absorb(others []*History) {
	for _, other := range others {
		for _, backup := range other.Backups {
			if !slices.Contains(h.Backups, backup) {
				h.Backups = append(h.Backups, backup)
			}
		}
	}
	slices.SortStableFunc(h.Backups, func(a, b Backup) int { return cmp.Compare(a.ID.Index, b.ID.Index) })
	h.Name = h.Cluster.String()
	h.Fork = 0
}
