package feed

import (
	"sort"

	"dems"
	"dems/cluster"
)

// knownHistory is the history as far as a majority has confirmed it. It never changes once the follower has published
// it. Later versions share the memory of its slices, but only append to them.
type knownHistory struct {
	origin  cluster.HistoryOrigin // where the history begins, after any trims
	sealed  []cluster.Segment     // the descriptions of the sealed segments that have not been trimmed
	tail    []byte                // the encoded facts of the open segment; never ends within a fact
	changes []dems.Change         // the changes among those facts
	mark    cluster.HistoryMark   // where tail ends
	end     dems.Position         // the position of the last change, or the floor if there is none

	applied       uint64 // a majority has applied this log index
	appliedAtMost uint64 // no majority had applied a later index when the nodes were last asked
}

// with returns a copy of h that is extended by news, the history that follows h.mark.
func (h *knownHistory) with(news *cluster.HistoryNews) *knownHistory {
	next := new(*h)
	if open := news.End(h.mark).Segment; open != h.mark.Segment { // the tail has been sealed or trimmed
		next.mark = cluster.HistoryMark{Segment: open}
		next.tail = nil
		next.changes = nil
	}

	next.origin, next.sealed = news.Origin, append(h.sealed, news.Sealed...)
	next.sealed = next.sealed[len(next.sealed)-int(next.mark.Segment-news.Origin.Segment):] // drops the trimmed segments

	switch {
	case len(next.changes) > 0: // the tail has a change, so end is still right
	case len(next.sealed) > 0:
		next.end = next.sealed[len(next.sealed)-1].LastChange
	default:
		next.end = next.floor()
	}

	next.appendFacts(news.Tail)
	return next
}

// appendFacts appends the complete facts at the start of data to the tail. data is the longest prefix that a majority
// shares, so it can end in the middle of a fact. The next round fetches that fact again.
func (h *knownHistory) appendFacts(data []byte) {
	reader, whole := cluster.NewReader(data), 0
	var fact cluster.Fact
	for whole < len(data) {
		fact = cluster.Fact{}
		cluster.FactFields(reader, &fact)
		if reader.Err() != nil {
			break
		}

		whole = len(data) - len(reader.Data())
		if change, changed := fact.Change(); changed {
			h.changes, h.end = append(h.changes, change), change.ID
		}
	}

	h.tail = append(h.tail, data[:whole]...)
	h.mark.Offset += uint64(whole)
}

// floor returns the position up to which changes are no longer available, for example because they were trimmed.
func (h *knownHistory) floor() dems.Position { return h.origin.Floor }

// checkKept returns HistoryGone unless all changes that follow the position after are still available.
func (h *knownHistory) checkKept(after dems.Position) error {
	if after.Compare(h.floor()) >= 0 {
		return nil
	}
	return dems.Errorf(dems.HistoryGone, "Only the history after %s has been kept, so some changes after %s are missing. "+
		"Start again from GET /v1/export, or omit after to start with the oldest available change.", h.floor(), after)
}

// sealedAfter returns the sealed segments, starting with the first that has a change later than after.
func (h *knownHistory) sealedAfter(after dems.Position) []cluster.Segment {
	return listAfter(h.sealed, after, func(s *cluster.Segment) dems.Position { return s.LastChange })
}

// changesAfter returns those of changes that are later than after.
func changesAfter(changes []dems.Change, after dems.Position) []dems.Change {
	return listAfter(changes, after, func(c *dems.Change) dems.Position { return c.ID })
}

// listAfter returns the elements of list, which is sorted by positionOf, that are later than after.
func listAfter[T any](list []T, after dems.Position, positionOf func(*T) dems.Position) []T {
	return list[sort.Search(len(list), func(i int) bool { return positionOf(&list[i]).Compare(after) > 0 }):]
}
