package transport

import (
	"context"

	"dems/internal/peer/replica"
	"dems/internal/stored/logfile"
)

var entriesRPC = unary("entries", logfile.RequestFields, logfile.ReplyFields, replica.Server.Entries).withToken()

// Entries returns applied entries of the node's Raft log, for the continuous backup.
func (r *Replica) Entries(ctx context.Context, request logfile.Request) (logfile.Reply, error) {
	reply, err := entriesRPC.ask(ctx, r, request)
	if isUnknownProcedure(err) {
		return logfile.Reply{}, replica.ErrNoEntries
	}
	return reply, err
}
