package transport

import (
	"context"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

var entriesRPC = unary("entries", cluster.EntriesRequestFields, logfile.ReplyFields, Handler.Entries).withToken()

// Entries returns applied entries of the node's Raft log, for the continuous backup.
func (r *Replica) Entries(ctx context.Context, request cluster.EntriesRequest) (logfile.Reply, error) {
	return entriesRPC.ask(ctx, r, request)
}
