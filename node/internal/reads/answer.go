package reads

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/program/pace"
	"dems/node/internal/bugs"
	"dems/node/internal/state"
)

// lockedSteps is how many steps of fsm.Machine.Steps one request takes while entries wait: about a millisecond.
const lockedSteps = 1024

// maxRest is how long one answer rests in all. With more, a search of a very large state would be too late for the front end.
const maxRest = 500 * time.Millisecond

// answering is the making of the answers to one request.
type answering struct {
	guard
	queries []cluster.Query
	reply   *cluster.QueryReply

	cities   dems.Cities // of the state that has answered
	deferred []int       // the queries that did not fit into lockedSteps
	frozen   fsm.Frozen
}

// answer answers queries. Only short answers are made under the state's lock. The others come from a
// frozen state of the same index, or from a picture of the events.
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

		picture := s.State.Picture(q.From)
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

// newPause returns the pause of a long answer. It rests even if no entries come: where nodes share their processors, all
// search at once, and the first booking would wait for a time slice at each step before any node saw its entry.
func newPause() func() {
	var calls uint64
	pacer := pace.New(func() uint64 { calls++; return calls })
	return func() {
		if pacer.Rested() < maxRest {
			pacer.Pause()
		}
	}
}

// readState makes the short answers, and freezes the state if there are others.
func (s *Server) readState(ctx context.Context, a *answering) error {
	if at := slices.IndexFunc(a.queries, func(q cluster.Query) bool { return q.Kind.Meets() }); at >= 0 {
		return s.State.Meet(ctx, cmp.Or(a.queries[at].Period, state.PicturePeriod), a.answerOrFreeze)
	}

	s.State.View(a.answerShort)
	if len(a.deferred) > 0 { // all answers hold at one index, so it begins again
		s.State.ViewExclusively(a.answerOrFreeze)
	}
	return nil
}

// answerShort answers the queries that fit into lockedSteps, and defers the others. It leaves out pages of events.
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
			if steps := machine.Steps(q); steps > max(left, 1) {
				a.deferred = append(a.deferred, i)
			} else {
				a.reply.Answers[i] = machine.Query(q)
				left -= steps
			}
		})
	}
}

func (a *answering) answerOrFreeze(machine *fsm.Machine) {
	a.answerShort(machine)
	freeze := func() { a.frozen = machine.Freeze(a.queries) }
	if len(a.deferred) > 0 && !a.try(&a.queries[a.deferred[0]], true, freeze) {
		a.deferred = nil
	}
}

// answerUnlocked answers a query without the state's lock. A long answer waits until no other is being made.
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
		a.reply.Answers[i] = cluster.Answer{}
	default:
		return err
	}
	return nil
}
