// Package replica gives every cluster.Replica the same methods. A released interface never grows, so each later
// ability of a node has an interface of its own, which a replica may lack.
//
// The package owns the list of those abilities, and the answer of a replica that lacks one. It never finds out what
// a node at the other end of a connection can do: one of an older version answers BadRequest itself. It starts no
// goroutine.
package replica

import (
	"context"
	"errors"
	"io"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/stored/logfile"
)

// Server is all that a node of this version answers.
type Server interface {
	cluster.Replica
	cluster.Changer
	cluster.FeedSource
	cluster.HealthReporter
	cluster.SegmentServer
	cluster.StateSaver
	lineage.Peer
	ReadChecker
	LeaderJudge
	ResultsAwaiter
	Auditor
	Witness
	Board
	Atlas
	logfile.Source
}

// MaxAhead is how far an entry may be ahead of the nodes' clocks. The leader rejects one that is further ahead.
const MaxAhead = 5 * time.Minute

// MaxBulletinProblems is how many problems the encoding of a bulletin holds.
const MaxBulletinProblems = 8

// CertificateRejection is the error of a call to a node that does not accept the caller's certificate.
type CertificateRejection struct {
	Reason string // as the node has given it
	Err    error
}

func (e *CertificateRejection) Error() string { return e.Err.Error() }
func (e *CertificateRejection) Unwrap() error { return e.Err }

// Board is a replica by which front ends learn of each other's problems.
type Board interface {
	// Post keeps the bulletin of the front end that calls, and returns the latest of each other one.
	Post(ctx context.Context, own cluster.Bulletin) ([]cluster.Bulletin, error)
}

// Atlas is a replica that tells the leader what its tz database says.
type Atlas interface {
	// Offsets returns those of each zone, in the same order. A zone that the database lacks has no periods.
	Offsets(ctx context.Context, zones []string) ([]cluster.ZoneOffsets, error)
}

// Witness is a replica that tells its peers about commands that fail.
type Witness interface {
	Testify(ctx context.Context) (cluster.Testimony, error)
}

// ResultsAwaiter is a replica that can be asked for the results of a batch before it has applied the batch.
type ResultsAwaiter interface {
	// AwaitResults returns this node's results of a batch as soon as it has them. Only recent batches are found.
	AwaitResults(ctx context.Context, session, batch uint64) (cluster.BatchReply, error)
}

// Full is a replica with every ability: the calls that a node answers, and the care of the connection to it.
type Full interface {
	Server
	expecter
	redialer
	roundTripper
	io.Closer
}

type expecter interface {
	// Expect has the node refuse all later calls unless it belongs to a cluster.
	Expect(id cluster.ID)
}

type redialer interface {
	// Redial drops the connection, so that the next call makes a new one.
	Redial()
}

type roundTripper interface {
	// RoundTrip returns the time in which the node last acknowledged a packet, if that is known.
	RoundTrip() (roundTrip time.Duration, isKnown bool)
}

// Complete returns a replica with every ability. A call that r lacks answers BadRequest, for which Lacks reports
// true; Expect, Redial and Close do nothing if r lacks them, and the round trip is unknown. Call it once, where a
// replica enters. Nil stays nil.
func Complete(r cluster.Replica) Full {
	if full, isFull := r.(Full); isFull || r == nil {
		return full
	}
	return &completed{
		Replica:        r,
		Changer:        ability[cluster.Changer](r),
		FeedSource:     ability[cluster.FeedSource](r),
		HealthReporter: ability[cluster.HealthReporter](r),
		SegmentServer:  ability[cluster.SegmentServer](r),
		StateSaver:     ability[cluster.StateSaver](r),
		Peer:           ability[lineage.Peer](r),
		ReadChecker:    ability[ReadChecker](r),
		LeaderJudge:    ability[LeaderJudge](r),
		ResultsAwaiter: ability[ResultsAwaiter](r),
		Auditor:        ability[Auditor](r),
		Witness:        ability[Witness](r),
		Board:          ability[Board](r),
		Atlas:          ability[Atlas](r),
		Source:         ability[logfile.Source](r),
		expecter:       ability[expecter](r),
		redialer:       ability[redialer](r),
		roundTripper:   ability[roundTripper](r),
		Closer:         ability[io.Closer](r),
	}
}

// Lacks reports whether a call failed because the replica that was completed has no such method.
func Lacks(err error) bool {
	_, lacks := errors.AsType[lackError](err)
	return lacks
}

type completed struct {
	cluster.Replica
	cluster.Changer
	cluster.FeedSource
	cluster.HealthReporter
	cluster.SegmentServer
	cluster.StateSaver
	lineage.Peer
	ReadChecker
	LeaderJudge
	ResultsAwaiter
	Auditor
	Witness
	Board
	Atlas
	logfile.Source
	expecter
	redialer
	roundTripper
	io.Closer
}

// ability returns r if it is an A, and otherwise what stands in for it.
func ability[A any](r cluster.Replica) A {
	if own, has := r.(A); has {
		return own
	}
	return any(unable{}).(A)
}

type lackError string

func (e lackError) Error() string { return "this node " + string(e) }

func lack(what string) error { return cluster.NewReplicaError(cluster.BadRequest, lackError(what)) }

// unable stands in for every ability that a replica lacks.
type unable struct{}

func (unable) Change(context.Context, cluster.Change) (cluster.Changed, error) {
	return cluster.Changed{}, lack("does not change the cluster")
}

func (unable) HistorySince(context.Context, cluster.HistoryRequest) (cluster.HistoryReply, error) {
	return cluster.HistoryReply{}, lack("gives no changes")
}

func (unable) Export(context.Context, cluster.ExportRequest, func(cluster.ExportProgress) error) error {
	return lack("gives no changes")
}

func (unable) ExportPart(context.Context, uint64, uint64) ([]byte, error) {
	return nil, lack("gives no changes")
}

func (unable) Health(context.Context) (cluster.Health, error) {
	return cluster.Health{}, lack("does not report its health")
}

func (unable) Segment(context.Context, uint64) ([]byte, error) {
	return nil, lack("serves no segments")
}

func (unable) BackupState(context.Context, uint64, func(cluster.BackupPart) error) error {
	return lack("gives no backup without history")
}

func (unable) Lineage(context.Context) (lineage.Report, error) {
	return lineage.Report{}, lack("does not compare histories")
}

func (unable) Resign(context.Context, uint64) error { return lack("does not compare histories") }

func (unable) AwaitResults(context.Context, uint64, uint64) (cluster.BatchReply, error) {
	return cluster.BatchReply{}, lack("does not wait for results")
}

func (unable) Testify(context.Context) (cluster.Testimony, error) {
	return cluster.Testimony{}, lack("refuses no commands")
}

func (unable) Post(context.Context, cluster.Bulletin) ([]cluster.Bulletin, error) {
	return nil, lack("keeps no bulletins")
}

func (unable) Offsets(context.Context, []string) ([]cluster.ZoneOffsets, error) {
	return nil, lack("knows no time zones")
}

// ErrNoEntries is the error of a node that is too old for logfile.Source. Lacks reports true for it.
var ErrNoEntries = lack("does not provide its log")

func (unable) Entries(context.Context, logfile.Request) (logfile.Reply, error) {
	return logfile.Reply{}, ErrNoEntries
}

func (unable) RoundTrip() (time.Duration, bool) { return 0, false }

func (unable) Expect(cluster.ID) {}
func (unable) Redial()           {}
func (unable) Close() error      { return nil }
