package reads

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/pace"
	"dems/node/internal/bugs"
	"dems/node/internal/state"
)

// lockedSteps limits the work that one request does under the state's lock, where it delays the applying of entries.
// The unit is that of fsm.Machine.Steps, about a microsecond.
const lockedSteps = 1024

// maxRest limits the total time for which one long answer is paused by throttling. With more, a search of a very large
// state would miss the front end's deadline.
const maxRest = 500 * time.Millisecond

// answering holds the progress of one request, which can contain several queries.
type answering struct {
	guard
	queries []cluster.Query
	reply   *cluster.QueryReply

	cities   dems.Cities  // the cities in the state that the answers come from
	deferred []int        // the indexes in queries of those that did not fit into lockedSteps
	frozen   fsm.Frozen   // a copy-on-write view of that state, for the deferred queries
	picture  *fsm.Picture // of that state, if the request is for a sample; otherwise nil
}

// answer fills in a.reply. Only short answers are computed under the state's lock. Long ones come from a frozen view of
// the state at the same index, and pages of events from a picture.
func (s *Server) answer(ctx context.Context, a *answering) error {
	queries := a.queries
	if err := s.readState(ctx, a); err != nil {
		return err
	}

	for _, i := range a.deferred {
		q := queries[i]
		attempt := func(brief bool) cluster.Answer {
			q.Brief = brief
			return a.frozen.QueryPaced(&q, newPause())
		}
		if err := s.answerUnlocked(ctx, a, i, attempt); err != nil {
			return err
		}
	}

	for i := range queries {
		q := &queries[i]
		if q.Kind != cluster.BrowseQuery {
			continue
		}

		picture := a.picture
		if picture == nil {
			picture = s.State.Picture(q.From)
		}
		attempt := func(brief bool) cluster.Answer {
			if brief {
				return picture.BrowseBriefly(&q.Browse)
			}
			return picture.Browse(&q.Browse)
		}
		if err := s.answerUnlocked(ctx, a, i, attempt); err != nil {
			return err
		}
	}
	return nil
}

// newPause returns the function that a long query calls regularly, so that it pauses and leaves the processor to other
// work.
//
// A pace.Pacer normally pauses only if entries were applied recently. This one gets a counter that always advances, so
// it pauses on an idle node too. That matters where nodes share processors, because they all run the same query
// simultaneously, and could occupy every processor. A booking that arrived then would have to wait for the scheduler
// at each stage of its way through the cluster. An ordinary Pacer would react only after that booking was applied.
func newPause() func() {
	var calls uint64
	pacer := pace.New(func() uint64 { calls++; return calls })
	return func() {
		if pacer.Rested() < maxRest {
			pacer.Pause()
		}
	}
}

// readState computes the short answers, and freezes the state if any queries are deferred. If a query is of a kind for
// which the nodes must choose a common index, it waits for that index with State.Meet.
func (s *Server) readState(ctx context.Context, a *answering) error {
	if sampling := state.SamplingOf(ctx); sampling != nil {
		return s.State.MeetFor(ctx, sampling, func(machine *fsm.Machine) {
			a.answerOrFreeze(machine)
			a.picture = machine.Picture()
		})
	}
	if at := slices.IndexFunc(a.queries, func(q cluster.Query) bool { return q.Kind.Meets() }); at >= 0 {
		return s.State.Meet(ctx, cmp.Or(a.queries[at].Period, state.PicturePeriod), a.answerOrFreeze)
	}

	s.State.View(a.answerShort)
	// Freezing needs the write lock, and the state may change before that is acquired. All answers must be for the same
	// index, so the short ones are computed again.
	if len(a.deferred) > 0 {
		s.State.ViewExclusively(a.answerOrFreeze)
	}
	return nil
}

// answerShort answers the queries that fit into lockedSteps, and defers the others. It skips browsing queries, which
// are answered from a picture.
func (a *answering) answerShort(machine *fsm.Machine) {
	a.reply.Applied, a.reply.Topology = machine.Index(), machine.Topology().Index
	a.cities, a.deferred = machine.Cities(), nil

	left := lockedSteps
	for i := range a.queries {
		q := &a.queries[i]
		if q.Kind == cluster.BrowseQuery {
			continue
		}

		a.reply.Answers[i] = cluster.Answer{}
		a.try(q, true, func() {
			// A query of one step is never deferred, because a frozen state only has what longer queries need.
			if steps := machine.Steps(q); steps > max(left, 1) {
				a.deferred = append(a.deferred, i)
			} else {
				a.reply.Answers[i] = machine.Query(q)
				left -= steps
			}
		})
	}
}

// answerOrFreeze is answerShort, but also freezes the state for the deferred queries. If freezing fails because of a
// bug, they keep the zero Answer, which reports that. The caller holds the write lock.
func (a *answering) answerOrFreeze(machine *fsm.Machine) {
	a.answerShort(machine)
	freeze := func() { a.frozen = machine.Freeze(a.queries) }
	if len(a.deferred) > 0 && !a.try(&a.queries[a.deferred[0]], true, freeze) {
		a.deferred = nil
	}
}

// answerUnlocked answers a.queries[i] without the state's lock. It first calls attempt with brief set, which declines
// if the answer would take long. Unless the query itself asks for a brief answer, it then calls attempt again without
// that limit, taking turns with other long reads.
func (s *Server) answerUnlocked(ctx context.Context, a *answering, i int, attempt func(brief bool) cluster.Answer) error {
	a.try(&a.queries[i], false, func() { a.reply.Answers[i] = attempt(true) })
	if a.reply.Answers[i].Declined == 0 || a.queries[i].Brief {
		return nil
	}

	var long cluster.Answer
	switch err := s.State.WorkLong(ctx, nameOf(&a.queries[i]), func() { long = attempt(false) }); {
	case err == nil:
		a.reply.Answers[i] = long
	case bugs.IsFailure(err):
		a.hasHung = a.hasHung || errors.Is(err, bugs.ErrHang)
		a.reply.Answers[i] = cluster.Answer{}
	default:
		return err
	}
	return nil
}
