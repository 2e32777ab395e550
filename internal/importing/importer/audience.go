package importer

import (
	"context"
	"maps"
	"slices"

	"dems"
)

// Audience counts the customers whom an import gives a ticket or news about their event.
type Audience struct {
	Recipients  int `json:"recipients"`
	Unreachable int `json:"unreachable"` // they have no address, or an undeliverable one
}

// affected has the customers whom a preview has booked, and the events whose time or venue it has changed.
type affected struct {
	customers map[dems.UserID]bool
	events    map[dems.EventKey]bool
}

// newsworthy has the fields of an event whose changes are emailed to its guests.
var newsworthy = []dems.Parameter{dems.ParamDate, dems.ParamEndDate, dems.ParamStartTime, dems.ParamEndTime, dems.ParamVenue}

// noteAffected enters a step that would succeed.
func (p *Plan) noteAffected(step *Step, all *affected) {
	for row := range step.Split() {
		command := &row.Command
		if present := p.events.get(command.Event); present != nil {
			row.Present = present.view()
		}
		isNews := func(c Change) bool { return slices.Contains(newsworthy, c.Field) }

		switch {
		case p.isOver(p.lastDay(command.Event.ID, new(row.After()))):
		case row.Expected == dems.Booked || command.Op == dems.BookEvent:
			all.customers[command.Customer] = true
		case row.Present.Booked > 0 && slices.ContainsFunc(row.Changes(), isNews):
			all.events[command.Event] = true
		}
	}
}

// Audience returns how many customers would get a message. tally must come from Preview. The result is nil unless
// Options.SendsMail is set and the import affects somebody.
func (p *Plan) Audience(ctx context.Context, cluster Cluster, tally *Tally) (*Audience, error) {
	customers, events := tally.affected.customers, tally.affected.events
	err := p.readListed(ctx, cluster, Query{Events: events}, func(line dems.ExportLine) error {
		if line.Kind == dems.ExportBooking && events[line.Event.Key] {
			customers[line.Customer] = true
		}
		return nil
	})
	if err != nil || len(customers) == 0 {
		return nil, err
	}

	audience, total := new(Audience), len(customers)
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
