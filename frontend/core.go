package frontend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems/cluster"
	"dems/frontend/internal/admin"
	"dems/frontend/internal/backups"
	"dems/frontend/internal/feed"
	"dems/frontend/internal/health"
	"dems/frontend/internal/hedge"
	"dems/frontend/internal/judge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/metrics"
	"dems/frontend/internal/reads"
	"dems/frontend/internal/work"
	"dems/frontend/internal/writes"
	"dems/internal/program/condition"
)

// outageGrace is how long the front end may be unable to write before it logs an error. It is longer than a normal
// start or election takes.
const outageGrace = 5 * time.Second

// Config configures a Core.
type Config struct {
	// ID identifies the front end in the registry. Required; see cluster.ValidName.
	ID string
	// Address is the URL at which clients reach the front end. It is published in the registry.
	Address string
	// Version is the version of the binary. It is published in the registry, and compared with those of the nodes.
	Version string
	// Nodes are the addresses of the cluster's nodes, as HOST:PORT. Required. List all of them, because the front end
	// serves no request until a majority has reported the cluster's configuration. It follows later membership changes
	// automatically.
	Nodes []string
	// Dial returns a client for the node at address. It must not block. Required. Core closes the client when it is no
	// longer needed.
	Dial func(address string) NodeClient
	// Revoked receives the revocations, in the form that access.Verifier.SetRevocations takes. NewCore calls it with
	// nil. Run calls it with the revocations that a majority reports, and again whenever they change. Optional.
	Revoked func(map[string]time.Time)
	// Bulletin returns what the other front ends should know about this one and its server, such as its problems. Front
	// ends exchange these bulletins through the nodes, so that each can show the status of all. It is called
	// concurrently. If it is nil, the status shows nothing about other front ends, and about this one only whether it
	// can write.
	Bulletin func() cluster.Bulletin
	// Notes returns the Notes of this front end's cluster status. It may be nil.
	Notes func() []string
	// BackupStamp is the path of the stamp of the server's backup jobs; see package backupjob. If the files beside it prove
	// that the cluster was rolled back, sales stop. Optional.
	BackupStamp string
	// Logger is required.
	Logger *slog.Logger
	// Metrics registers the metrics. Default: there are none.
	Metrics prometheus.Registerer
}

// validate returns an error for the first field that cannot be used.
func (c *Config) validate() error {
	switch {
	case !cluster.ValidName(c.ID):
		return fmt.Errorf("front end ID %q: use 1 to 32 characters from a-z, 0-9 and hyphen, beginning with a letter", c.ID)
	case len(c.Nodes) == 0:
		return errors.New("no nodes: list every node of the cluster as HOST:PORT")
	case len(c.Address) > cluster.MaxNameBytes || len(c.Version) > cluster.MaxNameBytes:
		return fmt.Errorf("address %q, version %q: at most %d bytes each", c.Address, c.Version, cluster.MaxNameBytes)
	case c.Dial == nil || c.Logger == nil:
		return errors.New("the fields Dial and Logger are required")
	}
	for i, address := range c.Nodes {
		switch {
		case address == "" || len(address) > cluster.MaxNameBytes:
			return fmt.Errorf("node %q: use HOST:PORT of at most %d bytes", address, cluster.MaxNameBytes)
		case slices.Contains(c.Nodes[:i], address):
			return fmt.Errorf("node %s is listed twice", address)
		}
	}
	return nil
}

// Core connects the REST layer to the nodes. It only assembles the components of a front end, starts and stops them,
// and exposes their methods, which calls.go documents. No component refers back to Core.
type Core struct {
	calls

	workers  *work.Group
	metrics  *metrics.Set
	members  *members.Tracker
	level    *members.LevelGate
	judge    *judge.Judge
	proposer *writes.Proposer
	reader   *reads.Reader
	follower *feed.Follower
	checker  *health.Checker

	sampler     *sampler
	rollbacks   *rollbackWatch
	proof       *backups.Proof
	revocations *revocationWatch

	acknowledged *members.Acknowledged
}

// NewCore returns the core of a front end. It sends no request to the nodes until Run is called.
func NewCore(config Config) (*Core, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}

	c := assemble(config)
	if config.Metrics != nil {
		config.Metrics.MustRegister(c.checker.Metrics())
	}
	if config.Revoked != nil {
		config.Revoked(nil)
	}
	return c, nil
}

// assemble creates the components and connects them to each other.
func assemble(config Config) *Core {
	group := work.NewGroup()
	counts := metrics.New(config.Metrics)
	logger := config.Logger
	acknowledged := new(members.Acknowledged)

	// The tracker and the judge need each other. The tracker calls lapsed if a convicted node agrees with the majority
	// again before it is replaced. Counting one right result then clears that node's strikes. The tracker cannot call
	// lapsed before Run, so strikes is set in time.
	var strikes *judge.Judge
	lapsed := func(id cluster.NodeID, incarnation uint64) { strikes.CountRight(id, incarnation) }
	tracker := members.NewTracker(config.Nodes, config.Dial, lapsed, counts, logger)
	strikes = judge.New(tracker, group, counts, logger)

	self := cluster.Registration{ID: config.ID, Address: config.Address, Version: config.Version}
	writer := writes.NewProposer(self, tracker, strikes, acknowledged, group, counts, logger)
	level := &members.LevelGate{Members: tracker, Version: config.Version, Workers: group, Logger: logger}
	asker := reads.NewReader(tracker, level, strikes, writer, acknowledged, group, counts, logger)
	level.Registry = asker.Registry
	follower := feed.NewFollower(tracker, level, strikes, acknowledged, group, logger)
	revocations := &revocationWatch{members: tracker, read: asker.Revocations, revoked: config.Revoked}

	log := &backups.LogReader{
		Members: tracker, WrongRead: strikes.WrongRead, LatestIndex: asker.LatestIndex, Workers: group,
		Sources:   &hedge.Sources{Workers: group, Judge: strikes, Kind: cluster.EntriesRead},
		Lingering: make(chan struct{}, backups.MaxLingering),
	}
	proof := &backups.Proof{Stamp: config.BackupStamp, Log: log, Logger: logger}
	writer.Rollback = proof

	checker := &health.Checker{
		Members: tracker, Writes: writer, Outdated: level.Outdated, StrikesOf: strikes.StrikesOf, Cities: asker.FirstCities,
		ReadProblems: strikes.ReadProblems, KnowsRevocations: revocations.isInformed, Workers: group, Logger: logger,
		FrontEnd: config.ID, Bulletin: config.Bulletin, Notes: config.Notes, RevokedBefore: revocations.lastKnown,
		CannotWrite: condition.Condition{Grace: outageGrace}, Rollback: proof,
	}

	votes := &sampler{watch: writer.Watch(), members: tracker, workers: group}
	served := calls{
		writeCalls: &guard{members: tracker, level: level, reads: asker, writes: writer},
		readCalls:  asker, feedCalls: follower, healthCalls: checker, votesCall: votes,
		backupCalls: &backups.Saver{
			Members: tracker, LatestIndex: asker.LatestIndex, StrikesOf: strikes.StrikesOf,
			Workers: group, Logger: logger,
		},
		logCall: log,
		operatorCalls: &admin.Operator{
			FrontEnd: config.ID, Version: config.Version, Members: tracker, Targets: writer.Targets(),
			Revocations: asker.Revocations, Level: level, Rollback: proof, Workers: group, Logger: logger,
		},
	}

	return &Core{
		calls: served, workers: group, metrics: counts, members: tracker, judge: strikes, proposer: writer, reader: asker,
		level: level, follower: follower, checker: checker, sampler: votes, revocations: revocations, acknowledged: acknowledged,
		proof: proof,
		rollbacks: &rollbackWatch{
			members: tracker, acknowledged: acknowledged, cities: asker.FirstCities, log: writer,
			follower: follower, alarm: checker, logger: logger,
		},
	}
}

// Run serves requests until ctx is done. It then completes or fails the requests that are still waiting, and returns
// when all its goroutines have exited.
func (c *Core) Run(ctx context.Context) {
	c.workers.Open()
	c.members.Start()
	c.workers.Start(c.level.Run)
	c.workers.Start(c.proposer.Run)
	c.workers.Start(c.follower.Run)
	c.workers.Start(c.judge.WatchPrograms)
	c.workers.Start(c.rollbacks.run)
	c.workers.Start(c.proof.Run)
	c.workers.Start(c.reader.LearnCities)
	if c.revocations.revoked != nil {
		c.workers.Start(c.revocations.run)
	}
	if c.checker.Bulletin != nil {
		c.workers.Start(c.checker.ExchangeBulletins)
	}
	<-ctx.Done()
	c.workers.Stop()
	c.members.Stop() // last, because it closes the connections that the workers use
}
