package traffic

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	"dems"
	"dems/client"
	"dems/drill/history"
)

// attempt is the outcome of one request.
type attempt struct {
	outcome history.Outcome
	result  dems.Result // the response, as the state machine gave it, but without ticket codes
	codes   codes       // of its tickets
	err     error       // why there is no response
	problem string      // why the response, or the error, is impossible; "" if it is not
}

// exchange sends c as the user c.By with its idempotency key, and checks that the response is well-formed.
func exchange(ctx context.Context, api *client.Client, c *dems.Command) attempt {
	sent := *c
	if c.Code != (dems.TicketCode{}) {
		sent.Ticket = 0 // the code identifies the ticket; the number is only for checking the response
	}

	answer, err := api.As(c.By).Do(ctx, sent)
	if err != nil {
		return attemptOf(c, err)
	}
	got := attempt{outcome: history.Answered, result: resultOf(c, &answer.ResultBody)}
	if !fits(c, &got.result) || !reflect.DeepEqual(got.result.Body(c.Op), answer.ResultBody) {
		got.problem = "impossible response " + withoutCodes(string(answer.Body))
	}
	got.codes = takeCodes(&got.result)
	got.result.Sequence, got.result.Replayed = answer.Sequence, answer.Replayed
	return got
}

// resultOf returns the result from which the front end made a response. If the response contradicts itself, or has
// fields of another operation, the result's body differs from it.
func resultOf(c *dems.Command, body *dems.ResultBody) dems.Result {
	view := func(e dems.EventBody) dems.EventView {
		v := dems.EventView{
			Key: e.Key(), Capacity: e.Capacity, CapacityFollows: e.CapacityFollows, Booked: e.Booked,
			Held: e.Held, Waiting: e.Waiting, Revision: e.Revision, CheckedIn: e.CheckedIn, ByCategory: e.ByCategory,
			Outside: e.CheckedIn - e.Inside,
		}
		if e.Plan != "" {
			v.Withheld = v.Available() - min(e.Available, v.Available())
		}
		if e.Details != (dems.Details{}) {
			v.Details = &e.Details
		}
		return v
	}
	r := dems.Result{
		Outcome: body.Outcome, Event: view(body.Event), Type: body.Type, TypeName: body.TypeName,
		Customer: cmp.Or(body.Customer, body.Booking.Customer),
		Booking:  cmp.Or(body.Booking.Key(), body.New.Key()), Old: body.Old.Key(), Again: body.Again, Version: body.Version,
	}
	if body.Count != nil {
		r.Count = *body.Count
	}
	if body.Plan != nil {
		r.Plans = []dems.Plan{*body.Plan}
	}
	if c.Op == dems.SwapEvent {
		r.Customer = c.Customer // which the response does not repeat
	}
	for _, event := range body.Events {
		r.Events = append(r.Events, view(event))
	}
	for _, booking := range body.Bookings {
		r.Bookings = append(r.Bookings, booking.Key())
	}
	addAffected(&r, c, body)
	addHoldsAndWaits(&r, c, body)
	addTickets(&r, body)
	return r
}

// addAffected adds the bookings of a removed event to its result, and what the response shows of their targets.
func addAffected(r *dems.Result, c *dems.Command, body *dems.ResultBody) {
	for _, one := range body.Affected {
		target := dems.EventKey{Type: one.Type, TypeName: one.TypeName, ID: one.ID}
		if one.Type == 0 && one.ID != (dems.EventID{}) {
			target = c.Event.WithID(one.ID) // the booking stays within its type
		}
		r.Affected = append(r.Affected, dems.Affected{
			Customer: one.Customer, Outcome: one.Outcome, Event: target, Party: one.Party,
			Tickets: one.Tickets, Cause: one.Cause, Revision: one.Revision, FormerPlaces: one.FormerPlaces, Used: one.Used,
		})

		caption := dems.EventCaption{Event: target, Caption: dems.Caption{Title: one.Title, Date: one.Date}}
		if caption.Caption != (dems.Caption{}) && !slices.Contains(r.Captions, caption) {
			r.Captions = append(r.Captions, caption)
		}
	}
}

// addHoldsAndWaits adds the holds, waiting-list entries and captions of a response to its result.
func addHoldsAndWaits(r *dems.Result, c *dems.Command, body *dems.ResultBody) {
	captioned := func(event dems.EventKey, caption dems.Caption) dems.EventKey {
		one := dems.EventCaption{Event: event, Caption: caption}
		if caption != (dems.Caption{}) && !slices.Contains(r.Captions, one) { // a booking and a hold may share it
			r.Captions = append(r.Captions, one)
		}
		return event
	}
	for i, booking := range body.Bookings {
		captioned(r.Bookings[i], booking.Caption)
	}

	for _, h := range append(slices.Clip(body.Holds), body.Hold) {
		if h != (dems.HoldBody{}) {
			event := captioned(h.Key(), h.Caption)
			r.Holds = append(r.Holds, dems.Hold{
				Customer: h.Customer, Event: event, Expires: h.Expires, Offer: h.Offer, Party: h.Party,
			})
		}
	}
	for _, w := range append(slices.Clip(body.Waits), body.Wait) {
		if w != (dems.WaitBody{}) {
			event := captioned(cmp.Or(w.Key(), c.Event), w.Caption)
			r.Waits = append(r.Waits, dems.Wait{
				Customer: w.Customer, Event: event, Position: w.Position, Party: w.Party,
			})
		}
	}

	for _, e := range body.Released {
		r.Released = append(r.Released, dems.SeatEffect{
			Customer: e.Customer, Event: e.Key(), Outcome: e.Outcome, Reason: e.Reason, Expires: e.Expires,
			Party: e.Party,
		})
	}
}

// fits reports whether a response is about what was asked, and its outcome is one that the operation can have.
func fits(c *dems.Command, r *dems.Result) bool {
	isEvent, booking := r.Event.Key == c.Event, r.Booking
	if c.Event.Type == 0 {
		booking = dems.EventKey{ID: booking.ID}
	}
	isBooking := booking == c.Event && r.Old == c.OldEvent && r.Customer == c.Customer
	isHold := len(r.Holds) == 1 && r.Holds[0].Event == c.Event && r.Holds[0].Customer == c.Customer
	isWait := len(r.Waits) == 1 && r.Waits[0].Event == c.Event && r.Waits[0].Customer == c.Customer

	switch c.Op {
	case dems.PutOrder, dems.GetOrder, dems.CancelOrder:
		return fitsOrder(c, r)
	case dems.CancelTicket, dems.CheckIn, dems.UndoCheckIn, dems.CheckOut, dems.GetTicket, dems.ReplaceTicket:
		return fitsTicket(c, r)
	case dems.ReseatTicket:
		return r.Outcome == dems.Reseated && len(r.Tickets) > 0 && r.Tickets[0].Number == c.Ticket
	case dems.PutPlan, dems.RemovePlan:
		return len(r.Plans) == 1 && r.Plans[0].ID == c.Plan.ID
	case dems.HoldSeat:
		return isHold && r.Outcome == dems.Held
	case dems.ReleaseHold:
		return isHold && r.Outcome == dems.Released
	case dems.JoinWaitlist:
		return isWait && r.Outcome == dems.Waiting
	case dems.LeaveWaitlist:
		return isWait && r.Outcome == dems.Left
	case dems.AddEvent:
		return isEvent && (r.Outcome == dems.Created || r.Outcome == dems.Updated)
	case dems.RemoveEvent:
		return isEvent && r.Outcome == dems.Removed && !slices.ContainsFunc(r.Affected,
			func(a dems.Affected) bool { return a.Outcome != dems.Rebooked && a.Outcome != dems.Cancelled })
	case dems.GetEvent, dems.ListWaitlist:
		return isEvent
	case dems.ListEventAvailability:
		return r.Type == c.Event.Type && r.TypeName == c.Event.TypeName &&
			!slices.ContainsFunc(r.Events, func(v dems.EventView) bool { return !v.Key.SameType(c.Event) })
	case dems.BookEvent:
		return isBooking && r.Outcome == dems.Booked
	case dems.CancelEvent:
		return isBooking && r.Outcome == dems.Cancelled
	case dems.SwapEvent:
		return isBooking && r.Outcome == dems.Swapped
	}
	return isBooking
}

// refusals is true for the codes with which the booking rules can legitimately reject the traffic's requests.
var refusals = func() map[dems.Code]bool {
	// Requests are well-formed, have fresh keys, add few types and plans, and trigger no bug.
	impossible := []dems.Code{
		dems.IdempotencyKeyReused, dems.UpgradeRequired, dems.TooManyTypes, dems.TooManyPlans, dems.CommandFailed,
	}

	codes := make(map[dems.Code]bool)
	for _, op := range dems.Ops() {
		for _, code := range op.Refusals() {
			isSyntax := code <= dems.InvalidIdempotencyKey
			codes[code] = !isSyntax && !slices.Contains(impossible, code)
		}
	}
	return codes
}()

// attemptOf returns the outcome that an error of the client means.
func attemptOf(c *dems.Command, err error) attempt {
	got := attempt{outcome: history.Unknown, err: err}
	if codeText.MatchString(err.Error()) {
		got.err = errors.New(withoutCodes(err.Error()))
	}

	failure, ok := errors.AsType[*client.Error](err)
	switch {
	case ok && refusals[failure.Code]:
		return refusalOf(c, failure)
	case ok && (failure.Code == dems.Unavailable || failure.Code == dems.RateLimited):
		got.outcome = history.Failed
	case !ok || failure.Code != dems.Indeterminate && failure.Code != dems.NoMajority:
		// The front end failed inside, its response cannot be read, or it rejects a request that nothing is wrong with.
		got.problem = got.err.Error()
	}
	if !c.Op.Mutates() {
		got.outcome = history.Failed // a read has no effect that could matter
	}
	return got
}
