package cluster

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"math"
	"slices"
	"strings"
)

// ProblemCode identifies a kind of problem that a node, a front end or the cluster can have. Later versions may add
// codes. The table in internal/trouble says how urgent each one is, and docs/reference/problems.md explains them to
// operators.
type ProblemCode string

// Problems with which a node counts as down, because the cluster could not rely on it if another node failed.
const (
	Unreachable        ProblemCode = "unreachable"         // the node does not respond
	Waiting            ProblemCode = "waiting"             // it is waiting to bootstrap or join a cluster
	CatchingUp         ProblemCode = "catching_up"         // it has not yet applied the entries that the others have
	NoProgress         ProblemCode = "no_progress"         // it applies no entries, although the others do
	NoLeader           ProblemCode = "no_leader"           // it is not in contact with a leader
	NoVote             ProblemCode = "no_vote"             // its current incarnation is not a voting member
	CutOff             ProblemCode = "cut_off"             // it reaches too few nodes to elect a new leader
	CertificateExpired ProblemCode = "certificate_expired" // it cannot open new connections
	Survivor           ProblemCode = "survivor"            // it has data, but too many voters have lost theirs
	Stuck              ProblemCode = "stuck"               // it cannot apply the next log entry
	InQuarantine       ProblemCode = "quarantined"         // it was replaced too often, and waits for an operator
)

// Problems of a node whose reads are wrong, but that has not been replaced. The front end that has seen those reads
// reports them for the node. Other front ends report them for that front end.
const (
	WrongReads     ProblemCode = "wrong_reads"     // the other nodes have not reproduced them
	VersionDiffers ProblemCode = "version_differs" // it runs another version of DEMS or Go than the majority
)

// Problems of a node that has lost leadership, because a majority of the voters complained about it. Only a front end
// reports them.
const (
	CannotLead ProblemCode = "cannot_lead" // it failed writes that the next leader carried out
	Deposed    ProblemCode = "deposed"     // it may only have stalled, or been overloaded
)

// Problems with which a node can still count as healthy.
const (
	HistoryMissing   ProblemCode = "history_missing"   // it is fetching a part of the history that it lacks
	HistoryLost      ProblemCode = "history_lost"      // a part of the history is missing from every node
	RolledBack       ProblemCode = "rolled_back"       // it has committed entries that the other nodes have lost
	SnapshotsFailing ProblemCode = "snapshots_failing" // its last Raft snapshot failed
	BrokenState      ProblemCode = "broken_state"      // its state violates an invariant, or has failed an audit
	WorkFailed       ProblemCode = "work_failed"       // a read hangs, or background work has hit a bug
	LowDisk          ProblemCode = "low_disk"
	LowMemory        ProblemCode = "low_memory"
	SlowDisk         ProblemCode = "slow_disk"   // most of its writes to the Raft log are slow
	WrongClock       ProblemCode = "wrong_clock" // its clock differs from the other voters'
	Restarting       ProblemCode = "restarting"  // it keeps restarting; also used for front ends
)

// Problems of a node whose disk keeps erased contacts. It still counts as healthy.
const (
	ErasureFailing ProblemCode = "erasure_failing" // it could not remove them from its own files
	OldDataKept    ProblemCode = "old_data_kept"   // previous data remains until an operator deletes it
)

// Problems of a front end and its server. A front end can also have Unreachable, CertificateExpired and RolledBack.
const (
	CannotWrite       ProblemCode = "cannot_write"         // it could not commit a valid write
	SalesStopped      ProblemCode = "sales_stopped"        // it has proof of a rollback, and only serves reads and check-ins
	BackupFailing     ProblemCode = "backup_failing"       // the last backup failed, or could not be copied
	BackupOverdue     ProblemCode = "backup_overdue"       // no backup has succeeded for too long
	RenewalFailing    ProblemCode = "renewal_failing"      // it cannot get an HTTPS certificate from the public CA
	CertificateEnding ProblemCode = "certificate_ending"   // a certificate expires soon, and its renewal is overdue
	KeysDiffer        ProblemCode = "keys_differ"          // its token keys or ACME account differ; also used for nodes
	BackupsShort      ProblemCode = "backups_short"        // it lacks the disk space to keep all the backups it should
	AccountKeyStale   ProblemCode = "account_key_stale"    // it sends mail, but has no usable accounts.key
	SignInBudgetSpent ProblemCode = "sign_in_budget_spent" // it has stopped sending sign-in messages to new addresses
	TokenEnding       ProblemCode = "token_ending"         // an application's token expires soon, or has just stopped working
)

// Problems of a front end that sends email.
const (
	MailFailing ProblemCode = "mail_failing" // no message could be sent for 15 minutes
	MailPaused  ProblemCode = "mail_paused"  // the cluster was restored, and waits for demsctl mail start
)

// Problems that a running process finds by periodically repeating its startup checks.
const (
	CannotRestart ProblemCode = "cannot_restart" // a node or a front end runs, but would fail at its next start
	DataDeleted   ProblemCode = "data_deleted"   // a running node's data files were deleted or replaced
)

// Problems that a front end finds by counting failures over time.
const (
	RequestsFailing ProblemCode = "requests_failing" // its clients keep getting server failures
	RepeatedOutages ProblemCode = "repeated_outages" // a server has been down several times within an hour
)

// VisitorsLimited means that a front end has recently had more visitors than fit into its memory or its connections.
const VisitorsLimited ProblemCode = "visitors_limited"

// Problems that warn of an expiry, or explain its effects. A node can also have CertificateEnding.
const (
	CAExpiring   ProblemCode = "ca_expiring"   // the server's copy of the cluster CA expires within 100 days
	TokenExpired ProblemCode = "token_expired" // a client sends an old token that was not accepted in the last day
)

// Problems of the cluster.
const (
	TwoServers  ProblemCode = "two_servers"  // the cluster has two nodes, so losing either one stops it
	TwoClusters ProblemCode = "two_clusters" // abandoned servers have returned, and sell the same seats
	CrashLoop   ProblemCode = "crash_loop"   // most nodes have seen a front end keep restarting for minutes
	DuplicateID ProblemCode = "duplicate_id" // two running front ends have the same ID
	CannotJoin  ProblemCode = "cannot_join"  // the second node of the cluster is faulty, and has to be removed
)

// ProblemCodes returns all codes that this version can report for a node.
func ProblemCodes() []ProblemCode {
	return []ProblemCode{
		Unreachable, Waiting, CatchingUp, NoProgress, NoLeader, NoVote, CutOff, CertificateExpired,
		HistoryMissing, SnapshotsFailing, LowDisk, LowMemory, Survivor, HistoryLost, RolledBack, SlowDisk, WrongClock,
		Stuck, BrokenState, WorkFailed, CertificateEnding, CAExpiring, Restarting, CannotRestart, DataDeleted, KeysDiffer,
		InQuarantine, WrongReads, VersionDiffers, CannotLead, Deposed, ErasureFailing, OldDataKept,
	}
}

// Problem is something that is wrong with a server, or with the cluster.
type Problem struct {
	Code ProblemCode `json:"code"`
	// Detail is a message for operators. /readyz shows a node's details without authentication, so Detail must not
	// contain addresses, or paths outside the data directory.
	Detail string `json:"detail"`
	// Cause refines Unreachable for a node that is running at its address. Front ends don't send it to each other.
	Cause ProblemCause `json:"cause,omitzero"`
}

// ProblemCause says why a front end cannot use a node that responds. The causes are not problem codes, because the
// servers and clients of 0.12.0 would then not count the node as unreachable.
type ProblemCause string

// The causes of Unreachable.
const (
	CertificateRejected ProblemCause = "certificate_rejected" // by the node, or by the front end
	VersionTooOld       ProblemCause = "version_too_old"      // the node cannot run beside the front end's version
)

// Problemf returns a problem with a formatted detail.
func Problemf(code ProblemCode, format string, arguments ...any) Problem {
	return Problem{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}

// Problems is an immutable list of problems. It stores them encoded in a string instead of a slice, so that Problems
// and NodeView can be compared with ==. The zero value is the empty list. In JSON, it is an array.
type Problems struct{ encoded string }

// NewProblems returns a list of problems.
func NewProblems(all ...Problem) Problems {
	if len(all) == 0 {
		return Problems{}
	}
	return Problems{string(Append(nil, &all, problemsFields))}
}

func problemsFields(c *Codec, all *[]Problem) {
	List(c, all, math.MaxInt32, 1, func(c *Codec, problem *Problem) {
		Text(c, &problem.Code, math.MaxInt32)
		Text(c, &problem.Detail, math.MaxInt32)
		Text(c, &problem.Cause, math.MaxInt32)
	})
}

// All returns the problems in their order, nil if there are none.
func (p Problems) All() (all []Problem) {
	if p.encoded != "" {
		problemsFields(NewReader([]byte(p.encoded)), &all)
	}
	return all
}

// Has reports whether one of the problems has the given code.
func (p Problems) Has(code ProblemCode) bool {
	return slices.ContainsFunc(p.All(), func(problem Problem) bool { return problem.Code == code })
}

// Equal reports whether two lists are the same.
func (p Problems) Equal(other Problems) bool { return p == other }

// String returns the codes and details on one line.
func (p Problems) String() string {
	var parts []string
	for _, problem := range p.All() {
		parts = append(parts, string(problem.Code)+": "+problem.Detail)
	}
	return strings.Join(parts, " ")
}

// MarshalJSON implements json.Marshaler.
func (p Problems) MarshalJSON() ([]byte, error) { return json.Marshal(p.All()) }

// UnmarshalJSON implements json.Unmarshaler.
func (p *Problems) UnmarshalJSON(data []byte) error {
	var all []Problem
	if err := json.Unmarshal(data, &all); err != nil {
		return err
	}

	*p = NewProblems(all...)
	return nil
}

// Health is a node's report on its own health. It supplements NodeStatus.
type Health struct {
	Problems []Problem // the problems that cannot be derived from the nodes' statuses
	Silent   []NodeID  // the peers that have not responded to this node for several seconds
}

// HealthReporter is the part of a Replica that reports its health.
type HealthReporter interface {
	// Health returns the node's report.
	Health(ctx context.Context) (Health, error)
}
