package node

import (
	"context"
	"errors"
	"slices"

	"dems/cluster"
	"dems/fsm"
)

var _ cluster.FeedSource = served{}

var errNoHistory = errors.New("a cluster at level 1 has no history")

// HistorySince implements cluster.FeedSource. Like Query, it is answered only by a voter that has caught up.
func (s *server) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	if err := s.mayAnswer(); err != nil {
		return cluster.HistoryReply{}, err
	}

	release, err := s.queries.Take()
	if err != nil {
		return cluster.HistoryReply{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer release()

	if err := s.waitApplied(ctx, request.MinIndex); err != nil {
		return cluster.HistoryReply{}, err
	}

	var reply cluster.HistoryReply
	err = s.state.viewForAnswer(func(machine *fsm.Machine) {
		history := machine.History()
		reply = history.Since(request.Known)
		reply.Witness, reply.Applied = s.state.witness(machine.Topology().Index), machine.Index()
	})
	switch {
	case err != nil:
		return cluster.HistoryReply{}, err
	case reply.End.Segment == 0:
		return cluster.HistoryReply{}, cluster.NewReplicaError(cluster.NotReady, errNoHistory)
	}

	return reply, nil
}

// HistorySince implements cluster.FeedSource. In a drill, the facts may be wrong.
func (s served) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	reply, err := s.server.HistorySince(ctx, request)
	if err != nil || !s.server.state.faults.Lies() {
		return reply, err
	}

	reply.Sealed, reply.Tail = slices.Clone(reply.Sealed), slices.Clone(reply.Tail)
	for i := range reply.Sealed {
		s.falsify(reply.Sealed[i].Digest[:])
	}
	s.falsify(reply.Tail)
	return reply, nil
}

// Export implements cluster.FeedSource. In a drill, the digests may be wrong.
func (s served) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	return s.server.Export(ctx, request, heldMessages(ctx, s, func(progress cluster.ExportProgress) error {
		if s.server.state.faults.Lies() {
			s.falsify(progress.Part.Digest[:])
		}
		return send(progress)
	}))
}

// ExportPart implements cluster.FeedSource. In a drill, the lines may be wrong.
func (s served) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	lines, err := s.server.ExportPart(ctx, ticket, number)
	if s.server.state.faults.Lies() {
		s.falsify(lines)
	}
	return lines, err
}

func (s *stateMachine) witness(topology uint64) cluster.Witness {
	return cluster.Witness{Node: s.node.Node, Incarnation: s.node.Number, Topology: topology}
}

// falsify changes the byte in the middle of some data, for a drill. Nodes with different names nearly always
// change it differently: two with the same wrong answer would be a majority of three.
func (s served) falsify(data []byte) {
	if len(data) > 0 {
		data[len(data)/2] ^= cluster.DigestOf([]byte(s.server.config.ID))[0] | 1
	}
}
