package transport

import (
	"context"
	"errors"
	"testing"

	"dems/cluster"
)

var errEnough = errors.New("enough")

func votesFrom(first, count int) []cluster.Vote {
	votes := make([]cluster.Vote, count)
	for i := range votes {
		votes[i] = cluster.Vote{Node: "n3", Index: uint64(first + i), Session: 1, Batch: 1, Results: cluster.Digest{byte(i)}}
	}
	return votes
}

func TestVotesArriveInOrder(t *testing.T) {
	const total = 10 * maxVotesPerMessage
	ended := make(chan struct{})
	_, replica := pair(t, &stub{votes: func(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
		defer close(ended)
		if session != 1<<63 {
			return errors.New("wrong session")
		}
		reused := make([]cluster.Vote, 2*maxVotesPerMessage) // send must not retain the slice
		for first := 0; first < total; {
			count := copy(reused, votesFrom(first, min(1+first, len(reused), total-first)))
			if err := send(reused[:count]); err != nil {
				return err
			}
			first += count
		}
		<-ctx.Done()
		return ctx.Err()
	}})
	next := uint64(0)
	err := replica.Votes(t.Context(), 1<<63, func(votes []cluster.Vote) error {
		for _, vote := range votes {
			if vote.Index != next || vote.Node != "n1" {
				t.Errorf("got vote %d of %s, want %d of n1", vote.Index, vote.Node, next)
			}
			next++
		}
		if next == total {
			return errEnough
		}
		return nil
	})
	if !errors.Is(err, errEnough) {
		t.Errorf("after %d votes: %v", next, err)
	}
	<-ended // the handler returns when the client stops reading
}

func TestVotesEndWithTheContext(t *testing.T) {
	started, ended := make(chan struct{}), make(chan struct{})
	_, replica := pair(t, &stub{votes: func(ctx context.Context, _ uint64, _ func([]cluster.Vote) error) error {
		defer close(ended)
		close(started)
		<-ctx.Done()
		return ctx.Err()
	}})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-started
		cancel()
	}()
	err := replica.Votes(ctx, 1, func([]cluster.Vote) error { return errors.New("no votes were sent") })
	if got := kind(t, err, cluster.UnknownOutcome); !errors.Is(got, context.Canceled) {
		t.Errorf("got %v", got)
	}
	<-ended
}

func TestVotesEndedByNode(t *testing.T) {
	answers := make(chan error, 1)
	_, replica := pair(t, &stub{votes: func(_ context.Context, _ uint64, send func([]cluster.Vote) error) error {
		return errors.Join(send(votesFrom(0, 3)), <-answers)
	}})
	for _, answer := range []error{nil, &cluster.ReplicaError{Kind: cluster.NotReady}} {
		answers <- answer
		received := 0
		err := replica.Votes(t.Context(), 1, func(votes []cluster.Vote) error { received += len(votes); return nil })
		want := cluster.UnknownOutcome
		if answer != nil {
			want = cluster.NotReady
		}
		kind(t, err, want)
		if received != 3 {
			t.Errorf("%d votes arrived before the end, want 3", received)
		}
	}
}
