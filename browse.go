package dems

import (
	"math"
	"strconv"
	"strings"

	"dems/internal/feature"
)

// Browse asks for a page of events, in chronological order. Its zero fields ask for everything. It
// is comparable.
type Browse struct {
	City        City
	Type        EventType
	From, Until Date     // only events that touch these days, or one between them
	Available   bool     // only events with a free seat
	After       EventKey // Next of the page before
	Limit       int      // 1 to MaxPage
	Query       string   // a part of the title or the venue, in any letter case; it needs level 2

	// The rest needs level 3.

	TypeName  string  // if Type is OwnType
	ID        EventID // only the events with this ID
	ShortOnly bool    // only events for which EventKey.IsShort holds; front ends set it for older clients

	// The rest needs level 4.
	Subject BrowseSubject
	Plan    PlanID

	OnSale bool // only events that are inside their sales window, and not over; it needs level 7
}

// BrowseSubject says what a Browse asks for.
type BrowseSubject uint8

// The subjects. Their numbers are part of the protocol: append, never renumber.
const (
	BrowseEvents BrowseSubject = iota
	BrowsePlans                // the Plan with its rows or, if none is named, all plans of the City without rows
	BrowsePlaces               // the PlaceMap of the event with the Type and the ID
)

// Level returns the level that a cluster needs for the request.
func (b *Browse) Level() uint8 {
	switch {
	case b.OnSale:
		return feature.Seasons.Level()
	case b.Subject != BrowseEvents:
		return feature.Seating.Level()
	case b.Type == OwnType, b.ID != EventID{}, b.ShortOnly, !b.After.IsShort():
		return feature.Catalogue.Level()
	case b.Query != "":
		return feature.BoxOffice.Level()
	}
	return 1
}

// ParseBrowse checks the parameters of a request for events. The error is always an *Error. It knows only
// the three types; Catalogue.ParseBrowse knows own ones, too.
func (c Cities) ParseBrowse(r Request) (b Browse, _ error) {
	catalogue := Catalogue{Cities: c}
	return catalogue.ParseBrowse(r)
}

// ParseBrowse is Cities.ParseBrowse for a cluster that may have own types.
func (c *Catalogue) ParseBrowse(r Request) (b Browse, _ error) {
	ofType, known := c.ParseType(r.EventType)
	if r.EventType != "" && !known {
		return Browse{}, c.Cities.explain(ParamEventType, r.EventType)
	}
	b.Type, b.TypeName = ofType.Type, ofType.TypeName

	if b.ID, known = ParseEventID(r.EventID); r.EventID != "" && (!known || !c.Cities.Has(b.ID.City)) {
		return Browse{}, c.Cities.explain(ParamEventID, r.EventID)
	}
	if b.City, known = ParseCity(r.City); r.City != "" && (!known || !c.Cities.Has(b.City)) {
		return Browse{}, newError(MalformedRequest, "city is one of those that GET /v1/registry lists, as in TOR.")
	}
	if b.From, known = ParseDate(r.From); r.From != "" && !known {
		return Browse{}, newError(MalformedRequest, "from is a day from 2000 to 2099, as in 2019-05-01.")
	}
	if b.Until, known = ParseDate(r.Until); r.Until != "" && !known {
		return Browse{}, newError(MalformedRequest, "until is a day from 2000 to 2099, as in 2019-05-31.")
	}
	if b.Available, known = parseFlag(r.Available); r.Available != "" && !known {
		return Browse{}, newError(MalformedRequest, "available is true or false.")
	}
	if b.OnSale, known = parseFlag(r.OnSale); r.OnSale != "" && !known {
		return Browse{}, newError(MalformedRequest, "onSale is true or false.")
	}
	if err := b.After.UnmarshalText([]byte(r.After)); r.After != "" && (err != nil || !isCursor(b.After)) {
		return Browse{}, newError(MalformedRequest, wrongAfter)
	}
	if b.Limit = parseLimit(r.Limit); b.Limit == 0 {
		return Browse{}, newError(MalformedRequest, wrongLimit)
	}

	b.Query = strings.TrimFunc(r.Query, isBlank)
	if !validText(b.Query, MaxTitleCharacters, "") {
		return Browse{}, newError(MalformedRequest, wrongQuery)
	}
	return b, nil
}

// isCursor reports whether a page can end with a key.
func isCursor(key EventKey) bool { return key.Valid() && key.Place() != Place{} }

const (
	wrongAfter = "after is what the page before has as next."
	wrongQuery = "q is text of at most 200 characters, without line breaks or other control characters."
	wrongLimit = "limit is a whole number from 1 to 1000."
)

// parseFlag parses true or false as programming languages print them: in any case, or as 1 or 0.
func parseFlag(text string) (value, ok bool) {
	value, err := strconv.ParseBool(canonical(text))
	return value, err == nil
}

// parseLimit returns how many elements a page has at most, or 0 if the text is wrong.
func parseLimit(text string) int {
	if text == "" {
		return DefaultPage
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 || limit > MaxPage {
		return 0
	}
	return limit
}

// Range returns the least and the largest EventKey.Order of the short events that are asked for,
// unless they have an endDate.
func (b *Browse) Range() (first, last uint64) {
	first, last = EventKey{ID: EventID{Date: b.From}}.Order(), math.MaxUint64
	if b.After != (EventKey{}) {
		first = max(first, b.After.Order()+1)
	}
	if b.Until != (Date{}) {
		last = EventKey{ID: EventID{Date: b.Until, Slot: Evening, City: City{'Z', 'Z', 'Z'}}, Type: TradeShow}.Order()
	}
	return first, last
}
