package accountlimits

import (
	"context"
	"slices"
	"strings"
	"time"

	"dems"
)

// CanBook reports whether op can give its customer a ticket, or change one. Joining a waiting list counts, too. Otherwise,
// two accounts could pass a seat back and forth, with two emails each time.
func CanBook(op dems.Op) bool {
	switch op {
	case dems.BookEvent, dems.PutOrder, dems.SwapEvent, dems.ReplaceTicket, dems.ReseatTicket, dems.JoinWaitlist:
		return true
	}
	return false
}

// book executes a booking within the daily limit. It counts the booking in advance, so that simultaneous ones can't
// exceed the limit, and takes that back if nothing was booked. An unknown outcome stays counted, because a caller can
// cause one by disconnecting.
func (c *Cluster) book(ctx context.Context, who caller, command *dems.Command, execute execution) error {
	allowed := c.limits.bookings.of(who)
	// Even at the limit, a guest who has missed a response must learn that she has a ticket.
	isRetry := c.limits.bookingKeys.has(who, command)

	var pause time.Duration
	if !isRetry {
		pause = allowed.Take(1)
	}
	isCounted := !isRetry && pause == 0

	// An order can also be repeated without a key, or lose seats. Only a read shows that, so the usual new order, which
	// has a key and is within the limit, is spared it.
	var before *dems.Order
	if pause > 0 || command.Key == "" {
		before = c.bookedOrder(ctx, command)
	}
	// A concurrent cancellation can make that read outdated. The order then overdraws the allowance, so it works only once.
	if pause > 0 && (!onlyKeeps(command, before) || allowed.IsOverdrawn()) {
		c.config.Omitted(who.account)
		return errTooManyBookings(pause)
	}

	result, err := execute(ctx)
	isDone := err == nil && hasTakenEffect(result)
	mayHaveBooked := isUnknown(err) || isDone && !hasOnlyTicketsOf(result.Order, before)
	switch mustCount := mayHaveBooked && c.limits.bookingKeys.add(who, command); {
	case isCounted && !mustCount:
		allowed.Refund(1)
	case !isCounted && mustCount:
		allowed.Charge(1)
	}
	if isDone && !mayHaveBooked && seatsOf(result.Order) < seatsOf(before) {
		c.countPartialCancellation(who)
	}
	return err
}

// countPartialCancellation counts the cancellation of some of an order's tickets as a booking of the mailbox. Each causes an
// email, so an order could otherwise cause one for every seat.
func (c *Cluster) countPartialCancellation(who caller) {
	c.limits.bookings.mailboxes.Charge(who.mailbox)
}

func seatsOf(order *dems.Order) (seats uint32) {
	for _, item := range order.Items {
		seats += item.Seats
	}
	return seats
}

// bookedOrder returns the booked order that command would update, or nil.
func (c *Cluster) bookedOrder(ctx context.Context, command *dems.Command) *dems.Order {
	if command.Op != dems.PutOrder {
		return nil
	}
	result, err := c.config.Nodes.ReadUnlogged(ctx, command.Lookup())
	if err != nil || result.Order == nil || result.Order.State != dems.Booked {
		return nil
	}
	return result.Order
}

// onlyKeeps reports whether command asks for no seat that order lacks. order may be nil.
func onlyKeeps(command *dems.Command, order *dems.Order) bool {
	return order != nil && !slices.ContainsFunc(command.OrderItems(), func(wanted dems.Item) bool {
		return !slices.ContainsFunc(order.Items, func(had dems.OrderItem) bool { return isPartOf(wanted, had.Item) })
	})
}

func isPartOf(wanted, had dems.Item) bool {
	places := slices.Collect(had.Places.All())
	for place := range wanted.Places.All() {
		if !slices.ContainsFunc(places, func(own string) bool { return strings.EqualFold(own, place) }) {
			return false
		}
	}
	return wanted.Event == had.Event && strings.EqualFold(wanted.Category, had.Category) && wanted.Seats <= had.Seats
}

// hasOnlyTicketsOf reports whether every ticket of order was in before, at the same seat. Both may be nil.
func hasOnlyTicketsOf(order, before *dems.Order) bool {
	if order == nil || before == nil {
		return false
	}

	had := map[uint64]bool{}
	for _, item := range before.Items {
		for _, ticket := range item.Tickets {
			had[ticket.Number] = true
		}
	}
	isNew := func(ticket dems.Ticket) bool { return !had[ticket.Number] }
	return !slices.ContainsFunc(order.Items, func(item dems.OrderItem) bool {
		return item.FormerPlaces != "" || slices.ContainsFunc(item.Tickets, isNew)
	})
}
