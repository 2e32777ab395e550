package cluster

import "context"

const (
	// MaxPackedSealedBytes bounds a compressed segment of the history on the wire and on the disk. The names
	// in the removal of the largest event take about half of that, if they are random.
	MaxPackedSealedBytes = 256 << 20
	// MaxPackedBytes is that bound at level 2.
	MaxPackedBytes = 32 << 20
)

// SegmentServer is a Replica that serves the sealed segments of the history.
type SegmentServer interface {
	// Segment returns a sealed segment, compressed. The caller verifies it by a digest that it trusts.
	// The error is BadRequest if the node has no intact copy, and NotReady if it does not know the
	// segment: it has not been sealed there yet, or was trimmed.
	Segment(ctx context.Context, number uint64) (packed []byte, err error)
}
