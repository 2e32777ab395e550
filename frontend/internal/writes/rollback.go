package writes

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/harmless"
)

// Finding says whether the cluster has lost changes that the backups on this server have. A "sale" is here any command
// that a rollback stops; see cluster.ContinuingAfterRollback.
//
//	from           to                    when
//	any but proven Unverified            the leader has changed
//	Unverified     any other             a majority has compared its log with the newest saved entry
//	LossSuspected  LossProven            a new entry has got an index that was in use
//	LossSuspected  NothingLost           it hasn't, so the nodes that lack the entry are late, or lying
//	any            LossProven            a backup job has recorded a loss
//	LossProven     NothingLost           an operator has accepted the loss, or has restored a backup
type Finding int

// The findings.
const (
	NothingLost   Finding = iota
	Unverified            // sales wait in their batch
	LossSuspected         // sales wait outside the queue, because the entry that decides must get past them
	LossProven            // sales are rejected
)

// Rollback is a *backups.Proof, which documents the methods.
type Rollback interface {
	Compare(ctx context.Context)
	Finding() Finding
}

var (
	// errSalesStopped is public. It is marked as harmless because the status reports its cause.
	errSalesStopped = harmless.Mark(dems.Errorf(dems.Unavailable, "Sales have stopped, because the server has lost recent "+
		"changes. Ask an operator for help."))
	// errPostponed makes Proposer.await submit its request again.
	errPostponed = errors.New("a rollback is suspected")
)

// withoutSales answers or postpones the sales among requests if a rollback is proven or suspected, and returns the other
// requests. A batch stream keeps the commands before its first sale.
func (p *Proposer) withoutSales(requests []*request) []*request {
	finding := p.Rollback.Finding()
	if finding != LossSuspected && finding != LossProven {
		return requests
	}

	return slices.DeleteFunc(requests, func(r *request) bool {
		count := cluster.ContinuingAfterRollback(r.commands)
		switch {
		case count > 0:
			r.commands = r.commands[:count]
		case finding == LossSuspected:
			r.answer(answer{err: errPostponed})
		case r.maybeApplied.Load():
			r.answer(answer{err: r.notExecutedError()})
		default:
			r.answer(answer{err: errSalesStopped})
		}
		return count == 0
	})
}

// checkRollback returns the finding that applies to the batch. It is called before each attempt, because the nodes can be
// rolled back while a batch is waiting for them.
func (r *batchRun) checkRollback() Finding {
	rollback := r.proposer.Rollback
	hasSale := func(r *request) bool { return cluster.ContinuingAfterRollback(r.commands) < len(r.commands) }
	if rollback.Finding() == NothingLost || !slices.ContainsFunc(r.batch.requests, hasSale) {
		return NothingLost
	}

	rollback.Compare(r.ctx)
	return rollback.Finding()
}
