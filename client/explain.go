package client

import (
	"errors"
	"slices"

	"dems"
	"dems/internal/field"
)

const (
	wrongTarget = "The target of a removal has a type and an ID, and is in the same city. Only rebooking has one."
	wrongLabel  = "A label is text of at most 200 characters, without line breaks or other control characters."

	wrongExtension = "Details are for addEvent, preconditions for writes of events and orders, a target for removals, " +
		"seats and a category for booking, holding and waiting, and places for booking and holding; leave them out."

	wrongOrderID     = "The ID of an order has 1 to 64 of A-Z a-z 0-9 . _ - : | and not only dots."
	wrongItems       = "An order has 1 to 20 items with 100 seats at most in all, and each event and category once."
	wrongHoldSeconds = "An order is held for at most 3600 seconds, or 1209600 by shops and managers."
	wrongSeats       = "The number of seats is from 1 to 100."
	wrongCategory    = "A category has 1 to 64 of a-z 0-9 . _ -"
	wrongTicket      = "The number of the ticket is missing."
	wrongCode        = "The code of the ticket is missing."
	wrongGuests      = "Give only one of a code, the number of a ticket, and all."
	wrongPlaces      = "Places are a different one for each seat, as in Stalls/A/7,Stalls/A/5."
	wrongPlanID      = "The ID of a plan is a city, a colon and 1 to 64 of a-z 0-9 . _ - as in TOR:main."
	wrongPlanName    = "The name of a plan has at most 200 characters, without line breaks or other control characters."
)

// explainRefusal returns the error for a command that is not well-formed. It names the wrong parameter.
func explainRefusal(command *dems.Command, code dems.Code) *Error {
	takes := command.Op.Parameters().Has

	switch {
	case code != dems.MalformedRequest:
		return refusal(code)
	case command.Op == dems.AddType:
		return &Error{Code: code, Detail: wrongLabel}
	case command.To != dems.EventKey{}:
		return &Error{Code: code, Detail: wrongTarget}
	case command.Op == dems.AddEvent && command.Patch != nil:
		return &Error{Code: code, Detail: explainDetails(&command.Patch.Details, command.Event.ID)}
	case takes(dems.ParamPlanID):
		return &Error{Code: code, Detail: explainPlan(command.Plan)}
	case takes(dems.ParamCode) && (command.Ticket != 0 || command.All):
		return &Error{Code: code, Detail: wrongGuests}
	case takes(dems.ParamCode):
		return &Error{Code: code, Detail: wrongCode}
	case takes(dems.ParamTicket) && command.Ticket == 0:
		return &Error{Code: code, Detail: wrongTicket}
	case takes(dems.ParamOrderID) && !dems.ValidOrderID(command.OrderID):
		return &Error{Code: code, Detail: wrongOrderID}
	case takes(dems.ParamHoldSeconds) && command.Seconds > dems.MaxShopHoldSeconds:
		return &Error{Code: code, Detail: wrongHoldSeconds}
	case takes(dems.ParamItems) && !hasWrongSource(*command):
		return explainItems(command.OrderItems())
	case command.Seats > dems.MaxSeats:
		return &Error{Code: code, Detail: wrongSeats}
	case command.Category != "" && !dems.ValidCategory(command.Category):
		return &Error{Code: code, Detail: wrongCategory}
	case !command.Places.CanPick(command.Seats):
		return &Error{Code: code, Detail: wrongPlaces}
	}
	return &Error{Code: code, Detail: command.Advice(code)}
}

// hasWrongSource reports whether a refused command would be well-formed without its FromOrder.
func hasWrongSource(command dems.Command) bool {
	command.FromOrder = nil
	return dems.Cities(nil).CheckParameters(&command) == dems.OK
}

// explainItems returns the error for items that an order cannot have. It names one that is wrong by itself,
// or is there twice.
func explainItems(items []dems.Item) *Error {
	for i, item := range items[:min(len(items), dems.MaxOrderItems)] {
		same := func(other dems.Item) bool { return other.Event == item.Event && other.Category == item.Category }
		wrong := &Error{Code: dems.MalformedRequest}

		switch {
		case !item.Event.ID.Valid():
			wrong = refusal(dems.InvalidEventID)
		case !item.Event.ValidType():
			wrong = refusal(dems.InvalidEventType)
		case item.Seats < 1 || item.Seats > dems.MaxSeats:
			wrong.Detail = wrongSeats
		case item.Category != "" && !dems.ValidCategory(item.Category):
			wrong.Detail = wrongCategory
		case !item.Places.CanPick(item.Seats):
			wrong.Detail = wrongPlaces
		case slices.ContainsFunc(items[:i], same):
			wrong.Detail = wrongItems
		default:
			continue
		}

		wrong.Item = &i
		return wrong
	}
	return &Error{Code: dems.MalformedRequest, Detail: wrongItems}
}

// explainDetails says which detail an event cannot have.
func explainDetails(details *dems.Details, id dems.EventID) string {
	if wrong, ok := errors.AsType[*dems.Error](details.Validate()); ok {
		return wrong.Detail
	}

	if details.Has(dems.ParamDate) && details.Date != id.Date {
		return field.Of(dems.ParamDate).Advice()
	}
	return field.Of(dems.ParamEndDate).Advice()
}

// explainPlan says what is wrong with a plan, which may be nil.
func explainPlan(plan *dems.Plan) string {
	if plan == nil || !plan.ID.Valid() {
		return wrongPlanID
	}
	if wrong, ok := errors.AsType[*dems.Error](plan.Validate()); ok {
		return wrong.Detail
	}
	return wrongPlanName
}
