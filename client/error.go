package client

import (
	"cmp"
	"math"
	"net/http"
	"strconv"
	"time"

	"dems"
)

// Refused is the Code of a refusal whose code this client does not know. The request was not applied.
// No front end sends it.
const Refused dems.Code = math.MaxUint8

// Error says why an operation did not succeed. Every error of a Client's operations is one, except
// those of the user log.
type Error struct {
	// Code says why. Act on it alone. After Unavailable the operation was certainly not applied;
	// after Indeterminate, NoMajority and Internal it may have been, or may still be: ask again
	// under the same key.
	Code dems.Code
	// Status is the HTTP status of the last answer; 0 where no front end answered.
	Status int
	// Detail is a sentence for people. It says what to do.
	Detail string
	// Sequence is the log index that ordered the request; 0 where it is not known.
	Sequence uint64
	// Key is the idempotency key of the operation, to ask again under; "" for reads.
	Key string
	// Endpoint is the front end that gave the last answer or failed last; "" where none was asked.
	Endpoint string
	// RetryAfter is how long the front end asked to wait; 0 where it did not say.
	RetryAfter time.Duration
	// Body is the problem document as the front end sent it; nil where no front end answered.
	Body []byte
	// Err is the cause, for example a refused connection; nil where a front end answered.
	Err error
	// Replayed says that the operation was refused earlier under the same key, with this answer.
	Replayed bool
	// UnknownCode is the code that a newer front end has sent, if this client does not know it. Code then
	// follows from Status: it is Refused, or the known code that calls for the same reaction.
	UnknownCode string
	// RequestID finds the last attempt in the log of Endpoint; "" where no front end answered.
	RequestID string

	// Item is the item of an order that was refused, counted from 0; nil where no single one is the cause.
	Item *int
	// Ticket, CheckedIn and By say which ticket CheckIn has found checked in, since when, and by whom.
	Ticket    uint64
	CheckedIn time.Time
	By        dems.UserID
	// Places are those that are unknown, taken or in use: the first 100.
	Places dems.PlaceList
	// Event is the right event of a ticket that was refused with WrongEvent.
	Event dems.EventKey
	// TicketTypes are those that the event lists, after UnknownTicketType.
	TicketTypes dems.TicketTypes
}

// CodeName returns the code as the front end has named it, whether or not this client knows it.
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

// Unwrap returns the error as the domain knows it, so that dems.CodeOf works, and the cause.
func (e *Error) Unwrap() []error {
	unwrapped := []error{&dems.Error{Code: e.Code, Detail: e.Detail, Item: e.Item}}
	if e.Err != nil {
		unwrapped = append(unwrapped, e.Err)
	}
	return unwrapped
}

// refusal is an error that the client itself gives before anything is sent.
func refusal(code dems.Code) *Error { return &Error{Code: code, Detail: code.Advice()} }
