package rest

import (
	"context"
	"net/http"
	"strings"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/pages"
)

// browser serves the routes for browsing: pages of events, seating plans and seat maps. It has nothing to do with web
// browsers.
type browser struct {
	pages         *pages.Cache
	catalogue     *knownCatalogue
	authenticator *authenticator
	setup         *setupTags
	zones         *publicZones
}

func newBrowser(source Cluster, deadline time.Duration, catalogue *knownCatalogue, callers *authenticator) *browser {
	return &browser{
		pages: pages.NewCache(source, deadline), catalogue: catalogue, authenticator: callers,
		setup: newSetupTags(source, catalogue), zones: &publicZones{catalogue: catalogue},
	}
}

// browse serves a page of events.
func (b *browser) browse(ctx context.Context, x *exchange) error {
	if err := b.authenticator.checkUser(x); err != nil {
		return err
	}
	browse, err := b.catalogue.parseBrowse(ctx, &dems.Request{
		City: x.parameter("city"), EventType: x.parameter("eventType"), EventID: x.parameter("eventID"),
		From: x.parameter("from"), Until: x.parameter("until"), Available: x.parameter("available"),
		Limit: x.parameter("limit"), After: x.parameter("after"), Query: x.parameter("q"), OnSale: x.parameter("onSale"),
	})
	if err != nil {
		return err
	}

	if x.wantsSetup() {
		// Ignore errors: the page is useful without the header. If the header is missing, the console reads the cities,
		// types and settings itself.
		if setup, err := b.setup.get(ctx); err == nil {
			x.header["Dems-Setup"] = setup
		}
	}

	b.zones.refresh(ctx, x)
	b.zones.show(x)
	return b.servePage(ctx, x, browse)
}

// servePage responds with the page for browse. Requests for the same URL share the page through the cache.
func (b *browser) servePage(ctx context.Context, x *exchange, browse dems.Browse) error {
	key := x.pageKey()
	get := func(ctx context.Context) (*pages.Page, error) { return b.pages.Get(ctx, key, browse) }
	page, err := admission.Read(ctx, &x.pass, get)
	if err != nil {
		return err
	}
	return x.showPage(page)
}

// join implements route.join. It serves a small page that is cached, or that another request is already fetching, and
// reports whether it did. Such a request causes no work for the nodes and needs no memory of its own, so it is exempt
// from the limits on requests in progress.
func (b *browser) join(x *exchange) (isServed bool, err error) {
	if x.request.ContentLength != 0 || b.authenticator.checkUser(x) != nil {
		return false, nil
	}

	var setup []string
	if x.wantsSetup() {
		if setup = b.setup.recent(); setup == nil {
			return false, nil
		}
	}

	page, err := b.pages.Join(x.request.Context(), x.pageKey())
	if page == nil || x.isLongFor(page) {
		return false, err
	}
	if setup != nil {
		x.header["Dems-Setup"] = setup
	}
	b.zones.show(x)
	return true, x.showPage(page)
}

// isLongFor reports whether responding with page means sending more than api.PieceBytes. It doesn't if If-None-Match
// shows that the client already has the page.
func (x *exchange) isLongFor(page *pages.Page) bool {
	return len(page.Body) > api.PieceBytes && !api.HasTag(x.request.Header["If-None-Match"], page.Tag[0])
}

func (x *exchange) pageKey() pages.Key {
	address := x.request.URL
	return pages.Key{Path: address.Path, Query: address.RawQuery}
}

// showPage makes page the response. Only a few large responses may be in progress at a time, so a large page first
// waits for a slot, as in response.Write.
//
// These shared pages and door lists are the only API responses that are compressed. The compressed length of another
// response could reveal a ticket code or a token.
func (x *exchange) showPage(page *pages.Page) error {
	if x.isLongFor(page) {
		if err := x.takeSlot(); err != nil {
			return err
		}
	}

	if page.Sequence != nil {
		x.header["Dems-Sequence"] = page.Sequence
	}
	if page.Votes != nil {
		x.header["Dems-Votes"] = page.Votes
	}
	x.showTagged(page.Body, page.Tag)

	x.compress(page) // the ETag is weak, so it is valid for both the compressed and the uncompressed body
	return nil
}

// compress replaces the response, which is page, with its compressed form if the client accepts that.
func (x *exchange) compress(page *pages.Page) {
	x.header.Set("Vary", strings.Join(append(x.header["Vary"], "Accept-Encoding"), ", "))
	if x.status != http.StatusNotModified && acceptsGzip(x.request.Header) {
		if compressed := page.Gzip(); compressed != nil {
			x.header.Set("Content-Encoding", "gzip")
			x.showShared(compressed)
		}
	}
}

// showTagged makes body, which is JSON, the response of a public route, with tag as its ETag. The response is 304 Not
// Modified if the client already has that version.
func (x *exchange) showTagged(body []byte, tag []string) {
	x.header["Etag"] = tag
	if x.anonymousFrom.IsValid() {
		// Proxies may cache anonymous responses. Vary keeps them from serving the response to a caller with a token,
		// which may have been revoked, or to a web page of another origin.
		x.header.Set("Cache-Control", "public, max-age=1")
		x.header.Set("Vary", "Authorization, Dems-User, Origin")
	}

	if api.HasTag(x.request.Header["If-None-Match"], tag[0]) {
		x.status = http.StatusNotModified
		return
	}
	x.showShared(body)
}
