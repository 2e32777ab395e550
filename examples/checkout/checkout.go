package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"dems"
	"dems/client"
)

var (
	errDeclined = errors.New("the card was declined")
	errRefund   = errors.New("this order got no seats; refund the payment")
)

// order is what the shop stores before it asks DEMS for anything.
type order struct {
	number      string // unique for the customer
	customer    dems.UserID
	items       []dems.Item
	holdSeconds uint32
	decline     bool           // the card is declined
	from        *dems.OrderKey // a held order whose seats it takes over, or nil
	*progress
}

// progress is what the shop stores with the order after each step.
type progress struct {
	heldRevision uint64          // of the cart that the customer pays for
	heldItems    []dems.ItemBody // of that cart, with the places and ticket types that a request may leave open
	wasBooked    bool            // it stays true after a refund
}

// put returns the request of a step. It holds the order for some seconds, or books it for 0.
func (o order) put(step string, seconds uint32, condition dems.Precondition) dems.Command {
	// The same step of the same order always has the same key, so a repetition returns the first answer.
	// The hash keeps the key short.
	key := sha256.Sum256(fmt.Append(nil, o.customer, " ", o.number, " ", step))

	return dems.Command{
		Op: dems.PutOrder, Customer: o.customer, Party: dems.Party{OrderID: o.number}, Items: &o.items,
		Seconds: seconds, If: condition, Key: fmt.Sprintf("%x", key),
	}
}

// checkout sells an order. After a crash, run it again.
func checkout(ctx context.Context, api *client.Client, o order) error {
	if err := hold(ctx, api, o); err != nil {
		return err
	}

	if err := pay(o); err != nil {
		return errors.Join(err, paymentFailed(ctx, api, o))
	}
	return paymentSucceeded(ctx, api, o)
}

// hold takes all the seats or none. That includes seats that a waiting list has offered to the customer.
func hold(ctx context.Context, api *client.Client, o order) error {
	if o.wasBooked {
		return nil
	}
	request := o.put("hold", o.holdSeconds, dems.Precondition{})
	request.FromOrder = o.from
	held, err := api.Do(ctx, request)

	switch dems.CodeOf(err) {
	case dems.OK:
		o.heldRevision, o.heldItems = held.Order.Revision, held.Order.Items
		fmt.Println("held until", held.Order.Expires.Format(time.RFC3339))
		return nil
	case dems.AlreadyBooked: // by a run so long ago that its keys are forgotten
		o.wasBooked = true
		return nil
	case dems.Unavailable, dems.RateLimited, dems.Indeterminate, dems.NoMajority, dems.Internal:
		return fmt.Errorf("run this order again: %w", err)
	}
	return fmt.Errorf("no seat: %w", err)
}

// pay stands for the payment provider, which also gets the order number as its idempotency key.
func pay(o order) error {
	if o.decline {
		return errDeclined
	}

	fmt.Println("paid")
	return nil
}

// paymentSucceeded books the order. The provider may report a payment twice, or after the hold has expired.
func paymentSucceeded(ctx context.Context, api *client.Client, o order) error {
	err := confirm(ctx, api, o)

	switch dems.CodeOf(err) {
	case dems.OK:
		o.wasBooked = true
		fmt.Println("booked")
		return nil
	case dems.EventFull, dems.EventNotFound, dems.SalesClosed, dems.MonthlyLimit, dems.TooManySeats,
		dems.UnknownCategory, dems.UnknownTicketType, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether,
		dems.PreconditionFailed, dems.AmbiguousTickets:
		return fmt.Errorf("%w: %w", errRefund, err)
	}
	return fmt.Errorf("run this order again: %w", err)
}

// confirm books the cart that was paid for. With its revision, it overwrites neither another cart, nor a transfer, nor
// the refund of a ticket. An order that is gone has expired or was refunded, and only wasBooked says which.
func confirm(ctx context.Context, api *client.Client, o order) error {
	if o.wasBooked {
		return nil
	}

	_, err := api.Do(ctx, o.put("confirm", 0, dems.Precondition{Revision: o.heldRevision}))
	if !errors.Is(err, dems.PreconditionFailed) {
		return err
	}

	found, err := api.GetOrder(ctx, o.customer, o.number)
	if err == nil && found.Order.State == dems.Booked { // by a run that crashed before it stored that
		return nil
	}
	if err != nil && !errors.Is(err, dems.OrderNotFound) {
		return err
	}

	// If the hold has only expired, seats may still be free.
	_, err = api.Do(ctx, o.put("late", 0, dems.Precondition{Absent: true}))
	return err
}

// paymentFailed gives the seats to the next customer now, and not only when the hold expires. However late
// the report comes, it touches no other order, and no order that is booked.
func paymentFailed(ctx context.Context, api *client.Client, o order) error {
	_, err := api.ReleaseOrder(ctx, o.customer, o.number)

	isOver := errors.Is(err, dems.OrderNotFound) || errors.Is(err, dems.AlreadyBooked)
	if isOver {
		return nil
	}
	return err
}

// sendTickets follows the changes until the order is booked. A shop has one such follower for all
// customers, which stores its position.
func sendTickets(ctx context.Context, api *client.Client, o order, send func(dems.Position, dems.TicketBody)) error {
	for change, err := range api.Changes(ctx, client.ChangesQuery{Follow: true, Customer: o.customer}) {
		if err != nil {
			return err
		}
		if change.Op != dems.PutOrder || change.OrderID != o.number || change.Outcome != dems.Booked {
			continue
		}

		// The feed has no codes, so they come from the order as it is now.
		found, err := api.GetOrder(ctx, o.customer, o.number)
		if err != nil {
			return fmt.Errorf("no tickets: %w", err)
		}

		for _, item := range found.Order.Items {
			for _, ticket := range item.Tickets {
				send(change.ID, ticket)
			}
		}
		return nil
	}
	return ctx.Err()
}

// mail is the place to send the ticket's code to the customer. The code is a secret, so it must not be logged.
func mail(change dems.Position, _ dems.TicketBody) {
	fmt.Println("ticket sent for change", change)
}
