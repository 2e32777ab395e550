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

// Proposals takes the entries that other servers propose.
type Proposals struct {
	Authority *Authority
	Raft      *lifecycle.Raft
	Orderer   *ordering.Orderer // no interface: each decoded entry would be allocated
	Peers     cluster.Directory
	Relays    slots.Slots     // for the entries on their way to the leader
	Work      context.Context // ends when the node is to stop
	State     interface {
		FrontEnd(session uint64) string
		WaitToAnswer(ctx context.Context, index uint64) error
	}

	// Results returns this node's results of a batch.
	Results func(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
	// CheckRevocation returns an error if writes would stop once a subject is revoked.
	CheckRevocation func(ctx context.Context, subject string) error
}

// mayPropose reports whether a server may propose an entry. Votes says whether the server is a
// voter.
//
// A front end proposes batches, revocations and its own registration. A voter relays all of them
// for front ends, whose right it has checked. A node registers itself and gives its own verdicts.
// Nobody speaks for another server, so a verdict counts as the voice of its node alone. Incidents
// and replacements come from the leader itself.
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

// propose has an entry appended. If this node does not lead, it relays what a front end
// proposes to the leader. It never relays what a node proposes, so no entry goes in circles.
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
		if who.Name != "" {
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

// relay has the leader append an entry for a front end, and returns what this node got for it.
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
		session = decoded.Registration.Session // the registration counts as batch 0
	}
	var own cluster.BatchReply
	if err = p.State.WaitToAnswer(ctx, reply.Vote.Index); err == nil {
		own, err = p.Results(ctx, session, number)
	}
	if err != nil { // the leader has applied it
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.UnknownOutcome, err)
	}
	return own, nil
}
