// Package confirm waits until a majority of the voters reports the same digest of the state at an index.
//
// It owns the asking and the waiting. It never decides what a majority is (quorum.DigestCount does), nor what follows
// from the result, and it sets no deadline. Its goroutines have ended when a call returns.
package confirm

import (
	"context"
	"errors"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/quorum"
)

// pause is the time between two questions to a voter that has given no digest.
const pause = 10 * time.Millisecond

// Voter is a node that remembers the digests of its recent states. Every cluster.Replica is one.
type Voter interface {
	StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
}

// Retry reports whether a voter is asked again after an error.
type Retry func(error) bool

// AnyError is a Retry that retries after every error, and so also waits for voters that cannot be reached.
func AnyError(error) bool { return true }

// NotReady is a Retry that waits only for voters that respond but have not applied the index yet.
func NotReady(err error) bool { return cluster.KindOf(err) == cluster.NotReady }

// Majority asks all voters at once for their digests at an index and adds them to count, until a majority has the same
// one. That need not be the digest that the caller expects, so the caller has to check count. If every voter has
// answered or failed before, or ctx ends, Majority reports that nothing is decided, with the errors of those that
// failed.
func Majority[V Voter](
	ctx context.Context, count *quorum.DigestCount, voters []V, index uint64, retry Retry,
) (decided bool, problems error) {
	type answer struct {
		digest cluster.Digest
		err    error
	}
	question := func(ctx context.Context, voter V) answer {
		digest, err := DigestAt(ctx, voter, index, retry)
		return answer{digest, err}
	}

	for _, said := range ask.All(ctx, voters, question) {
		if said.err != nil {
			problems = errors.Join(problems, said.err)
		} else if count.Add(said.digest) {
			return true, nil
		}
	}
	return false, problems
}

// DigestAt asks one voter for its digest at an index until it gives one, retry returns false, or ctx ends. The error is
// the voter's last.
func DigestAt(ctx context.Context, voter Voter, index uint64, retry Retry) (cluster.Digest, error) {
	for {
		digest, err := voter.StateAt(ctx, index)
		if err == nil {
			return digest, nil
		}
		if !retry(err) || !wait.For(ctx, pause) {
			return cluster.Digest{}, err
		}
	}
}
