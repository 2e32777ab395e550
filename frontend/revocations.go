package frontend

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// revocationWatch keeps Config.Revoked informed of the tokens that are void.
type revocationWatch struct {
	members *members.Tracker
	read    func(ctx context.Context) ([]cluster.Revocation, error)
	revoked func(map[string]time.Time) // Config.Revoked; nil: nobody needs them

	revokedBefore atomic.Pointer[map[string]time.Time] // nil until a majority has said what is void
}

// isInformed reports whether Config.Revoked has what it needs to check tokens.
func (w *revocationWatch) isInformed() bool { return w.revoked == nil || w.revokedBefore.Load() != nil }

// lastKnown returns the revocations as far as they are known.
func (w *revocationWatch) lastKnown() map[string]time.Time {
	if revokedBefore := w.revokedBefore.Load(); revokedBefore != nil {
		return *revokedBefore
	}
	return nil
}

// run calls Config.Revoked with what is void, first and whenever that changes. The
// nodes' statuses say when there is news, and a majority says what it is. While the nodes cannot be
// reached, what is known stays.
func (w *revocationWatch) run(ctx context.Context) {
	var known []uint64 // the index of the newest revocation, by node
	for ; ctx.Err() == nil; w.members.AwaitPoll(ctx) {
		var newest []uint64
		for _, n := range w.members.View().Nodes {
			newest = append(newest, n.Peer().Status.Revocations)
		}
		if slices.Equal(newest, known) {
			continue
		}
		revocations, err := w.read(ctx)
		if err != nil {
			continue
		}
		w.revoked(cluster.VoidBefore(revocations))
		w.revokedBefore.Store(new(cluster.VoidBefore(revocations)))
		known = newest
	}
}
