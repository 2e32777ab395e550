package frontend

import (
	"context"
	"math/rand/v2"
	"slices"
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
	withReadyFrontEnd(t, 3, func(h *harness) {
		added := h.mustSucceed(addEvent(1, 5), immediately)
		booked := h.mustSucceed(book(1, 1), immediately)
		view := h.mustSucceed(getEvent(1), immediately)
		h.wantEvent(view, seatCount{capacity: 5, booked: 1})
		if view.Asked != 3 || view.Agreeing < 2 || view.Sequence < booked.Sequence ||
			view.Sequence > uint64(h.fake.logLength()) {
			t.Errorf("got %+v", view)
		}
		list := h.mustSucceed(listEvents(), immediately)
		equal(t, []dems.EventView{{Key: testEvent(1), Capacity: 5, Booked: 1, Revision: 1}}, list.Result.Events)
		scheduled := h.mustSucceed(schedule(1), immediately)
		equal(t, []dems.EventKey{testEvent(1)}, scheduled.Result.Bookings)
		empty := h.mustSucceed(schedule(2), immediately)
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
		if length := h.fake.logLength(); length != int(booked.Sequence) {
			t.Errorf("reads went through the log: the log has %d entries", length)
		}
	})
}

func TestReadWithAFaultyNode(t *testing.T) {
	for name, test := range map[string]struct {
		lie    lies
		change func(w *fakeCluster, n *fakeNode)
	}{
		"dead":         {change: func(w *fakeCluster, n *fakeNode) { w.setReach(n, dead) }},
		"hanging":      {change: func(w *fakeCluster, n *fakeNode) { w.setReach(n, hanging) }},
		"cut":          {change: func(w *fakeCluster, n *fakeNode) { w.setReach(n, disconnected) }},
		"lagging":      {change: func(w *fakeCluster, n *fakeNode) { w.setLagging(n, true) }},
		"unready":      {change: func(w *fakeCluster, n *fakeNode) { w.change(func() { n.unready = true }) }},
		"wrong answer": {lie: lies{answer: answerWith(wrongCapacityOf9)}},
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
				withReadyFrontEnd(t, 3, func(h *harness) {
					h.mustSucceed(addEvent(1, 5), immediately)
					if number == 1 { // the faulty node must not be the leader, because the test also writes
						h.fake.elect(h.node(2))
						waitForPolls() // until the polls have shown the new leader
					}
					h.fake.setLies(h.node(number), test.lie)
					if test.change != nil {
						test.change(h.fake, h.node(number))
					}
					// Fill four events of 5 seats, one after another, and read each booking back.
					for i := range 20 {
						h.mustSucceed(book(i, 1+i/5), immediately)
						view := h.mustSucceed(getEvent(1+i/5), immediately)
						h.wantEvent(view, seatCount{capacity: 5, booked: uint32(1 + i%5)})
						if view.Sequence > uint64(h.fake.logLength()) || view.Sequence == 0 {
							t.Errorf("sequence %d of %d", view.Sequence, h.fake.logLength())
						}
						if i%5 == 4 {
							h.mustSucceed(addEvent(2+i/5, 5), immediately)
						}
					}
				})
			})
		}
	}
}

// With one node dead, the answer of a lagging node is needed. It is asked again.
func TestLaggingNodeIsAskedAgain(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		second := h.start("fe2") // it has acknowledged no write, so a lagging node answers it without waiting
		h.awaitReady(second)
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), dead)
		result := make(chan Reply, 1)
		started := time.Now()
		go func() { result <- h.mustSucceedAt(second, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.fake.setLagging(h.node(3), false)
		reply := <-result
		h.wantEvent(reply, seatCount{capacity: 5})
		h.wantVotes(reply, voteCount{agreeing: 2, asked: 3})
		if took := time.Since(started); took < 100*time.Millisecond {
			t.Errorf("answered after %v, before there was a majority", took)
		}
		if rounds := counterValue(t, second.metrics.Rounds); rounds == 0 {
			t.Error("no node was asked again")
		}
	})
}

// No read waits for a lagging node that does not catch up. The two others are enough, and one of
// them is asked again.
func TestLaggingNodeIsGone(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		second := h.start("fe2")
		h.awaitReady(second)
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLagging(h.node(2), true)
		booked := h.doInBackground(book(1, 1)) // which only n1 applies
		synctest.Wait()
		result := make(chan Reply, 1)
		go func() { result <- h.mustSucceedAt(second, getEvent(1), 10*time.Millisecond) }()
		time.Sleep(10 * time.Millisecond)
		h.fake.setLagging(h.node(2), false)
		h.wantEvent(<-result, seatCount{capacity: 5, booked: 1})
		h.awaitSuccess(booked, 10*time.Millisecond)
	})
}

// Another node claims a version that does not exist. The lagging node is asked for one that does.
func TestLaggingNodeAndHugeVersion(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		second := h.start("fe2")
		h.awaitReady(second)
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(1), lies{answer: hugeVersion})
		result := make(chan Reply, 1)
		go func() { result <- h.mustSucceedAt(second, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.fake.setLagging(h.node(3), false)
		h.wantEvent(<-result, seatCount{capacity: 5})
	})
}

// A lagging node is asked again only once for each version.
func TestLaggingNodesAreAskedOnce(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		second := h.start("fe2")
		h.awaitReady(second)
		h.fake.setLagging(h.node(3), true)
		h.fake.setLagging(h.node(4), true)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(5), hanging)
		queries := func() (asked int) {
			h.fake.change(func() { asked = h.node(3).queries + h.node(4).queries })
			return asked
		}
		before := queries()
		result := make(chan Reply, 1)
		go func() { result <- h.mustSucceedAt(second, getEvent(1), 100*time.Millisecond) }()
		time.Sleep(100 * time.Millisecond)
		h.fake.setLagging(h.node(3), false)
		h.fake.setLagging(h.node(4), false)
		h.wantEvent(<-result, seatCount{capacity: 5})
		if asked := queries() - before; asked > 4 { // two nodes, each asked once and then once more
			t.Errorf("two lagging nodes were asked %d times", asked)
		}
	})
}

// A front end never answers with older data than it has acknowledged. A wrong node and a lagging
// one agree on an old answer. The lagging node has to catch up before its answer counts.
func TestOldAnswersAreNotAMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		past := h.node(2).machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: getEvent(1)})
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(book(1, 1), immediately)
		h.fake.setLies(h.node(2), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { *answer = past }})
		h.mustFail(getEvent(1), dems.NoMajority, requestDeadline)
		// The same holds for a front end that has only read the new data.
		h.fake.setLies(h.node(2), lies{})
		second := h.start("fe2")
		h.awaitReady(second)
		h.fake.setLagging(h.node(3), false)
		h.wantEvent(h.mustSucceedAt(second, getEvent(1), immediately), seatCount{capacity: 5, booked: 1})
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(book(2, 1), immediately)
		h.wantEvent(h.mustSucceedAt(second, getEvent(1), immediately), seatCount{capacity: 5, booked: 2})
		h.fake.setLies(h.node(2), lies{answer: func(_ *cluster.Query, answer *cluster.Answer) { *answer = past }})
		_, err := second.Read(h.t.Context(), getEvent(1))
		wantCode(t, err, dems.NoMajority, "")
	})
}

// A node claims versions that do not exist. Many reads at the same time do not wait for them.
func TestHugeVersionsDelayNoRead(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(1), lies{answer: hugeVersion})
		ctx, cancel := context.WithTimeout(context.Background(), requestDeadline) // shared by all requests
		defer cancel()
		started := time.Now()
		for range 10 {
			var reading sync.WaitGroup
			for range 2 * reads.RetryLimit { // more reads than may ask a node again at the same time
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
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.failLeader(h.node(1), hanging)
		for range 10 {
			h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 5})
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// If no majority has the same version, the nodes "meet": they repeat the read at a common index. That needs neither the
// log nor a leader.
func TestNodesMeetWithoutACommonVersion(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.answerAtDifferentIndexes(isAtAnyIndex)
		h.fake.suspendLeadership()
		length := h.fake.logLength()

		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5})
		equal(t, 1, len(h.mustSucceed(listEvents(), time.Second).Result.Events))
		equal(t, 2, counterValue(t, h.core.metrics.Ordered)) // both reads were retried at a common index
		equal(t, length, h.fake.logLength())

		h.fake.setReach(h.node(2), hanging)
		h.fake.setReach(h.node(3), hanging)
		h.mustFail(getEvent(1), dems.Unavailable, requestDeadline)
	})
}

func TestDisputedReadFailsAloneAndStaysOutOfTheLog(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(3), dead)
		h.fake.setLies(h.node(2), lies{answer: answerWith(wrongCapacityOf9)})
		length := h.fake.logLength()

		h.mustFail(getEvent(1), dems.NoMajority, requestDeadline)
		_, _, err := h.doStream(getEvent(1), getEvent(1))
		wantCode(t, err, dems.NoMajority, "")
		equal(t, length, h.fake.logLength())
		h.mustSucceed(book(1, 1), time.Second)
	})
}

func TestDisputedReadWaitsForASlowThirdNode(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{answer: answerWith(wrongCapacityOf9)})
		h.fake.setLies(h.node(3), lies{answer: func(*cluster.Query, *cluster.Answer) { time.Sleep(time.Second) }})
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5})
	})
}

// A node that pauses, for example on a busy machine, also misses a poll. That must not count as being down.
func TestDisputedReadWaitsForANodeThatHasJustMissedAPoll(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{answer: answerWith(wrongCapacityOf9)})
		h.fake.setReach(h.node(3), dead)
		time.Sleep(members.PollInterval)

		time.AfterFunc(2*reads.ReadTimeout, func() { h.fake.setReach(h.node(3), up) })
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5})
	})
}

func TestDisputedReadDoesNotWaitForANodeThatIsDown(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setLies(h.node(2), lies{answer: answerWith(wrongCapacityOf9)})
		h.fake.setReach(h.node(3), dead)
		time.Sleep(members.PollInterval + members.NodeTimeout)

		h.mustFail(getEvent(1), dems.NoMajority, reads.ReadTimeout)
	})
}

// The reads of a stream are sent concurrently, while the event sells.
func TestReadsOfAStreamNeverGoBackInTime(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const bookings = 200
		h.mustSucceed(addEvent(1, bookings), immediately)
		var selling sync.WaitGroup
		defer selling.Wait()
		selling.Go(func() {
			for number := range bookings {
				h.mustSucceed(book(number, 1), time.Second)
				time.Sleep(time.Millisecond)
			}
		})

		for last := uint32(0); last < bookings; time.Sleep(time.Millisecond) {
			results, _, err := h.doStream(slices.Repeat([]dems.Command{getEvent(1)}, 20)...)
			if err != nil {
				t.Fatal(err)
			}
			for _, result := range results {
				if result.Event.Booked < last {
					t.Fatalf("%d seats were booked, and then %d", last, result.Event.Booked)
				}
				last = result.Event.Booked
			}
		}
	})
}

// Reads succeed although the data changes all the time.
func TestReadWhileDataChanges(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		h.mustSucceed(addEvent(1, 1000), immediately)
		h.fake.setReach(h.node(5), hanging)
		ctx, stop := context.WithCancel(context.Background())
		wrote := make(chan int)
		go func() {
			number := 0
			for ; ctx.Err() == nil; number++ {
				n := h.fake.nodes[number%4] // n1 to n4 take turns at lagging
				h.fake.setLagging(n, true)
				h.mustSucceed(book(number, 1), time.Second)
				time.Sleep(time.Millisecond)
				h.fake.setLagging(n, false)
			}
			wrote <- number
		}()
		last := uint32(0)
		for range 200 {
			view := h.mustSucceed(getEvent(1), reads.ReadTimeout+100*time.Millisecond)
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
		withReadyFrontEnd(t, nodes, func(h *harness) {
			h.mustSucceed(addEvent(1, 1000), immediately)
			random := rand.New(rand.NewPCG(7, 7))
			second := h.start("fe2")
			h.awaitReady(second)
			for i := range 100 {
				lagging := random.Perm(nodes)[:nodes/2] // the largest minority
				for _, number := range lagging {
					h.fake.setLagging(h.fake.nodes[number], true)
				}
				h.mustSucceed(book(i, 1), time.Second)
				if i%25 == 0 { // now and then, a new front end that has seen no earlier result
					second = h.start("fresh")
				}
				h.wantEvent(h.mustSucceedAt(second, getEvent(1), time.Second), seatCount{capacity: 1000, booked: uint32(i + 1)})
				for _, number := range lagging {
					h.fake.setLagging(h.fake.nodes[number], false)
				}
			}
		})
	}
}

func TestUnreadyNodesAreAskedAgain(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.change(func() { h.node(2).unready, h.node(3).unready = true, true })
		result := h.doInBackground(getEvent(1))
		time.Sleep(200 * time.Millisecond)
		h.fake.change(func() { h.node(2).unready = false })
		h.wantEvent(h.awaitSuccess(result, 300*time.Millisecond), seatCount{capacity: 5})
		if counterValue(t, h.core.metrics.Ordered) != 0 {
			t.Error("the read was retried at a common index")
		}
	})
}

// A node rejects a request if the answers together are too large. It then gets smaller requests.
func TestAnswersTooLargeTogether(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const events = 20 // equal reads would share one query
		for event := range events {
			h.mustSucceed(addEvent(event, uint32(1+event)), immediately)
		}

		var refusals atomic.Int32
		h.allLie(lies{refuse: func(batch *cluster.QueryBatch) error {
			if len(batch.Queries) > 3 {
				refusals.Add(1)
				return &cluster.ReplicaError{Kind: cluster.BadRequest}
			}
			return nil
		}})
		h.fake.change(func() { // the reads gather in the queues
			for _, n := range h.fake.nodes {
				n.reach = silent
			}
		})

		var results []<-chan outcome
		for event := range events {
			results = append(results, h.doInBackground(getEvent(event)))
		}
		synctest.Wait()
		for _, n := range h.fake.nodes {
			h.fake.setReach(n, up)
		}

		for event, result := range results {
			h.wantEvent(h.awaitSuccess(result, immediately), seatCount{capacity: uint32(1 + event)})
		}
		if refusals.Load() == 0 {
			t.Error("no request was too large")
		}
	})
}

// The queue of a node that hangs overflows. Reads do not wait for it, and when the node is back, it
// is asked again.
func TestReadQueueOverflows(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(3), hanging)
		for range reads.ReadQueueLimit + 2*cluster.MaxQueries { // more than the queue and the request in flight hold
			if reply := h.mustSucceed(getEvent(1), immediately); reply.Agreeing != 2 {
				t.Fatalf("got %+v", reply)
			}
		}
		if counterValue(t, h.core.metrics.QueueFull) == 0 {
			t.Error("the queue did not overflow")
		}
		h.fake.setReach(h.node(3), up)
		h.fake.setReach(h.node(2), hanging)
		time.Sleep(members.NodeTimeout) // until the requests from before have finished
		h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 5})
	})
}

func TestReadEndsWithItsContext(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), hanging)
		h.fake.setReach(h.node(3), hanging)
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		if _, err := h.core.Read(ctx, getEvent(1)); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}

// A majority gives an answer that cannot be decoded. That is an internal error.
func TestMajorityAnswersRubbish(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.allLie(lies{answer: answerWith(cluster.AppendResults(nil, make([]dems.Result, 2)))}) // a read has one result
		h.mustFail(getEvent(1), dems.Internal, immediately)

		h.allLie(lies{answer: answerWith([]byte("rubbish"))})
		h.mustFail(getEvent(1), dems.Internal, immediately)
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
		h := &harness{t: t, fake: newFakeCluster(t, 1)}
		defer h.stop()

		var asked []time.Time // by the only node, one query at a time
		h.allLie(lies{answer: func(query *cluster.Query, answer *cluster.Answer) {
			if query.Kind != cluster.RegistryQuery {
				return
			}
			if asked = append(asked, time.Now()); len(asked) == 1 {
				*answer = fsm.New(dems.DefaultCities()[:1]).Query(query) // no registration, and the wrong cities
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
	withReadyFrontEnd(t, 3, func(h *harness) {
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
		h.fake.setReach(h.node(1), hanging)
		h.fake.setReach(h.node(2), hanging)
		if _, err := h.core.Registry(ctx); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}
