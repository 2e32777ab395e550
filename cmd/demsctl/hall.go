package main

import (
	"context"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/seating"
)

// This file contains the checks and notes of event add and event show that concern an event's seating plan.

// layoutOf fetches and compiles the seating plan id. It returns nil if id is empty.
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

// statedCapacity returns the event's current fixed capacity, if asked assigns a seating plan without setting a
// capacity. noteHall uses it to report an increase. It returns 0 for other requests, and if the capacity is automatic.
func statedCapacity(ctx context.Context, api *client.Client, asked *dems.Command) uint32 {
	if asked.Patch == nil || asked.Patch.Details.Plan == "" || asked.Capacity != 0 || asked.CapacityFollows {
		return 0
	}

	present, err := api.GetEvent(ctx, asked.Event)
	if err != nil || present.Event.CapacityFollows { // leave it to the actual request to report an error
		return 0
	}
	return present.Event.Capacity
}

// noteHall prints notes about event's capacity. It lists the categories that are not in the seating plan, which are
// sold in addition to the numbered seats. It also says if the capacity leaves seats unsold, or has risen above stated,
// the result of statedCapacity.
func noteHall(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command, event *dems.EventBody, stated uint32) {
	note := func(text string) {
		if text != "" {
			p.Note(text)
		}
	}
	if stated != 0 {
		note(importer.LiftedNote(stated, event.Capacity))
	}

	// Without a seating plan, a request that sets both categories and a capacity may intend them to share that
	// capacity, so it gets no note.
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
