package writes

import (
	"testing"

	"dems/cluster"
)

// A session keeps decided batches, to judge late votes. It limits both their number and the size of their results.
func TestDecidedBatchesAreBounded(t *testing.T) {
	s := newSession(nil, anySession, Target{})
	finish := func(b *Batch) {
		s.batches[b.number] = b
		s.finish(b)
	}
	for number := uint64(1); number <= 3*decidedLimit; number++ {
		finish(newBatch(anySession, number, nil))
	}
	if s.batches[2*decidedLimit] != nil || s.batches[2*decidedLimit+1] == nil {
		t.Error("the newest batches are not the ones that are kept")
	}

	// With large results, the limit on bytes is reached first.
	const resultBytes = 1 << 20
	v := newTestView(1) // a single voter, whose reply decides
	for number := uint64(3*decidedLimit + 1); number <= 4*decidedLimit; number++ {
		b := newBatch(anySession, number, nil)
		s.castReply(b, v.Nodes[0], &cluster.BatchReply{Vote: cluster.Vote{Node: "n1"}, Results: make([]byte, resultBytes)})
		count := b.tally(v)
		b.decide(v, &count, nil)
		finish(b)
		bytes := 0
		for _, kept := range s.batches {
			bytes += kept.resultBytes()
		}
		if bytes > decidedByteLimit || bytes != s.decidedBytes {
			t.Fatalf("%d bytes are kept, counted as %d", bytes, s.decidedBytes)
		}
	}
	if kept := len(s.batches); kept != decidedByteLimit/resultBytes {
		t.Errorf("%d batches are kept", kept)
	}
}

// The nodes hold a command back if similar ones have triggered a bug. In a batch that is marked as independent, later
// commands may overtake it. That would reorder a batch stream.
func TestOnlyBatchesOfSingleRequestsAreIndependent(t *testing.T) {
	singles := []*request{requestOf(book(1, 1)), requestOf(book(2, 1))}
	for name, test := range map[string]struct {
		requests []*request
		want     bool
	}{
		"single requests": {requests: singles, want: true},
		"one request":     {requests: singles[:1], want: false}, // nothing could overtake it
		"with a stream": {
			requests: []*request{singles[0], requestOf(book(2, 1), book(2, 2))}, want: false,
		},
	} {
		p := newTestProposer()
		if got := newSession(p, anySession, Target{}).begin(anyNumber, test.requests).isIndependent; got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
