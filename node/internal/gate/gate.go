package gate

import (
	"context"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/stored/logfile"
	"dems/node/internal/faults"
	"dems/node/internal/lifecycle"
	"dems/node/internal/readcheck"
	"dems/node/internal/state"
	"dems/node/internal/stopwatch"
	"dems/transport"
)

// Gate is a node as other servers see it. It checks their permissions and, in drills, makes the node slow, mute or
// wrong. A call that a fault leaves unanswered is not carried out, so its outcome is certain. These faults do not
// affect the node's calls to itself.
//
// Gate deliberately does not embed Node. A new method of transport.Handler must either be declared here with its check,
// or be added to Public. Until then the code does not compile, so no call is left unchecked by accident.
type Gate struct {
	Public
	lineage.Peer // a *Lineage, which checks its callers itself

	Self      cluster.NodeID
	Node      Guarded
	Proposals *Proposals
	Authority *Authority
	Faults    *faults.Faults
	Checker   *readcheck.Checker
	Sampler   *readcheck.Sampler
	Judge     *stopwatch.Judge
	Deletion  Deletion
	Raft      *lifecycle.Raft
	Peers     interface {
		Peer(id cluster.NodeID) cluster.Replica
	}
	// ReplaceFor starts the replacement of node id, and records that by has requested it.
	ReplaceFor func(ctx context.Context, id cluster.NodeID, by string) error
	// FindSuccessor returns a node that is fit to succeed leader. If wanted is not "", it considers only that node.
	FindSuccessor func(ctx context.Context, leader, wanted cluster.NodeID) (cluster.NodeID, error)
	// NoteArchive is called when the caller name has the Raft log up to the index after, and asks for more.
	NoteArchive func(name string, after uint64)

	board board
}

var _ transport.Handler = (*Gate)(nil)

// Guarded has the node's calls that the gate wraps, to check permissions or to falsify the results in a drill.
type Guarded interface {
	cluster.Changer
	cluster.FeedSource
	cluster.SegmentServer
	cluster.StateSaver
	logfile.Source
	AwaitResults(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
	Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error)
	Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error
	Results(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
	Transfer(ctx context.Context, to cluster.NodeID) error
	Inject(ctx context.Context, fault cluster.Fault) error
	Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error
}

// Public has the calls that any server with a valid certificate may make. The gate passes them on unchanged.
type Public interface {
	cluster.Auditor
	cluster.Testifier
	cluster.Atlas
	Status(ctx context.Context) (cluster.NodeStatus, error)
	Health(ctx context.Context) (cluster.Health, error)
	ReadIndex(ctx context.Context) (uint64, error)
	CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error)
	Report(ctx context.Context, report cluster.Report) error
	Suspect(ctx context.Context, suspicion cluster.Suspicion) (cluster.Opinion, error)
	StateAt(ctx context.Context, index uint64) (cluster.Digest, error)
}

// Open returns the handler for the node's endpoint. When work ends, all faults are cleared, so that no call stays
// blocked after the node has stopped.
func (g *Gate) Open(work context.Context) transport.Gate {
	if g.Faults != nil {
		context.AfterFunc(work, g.Faults.Clear)
	}
	return g
}

// Admit implements transport.Gate, and runs before every call. In a drill, a slow node delays the call, and a mute node
// blocks it. Inject is exempt, because it is the call that clears the faults.
func (g *Gate) Admit(ctx context.Context, procedure string) error {
	if procedure == transport.InjectProcedure {
		return nil
	}
	if err := g.Faults.Hold(ctx, true); err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	return nil
}

// Propose implements cluster.Replica.
func (g *Gate) Propose(ctx context.Context, entry []byte) (cluster.BatchReply, error) {
	return g.durableReply(g.Proposals.propose(ctx, entry))
}

// Transfer implements cluster.Replica, for operators.
func (g *Gate) Transfer(ctx context.Context, to cluster.NodeID) error {
	if _, err := g.Authority.authorize(ctx, "hand leadership over", access.Operator); err != nil {
		return err
	}
	return g.Node.Transfer(ctx, to)
}

// Replace implements cluster.Replica, for operators.
func (g *Gate) Replace(ctx context.Context, id cluster.NodeID) error {
	who, err := g.Authority.authorize(ctx, "replace a node", access.Operator)
	if err != nil {
		return err
	}
	return g.ReplaceFor(ctx, id, via(ctx, who))
}

// Inject implements cluster.Replica, for operators.
func (g *Gate) Inject(ctx context.Context, fault cluster.Fault) error {
	what := "inject a fault"
	if fault.Kind == cluster.NoFault {
		what = "clear all faults"
	}
	if _, err := g.Authority.authorize(ctx, what, access.Operator); err != nil {
		return err
	}
	return g.Node.Inject(ctx, fault)
}

// Query implements cluster.Replica. In a drill, answers may be wrong.
func (g *Gate) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	reply, err := g.Node.Query(ctx, batch)
	if err == nil {
		g.Faults.SpoilReply(batch.Queries, &reply, state.SamplingOf(ctx) != nil)
	}
	return reply, err
}

// Results implements cluster.Replica. A front end gets results only for its own sessions.
func (g *Gate) Results(ctx context.Context, session, number uint64) (cluster.BatchReply, error) {
	if err := g.Proposals.checkSession(ctx, session); err != nil {
		return cluster.BatchReply{}, err
	}
	return g.durableReply(g.Node.Results(ctx, session, number))
}

// AwaitResults implements cluster.Replica.
func (g *Gate) AwaitResults(ctx context.Context, session, number uint64) (cluster.BatchReply, error) {
	if err := g.Proposals.checkSession(ctx, session); err != nil {
		return cluster.BatchReply{}, err
	}
	return g.durableReply(g.Node.AwaitResults(ctx, session, number))
}

// Votes implements cluster.Replica. While the node is mute, open streams send nothing. When the fault ends, they fail,
// and their readers subscribe again and get the votes that they missed.
func (g *Gate) Votes(ctx context.Context, session uint64, send func([]cluster.Vote) error) error {
	if err := g.Proposals.checkSession(ctx, session); err != nil {
		return err
	}
	// Session 0 stands for all sessions, and only nodes may ask for it. They acknowledge nothing to clients, so they
	// get every vote.
	if session != 0 {
		send = g.durableVotes(send)
	}
	return g.Node.Votes(ctx, session, heldMessages(ctx, g.Faults, send))
}

// Backup implements cluster.Replica, for auditors and operators. A backup waits while the node is
// mute.
func (g *Gate) Backup(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	if _, err := g.Authority.authorize(ctx, "save a backup", access.Auditor, access.Operator); err != nil {
		return err
	}
	return g.Node.Backup(ctx, minIndex, heldMessages(ctx, g.Faults, send))
}

// BackupState implements cluster.StateSaver, with the same checks as Backup.
func (g *Gate) BackupState(ctx context.Context, minIndex uint64, send func(cluster.BackupPart) error) error {
	if _, err := g.Authority.authorize(ctx, "save a backup", access.Auditor, access.Operator); err != nil {
		return err
	}
	return g.Node.BackupState(ctx, minIndex, heldMessages(ctx, g.Faults, send))
}

// Segment implements cluster.SegmentServer. In a drill, the bytes may be wrong.
func (g *Gate) Segment(ctx context.Context, number uint64) ([]byte, error) {
	packed, err := g.Node.Segment(ctx, number)
	if err == nil && g.Faults.Lies() {
		g.falsify(packed)
	}
	return packed, err
}

// Change implements cluster.Changer, for operators. A follower relays the change of a front end that
// does not reach the leader.
func (g *Gate) Change(ctx context.Context, change cluster.Change) (cluster.Changed, error) {
	who, err := g.Authority.authorize(ctx, "change the cluster", access.Operator)
	if err != nil {
		return cluster.Changed{}, err
	}

	role, _, _ := transport.Caller(ctx)
	leader := g.Peers.Peer(g.Raft.Member().Leader())
	if role == transport.RoleFrontEnd && leader != nil {
		return leader.Change(ctx, change)
	}

	change.By = via(ctx, who)
	return g.Node.Change(ctx, change)
}

// heldMessages wraps send, so that the messages of a stream are delayed while the node is slow, and blocked while it is
// mute.
func heldMessages[T any](ctx context.Context, f *faults.Faults, send func(T) error) func(T) error {
	return func(message T) error {
		if err := f.Hold(ctx, false); err != nil {
			return cluster.NewReplicaError(cluster.NotReady, err)
		}
		return send(message)
	}
}
