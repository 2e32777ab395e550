package imports

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/frontend"
)

// earlierCancellations returns the fingerprints of the customers who gave up a ticket of event below feature level 11, and
// of their orders, as far as the history still shows them.
// It may return later ones too, and customers who still have other tickets.
func (s *session) earlierCancellations(ctx context.Context, event dems.EventKey) ([]dems.GuestKey, error) {
	filter := dems.ChangeFilter{Type: event.Type, TypeName: event.TypeName, ID: event.ID}
	query := frontend.ChangesQuery{Start: frontend.StartOldest, Filter: filter, Limit: changesAtOnce}
	found := cancellations{event: event, carts: make(map[dems.OrderKey]bool)}
	for {
		page, err := s.readChanges(ctx, query, found.add)
		if errors.Is(err, dems.HistoryGone) && query.Start == frontend.StartAfter { // it has just been trimmed
			return s.earlierCancellations(ctx, event)
		}

		hasReachedRaise := !page.CheckedFrom.IsZero() && page.End.Compare(page.CheckedFrom) >= 0
		if err != nil || !page.More || hasReachedRaise {
			return found.left, err
		}
		query.Start, query.Continues = frontend.StartAfter, true
		query.After, query.Check = page.End, page.EndCheck
	}
}

// readChanges calls each for the changes of one page.
func (s *session) readChanges(ctx context.Context, query frontend.ChangesQuery, each func(*dems.Change)) (frontend.ChangePage, error) {
	page, err := s.config.Cluster.Changes(ctx, query)
	if err != nil {
		return page, err
	}
	for change, err := range page.Changes {
		if err != nil {
			return page, err
		}
		each(change)
	}
	return page, nil
}

// cancellations collects the customers who have given up tickets of one event since it was last created.
type cancellations struct {
	event dems.EventKey
	left  []dems.GuestKey
	carts map[dems.OrderKey]bool // the held orders, which have no tickets to give up
}

// add examines the next change that concerns the event.
func (c *cancellations) add(change *dems.Change) {
	customer, orderID := change.Customer, change.OrderID
	isOfEvent := change.Event == c.event
	dropsEvent := slices.ContainsFunc(change.Dropped, func(item dems.Item) bool { return item.Event == c.event })

	var hasLeft bool
	switch change.Op {
	case dems.RemoveEvent:
		if isOfEvent {
			c.left = nil
		}
	case dems.CancelEvent, dems.CancelTicket:
		hasLeft = isOfEvent
	case dems.SwapEvent:
		hasLeft = change.OldEvent == c.event
	case dems.ReplaceTicket:
		if old := change.Replaced; old != nil && old.Customer != customer {
			customer, orderID = old.Customer, old.OrderID
			hasLeft = isOfEvent
		}
	case dems.CancelOrder:
		hasLeft = dropsEvent && change.Outcome == dems.Cancelled
	case dems.PutOrder:
		order := dems.OrderKey{Customer: customer, ID: change.OrderID}
		isHeld := change.Outcome == dems.Held
		hasLeft = dropsEvent && !isHeld && !c.carts[order]
		if isHeld {
			c.carts[order] = true
		} else {
			delete(c.carts, order)
		}
	}

	if hasLeft {
		c.left = append(c.left, dems.GuestKey(customer.Fingerprint()))
	}
	if hasLeft && orderID != "" {
		c.left = append(c.left, dems.GuestKey(dems.OrderKey{Customer: customer, ID: orderID}.Fingerprint()))
	}
}
