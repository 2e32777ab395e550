package replica

import (
	"context"

	"dems/cluster"
)

// LeaderJudge is a replica that judges its leader by what that leader gets done. Package quorum has the rules.
type LeaderJudge interface {
	// TimeWrite has a follower relay entry, a front end's batch or registration, to the leader, and time it. It returns
	// nil when the follower has executed entry. Cancelling ctx stops neither the relay nor the timer. Unless the error is
	// an UnknownOutcome, the follower has not relayed entry. Only front ends may call it.
	TimeWrite(ctx context.Context, entry []byte) error
	// Consult returns the node's current complaint, and the deposals that it knows. own is the caller's complaint, if
	// the caller is a node that has one.
	Consult(ctx context.Context, own cluster.Complaint) (cluster.LeaderReport, error)
	// Depose makes a follower complain about its leader on behalf of an operator, whose token the call must carry. It
	// doesn't wait for the election.
	Depose(ctx context.Context, demand Demand) error
}

// Demand is an operator's demand for another leader, after the current one has failed to hand over.
type Demand struct {
	Against   cluster.Suspicion // the leader and its term
	Successor cluster.NodeID    // must be fit to lead; "" stands for any node
}

var errNoJudge = lack("does not judge its leader")

func (unable) TimeWrite(context.Context, []byte) error { return errNoJudge }

func (unable) Consult(context.Context, cluster.Complaint) (cluster.LeaderReport, error) {
	return cluster.LeaderReport{}, errNoJudge
}

func (unable) Depose(context.Context, Demand) error { return errNoJudge }
