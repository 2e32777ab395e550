package reads

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/crash"
	"dems/node/citylog"
	"dems/node/internal/archive"
	"dems/node/internal/bugs"
	"dems/node/internal/lifecycle"
	"dems/node/internal/slots"
	"dems/node/internal/state"
	"dems/node/internal/votes"
)

var (
	errNoVoter    = errors.New("the node has no vote")
	errNotApplied = errors.New("the node has not applied the batch, or has forgotten it")
)

// Server serves reads from the state of one node. Its methods are safe for concurrent use.
type Server struct {
	State   *state.State // not an interface, because each closure passed to View would then be allocated
	Phase   *lifecycle.Phase
	Raft    *lifecycle.Raft
	Recent  *votes.Recent
	Past    *votes.PastStates
	Record  *bugs.Record
	Logger  *slog.Logger
	Queries slots.Slots // limits the concurrent calls that may wait for the state to reach an index
	// AppendReads records reads in <CITY>.reads.log, this node's own log of the reads that it has served for each city.
	AppendReads func(context.Context, []citylog.Read) error
}

// Query implements cluster.Replica. All answers come from the state at one index, which is at least batch.MinIndex.
// Only pages of events come from a picture, which may be slightly older.
//
// A node that has not caught up since its start returns an error, because its state may be older than one that it has
// already voted on. So does a node that is not a voter, because a front end that has missed a change of the
// configuration might still count its answers.
func (s *Server) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	if err := checkQueries(batch.Queries); err != nil {
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	if err := s.MayAnswer(); err != nil {
		return cluster.QueryReply{}, err
	}
	release, err := s.Queries.Take()
	if err != nil {
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()
	if err := s.State.WaitToAnswer(ctx, batch.MinIndex); err != nil {
		return cluster.QueryReply{}, err
	}
	reply := cluster.QueryReply{
		Node: s.State.Node().Node, Incarnation: s.State.Node().Number,
		Answers: make([]cluster.Answer, len(batch.Queries)),
	}
	a := &answering{queries: batch.Queries, reply: &reply}
	a.begin(s)
	defer a.end()
	if err := s.answer(ctx, a); err != nil {
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	if err := s.Phase.Gone(); err != nil { // the node may have failed meanwhile, leaving the state half changed
		return cluster.QueryReply{}, err
	}
	if a.hasHung && state.SamplingOf(ctx) != nil { // a slow machine looks like a hang, and must not be convicted for it
		return cluster.QueryReply{}, cluster.NewReplicaError(cluster.NotReady, bugs.ErrHang)
	}
	return reply, s.record(ctx, a)
}

// MayAnswer returns an error unless front ends may see the node's state.
func (s *Server) MayAnswer() error {
	_, err := s.Raft.Running()
	switch {
	case err != nil:
	case !s.Phase.Ready.Load():
		err = lifecycle.ErrCatchingUp
	case !s.State.IsVoter():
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
		case !isKnown(q.Kind), q.Kind == cluster.TicketQuery && q.Search == nil, q.Kind.ReadsContacts() && q.Contacts == nil,
			q.Kind.ReadsOutbox() && q.Outbox == nil, q.Kind == cluster.GuestQuery && q.Guests == nil:
			return fmt.Errorf("query %d is of an unknown kind", i)
		case q.Command.Op.Mutates():
			return fmt.Errorf("query %d is no read but %s", i, q.Command.Op)
		}
	}
	return nil
}

func isKnown(kind cluster.QueryKind) bool {
	return kind >= cluster.OperationQuery && kind <= cluster.ListQuery || kind == cluster.CatalogueQuery ||
		kind == cluster.TicketQuery || kind == cluster.DoorListQuery || kind.ReadsContacts() || kind.ReadsOutbox() ||
		kind == cluster.GuestQuery
}

// record writes the reads of a to the cities' logs of reads, if their queries ask for that. Each record has the index
// of the state that the answer came from.
func (s *Server) record(ctx context.Context, a *answering) error {
	var reads []citylog.Read
	for i := range a.queries {
		q, answer := &a.queries[i], &a.reply.Answers[i]
		isOperation := q.Kind == cluster.OperationQuery || q.Kind == cluster.ListQuery
		if !q.Log || !isOperation || len(answer.Result) == 0 {
			continue
		}

		first := len(reads)
		err := crash.Catch(s.Logger, "the record of a read", func() error {
			results, err := cluster.DecodeResults(answer.Result)
			if err != nil || len(results) != 1 {
				return cluster.ErrMalformed
			}
			results[0].Sequence = a.reply.Applied
			reads = archive.AppendRead(reads, a.cities, &q.Command, &results[0])
			return nil
		})
		if err != nil {
			*answer = cluster.Answer{}
		}
		// A front end sends identical requests as one query, but each request gets its own record.
		reads = append(reads, slices.Repeat(reads[first:], q.Sharers)...)
	}
	if len(reads) == 0 {
		return nil
	}
	if err := s.AppendReads(ctx, reads); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	return nil
}

// Votes implements cluster.Replica. See votes.Recent.Stream.
func (s *Server) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	if _, err := s.Raft.Running(); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	return s.Recent.Stream(ctx, s.Phase.Ended, session, send)
}

// Results implements cluster.Replica. If the batch is no longer among the recent ballots, the results come from those
// that the state stores for retries, and the vote has no state digest.
func (s *Server) Results(_ context.Context, session, number uint64) (cluster.BatchReply, error) {
	if err := s.Phase.Gone(); err != nil {
		return cluster.BatchReply{}, err
	}
	if b, found := s.Recent.Find(session, number); found {
		return cluster.BatchReply{Vote: b.Vote, Results: b.Results}, nil
	}
	reply := cluster.BatchReply{Vote: cluster.Vote{
		Node: s.State.Node().Node, Incarnation: s.State.Node().Number, Session: session, Batch: number,
	}}
	var found bool
	err := s.State.ViewForAnswer(func(machine *fsm.Machine) {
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

// AwaitResults implements cluster.Replica.
func (s *Server) AwaitResults(ctx context.Context, session, number uint64) (cluster.BatchReply, error) {
	b, err := s.Recent.Await(ctx, s.Phase.Ended, session, number)
	if err != nil {
		return cluster.BatchReply{}, err
	}
	return cluster.BatchReply{Vote: b.Vote, Results: b.Results}, s.Phase.Gone()
}

// StateAt implements cluster.Replica. It returns this node's state digest at index, if the node still remembers it.
func (s *Server) StateAt(_ context.Context, index uint64) (cluster.Digest, error) {
	digest, known := s.Past.At(index)
	if err := s.Phase.Gone(); err != nil { // checked afterwards, because the node may have failed meanwhile
		return cluster.Digest{}, err
	}
	if !known {
		return cluster.Digest{}, cluster.NewReplicaError(cluster.NotReady, errNotApplied)
	}
	return digest, nil
}
