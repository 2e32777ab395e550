package frontend

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// Cities implements Cluster.
func (c *Core) Cities(ctx context.Context) (dems.Cities, bool) {
	return c.reader.Cities(ctx)
}

// Do implements Cluster.
func (c *Core) Do(ctx context.Context, command dems.Command) (Reply, error) {
	return c.guard.Do(ctx, command)
}

// Read implements Cluster.
func (c *Core) Read(ctx context.Context, command dems.Command) (Reply, error) {
	return asReply(c.reader.ReadPage(ctx, &command, dems.EventKey{}, 0))
}

// Peek is like Read, but for the front end's own lookups, such as the details that explain why a command was rejected.
// The read appears neither in the Raft log nor in the city logs, and it fails if it would be expensive for the nodes.
// If an event changes constantly, Peek may return its state of a moment ago.
func (c *Core) Peek(ctx context.Context, command dems.Command) (dems.Result, error) {
	return c.reader.Peek(ctx, command)
}

// ReadSchedule is like Read for one page of a getBookingSchedule command. It returns up to limit events that follow the
// cursor after. If there are more, the reply's Result.Event is the last event of this page, and its Cursor method
// returns the cursor for the next page. While most nodes are older than 0.4.0, it fails with UpgradeRequired.
func (c *Core) ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (Reply, error) {
	return asReply(c.reader.ReadPage(ctx, &command, after, limit))
}

func asReply(shared *members.Reply, err error) (Reply, error) {
	if err != nil {
		return Reply{}, err
	}
	return Reply(*shared), nil
}

// Browse implements Cluster.
func (c *Core) Browse(ctx context.Context, browse dems.Browse) (Reply, error) {
	reply, err := c.reader.Browse(ctx, browse)
	return Reply(reply), err
}

// Registry implements Cluster.
func (c *Core) Registry(ctx context.Context) (cluster.Registry, error) {
	return c.reader.Registry(ctx)
}

// Status implements Cluster.
func (c *Core) Status(ctx context.Context) cluster.Status {
	status, _ := c.checker.Status(ctx)
	if c.checker.Notes != nil {
		status.Notes = c.checker.Notes()
	}
	return status
}

// Observe adds the problems that observer returns to the status. It replaces any earlier observer. The REST layer uses
// it to report the errors that clients receive. observer is called concurrently, and is told whether the front end can
// write.
func (c *Core) Observe(observer func(canWrite bool) []cluster.Problem) {
	c.checker.Observer.Store(&observer)
}

// Votes implements Cluster.
func (c *Core) Votes(ctx context.Context, show func(Votes) error) error {
	return c.sampler.run(ctx, show)
}

// Transfer implements Cluster.
func (c *Core) Transfer(ctx context.Context, to cluster.NodeID) error {
	return c.operator.Transfer(ctx, to)
}

// CityLog implements Cluster.
func (c *Core) CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error) {
	return c.follower.CityLog(ctx, city, first)
}

// Incidents implements Cluster.
func (c *Core) Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error) {
	return c.reader.Incidents(ctx, from)
}

// Replace implements Cluster.
func (c *Core) Replace(ctx context.Context, id cluster.NodeID) error {
	return c.operator.Replace(ctx, id)
}

// Revocations implements Cluster.
func (c *Core) Revocations(ctx context.Context) ([]cluster.Revocation, error) {
	return c.reader.Revocations(ctx)
}

// Revoke implements Cluster.
func (c *Core) Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error) {
	if err := c.reader.RequireLevel(ctx, revocation.Needs()); err != nil {
		return 0, err
	}
	return c.operator.Revoke(ctx, revocation)
}

// Inject implements Cluster.
func (c *Core) Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error {
	return c.operator.Inject(ctx, id, fault)
}

// EndFaults implements Cluster.
func (c *Core) EndFaults(ctx context.Context) error {
	return c.operator.EndFaults(ctx)
}

// Checks implements Cluster.
func (c *Core) Checks(ctx context.Context) []Check {
	var checks []Check
	for _, check := range c.checker.Checks(ctx) {
		checks = append(checks, Check(check))
	}
	return checks
}
