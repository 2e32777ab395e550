package hedge

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/wait"
)

const (
	ms    = time.Millisecond
	never = time.Hour
)

var errMissed, errFinal = errors.New("missed"), errors.New("final")

// script describes an attempt, or a node's response.
type script struct {
	stallsAfter time.Duration // 0: it doesn't stall
	endsAfter   time.Duration
	err         error
}

func TestRetry(t *testing.T) {
	stalled := script{stallsAfter: 5 * ms, endsAfter: never, err: errMissed}
	// Each attempt begins 10 ms (members.RetryPause) after the previous one has stalled or failed.
	for name, test := range map[string]struct {
		attempts []script
		winner   int // counts from 1
		err      error
		took     time.Duration
	}{
		"it doesn't wait for a stalled attempt": {attempts: []script{stalled, stalled, {endsAfter: 5 * ms}}, winner: 3, took: 35 * ms},
		"the oldest attempt can still succeed": {
			attempts: []script{{stallsAfter: 5 * ms, endsAfter: 300 * ms}, stalled, stalled, stalled}, winner: 1, took: 300 * ms,
		},
		"a late response saves the next attempt": {
			attempts: []script{{stallsAfter: 5 * ms, endsAfter: 9 * ms}, {err: errFinal}}, winner: 1, took: 9 * ms,
		},
		"another error is final": {attempts: []script{stalled, {err: errFinal}, {}}, err: errFinal, took: 15 * ms},
		"the attempts run out":   {attempts: []script{{err: errMissed}, {err: errMissed}}, err: errMissed, took: 20 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, started := time.Now(), 0
			winner, err := Retry(t.Context(), errMissed, func() Attempt[int] {
				if started == len(test.attempts) {
					return nil
				}
				started++
				return attemptOf(test.attempts[started-1], started)
			})
			if took := time.Since(began); winner != test.winner || err != test.err || took != test.took {
				t.Errorf("%s: got %d, %v after %v; want %d, %v after %v", name, winner, err, took, test.winner, test.err, test.took)
			}
		})
	}
}

func attemptOf(s script, number int) Attempt[int] {
	return func(ctx context.Context, stall func(time.Duration)) (int, error) {
		if s.stallsAfter > 0 && wait.For(ctx, s.stallsAfter) {
			stall(0)
		}
		if !wait.For(ctx, s.endsAfter-s.stallsAfter) || s.err != nil {
			return 0, s.err
		}
		return number, nil
	}
}

func TestFetch(t *testing.T) {
	quick, slow, failing := script{endsAfter: ms}, script{endsAfter: 500 * ms}, script{endsAfter: ms, err: errFinal}
	for name, test := range map[string]struct {
		nodes    []script
		took     time.Duration
		finished []bool // whether the request to each node runs to its end
		err      error
	}{
		"one node is enough":     {nodes: []script{quick, quick}, took: ms, finished: []bool{true, false}},
		"the first node fails":   {nodes: []script{failing, quick}, took: 2 * ms, finished: []bool{true, true}},
		"the first node is slow": {nodes: []script{slow, quick}, took: minPatience + ms, finished: []bool{true, true}},
		"all nodes are slow":     {nodes: []script{slow, slow}, took: 500 * ms, finished: []bool{true, false}},
		"all nodes fail":         {nodes: []script{failing, failing}, took: 2 * ms, finished: []bool{true, true}, err: errFinal},
	} {
		synctest.Test(t, func(t *testing.T) {
			sources, nodes := newSources(t, "a", "b")
			finished := make([]bool, len(nodes))
			began := time.Now()
			_, err := Fetch(t.Context(), sources, nodes, func(ctx context.Context, n *members.Node) (int, error) {
				i := slices.Index(nodes, n)
				finished[i] = wait.For(ctx, test.nodes[i].endsAfter)
				return i, test.nodes[i].err
			})
			took := time.Since(began)

			sources.Wait()
			if !errors.Is(err, test.err) || took != test.took || !slices.Equal(finished, test.finished) {
				t.Errorf("%s: got %v after %v, finished %v; want %+v", name, err, took, finished, test)
			}
		})
	}
}

func TestRepeatedFetches(t *testing.T) {
	const fetches = 80
	for name, test := range map[string]struct {
		first, others func(fetch int) time.Duration // how long the nodes take for the fetch with that number
		within        time.Duration
		maxRequests   int
	}{
		"a slow node wins once":        {first: always(900 * ms), others: stalledFor(1), within: 1100 * ms, maxRequests: 83},
		"a slow node wins three times": {first: always(900 * ms), others: stalledFor(3), within: 7 * time.Second, maxRequests: 85},
		"a node slows down gradually": {
			first: func(fetch int) time.Duration { return time.Duration(fetch) * 10 * ms }, others: always(ms),
			within: 400 * ms, maxRequests: 81,
		},
		"all nodes are equally slow": {first: always(500 * ms), others: always(500 * ms), within: fetches * 500 * ms, maxRequests: 94},
	} {
		synctest.Test(t, func(t *testing.T) {
			sources, nodes := newSources(t, "a", "b", "c")
			var requests atomic.Int64
			began := time.Now()
			for fetch := range fetches {
				_, _ = Fetch(t.Context(), sources, sources.Order(nodes), func(ctx context.Context, n *members.Node) (bool, error) {
					requests.Add(1)
					if n == nodes[0] {
						return wait.For(ctx, test.first(fetch)), nil
					}
					return wait.For(ctx, test.others(fetch)), nil
				})
			}
			if took := time.Since(began); took > test.within || int(requests.Load()) > test.maxRequests {
				t.Errorf("%s: got %d requests in %v, want at most %d in %v", name, requests.Load(), took, test.maxRequests, test.within)
			}
		})
	}
}

func always(took time.Duration) func(int) time.Duration {
	return func(int) time.Duration { return took }
}

// stalledFor describes a fast node that doesn't respond to the first fetches.
func stalledFor(fetches int) func(int) time.Duration {
	return func(fetch int) time.Duration {
		if fetch < fetches {
			return never
		}
		return ms
	}
}

// newSources returns sources that work until the test ends, and a node for each of addresses.
func newSources(t *testing.T, addresses ...string) (sources *Sources, nodes []*members.Node) {
	workers := work.NewGroup()
	workers.Open()
	t.Cleanup(workers.Stop)

	for _, address := range addresses {
		nodes = append(nodes, members.NewNode(address, unmeasured{}))
	}
	return &Sources{Workers: workers, Judge: judge.New(nil, workers, nil, nil)}, nodes
}

// unmeasured is a connection whose round-trip time is unknown.
type unmeasured struct{ members.Client }

func (unmeasured) RoundTrip() (time.Duration, bool) { return 0, false }
