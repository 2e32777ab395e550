package rest

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/stored/bookmark"
)

const (
	// defaultChanges and maxChanges are the default and the largest value of the parameter limit.
	defaultChanges, maxChanges = 1000, 10_000
	// maxRecentChanges is the largest value of the parameter last.
	maxRecentChanges = 1000
	// maxWait is the largest value of the parameter wait.
	maxWait = 5 * time.Minute
	// longestPoll caps the actual wait, whatever the parameter wait says. Including a final request to the nodes, the
	// response is sent within 55 seconds. After 60 seconds, proxies such as nginx consider the front end dead, and stop
	// sending it bookings too.
	longestPoll = 50 * time.Second
)

// changesQuery parses a request for changes, and restricts its filter to what the caller's role may see.
func (f *feeds) changesQuery(ctx context.Context, x *exchange) (query frontend.ChangesQuery, err error) {
	if err := x.parseStart(&query); err != nil {
		return query, err
	}

	query.Limit, err = x.count("limit", defaultChanges, maxChanges)
	if err != nil {
		return query, err
	}

	query.Wait, err = x.waitTime()
	if err != nil {
		return query, err
	}

	query.Filter, err = f.changeFilter(ctx, x)
	return query, err
}

// parseStart sets the position at which query starts. A client that resumes a stream sends its original URL again, so
// Last-Event-ID takes precedence over the parameters after and last.
func (x *exchange) parseStart(query *frontend.ChangesQuery) (err error) {
	after := strings.TrimSpace(x.query.Get("after"))
	switch {
	case x.query.Has("after") && x.query.Has("last"):
		return api.Malformed("Send after or last, not both.")
	case x.query.Has("last"):
		query.Start = frontend.StartRecent
		query.Recent, err = x.count("last", 0, maxRecentChanges)
	case strings.EqualFold(after, "now"):
		query.Start = frontend.StartRecent
	case x.query.Has("after"):
		query.Start = frontend.StartAfter
		err = parseAfter(query, after, "after must be a bookmark, a change ID such as 812.17, 0 or now")
	}

	if resumed := x.request.Header.Get("Last-Event-Id"); resumed != "" && err == nil {
		query.Start = frontend.StartAfter
		err = parseAfter(query, resumed, "Last-Event-ID must be the ID of a server-sent event or of a change, such as 812.17")
	}
	return err
}

// parseAfter parses text, a position or a bookmark, into query. If text is invalid, the error includes advice.
func parseAfter(query *frontend.ChangesQuery, text, advice string) error {
	position, check, ok := bookmark.Parse(text)
	if !ok {
		return api.Malformed("%s is not a valid position: %s.", api.Shown(text), advice)
	}

	query.After, query.Check = position, check
	return nil
}

// count parses the query parameter name as a number from 1 to most. It returns absent if the parameter is missing.
func (x *exchange) count(name string, absent, most int) (int, error) {
	if !x.query.Has(name) {
		return absent, nil
	}

	count, err := strconv.Atoi(strings.TrimSpace(x.query.Get(name)))
	if err != nil || count < 1 || count > most {
		return 0, api.Malformed("%s must be a whole number from 1 to %d.", name, most)
	}
	return count, nil
}

// waitTime returns the query parameter wait. A bare number is seconds.
func (x *exchange) waitTime() (time.Duration, error) {
	if !x.query.Has("wait") {
		return 0, nil
	}

	text := strings.TrimSpace(x.query.Get("wait"))
	if strings.Trim(text, "0123456789.") == "" {
		text += "s"
	}

	duration, err := time.ParseDuration(text)
	if err != nil || duration < 0 || duration > maxWait {
		return 0, api.Malformed("wait must be a duration of at most %d minutes, such as 30s.", maxWait/time.Minute)
	}
	return min(duration, longestPoll), nil
}

// changeFilter returns the filter of a request, narrowed to what its role may see.
func (f *feeds) changeFilter(ctx context.Context, x *exchange) (filter dems.ChangeFilter, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.deadline)
	defer cancel()

	if err := f.authenticator.checkUser(x); err != nil {
		return filter, err
	}

	// Ignore parse errors here, because checkFilterIDs and parseBrowse report them below.
	filter.City, _ = dems.ParseCity(x.parameter("city"))
	filter.ID, _ = dems.ParseEventID(x.parameter("eventID"))
	filter.Customer, _ = dems.ParseUserID(x.parameter("customerID"))
	cities, err := f.catalogue.Cities(ctx, filter.City, filter.ID.City, filter.Customer.City)
	if err != nil {
		return filter, err
	}
	if err := x.checkFilterIDs(cities); err != nil {
		return filter, err
	}

	request := dems.Request{City: x.parameter("city"), EventType: x.parameter("eventType")}
	browse, err := f.catalogue.parseBrowse(ctx, &request)
	if err != nil {
		return filter, err
	}

	filter.Type, filter.TypeName = browse.Type, browse.TypeName
	filter.Op, err = x.filteredOp()
	if err != nil {
		return filter, err
	}
	return narrow(filter, x.who)
}

// filteredOp returns the query parameter op, or 0 if it is absent. It rejects a read, which would silently match nothing.
func (x *exchange) filteredOp() (dems.Op, error) {
	name := x.parameter("op")
	op, _ := dems.ParseOp(name)
	if name != "" && !op.Mutates() {
		return 0, api.Malformed("op must be the name of an operation that writes, such as removeEvent.")
	}
	return op, nil
}

// checkFilterIDs validates the parameters customerID and eventID. To produce the same errors as an operation, it parses
// a dummy getBooking request, with valid placeholders for whatever is missing.
func (x *exchange) checkFilterIDs(cities dems.Cities) error {
	city := cities[0].City.String()
	_, err := cities.Parse(dems.Request{
		Op: dems.GetBooking.String(), By: city + "M0000",
		CustomerID: cmp.Or(x.parameter("customerID"), city+"C0000"),
		EventID:    cmp.Or(x.parameter("eventID"), city+"M010100"),
	})
	return err
}

// narrow restricts filter to a customer's own changes, or to a manager's own city. It returns an error if filter asks
// for another customer or city.
func narrow(filter dems.ChangeFilter, who access.Identity) (dems.ChangeFilter, error) {
	own := who.User
	switch who.Role {
	case access.Customer:
		if cmp.Or(filter.Customer, own) != own {
			return filter, dems.Errorf(dems.ForbiddenCustomer,
				"Customers can follow only their own changes. Omit customerID.")
		}
		filter.Customer = own
	case access.Manager:
		if cmp.Or(filter.City, own.City) != own.City || cmp.Or(filter.ID.City, own.City) != own.City {
			return filter, dems.Errorf(dems.ForbiddenCity,
				"Managers can follow and export only the events in their own city. For another city, ask an auditor.")
		}
		filter.City = own.City
	}
	return filter, nil
}
