package rollback

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
	"dems/quorum"
)

// proofPeriod is how often a Proof reads the files of the backup jobs.
const proofPeriod = time.Second

// Proof finds out whether the backups on the node's server have changes that the cluster has lost. If most servers have
// such proof, the leader stops the confirmed time. Otherwise a hold that has been paid for would expire, and its seat would
// go to the waiting list. All its exported fields are required, except Stamp.
type Proof struct {
	Self  cluster.NodeID
	Stamp string // see package backupjob
	Log   interface {
		// HashAt returns the hash of the entry at index, or zero if the log doesn't have it.
		HashAt(index uint64) cluster.Digest
		// End returns the index of the newest entry that the node has, in its log or in its state.
		End() uint64
	}
	Peers   interface{ Topology() cluster.Topology }
	State   interface{ Voters() quorum.Voters }
	Manager interface {
		Heard() (statuses map[cluster.NodeID]cluster.NodeStatus, silent []cluster.NodeID)
	}
	FrontEnds interface{ HasStoppedFrontEnd() bool }
	Logger    *slog.Logger

	recorded atomic.Pointer[backupjob.Saved] // the loss that a backup job has found, or nil
	// missing is the newest saved entry at the node's start, as long as the log lacks or contradicts it. The jobs need
	// a running cluster to find a loss, and by then the first holds would have expired.
	missing atomic.Pointer[backupjob.Saved]
	stopped condition.Condition
}

// Begin compares the log with the server's backups. It must be called before Raft starts.
func (p *Proof) Begin() {
	p.missing.Store(new(backupjob.LastSaved(p.Stamp)))
	p.update()
}

// Run follows the files of the backup jobs until ctx is done.
func (p *Proof) Run(ctx context.Context) {
	for p.Stamp != "" && wait.For(ctx, proofPeriod) {
		p.update()
	}
}

func (p *Proof) update() {
	// A job records a loss before it saves a later entry, so this order cannot miss both.
	newest := backupjob.LastSaved(p.Stamp)
	if lost, _ := backupjob.Rollback(p.Stamp); lost.Index != 0 {
		p.recorded.Store(&lost)
	} else {
		p.recorded.Store(nil)
	}

	// A node that was only behind the others catches up, and then has the entry, or a snapshot that includes it.
	if missing := p.missing.Load(); missing != nil && !(missing.Equal(newest) && p.lacks(newest)) {
		p.missing.Store(nil)
	}
}

func (p *Proof) lacks(saved backupjob.Saved) bool {
	return saved.Index > p.Log.End() || saved.Contradicts(p.Log.HashAt(saved.Index))
}

// IsHeld reports whether this node's server has proof of a rollback.
func (p *Proof) IsHeld() bool {
	topology := p.Peers.Topology()
	concerns := func(lost *backupjob.Saved) bool { return lost != nil && lost.Concerns(&topology) }
	return concerns(p.recorded.Load()) || concerns(p.missing.Load())
}

// StopsTime reports whether a majority of the voters has proof of a rollback. Only the leader calls it.
func (p *Proof) StopsTime() bool {
	if !p.isHeldByMost() {
		p.stopped.Clear(p.Logger, "holds expire again")
		return false
	}
	p.stopped.Report(p.Logger, slog.LevelError, "holds do not expire, because the cluster was rolled back; follow "+
		"docs/operating/rolled-back-server.md")
	return true
}

func (p *Proof) isHeldByMost() bool {
	voters, isHeld := p.State.Voters(), p.IsHeld()
	if len(voters) == 1 {
		// Its front end may be the only one that knows where the backup jobs report.
		return isHeld || p.FrontEnds.HasStoppedFrontEnd()
	}

	statuses, silent := p.Manager.Heard()
	count := 0
	for _, voter := range voters {
		status, isHeard := statuses[voter.Node]
		switch {
		case voter.Node != p.Self && slices.Contains(silent, voter.Node):
		// This node can become the leader a moment before it first hears from a peer. It assumes meanwhile that the peer
		// is in the same situation.
		case voter.Node == p.Self || !isHeard:
			if isHeld {
				count++
			}
		case status.HasRollbackProof:
			count++
		}
	}
	return count >= quorum.Majority(len(voters))
}
