package gate

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/transport"
)

// A session belongs to the front end that has opened it. Only that front end may propose batches in it, and read their
// votes and results. Otherwise another front end could propose a batch with the session's next number, and the owner
// would take its results for those of its own requests.
//
// A voter checks this before it relays a batch, and the leader trusts that check. A hostile voter can therefore still
// propose a batch in the session of any front end.

var errForeignSession = errors.New("the session belongs to another front end")

// checkSession returns an error if the caller is a front end, and session belongs to another one. It also rejects
// session 0, with which nodes ask for the votes of all sessions.
//
// If session is unknown, this node may not have applied its registration yet, so it catches up with the leader and
// looks again. A session that is still unknown has been dropped from the state. It is allowed, because its batches have
// no effect.
func (p *Proposals) checkSession(ctx context.Context, session uint64) error {
	role, name, _ := transport.Caller(ctx)
	if role != transport.RoleFrontEnd {
		return nil
	}
	owner := p.State.FrontEnd(session)
	if owner == "" && session != 0 {
		index, err := p.Orderer.LeaderIndex(ctx)
		if err == nil {
			err = p.State.WaitToAnswer(ctx, index)
		}
		if err != nil {
			return cluster.NewReplicaError(cluster.NotApplied, err)
		}
		owner = p.State.FrontEnd(session)
	}
	if session == 0 || owner != "" && owner != name {
		return cluster.NewReplicaError(cluster.BadRequest, errForeignSession)
	}
	return nil
}
