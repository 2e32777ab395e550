package node

import (
	"context"
	"fmt"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/transport"
)

// served is a node as other servers see it: it checks what they may propose and, in drills, is
// slow, mute or wrong. A call that a fault keeps from being answered is not carried out, so its
// outcome is certain. Faults do not touch what the node does by itself.
//
// It does not embed server: a new method of cluster.Replica has to be declared here, with its check
// or in open. Until then the node does not compile.
type served struct {
	open
	server *server
}

// open is what every server with a certificate may call.
type open interface {
	Status(ctx context.Context) (cluster.NodeStatus, error)
	Health(ctx context.Context) (cluster.Health, error)
	ReadIndex(ctx context.Context) (uint64, error)
	CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error)
	Report(ctx context.Context, report cluster.Report) error
	Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error)
	StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
}

func serve(s *server) served {
	if s.state.faults != nil {
		context.AfterFunc(s.work, s.state.faults.Clear) // no call is held longer than the node runs
	}
	return served{s, s}
}

var _ transport.Gate = served{}

// mayPropose reports whether a server may propose an entry. Votes says whether the server is a
// voter.
//
// A front end proposes batches, revocations and its own registration. A voter relays all of them
// for front ends, whose right it has checked. A node registers itself and gives its own verdicts.
// Nobody speaks for another server, so a verdict counts as the voice of its node alone. Incidents
// and replacements come from the leader itself.
func mayPropose(role transport.Role, name string, votes bool, entry *cluster.Entry) bool {
	switch role {
	case transport.RoleFrontEnd:
		return entry.Kind == cluster.BatchEntry || entry.Kind == cluster.RevocationEntry ||
			entry.Kind == cluster.RegisterFrontEndEntry && entry.Registration.ID == name
	case transport.RoleNode:
		switch entry.Kind {
		case cluster.BatchEntry, cluster.RegisterFrontEndEntry, cluster.RevocationEntry:
			return votes
		case cluster.RegisterNodeEntry:
			return entry.Registration.ID == name
		case cluster.VerdictEntry:
			return string(entry.Verdict.By) == name
		}
	}
	return false
}

// Admit implements transport.Gate: a slow node delays every call, and a mute one holds it. Inject
// is never held: otherwise nobody could end the faults of a mute node.
func (s served) Admit(ctx context.Context, procedure string) error {
	if procedure == transport.InjectProcedure {
		return nil
	}
	if err := s.server.state.faults.Hold(ctx, true); err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	return nil
}

// Propose implements cluster.Replica. If this node does not lead, it relays what a front end
// proposes to the leader. It never relays what a node proposes, so no entry goes in circles.
func (s served) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	member, err := s.server.running()
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.NotApplied, err)
	}
	decoded, err := cluster.DecodeEntry(entry)
	role, name, _ := transport.Caller(ctx)
	if err == nil && !mayPropose(role, name, member.IsVoter(cluster.NodeID(name)), &decoded) {
		err = fmt.Errorf("the %s %s may not propose an entry of kind %d, or not for another server", role, name,
			decoded.Kind)
	}
	if err != nil {
		return cluster.BatchReply{}, cluster.NewReplicaError(cluster.BadRequest, err)
	}
	if decoded.Kind == cluster.RevocationEntry {
		who, err := s.server.authorize(ctx, "revoke "+decoded.Revocation.Subject, access.Operator)
		if err != nil {
			return cluster.BatchReply{}, err
		}
		if err := s.server.checkRevocation(ctx, decoded.Revocation.Subject); err != nil {
			return cluster.BatchReply{}, err
		}
		if who.Name != "" {
			decoded.Revocation.By = who.Subject()
			entry = cluster.AppendEntry(nil, &decoded)
		}
	}
	if decoded.Kind == cluster.BatchEntry {
		if err := s.server.checkSession(ctx, decoded.Batch.Session); err != nil {
			return cluster.BatchReply{}, err
		}
	}
	leader := s.server.peers.Peer(member.Leader())
	if role == transport.RoleFrontEnd && !member.IsLeader() && leader != nil {
		return s.server.relay(ctx, leader, entry, &decoded)
	}
	return s.server.order(ctx, member, entry, &decoded)
}

// Transfer implements cluster.Replica, for operators.
func (s served) Transfer(ctx context.Context, to cluster.NodeID) error {
	if _, err := s.server.authorize(ctx, "hand leadership over", access.Operator); err != nil {
		return err
	}
	return s.server.Transfer(ctx, to)
}

// Replace implements cluster.Replica, for operators.
func (s served) Replace(ctx context.Context, id cluster.NodeID) error {
	who, err := s.server.authorize(ctx, "replace a node", access.Operator)
	if err != nil {
		return err
	}
	return s.server.replace(ctx, id, via(ctx, who))
}

// Inject implements cluster.Replica, for operators.
func (s served) Inject(ctx context.Context, fault cluster.Fault) error {
	if _, err := s.server.authorize(ctx, "inject a fault", access.Operator); err != nil {
		return err
	}
	return s.server.Inject(ctx, fault)
}

// Query implements cluster.Replica. In a drill, answers may be wrong.
func (s served) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	reply, err := s.server.Query(ctx, batch)
	if err == nil {
		s.server.state.faults.SpoilReply(batch.Queries, &reply)
	}
	return reply, err
}

func (s served) Results(ctx context.Context, session, number uint64) (cluster.BatchReply, error) {
	if err := s.server.checkSession(ctx, session); err != nil {
		return cluster.BatchReply{}, err
	}
	return s.server.Results(ctx, session, number)
}

// Votes implements cluster.Replica. When the node becomes mute, open streams send nothing until
// the fault ends. They break then, and readers subscribe again and get the votes that they missed.
func (s served) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	if err := s.server.checkSession(ctx, session); err != nil {
		return err
	}
	return s.server.Votes(ctx, session, heldMessages(ctx, s, send))
}

// Backup implements cluster.Replica, for auditors and operators. A backup waits while the node is
// mute.
func (s served) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	if _, err := s.server.authorize(ctx, "save a backup", access.Auditor, access.Operator); err != nil {
		return err
	}
	return s.server.Backup(ctx, minIndex, heldMessages(ctx, s, send))
}

// heldMessages returns a function that sends messages if the faults allow it.
func heldMessages[T any](ctx context.Context, s served, send func(T) error) func(T) error {
	return func(message T) error {
		if err := s.server.state.faults.Hold(ctx, false); err != nil {
			return cluster.NewReplicaError(cluster.NotReady, err)
		}
		return send(message)
	}
}
