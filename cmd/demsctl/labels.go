package main

import (
	"cmp"
	"context"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// labels puts the labels of categories into the results of operations.
type labels struct{ *cli.Labels }

func newLabels(api *client.Client) labels { return labels{cli.NewLabels(api)} }

// apply replaces the category names in result with their labels, unless the output is JSON. An event's list of
// categories shows both, because users need the names for commands.
func (l labels) apply(ctx context.Context, p *cli.Program, asked *dems.Command, result *dems.ResultBody) {
	if p.Output == "json" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cli.LabelTimeout)
	defer cancel()

	if event := &result.Event; event.Key().Valid() {
		l.SetPlan(event.Key(), event.Plan)
		l.addTo(ctx, event)
	}
	for i := range result.Events {
		l.addTo(ctx, &result.Events[i])
	}

	// Labels come from seating plans. An event with unnumbered seats rarely has one, so don't spend a request on
	// finding out unless mayHavePlan is set.
	relabel := func(event dems.EventKey, category *string, mayHavePlan bool) {
		if !event.Valid() {
			event = cmp.Or(result.Event.Key(), asked.Event)
		}
		if l.KnowsPlan(event) || mayHavePlan {
			*category = l.Name(ctx, event, *category)
		}
	}
	eachCategory(result, relabel)
}

// addTo appends the label to each name in event.ByCategory, such as "stalls (Orchestra)".
func (l labels) addTo(ctx context.Context, event *dems.EventBody) {
	if event.Plan == "" {
		return
	}

	l.SetPlan(event.Key(), event.Plan)
	for i, category := range categoriesOf(event) {
		if label := l.Name(ctx, event.Key(), category.Name); label != category.Name {
			(*event.ByCategory)[i].Name += " (" + label + ")"
		}
	}
}

// eachCategory calls visit for the category of every booking, hold, waiting-list entry, ticket and order item in r.
// event is zero if that part of r doesn't identify it. mayHavePlan says whether a seating plan is worth looking up.
func eachCategory(r *dems.ResultBody, visit func(event dems.EventKey, category *string, mayHavePlan bool)) {
	party := func(event dems.EventKey, p *dems.Party) { visit(event, &p.Category, p.Places != "") }
	booking := func(b *dems.BookingBody) {
		party(b.Key(), &b.Party)
		for i, t := range ticketsOf(b) {
			visit(b.Key(), &(*b.Tickets)[i].Category, t.Place != "")
		}
	}

	booking(&r.Booking)
	booking(&r.New)
	for i := range r.Bookings {
		booking(&r.Bookings[i])
	}

	party(r.Hold.Key(), &r.Hold.Party)
	for i := range r.Holds {
		party(r.Holds[i].Key(), &r.Holds[i].Party)
	}
	visit(r.Wait.Key(), &r.Wait.Category, true)
	for i := range r.Waits {
		visit(r.Waits[i].Key(), &r.Waits[i].Category, true)
	}

	for i := range r.Affected {
		party(dems.EventKey{}, &r.Affected[i].Party)
	}
	for i := range r.Released {
		party(r.Released[i].Key(), &r.Released[i].Party)
	}

	if t := r.Ticket; t != nil {
		// Door staff need the label even if the ticket has no seat number, as in a standing area.
		visit(dems.EventKey{Type: t.Type, TypeName: t.TypeName, ID: t.ID}, &t.Category, true)
	}
	for i, item := range cmp.Or(r.Order, new(dems.OrderBody)).Items {
		visit(item.Item().Event, &r.Order.Items[i].Category, item.Places != "")
	}
}
