package client

import (
	"cmp"
	"math"
	"net/http"
	"strconv"
	"time"

	"dems"
)

// Refused is the Code of an Error if the request was rejected with a code that this client doesn't know. The request
// was not applied. Front ends never send this code themselves.
const Refused dems.Code = math.MaxUint8

// Error describes why an operation did not succeed. All errors from a Client's operations have this type, except for
// errors from the user log.
type Error struct {
	// Code is the error code, and the only field that you should base decisions on. After Unavailable, the operation
	// was definitely not applied. After Indeterminate, NoMajority or Internal, it may have been applied, or may still
	// be applied later, so retry it with the same idempotency key.
	Code dems.Code
	// Status is the HTTP status of the last response, or 0 if no front end responded.
	Status int
	// Detail is a human-readable explanation of what happened and what to do next.
	Detail string
	// Sequence is the request's index in the Raft log, or 0 if it is not known.
	Sequence uint64
	// Key is the operation's idempotency key, which you need in order to retry it. It is empty for reads.
	Key string
	// Endpoint is the last front end that responded or failed. It is empty if none was contacted.
	Endpoint string
	// RetryAfter is how long the front end asked the client to wait, or 0 if it didn't say.
	RetryAfter time.Duration
	// Body is the problem document as the front end sent it, or nil if no front end responded.
	Body []byte
	// Err is the underlying cause, such as a refused connection. It is nil if a front end responded.
	Err error
	// Replayed reports that this is the stored rejection of an earlier request with the same idempotency key.
	Replayed bool
	// UnknownCode is set if a newer front end sent a code that this client doesn't know. Code is then derived from
	// Status, and is either Refused or a known code that should be handled in the same way.
	UnknownCode string
	// RequestID identifies the last attempt in Endpoint's log. It is empty if no front end responded.
	RequestID string

	// Item is the index of the order item that was rejected, counting from 0. It is nil if no single item caused the
	// error.
	Item *int
	// If CheckIn fails with AlreadyCheckedIn, Ticket, CheckedIn and By report which ticket it is, when it was checked
	// in, and by whom. They are also set for OtherCheckIn.
	Ticket    uint64
	CheckedIn time.Time
	By        dems.UserID
	// Places lists the seat numbers that are unknown, taken or in use, up to the first 100.
	Places dems.PlaceList
	// Event is the event that the ticket is valid for, if the code is WrongEvent.
	Event dems.EventKey
	// TicketTypes lists the event's valid ticket types, if the code is UnknownTicketType.
	TicketTypes dems.TicketTypes
	// Accounts lists the accounts to choose from, if the code is SeveralAccounts.
	Accounts []Account
}

// CodeName returns the code's name as the front end sent it, even if this client doesn't know the code.
func (e *Error) CodeName() string { return cmp.Or(e.UnknownCode, e.Code.String()) }

// codeOfStatus returns the Code for a problem with an unknown code.
func codeOfStatus(status int) dems.Code {
	switch {
	case status == http.StatusUnauthorized:
		return dems.Unauthenticated
	case status == http.StatusTooManyRequests:
		return dems.RateLimited
	case status == http.StatusServiceUnavailable: // like NoMajority, it may have been applied
		return dems.NoMajority
	case status >= http.StatusInternalServerError:
		return dems.Indeterminate
	case status >= http.StatusBadRequest:
		return Refused
	}
	return dems.Internal
}

// Error implements error.
func (e *Error) Error() string {
	text := e.CodeName() + ": " + e.Detail
	if e.Item != nil {
		text += " (items[" + strconv.Itoa(*e.Item) + "])"
	}
	if e.Code == dems.Internal && e.RequestID != "" { // only the front end's log has the cause
		text += " (request " + strconv.Quote(e.RequestID) + ")"
	}
	if e.Err != nil {
		text += " (" + e.Err.Error() + ")"
	}
	return text
}

// Unwrap returns the underlying cause and the equivalent *dems.Error, which lets dems.CodeOf find the code.
func (e *Error) Unwrap() []error {
	unwrapped := []error{&dems.Error{Code: e.Code, Detail: e.Detail, Item: e.Item}}
	if e.Err != nil {
		unwrapped = append(unwrapped, e.Err)
	}
	return unwrapped
}

// refusal returns the error for a request that the client rejects without sending it.
func refusal(code dems.Code) *Error { return &Error{Code: code, Detail: code.Advice()} }
