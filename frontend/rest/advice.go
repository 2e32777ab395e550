package rest

import (
	"cmp"
	"strings"

	"dems"
	"dems/frontend"
	"dems/internal/feature"
)

// adviser says what a client can do about a refusal or a failure. That depends on the cluster's standing.
type adviser struct{ cluster standingTeller }

// adviceWithHolds replaces the advice of codes from level 2 on, where holds count as bookings do. The
// codes' own sentences are those of level 1, which do not change.
var adviceWithHolds = map[dems.Code]string{
	dems.MonthlyLimit: "The customer has three bookings or holds outside the home city in that month; " +
		"give one up or choose another month.",
	dems.CapacityBelowBooked: "More seats are booked or held than that; " +
		"choose a capacity of at least the seats booked and held.",
	dems.HasBookings: "The event has bookings or holds; remove it with bookings=rebook or bookings=cancel.",
}

// adviceWithSettings is that for the monthly limit where operators can change it.
const adviceWithSettings = "The customer has bookings or holds in as many events outside the home city in that " +
	"month as the limit allows, which GET /v1/settings shows; give one up or choose another month."

// AdviceFor returns the advice for a command that was refused with a code.
func (a *adviser) AdviceFor(command *dems.Command, code dems.Code) string {
	advice, found := adviceWithHolds[code]
	switch {
	case code == dems.CapacityBelowBooked && command.Patch.Changes(dems.ParamCategories): // its advice names holds
	case code == dems.MonthlyLimit && feature.Has(a.cluster.Standing().Level, feature.Catalogue):
		return adviceWithSettings
	case found && feature.Has(a.cluster.Standing().Level, feature.BoxOffice):
		return advice
	}
	return command.Advice(code)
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
