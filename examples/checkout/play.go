package main

import (
	"context"
	"errors"
	"time"

	"dems"
)

// addPlay gives the web shop something to sell. In a real theatre, that is a manager's work.
func addPlay(ctx context.Context, endpoints []string) (event dems.EventKey, err error) {
	if err := event.UnmarshalText([]byte("play/TOR:tempest")); err != nil {
		return event, err
	}
	manager, err := connect(endpoints, dems.UserID{City: event.ID.City, Role: dems.Manager, Name: "example"})
	if err != nil {
		return event, err
	}
	defer manager.Close()

	plan := dems.Plan{ID: "TOR:example", Name: "Example hall"}
	for _, row := range []string{"A", "B", "C", "D", "E", "F"} {
		plan.Rows = append(plan.Rows, dems.PlanRow{Section: "Stalls", Row: row, Category: "stalls", Places: "1-4 | 5-14 | 15-18"})
	}
	plan.Rows = append(plan.Rows, dems.PlanRow{Section: "Balcony", Row: "A", Category: "balcony", Places: "1-8 | 9-16"})
	if _, err := manager.PutPlan(ctx, plan); err != nil {
		return event, err
	}
	if _, err := manager.AddType(ctx, "play", "Play"); err != nil {
		return event, err
	}

	date, _ := dems.ParseDate(time.Now().AddDate(0, 1, 0).Format(time.DateOnly))
	details := dems.Details{Title: "The Tempest", Date: date, Plan: plan.ID, SeatsPerCustomer: 6, Paid: true}
	details.TicketTypes = dems.NewTicketTypes("Adult", "Child")
	_, err = manager.PutEvent(ctx, event, 0, dems.NewPatch(details), dems.Precondition{Absent: true})
	if errors.Is(err, dems.PreconditionFailed) { // an earlier run has added it
		err = nil
	}
	return event, err
}
