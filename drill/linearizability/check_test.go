package linearizability

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"dems"
	"dems/drill/history"
	"dems/internal/oracle/model"
	"dems/test/testscale"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// simulate returns the history of one group of clients of a correct server.
func simulate(t testing.TB, group, clients, operations, lost int, seed uint64) []history.Operation {
	s := newSimulation(t, group, clients, seed)
	s.lost, s.failed = lost, lost
	s.run(operations)
	return s.operations
}

// TestCorrectHistories shows that histories of a correct server are found linearizable, whatever
// answers are lost.
func TestCorrectHistories(t *testing.T) {
	const groups = 120
	var all []history.Operation
	outcomes := map[history.Outcome]int{}
	for group := range groups {
		for _, o := range simulate(t, group, 1+group%8, 300, group%4*8, 1) {
			outcomes[o.Outcome]++
			all = append(all, o)
		}
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(groups, func(i, j int) { // groups may come in any order
		a, b := all[i], all[j]
		if a.Group != b.Group {
			all[i], all[j] = b, a
		}
	})
	result := Check(t.Context(), all, Options{})
	if len(result.Violations) > 0 || len(result.Undecided) > 0 {
		t.Errorf("%d violations, %d undecided: %v %v", len(result.Violations), len(result.Undecided), result.Violations,
			result.Undecided)
	}
	if result.Groups != groups || result.Operations != len(all) || result.Duration <= 0 {
		t.Errorf("%d groups, %d operations in %s", result.Groups, result.Operations, result.Duration)
	}
	if outcomes[history.Unknown] < 200 || outcomes[history.Failed] < 200 {
		t.Errorf("outcomes %v", outcomes)
	}
	if disorders := CheckSequences(all[:300]); len(disorders) > 0 {
		t.Errorf("sequences of group 0: %v", disorders)
	}
}

func TestEmptyHistory(t *testing.T) {
	if got := Check(t.Context(), nil, Options{}); got.Groups != 0 || got.Violations != nil || got.Undecided != nil {
		t.Errorf("no operations: %+v", got)
	}
	failed := []history.Operation{{Number: 1, Outcome: history.Failed, Command: dems.Command{Op: dems.BookEvent}}}
	if got := Check(t.Context(), failed, Options{}); got.Groups != 1 || got.Violations != nil || got.Undecided != nil {
		t.Errorf("nothing but a failure: %+v", got)
	}
}

// bruteForce reports whether some order explains the answers. It tries every order.
func bruteForce(at model.State, left []history.Operation) bool {
	answered := slices.ContainsFunc(left, func(o history.Operation) bool { return o.Outcome == history.Answered })
	if !answered {
		return true // unknown operations may never take effect
	}
	for i, o := range left {
		early := func(other history.Operation) bool { return other.Outcome == history.Answered && other.Return < o.Call }
		if o.Outcome == history.Failed || slices.ContainsFunc(left, early) {
			continue
		}
		next, result := at.Do(&o.Command)
		if o.Outcome == history.Answered && !sameAnswer(&result, &o.Result) {
			continue
		}
		if bruteForce(next, slices.Delete(slices.Clone(left), i, i+1)) {
			return true
		}
	}
	return false
}

// spoil changes one answer. The history may still be linearizable.
func spoil(random *rand.Rand, operations []history.Operation) {
	at, from := random.IntN(len(operations)), random.IntN(len(operations))
	o, other := &operations[at], operations[from]
	switch random.IntN(4) {
	case 0:
		o.Outcome, o.Result = history.Unknown, dems.Result{}
	case 1:
		o.Outcome, o.Result = history.Failed, dems.Result{}
	case 2:
		if o.Command.Op == other.Command.Op && o.Outcome == history.Answered && other.Outcome == history.Answered {
			o.Result = other.Result
		}
	default:
		if o.Outcome == history.Answered {
			o.Result = dems.Result{Code: pick(random, []dems.Code{dems.NotBooked, dems.EventFull, dems.EventNotFound,
				dems.AlreadyBooked}), Sequence: o.Result.Sequence}
		}
	}
}

// TestAgainstBruteForce compares verdicts on short histories, right and wrong ones, with those of
// bruteForce.
func TestAgainstBruteForce(t *testing.T) {
	histories := testscale.Of(300, 3000)
	verdicts := map[verdict]int{}
	for seed := range uint64(histories) {
		s := newSimulation(t, 0, 2+int(seed%3), seed)
		s.events, s.customers = s.events[:4], s.customers[:3]
		s.lost, s.failed = 60, 30
		s.run(4 + 9)
		for range s.random.IntN(3) {
			spoil(s.random, s.operations)
		}
		want := unexplained
		if bruteForce(model.State{}, s.operations) {
			want = explained
		}
		g := group{0, s.operations}
		if got := g.check(t.Context(), Options{}.withDefaults()); got.verdict != want {
			t.Fatalf("seed %d: the verdict is %d, want %d:\n%s", seed, got.verdict, want, text(s.operations))
		}
		verdicts[want]++
		if want == unexplained {
			var v Violation
			v.explain(t.Context(), g, Options{}.withDefaults())
			before := slices.Clone(v.Operations)
			for i, o := range before {
				if byReturn(o, v.Unplaced) >= 0 {
					before[i].Outcome, before[i].Result = history.Unknown, dems.Result{}
				}
			}
			if before = relevant(before); !bruteForce(model.State{}, before) {
				t.Fatalf("seed %d: no order explains the earlier answers either:\n%s", seed, text(before))
			}
			if !strings.Contains(v.String(), v.Unplaced.String()) {
				t.Fatalf("seed %d: explained as %s", seed, v)
			}
		}
	}
	if least := testscale.Of(1, histories/5); verdicts[explained] < least || verdicts[unexplained] < least {
		t.Errorf("verdicts %v", verdicts)
	}
}

func text(operations []history.Operation) string {
	var lines strings.Builder
	for i := range operations {
		fmt.Fprintln(&lines, &operations[i])
	}
	return lines.String()
}

// hard returns a group with 40 concurrent bookings and a wrong answer at the end. Every order has
// to be tried to find that none explains it.
func hard(t testing.TB, group int) []history.Operation {
	s := newSimulation(t, group, 1, 1)
	event := s.events[0]
	s.step(dems.Command{Op: dems.AddEvent, By: dems.UserID{City: event.ID.City, Role: dems.Manager}, Event: event,
		Capacity: 1000})
	s.clients = make([]*call, 40)
	for client := range s.clients {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: uint16(100*group + client)}
		s.send(client, dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event})
	}
	s.wait()
	s.step(dems.Command{Op: dems.GetEvent, By: dems.UserID{City: event.ID.City, Role: dems.Manager}, Event: event})
	s.operations[len(s.operations)-1].Result.Event.Booked++
	for i := range s.operations { // the log would reveal the order
		s.operations[i].Result.Sequence = 0
	}
	return s.operations
}

// TestStepsCompareFewStates shows that the cost of a step does not grow with the number of orders
// that were tried before.
func TestStepsCompareFewStates(t *testing.T) {
	s := newSearch(t.Context(), hard(t, 1), false, Options{}.withDefaults())
	s.memory = 2000 * stepBytes
	model, comparisons := s.model(), uint64(0)
	equal := model.Equal
	model.Equal = func(a, b any) bool {
		comparisons++
		return equal(a, b)
	}
	porcupine.CheckOperations(model, s.history())
	if s.steps < 1000 || comparisons > s.steps {
		t.Errorf("%d comparisons in %d steps", comparisons, s.steps)
	}
}

// memoryOfEachSearch returns options that give a search so many bytes on any number of processors.
func memoryOfEachSearch(bytes int64) Options {
	return Options{MemoryBytes: bytes * int64(runtime.GOMAXPROCS(0))}
}

// TestMemoryBound shows that a group with too many orders is undecided, and that the others are
// decided.
func TestMemoryBound(t *testing.T) {
	const reason = "there are too many possible orderings to try them all"
	operations := append(simulate(t, 1, 4, 60, 0, 1), hard(t, 2)...)
	result := Check(t.Context(), append(operations, simulate(t, 3, 4, 60, 0, 1)...), memoryOfEachSearch(512<<10))
	want := []Undecided{{Group: 2, Operations: 42, Reason: reason}}
	if difference := cmp.Diff(want, result.Undecided); difference != "" || len(result.Violations) > 0 ||
		result.Groups != 3 {
		t.Fatalf("%d groups, violations %v, undecided (-want +got):\n%s", result.Groups, result.Violations, difference)
	}
	if text := result.Undecided[0].String(); !strings.HasPrefix(text, "The check of group 2 (42 operations") ||
		!strings.Contains(text, reason) {
		t.Error(text)
	}
}

// slowContext makes a search take virtual time: a second passes before each look at the clock.
type slowContext struct{ context.Context }

func (c slowContext) Err() error {
	time.Sleep(time.Second)
	return c.Context.Err()
}

// TestTimeoutOfOneGroup shows that a group that takes too long is undecided, and that the same
// timeout is enough for an easy one.
func TestTimeoutOfOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, options := slowContext{t.Context()}, memoryOfEachSearch(64<<20)
		options.GroupTimeout = 5 * time.Second
		difficult, easy := group{1, hard(t, 1)}, group{2, simulate(t, 2, 4, 60, 0, 1)}
		want := finding{verdict: undecided, reason: "the time limit for one group was reached"}
		if got := difficult.check(ctx, options); got != want {
			t.Errorf("the difficult group: %+v", got)
		}
		if got := easy.check(ctx, options); got.verdict != explained {
			t.Errorf("the easy group: %+v", got)
		}
	})
}

// TestTimeoutOfAllGroups shows that the groups that are left when the time is up are undecided.
func TestTimeoutOfAllGroups(t *testing.T) {
	operations := append(simulate(t, 1, 4, 60, 0, 1), simulate(t, 2, 4, 60, 0, 1)...)
	ended, end := context.WithCancel(t.Context())
	end()
	for _, test := range []struct {
		ctx     context.Context
		options Options
		reason  string
	}{
		{ended, Options{}, "context canceled"},
		{t.Context(), Options{Timeout: -1}, "the time limit for all groups was reached"},
		{t.Context(), Options{GroupTimeout: -1}, "the time limit for one group was reached"},
	} {
		result := Check(test.ctx, operations, test.options)
		if len(result.Undecided) != 2 || len(result.Violations) != 0 {
			t.Fatalf("%s: %+v", test.reason, result)
		}
		for _, u := range result.Undecided {
			if u.Reason != test.reason {
				t.Errorf("%s, want %s", u, test.reason)
			}
		}
	}
}
