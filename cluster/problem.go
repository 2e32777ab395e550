package cluster

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
)

// ProblemCode names a kind of problem of a node, a front end or the cluster. Later versions may add codes.
// Each code has a row in the table of internal/trouble, which says how urgent it is.
type ProblemCode string

// Problems that keep a node from carrying the cluster.
const (
	Unreachable        ProblemCode = "unreachable"         // it does not answer
	Waiting            ProblemCode = "waiting"             // it waits to found or join a cluster
	CatchingUp         ProblemCode = "catching_up"         // it has not applied what the others have
	NoProgress         ProblemCode = "no_progress"         // it applies nothing while the others do
	NoLeader           ProblemCode = "no_leader"           // it follows no leader
	NoVote             ProblemCode = "no_vote"             // its incarnation is no voter
	CutOff             ProblemCode = "cut_off"             // without the leader it would reach no majority
	CertificateExpired ProblemCode = "certificate_expired" // it can make no new connection
	Survivor           ProblemCode = "survivor"            // it holds data, and too many voters are empty
	Stuck              ProblemCode = "stuck"               // it cannot get past an entry of the log
)

// Problems with which a node stays healthy.
const (
	HistoryMissing   ProblemCode = "history_missing"   // it lacks a part of the history, and fetches it
	HistoryLost      ProblemCode = "history_lost"      // no node has that part any more
	RolledBack       ProblemCode = "rolled_back"       // it keeps committed entries that the other nodes have lost
	SnapshotsFailing ProblemCode = "snapshots_failing" // its last snapshot failed
	BrokenState      ProblemCode = "broken_state"      // its state breaks an invariant, so it keeps no snapshot
	WorkFailed       ProblemCode = "work_failed"       // a read hangs, or work in the background has met a bug
	LowDisk          ProblemCode = "low_disk"
	LowMemory        ProblemCode = "low_memory"
	SlowDisk         ProblemCode = "slow_disk"   // most of its writes to the Raft log take long
	WrongClock       ProblemCode = "wrong_clock" // its clock differs from the other voters'
	Restarting       ProblemCode = "restarting"  // it starts again and again; a front end can have this problem, too
)

// Problems of a front end and its server. It can also be Unreachable, or have CertificateExpired.
const (
	CannotWrite       ProblemCode = "cannot_write"       // it could not commit a valid write
	BackupFailing     ProblemCode = "backup_failing"     // the last backup, or its copy, has failed
	BackupOverdue     ProblemCode = "backup_overdue"     // none has succeeded for too long
	RenewalFailing    ProblemCode = "renewal_failing"    // the authority gives it no certificate for clients
	CertificateEnding ProblemCode = "certificate_ending" // a certificate should have been renewed by now
	KeysDiffer        ProblemCode = "keys_differ"        // its token keys or its ACME account are not those of the others
	BackupsShort      ProblemCode = "backups_short"      // for lack of room, its backups reach back less far than promised
	TokenEnding       ProblemCode = "token_ending"       // a shop or a monitor uses a token that is in its last two weeks
)

// Problems that a process finds when it repeats the checks of its start.
const (
	CannotRestart ProblemCode = "cannot_restart" // a node or a front end runs, but would fail at its next start
	DataDeleted   ProblemCode = "data_deleted"   // a node's data files are no longer the ones that it has open
)

// Problems that a front end finds by counting.
const (
	RequestsFailing ProblemCode = "requests_failing" // its clients keep getting server failures
	RepeatedOutages ProblemCode = "repeated_outages" // a server has been down several times within an hour
)

// Problems that announce an expiry, or explain one. A node can also have CertificateEnding.
const (
	CAExpiring   ProblemCode = "ca_expiring"   // the cluster's CA, as a node or a front end has it, expires within 100 days
	TokenExpired ProblemCode = "token_expired" // a program sends a token that the front end has not accepted within a day
)

// Problems of the cluster.
const (
	TwoServers  ProblemCode = "two_servers"  // it has two nodes, and stops without either
	TwoClusters ProblemCode = "two_clusters" // servers that were given up have returned, and sell under the same name
	CrashLoop   ProblemCode = "crash_loop"   // most nodes have seen a front end restart for minutes
)

// ProblemCodes returns the codes of nodes that this version knows.
func ProblemCodes() []ProblemCode {
	return []ProblemCode{
		Unreachable, Waiting, CatchingUp, NoProgress, NoLeader, NoVote, CutOff, CertificateExpired,
		HistoryMissing, SnapshotsFailing, LowDisk, LowMemory, Survivor, HistoryLost, RolledBack, SlowDisk, WrongClock,
		Stuck, BrokenState, WorkFailed, CertificateEnding, CAExpiring, Restarting, CannotRestart, DataDeleted,
	}
}

// Problem is something that is wrong with a server, or with the cluster.
type Problem struct {
	Code ProblemCode `json:"code"`
	// Detail is for people. /readyz shows that of a node to anybody, so it names no address and no path above
	// the data folder.
	Detail string `json:"detail"`
}

// Problemf returns a problem with a formatted detail.
func Problemf(code ProblemCode, format string, arguments ...any) Problem {
	return Problem{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}

// Problems is a list of problems that never changes. It is no slice, so that it and NodeView can be
// compared with ==. The zero value is the empty list. In JSON it is an array.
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
	})
}

// All returns the problems in their order, nil if there are none.
func (p Problems) All() (all []Problem) {
	if p.encoded != "" {
		problemsFields(NewReader([]byte(p.encoded)), &all)
	}
	return all
}

// Has reports whether one of the problems has a code.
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

// Health is what a node knows about itself beyond its NodeStatus.
type Health struct {
	Problems []Problem // those that do not follow from the nodes' statuses
	Silent   []NodeID  // peers that have not answered it for some seconds
}

// HealthReporter is a Replica that reports its health.
type HealthReporter interface {
	// Health returns the node's report. A node of an older version answers BadRequest.
	Health(ctx context.Context) (Health, error)
}
