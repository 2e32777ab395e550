package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/node/internal/rollback"
	"dems/node/storage"
	"dems/quorum"
	"dems/transport"
)

// noteGrace is how long a note about the node's present data shows no problem. Within it the node is
// mostly replaced, or the leader that has contradicted it.
const noteGrace = 5 * time.Second

// guarded is a node as its guard sees it. It implements rollback.Node.
type guarded struct{ *replica }

// openGuard reads what the data folder knows to be committed, and makes the guard of those entries.
func (r *replica) openGuard() {
	dir := r.config.DataDir
	r.state.committed = rollback.OpenCommitted(dir, r.state.node.Number, r.folder.Log, r.folder.Newest)
	r.guard = rollback.NewGuard(rollback.Config{
		Dir: dir, Self: r.state.node, Backup: r.folder.Marker.Backup, Committed: r.state.committed,
		Node: guarded{r}, Logger: r.config.Logger, Work: r.work,
		Fail: func(err error) { r.fail(storage.WriteError(rollback.NoteFile, dir, err)) },
	})
	r.noteKept()
}

func (g guarded) Voters() quorum.Voters                { return quorum.VotersOf(g.state.configuration().Members) }
func (g guarded) Leader() cluster.NodeID               { return g.raft().Leader() }
func (g guarded) Term() uint64                         { return g.raft().Term() }
func (g guarded) IsConfirmed(ctx context.Context) bool { return g.isConfirmed(ctx) }

func (g guarded) Peer(id cluster.NodeID) lineage.Peer {
	peer, _ := g.peers.Peer(id).(lineage.Peer)
	return peer
}

var _ lineage.Peer = served{}

// Lineage implements lineage.Peer. A node answers before it has caught up: it may never do so.
func (s served) Lineage(context.Context) (lineage.Report, error) {
	report := lineage.Report{Backup: s.server.folder.Marker.Backup, Committed: s.server.state.committed.Lineage()}
	return report, s.server.gone()
}

// Resign implements lineage.Peer. A node resigns only for itself.
func (s served) Resign(ctx context.Context, incarnation uint64) error {
	role, name, _ := transport.Caller(ctx)
	if role != transport.RoleNode {
		return cluster.NewReplicaError(cluster.BadRequest, errors.New("only a node can ask for its own replacement"))
	}

	member, err := s.server.running()
	if err != nil {
		return cluster.NewReplicaError(cluster.NotApplied, err)
	}
	if err := member.MustLead(); err != nil {
		return err
	}

	// The node may have been replaced in the history that was lost, and be a later incarnation than this one knows.
	roster := s.server.state.roster()
	status, known := roster.Of(cluster.NodeID(name))
	isMember := status.Condition == cluster.Correct || status.Condition == cluster.Rejoining
	if !known || !isMember || status.Incarnation > incarnation {
		return nil
	}

	_, err = s.server.Propose(ctx, cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: status.Node, Incarnation: status.Incarnation, By: name, Automatic: true, Time: s.server.clock.Now(),
			Cause: "it has committed entries that the majority has lost; it keeps them in replaced/ for demsd recover",
		},
	}))
	return err
}

// noteKept looks which folders of former data hold entries that the cluster has lost, and reports whether any does.
func (r *replica) noteKept() bool {
	kept := storage.RolledBack(r.config.DataDir)
	r.kept.Store(&kept)
	return len(kept) > 0
}

// rollbackProblems returns the problem of a node that has committed entries which its peers have lost.
func (r *replica) rollbackProblems() (problems []cluster.Problem) {
	const cause = "Data folders of other nodes have returned from an earlier moment"

	if note := r.guard.Note(); note != nil && time.Since(note.Found) >= noteGrace {
		problems = append(problems, cluster.Problemf(cluster.RolledBack, "%s, and contradict entries that this node "+
			"has committed. Keep its data folder: it may be the only copy of acknowledged operations, which demsd "+
			"recover reads. Start the others with their present folders, or have it join them and keep its data "+
			"in replaced/: demsctl cluster replace %s", cause, r.config.ID))
	}

	if kept := *r.kept.Load(); len(kept) > 0 {
		folders := strings.Join(kept, "/, ") + "/"
		command := fmt.Sprintf("demsd recover --data-dir DATA-DIR/%s --to FILE", kept[0])
		problems = append(problems, cluster.Problemf(cluster.RolledBack, "%s, so the cluster has lost acknowledged "+
			"operations. This node keeps them in %s. Save them with %s, then move %s out of its data folder.",
			cause, folders, command, folders))
	}
	return problems
}
