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

	var reply cluster.HistoryReply
	err = s.State.ViewForAnswer(func(machine *fsm.Machine) {
		history := machine.History()
		reply = history.Since(request.Known)
		reply.Witness, reply.Applied = s.State.Witness(machine.Topology().Index), machine.Index()
	})
	switch {
	case err != nil:
		return cluster.HistoryReply{}, err
	case reply.End.Segment == 0:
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
