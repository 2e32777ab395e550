package outbox

import (
	"context"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/mail/news"
)

// maxCheckedHolders limits the reads of an audience, because it takes one for each guest to tell an offer from other holds.
const maxCheckedHolders = 50

// Reach counts guests by whether they have a working address.
type Reach struct {
	Recipients     int           `json:"recipients"`
	Unreachable    int           `json:"unreachable"`
	UnreachableIDs []dems.UserID `json:"unreachableIDs"`
}

// Audience says who would get a message about an event.
type Audience struct {
	State string `json:"state"`
	Reach
	Finished bool `json:"finished,omitzero"`
	Waiting  int  `json:"waiting,omitzero"` // guests without a ticket who wait or have an offer; Reach doesn't count them
	// Waitlist divides those guests up. It is nil if the cluster's feature level lets no such message reach them.
	Waitlist *Reach `json:"waitlist,omitzero"`
}

// Audience returns the audience of an event, or EventNotFound.
func (o *Outbox) Audience(ctx context.Context, key dems.EventKey) (Audience, error) {
	audience, err := o.ticketHolders(ctx, key)
	if err != nil {
		return Audience{}, err
	}
	if !o.has(feature.WaitingListMail) {
		audience.Waiting, err = o.countWaiting(ctx, key)
		return audience, err
	}

	waitlist, err := o.readReach(ctx, cluster.OutboxSearch{GuestsOf: key, OnlyWaitlist: true})
	audience.Waitlist = &waitlist
	audience.Waiting = waitlist.Recipients + waitlist.Unreachable
	return audience, err
}

func (o *Outbox) readReach(ctx context.Context, search cluster.OutboxSearch) (Reach, error) {
	view, err := o.Cluster.Outbox(ctx, search)
	return Reach{Recipients: view.Audience.Reachable, Unreachable: view.Audience.Unreachable, UnreachableIDs: view.Audience.UnreachableIDs}, err
}

// ticketHolders returns the audience of an event without its waiting list.
func (o *Outbox) ticketHolders(ctx context.Context, key dems.EventKey) (Audience, error) {
	t, err := o.read(ctx, 0)
	if err != nil {
		return Audience{}, err
	}
	event, err := o.readEvent(ctx, key)
	if err != nil {
		return Audience{}, err
	}

	reach, err := o.readReach(ctx, cluster.OutboxSearch{GuestsOf: key})
	return Audience{State: modeNames[t.Head.Mode], Reach: reach, Finished: hasFinished(event)}, err
}

// countWaiting returns how many guests without a ticket wait for an event, or have an offer for it. From feature
// level 11 on, the nodes count them.
func (o *Outbox) countWaiting(ctx context.Context, key dems.EventKey) (int, error) {
	current, err := o.readAsManager(ctx, dems.Command{Op: dems.GetEvent, Event: key})
	if err != nil {
		return 0, err
	}
	holders, err := o.readPossibleOffers(ctx, &current.Event)
	if err != nil {
		return 0, err
	}

	count := int(current.Event.Waiting) // nobody with a ticket can be on the list, or have an offer
	if len(holders) > maxCheckedHolders {
		// Every hold then counts as an offer. Those guests aren't told either.
		return count + len(holders), nil
	}
	for customer := range holders {
		schedule, err := o.readSchedule(ctx, customer)
		if err != nil {
			return 0, err
		}
		if offerIn(schedule.Holds, key) != nil {
			count++
		}
	}
	return count, nil
}

// readPossibleOffers returns the customers whose held seats at event may be an offer.
func (o *Outbox) readPossibleOffers(ctx context.Context, event *dems.EventView) (map[dems.UserID]bool, error) {
	holders := map[dems.UserID]bool{}
	list := dems.Command{Op: dems.ListBookings, Event: event.Key, OnlyHeld: true, Limit: dems.MaxPage}
	for more := event.Held > 0; more; more = list.After != 0 {
		page, err := o.readAsManager(ctx, list)
		if err != nil {
			return nil, err
		}
		for _, seat := range page.Seats {
			if news.MayBeOffer(event.Details, seat.OrderID) {
				holders[seat.Customer] = true
			}
		}
		list.After = page.Next
	}
	return holders, nil
}

// RemovalAudience is like Audience, but its Reach includes the waiting list.
func (o *Outbox) RemovalAudience(ctx context.Context, key dems.EventKey) (Audience, error) {
	audience, err := o.ticketHolders(ctx, key)
	if err != nil {
		return Audience{}, err
	}
	waiting, err := o.readWaiting(ctx, key)
	if err != nil {
		return Audience{}, err
	}

	for some := range slices.Chunk(waiting, contactsPerRead) {
		found, _, err := o.Cluster.Contacts(ctx, cluster.ContactSearch{Customers: some})
		if err != nil {
			return Audience{}, err
		}
		audience.add(some, found.Contacts)
	}
	return audience, nil
}

func (a *Reach) add(customers []dems.UserID, contacts []cluster.Contact) {
	isReachable := map[dems.UserID]bool{}
	for _, c := range contacts {
		isReachable[c.Customer] = c.Address != "" && !c.Undeliverable
	}

	for _, customer := range customers {
		if isReachable[customer] {
			a.Recipients++
			continue
		}

		a.Unreachable++
		if a.Unreachable <= dems.MaxPage {
			a.UnreachableIDs = append(a.UnreachableIDs, customer)
		}
	}
}
