package rest

import (
	"cmp"
	"net/http"

	"dems"
	"dems/internal/feature"
)

// statuses maps each code to its HTTP status: the only place where that is decided.
var statuses = map[dems.Code]int{
	dems.MalformedRequest:      http.StatusBadRequest,
	dems.InvalidUserID:         http.StatusBadRequest,
	dems.InvalidEventID:        http.StatusBadRequest,
	dems.InvalidEventType:      http.StatusBadRequest,
	dems.InvalidCapacity:       http.StatusBadRequest,
	dems.InvalidIdempotencyKey: http.StatusBadRequest,
	dems.Unauthenticated:       http.StatusUnauthorized,
	dems.ForbiddenRole:         http.StatusForbidden,
	dems.ForbiddenOrigin:       http.StatusForbidden,
	dems.ForbiddenCity:         http.StatusForbidden,
	dems.ForbiddenCustomer:     http.StatusForbidden,
	dems.EventNotFound:         http.StatusNotFound,
	dems.NotBooked:             http.StatusNotFound,
	dems.NotHeld:               http.StatusNotFound,
	dems.NotWaiting:            http.StatusNotFound,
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
	dems.HistoryGone:           http.StatusGone,
	dems.PreconditionFailed:    http.StatusPreconditionFailed,
	dems.IdempotencyKeyReused:  http.StatusUnprocessableEntity,
	dems.RateLimited:           http.StatusTooManyRequests,
	dems.Unavailable:           http.StatusServiceUnavailable,
	dems.NoMajority:            http.StatusServiceUnavailable,
	dems.Indeterminate:         http.StatusGatewayTimeout,
	dems.Internal:              http.StatusInternalServerError,
}

// statusOf returns the HTTP status of a code. A code that is not a failure's is a bug in this code.
func statusOf(code dems.Code) int { return cmp.Or(statuses[code], http.StatusInternalServerError) }

// adviceWithHolds replaces the advice of codes from level 2 on, where holds count as bookings do. The
// codes' own sentences are those of level 1, which do not change.
var adviceWithHolds = map[dems.Code]string{
	dems.MonthlyLimit: "The customer has three bookings or holds outside the home city in that month; " +
		"give one up or choose another month.",
	dems.CapacityBelowBooked: "More seats are booked or held than that; " +
		"choose a capacity of at least the seats booked and held.",
	dems.HasBookings: "The event has bookings or holds; remove it with bookings=rebook or bookings=cancel.",
}

// adviceFor returns the advice for a command that was refused with a code.
func (h *Handler) adviceFor(command *dems.Command, code dems.Code) string {
	if advice, found := adviceWithHolds[code]; found && feature.Has(h.standing().Level, feature.BoxOffice) {
		return advice
	}
	return command.Advice(code)
}

// problem makes a problem the response, in place of what was written before. Without a detail it
// gives the code's advice.
func (x *exchange) problem(code dems.Code, detail string, sequence uint64) {
	x.status = statusOf(code)
	if x.status == http.StatusInternalServerError {
		code = dems.Internal
	}
	x.code = code
	if code == dems.Unavailable || code == dems.RateLimited {
		x.header.Set("Retry-After", retryAfterSeconds)
	}
	problem := code.Problem(x.status, detail)
	problem.Sequence = sequence
	x.output = x.output[:0]
	_ = x.encode(&problem) // texts and numbers always have a JSON form
	x.header.Set("Content-Type", "application/problem+json")
}
