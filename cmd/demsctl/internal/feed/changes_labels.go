package feed

import (
	"context"

	"dems"
)

// relabel replaces the categories of the seats in a change with their labels.
func (c *changePrinter) relabel(ctx context.Context, change *dems.Change) {
	// Take each event's seating plan from the feed where possible. That saves a request per event, and also works for
	// events that have since been removed.
	if change.Op == dems.AddEvent && (change.Outcome == dems.Created || change.Patch.Changes(dems.ParamPlan)) {
		c.labels.SetPlan(change.Event, change.Patch.Apply(dems.Details{}).Plan)
	}
	if change.Plan != nil {
		c.labels.ForgetPlan(change.Plan.ID)
	}

	label := func(event dems.EventKey, category *string) { *category = c.labels.Name(ctx, event, *category) }
	label(change.Event, &change.Party.Category)
	for i := range change.Regrouped {
		label(change.Event, &change.Regrouped[i].Category)
	}
	for i := range change.Affected {
		label(change.Event, &change.Affected[i].Category)
	}
	for i := range change.Effects {
		label(change.Effects[i].Event, &change.Effects[i].Category)
	}
	for i := range change.Dropped {
		label(change.Dropped[i].Event, &change.Dropped[i].Category)
	}
	for _, order := range change.Orders {
		for i := range order.Items {
			label(order.Items[i].Event, &order.Items[i].Category)
		}
	}
}
