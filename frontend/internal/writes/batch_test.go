package writes

import (
	"context"
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// These identify a batch in tests for which its session and number do not matter.
const anySession, anyNumber = 1, 1

// hangingReplica answers no proposal.
type hangingReplica struct{ members.Client }

func (hangingReplica) Propose(ctx context.Context, _ []byte) (cluster.BatchReply, error) {
	<-ctx.Done()
	return cluster.BatchReply{}, ctx.Err()
}

// newTestView returns a view with some voters and one node that does not vote.
func newTestView(voters int) *members.View {
	v := &members.View{}
	for i := range voters + 1 {
		n := members.NewNode("", hangingReplica{})
		n.Identify(cluster.NodeID(fmt.Sprint("n", i+1)))
		v.Nodes = append(v.Nodes, n)
	}
	v.Voters = v.Nodes[:voters]
	for _, n := range v.Voters {
		v.Incarnations = append(v.Incarnations, cluster.Incarnation{Node: n.Name()})
	}
	return v
}

// All three voters send a vote in the name of n1. Only that of n1 counts, so the other two have not voted.
func TestVoteInTheNameOfAnotherNode(t *testing.T) {
	v := newTestView(3)
	b, s := newBatch(anySession, anyNumber, nil), &session{}
	for _, n := range v.Voters {
		s.cast(b, n, &cluster.Vote{Node: "n1", Results: cluster.DigestOf([]byte("a"))}, nil)
	}
	if got := b.tally(v); got.Agreeing != 0 || len(b.votes.Ballots()) != 1 {
		t.Errorf("got %+v and %d ballots", got, len(b.votes.Ballots()))
	}
	equal(t, 2, len(b.silent(v)))
}

// Missing results count as wrong results. The node is not asked for them again and again.
func TestReplyWithoutResults(t *testing.T) {
	v := newTestView(3)
	b, s := newBatch(anySession, anyNumber, nil), &session{}
	digest := cluster.DigestOf([]byte("a"))
	for _, n := range v.Voters {
		s.castReply(b, n, &cluster.BatchReply{Vote: cluster.Vote{Node: n.Name(), Results: digest}})
	}
	// The three empty replies agree with each other, so they even win.
	if got := b.tally(v); !got.Won || len(got.Winner.Bytes) != 0 || len(got.Missing) != 0 {
		t.Errorf("got %+v", got)
	}
	if got := b.silent(v); len(got) != 0 {
		t.Errorf("%d are silent", len(got))
	}
}

// Votes under a topology that the front end does not know yet count only once it does.
func TestVotesOfALaterTopology(t *testing.T) {
	v := newTestView(3)
	b, s := newBatch(anySession, anyNumber, nil), &session{}
	for _, n := range v.Voters {
		s.castReply(b, n, &cluster.BatchReply{Vote: cluster.Vote{Node: n.Name(), Topology: 7}})
	}

	v.Configuration.Index = 6
	equal(t, false, b.tally(v).Won)
	v.Configuration.Index = 7
	equal(t, true, b.tally(v).Won)
}

// A batch was proposed again without an abandoned request, so either variant may be the one that the nodes executed.
func TestSplitVoteIsDecidedForTheExecutedVariant(t *testing.T) {
	requests := []*request{requestOf(book(1, 1)), requestOf(book(2, 1))}
	variants := []variant{{cluster.Digest{1}, requests}, {cluster.Digest{2}, requests[1:]}} // each with its entry's digest
	for _, executed := range variants {
		v := newTestView(3)
		b, s := newBatch(anySession, anyNumber, nil), &session{}
		results := cluster.AppendExecuted(nil, make([]dems.Result, len(executed.requests)), executed.entry)
		for _, n := range v.Voters {
			s.castReply(b, n, &cluster.BatchReply{Vote: cluster.Vote{Node: n.Name()}, Results: results})
		}

		decided, _ := b.decideEach(v, variants)
		equal(t, executed.entry, decided.entry)
		equal(t, true, b.decision.Load().Decided())
	}
}

// BenchmarkTally counts the votes of one batch: the leader's results, then the others' digests.
func BenchmarkTally(b *testing.B) {
	for _, voters := range []int{3, 5} {
		b.Run(fmt.Sprint(voters), func(b *testing.B) {
			v, s := newTestView(voters), &session{}
			results := cluster.AppendResults(nil, make([]dems.Result, 64))
			reply := cluster.BatchReply{Results: results,
				Vote: cluster.Vote{Node: "n1", Results: cluster.DigestOf(results)}}
			votes := make([]cluster.Vote, voters)
			for i, n := range v.Voters {
				votes[i] = cluster.Vote{Node: n.Name(), Results: reply.Vote.Results}
			}
			b.ReportAllocs()
			for b.Loop() {
				batch := newBatch(anySession, anyNumber, nil)
				s.castReply(batch, v.Voters[0], &reply)
				for i := 1; !batch.tally(v).Won; i++ {
					s.cast(batch, v.Voters[i], &votes[i], nil)
				}
			}
		})
	}
}
