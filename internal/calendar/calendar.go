// Package calendar writes a customer's schedule as iCalendar (RFC 5545). It reads no clock and starts
// no goroutine.
package calendar

import (
	"cmp"
	"fmt"
	"io"
	"time"

	ics "github.com/arran4/golang-ical"

	"dems"
)

// Entry is a booked event. Everything but Event may be empty.
type Entry struct {
	Event              dems.EventKey
	Title, Venue       string
	StartTime, EndTime string // HH:MM at the venue
}

// Write writes a calendar with the entries of a customer, made at the time now.
//
// An entry's UID depends only on event and customer, so a calendar program that reads a later file
// updates the entry. Times have no zone: DEMS knows only what the clock at the venue shows. An event
// without a start fills its day.
func Write(w io.Writer, customer dems.UserID, entries []Entry, now time.Time) error {
	calendar := ics.NewCalendar()
	calendar.SetProductId("-//DEMS//Schedule//EN")

	for _, entry := range entries {
		event := calendar.AddEvent(fmt.Sprintf("%s-%s-%s@dems", entry.Event.Type, entry.Event.ID, customer))
		event.SetDtStampTime(now)
		event.SetSummary(cmp.Or(entry.Title, entry.Event.String()))
		event.SetDescription(fmt.Sprintf("%s, in the %s, booked for %s.", entry.Event, entry.Event.ID.Slot, customer))
		if entry.Venue != "" {
			event.SetLocation(entry.Venue)
		}

		if err := setTimes(event, entry); err != nil {
			return fmt.Errorf("%s: %w", entry.Event, err)
		}
	}

	// The library's default line end is the system's. The format demands CRLF.
	return calendar.SerializeTo(w, ics.WithNewLineWindows)
}

func setTimes(event *ics.VEvent, entry Entry) error {
	const (
		given    = time.DateOnly + " 15:04"
		floating = "20060102T150405"
	)
	date := entry.Event.ID.Date.String()

	start, err := time.Parse(given, date+" "+cmp.Or(entry.StartTime, "00:00"))
	if err != nil {
		return err
	}
	if entry.StartTime == "" {
		event.SetAllDayStartAt(start)
		event.SetAllDayEndAt(start.AddDate(0, 0, 1))
		return nil
	}

	event.SetProperty(ics.ComponentPropertyDtStart, start.Format(floating))
	if entry.EndTime == "" || entry.EndTime == entry.StartTime {
		return nil
	}

	end, err := time.Parse(given, date+" "+entry.EndTime)
	if err != nil {
		return err
	}
	if end.Before(start) { // it ends after midnight
		end = end.AddDate(0, 0, 1)
	}
	event.SetProperty(ics.ComponentPropertyDtEnd, end.Format(floating))
	return nil
}
