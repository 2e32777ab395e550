package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// undialledLooks is how many looks in a row, one every contactInterval, must find that its peers have not
// dialled a node. They try at least once a second. Looks are counted instead of time, because a process
// that was paused has lost its connections, and its peers have had no chance to make new ones.
const undialledLooks = 4

// watchCallers notices, until ctx ends, that this node reaches its peers while they do not find it: it
// runs at an address that the cluster does not know. Such a node can win an election, because Raft
// answers on the connections that it dials. Nobody could then propose anything, not even its move, so
// it hands over.
func (s *server) watchCallers(ctx context.Context) {
	var warned time.Time
	whileUndialled(ctx, s.isUndialled, func() {
		if time.Since(warned) >= waitingLogInterval {
			topology := s.peers.Topology()
			s.config.Logger.Warn("this node reaches its peers, but they do not reach it: let UDP pass to it, "+
				"and if it has another address now, run demsctl cluster move", "listens", s.config.Endpoint.Addr(),
				"dialled", cmp.Or(topology.Site(s.config.ID).Address, s.config.Peers[s.config.ID]))
			warned = time.Now()
		}
		if s.raft().IsLeader() {
			_ = managed{s}.HandOver(ctx, s.manager.Successor(ctx)) // it is tried again
		}
	})
}

// whileUndialled looks until ctx ends, and calls react whenever the last undialledLooks looks all said so.
func whileUndialled(ctx context.Context, isUndialled func(context.Context) bool, react func()) {
	looks := 0
	for wait.For(ctx, contactInterval) {
		if !isUndialled(ctx) {
			looks = 0
			continue
		}

		looks++
		if looks >= undialledLooks {
			react()
		}
	}
}

// isUndialled reports whether this node reaches a majority, and no majority has dialled it.
func (s *server) isUndialled(ctx context.Context) bool {
	voters := quorum.VotersOf(s.state.configuration().Members)
	callers := slices.Collect(maps.Keys(s.config.Endpoint.CallingNodes()))
	return !voters.IsMajority(append(callers, s.config.ID)) && s.reachesMajority(ctx, voters)
}

// reachesMajority reports whether this node leads, or a majority that runs Raft answers it now.
func (s *server) reachesMajority(ctx context.Context, voters quorum.Voters) bool {
	if s.raft().IsLeader() {
		return true
	}

	reached := []cluster.NodeID{s.config.ID}
	for id, status := range s.manager.View(ctx).Statuses {
		if !status.Fresh && status.Topology.Site(s.config.ID).Phase != cluster.Removed {
			reached = append(reached, id)
		}
	}
	return voters.IsMajority(reached)
}
