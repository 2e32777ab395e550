package frontend

import (
	"context"
	"math"

	"dems"
)

// impossibleTicket is a ticket number that no cluster reaches.
const impossibleTicket = math.MaxUint64

// cancelForHolder executes a cancellation that names the ticket's holder, at a feature level where the nodes cannot
// check that. It reads the ticket first. That is safe because a ticket number never passes to another customer.
func (g *guard) cancelForHolder(ctx context.Context, command dems.Command) (Reply, error) {
	holder := command.Customer
	command.Customer = dems.UserID{}

	reply, err := g.reads.Read(ctx, dems.Command{Op: dems.GetTicket, By: command.By, Time: command.Time, Ticket: command.Ticket})
	switch code := reply.Result.Code; {
	case err != nil:
		return Reply{}, err

	case reply.Result.HasTicketOfOther(holder):
		reply.Result = dems.Result{Code: dems.UnknownTicket}
		return reply, nil

	case code == dems.UnknownTicket && command.Key != "":
		// This may be the retry of a cancellation that has succeeded. But the number may also be unused so far, and go to
		// another customer before the command is executed. So the command is sent only if the nodes know its key, in which
		// case they never execute it. They show that by rejecting the key for another ticket.
		probe := command
		probe.Ticket = impossibleTicket
		reply, err = g.Do(ctx, probe)
		if err != nil || reply.Result.Code != dems.IdempotencyKeyReused {
			return reply, err
		}

	case code != dems.OK:
		return reply, nil
	}

	reply, err = g.Do(ctx, command)
	if reply.Result.HasTicketOfOther(holder) { // the key has cancelled this ticket for another customer
		reply.Result = dems.Result{Code: dems.IdempotencyKeyReused, Sequence: reply.Sequence}
	}
	return reply, err
}
