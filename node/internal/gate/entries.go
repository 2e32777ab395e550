package gate

import (
	"context"

	"dems/access"
	"dems/cluster"
	"dems/internal/stored/logfile"
)

// Entries implements logfile.Source, for auditors and operators, because the log contains the secrets of the ticket
// codes. The call comes several times a second, so it is not logged. In a drill, the entries may be wrong.
func (g *Gate) Entries(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	if request.IsComparison() {
		return g.entries(ctx, request)
	}

	who, err := g.Authority.check(ctx, "read the Raft log", access.Auditor, access.Operator)
	if err != nil {
		return logfile.Reply{}, err
	}
	// A front end begins each read by asking all nodes which entries they have. A caller that has none yet can't get a gap.
	if request.Last == 0 && request.After > 0 {
		g.NoteArchive(via(ctx, who), request.After)
	}
	return g.entries(ctx, request)
}

func (g *Gate) entries(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	reply, err := g.Node.Entries(ctx, request)
	if err == nil && g.Faults.Lies() {
		g.falsify(reply.Encoded)
		g.falsify(reply.Hash[:])
	}
	return reply, err
}
