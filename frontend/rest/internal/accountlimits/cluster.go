// Package accountlimits limits what accounts can ask of the nodes. Anybody with a mailbox can get an account, and every
// write, every logged read and every ticket costs disk space or an email.
//
// A Cluster stands between the routes and the nodes, so single requests and the lines of a batch meet the same limits.
// It passes on the requests of all other callers unchanged. It starts no goroutine.
package accountlimits

import (
	"context"
	"slices"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/internal/cost"
)

// Nodes executes commands. frontend.Core documents the methods.
type Nodes interface {
	DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error)
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
	Do(ctx context.Context, command dems.Command) (frontend.Reply, error)
	Read(ctx context.Context, command dems.Command) (frontend.Reply, error)
	ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (frontend.Reply, error)
	ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error)
	Peek(ctx context.Context, command dems.Command) (dems.Result, error)
}

// Config configures a Cluster.
type Config struct {
	Nodes Nodes
	// NoLimits lifts the limits on writes, bookings and logged reads.
	NoLimits bool
	// NoPaidHolds rejects holds and waiting-list entries for paid events.
	NoPaidHolds bool
	// Omitted is called with the account of each command that a limit keeps out of the nodes' logs. It must not block.
	Omitted func(account string)
}

// Cluster executes commands within the limits. It is safe for concurrent use.
type Cluster struct {
	config Config
	limits limits
}

// New returns a Cluster.
func New(config Config) *Cluster {
	c := &Cluster{config: config}
	if !config.NoLimits {
		c.limits = newLimits()
	}
	return c
}

// caller has the names under which the requests of an account are counted.
type caller struct{ account, mailbox string }

type callerKey struct{}

// WithCaller returns a context with which a Cluster applies its limits, if who is an account.
func WithCaller(ctx context.Context, who *access.Identity) context.Context {
	if who.Account == "" {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, caller{account: who.Subject(), mailbox: who.Mailbox})
}

func callerOf(ctx context.Context) (who caller, isAccount bool) {
	who, isAccount = ctx.Value(callerKey{}).(caller)
	return who, isAccount
}

// Do executes a write.
func (c *Cluster) Do(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	who, isAccount := callerOf(ctx)
	if !isAccount {
		return c.config.Nodes.Do(ctx, command)
	}

	var reply frontend.Reply
	err := c.write(ctx, who, &command, func(ctx context.Context) (_ *dems.Result, err error) {
		reply, err = c.config.Nodes.Do(ctx, command)
		return &reply.Result, err
	})
	return reply, err
}

// DoSome executes a prefix of commands, like frontend.Core.DoSome.
func (c *Cluster) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	who, isAccount := callerOf(ctx)
	switch {
	case !isAccount, c.config.NoLimits && !c.config.NoPaidHolds, len(commands) == 0:
		return c.config.Nodes.DoSome(ctx, commands)
	case !commands[0].Op.Mutates():
		return c.readSome(ctx, who, commands)
	}

	// Whether the next write is allowed depends on the result of this one.
	var replies frontend.Replies
	err := c.write(ctx, who, &commands[0], func(ctx context.Context) (_ *dems.Result, err error) {
		replies, err = c.config.Nodes.DoSome(ctx, commands[:1])
		if len(replies.Results) == 0 {
			return nil, err
		}
		return &replies.Results[0], nil
	})
	return replies, err
}

// Browse reads a page of events, which is never logged.
func (c *Cluster) Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error) {
	return c.config.Nodes.Browse(ctx, browse)
}

// Read executes a read.
func (c *Cluster) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	return c.config.Nodes.Read(c.countRead(ctx), command)
}

// ReadSchedule reads a page of a schedule.
func (c *Cluster) ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (frontend.Reply, error) {
	return c.config.Nodes.ReadSchedule(c.countRead(ctx), command, after, limit)
}

// readSome is DoSome for the reads at the beginning of commands.
func (c *Cluster) readSome(ctx context.Context, who caller, commands []dems.Command) (frontend.Replies, error) {
	if c.limits.loggedReads.of(who).Take(1) == 0 {
		return c.config.Nodes.DoSome(ctx, commands[:1])
	}

	if write := slices.IndexFunc(commands, func(command dems.Command) bool { return command.Op.Mutates() }); write > 0 {
		commands = commands[:write]
	}
	replies, err := c.config.Nodes.DoSome(cost.Unlogged(ctx), commands)
	for range replies.Results {
		c.config.Omitted(who.account)
	}
	return replies, err
}

// countRead returns the context for a read. Open pages poll, so a read beyond the limit is still answered. It only
// stays out of the city logs.
func (c *Cluster) countRead(ctx context.Context) context.Context {
	who, isAccount := callerOf(ctx)
	if !isAccount || c.limits.loggedReads.of(who).Take(1) == 0 {
		return ctx
	}
	c.config.Omitted(who.account)
	return cost.Unlogged(ctx)
}
