package client

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"dems"
)

// EventPage is the result of Browse.
type EventPage struct {
	Reply
	dems.PageBody
}

// Browse returns a page of events as they were less than a second ago. The next page is that after
// Next; the last one has none. A limit of 0 is the default. Any role may browse.
func (c *Client) Browse(ctx context.Context, browse dems.Browse) (*EventPage, error) {
	query := url.Values{"limit": {strconv.Itoa(cmp.Or(browse.Limit, dems.DefaultPage))}}
	var asked members

	for _, filter := range []struct{ name, value string }{
		{"eventType", browse.Type.String()}, {"city", browse.City.String()},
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
	if browse.After != (dems.EventKey{}) {
		query.Set("after", browse.After.String())
	}
	r := &request{method: http.MethodGet, path: "/v1/events?" + query.Encode(), user: c.user}
	return record[EventPage](ctx, c, r, "browseEvents", NewKey(), asked)
}
