package client

import (
	"context"
	"net/http"

	"dems"
)

// PlanView is the result of GetPlan.
type PlanView struct {
	Reply
	Plan dems.Plan `json:"plan"`
}

// ExpandedPlan is the result of ExpandPlan.
type ExpandedPlan struct {
	Reply
	Plan   dems.Plan   `json:"plan"`
	Places []PlanPlace `json:"places"` // every seat, in the same order as the characters in a PlacesView
}

// PlanPlace is a numbered seat in a seating plan.
type PlanPlace struct {
	Place       string `json:"place"` // the seat number, such as Stalls/A/7
	Category    string `json:"category,omitzero"`
	AisleBefore bool   `json:"aisleBefore,omitzero"` // there is an aisle to the left of the seat
}

// PlanList is the result of Plans, sorted by ID.
type PlanList struct {
	Reply
	Plans []dems.Plan `json:"plans"` // without their rows
}

// PlacesView is the result of Places.
type PlacesView struct {
	Reply
	dems.PlaceMap
}

// PutPlan creates or replaces a seating plan. While an event uses the plan, you can change only its drawing. Changing
// its name or rows fails with PlanInUse.
func (c *Client) PutPlan(ctx context.Context, plan dems.Plan) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.PutPlan, Plan: &plan})
}

// RemovePlan removes a seating plan. It fails if an event uses the plan.
func (c *Client) RemovePlan(ctx context.Context, id dems.PlanID) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemovePlan, Plan: &dems.Plan{ID: id}})
}

// GetPlan returns a seating plan with its rows and drawing. Any role can call it.
func (c *Client) GetPlan(ctx context.Context, id dems.PlanID) (*PlanView, error) {
	if !id.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongPlanID}
	}
	return browseSeating[PlanView](ctx, c, "/v1/plans/"+string(id))
}

// ExpandPlan is like GetPlan, but also lists every individual seat.
func (c *Client) ExpandPlan(ctx context.Context, id dems.PlanID) (*ExpandedPlan, error) {
	if !id.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongPlanID}
	}
	return browseSeating[ExpandedPlan](ctx, c, "/v1/plans/"+string(id)+"?expand=true")
}

// Plans returns the seating plans of all cities. Any role can call it.
func (c *Client) Plans(ctx context.Context) (*PlanList, error) {
	return browseSeating[PlanList](ctx, c, "/v1/plans")
}

// Places reports which of an event's numbered seats are free. The data is less than a second old, and any role can read
// it. If the event has no seating plan, the call fails with PlanNotFound.
func (c *Client) Places(ctx context.Context, event dems.EventKey) (*PlacesView, error) {
	command := dems.Command{Op: dems.GetEvent, Event: event}
	if code := dems.Cities(nil).CheckParameters(&command); code != dems.OK {
		return nil, refusal(code)
	}
	return browseSeating[PlacesView](ctx, c, command.Target()+"/places")
}

func browseSeating[T any, A answer[T]](ctx context.Context, c *Client, path string) (*T, error) {
	return fetch[T, A](ctx, c, &request{method: http.MethodGet, path: path, user: c.user})
}
