package accountlimits

import (
	"context"

	"dems"
	"dems/frontend/internal/removal"
)

// execution sends a write to the nodes. It returns either a result or an error.
type execution func(ctx context.Context) (*dems.Result, error)

// write calls execute, unless a limit forbids who to send command.
func (c *Cluster) write(ctx context.Context, who caller, command *dems.Command, send execution) error {
	execute := func(ctx context.Context) (*dems.Result, error) {
		result, err := send(ctx)
		mayHaveTakenEffect := isUnknown(err) || err == nil && hasTakenEffect(result)
		if command.Op == dems.CancelTicket && mayHaveTakenEffect && c.limits.cancellationKeys.add(who, command) {
			c.countPartialCancellation(who)
		}
		return result, err
	}

	if pause := c.limits.writes.of(who).Take(weightOf(command)); pause > 0 {
		if c.removesSomething(ctx, command) && c.limits.removals.of(who).Take(1) == 0 {
			return c.remove(ctx, who, execute)
		}
		c.config.Omitted(who.account)
		return errTooManyWrites(pause)
	}

	if c.config.NoPaidHolds {
		if err := c.checkNotPaid(ctx, command); err != nil {
			return err
		}
	}
	if isHold := command.Seconds != 0; CanBook(command.Op) && !isHold && !c.config.NoLimits {
		return c.book(ctx, who, command, execute)
	}
	_, err := execute(ctx)
	return err
}

// removesSomething reports whether command would cancel, release or erase something that exists.
func (c *Cluster) removesSomething(ctx context.Context, command *dems.Command) bool {
	switch {
	case command.Op == dems.EraseContact: // an account has a contact
		return true
	case command.Op == dems.CancelTicket:
		result, err := c.config.Nodes.ReadUnlogged(ctx, dems.Command{Op: dems.GetTicket, By: command.By, Party: command.Party})
		return err == nil && result.Code == dems.OK
	case command.Op.Describe().Effect != dems.Removes:
		return false
	}
	result, err := c.config.Nodes.ReadUnlogged(ctx, command.Lookup())
	return err == nil && removal.IsFound(command, &result)
}

// remove executes a removal beyond the rate of writes, so that a guest can always cancel.
func (c *Cluster) remove(ctx context.Context, who caller, execute execution) error {
	result, err := execute(ctx)
	if err == nil && hasTakenEffect(result) {
		c.limits.removals.of(who).Refund(1)
		// Otherwise, cancelling large orders ticket by ticket would multiply the rate.
		c.limits.writes.of(who).Charge(1)
	}
	return err
}

func hasTakenEffect(result *dems.Result) bool { return result.Code == dems.OK && !result.Replayed }

// isUnknown reports whether a write that has failed with err may have been applied.
func isUnknown(err error) bool {
	switch dems.CodeOf(err) {
	case dems.OK, dems.Unavailable, dems.RateLimited, dems.UpgradeRequired:
		return false
	}
	return true
}
