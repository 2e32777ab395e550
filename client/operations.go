package client

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"log/slog"
	"net/http"

	"dems"
)

// AddEvent creates an event, or changes the capacity of an existing one.
func (c *Client) AddEvent(ctx context.Context, event dems.EventKey, capacity uint32) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: capacity})
}

// RemoveEvent removes an event. The policy determines what happens to its bookings.
func (c *Client) RemoveEvent(ctx context.Context, event dems.EventKey, policy dems.BookingPolicy) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemoveEvent, Event: event, Bookings: policy})
}

// ArchiveEvent deletes an event that is over, along with its tickets. No bookings are moved or cancelled. Pass the
// Version of the guest list that you saved from ListBookings. If the list has changed since then, the call fails with
// PreconditionFailed. If version is 0, the event is archived without that check.
func (c *Client) ArchiveEvent(ctx context.Context, event dems.EventKey, version uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemoveEvent, Event: event, Bookings: dems.Archive, Version: version})
}

// RemoveEventTo removes an event and moves its bookings to target, which must be in the same city. Bookings that target
// cannot take are cancelled. If the event is paid, the call fails with HasBookings instead. To cancel them anyway, pass
// Do a command with To and the policy Rebook.
func (c *Client) RemoveEventTo(ctx context.Context, event, target dems.EventKey) (*Result, error) {
	return c.doWithTarget(ctx, dems.RemoveEvent, event, target)
}

// PreviewRemovalTo returns what RemoveEventTo would do now, without changing anything.
func (c *Client) PreviewRemovalTo(ctx context.Context, event, target dems.EventKey) (*Result, error) {
	return c.doWithTarget(ctx, dems.PreviewRemoval, event, target)
}

// doWithTarget runs op with a target event. It rejects a zero target, which would let the cluster choose where the
// bookings go.
func (c *Client) doWithTarget(ctx context.Context, op dems.Op, event, target dems.EventKey) (*Result, error) {
	if target == (dems.EventKey{}) {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongTarget}
	}
	return c.Do(ctx, dems.Command{Op: op, Event: event, To: target})
}

// GetEvent returns the current state of an event.
func (c *Client) GetEvent(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetEvent, Event: event})
}

// ListBookings returns a page of an event's bookings. To get the next page, pass the result's Next as after. On the
// last page, Next is 0. A limit of 0 selects the default page size.
func (c *Client) ListBookings(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListBookings, Event: event, After: after, Limit: limit})
}

// PreviewRemoval returns what RemoveEvent would do now, without changing anything.
func (c *Client) PreviewRemoval(
	ctx context.Context, event dems.EventKey, policy dems.BookingPolicy,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.PreviewRemoval, Event: event, Bookings: policy})
}

// ListEventAvailability returns the events of a built-in type in all cities. For custom types, use ListEventsOfType.
func (c *Client) ListEventAvailability(ctx context.Context, eventType dems.EventType) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListEventAvailability, Event: dems.EventKey{Type: eventType}})
}

// BookEvent books a seat at an event for a customer.
func (c *Client) BookEvent(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.BookEvent, Customer: customer, Event: event})
}

// GetBookingSchedule returns a customer's bookings in all cities.
func (c *Client) GetBookingSchedule(ctx context.Context, customer dems.UserID) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetBookingSchedule, Customer: customer})
}

// GetBooking returns a customer's booking for an event. You can omit the event's type if the customer has only one
// booking with that event ID.
func (c *Client) GetBooking(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetBooking, Customer: customer, Event: event})
}

// CancelEvent cancels a customer's booking for an event. You can omit the event's type if the customer has only one
// booking with that event ID.
func (c *Client) CancelEvent(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CancelEvent, Customer: customer, Event: event})
}

// SwapEvent cancels one booking and books another event in a single step. If the swap fails, nothing changes.
func (c *Client) SwapEvent(
	ctx context.Context, customer dems.UserID, newEvent, oldEvent dems.EventKey,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.SwapEvent, Customer: customer, Event: newEvent, OldEvent: oldEvent})
}

// Do runs any operation. The other methods are shorthand for it. Do ignores the command's user and time, and generates
// an idempotency key if the command has none. If you reuse the key of an earlier operation, the command must be the
// same, and Do returns the stored outcome.
func (c *Client) Do(ctx context.Context, command dems.Command) (*Result, error) {
	// Parameters become part of the URL, so a malformed one could select another route. Any city is accepted here,
	// because only the front end knows which ones exist.
	if code := dems.Cities(nil).CheckParameters(&command); code != dems.OK {
		return nil, explainRefusal(&command, code)
	}
	// Fields that the operation doesn't take are not sent, so a precondition, for example, would be silently ignored.
	if command.Extensions()&^command.Op.Parameters() != 0 {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongExtension}
	}
	command.Limit = cmp.Or(command.Limit, dems.DefaultPage)
	r, id := requestOf(&command), cmp.Or(command.Key, NewKey())
	if command.Op.Mutates() {
		r.key = id
		if !dems.ValidKey(id) {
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
	return record[Result](ctx, c, r, command.Op.String(), id, asked)
}

// record is like fetch, but also writes the operation op to the user log, with the given id and the parameters in
// asked.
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
		if r.personal {
			reply = &Reply{Sequence: reply.Sequence, Body: []byte(`"personal data, which is not logged"`)}
		}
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

	inBody := command.Op.Locations().Body
	if inBody != 0 {
		r.body = members(command.AppendMembers(make([]byte, 0, 128), inBody)).object()
	}
	return r
}

// members contains encoded JSON fields, each preceded by a comma, such as ,"seats":2,"category":"stalls".
type members []byte

// object returns m as a JSON object. It overwrites m.
func (m members) object() jsontext.Value {
	if len(m) == 0 {
		return jsontext.Value("{}")
	}

	m[0] = '{'
	return append(jsontext.Value(m), '}')
}

// answer is the constraint for a pointer to a result type, which embeds Reply.
type answer[T any] interface {
	*T
	Common() *Reply
}

// fetch sends r, with retries, and decodes the response into a T. Any error is an *Error.
func fetch[T any, A answer[T]](ctx context.Context, c *Client, r *request) (*T, error) {
	var (
		decoded *T
		unknown Unknown
		wrong   error // the error from decoding the last response
	)
	r.decode = func(answer *response) error {
		decoded = new(T)
		unknown, wrong = decodeAnswer(answer.body, decoded)
		if wrong != nil {
			// Fail the attempt only if the response was cut off. A retry would not make a complete one readable.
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
