package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node/internal/votes"

	"github.com/google/go-cmp/cmp"
)

// These name the boolean arguments of New, Hold and SpoilReply.
const (
	enabled             = true
	asCall, asMessage   = true, false // a message is sent on a stream that is already open
	asSample, asRequest = true, false // a sample is a read that the nodes repeat to check each other
)

// fakeNetwork is a network that only records calls.
type fakeNetwork struct {
	impaired []cluster.Fault
	healed   int
	refuse   error
}

func (w *fakeNetwork) Impair(_ context.Context, fault cluster.Fault) error {
	w.impaired = append(w.impaired, fault)
	return w.refuse
}

func (w *fakeNetwork) Heal() { w.healed++ }

// withFault returns new Faults in which fault has been injected.
func withFault(t *testing.T, fault cluster.Fault) *Faults {
	t.Helper()
	f := New(enabled, func(uint64) string { return "altered" }, new(fakeNetwork))
	if _, err := f.Inject(t.Context(), fault); err != nil {
		t.Fatal(err)
	}
	return f
}

// ballotOf returns the ballot of node for results: its vote, with the encoded results. The other values are arbitrary.
// Spoil falsifies a ballot, given the number of commands in its batch.
func ballotOf(node cluster.NodeID, results ...dems.Result) votes.Ballot {
	encoded := cluster.AppendExecuted(nil, results, cluster.Digest{9})
	return votes.Ballot{Results: encoded, Vote: cluster.Vote{
		Node: node, Incarnation: 1, Index: 9, Session: 7, Batch: 3, Results: cluster.DigestOf(encoded), State: cluster.Digest{1},
	}}
}

// call returns a function that passes a call through Hold. message does the same for a message on a stream.
func call(f *Faults) func(context.Context) error {
	return func(ctx context.Context) error { return f.Hold(ctx, asCall) }
}

func message(f *Faults) func(context.Context) error {
	return func(ctx context.Context) error { return f.Hold(ctx, asMessage) }
}

// booked returns the result of a booking that succeeded.
func booked(sequence uint64) dems.Result {
	customer, _ := dems.ParseUserID("MTLC0001")
	event, _ := dems.ParseEventID("MTLA100519")
	key := dems.EventKey{Type: dems.Seminar, ID: event}
	return dems.Result{Outcome: dems.Booked, Sequence: sequence, Booking: key, Customer: customer, Replayed: true}
}

// decode returns a ballot's results, which must have its digest.
func decode(t *testing.T, b votes.Ballot) []dems.Result {
	t.Helper()
	results, err := cluster.DecodeResults(b.Results)
	if err != nil || cluster.DigestOf(b.Results) != b.Vote.Results {
		t.Fatalf("results %x with digest %s: %v", b.Results, b.Vote.Results, err)
	}
	return results
}

func TestFaultsMustBeEnabled(t *testing.T) {
	f := New(!enabled, nil, nil)
	for kind := cluster.NoFault; kind <= cluster.Latency; kind++ {
		fault := cluster.Fault{Kind: kind}
		if kind == cluster.Slow || kind == cluster.Latency {
			fault.Delay = time.Second
		}
		if kind == cluster.Partition {
			fault.Lasts = time.Second
		}
		if _, err := f.Inject(t.Context(), fault); !isBadRequest(err) {
			t.Errorf("%s: %v", kind, err)
		}
	}
	b, reply := ballotOf("n1", booked(1)), cluster.QueryReply{}
	f.Spoil(1, &b)
	f.SpoilReply(nil, &reply, asRequest)
	if decode(t, b)[0].Outcome != dems.Booked || f.Hold(t.Context(), asCall) != nil || f.Hold(t.Context(), asMessage) != nil {
		t.Error("it has a fault")
	}
}

func isBadRequest(err error) bool {
	refused, ok := errors.AsType[*cluster.ReplicaError](err)
	return ok && refused.Kind == cluster.BadRequest && refused.Err != nil
}

func TestMalformedFaultsAreRefused(t *testing.T) {
	f := New(enabled, func(uint64) string { t.Error("the state was altered"); return "" }, new(fakeNetwork))
	for _, fault := range []cluster.Fault{
		// Unknown kinds, and numbers of requests that are out of range.
		{Kind: cluster.Bug + 1}, {Kind: 255}, {Kind: cluster.Mute, Requests: -1}, {Kind: cluster.WrongResults, Requests: cluster.MaxFaultRequests + 1},
		// A delay that is missing, too long, or of no use.
		{Kind: cluster.Slow}, {Kind: cluster.Slow, Delay: cluster.MaxFaultDelay + 1}, {Kind: cluster.Mute, Delay: 1},
		{Kind: cluster.WrongState, Requests: 3}, // it happens once, so it takes no number of requests
	} {
		if _, err := f.Inject(t.Context(), fault); !isBadRequest(err) || len(f.active) != 0 {
			t.Errorf("%+v: %v, %d active", fault, err, len(f.active))
		}
	}
}

func TestWrongResultsChangeNothingElse(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults})
	codes := append(dems.Codes(), dems.OK)
	for _, node := range []cluster.NodeID{"", "n1", "n2", "n3", "n4", "n5"} {
		for _, code := range codes {
			right := dems.Result{Code: code, Sequence: 9}
			b := ballotOf(node, booked(9), right)
			before := b
			f.Spoil(2, &b)
			results := decode(t, b)
			if len(results) != 2 || results[0].Code == dems.OK || results[1].Code == code || results[1].Code == dems.OK {
				t.Fatalf("%s makes %+v of %s", node, results, code)
			}
			if results[0].Sequence != 9 || results[1].Sequence != 9 || results[0].Outcome != dems.NoOutcome {
				t.Fatalf("%+v", results)
			}
			if b.Vote.Results == before.Vote.Results || bytes.Equal(b.Results, before.Results) {
				t.Fatal("the digest is the same")
			}
			b.Vote.Results = before.Vote.Results
			if b.Vote != before.Vote {
				t.Fatalf("%+v became %+v", before.Vote, b.Vote)
			}
			decode(t, before) // the ballot that was copied before is still intact
		}
	}
}

// TestTwoWrongNodesAreNoMajority shows that different nodes are wrong in different ways.
func TestTwoWrongNodesAreNoMajority(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults})
	for _, code := range append(dems.Codes(), dems.OK) {
		seen := make(map[cluster.Digest]cluster.NodeID)
		for _, node := range []cluster.NodeID{"n1", "n2", "n3", "n4", "n5"} {
			b := ballotOf(node, dems.Result{Code: code, Sequence: 1})
			f.Spoil(1, &b)
			if other, found := seen[b.Vote.Results]; found {
				t.Errorf("%s: %s and %s agree", code, other, node)
			}
			seen[b.Vote.Results] = node
		}
	}
}

func TestResultsThatCannotBeMadeWrong(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 1})
	for name, odd := range map[string]votes.Ballot{
		"no results": ballotOf("n1"), "nil": {}, "nonsense": {Results: []byte("nonsense"), Vote: cluster.Vote{Results: cluster.Digest{1}}},
		"truncated": {Results: ballotOf("n1", booked(1)).Results[:7]}, "a long count": {Results: bytes.Repeat([]byte{255}, 20)},
	} {
		b := odd
		f.Spoil(5, &b)
		if b.Vote != odd.Vote || !bytes.Equal(b.Results, odd.Results) {
			t.Errorf("%s: %+v became %+v", name, odd, b)
		}
	}
	for _, commands := range []int{0, -1} {
		b := ballotOf("n1", booked(1))
		f.Spoil(commands, &b)
		if decode(t, b)[0].Outcome != dems.Booked {
			t.Errorf("a batch of %d commands was made wrong", commands)
		}
	}
	b := ballotOf("n1", booked(1))
	f.Spoil(1, &b) // nothing was used up so far
	if decode(t, b)[0].Code == dems.OK {
		t.Error("the result is right")
	}
}

func TestProbeDoesNotUseUpAFault(t *testing.T) {
	customer, _ := dems.ParseUserID("TORC0001")
	event, _ := dems.ParseEventID("TORM100531")
	spoils := func(f *Faults, op dems.Op) bool {
		command := dems.Command{Op: op, By: customer, Customer: customer, Event: dems.EventKey{Type: dems.Seminar, ID: event}, Time: time.Now()}
		entry := cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: 7, Number: 3, Commands: []dems.Command{command}}}
		b := ballotOf("n1", booked(1))
		f.SpoilBatch(cluster.AppendEntry(nil, &entry), 1, &b)
		return decode(t, b)[0].Code != dems.OK
	}

	limited := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 1})
	if spoils(limited, dems.GetBooking) {
		t.Error("a fault with a limit has falsified a probe")
	}
	if !spoils(limited, dems.BookEvent) {
		t.Error("the booking after a probe has the correct result")
	}
	if unlimited := withFault(t, cluster.Fault{Kind: cluster.WrongResults}); !spoils(unlimited, dems.GetBooking) {
		t.Error("a fault without a limit has skipped a probe")
	}
}

// The fault's four requests go to one command, two reads, and the first command of the next batch. Queries about the
// cluster itself, and queries without a result, are neither falsified nor counted.
func TestBatchesAndReadsShareTheNumberOfRequests(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 4})
	wrongOf := func(results []dems.Result) (count int) {
		for i := range results {
			if results[i].Code != dems.OK {
				count++
			}
		}
		return count
	}
	queries := []cluster.Query{
		{Kind: cluster.OperationQuery}, {Kind: cluster.RegistryQuery}, {Kind: cluster.IncidentsQuery}, {Kind: cluster.OperationQuery},
		{Kind: cluster.OperationQuery},
	}
	const declined = 3 // the position of a query that gets no result
	right := cluster.AppendResults(nil, []dems.Result{booked(0)})
	ask := func() (got []dems.Result) {
		reply := cluster.QueryReply{Node: "n1", Incarnation: 2, Applied: 5}
		for i := range queries {
			reply.Answers = append(reply.Answers, cluster.Answer{Version: uint64(i), Result: right})
		}
		reply.Answers[declined].Result = nil
		f.SpoilReply(queries, &reply, asRequest)
		for i, answer := range reply.Answers {
			spoilt := queries[i].Kind == cluster.OperationQuery && i != declined
			if answer.Version != uint64(i) || !spoilt && i != declined && !bytes.Equal(answer.Result, right) {
				t.Errorf("answer %d became %+v", i, answer)
			}
			if spoilt {
				results, err := cluster.DecodeResults(answer.Result)
				if err != nil || len(results) != 1 {
					t.Fatalf("answer %d: %v", i, err)
				}
				got = append(got, results[0])
			}
		}
		if reply.Node != "n1" || reply.Incarnation != 2 || reply.Applied != 5 {
			t.Errorf("%+v", reply)
		}
		return got
	}
	b := ballotOf("n1", booked(1))
	f.Spoil(1, &b)
	if got := wrongOf(decode(t, b)); got != 1 {
		t.Fatalf("%d of the first command's results are wrong", got)
	}
	if got := wrongOf(ask()); got != 2 {
		t.Fatalf("%d of two reads are wrong", got)
	}
	b = ballotOf("n1", booked(1), booked(2), booked(3))
	f.Spoil(3, &b)
	if results := decode(t, b); wrongOf(results) != 1 || results[0].Code == dems.OK {
		t.Fatalf("one is left, but the results are %+v", results)
	}
	b = ballotOf("n1", booked(1))
	f.Spoil(1, &b)
	if wrongOf(decode(t, b)) != 0 || wrongOf(ask()) != 0 {
		t.Fatal("still wrong after four requests")
	}
	f.SpoilReply(queries, &cluster.QueryReply{Answers: make([]cluster.Answer, 1)}, asRequest) // too few answers must not panic
}

// isSpoilt reports whether f falsifies the answer to a query of the given kind.
func isSpoilt(f *Faults, kind cluster.QueryKind, isSample bool) bool {
	right := cluster.AppendResults(nil, []dems.Result{booked(0)})
	reply := cluster.QueryReply{Node: "n1", Answers: []cluster.Answer{{Result: right}}}
	f.SpoilReply([]cluster.Query{{Kind: kind}}, &reply, isSample)
	return !bytes.Equal(reply.Answers[0].Result, right)
}

func TestWrongResultsAffectEveryKindOfQuery(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults})
	for kind := range cluster.QueryKind(255) {
		if !isSpoilt(f, kind, asRequest) {
			t.Errorf("a query of kind %d gets the right answer", kind)
		}
	}
}

func TestSamplesDoNotUseUpTheNumberOfRequests(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 1})
	if !isSpoilt(f, cluster.ListQuery, asSample) || !isSpoilt(f, cluster.ListQuery, asRequest) {
		t.Error("a sample and the first request should both be wrong")
	}
	if isSpoilt(f, cluster.ListQuery, asSample) {
		t.Error("a sample is wrong after the fault was used up")
	}
}

func TestNumberOfRequestsHoldsUnderConcurrency(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 50})
	var mu sync.Mutex
	spoilt := 0
	var group sync.WaitGroup
	for range 20 {
		group.Go(func() {
			for range 5 {
				b := ballotOf("n1", booked(1))
				f.Spoil(1, &b)
				mu.Lock()
				if b.Vote.Results != ballotOf("n1", booked(1)).Vote.Results {
					spoilt++
				}
				mu.Unlock()
			}
		})
	}
	group.Wait()
	if spoilt != 50 {
		t.Errorf("%d of 100 were wrong, want 50", spoilt)
	}
}

func TestFaultsEndAndReplaceTheirKind(t *testing.T) {
	f := withFault(t, cluster.Fault{Kind: cluster.WrongResults, Requests: 1})
	for _, fault := range []cluster.Fault{
		{Kind: cluster.Mute}, {Kind: cluster.Slow, Delay: time.Second}, {Kind: cluster.WrongResults}, {Kind: cluster.WrongResults, Requests: 2},
	} {
		if _, err := f.Inject(t.Context(), fault); err != nil {
			t.Fatal(err)
		}
	}
	if len(f.active) != 3 || f.active[cluster.WrongResults].left != 2 || f.active[cluster.Slow].delay != time.Second { // one of each kind
		t.Fatalf("%+v", f.active)
	}
	for range 2 { // the empty fault clears all faults, even if there are none
		if _, err := f.Inject(t.Context(), cluster.Fault{}); err != nil || len(f.active) != 0 || f.Hold(t.Context(), asCall) != nil {
			t.Fatalf("%v, %d active", err, len(f.active))
		}
	}
}

// TestNetworkFaultsAreLeftToTheNetwork shows that network faults are passed on to the Network, and are cleared together
// with all others.
func TestNetworkFaultsAreLeftToTheNetwork(t *testing.T) {
	w := new(fakeNetwork)
	f := New(enabled, nil, w)
	faults := []cluster.Fault{
		{Kind: cluster.Partition, Lasts: time.Second, Peers: []string{"n2"}, Direction: cluster.Incoming},
		{Kind: cluster.Latency, Delay: time.Second, Jitter: time.Second},
	}
	for _, fault := range faults {
		if done, err := f.Inject(t.Context(), fault); err != nil || done != "" || len(f.active) != 0 || f.Hold(t.Context(), asCall) != nil {
			t.Errorf("%+v: %q, %v, %d active", fault, done, err, len(f.active))
		}
	}
	if difference := cmp.Diff(faults, w.impaired); difference != "" || w.healed != 0 {
		t.Error(difference, w.healed)
	}
	if _, err := f.Inject(t.Context(), cluster.Fault{}); err != nil || w.healed != 1 {
		t.Errorf("%v, healed %d times", err, w.healed)
	}
	w.refuse = errors.New("there is no node n9")
	if _, err := f.Inject(t.Context(), faults[0]); !isBadRequest(err) || !errors.Is(err, w.refuse) {
		t.Errorf("refused with %v", err)
	}
	// A partition without a duration is malformed, so the network sees only the three faults above.
	if _, err := f.Inject(t.Context(), cluster.Fault{Kind: cluster.Partition}); !isBadRequest(err) || len(w.impaired) != 3 {
		t.Errorf("a malformed one: %v", err)
	}
}

func TestStateIsAlteredDifferentlyEachTime(t *testing.T) {
	seeds := make(map[uint64]bool)
	f := New(enabled, func(seed uint64) string { seeds[seed] = true; return fmt.Sprint("seed ", seed) }, new(fakeNetwork))
	for range 10 {
		done, err := f.Inject(t.Context(), cluster.Fault{Kind: cluster.WrongState})
		if err != nil || done == "" {
			t.Fatal(err)
		}
	}
	if len(seeds) != 10 || len(f.active) != 0 {
		t.Errorf("%d seeds, %d active", len(seeds), len(f.active))
	}
}

func TestSlowCallsAreLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withFault(t, cluster.Fault{Kind: cluster.Slow, Delay: 3 * time.Second, Requests: 2})
		took := func(hold func(context.Context) error, ctx context.Context) (time.Duration, error) {
			start := time.Now()
			err := hold(ctx)
			return time.Since(start), err
		}
		if late, err := took(message(f), t.Context()); late != 3*time.Second || err != nil { // does not count as a request
			t.Errorf("a message is late by %v, %v", late, err)
		}
		if late, err := took(call(f), t.Context()); late != 3*time.Second || err != nil {
			t.Errorf("late by %v, %v", late, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if late, err := took(call(f), ctx); late != time.Second || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("late by %v, %v", late, err)
		}
		for _, hold := range []func(context.Context) error{call(f), message(f)} {
			if late, err := took(hold, t.Context()); late != 0 || err != nil {
				t.Errorf("after two calls late by %v, %v", late, err)
			}
		}
	})
}

func TestMuteNodesAnswerNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withFault(t, cluster.Fault{Kind: cluster.Mute})
		answers := make(chan error, 3)
		go func() { answers <- f.Hold(t.Context(), asCall) }()
		go func() { answers <- f.Hold(t.Context(), asMessage) }()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := f.Hold(ctx, asCall); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		synctest.Wait()
		if len(answers) != 0 {
			t.Fatalf("after an hour: %v", <-answers)
		}
		f.Clear()
		for range 2 {
			if err := <-answers; !errors.Is(err, ErrReleased) {
				t.Error(err)
			}
		}
		if f.Hold(t.Context(), asCall) != nil || f.Hold(t.Context(), asMessage) != nil {
			t.Error("still mute")
		}
	})
}

// TestMuteCallsStayUnanswered shows that calls stay blocked after their fault is used up, while streams continue.
func TestMuteCallsStayUnanswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withFault(t, cluster.Fault{Kind: cluster.Mute, Requests: 2})
		calls, messages := make(chan error, 2), make(chan error, 1)
		go func() { messages <- f.Hold(t.Context(), asMessage) }()
		go func() { calls <- f.Hold(t.Context(), asCall) }()
		synctest.Wait()
		if len(messages) != 0 {
			t.Error("a message of a mute node")
		}
		go func() { calls <- f.Hold(t.Context(), asCall) }()
		synctest.Wait()
		if err := <-messages; !errors.Is(err, ErrReleased) {
			t.Error(err)
		}
		if f.Hold(t.Context(), asCall) != nil || f.Hold(t.Context(), asMessage) != nil {
			t.Error("still mute after two calls")
		}
		if len(calls) != 0 {
			t.Fatalf("a call was answered: %v", <-calls)
		}
		if _, err := f.Inject(t.Context(), cluster.Fault{Kind: cluster.Mute}); err != nil { // in place of the one that is used up
			t.Fatal(err)
		}
		for range 2 {
			if err := <-calls; !errors.Is(err, ErrReleased) {
				t.Error(err)
			}
		}
	})
}
