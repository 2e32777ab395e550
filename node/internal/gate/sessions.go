package gate

import (
	"context"
	"errors"

	"dems/cluster"
	"dems/transport"
)

// A session belongs to the front end that has opened it. Only that one proposes batches in it and
// learns their votes and results: otherwise another front end could propose a batch under the next
// number, whose results would be taken for the answers to other requests.
//
// A voter that relays a batch has checked this, and the leader believes it. So a hostile voter can
// still propose a batch in the session of any front end.

var errForeignSession = errors.New("the session belongs to another front end")

// checkSession returns an error if a front end calls about a session of another one. This node may
// not have applied yet that the session was opened, so it first learns what the leader has applied.
// A session that is unknown then has been forgotten, and its batches have no effect.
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
