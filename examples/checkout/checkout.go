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
	decline     bool // the card is declined
}

// put returns the request that holds the order for some seconds, or books it for 0.
func (o order) put(seconds uint32) dems.Command {
	// The same step of the same order always has the same key, so a repetition returns the first answer.
	// The hash keeps the key short.
	key := sha256.Sum256(fmt.Append(nil, o.customer, " ", o.number, " ", seconds > 0))

	return dems.Command{
		Op: dems.PutOrder, Customer: o.customer, Party: dems.Party{OrderID: o.number}, Items: &o.items,
		Seconds: seconds, Key: fmt.Sprintf("%x", key),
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
	held, err := api.Do(ctx, o.put(o.holdSeconds))

	switch dems.CodeOf(err) {
	case dems.OK:
		fmt.Println("held until", held.Order.Expires.Format(time.RFC3339))
		return nil
	case dems.AlreadyBooked: // by a run so long ago that its keys are forgotten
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
	_, err := api.Do(ctx, o.put(0))

	switch dems.CodeOf(err) {
	case dems.OK:
		fmt.Println("booked")
		return nil
	case dems.EventFull, dems.EventNotFound, dems.SalesClosed, dems.MonthlyLimit, dems.TooManySeats,
		dems.UnknownCategory:
		return fmt.Errorf("%w: %w", errRefund, err)
	}
	return fmt.Errorf("run this order again: %w", err)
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
