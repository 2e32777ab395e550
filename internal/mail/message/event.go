package message

import (
	"cmp"
	"time"

	"dems"
	"dems/internal/calendar"
	"dems/internal/mail/news"
	"dems/internal/program/zone"
)

// Event is what messages say about an event.
type Event struct {
	Key dems.EventKey
	dems.Caption
	Kind     string // the label of its type, which replaces a missing title; optional
	City     string // the name of its city
	Zone     string // the time zone of its city, if that has one
	Paid     bool   // guests cannot cancel their own tickets
	Revision uint64 // tells a calendar which of two files is newer
	IsGone   bool   // it has been removed, so its link leads nowhere, or to another event
}

// EventOf returns the Event for view.
func EventOf(catalogue *dems.Catalogue, view dems.EventView) Event {
	city := view.Key.ID.City
	event := Event{Key: view.Key, Zone: catalogue.Zone(city), Revision: view.Revision}
	if view.Details != nil {
		event.Caption = view.Details.Caption()
		event.Paid = view.Details.Paid
	}
	if at := catalogue.Cities.Index(city); at >= 0 {
		event.City = catalogue.Cities[at].Name
	}
	for _, kind := range catalogue.Types {
		if kind.Name == view.Key.TypeString() {
			event.Kind = kind.Label
		}
	}
	return event
}

var builtInTypeKeys = map[string]string{"conference": "type.conference", "seminar": "type.seminar", "tradeshow": "type.tradeshow"}

func (e Event) title() wording {
	ownTitle := cmp.Or(oneLine(e.Title), oneLine(e.Kind))
	if key, isBuiltIn := builtInTypeKeys[e.Key.TypeString()]; isBuiltIn && ownTitle == "" {
		return entry(key)
	}
	return verbatim(cmp.Or(ownTitle, e.Key.TypeString()))
}

// schedule is what a message says about an event's days and times. Equal schedules read the same in every language.
type schedule struct {
	firstDay, lastDay dems.Date
	start, end        dems.TimeOfDay // zero if they are not shown
}

func (e Event) schedule() schedule {
	firstDay := cmp.Or(e.Key.ID.Date, e.Date)
	s := schedule{firstDay: firstDay, lastDay: cmp.Or(e.EndDate, firstDay), start: e.StartTime, end: e.EndTime}
	if s.lastDay == s.firstDay && s.end == s.start {
		s.end = 0
	}
	return s
}

// slot returns the part of the day in the event's short ID, or nil if it has a start time or a custom ID.
func (e Event) slot() wording {
	key, hasSlot := slotKeys[e.Key.ID.Slot]
	if !hasSlot || e.StartTime != 0 || e.Key.ID.IsOwn() {
		return nil
	}
	return entry(key)
}

// when returns the event's days and times, as the clock at the venue shows them.
func (e Event) when() wording { return dateAndTime(e.daysAndTimes()) }

// daysAndTimes returns the two parts of when. If the event lasts several days, days includes the times, and times is nil.
func (e Event) daysAndTimes() (days, times wording) {
	s := e.schedule()
	start := at(s.start)
	if slot := e.slot(); slot != nil {
		start = entry("time.inSlot", "slot", slot)
	}

	if s.lastDay != s.firstDay {
		first := dateAndTime(longDate(s.firstDay), start)
		last := dateAndTime(longDate(s.lastDay), at(s.end))
		return entry("time.days", "first", first, "last", last), nil
	}

	if date := longDate(s.firstDay); date != nil {
		days = entry("mail.when.oneDay", "date", date)
	}
	switch {
	case s.end == 0:
		return days, start
	case s.start == 0:
		return days, series(start, entry("mail.time.until", "end", clock(s.end)))
	}
	return days, entry("mail.time.range", "start", clock(s.start), "end", clock(s.end))
}

func (e Event) where() string { return calendar.Place(oneLine(e.Venue), oneLine(e.City)) }

// changes says which details of an event have changed.
type changes struct{ date, time, venue bool }

// changeKeys has the texts for each combination of changes, except for none.
var changeKeys = map[changes]struct{ heading, note string }{
	{date: true}:                          {"mail.newHeading.date", "mail.newNote.date"},
	{time: true}:                          {"mail.newHeading.time", "mail.newNote.time"},
	{venue: true}:                         {"mail.newHeading.venue", "mail.newNote.venue"},
	{date: true, time: true}:              {"mail.newHeading.dateTime", "mail.newNote.dateTime"},
	{date: true, venue: true}:             {"mail.newHeading.dateVenue", "mail.newNote.dateVenue"},
	{time: true, venue: true}:             {"mail.newHeading.timeVenue", "mail.newNote.timeVenue"},
	{date: true, time: true, venue: true}: {"mail.newHeading.dateTimeVenue", "mail.newNote.dateTimeVenue"},
}

// DiffersFrom reports whether a guest who knows the caption before would go to another place, or at another time.
func (e Event) DiffersFrom(before dems.Caption) bool {
	changed, _ := e.changesSince(before)
	return changed != changes{}
}

// changesSince returns what has changed, and what that was in before. was is nil if there is nothing to say about before.
// The comparison uses no wording, so front ends with different languages agree on who must be told.
func (e Event) changesSince(before dems.Caption) (changed changes, was wording) {
	previous := e
	previous.Caption = before

	if old, current := previous.schedule(), e.schedule(); old != current {
		changed.date = old.firstDay != current.firstDay || old.lastDay != current.lastDay
		changed.time = previous.StartTime != e.StartTime || previous.EndTime != e.EndTime
		was = previous.when()
	}

	changed.venue = previous.where() != e.where() && news.IsWorthTelling(dems.ParamVenue, previous.Venue, e.Venue)
	if changed.venue && previous.where() != "" {
		was = series(was, verbatim(previous.where()))
	}
	return changed, was
}

// localTime returns moment in the time zone of the event's city, or in UTC if that is unknown.
func (e Event) localTime(moment time.Time) wording {
	key := "mail.deadline.local"
	location, err := zone.Load(cmp.Or(e.Zone, "UTC"))
	if err != nil || e.Zone == "" {
		key = "mail.deadline.utc"
		location = time.UTC
	}

	moment = moment.In(location)
	timeOfDay := dems.NewTimeOfDay(moment.Hour(), moment.Minute())
	return entry(key, "time", clock(timeOfDay), "date", longDateOf(moment), "city", cmp.Or(e.City, e.Zone))
}
