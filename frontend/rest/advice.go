package rest

import (
	"cmp"
	"context"
	"strings"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/lookups"
	"dems/internal/advice"
	"dems/internal/feature"
)

// adviser says what a client can do about a refusal or a failure. That depends on the cluster's standing.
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

// adviceWithHolds replaces the advice of codes from level 2 on, where holds count as bookings do. The
// codes' own sentences are those of level 1, which do not change.
var adviceWithHolds = map[dems.Code]string{
	dems.MonthlyLimit: "The customer already has three bookings or holds outside their home city in that month. " +
		"Cancel or release one, or choose an event in another month.",
	dems.CapacityBelowBooked: "The capacity cannot be lower than the number of seats that are booked or held. Choose a higher capacity.",
	dems.HasBookings:         "The event has bookings or holds. To remove it anyway, use bookings=rebook or bookings=cancel.",
}

// adviceWithSettings is that for the monthly limit where operators can change it.
const adviceWithSettings = "The customer's bookings and holds outside their home city have reached the monthly limit, which GET " +
	"/v1/settings shows. Cancel or release one, or choose an event in another month."

// adviceWithOrders is that about holds from level 3 on, where a hold can be part of an order.
var adviceWithOrders = map[dems.Code]string{
	dems.AlreadyHeld: "The customer already holds seats at this event. Book or release them. " +
		"If they are part of an order, confirm, update or cancel that order.",
	dems.NotHeld: "The customer has no hold for this event. The hold may have expired. " +
		"To release seats that are held in an order, cancel the order.",
	dems.TooManyHolds: "The customer already has a total of ten holds and held orders. Book or release one of them first.",
}

// adviceForParties is that for requests which name seats or a category. The codes' own sentences speak of one seat.
var adviceForParties = map[dems.Code]string{
	dems.EventFull:      advice.TooFewSeats,
	dems.AlreadyBooked:  "The customer has already booked this event. To add more seats, use an order.",
	dems.SeatsAvailable: "There are enough free seats. Book them instead of joining the waiting list.",
}

// plainAdvice returns the advice for a command that was refused with a code. It asks no node.
func (a *adviser) plainAdvice(command *dems.Command, code dems.Code) string {
	if advice, found := adviceForParties[code]; found && isForParty(command, code) {
		return advice
	}
	if advice, found := adviceWithOrders[code]; found && feature.Has(a.cluster.Standing().Level, feature.Orders) {
		return advice
	}

	advice, found := adviceWithHolds[code]
	switch {
	case code == dems.CapacityBelowBooked && command.Patch.Changes(dems.ParamCategories): // its advice names holds
	case code == dems.RateLimited:
		return adviceAfterBugs
	case code == dems.MonthlyLimit && feature.Has(a.cluster.Standing().Level, feature.Catalogue):
		return adviceWithSettings
	case found && feature.Has(a.cluster.Standing().Level, feature.BoxOffice):
		return advice
	}
	return command.Advice(code)
}

// adviceAfterBugs is for a command that the nodes hold back.
const adviceAfterBugs = "Requests like this one keep triggering a bug, so they are being rejected for a minute or more. " +
	"Nothing was changed. Tell the cluster's operator."

// isForParty reports whether a refusal may be about more than one seat without a category.
func isForParty(command *dems.Command, code dems.Code) bool {
	if command.Op == dems.PutOrder {
		return code == dems.EventFull // its already_booked is about the order
	}
	if command.Op == dems.JoinWaitlist && code == dems.AlreadyBooked {
		return false // no seats are free for the order that it advises
	}
	return command.Seats != 0 || command.Category != ""
}

// DetailOf returns the detail of a failure. A 503 names --nodes while the members are not confirmed,
// whatever the request was waiting for.
func (a *adviser) DetailOf(failure *dems.Error) string {
	hasHint := strings.Contains(failure.Detail, frontend.NodesHint)
	if failure.Code != dems.Unavailable || hasHint || a.cluster.Standing().InTouch {
		return failure.Detail
	}
	return cmp.Or(failure.Detail, failure.Code.Advice()) + " " + frontend.NodesHint
}
