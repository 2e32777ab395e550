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

// seatingRoutes returns the routes that read seating plans and seat maps.
func (b *browser) seatingRoutes() []route {
	return []route{
		{method: http.MethodGet, path: "/v1/events/{eventType}/{eventID}/places", may: known, public: true,
			serve: b.places, join: b.join},
		{method: http.MethodGet, path: "/v1/plans", may: known, public: true, parameters: []string{"city"},
			serve: b.plans, join: b.joinNewPlans},
		{method: http.MethodGet, path: "/v1/plans/{planID}", may: known, public: true, parameters: []string{"expand"},
			serve: b.plans, join: b.joinNewPlans},
	}
}

// places serves the seat map of an event, which shows the numbered seats that are free.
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

// joinNewPlans implements route.join for seating plans. The response must reflect every acknowledged change, so a page
// that was requested earlier can't be used, and joinNewPlans first waits until it has expired.
//
// The wait comes before the load limits. When a crowd opens a seat map, one request then fetches the next page, and the
// others share it without counting as reads in progress.
func (b *browser) joinNewPlans(x *exchange) (isServed bool, err error) {
	x.awaitedQuery = x.request.URL.RawQuery
	if err := b.pages.AwaitExpiry(x.request.Context(), x.pageKey()); err != nil {
		return false, err
	}
	return b.join(x)
}

// plans serves a seating plan, or a list of them. It shows every change that was acknowledged before the request.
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
	if x.request.URL.RawQuery != x.awaitedQuery { // readExpand has changed the cache key, so wait for that page too
		if err := b.pages.AwaitExpiry(ctx, x.pageKey()); err != nil {
			return err
		}
	}
	return b.servePage(ctx, x, browse)
}

// readExpand validates the parameter expand, and rewrites the URL's query in a canonical form. The query is part of the
// cache key, so all requests for the expanded plan then share one page.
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
