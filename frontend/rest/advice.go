package rest

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/lookups"
	"dems/internal/advice"
)

// adviser writes the detail of an error response, which tells the client what to do next. The text can depend on
// the cluster's state, and on whether a majority is responding.
type adviser struct {
	cluster   adviceSource
	catalogue *knownCatalogue
	lookups   lookups.Lookups
}

type adviceSource interface {
	standingSource
	peeker
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// adviceOnHolds replaces the short default advice (Code.Advice). It explains that holds count like bookings, and can be
// part of an order.
var adviceOnHolds = map[dems.Code]string{
	dems.MonthlyLimit: "The customer's bookings and holds outside their home city have reached the monthly limit, which GET " +
		"/v1/settings shows. Cancel or release one, or choose an event in another month.",
	dems.CapacityBelowBooked: "The capacity cannot be lower than the number of seats that are booked or held. Choose a higher capacity.",
	dems.HasBookings:         "The event has bookings or holds. To remove it anyway, use bookings=rebook or bookings=cancel.",
	dems.AlreadyHeld: "The customer already holds seats at this event. Book or release them. " +
		"If they are part of an order, confirm, update or cancel that order.",
	dems.NotHeld: "The customer has no hold for this event. The hold may have expired. " +
		"To release seats that are held in an order, cancel the order.",
	dems.TooManyHolds: "The customer already has a total of ten holds and held orders. Book or release one of them first.",
}

// adviceForParties replaces the default advice for requests that specify a number of seats or a category (see
// dems.Party). The default texts assume a single seat.
var adviceForParties = map[dems.Code]string{
	dems.EventFull:      advice.TooFewSeats,
	dems.AlreadyBooked:  "The customer has already booked this event. To add more seats, use an order.",
	dems.SeatsAvailable: "There are enough free seats. Book them instead of joining the waiting list.",
}

// plainAdvice returns the advice for command, which the nodes rejected with code. Unlike AdviceFor, it contacts no
// node.
func plainAdvice(command *dems.Command, code dems.Code) string {
	if advice, found := adviceForParties[code]; found && isForParty(command, code) {
		return advice
	}

	advice, found := adviceOnHolds[code]
	switch {
	case code == dems.CapacityBelowBooked && command.Patch.Changes(dems.ParamCategories):
		// Command.Advice has a more specific text for this case, which already mentions holds.
	case code == dems.HasBookings && command.OmitsPolicy():
		// Command.Advice says why the request must choose a policy.
	case code == dems.ForbiddenCity && (command.Op == dems.ListBookings || command.Op == dems.ListWaitlist):
		return "Managers can read guest lists and waiting lists only in their own city. Ask a manager in the event's city."
	case code == dems.RateLimited:
		return adviceAfterBugs
	case found:
		return advice
	}
	return command.Advice(code)
}

// adviceAfterBugs is the advice for RateLimited as a result from the nodes. They return that code only while they
// reject a kind of command that has repeatedly triggered a bug.
const adviceAfterBugs = "Requests like this one keep triggering a bug, so they are being rejected for a minute or more. " +
	"Nothing was changed. Tell the cluster's operator."

// isForParty reports whether adviceForParties suits the rejection of command with code. In general, it does if command
// specifies a number of seats or a category.
func isForParty(command *dems.Command, code dems.Code) bool {
	if command.Op == dems.PutOrder {
		return code == dems.EventFull // here, AlreadyBooked means that the order itself is already booked
	}
	if command.Op == dems.JoinWaitlist && code == dems.AlreadyBooked {
		return false // that text suggests an order, but the event has no free seats
	}
	return command.Seats != 0 || command.Category != ""
}

// DetailOf returns the detail for an error of the front end itself. Every Unavailable error gets its likely cause:
// the upgrade step while the cluster is below the floor, and otherwise a hint about --nodes while no majority of the
// known nodes responds, because their list may be outdated.
func (a *adviser) DetailOf(failure *dems.Error) string {
	if failure.Code != dems.Unavailable {
		return failure.Detail
	}

	standing := a.cluster.Standing()
	if outdated, isOutdated := errors.AsType[*dems.Error](standing.Outdated); isOutdated {
		return outdated.Detail // the failure is only its consequence, and would advise a retry
	}
	if standing.InTouch || strings.Contains(failure.Detail, frontend.NodesHint) {
		return failure.Detail
	}
	return cmp.Or(failure.Detail, failure.Code.Advice()) + " " + frontend.NodesHint
}
