package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"

	"dems/internal/feature"

	"github.com/go-json-experiment/json/jsontext"

	"dems"
)

// AddEvent makes an event, or changes the capacity of one that exists.
func (c *Client) AddEvent(ctx context.Context, event dems.EventKey, capacity uint32) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: capacity})
}

// RemoveEvent removes an event and does with its bookings what the policy says.
func (c *Client) RemoveEvent(ctx context.Context, event dems.EventKey, policy dems.BookingPolicy) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemoveEvent, Event: event, Bookings: policy})
}

// ArchiveEvent forgets an event that is over, with its tickets. Nobody is moved or cancelled. version is that of the
// guest list which the caller has saved, from ListBookings; if the list has changed since, the error is
// PreconditionFailed. With 0 the event is archived as it is.
func (c *Client) ArchiveEvent(ctx context.Context, event dems.EventKey, version uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemoveEvent, Event: event, Bookings: dems.Archive, Version: version})
}

// RemoveEventTo removes an event and moves its bookings to another one of the same city. Those that do not
// fit are cancelled.
func (c *Client) RemoveEventTo(ctx context.Context, event, target dems.EventKey) (*Result, error) {
	return c.doWithTarget(ctx, dems.RemoveEvent, event, target)
}

// PreviewRemovalTo returns what RemoveEventTo would do now. Nothing changes.
func (c *Client) PreviewRemovalTo(ctx context.Context, event, target dems.EventKey) (*Result, error) {
	return c.doWithTarget(ctx, dems.PreviewRemoval, event, target)
}

// doWithTarget refuses a zero target, with which the bookings would go to other events.
func (c *Client) doWithTarget(ctx context.Context, op dems.Op, event, target dems.EventKey) (*Result, error) {
	if target == (dems.EventKey{}) {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongTarget}
	}
	return c.Do(ctx, dems.Command{Op: op, Event: event, To: target})
}

// GetEvent returns one event.
func (c *Client) GetEvent(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetEvent, Event: event})
}

// ListBookings returns a page of the bookings of an event. The next page is that after Next; the
// last one has none. A limit of 0 is the default.
func (c *Client) ListBookings(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListBookings, Event: event, After: after, Limit: limit})
}

// PreviewRemoval returns what RemoveEvent would do now. Nothing changes.
func (c *Client) PreviewRemoval(
	ctx context.Context, event dems.EventKey, policy dems.BookingPolicy,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.PreviewRemoval, Event: event, Bookings: policy})
}

// ListEventAvailability returns the events of a type in all cities. ListEventsOfType takes own types, too.
func (c *Client) ListEventAvailability(ctx context.Context, eventType dems.EventType) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListEventAvailability, Event: dems.EventKey{Type: eventType}})
}

// BookEvent books an event for a customer.
func (c *Client) BookEvent(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.BookEvent, Customer: customer, Event: event})
}

// GetBookingSchedule returns a customer's bookings in all cities.
func (c *Client) GetBookingSchedule(ctx context.Context, customer dems.UserID) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetBookingSchedule, Customer: customer})
}

// GetBooking returns one booking of a customer. Without a type it is the one with that event ID.
func (c *Client) GetBooking(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetBooking, Customer: customer, Event: event})
}

// CancelEvent cancels a customer's booking. Without a type it is the one booking with that event
// ID.
func (c *Client) CancelEvent(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CancelEvent, Customer: customer, Event: event})
}

// SwapEvent gives up a booking for another in one step, or changes nothing.
func (c *Client) SwapEvent(
	ctx context.Context, customer dems.UserID, newEvent, oldEvent dems.EventKey,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.SwapEvent, Customer: customer, Event: newEvent, OldEvent: oldEvent})
}

// Do does any operation. It ignores the command's user and time, and makes a key if there is none.
// If an earlier operation had the key, it must have been the same, and Do returns its outcome. The
// other methods are shorter to write.
func (c *Client) Do(ctx context.Context, command dems.Command) (*Result, error) {
	// A malformed parameter would change the address of the request. Only the front end knows the
	// cities.
	if code := dems.Cities(nil).CheckParameters(&command); code != dems.OK {
		return nil, explainRefusal(&command, code)
	}
	if command.Extensions()&^command.Op.Parameters() != 0 { // it would be done without its precondition
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongExtension}
	}
	if command.TicketTypes != "" { // the seats would get none
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongTypes}
	}
	command.Limit = cmp.Or(command.Limit, dems.DefaultPage)
	r, id := requestOf(&command), cmp.Or(command.Key, NewKey())
	if command.Op.Mutates() {
		if r.key = id; !dems.ValidKey(id) {
			return nil, refusal(dems.InvalidIdempotencyKey)
		}
	}
	if c.user == (dems.UserID{}) && (c.config.Token == nil || c.config.UserLog != nil) {
		return nil, refusal(dems.Unauthenticated)
	}
	r.user = c.user

	var asked members
	if c.config.UserLog != nil {
		asked = command.AppendMembers(nil, command.Op.LoggedParameters())
	}
	result, err := record[Result](ctx, c, r, command.Op.String(), id, asked)
	if feature.Has(command.Op.Describe().Level, feature.Tickets) {
		err = explainOlder(err, dems.UpgradeRequired)
	}
	return result, err
}

// record is fetch for an operation that the user log records.
func record[T any, A answer[T]](
	ctx context.Context, c *Client, r *request, op, id string, asked members,
) (*T, error) {
	entry, err := c.config.UserLog.begin(c.user, op, id, asked)
	if err != nil {
		return nil, err
	}
	result, err := fetch[T, A](ctx, c, r)
	failed, _ := errors.AsType[*Error](err)
	var reply *Reply
	if err == nil {
		reply = A(result).Common()
	}
	if logError := entry.end(reply, failed); logError != nil {
		// A missing record does not change the outcome of the operation.
		c.config.Logger.LogAttrs(ctx, slog.LevelWarn, logError.Error())
	}
	return result, err
}

// requestOf returns the request for a command that CheckParameters accepts.
func requestOf(command *dems.Command) *request {
	r := &request{method: command.Op.Describe().Method, path: command.Target(), condition: command.If}
	r.long = command.Op.Describe().Large || command.Op == dems.RemoveEvent

	inBody := command.Op.Places().Body
	if inBody != 0 {
		r.body = members(command.AppendMembers(make([]byte, 0, 128), inBody)).object()
	}
	return r
}

// members are members of a JSON object, each after a comma.
type members []byte

// object returns the object with these members. It reuses their memory.
func (m members) object() jsontext.Value {
	if len(m) == 0 {
		return jsontext.Value("{}")
	}

	m[0] = '{'
	return append(jsontext.Value(m), '}')
}

// answer is a pointer to what an answer is decoded into.
type answer[T any] interface {
	*T
	Common() *Reply
}

// fetch asks for something and decodes the answer. The error is an *Error.
func fetch[T any, A answer[T]](ctx context.Context, c *Client, r *request) (*T, error) {
	var (
		decoded *T
		unknown Unknown
		wrong   error // why an answer that is whole cannot be read
	)
	r.decode = func(answer *response) error {
		decoded = new(T)
		unknown, wrong = decodeAnswer(answer.body, decoded)
		if wrong != nil {
			return checkJSONEnd(answer.body)
		}
		return nil
	}

	came, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}

	reply := A(decoded).Common()
	*reply = newReply(r, came)
	reply.Unknown = unknown
	if wrong != nil {
		return nil, &Error{
			Code: dems.Internal, Status: http.StatusOK, Sequence: reply.Sequence, Key: r.key,
			Endpoint: came.endpoint, Err: wrong,
			Detail: "The operation succeeded, but its response cannot be read. Use a client of the same version as the front end.",
		}
	}
	return decoded, nil
}
