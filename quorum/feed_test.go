package quorum

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"dems/cluster"
)

// segmentLength is the number of bytes in each sealed segment of historyUpTo.
const segmentLength = 5

// historyUpTo returns a node's history when it has length bytes. Each byte is its own offset.
func historyUpTo(length int) *cluster.History {
	h := &cluster.History{Open: cluster.Segment{Number: 1}}
	for offset := range length {
		h.Tail = append(h.Tail, byte(offset))
		if len(h.Tail) == segmentLength {
			h.Open.Digest = cluster.DigestOf(h.Tail)
			h.Sealed = append(h.Sealed, h.Open)
			h.Open, h.Tail = cluster.Segment{Number: h.Open.Number + 1}, nil
		}
	}
	return h
}

// markAt returns the position after length bytes of history. Segments are numbered from 1.
func markAt(length int) cluster.HistoryMark {
	return cluster.HistoryMark{Segment: uint64(length/segmentLength + 1), Offset: uint64(length % segmentLength)}
}

// falsified returns a reply that is wrong in one of several ways. Liars of one kind agree with each other.
func falsified(reply cluster.HistoryReply, kind int) cluster.HistoryReply {
	switch kind {
	case 0: // an invented byte
		reply.Tail = append(slices.Clone(reply.Tail), 0xff)
	case 1: // other bytes
		reply.Tail = bytes.Repeat([]byte{0xff}, len(reply.Tail))
	case 2: // an invented segment
		reply.Sealed = append(slices.Clone(reply.Sealed), cluster.Segment{Number: reply.End.Segment})
		reply.End.Segment++
	case 3: // another beginning, as if the history had been trimmed
		reply.Origin.Floor.Index = 99
	}
	return reply
}

// TestConfirmedHistoryIsRight gives correct nodes any lag, and lets a minority lie.
func TestConfirmedHistoryIsRight(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.SampledFrom([]int{1, 3, 4, 5}).Draw(t, "voters")
		// The front end has known bytes already, and each node has up to 12 more, which spans several segments.
		majority, known := Majority(voters), rapid.IntRange(0, 12).Draw(t, "known")
		liars := rapid.IntRange(0, voters-majority).Draw(t, "liars")
		request := cluster.HistoryRequest{Known: markAt(known)}

		var replies HistoryReplies
		var correct []int // the lengths of the correct nodes' histories
		for i := range voters {
			length := rapid.IntRange(known, known+12).Draw(t, "length")
			reply := historyUpTo(length).Since(request.Known)
			if i < liars {
				reply = falsified(reply, rapid.IntRange(0, 3).Draw(t, "lie"))
			} else {
				correct = append(correct, length)
			}
			replies = append(replies, &reply)
		}

		news, confirmed := replies.Confirm(request, majority)
		end := news.End(request.Known)
		length := int(end.Segment-1)*segmentLength + int(end.Offset) // the inverse of markAt
		right := historyUpTo(length).Since(request.Known)
		sameSealed := slices.EqualFunc(news.Sealed, right.Sealed, func(a, b cluster.Segment) bool {
			return a.Digest == b.Digest
		})
		if !confirmed || !news.Origin.Equal(&right.Origin) || !sameSealed || !bytes.Equal(news.Tail, right.Tail) {
			t.Fatalf("confirmed (%v) %+v, want %+v", confirmed, news, right.HistoryNews)
		}

		slices.Sort(correct)
		if common := markAt(correct[len(correct)-majority]); end.Segment < common.Segment {
			t.Fatalf("confirmed up to %v, but a majority of correct nodes has %v", end, common)
		}
		// Acknowledged is the goal that the confirmed history has to reach, so that it lacks no acknowledged write.
		if acknowledged := replies.Acknowledged(majority); acknowledged.Compare(markAt(slices.Max(correct))) > 0 {
			t.Fatalf("liars have moved the goal to %v, beyond all of %v", acknowledged, correct)
		}
	})
}

// Two of three voters reply, with 6 and 8 bytes. Only 6 are confirmed. But the third voter may have acknowledged all 8,
// so those are the goal that the front end has to wait for. The same bounds apply to the log indexes.
func TestOneLaggingNodeHidesNothing(t *testing.T) {
	ahead, behind := historyUpTo(8).Since(markAt(0)), historyUpTo(6).Since(markAt(0))
	ahead.Applied, behind.Applied = 80, 60
	replies := HistoryReplies{&behind, &ahead}

	news, _ := replies.Confirm(cluster.HistoryRequest{Known: markAt(0)}, Majority(3))
	if end, goal := news.End(markAt(0)), replies.Acknowledged(Majority(3)); end != markAt(6) || goal != markAt(8) {
		t.Errorf("confirmed up to %v with the goal %v, want %v and %v", end, goal, markAt(6), markAt(8))
	}
	if atLeast, atMost := replies.Applied(Majority(3)); atLeast != 60 || atMost != 80 {
		t.Errorf("applied at least %d and at most %d, want 60 and 80", atLeast, atMost)
	}
}
