package node

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/slots"
	"dems/transport"
)

// waitTimeout bounds waiting for an entry to be applied.
const waitTimeout = 10 * time.Second

// server answers the calls of other servers. It implements cluster.Replica.
type server struct {
	*replica
	relays  slots.Slots   // one token for each entry on its way to the leader for a front end
	queries slots.Slots   // one token for each query call
	backups slots.Slots   // one token for each backup that is being sent
	changes chan struct{} // full while a change is checked and ordered
	time    *timekeeper
	founded atomic.Bool // all founders have registered

	observed atomic.Pointer[[]cluster.Problem] // what watchHealth has found last
}

func newServer(r *replica) *server {
	return &server{
		replica: r, relays: slots.New(r.config.MaxProposals),
		queries: slots.New(r.config.MaxQueries), backups: slots.New(maxBackups),
		changes: make(chan struct{}, 1), time: &timekeeper{replica: r},
	}
}

// waitApplied waits until an entry is applied, ctx ends, or the node stops, but at most for
// waitTimeout.
func (r *replica) waitApplied(ctx context.Context, index uint64) error {
	if index <= r.state.applied.get() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	defer context.AfterFunc(r.work, cancel)()
	if err := r.state.applied.wait(ctx, index); err != nil {
		if r.work.Err() != nil {
			return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStopping)
		}
		return cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("index %d: %w", index, errBehind))
	}
	return nil
}

// Query implements cluster.Replica. All answers hold at one index, which is at least
// batch.MinIndex, except pages of events, which hold a moment earlier.
//
// A node that has not caught up does not answer: its state may be older than one that it has voted
// with. Nor does a node without a vote: a front end that has missed a change of the configuration
// may still count its answers.
func (s *server) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	if err := checkQueries(batch.Queries); err != nil {
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	if err := s.mayAnswer(); err != nil {
		return cluster.QueryReply{}, err
	}
	release, err := s.queries.Take()
	if err != nil {
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()
	if err := s.waitApplied(ctx, batch.MinIndex); err != nil {
		return cluster.QueryReply{}, err
	}
	reply := cluster.QueryReply{
		Node: s.state.node.Node, Incarnation: s.state.node.Number, Answers: make([]cluster.Answer, len(batch.Queries)),
	}
	cities := s.answer(ctx, &batch, &reply)
	if err := s.gone(); err != nil { // perhaps while it was being answered
		return cluster.QueryReply{}, err
	}
	return reply, s.record(ctx, cities, batch.Queries, &reply)
}

// answer answers queries. Long answers come from pictures of the events, so they do not hold up the
// entries that follow. It returns the cities of the state that has answered.
func (s *server) answer(ctx context.Context, batch *cluster.QueryBatch, reply *cluster.QueryReply) (cities dems.Cities) {
	answerShort := func(machine *fsm.Machine) {
		reply.Applied, reply.Topology = machine.Index(), machine.Topology().Index
		cities = machine.Cities()
		for i := range batch.Queries {
			if q := &batch.Queries[i]; q.Kind != cluster.BrowseQuery && !q.IsList() {
				reply.Answers[i] = machine.Query(q)
			}
		}
	}
	var present *fsm.Picture
	if slices.ContainsFunc(batch.Queries, func(q cluster.Query) bool { return q.IsList() }) {
		present = s.state.present(answerShort)
	} else {
		s.state.view(answerShort)
	}
	for i := range batch.Queries {
		switch q := &batch.Queries[i]; {
		case q.Kind == cluster.BrowseQuery:
			reply.Answers[i] = s.state.picture(q.From).Browse(&q.Browse)
		case q.Kind == cluster.ListQuery:
			for present = s.state.picture(0); present.Index() < batch.MinIndex && wait.For(ctx, picturePeriod/5); {
				present = s.state.picture(0)
			}
			reply.Applied = present.Index()
			reply.Answers[i] = present.List(q)
		case q.IsList():
			reply.Answers[i] = present.List(q)
		}
	}
	return cities
}

// mayAnswer returns an error unless front ends may see the node's state.
func (r *replica) mayAnswer() error {
	_, err := r.running()
	switch {
	case err != nil:
	case !r.ready.Load():
		err = errCatchingUp
	case !r.state.isVoter():
		err = errNoVoter
	default:
		return nil
	}
	return cluster.NewReplicaError(cluster.NotReady, err)
}

func checkQueries(queries []cluster.Query) error {
	if len(queries) > cluster.MaxQueries {
		return fmt.Errorf("%d queries: at most %d", len(queries), cluster.MaxQueries)
	}
	for i := range queries {
		switch q := &queries[i]; {
		case q.Kind < cluster.OperationQuery || q.Kind > cluster.ListQuery:
			return fmt.Errorf("query %d is of an unknown kind", i)
		case q.Kind == cluster.OperationQuery && q.Command.Op.Mutates():
			return fmt.Errorf("query %d is no read but %s", i, q.Command.Op)
		}
	}
	return nil
}

// record writes reads into the cities' logs of reads. Each record has the index at which its answer
// holds.
func (r *replica) record(
	ctx context.Context, cities dems.Cities, queries []cluster.Query, reply *cluster.QueryReply,
) error {
	var reads []citylog.Read
	for i := range queries {
		q := &queries[i]
		if !q.Log || q.Kind != cluster.OperationQuery {
			continue
		}
		results, err := cluster.DecodeResults(reply.Answers[i].Result)
		if err != nil || len(results) != 1 {
			return cluster.NewReplicaError(cluster.NotReady, fmt.Errorf("answer of query %d: %w", i, err))
		}
		results[0].Sequence = reply.Applied
		reads = appendRead(reads, cities, &q.Command, &results[0])
	}
	if len(reads) == 0 {
		return nil
	}
	if err := r.state.logs.AppendReads(ctx, reads); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	return nil
}

// appendRead appends the record of a read for each city that it concerns.
func appendRead(reads []citylog.Read, cities dems.Cities, command *dems.Command, result *dems.Result) []citylog.Read {
	line := fsm.AppendRecord(nil, command, result)
	for _, city := range fsm.RecordCities(nil, cities, command, result.Code) {
		reads = append(reads, citylog.Read{City: city, Line: line})
	}
	return reads
}

func (s *server) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	if _, err := s.running(); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	return s.state.recent.Stream(ctx, s.ended, session, send)
}

// Results implements cluster.Replica. The vote has no digest of the state if it is no longer
// among the recent votes.
func (s *server) Results(_ context.Context, session, number uint64) (cluster.BatchReply, error) {
	if err := s.gone(); err != nil {
		return cluster.BatchReply{}, err
	}
	if b, found := s.state.recent.Find(session, number); found {
		return cluster.BatchReply{Vote: b.Vote, Results: b.Results}, nil
	}
	reply := cluster.BatchReply{Vote: cluster.Vote{
		Node: s.state.node.Node, Incarnation: s.state.node.Number, Session: session, Batch: number,
	}}
	var found bool
	err := s.state.viewForAnswer(func(machine *fsm.Machine) {
		reply.Vote.Index, reply.Results, reply.Vote.Results, found = machine.Batch(session, number)
		reply.Vote.Topology = machine.Topology().Index
	})
	if err != nil {
		return cluster.BatchReply{}, err
	}
	if !found {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotReady, errNotApplied)
	}
	return reply, nil
}

func (s *server) StateAt(_ context.Context, index uint64) (cluster.Digest, error) {
	digest, known := s.state.past.At(index)
	if err := s.gone(); err != nil { // perhaps while it was being looked up
		return cluster.Digest{}, err
	}
	if !known {
		return cluster.Digest{}, cluster.NewReplicaError(cluster.NotReady, errNotApplied)
	}
	return digest, nil
}

func (s *server) Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error) {
	member, err := s.running()
	if err != nil {
		return cluster.Opinion{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	opinion, err := member.Suspect(ctx, suspicion)
	if err != nil {
		return cluster.Opinion{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return opinion, nil
}

func (s *server) Report(ctx context.Context, report cluster.Report) error {
	if _, err := s.running(); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	s.state.recent.Hurry() // the nodes judge by each other's votes
	_, by, _ := transport.Caller(ctx)
	return s.manager.Report(&report, by)
}

func (s *server) Replace(ctx context.Context, id cluster.NodeID) error { return s.replace(ctx, id, "") }

// replace has a node replaced because somebody asks for it.
func (s *server) replace(ctx context.Context, id cluster.NodeID, by string) error {
	member, err := s.running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.MustLead(); err != nil {
		return err
	}

	endTurn, err := s.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	return s.manager.Replace(ctx, id, by)
}

func (s *server) Inject(ctx context.Context, fault cluster.Fault) error {
	done, err := s.state.faults.Inject(ctx, fault)
	if err != nil {
		return err
	}
	s.config.Logger.Warn("drill: a fault was injected", "done", done, "fault", fault.Body(s.config.ID))
	return nil
}
