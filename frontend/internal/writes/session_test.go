package writes

import (
	"testing"

	"dems/cluster"
)

func TestDecidedBatchesAreBounded(t *testing.T) {
	s := newSession(nil, 1, Target{})
	finish := func(b *Batch) {
		s.batches[b.number] = b
		s.finish(b)
	}
	for number := uint64(1); number <= 3*decidedLimit; number++ {
		finish(newBatch(1, number, nil))
	}
	if s.batches[2*decidedLimit] != nil || s.batches[2*decidedLimit+1] == nil {
		t.Error("the newest batches are not the ones that are kept")
	}
	v := newTestView(1)
	for number := uint64(3*decidedLimit + 1); number <= 4*decidedLimit; number++ {
		b := newBatch(1, number, nil)
		s.castReply(b, v.Nodes[0], &cluster.BatchReply{Vote: cluster.Vote{Node: "n1"}, Results: make([]byte, 1<<20)})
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
	if kept := len(s.batches); kept != decidedByteLimit>>20 {
		t.Errorf("%d batches are kept", kept)
	}
}

// Nodes may let a command of an independent batch overtake one that is held back. That would reorder a stream, and nodes
// below level 6 do not know the flag.
func TestOnlyBatchesOfSingleRequestsAreIndependent(t *testing.T) {
	singles := []*request{requestOf(book(1, 1)), requestOf(book(2, 1))}
	for name, test := range map[string]struct {
		level    cluster.Level
		requests []*request
		want     bool
	}{
		"single requests": {cluster.Level6, singles, true},
		"at level 5":      {cluster.Level5, singles, false},
		"one request":     {cluster.Level6, singles[:1], false},
		"with a stream":   {cluster.Level6, []*request{singles[0], requestOf(book(2, 1), book(2, 2))}, false},
	} {
		p := newTestProposer()
		p.members.View().Configuration.Topology.Level = test.level
		if got := newSession(p, 1, Target{}).begin(1, test.requests).isIndependent; got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
