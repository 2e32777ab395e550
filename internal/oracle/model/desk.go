package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
)

// WithZone returns the state in which a city has a time zone. Unlike the state machine, the model asks package time.
func (s State) WithZone(city dems.City, zone *time.Location) State {
	zones := map[dems.City]*time.Location{}
	maps.Copy(zones, s.zones)
	zones[city] = zone
	s.zones = zones
	return s
}

// wallEnd returns what the clocks of the event's city show at its end, as a time in UTC.
func (s State) wallEnd(e *event) time.Time {
	d := valueOf(e.details)
	day, _ := time.Parse(time.DateOnly, cmp.Or(d.EndDate, e.date()).String())
	if d.StartTime == 0 || d.EndTime == 0 {
		return day.AddDate(0, 0, 1)
	}

	statesLastMorning := s.has(feature.OneEnd) && dayNumber(d.EndDate) > dayNumber(e.date())
	if d.EndTime.String() <= d.StartTime.String() && !statesLastMorning {
		day = day.AddDate(0, 0, 1)
	}
	hour, minute := d.EndTime.Clock()
	return day.Add(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute)
}

// LastsInto reports whether an event ends after a day has begun, by the rule of level 9.
func (s State) LastsInto(key dems.EventKey, day dems.Date) bool {
	beginning, _ := time.Parse(time.DateOnly, day.String())
	return s.wallEnd(s.find(key)).After(beginning)
}

// End returns when closeAtEnd closes the sales of an event, and false if the event is exempt. On a night when the clocks
// change, that is the last moment at which they show the end. If they skip it, it is as if they had not changed.
func (s State) End(key dems.EventKey) (time.Time, bool) { return s.endOfSales(s.find(key)) }

func (s State) endOfSales(e *event) (time.Time, bool) {
	zone := s.zones[e.key.ID.City]
	if zone == nil || !valueOf(e.details).Closes.IsZero() {
		return time.Time{}, false
	}
	return momentOf(s.wallEnd(e), zone), true
}

func offsetAt(moment time.Time, zone *time.Location) time.Duration {
	_, seconds := moment.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}

// momentOf returns when the clocks of zone show wall, which is given as a time in UTC.
func momentOf(wall time.Time, zone *time.Location) time.Time {
	before, after := offsetAt(wall.Add(-24*time.Hour), zone), offsetAt(wall.Add(24*time.Hour), zone)
	if offsetAt(wall.Add(-after), zone) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}

func (s State) hasFinished(e *event) bool {
	end, ends := s.endOfSales(e)
	return ends && s.now >= instantOf(end)
}

// SearchTickets returns all tickets that the user by finds with query, which must be ASCII. wall is the local time. If
// query is a ticket code, ofCode is the number of its ticket, because the model knows no codes.
func (s State) SearchTickets(by dems.UserID, query string, ofCode uint64, wall time.Time) dems.Result {
	switch {
	case !s.has(feature.TicketSearch):
		return refused(dems.UpgradeRequired)
	case !slices.Contains(sellers, by.Role):
		return refused(dems.ForbiddenRole)
	}

	isPast := func(e *event) bool { return !s.wallEnd(e).After(wall) }
	past := slices.Clone(without(s.events, func(e *event) bool { return !isPast(e) }))
	slices.Reverse(past)

	words := strings.Fields(strings.ToUpper(strings.ReplaceAll(query, "-", " ")))
	whole := strings.Join(words, "-")
	var numbered, ordered []dems.Ticket
	named, others := map[bool][]dems.Ticket{}, map[bool][]dems.Ticket{} // by isPast
	for _, e := range slices.Concat(without(s.events, isPast), past) {
		if by.Role == dems.Manager && by.City != e.key.ID.City {
			continue
		}

		for _, t := range slices.SortedFunc(slices.Values(e.bookings), func(a, b ticket) int { return cmp.Compare(a.number, b.number) }) {
			shown, name := t.answer(e.key, dems.NoOutcome).Tickets[0], strings.ToUpper(t.customer.Name)
			id := strings.ToUpper(t.customer.String())
			shown.By = dems.UserID{}
			switch {
			case t.number == ofCode, fmt.Sprint(t.number) == query:
				numbered = append(numbered, shown)
			case t.order == query:
				ordered = append(ordered, shown)
			case by.Role == dems.Shop, len(words) == 0:
			case id == whole, strings.TrimPrefix(id[len("TORC"):], ":") == whole:
				named[isPast(e)] = append(named[isPast(e)], shown)
			case !slices.ContainsFunc(words, func(word string) bool { return !hasWord(name, word) }):
				others[isPast(e)] = append(others[isPast(e)], shown)
			}
		}
	}
	return dems.Result{Tickets: slices.Concat(numbered, ordered, named[false], others[false], named[true], others[true])}
}

// hasWord reports whether name contains word, with either Greek sigma at its end. Both are uppercase, and spelled as in
// an ID, where ς is _QQ and σ is _QR.
func hasWord(name, word string) bool {
	if strings.HasSuffix(word, "_QQ") || strings.HasSuffix(word, "_QR") {
		stem := word[:len(word)-1]
		return strings.Contains(name, stem+"Q") || strings.Contains(name, stem+"R")
	}
	return strings.Contains(name, word)
}
