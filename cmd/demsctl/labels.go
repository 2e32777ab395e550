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

// apply replaces the categories of an answer with their labels, unless it is printed as JSON. Those of the event itself
// keep their IDs, too, because commands need them.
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

	// Most categories without places have no plan either, so they are not worth a request.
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

// addTo writes the labels after the IDs of an event's own categories, with a space between them.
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

// eachCategory calls visit with the category of all seats in an answer, and with their event if the answer repeats that.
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
		visit(dems.EventKey{Type: t.Type, TypeName: t.TypeName, ID: t.ID}, &t.Category, true) // a door must know a standing area, too
	}
	for i, item := range cmp.Or(r.Order, new(dems.OrderBody)).Items {
		visit(item.Item().Event, &r.Order.Items[i].Category, item.Places != "")
	}
}
