package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
	"dems/internal/program/zone"
	"dems/internal/spelling"
)

const ticketSearchesPath = "/v1/ticket-searches"

// ticketSearches serves searches for tickets. The search text may be a secret ticket code, so it is sent in the body
// instead of the URL, and no error message quotes it.
type ticketSearches struct {
	cluster   ticketSearcher
	catalogue *knownCatalogue
}

// ticketSearcher is a cluster that searches its tickets; see frontend.Core.SearchTickets.
type ticketSearcher interface {
	SearchTickets(ctx context.Context, search cluster.TicketSearch) (frontend.Reply, error)
}

// searchRequest is the body of POST /v1/ticket-searches.
type searchRequest struct {
	Query string `json:"query"`
}

func (t *ticketSearches) routes() []route {
	return []route{{
		method: http.MethodPost, path: ticketSearchesPath, may: managers | shops, large: true, personal: true,
		body: bodyOf[searchRequest], serve: t.search,
	}}
}

// search serves the tickets that match a query.
func (t *ticketSearches) search(ctx context.Context, x *exchange) error {
	by, err := x.searchingUser()
	if err != nil {
		return err
	}
	search, err := parseTicketSearch(x.body.(*searchRequest).Query)
	if err != nil {
		return err
	}
	// Only the error matters here. If the cluster doesn't have the user's city, the nodes reject the search.
	if _, err := t.catalogue.Cities(ctx, by.City); err != nil {
		return err
	}
	state, err := t.catalogue.fresh(ctx)
	if err != nil {
		return err
	}

	search.By, search.LocalTime = by, localTime(x.start, state.Zone(by.City))
	reply, err := t.cluster.SearchTickets(ctx, search)
	if err != nil {
		return err
	}
	x.describe(&reply)
	if reply.Result.Code != dems.OK {
		return &dems.Error{Code: reply.Result.Code}
	}

	found := reply.Result.Tickets
	tickets := make([]dems.TicketBody, min(len(found), dems.MaxFoundTickets))
	for i := range tickets {
		tickets[i] = found[i].Body()
	}
	return x.encode(struct {
		Tickets []dems.TicketBody `json:"tickets"`
		More    bool              `json:"more"`
	}{tickets, len(found) > len(tickets)})
}

// searchingUser returns the caller, or an error unless it is a manager or a shop. If authentication is off, neither the
// user ID nor its role has been checked yet.
func (x *exchange) searchingUser() (dems.UserID, error) {
	by, valid := dems.ParseUserID(x.by)
	switch {
	case x.by == "":
		x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
		return by, &dems.Error{Code: dems.Unauthenticated}
	case !valid:
		return by, &dems.Error{Code: dems.InvalidUserID}
	case !by.IsManager() && !by.IsShop():
		return by, dems.Errorf(dems.ForbiddenRole, "Only managers and shops can search for tickets.")
	}
	return by, nil
}

// parseTicketSearch interprets query in every way that fits: as a ticket code, a ticket number, an order ID and a name.
func parseTicketSearch(query string) (search cluster.TicketSearch, err error) {
	query = input.Trim(query)
	if query == "" || utf8.RuneCountInString(query) > dems.MaxTitleCharacters {
		return search, api.Malformed("query must have 1 to %d characters: a ticket code, a ticket number, an order ID or "+
			"a name.", dems.MaxTitleCharacters)
	}

	if code, isCode := dems.ParseTicketCode(query); isCode {
		search.Code = code
	}
	bare := strings.TrimPrefix(query, "#")
	if !strings.HasPrefix(bare, "0") { // order 0007 is not ticket 7
		if number, err := strconv.ParseUint(bare, 10, 64); err == nil {
			search.Ticket = number
		}
	}
	if dems.ValidOrderID(bare) {
		search.OrderID = bare
	}

	search.Text = query
	name := spelling.Name(query)
	search.Name, search.Words = spelling.Shortened(name), strings.ToLower(name)
	return search, nil
}

// localTime returns the wall-clock time in zone at moment, expressed as a time in UTC. The result affects only the
// order of the tickets found, so it is safe to fall back to UTC if zoneName is empty or unknown.
func localTime(moment time.Time, zoneName string) time.Time {
	var offset int
	if location, err := zone.Load(zoneName); err == nil {
		_, offset = moment.In(location).Zone()
	}
	return moment.UTC().Add(time.Duration(offset) * time.Second).Truncate(time.Minute)
}
