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
	BatchEntry            EntryKind = 1 // commands of clients
	RegisterNodeEntry     EntryKind = 2
	RegisterFrontEndEntry EntryKind = 3 // also opens the front end's session
	VerdictEntry          EntryKind = 4
	IncidentEntry         EntryKind = 5
	ReplacementEntry      EntryKind = 6
	RestoreEntry          EntryKind = 7 // first entry of a restored cluster; never proposed
	RevocationEntry       EntryKind = 8
	ChangeEntry           EntryKind = 9  // level 2, and the raise to it
	TimeEntry             EntryKind = 10 // level 2: ends the holds and waiting lists that are due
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
	Backup       BackupID // RestoreEntry: the backup
	Time         Time     // from Stamp: a TimeEntry has it, and a batch may
	Salt         uint64   // from Salt: from level 4 on, a TimeEntry and a batch have it
}

// Batch is commands that a front end proposes together. Session and Number identify it. A batch
// that is proposed twice is applied once.
type Batch struct {
	Session  uint64 // chosen at random by the front end when it starts; never 0
	Number   uint64 // counts the session's batches, from 1
	Commands []dems.Command
	// Independent says that each command is a request of its own, so none has to wait for one that is held back.
	// It needs level 6.
	Independent bool
}

// Registration gives the address of a node or a front end.
type Registration struct {
	ID          string    `json:"id"`
	Address     string    `json:"address"` // HOST:PORT (UDP) of a node, URL of a front end
	Version     string    `json:"version"`
	Time        time.Time `json:"registered"`           // UTC, to the millisecond
	Incarnation uint64    `json:"incarnation,omitzero"` // nodes only
	Session     uint64    `json:"-"`                    // of a front end; a node has its FoundingLevel here
	// nodes only: what the node was configured with, as Cities.String
	Cities string `json:"-"`
}

// FoundingLevel returns the level at which a node wants its new cluster to begin, 0 if it has no wish.
// The registration is applied at level 1, where no field can be added, and a node has no session.
func (r *Registration) FoundingLevel() Level { return Level(min(r.Session, uint64(MaxLevel))) }

// Registry is the cities of a cluster and the addresses of its servers.
type Registry struct {
	Cities    dems.Cities    `json:"cities"`
	Nodes     []Registration `json:"nodes"`
	FrontEnds []Registration `json:"frontEnds"`
}

// Vote is the digests that one node computed for one log entry. Entries other than batches are
// voted on with empty results, as batch 0 of session 0 or of the front end's new session.
type Vote struct {
	Node        NodeID
	Incarnation uint64
	Index       uint64 // log index of the entry
	Session     uint64
	Batch       uint64
	Results     Digest // of the encoded results
	State       Digest // of the state after the entry; zero if the node no longer knows it
	Topology    uint64 // index of the topology at the entry, or of a later one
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
	BrowseQuery      QueryKind = 5 // a page of the events as they were a moment ago
	// ListQuery is an operation that only reads, answered for the next index at which other nodes
	// answer as well, so that a majority agrees however fast the data changes.
	ListQuery QueryKind = 6
	// CatalogueQuery asks for the types, the zones and the settings. Package transport uses the number 7.
	CatalogueQuery QueryKind = 8
	// TicketQuery searches the tickets. It is always long, and is answered for the same index as a ListQuery. Package
	// transport uses the numbers 9 to 11.
	TicketQuery QueryKind = 12
)

// Meets reports whether the nodes answer for the next index at which the others answer as well.
func (k QueryKind) Meets() bool { return k == ListQuery || k == TicketQuery }

// IsList reports whether the answer has all events of a type, and so can be long.
func (q *Query) IsList() bool { return q.Command.Op == dems.ListEventAvailability }

// Query is one read.
type Query struct {
	Kind    QueryKind
	Log     bool          // record the operation in the city logs
	Command dems.Command  // OperationQuery and ListQuery only
	Browse  dems.Browse   // BrowseQuery. For a page of a schedule it has only Limit and After
	Search  *TicketSearch // TicketQuery only; must not be modified
	// From is the smallest sequence to return (IncidentsQuery), or the index that other nodes have
	// answered for, 0 if they were not asked yet (BrowseQuery).
	From uint64

	Brief   bool          // the node declines the query if the answer takes long
	Period  time.Duration // if Kind.Meets: the time between the indexes at which nodes answer; 0 leaves it to the node
	Sharers int           // further requests that get the answer; each has a record in the city logs
}

// IsSchedulePage reports whether the query asks for a part of a schedule.
func (q *Query) IsSchedulePage() bool {
	return q.Command.Op == dems.GetBookingSchedule && q.Browse.Limit > 0
}

// QueryBatch is reads that a front end sends to a node together.
type QueryBatch struct {
	MinIndex uint64 // the node waits until it has applied this index
	Queries  []Query
}

// Answer is a node's answer to one query. Correct nodes with equal versions give equal results. The zero
// Answer says that the read has met a bug.
type Answer struct {
	Version uint64 // index of the last entry that touched what the answer depends on
	Result  []byte // one result, a registry, a catalogue, incidents or revocations, encoded
	// Declined is why there is no result, or 0.
	Declined Decline
}

// Decline is a reason for which a node gives no answer to a query.
type Decline uint8

// The reasons.
const (
	DeclinedLong Decline = 1 // the query is brief, and its answer takes long
	DeclinedNew  Decline = 2 // the node's version does not know the query
)

// QueryReply holds an answer for each query of a batch, in order.
type QueryReply struct {
	Node        NodeID
	Incarnation uint64
	Applied     uint64 // index at which every answer holds
	Topology    uint64 // index of the topology then
	Answers     []Answer
}

// Suffrage says whether a member votes.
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

// NodeStatus is a node's report about itself. The node may be wrong, so no answer to a client
// depends on it alone. It has many fields because peers and front ends learn everything with one
// question.
type NodeStatus struct {
	ID             NodeID
	Incarnation    uint64
	Address        string
	Version        string
	Fresh          bool   // has no log yet, and no state but that of a backup
	Ready          bool   // answers reads: it has applied again what it knew before it started
	Leader         NodeID // "" if unknown
	Term           uint64
	Applied        uint64
	Digest         Digest // of the state at Applied
	Configuration  uint64 // index of the configuration; from level 2 on, of the topology that goes with it
	Members        []Member
	MemberStatuses []MemberStatus // as of Applied, in the order of the nodes' IDs
	Backup         BackupID       // the backup that its cluster is restored from
	Time           time.Time      // its clock
	Short          string         // "disk", "memory" or LogDisk while that is nearly used up; else ""
	Revocations    uint64         // log index of the newest revocation, 0 if there is none

	// A node that knows only level 1 leaves the rest zero.

	MaxLevel Level    // the highest level that it knows
	Topology Topology // the newest that it knows, which it may not have applied again yet
	Outdated []string // front ends that are connected to it and know only level 1
	Founders []NodeID // with whom it wants to found a cluster, in order, while it is Fresh
	Gaps     []string // files of its history that lack records

	// A node that knows only level 2 leaves the rest zero, too.

	// Older has the connected front ends that know a lower level than the node, in the order of their names.
	Older []FrontEndLevel

	// So does one that knows only level 3.

	// Rechecking says that a node is leaving, and this one has not read all its segments since. Gaps may grow.
	Rechecking bool
}

// FrontEndLevel is the highest level that a front end knows.
type FrontEndLevel struct {
	Name  string
	Level Level
}

// LogDisk means that so little disk is left that even refused commands, which only make the city
// logs longer, are too much.
const LogDisk = "disk for logs"

// Status is the status of the cluster as a front end sees it.
type Status struct {
	Leader NodeID     `json:"leader"` // "" where none is known
	Term   uint64     `json:"term"`
	Level  Level      `json:"level,omitzero"` // 0 while no majority has reported it
	ID     ID         `json:"id,omitzero"`
	Nodes  []NodeView `json:"nodes"`

	FrontEnds []FrontEndView `json:"frontEnds,omitempty"` // only those that have problems
	Problems  Problems       `json:"problems,omitzero"`   // of the cluster as a whole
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

// CityLogPage is consecutive ordered records of one city's log.
type CityLogPage struct {
	First   uint64 // number of the first record of the page, counted from 0
	Total   uint64 // number of ordered records in the log of this node
	Records []byte // whole lines
}

// ReplicaErrorKind says what is known about a request that a node did not answer as asked.
type ReplicaErrorKind uint8

// The kinds. An error is UnknownOutcome unless the request was certainly not applied.
const (
	UnknownOutcome  ReplicaErrorKind = iota // it may have been applied, or still be
	NotLeader                               // not applied; Leader says which node to ask
	NotApplied                              // not applied: not sent, queue full or shutting down
	BadRequest                              // not applied, and it never will be
	NotReady                                // not answered: the node has to catch up first
	Unauthenticated                         // not applied: the token that came along is not valid here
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

// Reasons of nodes in a ReplicaError.
var (
	ErrStarting = errors.New("the node is starting")
	ErrStopping = errors.New("the node is stopping")
	ErrFailed   = errors.New("the node has failed")
	ErrBusy     = errors.New("too many requests are waiting")
	ErrNoLeader = errors.New("no leader is known")
)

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

// Replica is a node as other servers see it. The node itself implements it, and transport.Replica
// has the same methods on the client side. Methods are called concurrently and must return soon
// after their context ends. transport.Caller says which server calls, and access.Bearer for whom:
// calls that change the cluster carry their context's token. Errors are *ReplicaError; after any
// other error the outcome is unknown.
type Replica interface {
	// Propose orders an encoded entry, which the handler may keep, and returns the results once
	// this node has applied it. Leader only.
	Propose(ctx context.Context, entry []byte) (BatchReply, error)
	// Query answers reads once the node has applied batch.MinIndex.
	Query(ctx context.Context, batch QueryBatch) (QueryReply, error)
	// Votes calls send with the recent votes on the session's batches and then with every vote,
	// until ctx ends or send fails. Send may block: votes that come meanwhile are sent together. A
	// reader that falls too far behind has to call again.
	Votes(ctx context.Context, session uint64, send func([]Vote) error) error
	// Results returns this node's results of a batch, or NotReady if it has not applied it.
	Results(ctx context.Context, session, batch uint64) (BatchReply, error)
	// Status returns the node's report about itself.
	Status(ctx context.Context) (NodeStatus, error)
	// ReadIndex returns a commit index that covers everything acknowledged before the call. Leader
	// only.
	ReadIndex(ctx context.Context) (uint64, error)
	// CityLog returns ordered records of a city's log, whole lines, from number first on, about
	// maxBytes of them.
	CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (CityLogPage, error)
	// Transfer hands leadership to a node, "" = any. Leader only.
	Transfer(ctx context.Context, to NodeID) error
	// Report takes a front end's report. The replica manager believes only its own records.
	Report(ctx context.Context, report Report) error
	// Suspect has the node check whether a leader answers. If a front end asks, the node also asks
	// its peers, and has the leader replaced if a majority agrees.
	Suspect(ctx context.Context, suspicion Suspicion) (Opinion, error)
	// StateAt returns the digest of the state after the entry with an index, or NotReady if the
	// node does not know it, or no longer.
	StateAt(ctx context.Context, index uint64) (Digest, error)
	// Replace has a node removed, emptied and added again. Leader only; BadRequest says why not
	// now.
	Replace(ctx context.Context, id NodeID) error
	// Inject makes the node misbehave, or ends that with NoFault. It answers BadRequest
	// unless the node was started for drills.
	Inject(ctx context.Context, fault Fault) error
	// Backup sends a backup of the state at an index that is at least minIndex: first its ID, then
	// its bytes. Send may block. Once it has returned, the caller may reuse the data.
	Backup(ctx context.Context, minIndex uint64, send func(BackupPart) error) error
}
