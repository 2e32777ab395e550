package readcheck

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// sellingCluster is a fakeCluster that applies an entry every 5 ms. One of its voters is slow.
type sellingCluster struct {
	*fakeCluster
	slow          cluster.NodeID
	before, after time.Duration // its delays before and after it chooses the state
	isWrong       bool          // the suspect's samples are wrong
}

func (*sellingCluster) Applied() uint64 { return uint64(time.Now().UnixMilli() / 5) }

type sellingVoter struct {
	*sellingCluster
	id cluster.NodeID
}

func (v sellingVoter) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	if v.id == v.slow {
		wait.For(ctx, v.before)
	}
	wait.For(ctx, time.Until(time.Now().Truncate(request.Period).Add(request.Period))) // the next period begins

	sample := cluster.Sample{Voter: cluster.Incarnation{Node: v.id, Number: 1}, Program: cluster.Program{Go: "go"}, Index: v.Applied()}
	sample.Digest[0] = byte(sample.Index) // each entry changes the result
	if v.id == suspect.Node && v.isWrong {
		sample.Digest[1]++
	}
	if v.id == v.slow {
		wait.For(ctx, v.after)
	}
	return sample, ctx.Err()
}

func TestSlowVoterIsComparedDuringASale(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]sellingCluster{
		"the suspect begins 300 ms late": {slow: suspect.Node, before: 300 * ms},
		"the suspect begins 1.9 s late":  {slow: suspect.Node, before: 1900 * ms},
		"the suspect responds late":      {slow: suspect.Node, after: 1900 * ms},
		"the suspect begins 9.5 s late":  {slow: suspect.Node, before: 9500 * ms},
		"the suspect responds very late": {slow: suspect.Node, after: 9500 * ms},
		"the suspect does both":          {slow: suspect.Node, before: 500 * ms, after: 500 * ms},
		"the third voter begins late":    {slow: "n2", before: 900 * ms},
		"the checker begins late":        {slow: "n1", before: 900 * ms},
	} {
		for isWrong, want := range map[bool]quorum.CheckOutcome{true: quorum.CheckReproduced, false: quorum.CheckCleared} {
			synctest.Test(t, func(t *testing.T) {
				c.fakeCluster = new(fakeCluster)
				c.isWrong = isWrong
				checker := &Checker{
					Self: "n1", Logger: slog.New(slog.DiscardHandler), State: &c,
					Voter: func(id cluster.NodeID) Voter { return sellingVoter{&c, id} },
				}
				if got, _ := checker.checkRead(t.Context(), suspect, cluster.Read{}); got != want {
					t.Errorf("%s, wrong %t: got the outcome %d, want %d", name, isWrong, got, want)
				}
			})
		}
	}
}
