package cluster

import (
	"context"
	"time"
)

// MaxDeposals limits how many deposals a node remembers and reports.
const MaxDeposals = 64

// Charge is the reason for a complaint about a leader.
type Charge uint8

// The charges. Their numbers are part of the protocol.
const (
	NoCharge      Charge = iota
	FailsWrite           // a front end's batch or registration was not executed
	FailsVerdict         // the follower's verdict was not executed
	FailsExpiry          // something that was due, such as the expiry of a hold, did not happen
	FailsIndex           // the follower was not told which entries are committed
	DelaysWrites         // several writes were late
	FailsTransfer        // an operator wants another leader, and the leader has not handed over
	Resigns              // the leader kept responding, but said that it could no longer lead
)

// String completes the sentence "It lost leadership because ...".
func (c Charge) String() string {
	switch c {
	case FailsWrite:
		return "it did not get a valid write executed"
	case FailsVerdict:
		return "it did not record another node's verdict"
	case FailsExpiry:
		return "it did not expire holds, or open and close sales, on time"
	case FailsIndex:
		return "it did not tell the other nodes what was committed"
	case DelaysWrites:
		return "it kept delaying writes"
	case FailsTransfer:
		return "it did not hand over when an operator asked it to"
	case Resigns:
		return "it could not store, send or apply writes, although it kept responding"
	}
	return "of an unknown reason"
}

// Complaint is a follower's wish for another leader. The zero Complaint stands for none.
type Complaint struct {
	Against Suspicion // the leader and its term
	Charge  Charge
}

// DeposalOutcome is what a deposal has shown. A later one includes the earlier ones.
type DeposalOutcome uint8

// The outcomes. Their numbers are part of the protocol.
const (
	Uncured      DeposalOutcome = iota // nothing shows that another leader does better
	Cured                              // another leader has promptly executed the write that was overdue
	ProvenFaulty                       // and the deposed leader had not merely stalled
)

// Deposal says that a majority has replaced a leader because of its complaints, or because it resigned. It is no
// conviction: the node keeps its data and its vote.
type Deposal struct {
	Complaint
	Outcome DeposalOutcome
	Age     time.Duration // servers exchange durations, because their clocks may differ
}

// LeaderReport is what a node tells other servers about the leaders that it has judged.
type LeaderReport struct {
	Uptime    time.Duration // of the node
	Complaint Complaint     // its current one
	Deposals  []Deposal     // those that still count
}

// LeaderJudge is the part of a Replica that judges its leader by what that leader gets done. Package quorum has the
// rules.
type LeaderJudge interface {
	// TimeWrite has a follower relay entry, a front end's batch or registration, to the leader, and time it. It returns
	// nil when the follower has executed entry. Cancelling ctx stops neither the relay nor the timer. Unless the error is
	// an UnknownOutcome, the follower has not relayed entry. Only front ends may call it.
	TimeWrite(ctx context.Context, entry []byte) error
	// Consult returns the node's current complaint, and the deposals that it knows. own is the caller's complaint, if
	// the caller is a node that has one.
	Consult(ctx context.Context, own Complaint) (LeaderReport, error)
	// Depose makes a follower complain about its leader on behalf of an operator, whose token the call must carry. It
	// doesn't wait for the election.
	Depose(ctx context.Context, demand Demand) error
}

// Demand is an operator's demand for another leader, after the current one has failed to hand over.
type Demand struct {
	Against   Suspicion // the leader and its term
	Successor NodeID    // must be fit to lead; "" stands for any node
}
