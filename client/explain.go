package client

import (
	"cmp"
	"errors"
	"slices"

	"dems"
	"dems/internal/field"
)

const (
	wrongTarget = "The target of a removal has a type and an ID, and is in the same city. Only rebooking has one."

	wrongExtension = "Details are for addEvent, preconditions for writes of events and orders, a target for removals, " +
		"seats and a category for booking, holding and waiting, and places for booking and holding; leave them out."

	wrongItems  = "An order has 1 to 20 items with 100 seats at most in all, and each event and category once."
	wrongTypes  = "Only the items of an order have ticket types: one or none for each seat, of up to 32 characters."
	wrongPlanID = "The ID of a plan is a city, a colon and 1 to 64 of a-z 0-9 . _ - as in TOR:main."
)

// explainRefusal returns the error for a command that is not well-formed. It names the wrong parameter.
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

// explainItems returns the error for an item that is wrong by itself or is there twice, or nil if there is none.
func explainItems(order *dems.Command) *Error {
	items := order.OrderItems()
	for i, item := range items[:min(len(items), dems.MaxOrderItems)] {
		booking := dems.Command{Op: dems.BookEvent, Customer: order.Customer, Event: item.Event}
		booking.Category, booking.Places = item.Category, item.Places
		booking.Seats = cmp.Or(item.Seats, dems.MaxSeats+1) // unlike a booking, an item has no default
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
