package cluster

import (
	"time"

	"dems"
)

// Condition is the condition of a node. It is replicated state, so all nodes agree on it.
type Condition uint8

// The conditions, in the order of a replacement. Their numbers are part of the format of snapshots:
// append, never renumber.
const (
	Correct     Condition = iota // not found wrong
	Convicted                    // the incarnation has to be removed
	Expelled                     // removed; it has to return emptied, as its next incarnation
	Rejoining                    // the next incarnation is a nonvoter that catches up
	Quarantined                  // convicted too often; out until an operator replaces it
	conditionCount
)

var conditionNames = [conditionCount]string{"correct", "convicted", "expelled", "rejoining", "quarantined"}

// String returns the condition's name.
func (c Condition) String() string { return dems.NameOf(conditionNames[:], c) }

// allBelow returns the values from 1 on that are below a count.
func allBelow[T ~uint8](count T) (all []T) {
	for value := T(1); value < count; value++ {
		all = append(all, value)
	}
	return all
}

// MemberStatus is the condition of one node.
type MemberStatus struct {
	Node        NodeID
	Incarnation uint64 // the current one, or the next one once it was removed
	Condition   Condition
	Since       uint64 // log index of the last change
	ByHand      bool   // an operator asked for the current replacement
}

// IncidentKind says what an incident is.
type IncidentKind uint8

// The kinds of incident. Their numbers are part of the format of entries and snapshots: append,
// never renumber.
const (
	AccusationIncident   IncidentKind = iota + 1 // a front end got three wrong answers in a row from the node
	VerdictIncident                              // one replica manager found it wrong
	ConvictionIncident                           // enough voters found it wrong, or its replacement was requested
	RemovalIncident                              // it was removed from the configuration
	ReadditionIncident                           // its next incarnation is a voter
	QuarantineIncident                           // it was convicted too often and stays out
	SuspicionIncident                            // it does not answer
	RecoveryIncident                             // it answers again, or is right again
	LeaderChangeIncident                         // it has become the leader
	NoMajorityIncident                           // no answer had a majority
	ChangeIncident                               // the level, a node or a city was changed; level 2
	BugIncident                                  // a command has failed on a majority, and was refused; level 5
	incidentKindCount
)

var incidentNames = [incidentKindCount]string{
	"unknown", "accusation", "verdict", "conviction", "removal", "readdition", "quarantine", "suspicion", "recovery",
	"leader-change", "no-majority", "change", "bug",
}

// String returns the kind as clients see it.
func (k IncidentKind) String() string { return dems.NameOf(incidentNames[:], k) }

func (k IncidentKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText accepts every name, so that clients can read the incidents of newer servers. A kind
// that it does not know is 0, which is called unknown.
func (k *IncidentKind) UnmarshalText(text []byte) error {
	*k, _ = dems.Named[IncidentKind](incidentNames[:], string(text))
	return nil
}

// IncidentKinds returns every kind, in the order of their numbers.
func IncidentKinds() []IncidentKind { return allBelow(incidentKindCount) }

// Incident is an event in the life of the cluster that operators may want to know. Incidents are
// replicated state.
type Incident struct {
	// log index of the entry that brought it about; not part of entries
	Sequence uint64 `json:"sequence"`
	// how often it has happened in short succession, of which the rest describes the last time; not
	// part of entries
	Count       uint64       `json:"count,omitzero"`
	Time        time.Time    `json:"time"`
	Kind        IncidentKind `json:"kind"`
	Node        NodeID       `json:"node,omitzero"` // the node concerned; "" where none is named
	Incarnation uint64       `json:"incarnation,omitzero"`
	// the node or front end that says so; "" where the cluster as a whole does
	By    string `json:"by,omitzero"`
	Index uint64 `json:"index,omitzero"` // log index of the evidence; 0 where there is none
	// what the majority has, where there is evidence: at most MaxEvidenceBytes
	Expected string `json:"expected,omitzero"`
	Answered string `json:"answered,omitzero"` // what the node has
	Detail   string `json:"detail,omitzero"`   // a sentence for people: at most MaxEvidenceBytes
}

// Verdict is a finding of one replica manager in its records: at an index, the vote of a node
// differs from the majority's, or a convicted node is right again.
type Verdict struct {
	Node          NodeID // the node judged
	Incarnation   uint64
	By            NodeID // the node whose replica manager judges
	ByIncarnation uint64
	Right         bool   // the node is right again
	Index         uint64 // log index of the evidence
	Expected      string // at most MaxEvidenceBytes
	Answered      string
	Time          time.Time
}

// Replacement asks to remove a node, empty it and add it again, whether or not it was found wrong.
// It also ends a node's quarantine.
type Replacement struct {
	Node        NodeID
	Incarnation uint64 // as in the node's MemberStatus
	By          string // the node or front end that asks
	Cause       string // a sentence: at most MaxEvidenceBytes
	Automatic   bool   // asked for by the cluster; counts towards quarantine
	Time        time.Time
}

// ReportKind says what a front end reports.
type ReportKind uint8

// The kinds of report.
const (
	WrongAnswerReport ReportKind = 1 // a first or second wrong answer in a row
	AccusationReport  ReportKind = 2 // a third one
	NoMajorityReport  ReportKind = 3 // no answer had a majority
)

// Report is a message of a front end to all replica managers. They act on it only if their own
// records prove it.
type Report struct {
	Kind        ReportKind
	Node        NodeID // not for NoMajorityReport
	Incarnation uint64
	Strikes     int      // wrong answers in a row
	Indexes     []uint64 // log entries on which the node voted wrongly, at most MaxReportIndexes, in order
	Expected    string   // the majority's last answer; at most MaxEvidenceBytes
	Answered    string
}

// Suspicion says that the leader of a term does not answer.
type Suspicion struct {
	Leader NodeID
	Term   uint64
}

// Opinion is a node's answer to a suspicion, after it has probed the leader itself.
type Opinion struct {
	Agrees    bool   // the leader does not answer here either
	Term      uint64 // this node's current term
	LastTerm  uint64 // term of the last entry in this node's log
	LastIndex uint64 // its index; the node with the newest log should lead
}
