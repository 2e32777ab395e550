package timeline

import (
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// The files of a cluster are merged in the order of their first entries. Each is compared with the end of every history
// so far. In this example, a letter stands for an entry's hash:
//
//	index    1 2 3 4 5 6 7 8 9
//	file 1   a b c d               begins history A
//	file 2       c d e             agrees with A, and adds e
//	file 3         d x y           contradicts A at 5, so it begins history B, which shares a b c with A
//	file 4                 p q     has nothing to compare, so it joins the history that ended last before it began

// window holds the hashes of consecutive entries. A zero hash is unknown.
type window struct {
	first  uint64
	hashes []cluster.Digest
}

// compare reports whether next, which begins no earlier than w, has an entry in common with it. differs is the first
// index at which they have different entries, or 0.
func (w window) compare(next window) (shares bool, differs uint64) {
	var unknown cluster.Digest
	overlap := w.hashes[min(next.first-w.first, uint64(len(w.hashes))):]
	for i := range min(len(overlap), len(next.hashes)) {
		switch own, other := overlap[i], next.hashes[i]; {
		case own == unknown || other == unknown:
		case own == other:
			shares = true
		default:
			return shares, next.first + uint64(i)
		}
	}
	return shares, 0
}

// summarize returns the part for a whole file, and the hashes of its entries and of the one before them.
func summarize(path string, file *logfile.Range) (Part, window) {
	part := Part{Path: path, After: file.After, Last: file.Last}
	hashes := window{first: file.After, hashes: []cluster.Digest{file.Previous}}
	for entry := range file.Entries() {
		hashes.hashes = append(hashes.hashes, entry.Hash())
		// The first entries of a cluster are written without a leader, and have no time.
		if part.From.UnixMilli() <= 0 || entry.AppendedAt.Before(part.From) {
			part.From = entry.AppendedAt
		}
		if entry.AppendedAt.After(part.Until) {
			part.Until = entry.AppendedAt
		}
	}
	return part, hashes
}

// family holds the histories of one cluster.
type family struct {
	cluster   cluster.ID
	histories []*History
	fork      uint64 // see History.Fork
}

// addFile merges file, which must begin no earlier than any file before it.
func (f *family) addFile(path string, file *logfile.Range) {
	part, hashes := summarize(path, file)
	var (
		isMerged bool
		isBranch bool       // the file begins like some history, and then contradicts it
		unlinked []*History // those that end before the file begins
	)
	branch := &History{Cluster: f.cluster, origin: hashes.hashes[1]}
	fork := uint64(1) // unless a hash shows where it parts from the others, it may differ from the first entry on

	for _, h := range f.histories {
		switch shares, differs := h.recent.compare(hashes); {
		case shares && differs == 0:
			h.extend(part, hashes)
			isMerged = true
		case shares:
			branch.Parts = h.upTo(part.After)
			branch.origin = hashes.hashes[differs-hashes.first]
			fork = differs
			isBranch = true
		case differs == 0:
			unlinked = append(unlinked, h)
		}
	}
	if isMerged {
		return
	}

	if earlier := closestBefore(unlinked, part.After, part.From); len(earlier) > 0 && !isBranch {
		earlier[0].extend(part, hashes)
		return
	}
	branch.extend(part, hashes)
	f.begin(branch, fork)
}

// begin adds h, which may differ from the other histories from the index fork on.
func (f *family) begin(h *History, fork uint64) {
	if len(f.histories) > 0 && (f.fork == 0 || fork < f.fork) {
		f.fork = fork
	}
	f.histories = append(f.histories, h)
}

// extend adds the entries of part that h lacks.
func (h *History) extend(part Part, hashes window) {
	if part.Last > h.Last() {
		part.After = max(part.After, h.Last())
		h.Parts = append(h.Parts, part)
		h.recent = hashes
	}
}

// upTo returns a copy of the parts that ends at index.
func (h *History) upTo(index uint64) (parts []Part) {
	for _, part := range h.Parts {
		if part.After < index {
			part.Last = min(part.Last, index)
			parts = append(parts, part)
		}
	}
	return parts
}

// addBackup adds backup, whose index must be no lower than that of any backup before it, after all files.
//
// Every history that has an entry at the backup's index gets it, because a digest will show whether that is right. If
// the backup may also hold sales that no log has, and its history is in doubt, it is listed as a history of its own.
// That leaves the choice to the operator.
func (f *family) addBackup(backup Backup) {
	index := backup.ID.Index
	logs := f.those(func(h *History) bool { return len(h.Parts) > 0 })
	owners := f.those(func(h *History) bool { return h.Has(index) || h.Has(index+1) })
	// The time of a backup comes from another clock than that of an entry.
	latest, earliest := backup.At.Add(cluster.MaxAhead), backup.At.Add(-cluster.MaxAhead)

	var isPlaced bool
	switch isBeyondALog := slices.ContainsFunc(logs, func(h *History) bool { return h.Last() < index }); {
	case len(logs) > 1 && isBeyondALog:
		isPlaced = slices.ContainsFunc(owners, func(h *History) bool { return h.From(index)[0].isAbout(backup.At) })
	case len(owners) > 0: // a backup that is much newer than the entries at its index was taken after a rollback
		isPlaced = slices.ContainsFunc(owners, func(h *History) bool { return h.From(index)[0].Until.After(earliest) })
	default:
		owners = closestBefore(logs, index, latest)
		isPlaced = len(owners) > 0
	}

	if !isPlaced {
		own := closestBefore(f.those(func(h *History) bool { return len(h.Parts) == 0 }), index, backup.At)
		if len(own) == 0 {
			own = []*History{{Cluster: f.cluster, origin: backup.ID.Digest}}
			f.begin(own[0], index)
		}
		owners = append(owners, own...)
	}
	for _, h := range owners {
		h.Backups = append(h.Backups, backup)
	}
}

func (f *family) those(matches func(*History) bool) []*History {
	return slices.DeleteFunc(slices.Clone(f.histories), func(h *History) bool { return !matches(h) })
}

// isAbout reports whether the file of p has entries from about the time at. The margin allows for the name of a backup,
// which has only whole seconds, and is chosen before the backup's last entry is appended.
func (p Part) isAbout(at time.Time) bool {
	const margin = 2 * time.Second
	return at.After(p.From.Add(-margin)) && at.Before(p.Until.Add(margin))
}

// closestBefore guesses which of histories reached index at the time at, where no hash shows that. It returns those
// whose last file or backup up to index is the latest before that time. A rollback within a gap is therefore taken for
// a plain gap. Even then, no state mixes two histories, because no replay crosses a gap.
func closestBefore(histories []*History, index uint64, at time.Time) (closest []*History) {
	var latest time.Time
	// at may already include one such margin.
	future := time.Now().Add(2 * cluster.MaxAhead)
	for _, h := range histories {
		ended := h.timeUpTo(index)
		if ended.After(future) && !at.After(future) { // the clock was ahead, which is no sign of a rollback
			ended = time.Time{}
		}

		switch {
		case ended.After(at):
		case ended.After(latest):
			latest = ended
			closest = []*History{h}
		case ended.Equal(latest):
			closest = append(closest, h)
		}
	}
	return closest
}

// timeUpTo returns the time of the last file that ends at or before index, or of the last backup if h has no files. It
// is zero if there is none.
func (h *History) timeUpTo(index uint64) time.Time {
	if len(h.Parts) == 0 {
		return h.Backups[len(h.Backups)-1].At
	}
	if count := len(h.Parts) - len(h.From(index+1)); count > 0 {
		return h.Parts[count-1].Until
	}
	return time.Time{}
}
