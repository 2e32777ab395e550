package lifecycle

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/internal/story"
	"dems/transport"
)

// resumeLimit is how soon sales resume after the first faulty leader has failed a write.
const resumeLimit = 3 * time.Second

// leaderBug is what a faulty leader does before it appends entry. An error rejects the entry.
type leaderBug func(ctx context.Context, entry *cluster.Entry) error

func rejects(context.Context, *cluster.Entry) error {
	return cluster.NewReplicaError(cluster.BadRequest, errors.New("a planted bug"))
}

func drops(ctx context.Context, _ *cluster.Entry) error {
	<-ctx.Done()
	return ctx.Err()
}

func delays(by time.Duration) leaderBug {
	return func(context.Context, *cluster.Entry) error {
		time.Sleep(by)
		return nil
	}
}

// stalls holds up one batch in every for duration. The followers' copies of it wait only for the rest of that time.
func stalls(duration time.Duration, every uint64) leaderBug {
	durations := make([]time.Duration, every)
	durations[0] = duration
	return stallsInTurn(durations...)
}

// stallsInTurn is like stalls, but holds up each batch for the next of durations.
func stallsInTurn(durations ...time.Duration) leaderBug {
	var ends sync.Map // by batch number
	return func(_ context.Context, entry *cluster.Entry) error {
		duration := durations[entry.Batch.Number%uint64(len(durations))]
		end, _ := ends.LoadOrStore(entry.Batch.Number, time.Now().Add(duration))
		time.Sleep(time.Until(end.(time.Time)))
		return nil
	}
}

// onlyFor restricts bug to the entries of one kind.
func onlyFor(kind cluster.EntryKind, bug leaderBug) leaderBug {
	return func(ctx context.Context, entry *cluster.Entry) error {
		if entry.Kind != kind {
			return nil
		}
		return bug(ctx, entry)
	}
}

// onlyForBookings restricts bug to the batches that begin with a booking. Test writes and all other writes succeed.
func onlyForBookings(bug leaderBug) leaderBug {
	return onlyFor(cluster.BatchEntry, func(ctx context.Context, entry *cluster.Entry) error {
		if entry.Batch.Commands[0].Op != dems.BookEvent {
			return nil
		}
		return bug(ctx, entry)
	})
}

// onlyFromFrontEnds restricts bug to the entries that no follower has relayed.
func onlyFromFrontEnds(bug leaderBug) leaderBug {
	return func(ctx context.Context, entry *cluster.Entry) error {
		if role, _, _ := transport.Caller(ctx); role != transport.RoleFrontEnd {
			return nil
		}
		return bug(ctx, entry)
	}
}

// faultyLeaders is a scenario with the default timeouts, whose nodes can be given a leaderBug, or a slow disk.
type faultyLeaders struct {
	*scenario
	bugs      sync.Map     // the leaderBug of each node that has one
	liars     sync.Map     // the nodes that complain falsely
	stuck     sync.Map     // for a node whose state machine hangs, the time until which it does
	diskDelay atomic.Int64 // of each write on every node, as a time.Duration
}

func runWithFaultyLeaders(t *testing.T, nodes int, test func(*faultyLeaders)) {
	story.Run(t, func(t *testing.T) {
		f := new(faultyLeaders)
		f.scenario = start(t, nodes, f.configure)

		// QUIC cannot measure a round trip that takes no time, and would keep its first guess of 100 ms.
		f.Network.SetAll(faultnet.Link{Delay: 100 * time.Microsecond})
		time.Sleep(time.Second)
		test(f)
	})
}

func (f *faultyLeaders) configure(config *node.Config) {
	productionTimeouts(config)
	id := config.ID

	config.Writing = func() { time.Sleep(time.Duration(f.diskDelay.Load())) }
	config.Applying = func(ctx context.Context, _ uint64) {
		if until, isStuck := f.stuck.Load(id); isStuck {
			wait.For(ctx, time.Until(until.(time.Time)))
		}
	}
	config.Complains = func() bool {
		_, lies := f.liars.Load(id)
		return lies
	}
	config.Proposing = func(ctx context.Context, data []byte) error {
		bug, isFaulty := f.bugs.Load(id)
		entry, err := cluster.DecodeEntry(data)
		if !isFaulty || err != nil {
			return err
		}
		return bug.(leaderBug)(ctx, &entry)
	}
}

// breakLeader gives the current leader bug, and returns that node.
func (f *faultyLeaders) breakLeader(bug leaderBug) cluster.NodeID {
	leader := f.WaitLeader()
	f.bugs.Store(leader, bug)
	return leader
}

// countElections returns a function that says by how much the term has grown since this call.
func (s *scenario) countElections() func() int {
	before := s.Status(s.WaitLeader()).Term
	return func() int { return int(s.Status(s.WaitLeader()).Term - before) }
}

// timeBooking returns how long a booking through fe1 takes, together with the read that checks it.
func (s *scenario) timeBooking() time.Duration {
	s.t.Helper()
	began := time.Now()
	s.book(s.core)
	return time.Since(began)
}

// bookFor books one seat after another for duration.
func (s *scenario) bookFor(duration time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(duration); time.Now().Before(end) && !s.t.Failed(); time.Sleep(100 * time.Millisecond) {
		s.book(s.core)
	}
}

// expectProblem checks that want is the only problem in the cluster status, and belongs to the node id. If want is "",
// no node may have a problem. In any case, no node may have been convicted.
func (s *scenario) expectProblem(id cluster.NodeID, want cluster.ProblemCode) {
	s.t.Helper()
	for _, n := range s.core.Status(s.t.Context()).Nodes {
		problems := n.Problems.All()
		isAsWanted := len(problems) == 0
		if n.ID == id && want != "" {
			isAsWanted = len(problems) == 1 && problems[0].Code == want
		}
		if !isAsWanted || n.Incarnation != 1 || n.State != cluster.Healthy {
			s.t.Errorf("the status shows %+v; want healthy first incarnations, and only the problem %q of %s", n, want, id)
		}
	}
}

// demandFrom makes only the follower id complain about the leader, as an operator's transfer would make all of them.
func (s *scenario) demandFrom(id cluster.NodeID) {
	s.t.Helper()
	status := s.Status(id)
	demand := cluster.Demand{Against: cluster.Suspicion{Leader: status.Leader, Term: status.Term}}
	if err := s.Replica(id).Depose(s.t.Context(), demand); err != nil {
		s.t.Fatal(err)
	}
}
