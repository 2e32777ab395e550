// Package linearizability checks whether a history is linearizable: whether the operations have an ordering in which
// each takes effect at one instant between its call and its return, and the rules explain every response. It takes the
// rules from a model that shares no code with the state machine, and explains violations. The search is Porcupine's.
// Check starts goroutines and waits for them.
//
// A history is checked group by group: what happens in one group changes no response in another one, and a history is
// linearizable if each group's is. So groups must share no event, no monthly limit of a customer, and no event ID that
// a customer books, and no booking may move to an event of another group. The traffic takes care of that. Operations on
// the settings belong to every group. The types that a history names have to exist. Groups share no order, and an
// operation names only tickets that a response of its group has shown before. A scan has the ticket's number in place
// of its code, or 0 for a code that no ticket has. A transfer names its order. Groups share no plan. A history does not
// record its feature level, and may have been saved by an earlier release, so the level may be any, and may rise.
//
// A hold may end between any two operations once it is due by the clients' clock, so that clock must
// not be behind the cluster's. Sales must neither open nor close by themselves during a history.
//
// The search is quick where the log's order explains the responses. Operations whose outcome stays unknown make it
// long: within the default bounds, a group of 300 operations by 8 clients may have about 30 of them, or 15 if it has a
// violation.
package linearizability

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/drill/history"
)

// Options bound a check. The zero value of each means the default.
type Options struct {
	Timeout      time.Duration // for all groups; default 2 min. Explaining takes at most a quarter of it more
	GroupTimeout time.Duration // for each search in one group, of which there are at most two; default 10 s
	MemoryBytes  int64         // about what all searches together may remember; default 1 GiB
}

// maxExplained is how many violations are explained. For the others, only the group is reported.
const maxExplained = 10

// Result is the result of a check. A history is linearizable if there is neither a violation nor
// anything undecided.
type Result struct {
	Groups     int // all that have operations
	Operations int // in them
	Violations []Violation
	Undecided  []Undecided
	Duration   time.Duration
}

// Undecided is a group whose check reached a limit or was cancelled before it had a verdict.
type Undecided struct {
	Group      int
	Operations int
	Unknown    int // of them, those whose outcome is unknown
	Reason     string
}

func (u Undecided) String() string {
	return fmt.Sprintf("The check of group %d (%d operations, %d with an unknown outcome) did not finish: %s.",
		u.Group, u.Operations, u.Unknown, u.Reason)
}

// Check checks a history. When ctx is done, or the time is up, the groups that are left are
// undecided. The operations are not changed, and must not be while it runs.
func Check(ctx context.Context, operations []history.Operation, options Options) Result {
	began := time.Now()
	options = options.withDefaults()
	timed, cancel := context.WithTimeoutCause(ctx, options.Timeout, errors.New("the time limit for all groups was "+
		"reached"))
	defer cancel()
	groups := split(operations)
	findings := make([]finding, len(groups))
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for i, g := range groups {
		workers.Go(func() error {
			findings[i] = g.check(timed, options)
			return nil
		})
	}
	_ = workers.Wait()
	explaining, cancelExplaining := context.WithTimeout(ctx, options.Timeout/4)
	defer cancelExplaining()
	result := Result{Groups: len(groups), Operations: len(operations)}
	for i, g := range groups {
		switch found := findings[i]; found.verdict {
		case undecided:
			result.Undecided = append(result.Undecided,
				Undecided{g.number, len(g.operations), g.unknown(), found.reason})
		case unexplained:
			v := Violation{Group: g.number, AlongLog: found.alongLog}
			if len(result.Violations) < maxExplained {
				v.explain(explaining, g, options)
			}
			result.Violations = append(result.Violations, v)
		}
	}
	result.Duration = time.Since(began)
	return result
}

func (o Options) withDefaults() Options {
	o.Timeout = cmp.Or(o.Timeout, 2*time.Minute)
	o.GroupTimeout = cmp.Or(o.GroupTimeout, 10*time.Second)
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 1<<30)
	return o
}

// group is the operations of one group, in the order of the calls.
type group struct {
	number     int
	operations []history.Operation
}

// finding is the verdict about a group, or the reason why there is none.
type finding struct {
	verdict  verdict
	alongLog bool // unexplained along the log; of other orderings nothing is known
	reason   string
}

// split returns the groups of a history by number.
func split(operations []history.Operation) []group {
	sizes := map[int]int{} // operations are large, so each list is allocated only once
	for i := range operations {
		sizes[operations[i].Group]++
	}

	of := map[int][]history.Operation{}
	var settings []history.Operation
	for i := range operations {
		if o := &operations[i]; o.Settings != nil {
			settings = append(settings, *o)
		} else {
			list := of[o.Group]
			of[o.Group] = append(slices.Grow(list, sizes[o.Group]-len(list)), *o)
		}
	}

	groups := make([]group, 0, len(of))
	for _, number := range slices.Sorted(maps.Keys(of)) {
		groups = append(groups, group{number, withSettings(of[number], settings)})
	}
	return groups
}

// withSettings merges a group's operations with the changes of settings that can affect them, in call order. It omits a
// change that was sent after the group's last return, or that was certainly overwritten before its first call.
func withSettings(operations, settings []history.Operation) []history.Operation {
	if len(settings) == 0 {
		return operations
	}
	began, ended := operations[0].Call, slices.MaxFunc(operations, byReturn).Return

	var replaced time.Duration // settings that were acknowledged before this time are overwritten
	for i := range settings {
		if o := &settings[i]; o.Outcome == history.Answered && o.Return < began {
			replaced = max(replaced, o.Call)
		}
	}

	for i := range settings {
		isReplaced := settings[i].Outcome == history.Answered && settings[i].Return < replaced
		if !isReplaced && settings[i].Call <= ended {
			operations = append(operations, settings[i])
		}
	}

	slices.SortStableFunc(operations, func(a, b history.Operation) int { return cmp.Compare(a.Call, b.Call) })
	return operations
}

func (g group) unknown() int {
	count := 0
	for i := range g.operations {
		if g.operations[i].Outcome == history.Unknown {
			count++
		}
	}
	return count
}

// check first searches only the orderings in which writes follow their log indexes ("along the log"), which is fast. If
// none fits, it searches all orderings. If that search is undecided, the first one's verdict stands, because the
// responses of a correct server always fit the order of its log.
func (g group) check(ctx context.Context, options Options) finding {
	operations := relevant(g.operations)
	alongLog := newSearch(ctx, operations, true, options).run()
	if alongLog == explained {
		return finding{verdict: explained}
	}
	s := newSearch(ctx, operations, false, options)
	// This search gets less memory: it seldom changes the verdict, and a faulty server makes it run for many groups.
	s.memory /= 16
	found := s.run()
	if found == undecided && alongLog == unexplained {
		return finding{verdict: unexplained, alongLog: true}
	}
	return finding{verdict: found, reason: s.reason}
}

// relevant leaves out what explains nothing: what was not applied, and reads without a response.
func relevant(operations []history.Operation) []history.Operation {
	return slices.DeleteFunc(slices.Clone(operations), func(o history.Operation) bool {
		isRead := !o.Command.Op.Mutates() && o.Settings == nil
		return o.Outcome == history.Failed || o.Outcome != history.Answered && isRead
	})
}

// Disorder is two operations of which the log has the later one first.
type Disorder struct {
	Earlier history.Operation // was answered before the later one was sent
	Later   history.Operation // a write
}

func (d Disorder) String() string {
	return fmt.Sprintf("%s completed before %s was sent, but has sequence %d, while the later one has %d.",
		&d.Earlier, &d.Later, d.Earlier.Result.Sequence, d.Later.Result.Sequence)
}

// CheckSequences compares the log indexes that clients were given with real time, over all groups. It returns the
// mutations whose index is too low, in the order of the calls, each with an earlier operation that shows it. So it
// finds a log whose order is not the one in which clients acted, even where no response shows it.
//
// An operation that is answered before a mutation is sent has a smaller sequence: its index is in the log by then, and
// the mutation's entry comes after. Replayed results follow the same rule, because all attempts of an operation come
// after its call. Nothing follows for later reads: a read's sequence is any index at which its response holds, and may
// be an old one.
func CheckSequences(operations []history.Operation) []Disorder {
	var answered []*history.Operation
	for i := range operations {
		if o := &operations[i]; o.Outcome == history.Answered && o.Result.Sequence != 0 {
			answered = append(answered, o)
		}
	}
	byReturn := slices.Clone(answered)
	slices.SortStableFunc(byReturn, func(a, b *history.Operation) int { return cmp.Compare(a.Return, b.Return) })
	slices.SortStableFunc(answered, func(a, b *history.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var disorders []Disorder
	var largest *history.Operation // of those that were answered before the call
	for _, o := range answered {
		for len(byReturn) > 0 && byReturn[0].Return < o.Call {
			if largest == nil || byReturn[0].Result.Sequence > largest.Result.Sequence {
				largest = byReturn[0]
			}
			byReturn = byReturn[1:]
		}
		if largest != nil && o.Command.Op.Mutates() && largest.Result.Sequence >= o.Result.Sequence {
			disorders = append(disorders, Disorder{Earlier: *largest, Later: *o})
		}
	}
	return disorders
}
