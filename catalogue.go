package dems

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/internal/feature"
)

// Catalogue contains a cluster's cities, event types, time zones and settings. Its slices are shared, and must not be
// modified.
type Catalogue struct {
	Cities   Cities
	Types    []NamedType // the built-in types, then the custom ones by name; if empty, only the built-in types
	Zones    []CityZone  // for the cities that have a time zone, in the order of Cities
	Settings Settings
	Level    uint8 // the cluster's feature level; set only for clients that predict its results, such as the importer

	// AnyType makes the Parse methods accept any well-formed type name. Clients use it to leave the decision to a front
	// end.
	AnyType bool
}

// CityZone is the time zone of a city.
type CityZone struct {
	City City
	Zone string // the name in the tz database, such as America/Toronto
}

// DefaultZone is the initial time zone of the three default cities.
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

// Settings contains the cluster-wide rules that operators can change.
type Settings struct {
	// MonthlyLimit is the maximum number of events outside their home city at which a customer can have seats in one
	// calendar month. It ranges from 0 to MaxMonthlyLimit, and nil means that there is no limit.
	MonthlyLimit *int `json:"monthlyLimit"`
	// CloseWhenOver closes an event's sales automatically once the event is over. In an update, nil keeps the current
	// value.
	CloseWhenOver *bool `json:"closeWhenOver,omitzero"`
	// CloseCustomWhenOver is like CloseWhenOver, but applies only to events with custom IDs. It is on by default, and exists
	// from feature level 11 on. In an update, nil keeps the current value.
	CloseCustomWhenOver *bool `json:"closeCustomWhenOver,omitzero"`
	// CloseAtEnd closes an event's sales when it ends in its city's time zone, unless the event has its own Closes
	// or the city has no zone. In an update, nil keeps the current value.
	CloseAtEnd *bool `json:"closeAtEnd,omitzero"`
	// OfflineDoors lets door scanners read the DoorList of an event, so that they can admit guests without a network.
	// In an update, nil keeps the current value.
	OfflineDoors *bool `json:"offlineDoors,omitzero"`
}

// ClosesWhenOver reports whether CloseWhenOver is on.
func (s Settings) ClosesWhenOver() bool { return s.CloseWhenOver != nil && *s.CloseWhenOver }

// ClosesCustomWhenOver reports whether CloseCustomWhenOver is on.
func (s Settings) ClosesCustomWhenOver() bool {
	return s.CloseCustomWhenOver != nil && *s.CloseCustomWhenOver
}

// ClosesEventWhenOver reports whether a setting closes the sales of the event id once it is over.
func (s Settings) ClosesEventWhenOver(id EventID) bool {
	return s.ClosesWhenOver() || s.ClosesCustomWhenOver() && id.IsOwn()
}

// ClosesAtEnd reports whether CloseAtEnd is on.
func (s Settings) ClosesAtEnd() bool { return s.CloseAtEnd != nil && *s.CloseAtEnd }

// AllowsOfflineDoors reports whether OfflineDoors is on.
func (s Settings) AllowsOfflineDoors() bool { return s.OfflineDoors != nil && *s.OfflineDoors }

// DefaultSettings returns the settings of a new cluster.
func DefaultSettings() Settings { return Settings{MonthlyLimit: new(DefaultMonthlyLimit)} }

// Validate returns an *Error that identifies an invalid setting, or nil if there is none.
func (s Settings) Validate() error {
	if s.MonthlyLimit != nil && (*s.MonthlyLimit < 0 || *s.MonthlyLimit > MaxMonthlyLimit) {
		return newError(MalformedRequest, "monthlyLimit must be a whole number from 0 to 1000, or null for no limit.")
	}
	return nil
}

// ParseType is like ParseEventType, but also recognises custom types. If text ends in s and is itself the name of a
// type, it is not treated as a plural. The returned key has no ID.
func (c *Catalogue) ParseType(text string) (EventKey, bool) {
	key, valid := parseAnyType(text)
	if !valid || !c.resolve(&key) {
		return EventKey{}, false
	}
	return key, true
}

// resolve reports whether the catalogue accepts key's type. If key has the plural of a custom type, such as plays for
// play, resolve changes it to the singular.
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

// unknownTypes resolves the event types in command, and returns the parameters whose types the catalogue does not
// accept. addType is exempt, because its purpose is to add a new type.
func (c *Catalogue) unknownTypes(command *Command) (unknown ParameterSet) {
	for p := range (command.Op.Parameters() & typeParameters).All() {
		if !c.resolve(command.Field(p).(*EventKey)) && command.Op != AddType {
			unknown = unknown.With(p)
		}
	}
	return unknown
}

// Browse is a request for a page of events in chronological order. Filters that are zero match all events. Browse is
// comparable.
//
// After is a cursor (see EventView.Cursor) and not an offset, so adding or removing an event between two pages never
// causes another event to be repeated or skipped.
type Browse struct {
	City        City
	Type        EventType
	From, Until Date     // only events that take place at least partly within these dates, inclusive
	Available   bool     // only events with a free seat
	After       EventKey // the previous page's Next
	Limit       int      // 1 to MaxPage
	Query       string   // text to find in the title or venue; ignores accents and apostrophes

	TypeName  string  // set if Type is OwnType
	ID        EventID // only the events with this ID
	ShortOnly bool    // only events for which EventKey.IsShort holds; front ends of 0.12.0 can set it

	Subject BrowseSubject
	Plan    PlanID

	OnSale bool // only events that are within their sales window and not over
}

// BrowseSubject specifies what kind of data a Browse requests.
type BrowseSubject uint8

// The browse subjects. Their numbers are part of the protocol, so append new ones and never renumber them.
const (
	BrowseEvents BrowseSubject = iota
	BrowsePlans                // the given Plan with its rows, or else all of the City's plans without rows
	BrowsePlaces               // the PlaceMap of the event with the given Type and ID
)

// Level returns the feature level that the request requires.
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

// ParseBrowse parses and validates the parameters of a request to browse events. Any error is an *Error.
func (c *Catalogue) ParseBrowse(r Request) (b Browse, _ error) {
	ofType, known := c.ParseType(r.EventType)
	if r.EventType != "" && !known {
		return Browse{}, c.Cities.explain(ParamEventType, r.EventType)
	}
	b.Type, b.TypeName = ofType.Type, ofType.TypeName

	b.ID, known = ParseEventID(r.EventID)
	if r.EventID != "" && (!known || !c.Cities.Has(b.ID.City)) {
		return Browse{}, c.Cities.explain(ParamEventID, r.EventID)
	}

	b.City, known = ParseCity(r.City)
	if r.City != "" && (!known || !c.Cities.Has(b.City)) {
		return Browse{}, newError(MalformedRequest, "city must be one of the cluster's cities: "+c.Cities.codes()+".")
	}

	b.From, known = ParseDate(r.From)
	if r.From != "" && !known {
		return Browse{}, newError(MalformedRequest, "from must be a date between 2000 and 2099, such as 2019-05-01.")
	}

	b.Until, known = ParseDate(r.Until)
	if r.Until != "" && !known {
		return Browse{}, newError(MalformedRequest, "until must be a date between 2000 and 2099, such as 2019-05-31.")
	}

	b.Available, known = parseFlag(r.Available)
	if r.Available != "" && !known {
		return Browse{}, newError(MalformedRequest, "available must be true or false.")
	}

	b.OnSale, known = parseFlag(r.OnSale)
	if r.OnSale != "" && !known {
		return Browse{}, newError(MalformedRequest, "onSale must be true or false.")
	}

	if err := b.After.UnmarshalText([]byte(r.After)); r.After != "" && (err != nil || !isCursor(b.After)) {
		return Browse{}, newError(MalformedRequest, wrongAfter)
	}

	b.Limit = parseLimit(r.Limit)
	if b.Limit == 0 {
		return Browse{}, newError(MalformedRequest, wrongLimit)
	}

	b.Query = strings.TrimFunc(r.Query, isBlank)
	if !validText(b.Query, MaxTitleCharacters, "") {
		return Browse{}, newError(MalformedRequest, wrongQuery)
	}
	return b, nil
}

// isCursor reports whether key is a valid Browse.After, which must include a chronological position.
func isCursor(key EventKey) bool { return key.Valid() && key.Start() != EventStart{} }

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

// parseLimit parses a page size. It returns DefaultPage if text is empty, and 0 if it is invalid.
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

// EventStart is an event's position in chronological order, before ties are broken by city, type and ID.
type EventStart struct {
	Date Date
	Slot Slot
	Time TimeOfDay // zero for a short ID, even if the event has a start time
}

// StartOf returns an event's position in chronological order. The details can be nil.
func StartOf(id EventID, details *Details) EventStart {
	if !id.IsOwn() || details == nil {
		return EventStart{Date: id.Date, Slot: id.Slot}
	}
	return EventStart{Date: details.Date, Slot: details.StartTime.Slot(), Time: details.StartTime}
}

// Compare orders starts by date, slot and time.
func (s EventStart) Compare(other EventStart) int {
	return cmp.Or(s.Date.Compare(other.Date), cmp.Compare(s.Slot, other.Slot), cmp.Compare(s.Time, other.Time))
}

// Slot returns the time slot that contains the time. Afternoon begins at 12:00, and evening at 17:00. The zero
// TimeOfDay counts as morning.
func (t TimeOfDay) Slot() Slot {
	switch {
	case t >= NewTimeOfDay(17, 0):
		return Evening
	case t >= NewTimeOfDay(12, 0):
		return Afternoon
	}
	return Morning
}

// Compare orders dates. The zero Date sorts before all others.
func (d Date) Compare(other Date) int {
	return cmp.Or(cmp.Compare(d.MonthNumber(), other.MonthNumber()), cmp.Compare(d.Day, other.Day))
}

const minutesPerDay = 24 * 60

// endOf returns the end of an event as a day, and the minutes from the beginning of that day. The state machine's results
// depend on it, so another rule needs a new feature level.
func endOf(id EventID, details *Details) (day Date, minutes int) {
	if details == nil {
		return id.Date, minutesPerDay
	}

	first := cmp.Or(id.Date, details.Date)
	day = cmp.Or(details.EndDate, first)
	if details.StartTime == 0 || details.EndTime == 0 {
		return day, minutesPerDay
	}

	hour, minute := details.EndTime.Clock()
	minutes = hour*60 + minute
	if day == first && details.EndTime <= details.StartTime { // otherwise the event would not end after it starts
		minutes += minutesPerDay
	}
	return day, minutes
}

func localTime(day Date, minutes int) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), 0, minutes, 0, 0, time.UTC)
}

// LocalEndOf returns what the clocks in an event's city show at its end, as a time in UTC. That is the endTime on the
// endDate, or else on the event's date. If that is not after the event's start, it is a day later. If either time is
// missing, the event ends with that day. The details can be nil.
func LocalEndOf(id EventID, details *Details) time.Time { return localTime(endOf(id, details)) }

// LastDayOf returns the last day on which an event takes place, which can be the first day of 2100. It returns the zero
// Date if the event has no date. The details can be nil.
func LastDayOf(id EventID, details *Details) Date {
	// The event's last minute decides, so an event that ends at 00:00 has no part of the day that then begins.
	day, minutes := endOf(id, details)
	lastMinute := minutes - 1
	if isSameDay := lastMinute >= 0 && lastMinute < minutesPerDay; isSameDay || day == (Date{}) {
		return day
	}

	year, month, dayOfMonth := localTime(day, lastMinute).Date()
	return Date{Year: uint8(year - 2000), Month: uint8(month), Day: uint8(dayOfMonth)}
}

// Start returns the event's position in chronological order.
func (e EventView) Start() EventStart { return StartOf(e.Key.ID, e.Details) }

// LastDay returns the last day on which the event takes place. See LastDayOf.
func (e EventView) LastDay() Date { return LastDayOf(e.Key.ID, e.Details) }

// FirstDayNotOver returns the earliest date on which an event can end without being over at the time now. An event is
// over from 12:00 UTC on the day after its last day, because by then that day has ended in every time zone. For times
// before 2000, the result is the zero Date. For times after 2099, it is a date in 2100.
func FirstDayNotOver(now time.Time) Date {
	year, month, day := now.UTC().Add(-12 * time.Hour).Date()
	if year < 2000 {
		return Date{}
	}
	return Date{Year: uint8(min(year-2000, 100)), Month: uint8(month), Day: uint8(day)}
}

// OverAt returns the moment from which the event is over. That is 12:00 UTC on the day after its last day.
func (e EventView) OverAt() time.Time { return localTime(e.LastDay(), minutesPerDay+12*60) }

// IsOver reports whether the event is over at the time now. The cluster applies the same rule to its confirmed time.
func (e EventView) IsOver(now time.Time) bool { return !now.Before(e.OverAt()) }

// Compare orders events chronologically: date, slot, start time, city, type, ID.
func (e EventView) Compare(other EventView) int { return e.Cursor().Compare(other.Cursor()) }

// Cursor returns the Browse.After value for continuing after this event. It remains valid even if the event is
// rescheduled or removed.
func (e EventView) Cursor() EventKey { return e.Key.At(e.Start()) }

// At returns the key as a cursor, which also records the chronological position of an event with a custom ID. A short
// ID already contains its position.
func (k EventKey) At(start EventStart) EventKey {
	if k.ID.IsOwn() {
		k.start = start
	}
	return k
}

// Start returns the chronological position of a short ID or a cursor. For a custom ID that is not a cursor, it returns
// the zero EventStart.
func (k EventKey) Start() EventStart {
	if k.ID.IsOwn() {
		return k.start
	}
	return StartOf(k.ID, nil)
}

// appendText appends s as the suffix of a cursor, such as @2031-01-15T19:30.
func (s EventStart) appendText(dst []byte) []byte {
	dst = append(append(dst, '@'), s.Date.String()...)
	if s.Time != 0 {
		dst = append(append(dst, 'T'), s.Time.String()...)
	}
	return dst
}

// parseStart parses what follows the @ of a cursor.
func parseStart(text string) (EventStart, bool) {
	dateText, timeText, timed := strings.Cut(text, "T")
	date, validDate := ParseDate(dateText)
	timeOfDay, validTime := ParseTimeOfDay(timeText)
	return EventStart{Date: date, Slot: timeOfDay.Slot(), Time: timeOfDay}, validDate && validTime == timed
}
