package gate

import (
	"context"
	"fmt"

	"dems/access"
	"dems/cluster"
	"dems/node/internal/decoding"
	"dems/node/internal/lifecycle"
	"dems/node/internal/ordering"
	"dems/node/internal/slots"
	"dems/node/internal/state"
	"dems/transport"
)

// Proposals checks the entries that other servers propose, and passes them on to Raft or to the leader.
type Proposals struct {
	Authority *Authority
	Raft      *lifecycle.Raft
	Orderer   *ordering.Orderer // not an interface, which would move each decoded entry to the heap
	Peers     cluster.Directory
	Relays    slots.Slots     // limits how many entries are being relayed to the leader
	Work      context.Context // ends when the node is to stop
	State     interface {
		FrontEnd(session uint64) string
		WaitToAnswer(ctx context.Context, index uint64) error
	}

	// Results returns this node's results for a batch.
	Results func(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
	// CheckRevocation returns an error if revoking subject would stop writes.
	CheckRevocation func(ctx context.Context, subject string) error
}

// mayPropose reports whether the server with the given role and name may propose entry. isVoter says whether that
// server is a voter.
//
// A front end may propose batches, revocations and its own registration. A voter may relay all of these, because it has
// checked the front end's permission. Any node may propose its own registration and its own verdicts, but not those of
// another node, so one node cannot fake the verdicts for a conviction. No server may propose incidents or replacements,
// which the leader appends itself.
func mayPropose(role transport.Role, name string, isVoter bool, entry *cluster.Entry) bool {
	switch role {
	case transport.RoleFrontEnd:
		return entry.Kind == cluster.BatchEntry || entry.Kind == cluster.RevocationEntry ||
			entry.Kind == cluster.RegisterFrontEndEntry && entry.Registration.ID == name
	case transport.RoleNode:
		switch entry.Kind {
		case cluster.BatchEntry, cluster.RegisterFrontEndEntry, cluster.RevocationEntry:
			return isVoter
		case cluster.RegisterNodeEntry:
			return entry.Registration.ID == name
		case cluster.VerdictEntry:
			return string(entry.Verdict.By) == name
		}
	}
	return false
}

// propose checks entry and has it appended to the log. A follower relays the entry of a front end to the leader. It
// never relays the entry of a node, so an entry cannot travel in a circle.
func (p *Proposals) propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	member, err := p.Raft.Running()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	decoded, release, err := decoding.Entry(entry)
	defer release()

	role, name, _ := transport.Caller(ctx)
	if err == nil && !mayPropose(role, name, member.IsVoter(cluster.NodeID(name)), &decoded) {
		err = fmt.Errorf("the %s %s may not propose an entry of kind %d, or not for another server", role, name,
			decoded.Kind)
	}
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	if decoded.Kind == cluster.RevocationEntry {
		who, err := p.Authority.authorize(ctx, "revoke "+decoded.Revocation.Subject, access.Operator)
		if err != nil {
			return cluster.BatchReply{}, err
		}
		if err := p.CheckRevocation(ctx, decoded.Revocation.Subject); err != nil {
			return cluster.BatchReply{}, err
		}
		if who.Name != "" { // record the person in the token, whatever the front end has put there
			decoded.Revocation.By = who.Subject()
			entry = cluster.AppendEntry(nil, &decoded)
		}
	}
	if decoded.Kind == cluster.BatchEntry {
		if err := p.checkSession(ctx, decoded.Batch.Session); err != nil {
			return cluster.BatchReply{}, err
		}
	}
	leader := p.Peers.Peer(member.Leader())
	if role == transport.RoleFrontEnd && !member.IsLeader() && leader != nil {
		return p.relay(ctx, leader, entry, &decoded)
	}
	return p.Orderer.Order(ctx, member, entry, &decoded)
}

// relay forwards a front end's entry to leader, which hashicorp/raft cannot do itself. It returns this node's own vote
// and results instead of the leader's, because the front end counts the reply as this node's.
func (p *Proposals) relay(
	ctx context.Context, leader cluster.Replica, entry []byte, decoded *cluster.Entry,
) (cluster.BatchReply, error) {
	release, err := p.Relays.Take()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, state.WaitTimeout)
	defer cancel()
	defer context.AfterFunc(p.Work, cancel)()
	reply, err := leader.Propose(ctx, entry)
	if err != nil {
		return cluster.BatchReply{}, err
	}
	session, number := decoded.Batch.Session, decoded.Batch.Number
	if decoded.Kind == cluster.RegisterFrontEndEntry {
		session = decoded.Registration.Session // the result of a registration is stored as batch 0 of its session
	}
	var own cluster.BatchReply
	if err = p.State.WaitToAnswer(ctx, reply.Vote.Index); err == nil {
		own, err = p.Results(ctx, session, number)
	}
	if err != nil { // the leader has applied the entry, so the error must not say NotApplied
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, err)
	}
	return own, nil
}
