// Package lineage describes the committed entries of a Raft log by their terms, so that two nodes can
// compare their histories long after the entries were compacted.
//
// Raft never lets two nodes commit different entries at one index. It can still happen if data directories are rolled
// back. The package is pure.
package lineage

import (
	"context"

	"dems/cluster"
)

// MaxSpans is how many terms a lineage remembers. That many fit into one disk page.
const MaxSpans = 128

// Span says that the entries from First to Last are of one term. The term may have more.
type Span struct {
	Term, First, Last uint64
	// Began is the time of the term's first entry in Unix milliseconds, 0 if it is unknown. Nodes that were rolled back
	// can reuse a term's number, and this time tells the two terms apart.
	Began uint64
}

// Lineage is some spans of one history, in order. There may be gaps between them.
type Lineage []Span

// End returns the last span, or the zero one.
func (l Lineage) End() Span {
	if len(l) == 0 {
		return Span{}
	}
	return l[len(l)-1]
}

// Contradicts reports whether two lineages cannot be of one history, and returns an index at which the
// histories differ. A lineage that is only behind another contradicts nothing.
func (l Lineage) Contradicts(other Lineage) (index uint64, found bool) {
	for _, a := range l {
		for _, b := range other {
			if a.contradicts(b) {
				return max(a.First, b.First), true
			}
		}
	}
	return 0, false
}

// contradicts relies on two rules: terms never fall along a log, and a term begins once. For example, if one log has
// term 3 up to index 20, the other cannot have term 4 at index 18.
func (s Span) contradicts(other Span) bool {
	switch {
	case s.Term < other.Term:
		return s.Last >= other.First
	case s.Term > other.Term:
		return other.Last >= s.First
	}
	return s.Began != 0 && other.Began != 0 && s.Began != other.Began
}

// Fields is the binary form of a lineage.
func Fields(c *cluster.Codec, l *Lineage) {
	cluster.List(c, (*[]Span)(l), MaxSpans, 4, func(c *cluster.Codec, s *Span) {
		c.Uints(&s.Term, &s.First, &s.Last, &s.Began)
		c.Check(0 < s.First && s.First <= s.Last, "a span without entries")
	})
}

// Report is a node's answer to a peer that compares their histories.
type Report struct {
	Backup    cluster.BackupID // that the cluster was restored from; other clusters have other histories
	Committed Lineage
}

// Peer is a node that compares histories.
type Peer interface {
	// Lineage returns what the node knows to be committed.
	Lineage(ctx context.Context) (Report, error)
	// Resign asks the leader to replace an incarnation of the calling node, because a majority has
	// another history.
	Resign(ctx context.Context, incarnation uint64) error
}
