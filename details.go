package dems

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dems/internal/field"
)

// Details contains the event fields that a manager can set, other than the capacity. A zero field is not set. Details
// that you reach through a pointer are shared, and must not be modified.
type Details struct {
	Title       string    `json:"title,omitzero"`
	Venue       string    `json:"venue,omitzero"`
	Description string    `json:"description,omitzero"`
	StartTime   TimeOfDay `json:"startTime,omitzero"`
	EndTime     TimeOfDay `json:"endTime,omitzero"`
	Opens       time.Time `json:"opens,omitzero"`  // when sales open, in UTC with millisecond precision
	Closes      time.Time `json:"closes,omitzero"` // when sales close
	// OfferSeconds is how long a seat that becomes free is held for the first customer on the waiting list. If it is 0,
	// the seat is booked for them immediately.
	OfferSeconds uint32 `json:"offerSeconds,omitzero"`
	// Date is the date of an event with a custom ID. An event with a short ID doesn't store one, because the date is in
	// its ID.
	Date    Date `json:"date,omitzero"`
	EndDate Date `json:"endDate,omitzero"` // the last day
	// SeatsPerCustomer is the maximum number of seats that one customer can have, counting both booked and held seats.
	// A value of 0 means 1.
	SeatsPerCustomer uint32     `json:"seatsPerCustomer,omitzero"`
	Categories       Categories `json:"categories,omitzero"`
	Paid             bool       `json:"paid,omitzero"` // only shops and managers can book, swap and cancel

	// Plan is the event's seating plan. The plan's categories also appear in Categories, with the number of seats that
	// they have in the plan.
	Plan    PlanID    `json:"plan,omitzero"`
	Blocked PlaceList `json:"blocked,omitzero"` // seats and ranges that only managers can select; omitted from lists

	TicketTypes TicketTypes `json:"ticketTypes,omitzero"` // the ticket types that orders can assign to seats
}

// Field returns the field that holds a parameter: a *string, *TimeOfDay, *time.Time, *uint32, *Date, *Categories,
// *bool, *PlanID, *PlaceList or *TicketTypes. It returns nil if p is not a field of Details.
func (d *Details) Field(p Parameter) any {
	// This switch cannot be part of field.Table: calling an accessor stored there would make d escape to the heap.
	switch p {
	case ParamTitle:
		return &d.Title
	case ParamVenue:
		return &d.Venue
	case ParamDescription:
		return &d.Description
	case ParamStartTime:
		return &d.StartTime
	case ParamEndTime:
		return &d.EndTime
	case ParamOpens:
		return &d.Opens
	case ParamCloses:
		return &d.Closes
	case ParamOfferSeconds:
		return &d.OfferSeconds
	case ParamDate:
		return &d.Date
	case ParamEndDate:
		return &d.EndDate
	case ParamSeatsPerCustomer:
		return &d.SeatsPerCustomer
	case ParamCategories:
		return &d.Categories
	case ParamPaid:
		return &d.Paid
	case ParamPlan:
		return &d.Plan
	case ParamBlocked:
		return &d.Blocked
	case ParamTicketTypes:
		return &d.TicketTypes
	}
	return nil
}

// Caption is the part of an event's details that appears in schedules.
type Caption struct {
	Title     string    `json:"title,omitzero"`
	Venue     string    `json:"venue,omitzero"`
	StartTime TimeOfDay `json:"startTime,omitzero"`
	EndTime   TimeOfDay `json:"endTime,omitzero"`
	Date      Date      `json:"date,omitzero"` // set for a custom ID
	EndDate   Date      `json:"endDate,omitzero"`
}

// Caption returns the part of the details that appears in schedules.
func (d *Details) Caption() Caption {
	return Caption{
		Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate,
	}
}

// Details returns a Details value in which only the caption's fields are set.
func (c *Caption) Details() Details {
	return Details{
		Title: c.Title, Venue: c.Venue, StartTime: c.StartTime, EndTime: c.EndTime, Date: c.Date, EndDate: c.EndDate,
	}
}

// Appointment returns only the event's dates, times and venue. A change to any of these affects everyone who has a
// seat.
func (d *Details) Appointment() Details {
	return Details{Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate}
}

const (
	// DetailParameters contains a parameter for each of the first eight fields of Details.
	DetailParameters ParameterSet = 1<<(ParamOfferSeconds+1) - 1<<ParamTitle

	// laterDetails is the one bit that represents all the details after the first eight. See ParameterSet.
	laterDetails ParameterSet = 1 << field.LaterParameter
	allDetails                = DetailParameters | laterDetails
)

// Has reports whether a field is set.
func (d *Details) Has(p Parameter) bool {
	switch value := d.Field(p).(type) {
	case *string:
		return *value != ""
	case *TimeOfDay:
		return *value != 0
	case *time.Time:
		return !value.IsZero()
	case *uint32:
		return *value != 0
	case *Date:
		return *value != Date{}
	case *Categories:
		return *value != ""
	case *PlanID:
		return *value != ""
	case *PlaceList:
		return *value != ""
	case *TicketTypes:
		return *value != ""
	case *bool:
		return *value
	}
	return false
}

// Text returns the canonical text of a field, or "" if it is not set.
func (d *Details) Text(p Parameter) string {
	if !d.Has(p) {
		return ""
	}

	switch value := d.Field(p).(type) {
	case *string:
		return *value
	case *TimeOfDay:
		return value.String()
	case *Date:
		return value.String()
	case *Categories:
		return string(*value)
	case *PlanID:
		return string(*value)
	case *PlaceList:
		return string(*value)
	case *TicketTypes:
		return value.String()
	case *bool:
		return strconv.FormatBool(*value)
	case *time.Time:
		return value.UTC().Format(time.RFC3339Nano)
	case *uint32:
		return strconv.FormatUint(uint64(*value), 10)
	}
	return ""
}

// take copies the field p of from to d.
func (d *Details) take(p Parameter, from *Details) {
	switch value := d.Field(p).(type) {
	case *string:
		*value = *from.Field(p).(*string)
	case *TimeOfDay:
		*value = *from.Field(p).(*TimeOfDay)
	case *time.Time:
		*value = *from.Field(p).(*time.Time)
	case *uint32:
		*value = *from.Field(p).(*uint32)
	case *Date:
		*value = *from.Field(p).(*Date)
	case *Categories:
		*value = *from.Field(p).(*Categories)
	case *PlanID:
		*value = *from.Field(p).(*PlanID)
	case *PlaceList:
		*value = *from.Field(p).(*PlaceList)
	case *TicketTypes:
		*value = *from.Field(p).(*TicketTypes)
	case *bool:
		*value = *from.Field(p).(*bool)
	}
}

// Validate returns an *Error that identifies the first invalid field, or nil if there is none.
func (d *Details) Validate() error {
	for p := range allDetails.All() {
		if !d.accepts(p) {
			return newError(MalformedRequest, p.description().advice)
		}
	}
	return nil
}

// parse sets the field p from text, and reports whether text could be parsed. Empty text leaves the field unchanged.
func (d *Details) parse(p Parameter, text string) (ok bool) {
	if text == "" {
		return true
	}

	switch value := d.Field(p).(type) {
	case *string:
		*value, ok = text, true
	case *TimeOfDay:
		*value, ok = ParseTimeOfDay(text)
	case *time.Time:
		*value, ok = parseInstant(text)
	case *uint32:
		*value, ok = parseCount(text)
		ok = ok && int64(*value) >= int64(field.Of(p).Min)
	case *Date:
		*value, ok = ParseDate(text)
	case *Categories:
		*value, ok = ParseCategories(text)
	case *PlanID:
		*value, ok = ParsePlanID(text)
	case *PlaceList:
		*value, ok = ParsePlaceList(text)
	case *TicketTypes:
		ok = value.UnmarshalJSON([]byte(text)) == nil
	case *bool:
		*value, ok = parseFlag(text)
	}
	return ok
}

// parseInstant parses RFC 3339, which also allows lower case and a space before the time.
func parseInstant(text string) (time.Time, bool) {
	parsed, err := time.Parse(time.RFC3339, strings.Replace(canonical(text), " ", "T", 1))
	return instant(parsed), err == nil && !instant(parsed).IsZero()
}

func instant(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// accepts reports whether the field p has a valid value. The state machine's results depend on it, so it must not use
// Unicode tables, which differ between versions of Go.
func (d *Details) accepts(p Parameter) bool {
	row := field.Of(p)

	switch value := d.Field(p).(type) {
	case *string:
		if row.Long {
			return validText(*value, row.Max, "\n\r\t")
		}
		return validText(*value, row.Max, "")
	case *TimeOfDay:
		return *value <= lastTimeOfDay
	case *time.Time:
		return value.IsZero() || validInstant(*value) && d.inOrder(row, *value)
	case *uint32:
		return uint64(*value) <= uint64(row.Max)
	case *Date:
		return *value == Date{} || value.Valid() && d.notBefore(row, *value)
	case *Categories:
		return value.Valid()
	case *PlanID:
		return *value == "" || value.Valid()
	case *PlaceList:
		return len(*value) <= row.Max && value.Valid()
	case *TicketTypes:
		return value.canBeOffered()
	case *bool:
		return true
	}
	return false
}

// notBefore reports whether value, the date in the field that row describes, is on or after the date in the field
// row.After, if there is one. For example, endDate must not be before date.
func (d *Details) notBefore(row *field.Field, value Date) bool {
	if row.After == 0 {
		return true
	}

	earlier := d.Field(Parameter(field.Table[row.After].Parameter)).(*Date)
	return earlier.Compare(value) <= 0
}

// acceptsFor is like accepts, but also checks the dates against id. A short ID contains the event's date, so date must
// equal it, and endDate must not be before it.
func (d *Details) acceptsFor(id EventID, p Parameter) bool {
	dated := id.Date != Date{} && d.Has(p)
	switch {
	case dated && p == ParamDate:
		return d.Date == id.Date
	case dated && p == ParamEndDate && d.EndDate.Compare(id.Date) < 0:
		return false
	}
	return d.accepts(p)
}

// inOrder reports whether value, the time in the field that row describes, is later than the time in the field
// row.After, if that is set. For example, closes must be later than opens.
func (d *Details) inOrder(row *field.Field, value time.Time) bool {
	if row.After == 0 {
		return true
	}

	earlier := d.Field(Parameter(field.Table[row.After].Parameter)).(*time.Time)
	return earlier.IsZero() || earlier.Before(value)
}

// validText reports whether text is UTF-8 of at most limit characters, with no control characters
// but the allowed ones.
func validText(text string, limit int, allowed string) bool {
	forbidden := func(r rune) bool {
		return (r < ' ' || r >= 0x7f && r <= 0x9f) && !strings.ContainsRune(allowed, r)
	}
	return utf8.ValidString(text) && utf8.RuneCountInString(text) <= limit && !strings.ContainsFunc(text, forbidden)
}

func validInstant(t time.Time) bool {
	year := t.UTC().Year()
	return year >= 1970 && year <= 9999
}

// TimeOfDay is a local time at an event's venue, with minute precision. The zero TimeOfDay means that no time is set,
// and midnight is 1.
type TimeOfDay uint16

// lastTimeOfDay is 23:59.
const lastTimeOfDay TimeOfDay = 24 * 60

// NewTimeOfDay returns the given time. The hour must be from 0 to 23, and the minute from 0 to 59.
func NewTimeOfDay(hour, minute int) TimeOfDay { return TimeOfDay(hour*60 + minute + 1) }

// ParseTimeOfDay parses HH:MM. The hour may have one digit.
func ParseTimeOfDay(text string) (TimeOfDay, bool) {
	parsed, err := time.Parse("15:04", canonical(text))
	if err != nil {
		return 0, false
	}
	return NewTimeOfDay(parsed.Hour(), parsed.Minute()), true
}

// Clock returns the hour and minute. The time must not be zero.
func (t TimeOfDay) Clock() (hour, minute int) { return int(t-1) / 60, int(t-1) % 60 }

// String returns the time as HH:MM, or "" for the zero TimeOfDay.
func (t TimeOfDay) String() string {
	if t == 0 {
		return ""
	}

	hour, minute := t.Clock()
	text := append(appendDigits(nil, uint(hour), 2), ':')
	return string(appendDigits(text, uint(minute), 2))
}

// MarshalText returns the text of String.
func (t TimeOfDay) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (t *TimeOfDay) UnmarshalText(text []byte) error {
	return unmarshal(t, text, ParseTimeOfDay, newError(MalformedRequest, "A time must be in HH:MM format, such as 19:30."))
}

// Patch changes some of an event's details. Set and Later specify which fields change. All other fields in Details are
// zero.
type Patch struct {
	Set     ParameterSet `json:"set"`     // a subset of DetailParameters
	Details Details      `json:"details"` // the new values; a zero value clears the field
	// Later has a bit for each field after the first eight. NewPatch sets them, and Changes reads them.
	Later [3]uint64 `json:"later,omitzero"`
}

// NewPatch returns a patch that sets the non-zero fields of d and clears the fields in cleared. It returns nil if the
// patch would change nothing. Times are truncated to milliseconds.
func NewPatch(d Details, cleared ...Parameter) *Patch {
	patch := Patch{Details: d}
	for p := range allDetails.All() {
		if moment, ok := patch.Details.Field(p).(*time.Time); ok {
			*moment = instant(*moment)
		}
		if patch.Details.Has(p) {
			patch.add(p)
		}
	}

	for _, p := range cleared {
		if p.isDetail() {
			patch.add(p)
		}
	}

	if patch.parameters() == 0 {
		return nil
	}
	return new(patch)
}

// WithCloses returns a copy of p that also sets Closes.
func (p Patch) WithCloses(closes time.Time) *Patch {
	p.Details.Closes = closes
	p.add(ParamCloses)
	return &p
}

// laterBit returns the index in Patch.Later and the bit mask for p, which must be a detail after the first eight.
func laterBit(p Parameter) (word int, bit uint64) {
	index := int(p - field.LaterParameter)
	return index / 64, 1 << (index % 64)
}

// add marks detail as changed by the patch.
func (p *Patch) add(detail Parameter) {
	if detail < field.LaterParameter {
		p.Set = p.Set.With(detail)
		return
	}

	word, bit := laterBit(detail)
	p.Later[word] |= bit
}

// Changes reports whether the patch sets or clears a detail. The receiver may be nil.
func (p *Patch) Changes(detail Parameter) bool {
	switch {
	case p == nil || !detail.isDetail():
		return false
	case detail < field.LaterParameter:
		return p.Set.Has(detail)
	}

	word, bit := laterBit(detail)
	return p.Later[word]&bit != 0
}

// parameters returns the details that the patch changes. The details after the first eight share one bit, so the set
// contains all of them if any of them changes.
func (p *Patch) parameters() ParameterSet {
	set := p.Set &^ laterDetails
	for detail := range laterDetails.All() {
		if p.Changes(detail) {
			return set | laterDetails
		}
	}
	return set
}

// level returns the highest feature level that a changed detail requires, or 0. The receiver may be nil.
func (p *Patch) level() (level uint8) {
	for detail := range allDetails.All() {
		if p.Changes(detail) {
			level = max(level, field.Of(detail).Level())
		}
	}
	return level
}

// Apply returns d with the patch applied. The receiver may be nil.
func (p *Patch) Apply(d Details) Details {
	if p == nil {
		return d
	}

	for detail := range p.parameters().All() {
		if p.Changes(detail) {
			d.take(detail, &p.Details)
		}
	}
	return d
}

// shortening is a patch that clears the long details, such as the description. Unpaginated lists omit them.
var shortening = NewPatch(Details{}, field.Long[Parameter]()...)

// appendMember appends detail as a JSON field, preceded by a comma, if the patch changes it. The receiver may be nil.
func (p *Patch) appendMember(dst []byte, detail Parameter) []byte {
	if !p.Changes(detail) {
		return dst
	}
	dst = appendMemberName(dst, detail.String())

	text := p.Details.Text(detail)
	switch {
	case text == "":
		return append(dst, "null"...)
	case detail == ParamCategories && p.Details.Categories.Valid():
		return p.Details.Categories.appendJSON(dst)
	case detail == ParamBlocked:
		return p.Details.Blocked.appendJSON(dst)
	case detail == ParamTicketTypes:
		return p.Details.TicketTypes.appendJSON(dst)
	case detail.IsNumber(), detail == ParamPaid:
		return append(dst, text...)
	}
	return appendQuoted(dst, text)
}

// adviceForOwnEvent returns the message for a well-formed patch that the nodes rejected as malformed, for an event with
// a custom ID. The patch either leaves the event without a date, or conflicts with its stored fields. Those are not
// known here, so the message lists the causes that are possible for this patch. The receiver may be nil.
func (p *Patch) adviceForOwnEvent() string {
	sets := func(detail Parameter) bool { return p.Changes(detail) && p.Details.Has(detail) }
	setsAlone := func(detail, other Parameter) bool { return sets(detail) && !p.Changes(other) }

	var causes []string
	switch {
	case setsAlone(ParamDate, ParamEndDate):
		causes = append(causes, "The date must not be after the event's current endDate. To move the event, set both.")
	case sets(ParamDate):
	case p.Changes(ParamDate):
		return "The date of an event with a custom ID cannot be cleared."
	default:
		causes = append(causes, "A new event with a custom ID needs a date.")
	}

	if setsAlone(ParamEndDate, ParamDate) {
		causes = append(causes, "The endDate must not be before the event's current date.")
	}
	if setsAlone(ParamOpens, ParamCloses) || setsAlone(ParamCloses, ParamOpens) {
		causes = append(causes, "In the sales window, opens must be earlier than closes. "+
			"If you omit one of them, it keeps its current value.")
	}
	return cmp.Or(strings.Join(causes, " "), MalformedRequest.Advice())
}

// Precondition is a condition that an event or order must meet for a write to be applied. The zero Precondition is
// always met.
type Precondition struct {
	Exists   bool   `json:"exists,omitzero"`   // If-Match: *
	Revision uint64 `json:"revision,omitzero"` // If-Match: the event exists and has this revision
	Absent   bool   `json:"absent,omitzero"`   // If-None-Match: *
}

// noRevision is a revision that no event has. It represents an entity tag that can never match, such as "abc" or "0".
const noRevision = math.MaxUint64

// Holds reports whether an event with the given revision meets the precondition. An event that does not exist has
// revision 0.
func (p Precondition) Holds(revision uint64) bool {
	if revision == 0 {
		return !p.Exists && p.Revision == 0
	}
	return !p.Absent && (p.Revision == 0 || p.Revision == revision)
}

// Headers returns the values of the If-Match and If-None-Match headers. A header that should not be sent is "".
func (p Precondition) Headers() (ifMatch, ifNoneMatch string) {
	switch {
	case p.Revision != 0:
		ifMatch = ETag(p.Revision)
	case p.Exists:
		ifMatch = "*"
	}

	if p.Absent {
		ifNoneMatch = "*"
	}
	return ifMatch, ifNoneMatch
}

// ETag returns the entity tag of a revision.
func ETag(revision uint64) string { return `"` + strconv.FormatUint(revision, 10) + `"` }

// parseMatch parses an If-Match header: *, one entity tag, or a revision without quotes. It treats a weak tag (W/"7")
// as a strong one, because proxies mark a tag as weak when they compress the response.
func (p *Precondition) parseMatch(text string) bool {
	text = strings.TrimFunc(text, isBlank)
	if text == "" || text == "*" {
		p.Exists = text == "*"
		return true
	}

	tag, opened := strings.CutPrefix(strings.TrimPrefix(text, "W/"), `"`)
	tag, closed := strings.CutSuffix(tag, `"`)
	revision, err := strconv.ParseUint(tag, 10, 64)
	if opened != closed || !opened && err != nil || strings.Contains(tag, `"`) {
		return false
	}

	p.Revision = revision
	if err != nil || revision == 0 {
		p.Revision = noRevision
	}
	return true
}

// parseNoneMatch reads If-None-Match, which can only be a star.
func (p *Precondition) parseNoneMatch(text string) bool {
	text = strings.TrimFunc(text, isBlank)
	p.Absent = text == "*"
	return p.Absent || text == ""
}

// appendMatch appends the revision or the star of If-Match, if there is one.
func (p Precondition) appendMatch(dst []byte) []byte {
	switch {
	case p.Revision != 0:
		return strconv.AppendUint(dst, p.Revision, 10)
	case p.Exists:
		return append(dst, '*')
	}
	return dst
}
