package main

import (
	"context"
	"fmt"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/feature"
	"dems/internal/importing/importer"
	"dems/internal/seating"
)

// This file has what event add and event show do about an event's plan.

// keepLimit sends the capacity along with a plan if it is a limit. Below level 5 the plan would lift it.
func keepLimit(ctx context.Context, api *client.Client, asked *dems.Command) error {
	if asked.Patch == nil || asked.Patch.Details.Plan == "" || asked.Capacity != 0 || asked.CapacityFollows {
		return nil
	}

	registry, err := api.Registry(ctx)
	if err != nil {
		return err
	}
	var shown struct {
		Level uint8 `json:"level"`
	}
	if json.Unmarshal(registry.Body, &shown) == nil && feature.Has(shown.Level, feature.Ushering) {
		return nil
	}

	present, err := api.Do(ctx, dems.Command{Op: dems.GetEvent, Event: asked.Event})
	if cli.ExitStatus(err) == cli.ExitRefused { // the event is new, or the request itself will be refused
		return nil
	}
	if err != nil {
		return err
	}

	event := &present.Event
	layout, err := layoutOf(ctx, api, event.Plan)
	if err == nil && event.Capacity < layout.SeatsWith(event.Categories.All()) {
		asked.Capacity = event.Capacity
	}
	return err
}

// layoutOf returns nil for no plan.
func layoutOf(ctx context.Context, api *client.Client, id dems.PlanID) (*seating.Plan, error) {
	if id == "" {
		return nil, nil
	}

	view, err := api.GetPlan(ctx, id)
	if err != nil {
		return nil, err
	}
	return seating.Compile(view.Plan.Rows)
}

// noteCountedCategories names the categories of an event that its plan lacks. They are sold on top of the places.
// It also says if the capacity leaves places unsold.
func noteCountedCategories(
	ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command, event *dems.EventBody,
) {
	isWanted := asked.Op == dems.GetEvent || asked.Capacity != 0 ||
		asked.Patch.Changes(dems.ParamPlan) || asked.Patch.Changes(dems.ParamCategories)
	if !isWanted || event.Plan == "" {
		return
	}

	layout, err := layoutOf(ctx, api, event.Plan)
	if err != nil {
		return // the operation has succeeded, and this is only advice
	}

	if note := importer.CountedNote(event.Plan, layout, event.Categories); note != "" {
		p.Note(note)
	}

	places := layout.SeatsWithin(event.Categories.All())
	for name, seats := range event.Categories.All() {
		if _, isNumbered := layout.Category(name); !isNumbered {
			places -= seats
		}
	}
	if event.Capacity < places {
		p.Note(fmt.Sprintf("The stated capacity of %d leaves %d of %d places unsold; --capacity auto lets it follow the plan.",
			event.Capacity, places-event.Capacity, places))
	}
}
