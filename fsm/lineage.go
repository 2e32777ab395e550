package fsm

import (
	"slices"

	"dems/cluster"
)

// Lineage is what a state shows of the restores that have led to it.
type Lineage struct {
	ancestry []cluster.Digest // see Machine.Ancestry
	numbers  uint64           // how many ticket numbers were issued or skipped
	oldest   factMark
}

// Lineage returns the lineage of the state.
func (o *Outline) Lineage() Lineage { return o.lineage }

// DescendsFrom reports whether the cluster of l was restored from a backup of another cluster, directly or through
// others. last must come from that cluster's last backup.
func (l Lineage) DescendsFrom(last Lineage) bool {
	// A cluster that has issued no ticket leaves no trace in the ancestry. Its descendant has skipped numbers, as a
	// restore does, and has the same history, unless the cluster never had any.
	if last.numbers == 0 {
		return l.numbers >= minSkippedNumbers && (last.oldest == factMark{} || l.oldest == last.oldest)
	}

	shared := len(last.ancestry)
	return shared > 0 && len(l.ancestry) > shared && slices.Equal(l.ancestry[:shared], last.ancestry)
}
