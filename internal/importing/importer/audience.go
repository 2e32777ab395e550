package importer

import (
	"context"
	"maps"
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/mail/news"
)

// Audience counts the customers whom an import gives a ticket or news about their event.
type Audience struct {
	Recipients  int `json:"recipients"`
	Unreachable int `json:"unreachable"` // they have no address, or an undeliverable one
	// Waiting counts the waiting-list entries and offers of the events that get a new time or venue, below feature level
	// 11, where they get no message.
	Waiting int `json:"waiting,omitzero"`
}

// affected has the customers whom a preview has booked, and the events that it has removed, or given another time or venue.
type affected struct {
	customers map[dems.UserID]bool
	events    map[dems.EventKey]bool
}

// noteAffected enters a step that would succeed.
func (p *Plan) noteAffected(step *Step, all *affected) {
	for row := range step.Split() {
		command := &row.Command
		if present := p.events.get(command.Event); present != nil {
			row.Present = present.view()
		}
		isNews := func(c Change) bool { return news.IsWorthTelling(c.Field, c.Before, c.After) }

		switch {
		case p.isOver(dems.LastDayOf(command.Event.ID, new(row.After()))):
		case row.Expected == dems.Booked || command.Op == dems.BookEvent:
			all.customers[command.Customer] = true
		case row.Present.Booked+row.Present.Held+row.Present.Waiting == 0:
		case row.Expected == dems.Removed || slices.ContainsFunc(row.Changes(), isNews):
			all.events[command.Event] = true
		}
	}
}

// Audience returns how many customers would get a message. tally must come from Preview. The result is nil unless
// Options.SendsMail is set and the import affects somebody.
func (p *Plan) Audience(ctx context.Context, cluster Cluster, tally *Tally) (*Audience, error) {
	customers, events := tally.affected.customers, tally.affected.events
	waiting, err := p.readMovedEvents(ctx, cluster, events, customers)
	if err != nil || len(customers)+waiting == 0 {
		return nil, err
	}

	audience := &Audience{Waiting: waiting}
	total := len(customers)
	for _, g := range p.listed {
		if customers[g.customer] && g.setsAddress() && p.fateOf(g) == contactWritten {
			audience.Recipients++
			delete(customers, g.customer)
		}
	}

	for some := range slices.Chunk(slices.Collect(maps.Keys(customers)), dems.MaxPage) {
		found, err := cluster.Contacts(ctx, some)
		if err != nil {
			return nil, err
		}
		for _, stored := range found {
			if stored.Email != "" && !stored.Undeliverable {
				audience.Recipients++
			}
		}
	}
	audience.Unreachable = total - audience.Recipients
	return audience, nil
}

// readMovedEvents adds the guests who hear of a change to events to customers. It counts the waiting-list entries and
// offers whose guests don't.
func (p *Plan) readMovedEvents(ctx context.Context, cluster Cluster, events map[dems.EventKey]bool,
	customers map[dems.UserID]bool) (waiting int, _ error) {
	type offer struct {
		event    dems.EventKey
		customer dems.UserID
	}
	offers := make(map[offer]bool) // a hold can have a line for each seat

	tellsWaitlist := feature.Has(p.options.Catalogue.Level, feature.WaitingListMail)
	err := p.readListed(ctx, cluster, Query{Events: events, Holds: true, Waits: tellsWaitlist}, func(line dems.ExportLine) error {
		key := line.Event.Key
		if !events[key] {
			return nil
		}

		isOffer := line.Kind == dems.ExportHold && news.MayBeOffer(p.events.get(key).view().Details, line.OrderID)
		switch {
		case line.Kind == dems.ExportBooking, tellsWaitlist && (line.Kind == dems.ExportWait || isOffer):
			customers[line.Customer] = true
		case line.Kind == dems.ExportEvent && !tellsWaitlist:
			waiting += int(p.events.get(key).waiting)
		case isOffer:
			offers[offer{event: key, customer: line.Customer}] = true
		}
		return nil
	})
	return waiting + len(offers), err
}
