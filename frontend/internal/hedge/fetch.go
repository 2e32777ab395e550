package hedge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
)

// A node gets twice the usual time of a fetch plus minPatience, but at most maxPatience. Then the next is asked, too.
const (
	minPatience = 25 * time.Millisecond
	maxPatience = 2 * time.Second
)

// The usual time is that of the node that is asked first, so it can't show that another node would be faster. One fetch
// in raceEvery therefore asks the second node without waiting for the usual time.
const raceEvery = 8

var (
	errNoNode   = errors.New("no node has it")
	errStopping = errors.New("the front end is shutting down")
)

// Judge keeps late requests open. judge.Judge implements it, and documents the method.
type Judge interface {
	Linger(ctx context.Context, n *members.Node, read cluster.Read) (request context.Context, cancel func())
}

// Sources remembers how earlier fetches of one kind of data went. Its exported fields are required. It is safe for
// concurrent use.
type Sources struct {
	Workers *work.Group
	Judge   Judge
	Kind    cluster.ReadKind

	last atomic.Pointer[members.Node] // the node that served the last successful fetch
	took atomic.Int64                 // how long that node took, as a time.Duration
	// usual is the shorter of the last two fetch times. A single slow fetch does not raise it.
	usual    atomic.Int64
	fetches  atomic.Uint64 // how many have begun
	requests sync.WaitGroup
}

// Order returns nodes in a good order for Fetch. It begins with the node that served the last fetch, and ends with those
// that don't respond to polls.
func (s *Sources) Order(nodes []*members.Node) []*members.Node {
	var responding, silent []*members.Node
	first := max(0, slices.Index(nodes, s.last.Load()))
	for _, n := range slices.Concat(nodes[first:], nodes[:first]) {
		if n.Peer().Answers {
			responding = append(responding, n)
		} else {
			silent = append(silent, n)
		}
	}
	return append(responding, silent...)
}

// Wait waits for the requests that have outlived their calls of Fetch. No call may be running.
func (s *Sources) Wait() { s.requests.Wait() }

// patience returns how long a fetch waits before it also asks next. For isRace, see raceEvery.
func (s *Sources) patience(next *members.Node, isRace bool) time.Duration {
	usual, _ := next.Replica.RoundTrip() // 0 if unknown
	if !isRace {
		usual = max(usual, time.Duration(s.usual.Load()))
	}
	return min(minPatience+2*usual, maxPatience)
}

// response is the outcome of the request to nodes[turn] in a call of Fetch.
type response[T any] struct {
	members.Answer[T]
	turn int
	took time.Duration
}

// Fetch calls question for one of nodes after another, and returns the first successful result. question must check
// that result. The next node is asked as soon as one fails, or takes unusually long.
//
// The request to a node that was overtaken continues for a while. Otherwise, question would never notice that a slow
// node delivers wrong data.
func Fetch[T any](
	ctx context.Context, s *Sources, nodes []*members.Node, question func(context.Context, *members.Node) (T, error),
) (result T, failures error) {
	if len(nodes) == 0 {
		return result, errNoNode
	}

	responses := make(chan response[T], len(nodes))
	var asked []context.CancelCauseFunc
	winner := -1
	defer func() {
		for turn, cancel := range asked {
			if turn < winner {
				cancel(judge.ErrDecided)
			} else {
				cancel(nil)
			}
		}
	}()

	isRace := s.fetches.Add(1)%raceEvery == 0
	for failed := 0; failed < len(nodes); {
		if turn := len(asked); turn < len(nodes) {
			asked = append(asked, ask(ctx, s, nodes[turn], turn, question, responses))
		}
		var impatient <-chan time.Time // nil once all nodes have been asked
		if len(asked) < len(nodes) {
			impatient = time.After(s.patience(nodes[len(asked)], isRace && len(asked) == 1))
		}

		select {
		case <-impatient:
		case got := <-responses:
			if got.Err == nil {
				winner = got.turn
				s.last.Store(nodes[winner])
				previous := s.took.Swap(int64(got.took))
				s.usual.Store(min(previous, int64(got.took)))
				return got.Value, nil
			}
			failed++
			failures = addFailure(failures, nodes[got.turn], got.Err)
		}
	}
	return result, failures
}

// ask starts the request to n, which sends exactly one value to responses. It returns the function that ends it.
func ask[T any](
	ctx context.Context, s *Sources, n *members.Node, turn int,
	question func(context.Context, *members.Node) (T, error), responses chan<- response[T],
) context.CancelCauseFunc {
	ctx, end := context.WithCancelCause(ctx)
	s.requests.Add(1)
	isStarted := s.Workers.Start(func(context.Context) {
		defer s.requests.Done()
		request, cancel := s.Judge.Linger(ctx, n, cluster.Read{Kind: s.Kind})
		defer cancel()

		began := time.Now()
		value, err := question(request, n)
		responses <- response[T]{members.Answer[T]{Value: value, Err: err}, turn, time.Since(began)}
	})
	if !isStarted {
		s.requests.Done()
		responses <- response[T]{Answer: members.Answer[T]{Err: errStopping}, turn: turn}
	}
	return end
}

func addFailure(failures error, n *members.Node, err error) error {
	if failures == nil {
		return fmt.Errorf("%s: %w", n.Name(), err)
	}
	return fmt.Errorf("%w; %s: %w", failures, n.Name(), err)
}
