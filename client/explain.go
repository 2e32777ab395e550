package client

import (
	"cmp"
	"errors"
	"slices"

	"dems"
	"dems/internal/field"
)

const (
	wrongTarget = "The target event for a removal must have a type and an ID, and be in the same city. " +
		"A target is allowed only when rebooking."

	wrongExtension = "The command has a field that its operation does not accept. " +
		"Details are only for addEvent, preconditions for writing events and orders, a target for removing an event, seats and a " +
		"category for booking, holding and joining a waiting list, places for booking and holding, and ticket types for " +
		"joining a waiting list and for the items of an order."

	wrongItems = "An order must have 1 to 20 items with at most 100 seats in total, and each combination of event and category " +
		"can appear only once."
	wrongTypes  = "An item that has ticket types must have one entry for each seat, of up to 32 characters."
	wrongPlanID = "A seating plan ID must be a city, a colon and a name, such as TOR:main. " +
		"The name must be 1 to 64 characters from a-z 0-9 . _ -"
)

// explainRefusal returns the error for a command that CheckParameters rejected with code. Its message identifies the
// invalid parameter.
func explainRefusal(command *dems.Command, code dems.Code) *Error {
	switch {
	case code != dems.MalformedRequest:
		return refusal(code)
	case command.To != dems.EventKey{}:
		return &Error{Code: code, Detail: wrongTarget}
	case command.Op == dems.AddEvent && command.Patch != nil:
		return &Error{Code: code, Detail: explainDetails(&command.Patch.Details, command.Event.ID)}
	case command.Plan != nil && command.Plan.ID.Valid():
		if wrong, ok := errors.AsType[*dems.Error](command.Plan.Validate()); ok {
			return &Error{Code: code, Detail: wrong.Detail}
		}
	}
	return cmp.Or(explainItems(command), &Error{Code: code, Detail: command.Advice(code)})
}

// explainItems returns the error for the first invalid or duplicate item in order, or nil if there is none. It checks
// each item as if it were a bookEvent.
func explainItems(order *dems.Command) *Error {
	items := order.OrderItems()
	for i, item := range items[:min(len(items), dems.MaxOrderItems)] {
		booking := dems.Command{Op: dems.BookEvent, Customer: order.Customer, Event: item.Event}
		booking.Category, booking.Places = item.Category, item.Places
		// A booking with 0 seats gets a default, but such an item is invalid, so substitute a number that fails.
		booking.Seats = cmp.Or(item.Seats, dems.MaxSeats+1)
		if code := dems.Cities(nil).CheckParameters(&booking); code != dems.OK {
			return &Error{Code: code, Detail: booking.Advice(code), Item: &i}
		}
		if !item.TicketTypes.Fit(item.Seats) {
			return &Error{Code: dems.MalformedRequest, Detail: wrongTypes, Item: &i}
		}

		same := func(other dems.Item) bool { return other.Event == item.Event && other.Category == item.Category }
		if slices.ContainsFunc(items[:i], same) {
			return &Error{Code: dems.MalformedRequest, Detail: wrongItems, Item: &i}
		}
	}
	return nil
}

// explainDetails returns the message for details that were rejected for the event id. If they are valid in themselves,
// date or endDate must conflict with the date in a short ID.
func explainDetails(details *dems.Details, id dems.EventID) string {
	if wrong, ok := errors.AsType[*dems.Error](details.Validate()); ok {
		return wrong.Detail
	}

	if details.Has(dems.ParamDate) && details.Date != id.Date {
		return field.FixedDateAdvice(id)
	}
	return field.Of(dems.ParamEndDate).Advice()
}
