package feed

import (
	"bytes"

	"dems/cluster"
)

// The nodes' data directories may be rolled back to disk snapshots while a front end keeps running. The front end must
// not append their new history to the old one that it knows. So each request overlaps the end of the known history, and
// the overlapping part of the response is compared with it.

// overlapBytes is how much of the open segment is requested again. It is enough for a few facts, whose times would
// differ after a rollback.
const overlapBytes = 512

// overlap returns the mark from which the history is requested. It is up to overlapBytes before h.mark or, if the open
// segment is still empty, the start of the last sealed segment.
func (h *knownHistory) overlap() cluster.HistoryMark {
	if len(h.tail) == 0 && len(h.sealed) > 0 {
		return cluster.HistoryMark{Segment: h.mark.Segment - 1}
	}
	return cluster.HistoryMark{Segment: h.mark.Segment, Offset: h.mark.Offset - min(h.mark.Offset, overlapBytes)}
}

// dropOverlap removes the part that h already has from news, which begins at h.overlap(). It reports false if that part
// differs from h, which means that the cluster was rolled back.
func (h *knownHistory) dropOverlap(news *cluster.HistoryNews) bool {
	from := h.overlap()

	switch {
	// A trim has been undone. Lagging nodes cannot cause that, because every majority has a node that has applied it.
	case news.Origin.Segment < h.origin.Segment:
		return false
	case news.Origin.Segment > from.Segment: // the overlap has been trimmed, so there is nothing to compare
		return true
	// The overlap is the last sealed segment, but a lagging node has not sealed it yet. So news.Tail is part of that
	// segment, and is not new.
	case from.Segment < h.mark.Segment && len(news.Sealed) == 0:
		news.Tail = nil
		return true
	case from.Segment < h.mark.Segment: // the overlap is the last sealed segment
		repeated := news.Sealed[0]
		news.Sealed = news.Sealed[1:]
		return repeated.Digest == h.sealed[len(h.sealed)-1].Digest
	case len(news.Sealed) > 0: // the open segment has been sealed since
		return h.beginsLikeTail(&news.Sealed[0])
	}

	known := h.tail[from.Offset:]
	repeated := news.Tail[:min(len(known), len(news.Tail))]
	news.Tail = news.Tail[len(repeated):]
	return bytes.HasPrefix(known, repeated)
}

// beginsLikeTail reports whether sealed begins with the same fact as h.tail. If so, the earlier segments are the same,
// too, and sealed can replace the tail.
func (h *knownHistory) beginsLikeTail(sealed *cluster.Segment) bool {
	if len(h.tail) == 0 {
		return true
	}

	var first cluster.Fact
	cluster.FactFields(cluster.NewReader(h.tail), &first)
	return first.ID == sealed.First && first.Command.Time.Equal(sealed.Began)
}
