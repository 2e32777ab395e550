package cluster

import "context"

const (
	// MaxPackedSealedBytes is the maximum size of a compressed history segment, on the wire and on disk. The worst case
	// is the removal of the largest possible event: if its customers and orders have random names, those alone compress
	// to about half of this limit.
	MaxPackedSealedBytes = 256 << 20
	// MaxPackedBytes is the corresponding limit at feature level 2.
	MaxPackedBytes = 32 << 20
)

// SegmentServer is the part of a Replica that serves the sealed segments of the history.
type SegmentServer interface {
	// Segment returns the sealed segment with the given number, compressed. The caller must verify it against a digest
	// that it trusts. The error is BadRequest if the node has no intact copy. It is NotReady if the node's state does
	// not list the segment, because the node has not sealed it yet or has trimmed it.
	Segment(ctx context.Context, number uint64) (packed []byte, err error)
}
