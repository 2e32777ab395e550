package linearizability

import (
	"context"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"dems"
	"dems/drill/history"
)

// verdict is the result of a search for an ordering of the operations.
type verdict int

const (
	explained   verdict = iota + 1 // there is an ordering that explains every response
	unexplained                    // there is none
	undecided                      // the search ended before it knew
)

const (
	clockSteps = 256 // how many steps pass between two looks at the clock
	stepBytes  = 950 // about how much memory a possible step takes, besides a bit for each operation
	partyBytes = 64  // of a party in a list
)

// search looks for an ordering of the operations of one group. Those without a response are unknown.
type search struct {
	operations []input
	answered   int
	// alongLog places answered mutations in the order of their sequences, in which a correct server has applied them.
	// That leaves few orderings to try.
	alongLog bool

	// The search is bounded in time and memory. Porcupine's own timeout bounds no memory.
	ctx      context.Context
	deadline time.Time
	memory   int64 // bytes that may still be used, about
	steps    uint64
	reason   string // why the search ended early
}

// spent reports, before each step, whether the search has to end.
func (s *search) spent() bool {
	s.steps++
	switch {
	case s.reason != "":
	case s.memory < 0:
		s.reason = "there are too many possible orderings to try them all"
	case s.steps%clockSteps != 1:
	case s.ctx.Err() != nil:
		s.reason = context.Cause(s.ctx).Error()
	case !time.Now().Before(s.deadline):
		s.reason = "the time limit for one group was reached"
	}
	return s.reason != ""
}

// input is an operation as the model is given it.
type input struct {
	*history.Operation
	timed   dems.Command // with the time of the call
	latest  instant      // the latest time at which it can take effect
	ordered bool         // it is an answered mutation with a sequence
	earlier int          // how many ordered operations have smaller sequences
}

// position is the state of the search after some operations have been put in order.
type position struct {
	possible possibilities
	answered int // how many answered operations are placed
	ordered  int // how many of them are ordered
}

// start is the position before the first operation.
func start() *position { return &position{possible: possibilities{{since: math.MinInt64}}} }

func newSearch(ctx context.Context, operations []history.Operation, alongLog bool, options Options) *search {
	s := &search{
		operations: make([]input, len(operations)), alongLog: alongLog, ctx: ctx,
		deadline: time.Now().Add(options.GroupTimeout), memory: options.MemoryBytes / int64(runtime.GOMAXPROCS(0)),
	}
	var sequences []uint64
	for i := range operations {
		o := input{Operation: &operations[i], timed: operations[i].Command, latest: math.MaxInt64}
		o.timed.Time = o.Sent
		if o.Outcome == history.Answered {
			o.latest = o.Sent.Add(o.Return - o.Call).UnixMilli()
			s.answered++
			o.ordered = o.Command.Op.Mutates() && o.Result.Sequence != 0
			if o.ordered {
				sequences = append(sequences, o.Result.Sequence)
			}
		}
		s.operations[i] = o
	}
	slices.Sort(sequences)
	for i := range s.operations {
		if o := &s.operations[i]; o.ordered {
			o.earlier, _ = slices.BinarySearch(sequences, o.Result.Sequence)
		}
	}
	return s
}

// model returns the search as a Porcupine model. Porcupine's outputs are unused, because each input includes its
// response.
func (s *search) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return start() },
		Step: func(at, operation, _ any) (bool, any) {
			if s.spent() {
				return false, nil
			}
			next := s.step(at.(*position), operation.(*input))
			if next == nil {
				return false, nil
			}
			s.memory -= next.possible.bytes() + int64(len(s.operations))/8
			return true, next
		},
		Equal:             func(a, b any) bool { return a.(*position).possible.equal(b.(*position).possible) },
		Hash:              func(at any) uint64 { return at.(*position).possible.hash() },
		DescribeOperation: func(operation, _ any) string { return operation.(*input).String() },
		DescribeState:     func(at any) string { return at.(*position).possible.String() },
	}
}

// step returns the position that follows if o takes effect directly after at. It returns nil if o cannot come next.
//
// An unknown operation may never take effect. That is tried at the end, when only unknown
// operations are left. Before, an unknown operation is placed only where it changes something,
// because otherwise it might as well come later.
func (s *search) step(at *position, o *input) *position {
	unknown := o.Outcome != history.Answered
	switch {
	case unknown && at.answered == s.answered:
		return at
	case s.alongLog && o.ordered && at.ordered < o.earlier:
		return nil
	}

	next := *at
	next.possible = nil
	for _, before := range at.possible.until(o.latest, s.spent) {
		next.possible = next.possible.after(before, o.Command.Op, o.take)
	}

	if len(next.possible) == 0 {
		return nil
	}
	if unknown {
		return &next
	}
	next.answered++
	if o.ordered {
		next.ordered++
	}
	return &next
}

// history returns the operations for Porcupine. An unknown one may take effect at any later time.
func (s *search) history() []porcupine.Operation {
	operations := make([]porcupine.Operation, len(s.operations))
	for i := range s.operations {
		o := &s.operations[i]
		operations[i] = porcupine.Operation{ClientId: o.Client, Input: o, Call: int64(o.Call), Return: int64(o.Return)}
		if o.Outcome != history.Answered {
			operations[i].Return = math.MaxInt64
		}
	}
	return operations
}

func (s *search) run() verdict {
	switch {
	case porcupine.CheckOperations(s.model(), s.history()):
		return explained
	case s.reason != "":
		return undecided
	}
	return unexplained
}
