package main

import (
	"context"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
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

// statedCapacity returns the capacity that an event has before a request that gives it a plan and no capacity, unless
// that follows its seats anyway. It returns 0 for other requests.
func statedCapacity(ctx context.Context, api *client.Client, asked *dems.Command) uint32 {
	if asked.Patch == nil || asked.Patch.Details.Plan == "" || asked.Capacity != 0 || asked.CapacityFollows {
		return 0
	}

	present, err := api.GetEvent(ctx, asked.Event)
	if err != nil || present.Event.CapacityFollows { // the request itself says what is wrong
		return 0
	}
	return present.Event.Capacity
}

// noteHall names the categories of an event that its plan lacks. They are sold on top of the places. It also says if the
// capacity leaves seats unsold, or is above the one that was stated before the request.
func noteHall(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command, event *dems.EventBody, stated uint32) {
	note := func(text string) {
		if text != "" {
			p.Note(text)
		}
	}
	if stated != 0 {
		note(importer.LiftedNote(stated, event.Capacity))
	}

	// Without a plan, categories may well share a capacity that comes with them.
	changesCategories := asked.Patch.Changes(dems.ParamCategories)
	isWanted := changesCategories && asked.Capacity == 0
	if event.Plan != "" {
		isWanted = asked.Op == dems.GetEvent || asked.Capacity != 0 || changesCategories || asked.Patch.Changes(dems.ParamPlan)
	}
	if !isWanted {
		return
	}

	layout, err := layoutOf(ctx, api, event.Plan)
	if err != nil {
		return // the operation has succeeded, and this is only advice
	}
	if layout != nil {
		note(importer.CountedNote(event.Plan, layout, event.Categories))
	}
	note(importer.UnsoldNote(event.Capacity, layout, event.Categories))
}
