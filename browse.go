package dems

import (
	"math"
	"strconv"
	"strings"
)

// Browse asks for a page of events, in chronological order. Its zero fields ask for everything. It
// is comparable.
type Browse struct {
	City        City
	Type        EventType
	From, Until Date     // the first and the last day
	Available   bool     // only events with a free seat
	After       EventKey // the last event of the page before
	Limit       int      // 1 to MaxPage
	Query       string   // a part of the title or the venue, in any letter case; it needs level 2
}

// ParseBrowse checks the parameters of a request for events. The error is always an *Error.
func (c Cities) ParseBrowse(r Request) (b Browse, _ error) {
	var known bool
	if b.Type, known = ParseEventType(r.EventType); r.EventType != "" && !known {
		return Browse{}, c.explain(ParamEventType, r.EventType)
	}
	if b.City, known = ParseCity(r.City); r.City != "" && (!known || !c.Has(b.City)) {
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
	if err := b.After.UnmarshalText([]byte(r.After)); r.After != "" && (err != nil || !b.After.Valid()) {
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

// Range returns the least and the largest EventKey.Order of the events that are asked for.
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
