package health

import (
	"slices"
	"time"

	"dems/cluster"
)

// NoteRollback records that the cluster has lost writes which this front end has seen. The front end then reports the
// problem RolledBack until it restarts, a node reports that problem, or an operator accepts the loss.
func (c *Checker) NoteRollback() {
	c.seenRollback.Store(new(c.Members.View().Configuration.Topology.LossAccepted))
}

// hasSeenRollback reports whether NoteRollback was called, and no loss has been accepted since.
func (c *Checker) hasSeenRollback() bool {
	acceptedThen := c.seenRollback.Load()
	return acceptedThen != nil && !c.Members.View().Configuration.Topology.LossAccepted.After(*acceptedThen)
}

func (c *Checker) rollbackProblems() []cluster.Problem {
	const (
		waysOn = "To get them back, follow docs/operating/rolled-back-server.md. To give them up, run demsctl cluster accept-loss."
		alarm  = "so their seats may be sold again. Stop DEMS. " + waysOn
	)

	switch lost, isProven := c.Rollback.Loss(); {
	case isProven:
		return []cluster.Problem{
			cluster.Problemf(cluster.RolledBack, "Its server's backups have changes up to %s that the cluster has lost. "+waysOn,
				lost.At.UTC().Format(time.RFC3339)),
			cluster.Problemf(cluster.SalesStopped, "It has stopped sales and email, so that no seat is sold twice. Reads and "+
				"check-ins continue. If another front end doesn't report this, it is still selling, so stop it."),
		}
	case !lost.At.IsZero():
		return []cluster.Problem{cluster.Problemf(cluster.RolledBack, "A backup job has reported lost changes, "+alarm)}
	case c.hasSeenRollback():
		return []cluster.Problem{cluster.Problemf(cluster.RolledBack, "The cluster has lost writes that this front end has seen, "+alarm)}
	}
	return nil
}

// leaveRollbackToNodes forgets a rollback if one of nodes reports it too. That node still has the lost writes, and keeps
// the alarm raised until an operator has saved them. Nobody should then have to restart every front end as well.
func (c *Checker) leaveRollbackToNodes(nodes []cluster.NodeView) {
	if slices.ContainsFunc(nodes, func(n cluster.NodeView) bool { return n.Problems.Has(cluster.RolledBack) }) {
		c.seenRollback.Store(nil)
	}
}
