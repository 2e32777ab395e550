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
	Places []PlanPlace `json:"places"` // in the order of the letters of a PlacesView
}

// PlanPlace is one place of a plan.
type PlanPlace struct {
	Place       string `json:"place"` // as in Stalls/A/7
	Category    string `json:"category,omitzero"`
	AisleBefore bool   `json:"aisleBefore,omitzero"` // an aisle is to its left
}

// PlanList is the result of Plans, by ID.
type PlanList struct {
	Reply
	Plans []dems.Plan `json:"plans"` // without their rows
}

// PlacesView is the result of Places.
type PlacesView struct {
	Reply
	dems.PlaceMap
}

// PutPlan makes or replaces a plan. While an event uses the plan, only its drawing can change: another name or other
// rows are refused with PlanInUse.
func (c *Client) PutPlan(ctx context.Context, plan dems.Plan) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.PutPlan, Plan: &plan})
}

// RemovePlan removes a plan that no event uses.
func (c *Client) RemovePlan(ctx context.Context, id dems.PlanID) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.RemovePlan, Plan: &dems.Plan{ID: id}})
}

// GetPlan returns a plan with its rows and its drawing. Every role may ask.
func (c *Client) GetPlan(ctx context.Context, id dems.PlanID) (*PlanView, error) {
	if !id.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongPlanID}
	}
	return browseSeating[PlanView](ctx, c, "/v1/plans/"+string(id))
}

// ExpandPlan is GetPlan with a list of all places.
func (c *Client) ExpandPlan(ctx context.Context, id dems.PlanID) (*ExpandedPlan, error) {
	if !id.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: wrongPlanID}
	}
	return browseSeating[ExpandedPlan](ctx, c, "/v1/plans/"+string(id)+"?expand=true")
}

// Plans returns the plans of all cities. Every role may ask.
func (c *Client) Plans(ctx context.Context) (*PlanList, error) {
	return browseSeating[PlanList](ctx, c, "/v1/plans")
}

// Places returns which places of an event were free less than a second ago. Every role may ask. For an event without
// a plan the error is PlanNotFound.
func (c *Client) Places(ctx context.Context, event dems.EventKey) (*PlacesView, error) {
	command := dems.Command{Op: dems.GetEvent, Event: event}
	if code := dems.Cities(nil).CheckParameters(&command); code != dems.OK {
		return nil, refusal(code)
	}
	return browseSeating[PlacesView](ctx, c, command.Target()+"/places")
}

func browseSeating[T any, A answer[T]](ctx context.Context, c *Client, path string) (*T, error) {
	view, err := fetch[T, A](ctx, c, &request{method: http.MethodGet, path: path, user: c.user})
	return view, explainOlder(err, dems.UpgradeRequired)
}
