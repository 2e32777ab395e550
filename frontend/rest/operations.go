package rest

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"dems"
	"dems/frontend"
)

// operate checks the syntax of an operation, has the cluster do it, and makes its answer the
// response.
func (h *Handler) operate(ctx context.Context, x *exchange) error {
	cities, known := h.cluster.Cities(ctx)
	if !known {
		return &dems.Error{Code: dems.Unavailable}
	}
	command, err := cities.Parse(x.operation())
	if err != nil {
		return err
	}
	command.Time = x.start.UTC().Truncate(time.Millisecond)
	var reply frontend.Reply
	if command.Op.Mutates() {
		reply, err = h.cluster.Do(ctx, command)
	} else {
		reply, err = h.cluster.Read(ctx, command)
	}
	if err != nil {
		return err
	}
	return x.reply(command.Op, &reply)
}

// operation returns the operation that a request asks for, as the client wrote it.
func (x *exchange) operation() dems.Request {
	request := dems.Request{
		Op: x.route.op.String(), By: x.by, CustomerID: x.variables["customerID"], EventID: x.variables["eventID"],
		EventType: x.variables["eventType"] + x.parameter("eventType"), // no address has both
		Bookings:  x.parameter("bookings"), City: x.parameter("city"), From: x.parameter("from"),
		Until: x.parameter("until"), Available: x.parameter("available"), Limit: x.parameter("limit"),
		After: x.parameter("after"),
	}
	if body, ok := x.body.(operationBody); ok {
		body.fill(&request)
	}
	if x.route.op.Mutates() {
		request.Key, request.KeyGiven = x.key()
	}
	return request
}

// reply makes an answer of the cluster the response.
func (x *exchange) reply(op dems.Op, reply *frontend.Reply) error {
	result := &reply.Result
	x.describe(reply)
	if result.Replayed {
		x.header.Set("Idempotency-Replayed", "true")
	}
	if result.Code != dems.OK {
		x.problem(result.Code, "", reply.Sequence)
		return nil
	}
	if address := location(op, result); address != "" {
		x.header.Set("Location", address)
		x.status = http.StatusCreated
	}
	return x.encode(result.Body(op))
}

// describe sets the headers that say how an answer came about.
func (x *exchange) describe(reply *frontend.Reply) {
	if reply.Sequence > 0 {
		x.header.Set("Dems-Sequence", strconv.FormatUint(reply.Sequence, 10))
	}
	if reply.Asked > 0 {
		x.header.Set("Dems-Votes", strconv.Itoa(reply.Agreeing)+"/"+strconv.Itoa(reply.Asked))
	}
}

// location returns the address of what a request made, or "". The address of a booking is the one
// that cancels it.
func location(op dems.Op, r *dems.Result) string {
	switch {
	case op == dems.AddEvent && r.Outcome == dems.Created:
		return "/v1/events/" + r.Event.Key.String()
	case op == dems.BookEvent:
		return "/v1/customers/" + r.Customer.String() + "/bookings/" + r.Booking.ID.String() + "?eventType=" +
			r.Booking.Type.String()
	}
	return ""
}
