package frontend

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/reads"
	"dems/fsm"
)

func counterValue(t *testing.T, counter prometheus.Counter) int {
	t.Helper()
	var metric dto.Metric
	if err := counter.Write(&metric); err != nil {
		t.Fatal(err)
	}
	return int(metric.GetCounter().GetValue())
}

func TestReadNeedsAMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		added := h.must(addEvent(1, 5), 0)
		booked := h.must(book(1, 1), 0)
		view := h.must(getEvent(1), 0)
		h.wantView(view, 5, 1)
		if view.Asked != 3 || view.Agreeing < 2 || view.Sequence < booked.Sequence ||
			view.Sequence > uint64(h.w.length()) {
			t.Errorf("got %+v", view)
		}
		list := h.must(listEvents(), 0)
		equal(t, []dems.EventView{{Key: testEvent(1), Capacity: 5, Booked: 1}}, list.Result.Events)
		plan := h.must(schedule(1), 0)
		equal(t, []dems.EventKey{testEvent(1)}, plan.Result.Bookings)
		empty := h.must(schedule(2), 0)
		if len(empty.Result.Bookings) != 0 || empty.Sequence < added.Sequence {
			t.Errorf("got %+v", empty)
		}
		missing, err := h.do(getEvent(2))
		if err != nil || missing.Result.Code != dems.EventNotFound {
			t.Errorf("got %+v, %v", missing, err)
		}
		forbidden := listEvents()
		forbidden.By = testCustomer(1)
		refused, err := h.do(forbidden)
		if err != nil || refused.Result.Code != dems.ForbiddenRole {
			t.Errorf("got %+v, %v", refused, err)
		}
		if length := h.w.length(); length != int(booked.Sequence) {
			t.Errorf("reads were ordered: the log has %d entries", length)
		}
	})
}

func TestReadWithAFaultyNode(t *testing.T) {
	for name, test := range map[string]struct {
		lie    lies
		change func(w *fakeCluster, n *fakeNode)
	}{
		"dead":         {change: func(w *fakeCluster, n *fakeNode) { w.set(n, dead) }},
		"hanging":      {change: func(w *fakeCluster, n *fakeNode) { w.set(n, hanging) }},
		"cut":          {change: func(w *fakeCluster, n *fakeNode) { w.set(n, cut) }},
		"lagging":      {change: func(w *fakeCluster, n *fakeNode) { w.setLagging(n, true) }},
		"unready":      {change: func(w *fakeCluster, n *fakeNode) { w.change(func() { n.unready = true }) }},
		"wrong answer": {lie: lies{answer: answerWith(capacity9)}},
		"rubbish":      {lie: lies{answer: answerWith([]byte("rubbish"))}},
		"no answer":    {lie: lies{answer: answerWith(nil)}},
		"huge version": {lie: lies{answer: hugeVersion}},
		"low version":  {lie: lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { answer.Version = 0 }}},
		"huge version and wrong": {lie: lies{answer: func(_ *cluster.Query, answer *cluster.Answer) {
			answer.Version, answer.Result = 1<<62, nil
		}}},
		"huge index":  {lie: lies{query: func(reply *cluster.QueryReply) { reply.Applied = 1 << 62 }}},
		"low index":   {lie: lies{query: func(reply *cluster.QueryReply) { reply.Applied = 0 }}},
		"few answers": {lie: lies{query: func(reply *cluster.QueryReply) { reply.Answers = reply.Answers[1:] }}},
		"many answers": {lie: lies{query: func(reply *cluster.QueryReply) {
			reply.Answers = append(reply.Answers, reply.Answers...)
		}}},
		"another node": {lie: lies{query: func(reply *cluster.QueryReply) { reply.Node = "n9" }}},
		"refuses": {lie: lies{refuse: func(*cluster.QueryBatch) error {
			return &cluster.ReplicaError{Kind: cluster.BadRequest}
		}}},
		"unknown error": {lie: lies{refuse: func(*cluster.QueryBatch) error { return context.Canceled }}},
	} {
		for number := 1; number <= 3; number++ { // whichever node is wrong
			t.Run(name, func(t *testing.T) {
				ready(t, 3, func(h *harness) {
					h.must(addEvent(1, 5), 0)
					if number == 1 {
						h.w.elect(h.node(2))
						time.Sleep(2 * members.PollInterval) // until the polls have shown the new leader
					}
					h.w.setLies(h.node(number), test.lie)
					if test.change != nil {
						test.change(h.w, h.node(number))
					}
					for i := range 20 {
						h.must(book(i, 1+i/5), 0)
						view := h.must(getEvent(1+i/5), 0)
						h.wantView(view, 5, uint32(1+i%5))
						if view.Sequence > uint64(h.w.length()) || view.Sequence == 0 {
							t.Errorf("sequence %d of %d", view.Sequence, h.w.length())
						}
						if i%5 == 4 {
							h.must(addEvent(2+i/5, 5), 0)
						}
					}
				})
			})
		}
	}
}

// With one node dead, the answer of a lagging node is needed. It is asked again.
func TestLaggingNodeIsAskedAgain(t *testing.T) {
	ready(t, 3, func(h *harness) {
		fresh := h.start("fe2") // it has acknowledged nothing
		h.awaitReady(fresh)
		h.w.setLagging(h.node(3), true)
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(2), dead)
		result := make(chan Reply, 1)
		started := time.Now()
		go func() { result <- h.mustAt(fresh, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.w.setLagging(h.node(3), false)
		reply := <-result
		h.wantView(reply, 5, 0)
		h.wantVotes(reply, 2, 3)
		if took := time.Since(started); took < 100*time.Millisecond {
			t.Errorf("answered after %v, before there was a majority", took)
		}
		if rounds := counterValue(t, fresh.metrics.Rounds); rounds == 0 {
			t.Error("no node was asked again")
		}
	})
}

// No read waits for a lagging node that does not catch up. The two others are enough, and one of
// them is asked again.
func TestLaggingNodeIsGone(t *testing.T) {
	ready(t, 3, func(h *harness) {
		fresh := h.start("fe2")
		h.awaitReady(fresh)
		h.w.setLagging(h.node(3), true)
		h.must(addEvent(1, 5), 0)
		h.w.setLagging(h.node(2), true)
		booked := h.background(book(1, 1)) // which only n1 applies
		synctest.Wait()
		result := make(chan Reply, 1)
		go func() { result <- h.mustAt(fresh, getEvent(1), 10*time.Millisecond) }()
		time.Sleep(10 * time.Millisecond)
		h.w.setLagging(h.node(2), false)
		h.wantView(<-result, 5, 1)
		h.await(booked, 10*time.Millisecond)
	})
}

// Another node claims a version that does not exist. The lagging node is asked for one that does.
func TestLaggingNodeAndHugeVersion(t *testing.T) {
	ready(t, 3, func(h *harness) {
		fresh := h.start("fe2")
		h.awaitReady(fresh)
		h.w.setLagging(h.node(3), true)
		h.must(addEvent(1, 5), 0)
		h.w.setLies(h.node(1), lies{answer: hugeVersion})
		result := make(chan Reply, 1)
		go func() { result <- h.mustAt(fresh, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.w.setLagging(h.node(3), false)
		h.wantView(<-result, 5, 0)
	})
}

// A lagging node is asked again only once for each version.
func TestLaggingNodesAreAskedOnce(t *testing.T) {
	ready(t, 5, func(h *harness) {
		fresh := h.start("fe2")
		h.awaitReady(fresh)
		h.w.setLagging(h.node(3), true)
		h.w.setLagging(h.node(4), true)
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(5), hanging)
		queries := func() (asked int) {
			h.w.change(func() { asked = h.node(3).queries + h.node(4).queries })
			return asked
		}
		before := queries()
		result := make(chan Reply, 1)
		go func() { result <- h.mustAt(fresh, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.w.setLagging(h.node(3), false)
		h.w.setLagging(h.node(4), false)
		h.wantView(<-result, 5, 0)
		if asked := queries() - before; asked > 4 {
			t.Errorf("two lagging nodes were asked %d times", asked)
		}
	})
}

// A front end never answers with older data than it has acknowledged. A wrong node and a lagging
// one agree on an old answer. The lagging node has to catch up before its answer counts.
func TestOldAnswersAreNotAMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		past := h.node(2).machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: getEvent(1)})
		h.w.setLagging(h.node(3), true)
		h.must(book(1, 1), 0)
		h.w.setLies(h.node(2), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { *answer = past }})
		h.wantView(h.must(getEvent(1), reads.ReadTimeout), 5, 1)
		// The same holds for a front end that has only read the new data.
		h.w.setLies(h.node(2), lies{})
		second := h.start("fe2")
		h.awaitReady(second)
		h.w.setLagging(h.node(3), false)
		h.wantView(h.mustAt(second, getEvent(1), 0), 5, 1)
		h.w.setLagging(h.node(3), true)
		h.must(book(2, 1), 0)
		h.wantView(h.mustAt(second, getEvent(1), 0), 5, 2)
		h.w.setLies(h.node(2), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { *answer = past }})
		h.wantView(h.mustAt(second, getEvent(1), reads.ReadTimeout), 5, 2)
	})
}

// A node claims versions that do not exist. Many reads at the same time do not wait for them.
func TestHugeVersionsDelayNoRead(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.setLies(h.node(1), lies{answer: hugeVersion})
		ctx, cancel := context.WithTimeout(context.Background(), requestDeadline) // shared by all requests
		defer cancel()
		started := time.Now()
		for range 10 {
			var reading sync.WaitGroup
			for range 2 * reads.RetryLimit {
				reading.Go(func() {
					reply, err := h.core.Read(ctx, getEvent(1))
					if err != nil || reply.Result.Event.Capacity != 5 {
						t.Errorf("got %+v, %v", reply, err)
					}
				})
			}
			reading.Wait()
		}
		if took := time.Since(started); took > 0 {
			t.Errorf("took %v", took)
		}
		synctest.Wait()
		if waiting := h.core.reader.Retrying(); waiting != 0 {
			t.Errorf("%d nodes are still being asked again", waiting)
		}
	})
}

func TestReadNeedsNoLeader(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.retire(h.node(1), hanging)
		for range 10 {
			h.wantView(h.must(getEvent(1), 0), 5, 0)
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// If no majority ever has the same version, the read is ordered through the log.
func TestReadIsOrderedWithoutACommonVersion(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		for i, n := range h.w.nodes {
			h.w.setLies(n, lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { answer.Version += uint64(i) }})
		}
		reply := h.must(getEvent(1), reads.ReadTimeout)
		h.wantView(reply, 5, 0)
		if reply.Sequence != uint64(h.w.length()) || counterValue(t, h.core.metrics.Ordered) != 1 {
			t.Errorf("the read was not ordered: %+v", reply)
		}
		// The read needs the log, and there is no leader. It is unavailable, never indeterminate.
		h.w.suspendLeadership()
		h.fails(getEvent(1), dems.Unavailable, requestDeadline)
		h.w.elect(h.node(1))
		for _, n := range h.w.nodes {
			h.w.setLies(n, lies{})
		}
		h.w.set(h.node(2), hanging)
		h.w.set(h.node(3), hanging)
		h.fails(getEvent(1), dems.Unavailable, requestDeadline)
	})
}

// A list is never ordered through the log: it may be too long. The nodes answer for an index that
// they have in common.
func TestListIsNotOrdered(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		for i, n := range h.w.nodes {
			h.w.setLies(n, lies{answer: func(q *cluster.Query, answer *cluster.Answer) {
				if q.Kind == cluster.OperationQuery {
					answer.Version += uint64(i)
				}
			}})
		}
		length := h.w.length()
		if reply := h.must(listEvents(), members.NodeTimeout+reads.ReadTimeout); len(reply.Result.Events) != 1 || h.w.length() != length {
			t.Errorf("%+v, and the log has %d more entries", reply, h.w.length()-length)
		}
	})
}

// Reads succeed although the data changes all the time.
func TestReadWhileDataChanges(t *testing.T) {
	ready(t, 5, func(h *harness) {
		h.must(addEvent(1, 1000), 0)
		h.w.set(h.node(5), hanging)
		ctx, stop := context.WithCancel(context.Background())
		wrote := make(chan int)
		go func() {
			number := 0
			for ; ctx.Err() == nil; number++ {
				n := h.w.nodes[number%4]
				h.w.setLagging(n, true)
				h.must(book(number, 1), time.Second)
				time.Sleep(time.Millisecond)
				h.w.setLagging(n, false)
			}
			wrote <- number
		}()
		last := uint32(0)
		for range 200 {
			view := h.must(getEvent(1), reads.ReadTimeout+100*time.Millisecond)
			if view.Result.Event.Booked < last {
				t.Errorf("%d seats were booked, and then %d", last, view.Result.Event.Booked)
			}
			last = view.Result.Event.Booked
			time.Sleep(time.Millisecond)
		}
		stop()
		if number := uint32(<-wrote); last == 0 || last > number {
			t.Errorf("%d seats seen, %d booked", last, number)
		}
	})
}

// Every read after an acknowledged write sees it, through any front end and with any node lagging.
func TestReadAfterWriteThroughAnotherFrontEnd(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		ready(t, nodes, func(h *harness) {
			h.must(addEvent(1, 1000), 0)
			random := rand.New(rand.NewPCG(7, 7))
			second := h.start("fe2")
			h.awaitReady(second)
			for i := range 100 {
				lagging := random.Perm(nodes)[:nodes/2]
				for _, number := range lagging {
					h.w.setLagging(h.w.nodes[number], true)
				}
				h.must(book(i, 1), time.Second)
				if i%25 == 0 { // one without any history
					second = h.start("fresh")
				}
				h.wantView(h.mustAt(second, getEvent(1), time.Second), 1000, uint32(i+1))
				for _, number := range lagging {
					h.w.setLagging(h.w.nodes[number], false)
				}
			}
		})
	}
}

func TestUnreadyNodesAreAskedAgain(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.change(func() { h.node(2).unready, h.node(3).unready = true, true })
		result := h.background(getEvent(1))
		time.Sleep(200 * time.Millisecond)
		h.w.change(func() { h.node(2).unready = false })
		h.wantView(h.await(result, 300*time.Millisecond), 5, 0)
		if counterValue(t, h.core.metrics.Ordered) != 0 {
			t.Error("the read was ordered")
		}
	})
}

// A node rejects a request if the answers together are too large. It then gets smaller requests.
func TestAnswersTooLargeTogether(t *testing.T) {
	ready(t, 3, func(h *harness) {
		const events = 20 // equal reads would share one query
		for event := range events {
			h.must(addEvent(event, uint32(1+event)), 0)
		}

		var refusals atomic.Int32
		h.allLie(lies{refuse: func(batch *cluster.QueryBatch) error {
			if len(batch.Queries) > 3 {
				refusals.Add(1)
				return &cluster.ReplicaError{Kind: cluster.BadRequest}
			}
			return nil
		}})
		h.w.change(func() { // the reads gather in the queues
			for _, n := range h.w.nodes {
				n.reach = silent
			}
		})

		var results []<-chan outcome
		for event := range events {
			results = append(results, h.background(getEvent(event)))
		}
		synctest.Wait()
		for _, n := range h.w.nodes {
			h.w.set(n, up)
		}

		for event, result := range results {
			h.wantView(h.await(result, 0), uint32(1+event), 0)
		}
		if refusals.Load() == 0 {
			t.Error("no request was too large")
		}
	})
}

// The queue of a node that hangs overflows. Reads do not wait for it, and when the node is back, it
// is asked again.
func TestReadQueueOverflows(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(3), hanging)
		for range reads.ReadQueueLimit + 2*cluster.MaxQueries {
			if took := h.must(getEvent(1), 0); took.Agreeing != 2 {
				t.Fatalf("got %+v", took)
			}
		}
		if counterValue(t, h.core.metrics.QueueFull) == 0 {
			t.Error("the queue did not overflow")
		}
		h.w.set(h.node(3), up)
		h.w.set(h.node(2), hanging)
		time.Sleep(members.NodeTimeout)
		h.wantView(h.must(getEvent(1), 0), 5, 0)
	})
}

func TestReadEndsWithItsContext(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(2), hanging)
		h.w.set(h.node(3), hanging)
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		if _, err := h.core.Read(ctx, getEvent(1)); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}

// A majority gives an answer that cannot be decoded. That is an internal error.
func TestMajorityAnswersRubbish(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.allLie(lies{answer: answerWith(cluster.AppendResults(nil, make([]dems.Result, 2)))}) // a read has one result
		h.fails(getEvent(1), dems.Internal, 0)

		h.allLie(lies{answer: answerWith([]byte("rubbish"))})
		h.fails(getEvent(1), dems.Internal, 0)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if _, err := h.core.Registry(ctx); dems.CodeOf(err) != dems.Internal {
			t.Errorf("got %v", err)
		}
	})
}

// Before the first node has registered, the registry is not that of the cluster yet. The front end reads it again
// after a pause.
func TestCitiesAwaitTheFirstRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, w: newFakeCluster(t, 1)}
		defer h.stop()

		var asked []time.Time // by the only node, one query at a time
		h.allLie(lies{answer: func(query *cluster.Query, answer *cluster.Answer) {
			if query.Kind != cluster.RegistryQuery {
				return
			}
			if asked = append(asked, time.Now()); len(asked) == 1 {
				*answer = fsm.New(dems.DefaultCities()[:1]).Query(query)
			}
		}})
		h.core = h.start("fe1")
		h.awaitReady(h.core)

		equal(t, dems.DefaultCities(), *h.core.reader.FirstCities())
		if len(asked) != 2 || !asked[1].After(asked[0]) {
			t.Errorf("the registry was read at %v, want twice with a pause", asked)
		}
	})
}

func TestRegistryNeedsAMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.awaitReady(h.start("fe2"))
		ctx, cancel := context.WithTimeout(context.Background(), requestDeadline)
		defer cancel()
		registry, err := h.core.Registry(ctx)
		if err != nil {
			t.Fatal(err)
		}
		equal(t, dems.DefaultCities(), registry.Cities)
		if len(registry.Nodes) != 3 || len(registry.FrontEnds) != 2 || registry.FrontEnds[1].Address != "http://fe2" {
			t.Errorf("got %+v", registry)
		}
		h.w.set(h.node(1), hanging)
		h.w.set(h.node(2), hanging)
		if _, err := h.core.Registry(ctx); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}
