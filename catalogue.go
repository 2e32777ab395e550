package dems

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/internal/feature"
)

// Catalogue is what the owner of a cluster has set up for its events. Its lists are shared, so they must
// not be changed.
type Catalogue struct {
	Cities   Cities
	Types    []NamedType // the three, then the own ones by name; without it, the three
	Zones    []CityZone  // of the cities that have one, in their order
	Settings Settings

	// AnyType makes the parsers accept every well-formed name of a type. It is for clients, which leave
	// the decision to a front end.
	AnyType bool
}

// CityZone is the time zone of a city.
type CityZone struct {
	City City
	Zone string // its name in the tz database, as in America/Toronto
}

// DefaultZone is the zone with which the three default cities begin.
const DefaultZone = "America/Toronto"

// Zone returns the name of a city's time zone, or "" if it has none.
func (c *Catalogue) Zone(city City) string {
	for _, zone := range c.Zones {
		if zone.City == city {
			return zone.Zone
		}
	}
	return ""
}

// Settings are the rules that operators can change.
type Settings struct {
	// MonthlyLimit is in how many events of one calendar month outside the home city a customer may have
	// seats: 0 to MaxMonthlyLimit, or nil for no limit.
	MonthlyLimit *int `json:"monthlyLimit"`
	// CloseWhenOver puts an event that is over outside its sales window. It is nil below level 7, and in a change
	// that keeps it.
	CloseWhenOver *bool `json:"closeWhenOver,omitzero"`
}

// ClosesWhenOver reports whether CloseWhenOver is on.
func (s Settings) ClosesWhenOver() bool { return s.CloseWhenOver != nil && *s.CloseWhenOver }

// DefaultSettings returns those with which a cluster begins.
func DefaultSettings() Settings { return Settings{MonthlyLimit: new(MaxForeignBookingsPerMonth)} }

// Validate returns an *Error that names a setting with a value that it cannot have.
func (s Settings) Validate() error {
	if s.MonthlyLimit != nil && (*s.MonthlyLimit < 0 || *s.MonthlyLimit > MaxMonthlyLimit) {
		return newError(MalformedRequest, "monthlyLimit must be a whole number from 0 to 1000, or null for no limit.")
	}
	return nil
}

// ParseType parses the name of a type as ParseEventType does, and knows the own types, too. A name that
// exists wins over the reading of its s as a plural. The key has no ID.
func (c *Catalogue) ParseType(text string) (EventKey, bool) {
	key, valid := parseAnyType(text)
	if !valid || !c.resolve(&key) {
		return EventKey{}, false
	}
	return key, true
}

// resolve gives the own type of a key the name under which the catalogue has it. It reports whether
// the type is accepted.
func (c *Catalogue) resolve(key *EventKey) bool {
	if key.Type != OwnType || c.has(key.TypeName) {
		return true
	}

	singular, plural := strings.CutSuffix(key.TypeName, "s")
	if plural && c.has(singular) {
		key.TypeName = singular
		return true
	}
	return c.AnyType
}

func (c *Catalogue) has(name string) bool {
	return slices.ContainsFunc(c.Types, func(t NamedType) bool { return t.Name == name })
}

// unknownTypes resolves the types of a command, and returns the parameters whose types are not accepted.
// addType accepts a new one.
func (c *Catalogue) unknownTypes(command *Command) (unknown ParameterSet) {
	for p := range (command.Op.Parameters() & typeParameters).All() {
		if !c.resolve(command.Field(p).(*EventKey)) && command.Op != AddType {
			unknown = unknown.With(p)
		}
	}
	return unknown
}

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
		return Browse{}, newError(MalformedRequest, "city must be one of the cluster's cities: "+c.Cities.codes()+".")
	}
	if b.From, known = ParseDate(r.From); r.From != "" && !known {
		return Browse{}, newError(MalformedRequest, "from must be a date between 2000 and 2099, such as 2019-05-01.")
	}
	if b.Until, known = ParseDate(r.Until); r.Until != "" && !known {
		return Browse{}, newError(MalformedRequest, "until must be a date between 2000 and 2099, such as 2019-05-31.")
	}
	if b.Available, known = parseFlag(r.Available); r.Available != "" && !known {
		return Browse{}, newError(MalformedRequest, "available must be true or false.")
	}
	if b.OnSale, known = parseFlag(r.OnSale); r.OnSale != "" && !known {
		return Browse{}, newError(MalformedRequest, "onSale must be true or false.")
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
	wrongAfter = "after must be the value of next from the previous page."
	wrongQuery = "q must be text of at most 200 characters, without line breaks or other control characters."
	wrongLimit = "limit must be a whole number from 1 to 1000."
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

// Place is where an event stands in the chronological order, before its city, type and ID count.
type Place struct {
	Date  Date
	Slot  Slot
	Start TimeOfDay // none for a short ID, whatever its details say
}

// PlaceOf returns the place of an event. The details may be nil.
func PlaceOf(id EventID, details *Details) Place {
	if !id.IsOwn() || details == nil {
		return Place{Date: id.Date, Slot: id.Slot}
	}
	return Place{Date: details.Date, Slot: details.StartTime.Slot(), Start: details.StartTime}
}

// Compare orders places by date, slot and start time.
func (p Place) Compare(other Place) int {
	return cmp.Or(p.Date.Compare(other.Date), cmp.Compare(p.Slot, other.Slot), cmp.Compare(p.Start, other.Start))
}

// Slot returns the part of the day: afternoons begin at 12:00 and evenings at 17:00. Without a time it is
// the morning.
func (t TimeOfDay) Slot() Slot {
	switch {
	case t >= NewTimeOfDay(17, 0):
		return Evening
	case t >= NewTimeOfDay(12, 0):
		return Afternoon
	}
	return Morning
}

// Compare orders dates. The zero Date is before all.
func (d Date) Compare(other Date) int {
	return cmp.Or(cmp.Compare(d.MonthNumber(), other.MonthNumber()), cmp.Compare(d.Day, other.Day))
}

// next returns the day after a valid date, or the date itself if it is the last of all.
func (d Date) next() Date {
	day := time.Date(2000+int(d.Year), time.Month(d.Month), int(d.Day)+1, 0, 0, 0, 0, time.UTC)
	if day.Year() > 2099 {
		return d
	}
	return Date{Year: uint8(day.Year() - 2000), Month: uint8(day.Month()), Day: uint8(day.Day())}
}

// LastDayOf returns the last day that an event touches. That is its endDate. Without one, an own event
// touches the next day if it ends after midnight. The details may be nil.
func LastDayOf(id EventID, details *Details) Date {
	first := PlaceOf(id, details).Date
	if details == nil {
		return first
	}

	afterMidnight := details.EndTime > NewTimeOfDay(0, 0) && details.EndTime < details.StartTime
	switch {
	case details.EndDate != Date{}:
		return details.EndDate
	case id.IsOwn() && afterMidnight:
		return first.next()
	}
	return first
}

// Place returns where the event stands in the chronological order.
func (e EventView) Place() Place { return PlaceOf(e.Key.ID, e.Details) }

// LastDay returns the last day that the event touches.
func (e EventView) LastDay() Date { return LastDayOf(e.Key.ID, e.Details) }

// FirstDayNotOver returns the earliest last day of the events that are not over at the time now. An event is over from
// 12:00 UTC on the day after its last day, because that day has then ended in every time zone. The result is the zero
// Date before 2000, and lies in 2100 for all later times.
func FirstDayNotOver(now time.Time) Date {
	year, month, day := now.UTC().Add(-12 * time.Hour).Date()
	if year < 2000 {
		return Date{}
	}
	return Date{Year: uint8(min(year-2000, 100)), Month: uint8(month), Day: uint8(day)}
}

// IsOver reports whether the event is over at the time now. Only the cluster's confirmed time decides a request.
func (e EventView) IsOver(now time.Time) bool { return e.LastDay().Compare(FirstDayNotOver(now)) < 0 }

// Compare orders events chronologically: date, slot, start time, city, type, ID.
func (e EventView) Compare(other EventView) int { return e.Cursor().Compare(other.Cursor()) }

// Cursor returns the value of Browse.After that continues after the event, even if the event is moved or
// removed meanwhile.
func (e EventView) Cursor() EventKey { return e.Key.At(e.Place()) }

// At returns the key as a cursor: one that also has the place of an own event. A short ID has its place
// anyway.
func (k EventKey) At(place Place) EventKey {
	if k.ID.IsOwn() {
		k.place = place
	}
	return k
}

// Place returns the place of a short ID or of a cursor. An own ID alone has the zero Place.
func (k EventKey) Place() Place {
	if k.ID.IsOwn() {
		return k.place
	}
	return PlaceOf(k.ID, nil)
}

// appendText appends the place as the end of a cursor, as in @2031-01-15T19:30.
func (p Place) appendText(dst []byte) []byte {
	dst = append(append(dst, '@'), p.Date.String()...)
	if p.Start != 0 {
		dst = append(append(dst, 'T'), p.Start.String()...)
	}
	return dst
}

// parsePlace parses what follows the @ of a cursor.
func parsePlace(text string) (Place, bool) {
	dateText, startText, timed := strings.Cut(text, "T")
	date, validDate := ParseDate(dateText)
	start, validStart := ParseTimeOfDay(startText)
	return Place{Date: date, Slot: start.Slot(), Start: start}, validDate && validStart == timed
}
