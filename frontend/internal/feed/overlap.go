package feed

import (
	"bytes"

	"dems/cluster"
)

// A front end can outlive its nodes' history: their folders may be put back from disk snapshots. It must not
// join the new history to the old one. So it asks again for the end of what it knows, and compares.

// overlapBytes is how much of the open segment is asked for again: some facts, with their times.
const overlapBytes = 512

// overlap returns the mark from which the nodes are asked.
func (h *knownHistory) overlap() cluster.HistoryMark {
	if len(h.tail) == 0 && len(h.sealed) > 0 {
		return cluster.HistoryMark{Segment: h.mark.Segment - 1}
	}
	return cluster.HistoryMark{Segment: h.mark.Segment, Offset: h.mark.Offset - min(h.mark.Offset, overlapBytes)}
}

// dropOverlap turns the news after the overlap's mark into those after the history's own. It reports false if
// they belong to another history.
func (h *knownHistory) dropOverlap(news *cluster.HistoryNews) bool {
	from := h.overlap()

	switch {
	case news.Origin.Segment < h.origin.Segment: // every majority has a node that has made the trim
		return false
	case news.Origin.Segment > from.Segment: // all that is known is trimmed
		return true
	case from.Segment < h.mark.Segment && len(news.Sealed) == 0: // a node has yet to seal the last segment
		news.Tail = nil
		return true
	case from.Segment < h.mark.Segment:
		repeated := news.Sealed[0]
		news.Sealed = news.Sealed[1:]
		return repeated.Digest == h.sealed[len(h.sealed)-1].Digest
	case len(news.Sealed) > 0:
		return h.beginsLikeTail(&news.Sealed[0])
	}

	known := h.tail[from.Offset:]
	repeated := news.Tail[:min(len(known), len(news.Tail))]
	news.Tail = news.Tail[len(repeated):]
	return bytes.HasPrefix(known, repeated)
}

// beginsLikeTail reports whether a sealed segment begins with the same fact as the tail. Then the earlier segments
// are the same, and the sealed one takes the tail's place.
func (h *knownHistory) beginsLikeTail(sealed *cluster.Segment) bool {
	if len(h.tail) == 0 {
		return true
	}

	var first cluster.Fact
	cluster.FactFields(cluster.NewReader(h.tail), &first)
	return first.ID == sealed.First && first.Command.Time.Equal(sealed.Began)
}
