package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"dems"
	"dems/internal/importing/sheet/when"
)

// A row whose date was corrected matches no event, and would put its show on sale on both days. This file compares the
// rows of new events with the upcoming events of the same titles that the file does not list. Those may also come from
// another file, such as that of the previous month, so only some of them count; see Plan.mayHaveMoved.

const (
	// farthestMove is how many days before and after the new rows events are searched. It covers a mistyped year.
	farthestMove = 366
	// nearDays is less than a week, so that a weekly show is not near itself.
	nearDays = 6
	// fewDates is less than a weekly show has in a month.
	fewDates = 3
)

// show identifies the events that may differ only in their dates.
type show struct{ eventType, title string }

// run has the new rows of a show and its unlisted events, both in chronological order.
type run struct {
	rows     []*wish
	unlisted []*event
}

// isPaired reports whether each row can take the place of the unlisted event with the same index.
func (r *run) isPaired() bool { return slices.EqualFunc(r.rows, r.unlisted, (*wish).sharesVenue) }

// sharesVenue reports whether e may be at the row's venue. An event that was created from the row may have moved since.
func (w *wish) sharesVenue(e *event) bool {
	return fitOf(w.venue, e.venue) != noFit || stemOf(e.Key) == w.ownKey(1)
}

func addDays(date dems.Date, days int) dems.Date {
	return when.DateOf(when.Midnight(date).AddDate(0, 0, days))
}

// matchOtherDays returns the runs whose rows may be corrections. With --similar update, it lets those rows claim their
// events, if it is clear which, and if they can move.
func (p *Plan) matchOtherDays(ctx context.Context, cluster Cluster) (doubtful []*run, _ error) {
	if p.options.Similar == Add {
		return nil, nil
	}

	var rows []*wish
	var span Days
	isRevision := len(p.withdrawn.events) > 0 // the file lists existing events
	for t := range p.validTargets() {
		if t.date.Valid() {
			span = span.with(t.date)
		}
		if t.key.ID.Valid() {
			isRevision = isRevision || p.events.get(t.key) != nil
		} else if w := p.wishes[t.index]; w.title != "" && p.canRead(w.key.WithID(dems.EventID{City: w.city})) && !p.isOver(w.date) {
			rows = append(rows, w)
		}
	}

	runs, err := p.readRuns(ctx, cluster, rows)
	if err != nil {
		return nil, err
	}

	// If most shows exist, and each has as many new dates as old ones, the whole programme may have been postponed.
	shows := len(runs)
	runs = slices.DeleteFunc(runs, func(r *run) bool { return len(r.unlisted) == 0 })
	isPostponed := 2*len(runs) > shows && !slices.ContainsFunc(runs, func(r *run) bool { return !r.isPaired() || len(r.rows) > fewDates })
	moving := Query{Events: make(map[dems.EventKey]bool)}
	for _, r := range runs {
		if r.unlisted = p.mayHaveMoved(r, span, isRevision, isPostponed); len(r.unlisted) == 0 {
			continue
		}

		doubtful = append(doubtful, r)
		moves := p.options.Similar == Update && r.isPaired()
		for i, e := range r.unlisted {
			if moves && e.Key.ID.IsOwn() {
				p.claim(r.rows[i], e.Key)
				moving.Events[e.Key] = false
			}
		}
	}

	// A page of events lacks some of their details.
	return doubtful, p.readListed(ctx, cluster, moving, func(line dems.ExportLine) error {
		if _, moves := moving.Events[line.Event.Key]; !moves || line.Kind != dems.ExportEvent {
			return nil
		}
		return p.keepEvent(pack(line.Event))
	})
}

// readRuns groups rows by their shows, and finds the unlisted events of each. It may return nil if there are none.
func (p *Plan) readRuns(ctx context.Context, cluster Cluster, rows []*wish) (runs []*run, _ error) {
	// The first import of a large programme finds no events, and then needs no groups.
	byShow := sync.OnceValue(func() map[show]*run {
		all := make(map[show]*run)
		for _, w := range rows {
			s := show{w.key.TypeString(), w.title}
			if all[s] == nil {
				all[s] = new(run)
				runs = append(runs, all[s])
			}
			all[s].rows = append(all[s].rows, w)
		}
		return all
	})

	seen := make(map[dems.EventKey]bool) // a search for one title may also find another
	for _, days := range p.searchesFor(rows) {
		err := p.read(ctx, cluster, Query{Days: map[dems.City]Days{p.options.User.City: days}}, func(line dems.ExportLine) error {
			view := line.Event
			if line.Kind != dems.ExportEvent || view.Details == nil || p.isListed(view.Key) || seen[view.Key] || p.isOver(view.LastDay()) {
				return nil
			}

			d := view.Details
			if r := byShow()[show{view.Key.TypeString(), fold(d.Title)}]; r != nil {
				view.Details = &dems.Details{Date: d.Date, StartTime: d.StartTime, Title: d.Title, Venue: d.Venue}
				r.unlisted = append(r.unlisted, newEvent(view))
				seen[view.Key] = true
				p.keptBytes += bytesOfEvent
			}
			return p.checkKept()
		})
		if err != nil {
			return nil, err
		}
	}

	for _, r := range runs {
		slices.SortStableFunc(r.rows, func(a, b *wish) int {
			return cmp.Or(a.date.Compare(b.date), cmp.Compare(a.slot, b.slot), cmp.Compare(a.start, b.start))
		})
		slices.SortFunc(r.unlisted, func(a, b *event) int { return a.Compare(b.EventView) })
	}
	return runs, nil
}

var allDays = Days{From: dems.Date{Month: 1, Day: 1}, Until: dems.Date{Year: 99, Month: 12, Day: 31}}

// bytesOfEvent estimates the memory of an unpacked event.
const bytesOfEvent = 700

// searchesFor returns the searches that find the events with the titles of rows: one for each title, so that a small file
// reads little of a large city, or a single one for all events if there are many titles.
func (p *Plan) searchesFor(rows []*wish) (searches []Days) {
	var days Days
	titles := make(map[string]string)
	for _, w := range rows {
		if w.date.Valid() {
			days = days.with(w.date)
		} else {
			days = allDays
		}
		if len(titles) <= fewEvents {
			titles[w.title] = w.shownTitle
		}
	}

	days.From, days.Until = addDays(days.From, -farthestMove), cmp.Or(addDays(days.Until, farthestMove), allDays.Until)
	if today := dems.FirstDayNotOver(p.options.Today); today.Compare(days.From) > 0 {
		days.From = today
	}
	if len(titles) > fewEvents {
		return []Days{days}
	}

	for title := range maps.Values(titles) {
		days.Text = title
		searches = append(searches, days)
	}
	return searches
}

// mayHaveMoved returns the unlisted events of r that an earlier version of the file may have listed. span has the file's
// dates. isRevision says that it lists existing events, and isPostponed that all its shows seem to have moved.
func (p *Plan) mayHaveMoved(r *run, span Days, isRevision, isPostponed bool) []*event {
	stems, venues, near := make(map[dems.EventKey]bool), make(map[string]bool), make(map[dems.Date]bool)
	for _, w := range r.rows {
		stems[w.ownKey(1)] = true
		venues[w.venue] = true
		for days := -nearDays; days <= nearDays; days++ {
			near[addDays(w.date, days)] = true
		}
	}

	// It was created from one of the rows, and the file is out of date.
	wasPostponed := func(e *event) bool { return stems[stemOf(e.Key)] }
	events := p.filter(r.unlisted, func(e *event) bool { return e.venue == "" || venues[""] || venues[e.venue] || wasPostponed(e) })

	// More events than rows are rather a series that this file continues.
	canReplaceAll := len(events) <= len(r.rows)
	if canReplaceAll && (isRevision || isPostponed || p.file.Rows <= fewDates) {
		return events
	}

	// The first days of a new month's file are near the last days of a daily show.
	nearCounts := isRevision || canReplaceAll && len(events) <= fewDates
	return p.filter(events, func(e *event) bool {
		return wasPostponed(e) || span.contains(e.day.date) || nearCounts && near[e.day.date]
	})
}

// askAboutDates rejects the rows of r that would create events. They must have their IDs.
func (p *Plan) askAboutDates(r *run) {
	isPaired := r.isPaired()
	for i, w := range r.rows {
		if p.invalid[w.index] || p.events.get(w.key) != nil {
			continue
		}

		e := r.unlisted[min(i, len(r.unlisted)-1)]
		kind, choices, answers := "corrected date", "--similar update moves that event, --similar add creates another", similarAnswers
		switch {
		case !e.Key.ID.IsOwn():
			kind, answers = "corrected date of a short ID", addAnswer
			choices = adviseReplacing(e.Key, w.key)
		case !isPaired:
			kind, answers = "corrected dates", addAnswer
			choices = "it is unclear which of the new rows replaces which event, so put the ID of each event that has moved " +
				"in an eventID column; --similar add creates new events"
		}

		p.refuse(&w.target, "date", w.date.String(), kind, fmt.Sprintf("this row (%s) may be a new date for %s on %s, with %d "+
			"of its seats taken, which the file does not list: %s", w, e, e.day.date, e.Booked+e.Held, choices), answers...)
	}
}

// adviseReplacing says how to replace the event old, which has a short ID, with the event next that the row would create.
func adviseReplacing(old, next dems.EventKey) string {
	return fmt.Sprintf("an event with a short ID cannot move to another day or slot, but --similar add creates a new one; "+
		"if that replaces the old one, then move the bookings with: demsctl event remove %s --to %s", old, next)
}
