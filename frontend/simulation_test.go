package frontend

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/test/testscale"
)

// simulation is one run. Clients send requests to one or two front ends, while leaders change,
// messages take time, and at most one node at a time is wrong or unreachable. Every request has to
// succeed. Afterwards, check compares the answers with the log.
type simulation struct {
	*harness
	random          *rand.Rand // for the faults; clients have their own
	cores           []*Core
	forgetsSessions bool         // the nodes forget sessions
	stamp           atomic.Int64 // a logical clock that orders the clients' calls and returns
	ticks           atomic.Int64 // the time of the last command

	mu      sync.Mutex
	history []*simulatedRequest
	liars   map[cluster.NodeID]bool // nodes that have lied
}

// simulatedRequest is one request and its answer.
type simulatedRequest struct {
	command           dems.Command
	invoked, returned int64 // values of stamp at the call and at the return
	logLength         int   // length of the log when it was answered
	reply             Reply
	err               error
	effectIndex       int // log index at which it took effect
}

var simulationSeeds = testscale.Of(48, 320) // normally, and with DEMS_RELIABILITY=full

// threeOrFiveNodes returns the size of the cluster for a seed.
func threeOrFiveNodes(seed uint64) int { return 3 + 2*int(seed%2) }

func TestSimulation(t *testing.T) {
	const groups = 4
	for group := range groups {
		t.Run(fmt.Sprint("group ", group), func(t *testing.T) {
			t.Parallel()
			for seed := group; seed < simulationSeeds; seed += groups {
				if simulateSeed(t, uint64(seed)); t.Failed() {
					t.Fatalf("seed %d", seed)
				}
			}
		})
	}
}

// simulateSeed runs one simulation. One seed in eight also makes the nodes forget sessions. The second argument of each
// NewPCG is arbitrary, and only gives each user of the seed a random sequence of its own.
func simulateSeed(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 42))
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, threeOrFiveNodes(seed))}
		defer h.stop()
		if slowest := random.IntN(4); slowest > 0 {
			h.fake.delayBy(rand.New(rand.NewPCG(seed, 43)), time.Duration(slowest)*time.Millisecond)
		}
		h.core = h.start("fe1")
		s := &simulation{harness: h, random: random, cores: []*Core{h.core}, forgetsSessions: seed%8 == 7,
			liars: map[cluster.NodeID]bool{}}
		if random.IntN(2) == 0 {
			s.cores = append(s.cores, h.start("fe2"))
		}
		for _, core := range s.cores {
			h.awaitReady(core)
		}
		var clients sync.WaitGroup
		for number := range 6 {
			clients.Go(func() { s.client(number, rand.New(rand.NewPCG(seed, uint64(1000+number)))) })
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() { s.injectFaults(ctx); close(done) }()
		clients.Wait()
		stop()
		<-done
		s.check()
	})
}

// client sends one request after another.
func (s *simulation) client(number int, random *rand.Rand) {
	core := s.cores[number%len(s.cores)]
	var keyed []dems.Command
	for range 10 {
		command := s.command(random)
		if command.Op.Mutates() {
			switch random.IntN(4) {
			case 0: // with a new idempotency key
				command.Key = fmt.Sprint("key", number, len(keyed))
				keyed = append(keyed, command)
			case 1:
				if len(keyed) > 0 { // the same command again
					again := keyed[random.IntN(len(keyed))]
					again.Time = command.Time
					command = again
				}
			}
		}
		op := &simulatedRequest{command: command, invoked: s.stamp.Add(1)}
		op.reply, op.err = s.doAt(core, command)
		op.returned, op.logLength = s.stamp.Add(1), s.fake.logLength()
		s.mu.Lock()
		s.history = append(s.history, op)
		s.mu.Unlock()
		time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
	}
}

// command returns a random command. Its time identifies it. There are only four events and customers, and at most four
// seats, so that commands conflict often.
func (s *simulation) command(random *rand.Rand) dems.Command {
	event, customer := testEvent(random.IntN(4)), testCustomer(random.IntN(4))
	c := dems.Command{Time: time.UnixMilli(s.ticks.Add(1)).UTC(), By: manager, Customer: customer, Event: event}
	switch random.IntN(10) {
	case 0, 1:
		c.Op, c.Customer, c.Capacity = dems.AddEvent, dems.UserID{}, uint32(1+random.IntN(4))
	case 2:
		c.Op, c.Customer, c.Bookings = dems.RemoveEvent, dems.UserID{}, []dems.BookingPolicy{dems.Rebook, dems.CancelBookings, dems.Refuse}[random.IntN(3)]
	case 3, 4:
		c.Op = dems.BookEvent
	case 5:
		c.Op = dems.CancelEvent
	case 6:
		c.Op, c.OldEvent = dems.SwapEvent, testEvent(random.IntN(4))
	case 7:
		c.Op, c.Customer = dems.GetEvent, dems.UserID{}
	case 8:
		c.Op, c.Customer, c.Event = dems.ListEventAvailability, dems.UserID{}, dems.EventKey{Type: event.Type}
	case 9:
		c.Op, c.Event = dems.GetBookingSchedule, dems.EventKey{}
	}
	return c
}

// injectFaults makes one node at a time wrong or unreachable, and changes the leader, until ctx is done. In between,
// all nodes are correct for long enough that no batch encounters two wrong ones.
func (s *simulation) injectFaults(ctx context.Context) {
	for ctx.Err() == nil {
		n := s.fake.nodes[s.random.IntN(len(s.fake.nodes))]
		s.fake.mu.Lock()
		leads := s.fake.leader == n
		s.fake.mu.Unlock()
		kind := s.random.IntN(5)
		switch kind {
		case 0, 1: // unreachable
			failure := []reach{dead, hanging, disconnected, silent}[s.random.IntN(4)]
			if (failure == dead || failure == hanging) && leads {
				s.fake.change(func() { s.fake.keepPending = s.random.IntN(2) == 0; s.fake.leader = nil })
			}
			s.fake.setReach(n, failure)
		case 2:
			s.fake.setLagging(n, true)
		default:
			s.liars[n.id] = true
			s.fake.setLies(n, s.lie(n))
		}
		isLying := kind > 2
		isolated := s.isolateLeader(n, isLying)
		s.sleepUpToMilliseconds(500)
		s.fake.mu.Lock()
		nobody := s.fake.leader == nil
		s.fake.mu.Unlock()
		if nobody || s.random.IntN(3) == 0 {
			s.electAnother(n)
		}
		if s.forgetsSessions && s.random.IntN(2) == 0 {
			s.forgetSessions()
		}
		s.sleepUpToMilliseconds(500)
		s.fake.change(func() { n.reach, n.lagging, n.lies = up, false, lies{} })
		if isolated != nil {
			s.fake.setReach(isolated, up)
		}
		time.Sleep(600 * time.Millisecond) // all nodes are correct meanwhile
	}
	// Leave the cluster with a leader, for the caller's final checks.
	if s.fake.suspendLeadership(); s.fake.leader == nil {
		s.fake.elect(s.fake.nodes[0])
	}
}

// isolateLeader cuts the front ends off from the leader for a second while another node of five
// lies. So the front ends need relays, and the liar may be one. It returns the leader, or nil if it
// did nothing.
func (s *simulation) isolateLeader(faulty *fakeNode, isLying bool) *fakeNode {
	s.fake.mu.Lock()
	leader := s.fake.leader
	s.fake.mu.Unlock()
	if !isLying || len(s.fake.nodes) < 5 || leader == nil || leader == faulty || s.random.IntN(2) == 0 {
		return nil
	}
	s.fake.setReach(leader, []reach{disconnected, silent}[s.random.IntN(2)])
	time.Sleep(time.Second)
	return leader
}

func (s *simulation) sleepUpToMilliseconds(most int) {
	time.Sleep(time.Duration(1+s.random.IntN(most)) * time.Millisecond)
}

// electAnother makes any node but the faulty one the leader.
func (s *simulation) electAnother(faulty *fakeNode) {
	for {
		if n := s.fake.nodes[s.random.IntN(len(s.fake.nodes))]; n != faulty {
			s.fake.elect(n)
			return
		}
	}
}

// lie returns random lies.
func (s *simulation) lie(n *fakeNode) lies {
	huge := uint64(1) << (40 + s.random.IntN(20)) // an index or version that no log reaches
	answer := func(_ *cluster.Query, answer *cluster.Answer) {
		answer.Result = cluster.AppendResults(nil, []dems.Result{{Code: dems.EventFull}})
	}
	all := []lies{
		{results: alterCapacity(1), answer: answer},
		{bytes: func(reply *cluster.BatchReply) { reply.Results = []byte("rubbish") }},
		{bytes: func(reply *cluster.BatchReply) { reply.Results = nil }},
		{vote: func(vote *cluster.Vote) { vote.Results[3]++ }, answer: answer},
		{vote: func(vote *cluster.Vote) { vote.Index = huge },
			query: func(reply *cluster.QueryReply) { reply.Applied = huge }},
		{results: func(_ int, result *dems.Result) { result.Sequence = huge }},
		{answer: func(_ *cluster.Query, answer *cluster.Answer) { answer.Version += huge }},
		{answer: func(_ *cluster.Query, answer *cluster.Answer) { answer.Version = 0 }},
		{query: func(reply *cluster.QueryReply) { reply.Answers = nil }},
		{propose: commitAndDisconnect},
		{propose: commitAndHang},
		{propose: proposalFaults["refuses"]},
		{propose: proposalFaults["breaks"]},
		{propose: proposalFaults["pretends"]},
		{noVotes: true, noResults: true},
		{status: claimToLead(n.id)},
		{status: func(status *cluster.NodeStatus) { status.Configuration, status.Members = huge, status.Members[:1] }},
		{forward: relayFaults["refuses"]},
		{forward: relayFaults["hangs"]},
		{forward: relayFaults["pretends"]},
		// It relays the entry, but claims that it has not.
		{forward: func(ctx context.Context, entry []byte) (batchReply, error) {
			_, _ = (&fakeReplica{cluster: s.fake, address: n.address}).forward(ctx, entry)
			return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
		}},
		{propose: proposalFaults["hangs"], status: claimToLead(n.id)},
	}
	return all[s.random.IntN(len(all))]
}

// check compares the clients' answers with the log.
func (s *simulation) check() {
	for _, n := range s.fake.nodes { // correct nodes are not reported
		for _, report := range n.reports {
			if !s.liars[report.Node] {
				s.t.Errorf("report about a correct node: %+v", report)
			}
		}
	}
	answers, applied := s.replay()
	slices.SortFunc(s.history, func(a, b *simulatedRequest) int { return int(a.returned - b.returned) })
	for i, op := range s.history {
		floor := 0 // the highest index of any request that returned before op began
		for _, earlier := range s.history[:i] {
			if earlier.returned < op.invoked {
				floor = max(floor, earlier.effectIndex)
			}
		}
		switch {
		case !op.command.Op.Mutates():
			s.checkRead(op, floor, answers[describe(op.command)])
		default:
			s.checkWrite(op, floor, applied[op.command.Time.UnixMilli()])
		}
	}
}

// effect is a result and the log index from which it holds.
type effect struct {
	index  int
	result []byte
}

// describe identifies a query.
func describe(command dems.Command) string {
	command.Time = time.Time{}
	return fmt.Sprint(command)
}

// replay applies the log to a new state machine. It returns how the answer to each query changed,
// and the effects of each command by its time.
func (s *simulation) replay() (answers map[string][]effect, applied map[int64][]effect) {
	machine := fsm.New(dems.DefaultCities())
	answers, applied = map[string][]effect{}, map[int64][]effect{}
	queries := map[string]*cluster.Query{}
	for _, op := range s.history {
		if !op.command.Op.Mutates() {
			queries[describe(op.command)] = &cluster.Query{Kind: cluster.OperationQuery, Command: op.command}
		}
	}
	seen := map[[2]uint64]bool{}
	for i, data := range s.fake.log {
		if _, err := machine.Apply(uint64(i+1), data); err != nil {
			s.t.Fatal(err)
		}
		entry, err := cluster.DecodeEntry(data)
		if err != nil {
			s.t.Fatal(err)
		}
		batch := [2]uint64{entry.Batch.Session, entry.Batch.Number}
		if _, encoded, _, known := machine.Batch(batch[0], batch[1]); known && !seen[batch] {
			seen[batch] = true
			results, err := cluster.DecodeResults(encoded)
			if err != nil || len(results) != len(entry.Batch.Commands) {
				s.t.Fatal(len(results), err)
			}
			for j, command := range entry.Batch.Commands {
				at := command.Time.UnixMilli()
				applied[at] = append(applied[at], effect{i + 1, cluster.AppendResult(nil, &results[j])})
			}
		}
		for name, query := range queries {
			answer := machine.Query(query)
			if changes := answers[name]; len(changes) == 0 ||
				!bytes.Equal(changes[len(changes)-1].result, answer.Result) {
				answers[name] = append(changes, effect{i + 1, answer.Result})
			}
		}
	}
	return answers, applied
}

// checkWrite checks that a command was applied once, after every command that had ended before it
// began, and that the answer was its result.
func (s *simulation) checkWrite(op *simulatedRequest, floor int, effects []effect) {
	if op.err != nil {
		// Without a key, a write cannot be retried after its session is lost, so its outcome may stay unknown.
		excused := s.forgetsSessions && op.command.Key == "" && dems.CodeOf(op.err) == dems.Indeterminate && len(effects) <= 1
		if !excused {
			s.t.Errorf("%s %q: %v; effects %v", op.command.Op, op.command.Key, op.err, effects)
		}
		return
	}
	if s.forgetsSessions && op.command.Key != "" && len(effects) > 0 { // the key protects it if the session is lost
		op.effectIndex = effects[0].index
		return
	}
	if len(effects) != 1 {
		s.t.Errorf("%+v had %d effects", op.command, len(effects))
		return
	}
	op.effectIndex = effects[0].index
	if op.effectIndex <= floor || op.effectIndex > op.logLength {
		s.t.Errorf("%s took effect at %d, not between %d and %d", op.command.Op, op.effectIndex, floor, op.logLength)
	}
	if got := cluster.AppendResult(nil, &op.reply.Result); !bytes.Equal(got, effects[0].result) {
		s.t.Errorf("%+v: answered %+v, the log says otherwise", op.command, op.reply.Result)
	}
}

// checkRead checks that the answer was right at some moment during the request, after everything
// that had ended before it began.
func (s *simulation) checkRead(op *simulatedRequest, floor int, changes []effect) {
	if op.err != nil {
		s.t.Errorf("%s: %v", op.command.Op, op.err)
		return
	}
	op.reply.Result.Sequence = 0 // the replayed answers have none
	got := cluster.AppendResults(nil, []dems.Result{op.reply.Result})
	for i, change := range changes {
		end := op.logLength
		if i+1 < len(changes) {
			end = min(end, changes[i+1].index-1)
		}
		if effectIndex := max(floor, change.index); effectIndex <= end && bytes.Equal(got, change.result) {
			op.effectIndex = effectIndex
			return
		}
	}
	s.t.Errorf("%+v: answered %+v, which was not so between %d and %d", op.command, op.reply.Result, floor, op.logLength)
}
