package cluster

import (
	"time"

	"dems"
)

// Condition says whether a node has been found faulty, and how far its replacement has progressed. It is part of the
// replicated state, so all nodes agree on it.
type Condition uint8

// The conditions, in the order of a replacement. Their numbers are part of the format of snapshots:
// append, never renumber.
const (
	Correct     Condition = iota // the node has not been found faulty
	Convicted                    // its current incarnation must be removed from the Raft configuration
	Expelled                     // it was removed, and must return without data, as its next incarnation
	Rejoining                    // its next incarnation is catching up as a nonvoter
	Quarantined                  // it was convicted too often, and stays out until an operator replaces it
	conditionCount
)

var conditionNames = [conditionCount]string{"correct", "convicted", "expelled", "rejoining", "quarantined"}

// String returns the condition's name.
func (c Condition) String() string { return dems.NameOf(conditionNames[:], c) }

// allBelow returns the values from 1 to count-1.
func allBelow[T ~uint8](count T) (all []T) {
	for value := T(1); value < count; value++ {
		all = append(all, value)
	}
	return all
}

// MemberStatus is the condition of one node.
type MemberStatus struct {
	Node        NodeID
	Incarnation uint64 // the node's current incarnation, or its next one once it has been removed
	Condition   Condition
	Since       uint64 // log index at which the status last changed
	ByHand      bool   // an operator asked for the current replacement
}

// IncidentKind says what an incident is.
type IncidentKind uint8

// The kinds of incident. Their numbers are part of the format of entries and snapshots: append,
// never renumber.
const (
	AccusationIncident   IncidentKind = iota + 1 // a front end got three wrong results in a row from the node
	VerdictIncident                              // another node found it wrong
	ConvictionIncident                           // enough voters found it wrong, or its replacement was requested
	RemovalIncident                              // it was removed from the configuration
	ReadditionIncident                           // its next incarnation has become a voter
	QuarantineIncident                           // it was convicted too often and stays out
	SuspicionIncident                            // it does not respond
	RecoveryIncident                             // it responds again, or its results are correct again
	LeaderChangeIncident                         // it has become the leader
	NoMajorityIncident                           // no result had a majority
	ChangeIncident                               // the level, a node or a city was changed; from level 2 on
	BugIncident                                  // a command hit a bug on a majority, and was skipped; from level 5 on
	incidentKindCount
)

var incidentNames = [incidentKindCount]string{
	"unknown", "accusation", "verdict", "conviction", "removal", "readdition", "quarantine", "suspicion", "recovery",
	"leader-change", "no-majority", "change", "bug",
}

// String returns the kind as clients see it.
func (k IncidentKind) String() string { return dems.NameOf(incidentNames[:], k) }

func (k IncidentKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText accepts any name, so that clients can read the incidents of newer servers. An unrecognised name yields
// the kind 0, whose name is "unknown".
func (k *IncidentKind) UnmarshalText(text []byte) error {
	*k, _ = dems.Named[IncidentKind](incidentNames[:], string(text))
	return nil
}

// IncidentKinds returns every kind, in the order of their numbers.
func IncidentKinds() []IncidentKind { return allBelow(incidentKindCount) }

// Incident records something that happened to the cluster and that operators may want to know about. Incidents are part
// of the replicated state.
type Incident struct {
	// Sequence is the index of the log entry that caused the incident. The state machine sets it, so it is not encoded
	// in entries.
	Sequence uint64 `json:"sequence"`
	// Count is how often the incident has occurred in quick succession. The other fields describe the last occurrence.
	// Like Sequence, it is not encoded in entries.
	Count       uint64       `json:"count,omitzero"`
	Time        time.Time    `json:"time"`
	Kind        IncidentKind `json:"kind"`
	Node        NodeID       `json:"node,omitzero"` // the node concerned, if any
	Incarnation uint64       `json:"incarnation,omitzero"`
	// By is the node or front end that reported the incident, or the operator who requested a change. It is "" if the
	// cluster as a whole decided it.
	By    string `json:"by,omitzero"`
	Index uint64 `json:"index,omitzero"` // log index of the entry that the incident is about, or 0
	// If the incident is about a wrong result or state, Expected describes the majority's, and Answered the node's.
	// Each has at most MaxEvidenceBytes.
	Expected string `json:"expected,omitzero"`
	Answered string `json:"answered,omitzero"`
	Detail   string `json:"detail,omitzero"` // a message for operators; at most MaxEvidenceBytes
}

// Verdict is one node's finding about another, based on the votes that it has seen itself. It says either that the
// other node's vote at Index differs from the majority's, or that a convicted node is correct again.
type Verdict struct {
	Node          NodeID // the node judged
	Incarnation   uint64
	By            NodeID // the node that made the finding
	ByIncarnation uint64
	Right         bool   // false if Node is wrong; true if it is correct again
	Index         uint64 // log index of the votes that were compared
	Expected      string // describes the majority's vote, and Answered that of Node; at most MaxEvidenceBytes
	Answered      string
	Time          time.Time
}

// Replacement is a request to remove a node and add it again with an empty data directory, whether or not it was found
// wrong. It also releases a node from quarantine.
type Replacement struct {
	Node        NodeID
	Incarnation uint64 // as in the node's MemberStatus
	By          string // who made the request: a node, or an operator and front end, as in "alice via fe1"
	Cause       string // the reason, as a message for operators; at most MaxEvidenceBytes
	Automatic   bool   // requested by the cluster, not by an operator; counts towards quarantine
	Time        time.Time
}

// ReportKind says what a front end reports.
type ReportKind uint8

// The kinds of report.
const (
	WrongAnswerReport ReportKind = 1 // the node's first or second wrong result in a row
	AccusationReport  ReportKind = 2 // its third wrong result in a row
	NoMajorityReport  ReportKind = 3 // no result had a majority
)

// Report is a message with which a front end tells all nodes about wrong results. A node acts on it only if the votes
// that it has seen itself confirm it.
type Report struct {
	Kind        ReportKind
	Node        NodeID // the node whose results were wrong; "" for NoMajorityReport
	Incarnation uint64
	Strikes     int      // the number of wrong results in a row
	Indexes     []uint64 // log entries on which the node voted wrongly, at most MaxReportIndexes, in order
	Expected    string   // describes the majority's last result, and Answered that of Node; at most MaxEvidenceBytes
	Answered    string
}

// Suspicion is a claim that Leader, the leader of Term, does not respond.
type Suspicion struct {
	Leader NodeID
	Term   uint64
}

// Opinion is a node's response to a Suspicion, after it has probed the leader itself.
type Opinion struct {
	Agrees    bool   // the leader does not respond to this node either
	Term      uint64 // this node's current term
	LastTerm  uint64 // term of the last entry in this node's log
	LastIndex uint64 // index of that entry; the node with the newest log should become the leader
}
