package rest

import (
	"context"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/pages"
)

// browser serves pages of events.
type browser struct {
	pages         *pages.Cache
	catalogue     *knownCatalogue
	authenticator *authenticator
}

// browse serves a page of events.
func (b *browser) browse(ctx context.Context, x *exchange) error {
	if err := b.authenticator.checkUser(x); err != nil {
		return err
	}
	browse, err := b.catalogue.parseBrowse(ctx, &dems.Request{
		City: x.parameter("city"), EventType: x.parameter("eventType"), EventID: x.parameter("eventID"),
		From: x.parameter("from"), Until: x.parameter("until"), Available: x.parameter("available"),
		Limit: x.parameter("limit"), After: x.parameter("after"), Query: x.parameter("q"),
	})
	if err != nil {
		return err
	}

	browse.ShortOnly = api.IsReleasedClient(x.request)
	reply, body, err := b.pages.Get(ctx, browse)
	if err != nil {
		return err
	}
	x.describe(reply)
	x.header.Set("Content-Type", jsonType)
	_, err = x.Write(body)
	return err
}
