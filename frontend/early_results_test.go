package frontend

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/writes"
)

// If the leader is far away, a follower's results can arrive before the leader's reply. The front end therefore asks a
// follower for these "early results" with AwaitResults. farTrip is a round-trip time that counts as far.

// leaderLag is how long after the last vote the leader's reply arrives.
const leaderLag = 5 * farTrip

// lateReplica is a replica that supports AwaitResults, and whose replies to proposals are late.
type lateReplica struct {
	NodeClient
	roundTrip time.Duration
	calls     *awaitCalls
}

// awaitCalls counts the calls of AwaitResults, and the proposals that the front end cancelled before their reply.
type awaitCalls struct{ awaited, cancelled atomic.Int64 }

func (r lateReplica) RoundTrip() (time.Duration, bool) { return r.roundTrip, true }

func (r lateReplica) Propose(ctx context.Context, entry []byte) (batchReply, error) {
	reply, err := r.NodeClient.Propose(ctx, entry)
	time.Sleep(leaderLag)
	if ctx.Err() != nil {
		r.calls.cancelled.Add(1)
	}
	return reply, err
}

func (r lateReplica) AwaitResults(ctx context.Context, session, batch uint64) (batchReply, error) {
	r.calls.awaited.Add(1)
	for {
		reply, err := r.Results(ctx, session, batch)
		if cluster.KindOf(err) != cluster.NotReady || err == nil {
			return reply, err
		}
	}
}

// withLateLeader runs body with a front end whose connections report roundTrip, and whose leader replies late. If the
// front end asks a follower for early results, that follower is n2.
func withLateLeader(t *testing.T, roundTrip time.Duration, body func(h *harness, calls *awaitCalls)) {
	synctest.Test(t, func(t *testing.T) {
		h, calls := &harness{t: t, fake: newFakeCluster(t, 3)}, new(awaitCalls)
		defer h.stop()
		h.fake.delay = func() time.Duration { return farTrip / 2 }
		h.core = h.start("fe1", func(config *Config) {
			dial := config.Dial
			config.Dial = func(address string) NodeClient { return lateReplica{dial(address), roundTrip, calls} }
		})
		h.awaitReady(h.core)

		// The nodes count as far only after the front end has seen long round trips for FarAfter.
		for range 2 {
			h.mustSucceed(addEvent(1, 100), time.Second)
			time.Sleep(writes.FarAfter)
		}
		body(h, calls)
	})
}

func TestResultsOfAFollowerOvertakeTheLeader(t *testing.T) {
	withLateLeader(t, farTrip, func(h *harness, calls *awaitCalls) {
		calls.cancelled.Store(0)             // during the first batch, the nodes still counted as near
		h.mustSucceed(book(1, 1), 3*farTrip) // less than leaderLag
		time.Sleep(time.Second)              // until the leader's reply has arrived and has been judged
		equal(t, int64(0), calls.cancelled.Load())
		equal(t, 0, len(h.reports()))
	})
}

func TestNearFollowersAreNotAskedAhead(t *testing.T) {
	withLateLeader(t, writes.FarRoundTrip-1, func(h *harness, calls *awaitCalls) {
		h.mustSucceed(book(1, 1), time.Second)
		equal(t, int64(0), calls.awaited.Load())
	})
}

func TestWrongEarlyResultsReachNoClient(t *testing.T) {
	otherResults := lies{results: func(_ int, result *dems.Result) { *result = dems.Result{Code: dems.EventFull} }}
	otherBytes := lies{bytes: func(reply *cluster.BatchReply) {
		reply.Results = cluster.AppendResults(nil, []dems.Result{{Code: dems.EventFull}})
	}}

	for _, wrong := range []lies{otherResults, otherBytes} {
		for node := 1; node <= 2; node++ { // the leader, and the follower that is asked
			withLateLeader(t, farTrip, func(h *harness, _ *awaitCalls) {
				h.fake.setLies(h.node(node), wrong)
				equal(t, dems.Booked, h.mustSucceed(book(1, 1), time.Second).Result.Outcome)
				time.Sleep(time.Second) // until the leader's reply has arrived and has been judged

				var strikes []string
				for _, report := range h.reports() {
					strikes = append(strikes, fmt.Sprint(report.Node, " ", report.Strikes))
				}
				equal(t, []string{fmt.Sprintf("n%d 1", node)}, strikes) // one report, of that node's first strike
			})
		}
	}
}
