package cluster

import "time"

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
