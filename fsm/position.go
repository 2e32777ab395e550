package fsm

import (
	"bytes"
	"cmp"

	"dems"
)

// position is what orders events: date, slot, start time, city, type, ID. It is the order of
// dems.EventView.Compare, in a form that is small and quick to compare.
type position struct {
	key   dems.EventKey
	start eventStart
}

// eventStart is a dems.EventStart as one sortable number: a dayNumber (16 bits), a slot, which is morning, afternoon or
// evening (2), and a start time (11).
type eventStart uint32

// dayNumber is a year (7 bits), a month (4) and a day of it (5). Not every number is a date.
type dayNumber uint32

const dayShift = 13

func dayOf(d dems.Date) dayNumber {
	return dayNumber(d.Year)<<9 | dayNumber(d.Month)<<5 | dayNumber(d.Day)
}

func startOf(start dems.EventStart) eventStart {
	return eventStart(dayOf(start.Date))<<dayShift | eventStart(start.Slot)<<11 | eventStart(start.Time)
}

func (s eventStart) day() dayNumber { return dayNumber(s >> dayShift) }

// month returns a number of 11 bits that is unique to the calendar month.
func (s eventStart) month() int { return int(s.day() >> 5) }

func (a *position) compare(b *position) int {
	if a.start != b.start {
		return cmp.Compare(a.start, b.start)
	}
	return cmp.Or(a.compareCityAndType(b.key.ID.City, typeOf(b.key)), cmp.Compare(a.key.ID.Name, b.key.ID.Name))
}

// compareCityAndType compares only city and type.
func (a *position) compareCityAndType(city dems.City, eventType typeID) int {
	return cmp.Or(bytes.Compare(a.key.ID.City[:], city[:]), typeOf(a.key).compare(eventType))
}

func compareEvents(a, b *event) int { return a.compare(&b.position) }
