package frontend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/wait"
)

// Config configures a Core.
type Config struct {
	// ID names the front end in the registry. Required; see cluster.ValidName.
	ID string
	// Address is the URL for clients in the registry.
	Address string
	// Version is the program's version in the registry.
	Version string
	// Nodes are the addresses of the cluster's nodes, HOST:PORT. Required. Name all of them: the
	// front end answers nothing until a majority has reported the cluster's configuration. It follows
	// later changes by itself.
	Nodes []string
	// Dial returns the node at an address. It must not block. Required. The core closes replicas
	// that are io.Closers when it stops.
	Dial func(address string) cluster.Replica
	// Revoked gets the revocations for access.Verifier.SetRevocations: nil at once, then those that
	// a majority has, whenever they change. Default: none.
	Revoked func(map[string]time.Time)
	// Logger is required.
	Logger *slog.Logger
	// Metrics registers the metrics. Default: there are none.
	Metrics prometheus.Registerer
}

// validate returns an error for the first field that cannot be used.
func (c *Config) validate() error {
	switch {
	case !cluster.ValidName(c.ID):
		return fmt.Errorf("front end ID %q: use 1 to 32 of a-z, 0-9 and hyphen, beginning with a letter", c.ID)
	case len(c.Nodes) == 0:
		return errors.New("no nodes: name every node of the cluster as HOST:PORT")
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
			return fmt.Errorf("node %s is named twice", address)
		}
	}
	return nil
}

// common has the fields that all parts of a Core use.
type common struct {
	config  Config
	logger  *slog.Logger
	metrics *coreMetrics
	members *members
	workers *workers
	watch   *watch
}

// Core connects the REST layer to the nodes. It implements Cluster, and has many methods because
// Cluster does.
type Core struct {
	*common
	judge    *judge
	proposer *proposer
	reader   *reader
	follower *follower
	writes   writeOutcomes

	lastBackup atomic.Pointer[node]        // the node that gave the last backup, or a part of it
	cities     atomic.Pointer[dems.Cities] // nil: not known yet
	knowsVoid  atomic.Bool                 // a majority has said what is void
}

var _ Cluster = (*Core)(nil)

// NewCore returns the core of a front end. It asks the nodes nothing before Run.
func NewCore(config Config) (*Core, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	common := &common{
		config: config, logger: config.Logger, metrics: newCoreMetrics(config.Metrics), workers: newWorkers(),
		watch: &watch{watchers: map[chan *batch]bool{}},
	}
	c := &Core{common: common, judge: newJudge(common)}
	c.members = newMembers(&config, c.metrics, c.judge)
	c.proposer = newProposer(common, c.judge)
	c.reader = newReader(common, c.proposer)
	c.follower = newFollower(common, &c.proposer.acknowledged, newSegmentCache(common))
	if config.Metrics != nil {
		config.Metrics.MustRegister(healthMetrics{c})
	}
	if config.Revoked != nil {
		config.Revoked(nil)
	}
	return c, nil
}

// Run serves until ctx ends. Then it answers all requests and returns when all its goroutines have
// ended.
func (c *Core) Run(ctx context.Context) {
	c.workers.open()
	c.members.start()
	c.workers.start(c.proposer.run)
	c.workers.start(c.follower.run)
	c.workers.start(c.watchRollback)
	c.workers.start(func(ctx context.Context) { c.Cities(ctx) })
	if c.config.Revoked != nil {
		c.workers.start(c.watchRevocations)
	}
	<-ctx.Done()
	c.workers.stop()
	c.members.stop() // last, because it closes the connections that the workers use
}

// Cities implements Cluster. The registry is read only once: cities change with the topology.
func (c *Core) Cities(ctx context.Context) (dems.Cities, bool) {
	if cities := c.cities.Load(); cities != nil {
		if newest := c.members.view().cities; newest != nil {
			return newest, true
		}
		return *cities, true
	}
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()
	for ctx.Err() == nil {
		if registry, err := c.Registry(ctx); err == nil && len(registry.Nodes) > 0 {
			c.cities.Store(&registry.Cities)
			return registry.Cities, true
		}
		wait.For(ctx, 5*retryPause)
	}
	return nil, false
}

// Do implements Cluster. While a majority of the nodes has nearly no disk or memory left, nothing
// is added to the state, so everything else can go on. Every ordered command makes the city logs
// longer, refused ones too. So when the disk for them runs short as well, only commands that remove
// something are ordered.
func (c *Core) Do(ctx context.Context, command dems.Command) (Reply, error) {
	if err := c.admit(ctx, &command); err != nil {
		return Reply{}, err
	}

	short := c.members.view().short
	if short != "" && c.adds(ctx, command) || short == cluster.LogDisk && !c.removes(ctx, command) {
		return Reply{}, dems.Errorf(dems.Unavailable,
			"The nodes have nearly no %s left, so nothing can be added; ask an operator, or remove something.", short)
	}
	return c.write(ctx, command, false)
}

// adds reports whether a command can make the state grow. An effect that is not known counts as growth.
func (c *Core) adds(ctx context.Context, command dems.Command) bool {
	switch command.Op.Describe().Effect {
	case dems.Reads, dems.Changes, dems.Removes:
		return false
	case dems.AddsOrChanges:
		// A user who may not look may not add either, and gets that refusal from the nodes.
		reply, err := c.Read(ctx, command.Lookup())
		return err != nil || reply.Result.Code != dems.OK && reply.Result.Code != dems.ForbiddenRole
	}
	return true
}

// removes reports whether a command takes something out of the state.
func (c *Core) removes(ctx context.Context, command dems.Command) bool {
	if command.Op.Describe().Effect != dems.Removes {
		return false
	}

	reply, err := c.Read(ctx, command.Lookup())
	if err != nil {
		return false
	}

	result := &reply.Result
	switch command.Op {
	case dems.ReleaseHold:
		return slices.ContainsFunc(result.Holds, func(h dems.Hold) bool { return h.Event == command.Event })
	case dems.LeaveWaitlist:
		return slices.ContainsFunc(result.Waits, func(w dems.Wait) bool { return w.Event == command.Event })
	}

	found := result.Code == dems.OK || result.Code == dems.AmbiguousEventType
	return found && (command.Bookings != dems.Refuse || result.Event.Booked+result.Event.Held == 0)
}

// Read implements Cluster. If the data changes so fast that no majority answers for the same
// version, the read is ordered through the log like a write. A list is too long for the log.
func (c *Core) Read(ctx context.Context, command dems.Command) (Reply, error) {
	if err := c.admit(ctx, &command); err != nil {
		return Reply{}, err
	}

	query := cluster.Query{Kind: cluster.OperationQuery, Log: true, Command: command}
	encoded, reply, err := c.reader.read(ctx, query)
	switch {
	case errors.Is(err, errUndecided) && query.IsList():
		query.Kind, query.Log = cluster.ListQuery, false // the nodes have recorded it
		return c.readSettled(ctx, query)
	case errors.Is(err, errUndecided):
		c.metrics.ordered.Inc()
		return c.readInOrder(ctx, command)
	case err != nil:
		return Reply{}, err
	}
	if reply.Result, err = decodeResult(encoded); err != nil {
		return Reply{}, &dems.Error{Code: dems.Internal}
	}
	return reply, nil
}

// readSettled does a read that nodes answer for an index that they have in common, so that a
// majority agrees although the data changes.
func (c *Core) readSettled(ctx context.Context, query cluster.Query) (Reply, error) {
	result, reply, err := readAgain(ctx, c, query, decodeResult)
	reply.Result = result
	return reply, err
}

func decodeResult(data []byte) (dems.Result, error) {
	results, err := cluster.DecodeResults(data)
	if err != nil || len(results) != 1 {
		return dems.Result{}, fmt.Errorf("%d results: %w", len(results), cmp.Or(err, cluster.ErrMalformed))
	}
	return results[0], nil
}

// readInOrder has a read ordered through the log like a write.
func (c *Core) readInOrder(ctx context.Context, command dems.Command) (Reply, error) {
	reply, err := c.proposer.submit(ctx, command, false)
	if dems.CodeOf(err) == dems.Indeterminate { // a read changes nothing, so its outcome does not matter
		err = c.members.unavailable()
	}
	return reply, err
}

// Browse implements Cluster. Nodes answer with events of a moment ago, so they agree although the
// data changes.
func (c *Core) Browse(ctx context.Context, browse dems.Browse) (Reply, error) {
	if browse.Query != "" {
		if err := c.require(ctx, feature.BoxOffice); err != nil {
			return Reply{}, err
		}
	}

	reply, err := c.readSettled(ctx, cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	reply.Sequence = reply.Result.Sequence
	return reply, err
}

// Registry implements Cluster.
func (c *Core) Registry(ctx context.Context) (cluster.Registry, error) {
	registry, _, err := readAgain(ctx, c, cluster.Query{Kind: cluster.RegistryQuery}, cluster.DecodeRegistry)
	return registry, err
}

// Incidents implements Cluster.
func (c *Core) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	query := cluster.Query{Kind: cluster.IncidentsQuery, From: from}
	incidents, _, err := readAgain(ctx, c, query, cluster.DecodeIncidents)
	return incidents, err
}

// readAgain repeats a read until a majority agrees, which is soon if the data changes rarely.
func readAgain[T any](
	ctx context.Context, c *Core, query cluster.Query, decode func([]byte) (T, error),
) (value T, reply Reply, err error) {
	encoded, reply, err := c.reader.read(ctx, query)
	for errors.Is(err, errUndecided) {
		if !wait.For(ctx, 10*retryPause) {
			return value, reply, c.members.unavailable()
		}
		encoded, reply, err = c.reader.read(ctx, query)
	}
	if err != nil {
		return value, reply, err
	}
	if value, err = decode(encoded); err != nil {
		c.logger.Error("a majority gives an answer that cannot be decoded", "query", query.Kind, "error", err)
		return value, reply, &dems.Error{Code: dems.Internal}
	}
	return value, reply, nil
}
