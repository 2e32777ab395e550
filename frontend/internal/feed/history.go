package feed

import (
	"sort"

	"dems"
	"dems/cluster"
)

// knownHistory is the history as far as a majority has confirmed it. It never changes once the follower
// has published it. Its successors append to its lists.
type knownHistory struct {
	origin  cluster.HistoryOrigin
	sealed  []cluster.Segment   // those that are kept
	tail    []byte              // whole facts of the open segment
	changes []dems.Change       // among them
	mark    cluster.HistoryMark // the end of the tail
	end     dems.Position       // of the last change, or the floor

	applied       uint64 // a majority has applied this index
	appliedAtMost uint64 // no majority had applied a later one when the nodes were last asked
}

// with returns the history with what follows its mark.
func (h *knownHistory) with(news *cluster.HistoryNews) *knownHistory {
	next := new(*h)
	if open := news.End(h.mark).Segment; open != h.mark.Segment {
		next.mark, next.tail, next.changes = cluster.HistoryMark{Segment: open}, nil, nil
	}

	next.origin, next.sealed = news.Origin, append(h.sealed, news.Sealed...)
	next.sealed = next.sealed[len(next.sealed)-int(next.mark.Segment-news.Origin.Segment):]

	switch {
	case len(next.changes) > 0:
	case len(next.sealed) > 0:
		next.end = next.sealed[len(next.sealed)-1].LastChange
	default:
		next.end = next.floor()
	}

	next.appendFacts(news.Tail)
	return next
}

// appendFacts adds the whole facts with which some data begins. Nodes can agree on half a fact.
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

// floor returns the position up to which changes are gone.
func (h *knownHistory) floor() dems.Position { return h.origin.Floor }

// keeps returns HistoryGone unless all changes after a position are kept.
func (h *knownHistory) checkKept(after dems.Position) error {
	if after.Compare(h.floor()) >= 0 {
		return nil
	}
	return dems.Errorf(dems.HistoryGone, "Only the history after %s has been kept, so some changes after %s are missing. "+
		"Start again from GET /v1/export, or omit after to start with the oldest available change.", h.floor(), after)
}

// sealedAfter returns the sealed segments from the first that has a change after a position.
func (h *knownHistory) sealedAfter(after dems.Position) []cluster.Segment {
	return listAfter(h.sealed, after, func(s *cluster.Segment) dems.Position { return s.LastChange })
}

// changesAfter returns the changes that follow a position.
func changesAfter(changes []dems.Change, after dems.Position) []dems.Change {
	return listAfter(changes, after, func(c *dems.Change) dems.Position { return c.ID })
}

// listAfter returns the elements of a sorted list that follow a position.
func listAfter[T any](list []T, after dems.Position, positionOf func(*T) dems.Position) []T {
	return list[sort.Search(len(list), func(i int) bool { return positionOf(&list[i]).Compare(after) > 0 }):]
}
