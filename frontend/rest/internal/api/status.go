package api

import (
	"cmp"
	"net/http"

	"dems"
)

// statuses maps each code to its HTTP status: the only place where that is decided.
var statuses = map[dems.Code]int{
	dems.MalformedRequest:      http.StatusBadRequest,
	dems.InvalidUserID:         http.StatusBadRequest,
	dems.InvalidEventID:        http.StatusBadRequest,
	dems.InvalidEventType:      http.StatusBadRequest,
	dems.InvalidCapacity:       http.StatusBadRequest,
	dems.InvalidIdempotencyKey: http.StatusBadRequest,
	dems.NameRequired:          http.StatusBadRequest,
	dems.InvalidSignInCode:     http.StatusUnauthorized,
	dems.Unauthenticated:       http.StatusUnauthorized,
	dems.ForbiddenRole:         http.StatusForbidden,
	dems.ForbiddenOrigin:       http.StatusForbidden,
	dems.ForbiddenCity:         http.StatusForbidden,
	dems.ForbiddenCustomer:     http.StatusForbidden,
	dems.EventNotFound:         http.StatusNotFound,
	dems.NotBooked:             http.StatusNotFound,
	dems.NotHeld:               http.StatusNotFound,
	dems.NotWaiting:            http.StatusNotFound,
	dems.OrderNotFound:         http.StatusNotFound,
	dems.UnknownTicket:         http.StatusNotFound,
	dems.NotCheckedIn:          http.StatusNotFound,
	dems.PlanNotFound:          http.StatusNotFound,
	dems.ContactNotFound:       http.StatusNotFound,
	dems.NotFound:              http.StatusNotFound,
	dems.MethodNotAllowed:      http.StatusMethodNotAllowed,
	dems.PayloadTooLarge:       http.StatusRequestEntityTooLarge,
	dems.UnsupportedMediaType:  http.StatusUnsupportedMediaType,
	dems.AlreadyBooked:         http.StatusConflict,
	dems.EventFull:             http.StatusConflict,
	dems.MonthlyLimit:          http.StatusConflict,
	dems.CapacityBelowBooked:   http.StatusConflict,
	dems.HasBookings:           http.StatusConflict,
	dems.AmbiguousEventType:    http.StatusConflict,
	dems.UpgradeBlocked:        http.StatusConflict,
	dems.UpgradeRequired:       http.StatusConflict,
	dems.UnsafeChange:          http.StatusConflict,
	dems.SameEvent:             http.StatusConflict,
	dems.SalesClosed:           http.StatusConflict,
	dems.AlreadyHeld:           http.StatusConflict,
	dems.TooManyHolds:          http.StatusConflict,
	dems.AlreadyWaiting:        http.StatusConflict,
	dems.SeatsAvailable:        http.StatusConflict,
	dems.WaitlistFull:          http.StatusConflict,
	dems.TooManyTypes:          http.StatusConflict,
	dems.TooManySeats:          http.StatusConflict,
	dems.UnknownCategory:       http.StatusConflict,
	dems.InOrder:               http.StatusConflict,
	dems.WrongEvent:            http.StatusConflict,
	dems.AlreadyCheckedIn:      http.StatusConflict,
	dems.NotInside:             http.StatusConflict,
	dems.UnknownPlan:           http.StatusConflict,
	dems.PlanInUse:             http.StatusConflict,
	dems.TooManyPlans:          http.StatusConflict,
	dems.PlaceInUse:            http.StatusConflict,
	dems.UnknownPlace:          http.StatusConflict,
	dems.PlaceTaken:            http.StatusConflict,
	dems.NotTogether:           http.StatusConflict,
	dems.CommandFailed:         http.StatusConflict,
	dems.UnknownTicketType:     http.StatusConflict,
	dems.AmbiguousTickets:      http.StatusConflict,
	dems.NotOver:               http.StatusConflict,
	dems.OtherCheckIn:          http.StatusConflict,
	dems.OfflineDoorsDisabled:  http.StatusConflict,
	dems.DoorListTooLarge:      http.StatusConflict,
	dems.MailOff:               http.StatusConflict,
	dems.OutboxFull:            http.StatusConflict,
	dems.EventFinished:         http.StatusConflict,
	dems.ClosesCannotMove:      http.StatusConflict,
	dems.SeveralAccounts:       http.StatusConflict,
	dems.HistoryGone:           http.StatusGone,
	dems.PreconditionFailed:    http.StatusPreconditionFailed,
	dems.IdempotencyKeyReused:  http.StatusUnprocessableEntity,
	dems.AccountLimit:          http.StatusTooManyRequests,
	dems.RateLimited:           http.StatusTooManyRequests,
	dems.Unavailable:           http.StatusServiceUnavailable,
	dems.NoMajority:            http.StatusServiceUnavailable,
	dems.Indeterminate:         http.StatusGatewayTimeout,
	dems.Internal:              http.StatusInternalServerError,
}

// StatusOf returns the HTTP status for an error code. Any other code, including OK, indicates a bug, and yields 500.
func StatusOf(code dems.Code) int { return cmp.Or(statuses[code], http.StatusInternalServerError) }

// Created reports whether op, which succeeded with result, has created a resource, and should therefore return 201.
func Created(op dems.Op, result *dems.Result) bool {
	if MayUpdate(op) {
		return result.Outcome == dems.Created || result.New
	}
	return AlwaysCreates(op)
}

// AlwaysCreates reports whether op creates a resource whenever it succeeds.
func AlwaysCreates(op dems.Op) bool {
	row := op.Describe()
	return row.Effect == dems.Adds || row.Creates != 0
}

// MayUpdate reports whether op either creates a resource or, if that already exists, updates it.
func MayUpdate(op dems.Op) bool {
	return op == dems.AddType || op.Describe().Effect == dems.AddsOrChanges
}
