package reads

import (
	"context"
	"testing"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// stoppingReplica records a request, and ends the caller's context instead of answering.
type stoppingReplica struct {
	members.Client
	stop  context.CancelFunc
	asked cluster.QueryBatch
}

func (r *stoppingReplica) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	r.asked = batch
	r.stop()
	return cluster.QueryReply{}, ctx.Err()
}

// A node must not answer from before the last acknowledged write. Nor may it answer from before the current topology,
// because a majority of the former voters may have returned newer data.
func TestNodesAnswerAfterTheLastWriteAndTheTopology(t *testing.T) {
	const acknowledged = 20 // the log index of the last write
	// The topology's index is once before that write, and once after it. The later of the two counts.
	for topology, want := range map[uint64]uint64{10: acknowledged, 30: 30} {
		r := &Reader{acknowledged: new(members.Acknowledged)}
		r.acknowledged.Raise(acknowledged)
		q := readingWith(cluster.Query{Kind: cluster.OperationQuery})
		q.view.Configuration.Topology.Index = topology

		ctx, stop := context.WithCancel(t.Context())
		replica := &stoppingReplica{stop: stop}
		r.ask(ctx, members.NewNode("", replica), []*reading{q})
		if got := replica.asked.MinIndex; got != want {
			t.Errorf("topology at %d: the node has to reach the index %d, want %d", topology, got, want)
		}
	}
}

// A read whose data changes too fast ends after its last round, and does not wait for ReadTimeout.
func TestLaggingNodesAreAskedForLimitedRounds(t *testing.T) {
	// Two of three voters have answered, for different versions. With rounds left, the first would be asked again.
	q := readingWith(cluster.Query{Kind: cluster.OperationQuery}, cluster.Answer{Version: 1}, cluster.Answer{Version: 2})
	if new(Reader).askLaggingNodes(t.Context(), q, &undecidedRead{rounds: maxRounds}) {
		t.Errorf("the read continues after %d rounds", maxRounds)
	}
}
