package reads

import (
	"context"

	"dems/cluster"
	"dems/fsm"
	"dems/node/internal/state"
)

// HistorySince implements cluster.FeedSource. Like Query, it is answered only by a voter that has caught up.
func (s *Server) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	if err := s.MayAnswer(); err != nil {
		return cluster.HistoryReply{}, err
	}

	release, err := s.Queries.Take()
	if err != nil {
		return cluster.HistoryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()

	if err := s.State.WaitToAnswer(ctx, request.MinIndex); err != nil {
		return cluster.HistoryReply{}, err
	}

	var history cluster.History
	var topology, applied uint64
	inspect := func(machine *fsm.Machine) {
		history = machine.History()
		topology = machine.Topology().Index
		applied = machine.Index()
	}
	if sampling := state.SamplingOf(ctx); sampling == nil {
		s.State.View(inspect)
	} else if err := s.State.MeetFor(ctx, sampling, inspect); err != nil {
		return cluster.HistoryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	if err := s.Phase.Gone(); err != nil { // the node may have failed meanwhile, leaving the state half changed
		return cluster.HistoryReply{}, err
	}

	reply := history.Since(request.Known)
	reply.Witness, reply.Applied = s.State.Witness(topology), applied
	if reply.End.Segment == 0 {
		return cluster.HistoryReply{}, cluster.NewReplicaError(cluster.NotReady, state.ErrNoHistory)
	}
	return reply, nil
}

// Export implements cluster.FeedSource.
func (s *Server) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	if err := s.MayAnswer(); err != nil {
		return err
	}
	return s.State.Export(ctx, request, send)
}

// ExportPart implements cluster.FeedSource. ticket is the ID of the export, and number selects one of its parts.
func (s *Server) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	return s.State.ExportPart(ctx, ticket, number)
}
