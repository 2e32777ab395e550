package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/pages"
	"dems/internal/program/input"
)

// seatingRoutes returns the routes that read plans and the places of events.
func (b *browser) seatingRoutes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/events/{eventType}/{eventID}/places", may: known, public: true,
			serve: b.places, join: b.join},
		{method: http.MethodGet, path: "/v1/plans", may: known, public: true, parameters: []string{"city"},
			serve: b.plans, join: b.awaitNewPlans},
		{method: http.MethodGet, path: "/v1/plans/{planID}", may: known, public: true, parameters: []string{"expand"},
			serve: b.plans, join: b.awaitNewPlans},
	}
}

// places serves the map of an event.
func (b *browser) places(ctx context.Context, x *exchange) error {
	if err := b.authenticator.checkUser(x); err != nil {
		return err
	}

	request := dems.Request{EventType: x.variables["eventType"], EventID: x.variables["eventID"]}
	browse, err := b.catalogue.parseBrowse(ctx, &request)
	if err != nil {
		return err
	}

	browse.Subject = dems.BrowsePlaces
	return b.servePage(ctx, x, browse)
}

// awaitNewPlans waits until the page that is held has had its time. That comes before the request takes a place, so all
// visitors behind one address wait together, and share the next page.
func (b *browser) awaitNewPlans(x *exchange) (isServed bool, err error) {
	x.awaitedQuery = x.request.URL.RawQuery
	return false, b.pages.AwaitExpiry(x.request.Context(), x.pageKey())
}

// plans serves a plan, or a list of plans. It shows every change that was acknowledged before the request.
func (b *browser) plans(ctx context.Context, x *exchange) error {
	if err := b.authenticator.checkUser(x); err != nil {
		return err
	}

	browse, err := b.catalogue.parseBrowse(ctx, &dems.Request{City: x.parameter("city")})
	if err != nil {
		return err
	}
	browse.Subject = dems.BrowsePlans

	if text, isNamed := x.variables["planID"]; isNamed {
		id, valid := dems.ParsePlanID(text)
		if !valid {
			return api.Malformed("%s is not a valid seating plan ID. Use a city, a colon and a name, such as TOR:main.",
				api.Shown(text))
		}
		browse.Plan = id
	}

	if err := x.readExpand(); err != nil {
		return err
	}
	if x.request.URL.RawQuery != x.awaitedQuery { // expand had another spelling
		if err := b.pages.AwaitExpiry(ctx, x.pageKey()); err != nil {
			return err
		}
	}
	return b.servePage(ctx, x, browse)
}

// readExpand gives the parameter expand one spelling, so that all who ask for the long page share it.
func (x *exchange) readExpand() error {
	if !x.query.Has("expand") {
		return nil
	}

	text := x.query.Get("expand")
	expands, err := strconv.ParseBool(strings.ToLower(input.Trim(text)))
	if err != nil {
		return api.Malformed("expand must be true or false, not %s.", api.Shown(text))
	}

	x.request.URL.RawQuery = ""
	if expands {
		x.request.URL.RawQuery = pages.Expand
	}
	return nil
}
