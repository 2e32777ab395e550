package dems

import (
	"cmp"
	"strings"
	"time"
)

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
