package quorum

import (
	"bytes"
	"cmp"
	"slices"

	"dems/cluster"
)

// The history is the record of past changes, from which front ends serve the change feed. Each record in it is a fact.
// It consists of sealed (finished) segments, followed by one open segment, whose bytes are the tail. Its origin says
// where it begins, which changes when old segments are trimmed. A mark is a position in it.
//
// Apart from trimming, the history only grows, so of any two correct nodes, one has a prefix of the other's history.
// Nodes need not be at the same index to confirm it.

// HistoryReplies are the replies of different voters to one request, at least those of a majority.
type HistoryReplies []*cluster.HistoryReply

// Confirm returns the history after request.Known, as far as a majority of the replies agrees on it. Tails are compared
// byte by byte, so the result may end in the middle of a fact. It reports false if no majority has the same origin.
func (r HistoryReplies) Confirm(request cluster.HistoryRequest, majority int) (cluster.HistoryNews, bool) {
	for _, candidate := range r {
		same := slices.DeleteFunc(slices.Clone(r), func(other *cluster.HistoryReply) bool {
			return !other.Origin.Equal(&candidate.Origin)
		})
		if len(same) >= majority {
			return same.confirmAfterOrigin(request, majority), true
		}
	}
	return cluster.HistoryNews{}, false
}

// confirmAfterOrigin is Confirm for replies with the same origin.
func (r HistoryReplies) confirmAfterOrigin(request cluster.HistoryRequest, majority int) cluster.HistoryNews {
	news := cluster.HistoryNews{Origin: r[0].Origin}

	var sealed [][]cluster.Segment
	for _, reply := range r {
		sealed = append(sealed, reply.Sealed)
	}
	news.Sealed = agreedPrefix(sealed, majority, isSameSegment)

	// A tail continues the confirmed segments only if its node is writing the segment that directly follows them.
	open := max(request.Known.Segment, news.Origin.Segment) + uint64(len(news.Sealed))
	var tails [][]byte
	for _, reply := range r {
		if reply.End.Segment == open {
			tails = append(tails, reply.Tail)
		}
	}
	news.Tail = agreedPrefix(tails, majority, func(a, b *byte) bool { return *a == *b })
	return news
}

func isSameSegment(a, b *cluster.Segment) bool {
	return bytes.Equal(cluster.Append(nil, a, cluster.SegmentFields), cluster.Append(nil, b, cluster.SegmentFields))
}

// agreedPrefix returns the longest list that is a prefix of at least majority of lists.
func agreedPrefix[T any](lists [][]T, majority int, equal func(a, b *T) bool) (longest []T) {
	if len(lists) < majority {
		return nil
	}

	shared := make([]int, len(lists)) // the length of each list's common prefix with the candidate
	for _, candidate := range lists {
		if len(candidate) <= len(longest) {
			continue
		}

		for i, other := range lists {
			shared[i] = 0
			for shared[i] < min(len(candidate), len(other)) && equal(&candidate[shared[i]], &other[shared[i]]) {
				shared[i]++
			}
		}

		slices.Sort(shared)
		if agreed := shared[len(shared)-majority]; agreed > len(longest) {
			longest = candidate[:agreed]
		}
	}
	return longest
}

// Contradict reports whether reply is wrong, because it conflicts with a majority whose replies belong to one history.
// Replies that also conflict with each other prove nothing: reply may be the only correct one.
func (r HistoryReplies) Contradict(reply *cluster.HistoryReply, majority int) bool {
	conflicting := slices.DeleteFunc(slices.Clone(r), func(other *cluster.HistoryReply) bool {
		return canPrecede(reply, other) || canPrecede(other, reply)
	})

	for _, newest := range conflicting {
		agreeing := 0
		for _, other := range conflicting {
			if canPrecede(other, newest) {
				agreeing++
			}
		}
		if agreeing >= majority {
			return true
		}
	}
	return false
}

// canPrecede reports whether a and b can both be correct, with b from the same log index as a or a later one.
func canPrecede(a, b *cluster.HistoryReply) bool {
	isSameOrigin := a.Origin.Equal(&b.Origin)
	switch {
	case a.Applied > b.Applied || a.End.Compare(b.End) > 0: // a is ahead of b
		return false
	case a.Applied == b.Applied && (a.End != b.End || !isSameOrigin): // the same entries must produce the same history
		return false
	case !isSameOrigin: // the history was trimmed in between, so the replies can begin at different segments
		return true
	case len(agreedPrefix([][]cluster.Segment{a.Sealed, b.Sealed}, 2, isSameSegment)) < len(a.Sealed):
		// Sealed segments never change, so b must begin with all those of a.
		return false
	case a.End == b.End:
		return len(a.Sealed) == len(b.Sealed) && bytes.Equal(a.Tail, b.Tail)
	}
	// b is longer. If it has sealed the segment that is open in a, it no longer includes those bytes for comparison.
	return a.End.Segment < b.End.Segment || bytes.HasPrefix(b.Tail, a.Tail)
}

// Acknowledged returns a mark at or after every write that was acknowledged to a client before the request. A reader
// who has the history up to that mark has missed none of them.
//
// A majority has applied each such write, so any majority of the replies includes one that has it. Acknowledged takes
// the majority with the shortest histories, and returns the end of the longest of those. So if a wrong node claims too
// long a history, an additional reply corrects the mark.
func (r HistoryReplies) Acknowledged(majority int) cluster.HistoryMark {
	ends := make([]cluster.HistoryMark, len(r))
	for i, reply := range r {
		ends[i] = reply.End
	}

	slices.SortFunc(ends, cluster.HistoryMark.Compare)
	return ends[majority-1]
}

// Applied returns bounds for the highest log index that a majority has applied. A majority has reached atLeast by now,
// and no majority was beyond atMost before the request. The two can differ, for example while some voters have not
// replied.
func (r HistoryReplies) Applied(majority int) (atLeast, atMost uint64) {
	sorted := slices.SortedFunc(slices.Values(r), func(a, b *cluster.HistoryReply) int {
		return cmp.Compare(a.Applied, b.Applied)
	})
	return sorted[len(sorted)-majority].Applied, sorted[majority-1].Applied
}

// AgreeingExports returns how many of exports, the voters' summaries of a data export, have the same position and parts
// as one.
func AgreeingExports(exports []*cluster.ExportSummary, one *cluster.ExportSummary) (agreeing int) {
	for _, other := range exports {
		if other.Position == one.Position && slices.Equal(other.Parts, one.Parts) {
			agreeing++
		}
	}
	return agreeing
}
