package fsm

import (
	"slices"

	"dems/cluster"
)

// Lineage is what a state shows of the restores that have led to it.
type Lineage struct {
	ancestry []cluster.Digest // see Machine.Ancestry
	numbers  uint64           // how many ticket numbers were issued or skipped
}

// Lineage returns the lineage of the state.
func (o *Outline) Lineage() Lineage { return o.lineage }

// DescendsFrom reports whether the cluster of l was restored from a backup of another cluster, directly or through
// others. last must come from that cluster's last backup.
func (l Lineage) DescendsFrom(last Lineage) bool {
	// A cluster that has issued no ticket leaves no trace in the ancestry, but it has no sales to lose either. So any
	// cluster that has skipped numbers, as a restore does, counts as its descendant.
	if last.numbers == 0 {
		return l.numbers >= minSkippedNumbers
	}

	shared := len(last.ancestry)
	return shared > 0 && len(l.ancestry) > shared && slices.Equal(l.ancestry[:shared], last.ancestry)
}
