// Package calendar writes a customer's schedule as iCalendar (RFC 5545). It reads no clock and starts
// no goroutine.
package calendar

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	ics "github.com/arran4/golang-ical"

	"dems"
)

// localTime is the iCalendar layout for a local time at the venue.
const localTime = "20060102T150405"

// Entry is a booked event. Only Event is required, as well as Date if the event has a custom ID.
type Entry struct {
	Event dems.EventKey
	dems.Caption
	City     string // the name of the event's city
	Zone     string // the time zone of the event's city, such as America/Toronto
	Revision uint64 // the event's revision at which it had this Caption

	// Description is for guests, who are not shown IDs. Default: an English text with the event's and the customer's IDs.
	Description string
}

// Write writes a calendar with the entries of a customer, made at the time now.
//
// An entry's UID depends only on the event and the customer, so a calendar application that reads a later file updates
// the entry, even if its date has changed. Its SEQUENCE is the event's revision, which tells the application which file
// is later. Times are local to the venue, with the zone if there is one. An event without a start time becomes an
// all-day entry. An event of one day with a start time but no end time becomes an entry without an end.
func Write(w io.Writer, customer dems.UserID, entries []Entry, now time.Time) error {
	var events []*ics.VEvent
	zones := map[string]span{}

	for _, entry := range entries {
		when, err := entry.span()
		if err != nil {
			return fmt.Errorf("%s: %w", entry.Event, err)
		}

		event := newEvent(&entry, customer, now)
		setTimes(event, &entry, when)
		events = append(events, event)

		if entry.Zone != "" && entry.StartTime != 0 {
			zones[entry.Zone] = zones[entry.Zone].widen(when)
		}
	}

	// A calendar must have at least one component (RFC 5545, 3.6). A time zone counts as one, and displays nothing.
	if len(events) == 0 {
		zones["UTC"] = span{now, now}
	}

	calendar := ics.NewCalendar()
	calendar.SetProductId("-//DEMS//Schedule//EN")
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		addZone(calendar, name, zones[name])
	}
	for _, event := range events {
		calendar.AddVEvent(event)
	}

	// The library's default line end is the system's. The format demands CRLF.
	return calendar.SerializeTo(w, ics.WithNewLineWindows)
}

// newEvent returns an entry without its times.
func newEvent(entry *Entry, customer dems.UserID, now time.Time) *ics.VEvent {
	event := ics.NewEvent(fmt.Sprintf("%s-%s-%s@dems", entry.Event.TypeString(), entry.Event.ID, customer))
	event.SetDtStampTime(now)
	event.SetSequence(int(min(entry.Revision, math.MaxInt32))) // the format's integers have 32 bits
	event.SetSummary(cmp.Or(entry.Title, entry.Event.String()))

	subject := entry.Event.String()
	if !entry.Event.ID.IsOwn() {
		subject += ", in the " + entry.Event.ID.Slot.String()
	}
	event.SetDescription(cmp.Or(entry.Description, fmt.Sprintf("%s, booked for %s.", subject, customer)))

	if place := Place(entry.Venue, entry.City); place != "" {
		event.SetLocation(place)
	}
	return event
}

// span returns when the event begins and ends.
func (e *Entry) span() (span, error) {
	start, err := moment(cmp.Or(e.Event.ID.Date, e.Date), e.StartTime)
	if err != nil {
		return span{}, err
	}

	return span{start, dems.LocalEndOf(e.Event.ID, new(e.Details()))}, nil
}

// moment returns the time clock on day, or the start of day if clock is zero.
func moment(day dems.Date, clock dems.TimeOfDay) (time.Time, error) {
	return time.Parse(time.DateOnly+" 15:04", day.String()+" "+cmp.Or(clock.String(), "00:00"))
}

func setTimes(event *ics.VEvent, entry *Entry, when span) {
	if entry.StartTime == 0 {
		event.SetAllDayStartAt(when.first)
		event.SetAllDayEndAt(when.last)
		return
	}

	var zone []ics.PropertyParameter
	if entry.Zone != "" {
		zone = append(zone, ics.WithTZID(entry.Zone))
	}

	event.SetProperty(ics.ComponentPropertyDtStart, when.first.Format(localTime), zone...)

	// Without an end time, when.last is merely the midnight at which sales close. It is needed only to show more days.
	hasSeveralDays := when.last.AddDate(0, 0, -1).After(when.first)
	if entry.EndTime != 0 || hasSeveralDays {
		event.SetProperty(ics.ComponentPropertyDtEnd, when.last.Format(localTime), zone...)
	}
}
