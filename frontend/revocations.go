package frontend

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

// revocationWatch passes the cluster's revocations to Config.Revoked.
type revocationWatch struct {
	members *members.Tracker
	read    func(ctx context.Context) ([]cluster.Revocation, error) // reads them from a majority
	revoked func(map[string]time.Time)                              // Config.Revoked; may be nil, and then run is not called

	revokedBefore atomic.Pointer[map[string]time.Time] // by subject; nil until a majority has reported them
}

// isInformed reports whether Config.Revoked has received the revocations, or is nil and needs none.
func (w *revocationWatch) isInformed() bool { return w.revoked == nil || w.revokedBefore.Load() != nil }

// lastKnown returns the revocations that were read last, or nil before the first read.
func (w *revocationWatch) lastKnown() map[string]time.Time {
	if revokedBefore := w.revokedBefore.Load(); revokedBefore != nil {
		return *revokedBefore
	}
	return nil
}

// run calls Config.Revoked with the revocations at the start, and whenever they may have changed, until ctx is done.
//
// Each node's status has the log index of its newest revocation. When one of these indexes changes, run reads the
// revocations from a majority. If the read fails, the previous revocations stay in force, and it is retried after the
// next poll.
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
