package client

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"dems"
)

// EventPage is the result of Browse.
type EventPage struct {
	Reply
	dems.PageBody
}

// Browse returns a page of events. The data is less than a second old, and any role can read it. To get the next page,
// set browse.After to the result's Next, which is zero on the last page. A Limit of 0 selects the default page size.
// The ShortOnly field is ignored.
//
// A page exceeds the limit if it would otherwise end with an event whose key Next cannot represent.
func (c *Client) Browse(ctx context.Context, browse dems.Browse) (*EventPage, error) {
	if browse.Subject != dems.BrowseEvents {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "Browse only returns events. For seating plans and seats, call " +
			"Plans, GetPlan or Places."}
	}

	query := url.Values{"limit": {strconv.Itoa(cmp.Or(browse.Limit, dems.DefaultPage))}}
	ofType := dems.EventKey{Type: browse.Type, TypeName: browse.TypeName}
	if browse.Type == dems.OwnType && !ofType.ValidType() { // an empty TypeName would match all types
		return nil, refusal(dems.InvalidEventType)
	}

	var asked members
	for _, filter := range []struct{ name, value string }{
		{"eventType", ofType.TypeString()}, {"eventID", browse.ID.String()}, {"city", browse.City.String()},
		{"from", browse.From.String()}, {"until", browse.Until.String()}, {"q", browse.Query},
	} {
		if filter.value != "" {
			query.Set(filter.name, filter.value)
			asked = append(asked, `,"`+filter.name+`":`...)
			asked, _ = jsontext.AppendQuote(asked, filter.value) // replaces invalid UTF-8
		}
	}
	if browse.Available {
		query.Set("available", "true")
		asked = append(asked, `,"available":true`...)
	}
	if browse.OnSale {
		query.Set("onSale", "true")
		asked = append(asked, `,"onSale":true`...)
	}
	if browse.After != (dems.EventKey{}) {
		query.Set("after", browse.After.String())
	}

	ask := func() (*EventPage, error) {
		r := &request{method: http.MethodGet, path: "/v1/events?" + query.Encode(), user: c.user}
		return record[EventPage](ctx, c, r, "browseEvents", NewKey(), asked)
	}
	page, err := ask()
	if err != nil || page.Unknown["/next"] == "" {
		return page, err
	}
	return extendPage(page, query, ask)
}

// extendPage handles a page whose cursor is in a newer format that dems.EventKey cannot represent. Next is then zero,
// which callers would mistake for the end of the list. It appends the following pages until it reaches a cursor that
// can be represented, or the real end. ask requests the page that query specifies.
func extendPage(page *EventPage, query url.Values, ask func() (*EventPage, error)) (*EventPage, error) {
	var events []jsontext.Value
	seen := map[string]bool{}

	for {
		var raw struct {
			Events []jsontext.Value `json:"events"`
			Other  otherMembers     `json:",embed"`
		}
		_ = json.Unmarshal(page.Body, &raw) // the body has already been decoded successfully
		events = append(events, raw.Events...)

		next := page.Unknown["/next"]
		if next == "" {
			raw.Events = events
			page.Body, _ = json.Marshal(&raw, json.Deterministic(true))
			page.Unknown, _ = decodeAnswer(page.Body, &page.PageBody)
			return page, nil
		}
		if seen[next] {
			return nil, unreadable(page.Endpoint, fmt.Errorf("two pages end with %.80q", next)).err
		}
		seen[next] = true

		query.Set("after", next)
		var err error
		page, err = ask()
		if err != nil {
			return nil, err
		}
	}
}
