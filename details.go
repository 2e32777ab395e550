package dems

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dems/internal/field"
)

// Details are what a manager may set of an event beside its capacity. A zero field is not set.
// Details behind a pointer are shared, so they must not be changed.
type Details struct {
	Title       string    `json:"title,omitzero"`
	Venue       string    `json:"venue,omitzero"`
	Description string    `json:"description,omitzero"`
	StartTime   TimeOfDay `json:"startTime,omitzero"`
	EndTime     TimeOfDay `json:"endTime,omitzero"`
	Opens       time.Time `json:"opens,omitzero"`  // when sales begin: UTC, to the millisecond
	Closes      time.Time `json:"closes,omitzero"` // when they end
	// OfferSeconds is how long a freed seat is held for the first customer in line. With 0 it is booked.
	OfferSeconds uint32 `json:"offerSeconds,omitzero"`
	// Date is the day of an event with an own ID. An event with a short ID does not store one.
	Date    Date `json:"date,omitzero"`
	EndDate Date `json:"endDate,omitzero"` // the last day
	// SeatsPerCustomer is how many seats one customer may have booked and held together. 0 means 1.
	SeatsPerCustomer uint32     `json:"seatsPerCustomer,omitzero"`
	Categories       Categories `json:"categories,omitzero"`
	Paid             bool       `json:"paid,omitzero"` // only shops and managers book, swap and cancel

	// Plan has the event's places. Its categories are among Categories, with the plan's number of seats.
	Plan    PlanID    `json:"plan,omitzero"`
	Blocked PlaceList `json:"blocked,omitzero"` // places and ranges that only managers can pick; lists omit it

	TicketTypes TicketTypes `json:"ticketTypes,omitzero"` // that orders can give its seats
}

// Field returns the field that holds a parameter: a *string, *TimeOfDay, *time.Time, *uint32, *Date,
// *Categories, *bool, *PlanID, *PlaceList or *TicketTypes. It returns nil for a parameter that is no detail.
func (d *Details) Field(p Parameter) any {
	// This is all that the table of fields cannot say: a function in it would move details to the heap.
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

// Caption is what a schedule shows of an event's details.
type Caption struct {
	Title     string    `json:"title,omitzero"`
	Venue     string    `json:"venue,omitzero"`
	StartTime TimeOfDay `json:"startTime,omitzero"`
	EndTime   TimeOfDay `json:"endTime,omitzero"`
	Date      Date      `json:"date,omitzero"` // of an own ID
	EndDate   Date      `json:"endDate,omitzero"`
}

// Caption returns the part that schedules show.
func (d *Details) Caption() Caption {
	return Caption{
		Title: d.Title, Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate,
	}
}

// Details returns the details that have the caption and nothing else.
func (c *Caption) Details() Details {
	return Details{
		Title: c.Title, Venue: c.Venue, StartTime: c.StartTime, EndTime: c.EndTime, Date: c.Date, EndDate: c.EndDate,
	}
}

// Appointment returns the details that say when and where: dates, times and venue. A change of these
// concerns everybody who has a seat.
func (d *Details) Appointment() Details {
	return Details{Venue: d.Venue, StartTime: d.StartTime, EndTime: d.EndTime, Date: d.Date, EndDate: d.EndDate}
}

const (
	// DetailParameters has a parameter for each of the first eight fields of Details, which level 2 has.
	DetailParameters ParameterSet = 1<<(ParamOfferSeconds+1) - 1<<ParamTitle

	laterDetails ParameterSet = 1 << field.LaterParameter
	allDetails                = DetailParameters | laterDetails
)

// Fields returns those of the DetailParameters whose fields are set.
func (d *Details) Fields() ParameterSet {
	var set ParameterSet
	for p := range DetailParameters.All() {
		if d.Has(p) {
			set = set.With(p)
		}
	}
	return set
}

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

// take gives a field the value that it has in other details.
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

// Validate returns an *Error that names the first field with a value that events cannot have.
func (d *Details) Validate() error {
	for p := range allDetails.All() {
		if !d.accepts(p) {
			return newError(MalformedRequest, p.description().advice)
		}
	}
	return nil
}

// parse sets a field and reports whether the text could be read. Empty text leaves it zero.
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

// accepts reports whether a field has a valid value. The state machine decides by it, so it uses no
// Unicode table: those differ between versions of Go.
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

// notBefore reports whether the day of a field is not before the one that it must follow.
func (d *Details) notBefore(row *field.Field, value Date) bool {
	if row.After == 0 {
		return true
	}

	earlier := d.Field(Parameter(field.Table[row.After].Parameter)).(*Date)
	return earlier.Compare(value) <= 0
}

// acceptsFor is accepts for the details of one event. A short ID has decided the date.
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

// inOrder reports whether the instant of a field is later than the one that it must follow, if that is set.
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
