package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dems"
)

// NodeID identifies a node, for example n1. ValidName says which IDs are valid.
type NodeID string

// ValidName reports whether the ID of a node or a front end is valid: 1 to 32 of a-z, 0-9 and
// hyphen, beginning with a letter. IDs appear in certificates, paths and logs.
func ValidName(name string) bool {
	for i := range len(name) {
		letter := name[i] >= 'a' && name[i] <= 'z'
		other := name[i] >= '0' && name[i] <= '9' || name[i] == '-'
		if !letter && (i == 0 || !other) {
			return false
		}
	}
	return len(name) >= 1 && len(name) <= 32
}

// EntryKind says what a log entry carries.
type EntryKind uint8

// The kinds of log entry. Their numbers are part of the format: append, never renumber.
const (
	BatchEntry            EntryKind = 1 // a batch of client commands
	RegisterNodeEntry     EntryKind = 2
	RegisterFrontEndEntry EntryKind = 3 // also opens the front end's session
	VerdictEntry          EntryKind = 4
	IncidentEntry         EntryKind = 5
	ReplacementEntry      EntryKind = 6
	RestoreEntry          EntryKind = 7 // first entry of a restored cluster; never proposed
	RevocationEntry       EntryKind = 8
	ChangeEntry           EntryKind = 9  // from level 2 on, and for the raise to that level
	TimeEntry             EntryKind = 10 // from level 2 on: advances the time, for example to expire holds
)

// Entry is one entry of the replicated log. Only the field for its kind is used.
type Entry struct {
	Kind         EntryKind
	Batch        Batch
	Registration Registration
	Verdict      Verdict
	Incident     Incident
	Replacement  Replacement
	Revocation   Revocation
	Change       Change
	Backup       BackupID // RestoreEntry: the backup that the cluster was restored from
	Time         Time     // added by the leader (see Stamp); always set in a TimeEntry, and optional in a batch
	Salt         uint64   // random, for ticket codes (see Salt); set in a TimeEntry and a batch from level 4 on
}

// Batch is a list of commands that a front end proposes as one log entry. Session and Number identify it, so that a
// batch that is proposed twice is executed only once.
type Batch struct {
	Session  uint64 // chosen at random by the front end when it starts; never 0
	Number   uint64 // counts the session's batches, from 1
	Commands []dems.Command
	// Independent is set if each command is a separate request. It requires feature level 6.
	//
	// It matters when the state machine holds a command back, that is, rejects it because similar commands keep hitting
	// a bug. Without Independent, the same user's later commands in the batch are not executed either, because they may
	// depend on that one.
	Independent bool
}

// Registration is the record with which a node or a front end announces its address and version to the cluster.
type Registration struct {
	ID          string    `json:"id"`
	Address     string    `json:"address"` // HOST:PORT (UDP) of a node, URL of a front end
	Version     string    `json:"version"`
	Time        time.Time `json:"registered"`           // UTC, to the millisecond
	Incarnation uint64    `json:"incarnation,omitzero"` // nodes only
	Session     uint64    `json:"-"`                    // a front end's session; for a node, see FoundingLevel
	// Cities is the list of cities that a node was configured with, formatted by dems.Cities.String. It is empty for
	// front ends.
	Cities string `json:"-"`
}

// FoundingLevel returns the feature level at which a node wants its new cluster to start, or 0 if it has no preference.
// The level is stored in Session, which nodes do not otherwise use. It cannot have its own field, because the initial
// nodes register while the cluster is still at level 1, whose encoding is frozen.
func (r *Registration) FoundingLevel() Level { return Level(min(r.Session, uint64(MaxLevel))) }

// Registry lists the cities of a cluster and the addresses of its servers.
type Registry struct {
	Cities    dems.Cities    `json:"cities"`
	Nodes     []Registration `json:"nodes"`
	FrontEnds []Registration `json:"frontEnds"`
}

// Vote holds the digests that one node computed for one log entry. Nodes also vote on entries that are not batches.
// Such a vote is for empty results, and has Batch 0. Its Session is 0 too, unless the entry opens a front end's
// session.
type Vote struct {
	Node        NodeID
	Incarnation uint64
	Index       uint64 // log index of the entry
	Session     uint64
	Batch       uint64
	Results     Digest // of the encoded results
	State       Digest // of the state after the entry; zero if the node no longer knows it
	Topology    uint64 // Topology.Index as of the entry, or a later one
}

// BatchReply is one node's results for one batch, with its vote.
type BatchReply struct {
	Vote    Vote
	Results []byte // encoded by AppendExecuted
}

// QueryKind says what a query asks for.
type QueryKind uint8

// The queries.
const (
	OperationQuery   QueryKind = 1 // an operation that only reads
	RegistryQuery    QueryKind = 2
	IncidentsQuery   QueryKind = 3
	RevocationsQuery QueryKind = 4
	BrowseQuery      QueryKind = 5 // a page of events, from a view that may be slightly stale
	// ListQuery is like OperationQuery, but all nodes try to answer it at the same log index (see Meets).
	ListQuery QueryKind = 6
	// CatalogueQuery asks for the event types, time zones and settings. The number 7 is skipped, because package
	// transport uses it for a variant of BrowseQuery.
	CatalogueQuery QueryKind = 8
	// TicketQuery searches the tickets. It always counts as a long read, and the nodes answer it at a common index,
	// like a ListQuery. The numbers 9 to 11 are skipped, because package transport uses them for variants of
	// BrowseQuery.
	TicketQuery QueryKind = 12
	// DoorListQuery asks for the DoorList of Command.Event. The nodes answer it at a common index, like a ListQuery. They
	// don't check who asks, because a front end shares one answer among all doors of the event.
	DoorListQuery QueryKind = 13
	// ContactQuery asks for the FoundContacts of Query.Contacts. ContactListQuery does the same at a common index, like a
	// ListQuery.
	ContactQuery     QueryKind = 14
	ContactListQuery QueryKind = 15
	// OutboxQuery asks for the OutboxView of Query.Outbox. OutboxListQuery does the same at a common index.
	OutboxQuery     QueryKind = 16
	OutboxListQuery QueryKind = 17
	// GuestQuery asks for the GuestPage of Query.Guests. It requires feature level 11.
	GuestQuery QueryKind = 18
)

// Meets reports whether the nodes try to answer queries of kind k at the same log index, so that a majority agrees even
// if the data keeps changing. The timestamps in the log divide it into periods that are the same on every node. Each
// node waits for the first entry of the next period, and answers from its state after that entry.
func (k QueryKind) Meets() bool {
	return k == ListQuery || k == TicketQuery || k == DoorListQuery || k == ContactListQuery || k == OutboxListQuery
}

// ReadsContacts reports whether queries of kind k have Query.Contacts.
func (k QueryKind) ReadsContacts() bool { return k == ContactQuery || k == ContactListQuery }

// ReadsOutbox reports whether queries of kind k have Query.Outbox.
func (k QueryKind) ReadsOutbox() bool { return k == OutboxQuery || k == OutboxListQuery }

// IsList reports whether q asks for all events of a type, so that its answer can be long.
func (q *Query) IsList() bool { return q.Command.Op == dems.ListEventAvailability }

// Query is one read.
type Query struct {
	Kind    QueryKind
	Log     bool          // record the operation in the city logs
	Command dems.Command  // OperationQuery and ListQuery; a DoorListQuery uses only Event
	Browse  dems.Browse   // BrowseQuery; a page of a customer's schedule uses only Limit and After
	Search  *TicketSearch // TicketQuery only; must not be modified

	Contacts *ContactSearch // if Kind.ReadsContacts; must not be modified
	Outbox   *OutboxSearch  // if Kind.ReadsOutbox; must not be modified
	Guests   *GuestSearch   // GuestQuery only; must not be modified
	// From depends on Kind. For an IncidentsQuery, it is the lowest Incident.Sequence to return. For a BrowseQuery, it
	// is the index at which other nodes have answered this query, which helps this node to choose the same view of the
	// events. It is 0 on the first attempt.
	From uint64

	Brief   bool          // the node declines the query if answering it would take long
	Period  time.Duration // if Kind.Meets, the length of the periods; 0 lets the node choose
	Sharers int           // how many other requests get the same answer; the city logs record each of them
}

// IsSchedulePage reports whether q asks for one page of a customer's schedule, rather than for all of it.
func (q *Query) IsSchedulePage() bool {
	return q.Command.Op == dems.GetBookingSchedule && q.Browse.Limit > 0
}

// QueryBatch is a list of reads that a front end sends to a node in one request.
type QueryBatch struct {
	MinIndex uint64 // the node waits until it has applied this index
	Queries  []Query
}

// Answer is a node's answer to one query. Correct nodes that report the same Version also return the same Result. The
// zero Answer means that the read failed because of a bug.
type Answer struct {
	Version uint64 // index of the last entry that changed the data behind the answer
	Result  []byte // one result, a registry, a catalogue, incidents, revocations or a door list, encoded
	// Declined is the reason why the node did not answer the query, or 0 if it did.
	Declined Decline
}

// Decline is a reason for which a node gives no answer to a query.
type Decline uint8

// DeclinedLong means that the query has Brief set, and that answering it would take long.
const DeclinedLong Decline = 1

// QueryReply holds an answer for each query of a batch, in order.
type QueryReply struct {
	Node        NodeID
	Incarnation uint64
	Applied     uint64 // the index of the state that the answers describe
	Topology    uint64 // Topology.Index in that state
	Answers     []Answer
}

// Suffrage says whether a node is a voting member of the Raft configuration.
type Suffrage string

// The suffrages.
const (
	Voter    Suffrage = "voter"
	Nonvoter Suffrage = "nonvoter"
	None     Suffrage = "none"
)

// Member is a node in a cluster's configuration.
type Member struct {
	ID          NodeID
	Incarnation uint64
	Address     string // HOST:PORT (UDP)
	Suffrage    Suffrage
}

// NodeStatus is a node's report about itself. The node may be faulty, so no response to a client depends on one report
// alone. It has many fields so that peers and front ends can learn everything they need in one call.
type NodeStatus struct {
	ID             NodeID
	Incarnation    uint64
	Address        string
	Version        string
	Fresh          bool   // the node has no Raft log yet, and no state except from a restored backup
	Ready          bool   // the node has caught up since it started, and serves reads
	Leader         NodeID // "" if unknown
	Term           uint64
	Applied        uint64
	Digest         Digest // of the state at Applied
	Configuration  uint64 // index of the Raft configuration, or Topology.Index if that is higher
	Members        []Member
	MemberStatuses []MemberStatus // as of Applied, in the order of the nodes' IDs
	Backup         BackupID       // the backup that the cluster was restored from, if any
	Time           time.Time      // the node's clock
	Short          string         // the resource that is running out: "disk", "memory", LogDisk or ""
	Revocations    uint64         // log index of the newest revocation, 0 if there is none

	MaxLevel Level    // the highest feature level that the node supports
	Topology Topology // the newest that the node has stored; after a restart, it may be ahead of Applied
	Founders []NodeID // while the node is Fresh, the initial nodes that it is configured with, sorted
	Gaps     []string // the parts of the history that the node lacks: city log files, and SegmentGaps

	// Older lists the connected front ends whose highest level is lower than the node's, sorted by name.
	Older []FrontEndLevel

	// Rechecking is set while a node is leaving the cluster, until this node has reread and verified all of its own
	// history segments. Until then, Gaps may be incomplete.
	Rechecking bool

	Countdown Countdown // zero if either end of the connection lacks feature.Countdown
	// HasRollbackProof is set if the node's server has saved data that the cluster has lost. It is false if either end of
	// the connection lacks feature.AcceptedLoss.
	HasRollbackProof bool
}

// FrontEndLevel is the name of a front end, and the highest feature level that it supports.
type FrontEndLevel struct {
	Name  string
	Level Level
}

// LogDisk is the value of NodeStatus.Short when disk space is even lower than for "disk". With "disk", front ends block
// the commands that can make the state grow. With LogDisk, they allow only commands that remove something, because even
// a command that the booking rules reject makes the city logs longer.
const LogDisk = "disk for logs"

// Status is the status of the cluster as a front end sees it.
type Status struct {
	Leader NodeID     `json:"leader"` // "" if unknown
	Term   uint64     `json:"term"`
	Level  Level      `json:"level,omitzero"` // 0 while no majority has reported it
	ID     ID         `json:"id,omitzero"`
	Nodes  []NodeView `json:"nodes"`

	Raise *PlannedRaise `json:"raise,omitzero"` // nil unless the front end supports a higher level than Level

	FrontEnds []FrontEndView `json:"frontEnds,omitempty"` // only those that have problems
	Problems  Problems       `json:"problems,omitzero"`   // of the cluster as a whole

	// Notes is advice about the responding front end's server. A problem code would not do for that, because older
	// monitors raise the alarm for any code that they don't know.
	Notes []string `json:"notes,omitempty"`
}

// NodeView is the status of one node as a front end sees it.
type NodeView struct {
	ID          NodeID    `json:"id"`
	Incarnation uint64    `json:"incarnation"`
	State       NodeState `json:"state"`
	Suffrage    Suffrage  `json:"suffrage"`
	Applied     uint64    `json:"applied"` // log index
	Digest      Digest    `json:"digest"`  // of the state at Applied
	Strikes     int       `json:"strikes"`
	MaxLevel    Level     `json:"maxLevel,omitzero"` // 0 if it has never answered
	Address     string    `json:"address,omitzero"`
	Phase       Phase     `json:"phase,omitzero"` // from level 2 on
	Problems    Problems  `json:"problems"`       // a healthy node can have some, too
}

// CityLogPage is a range of ordered records from one city's log. An ordered record is one that comes from the Raft log,
// as opposed to the records that each node keeps of the reads that it served.
type CityLogPage struct {
	First   uint64 // number of the first record of the page, counted from 0
	Total   uint64 // number of ordered records in the log of this node
	Records []byte // whole lines
}

// ReplicaErrorKind says what is known about the effect of a request to a node that failed.
type ReplicaErrorKind uint8

// The kinds. An error is UnknownOutcome unless the request was certainly not applied.
const (
	UnknownOutcome  ReplicaErrorKind = iota // it may have been applied, or may still be
	NotLeader                               // not applied; Leader says which node to ask
	NotApplied                              // not applied: not sent, queue full or shutting down
	BadRequest                              // not applied, and a retry would fail too
	NotReady                                // not answered: the node has to catch up first
	Unauthenticated                         // not applied: the node does not accept the request's token
	OtherCluster                            // not applied: the node belongs to another cluster
)

var replicaErrorNames = [...]string{"outcome unknown", "not the leader", "not applied", "bad request",
	"not ready", "unauthenticated", "refused"}

// ReplicaError is the error of a request to a node.
type ReplicaError struct {
	Kind   ReplicaErrorKind
	Leader NodeID // NotLeader only; "" if unknown
	Err    error  // the cause; may be nil
}

// Common causes that nodes put in ReplicaError.Err.
var (
	ErrStarting = errors.New("the node is starting")
	ErrStopping = errors.New("the node is stopping")
	ErrFailed   = errors.New("the node has failed")
	ErrBusy     = errors.New("too many requests are waiting")
	ErrNoLeader = errors.New("no leader is known")
)

// ErrTooOld is in the error of a call to a node whose version has no protocol in common with the caller's.
var ErrTooOld = errors.New("the server there runs a version that is too old")

// NewReplicaError returns an error with a cause.
func NewReplicaError(kind ReplicaErrorKind, err error) *ReplicaError {
	return &ReplicaError{Kind: kind, Err: err}
}

// KindOf returns the kind of the *ReplicaError in err, or UnknownOutcome if there is none.
func KindOf(err error) ReplicaErrorKind {
	if refused, ok := errors.AsType[*ReplicaError](err); ok {
		return refused.Kind
	}
	return UnknownOutcome
}

func (e *ReplicaError) Error() string {
	text := "replica: " + dems.NameOf(replicaErrorNames[:], e.Kind)
	if e.Leader != "" {
		text += fmt.Sprintf(" (leader %s)", e.Leader)
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *ReplicaError) Unwrap() error { return e.Err }

// CertificateRejection is the error of a call to a node that does not accept the caller's certificate.
type CertificateRejection struct {
	Reason string // as the node has given it
	Err    error
}

func (e *CertificateRejection) Error() string { return e.Err.Error() }
func (e *CertificateRejection) Unwrap() error { return e.Err }

// Replica is the interface of a node, as other servers see it. The node implements it, and so does transport.Replica,
// which forwards each call over the network.
//
// Methods are called concurrently, and must return soon after their context ends. In a method's context,
// transport.Caller identifies the calling server. Calls that change the cluster also carry the token of the user who
// requested the change, which access.Bearer returns.
//
// Errors are of type *ReplicaError. Any other error means that the outcome is unknown.
type Replica interface {
	Atlas
	Auditor
	Changer
	FeedSource
	HealthReporter
	LeaderJudge
	ReadChecker
	SegmentServer
	StateSaver
	Testifier

	// Propose adds an encoded entry to the Raft log, and returns the results once this node has applied it. The
	// implementation may retain entry. Leader only.
	Propose(ctx context.Context, entry []byte) (BatchReply, error)
	// Query answers reads once the node has applied batch.MinIndex.
	Query(ctx context.Context, batch QueryBatch) (QueryReply, error)
	// Votes streams the node's votes to send: first its recent votes on the batches of session, and then every new
	// vote, until ctx ends or send fails. send may block, and the votes that accumulate meanwhile are passed in one
	// call. If the receiver falls too far behind, Votes fails, and must be called again.
	Votes(ctx context.Context, session uint64, send func([]Vote) error) error
	// Results returns this node's results of a batch, or NotReady if it has not applied it.
	Results(ctx context.Context, session, batch uint64) (BatchReply, error)
	// AwaitResults is like Results, but waits until the node has applied the batch. Only recent batches are found.
	AwaitResults(ctx context.Context, session, batch uint64) (BatchReply, error)
	// Post keeps own, the bulletin of the front end that calls, and returns the latest of each other one.
	Post(ctx context.Context, own Bulletin) ([]Bulletin, error)
	// Status returns the node's report about itself.
	Status(ctx context.Context) (NodeStatus, error)
	// ReadIndex returns a commit index that covers everything acknowledged before the call. Leader
	// only.
	ReadIndex(ctx context.Context) (uint64, error)
	// CityLog returns about maxBytes of the ordered records in city's log, as whole lines, beginning with the record
	// numbered first.
	CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (CityLogPage, error)
	// Transfer transfers leadership to the node to, or to any node if to is "". Leader only.
	Transfer(ctx context.Context, to NodeID) error
	// Report delivers a front end's report of wrong results. The node acts on it only if the votes that it has seen
	// itself confirm it.
	Report(ctx context.Context, report Report) error
	// Suspect asks the node to check whether the suspected leader responds, and returns its finding. If the leader does
	// not respond, the node also asks its peers, and has the leader replaced if a majority agrees.
	Suspect(ctx context.Context, suspicion Suspicion) (Opinion, error)
	// StateAt returns the digest of the state after the entry at index. It returns NotReady if the node has not
	// computed that digest yet, or no longer has it.
	StateAt(ctx context.Context, index uint64) (Digest, error)
	// Replace starts the replacement of the node id, which is removed and then added again with an empty data
	// directory. If that is not possible now, the error is a BadRequest with the reason. Leader only.
	Replace(ctx context.Context, id NodeID) error
	// Inject makes the node misbehave as fault describes. The kind NoFault clears all faults. Inject returns BadRequest
	// unless the node was started for drills.
	Inject(ctx context.Context, fault Fault) error
	// Backup streams a backup of the state at minIndex or later to send: first its ID, and then its data. send may
	// block. It must not retain the data, whose buffer may be reused once send has returned.
	Backup(ctx context.Context, minIndex uint64, send func(BackupPart) error) error
}
