package accountlimits

import (
	"context"
	"errors"

	"dems"
	"dems/frontend/internal/cost"
)

const paidAdvice = "This is a paid event, and guests who sign in by email cannot hold its seats or join its waiting list. " +
	"Buy a ticket from the organiser."

// checkNotPaid returns an error if command would hold seats of a paid event. A waiting list counts, because its offers are
// holds.
func (c *Cluster) checkNotPaid(ctx context.Context, command *dems.Command) error {
	switch {
	case command.Op == dems.HoldSeat, command.Op == dems.JoinWaitlist:
		return c.checkEvent(ctx, command.Event, nil)
	case command.Op == dems.PutOrder && command.Seconds != 0:
		for at, item := range command.OrderItems() {
			if err := c.checkEvent(ctx, item.Event, &at); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkEvent returns an error for item unless event is known to be free.
func (c *Cluster) checkEvent(ctx context.Context, event dems.EventKey, item *int) error {
	read := dems.Command{Op: dems.GetEvent, By: dems.UserID{City: event.ID.City, Role: dems.Manager}, Event: event}
	result, err := c.config.Nodes.Peek(ctx, read)
	if errors.Is(err, cost.ErrLong) {
		result, err = c.config.Nodes.ReadUnlogged(ctx, read)
	}

	switch details := result.Event.Details; {
	case err != nil: // its own code could make the client think that the outcome of the hold is unknown
		return dems.Errorf(dems.Unavailable, "The event could not be read, so nothing was held. Retry later.")
	case result.Code != dems.OK: // a missing event could be added, as a paid one, before the hold reaches the nodes
		return &dems.Error{Code: result.Code, Item: item}
	case details != nil && details.Paid:
		return &dems.Error{Code: dems.ForbiddenRole, Detail: paidAdvice, Item: item}
	}
	return nil
}
