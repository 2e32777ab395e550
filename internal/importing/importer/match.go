package importer

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// matchEvents decides which event each event row refers to: the one with its ID, else the one that it fits, else
// perhaps a similar one, and else a new one. The row then claims that event, and no other row can have it.
func (p *Plan) matchEvents() error {
	var days []day // in the order of the file, so that the result does not depend on that of a map
	open := make(map[day][]*wish)

	for t := range p.validTargets() {
		if t.named {
			p.claimNamed(t)
			continue
		}

		d := t.day()
		if open[d] == nil {
			days = append(days, d)
		}
		open[d] = append(open[d], p.wishes[t.index])
	}

	var doubled []*sheet.Problem
	known := false
	for _, d := range days {
		m := &dayMatcher{Plan: p, rows: slices.Clone(open[d]), events: unpackAll(p.days[d])}
		doubled = append(doubled, m.rejectDoubles()...)

		open[d] = slices.Clone(m.rows)
		m.matchPresent()
		known = known || slices.ContainsFunc(open[d], func(w *wish) bool { return w.key.ID.Valid() })
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}

	p.indexUnclaimed()
	for _, d := range days {
		m := &dayMatcher{Plan: p, rows: slices.Clone(open[d])}
		m.sweep()
		m.rejectChangedTypes()
		m.nameNew()
		if p.options.SkipInvalid {
			p.rejectIfUnsettled(d, open[d])
		}
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}

	// Using the file's own keys as IDs would distinguish the duplicate rows. That is advised only if no row has matched
	// an existing event, because events that were imported without those IDs would all be created again.
	if len(doubled) > 0 && !known {
		p.Problems.advise(doubled[0], p.reading.IDFlag)
	}
	return p.rejectChangedTypesWithIDs()
}

// validTargets returns the event rows that have no problem so far.
func (p *Plan) validTargets() iter.Seq[*target] {
	return func(yield func(*target) bool) {
		for _, t := range p.targets {
			if !p.invalid[t.index] && !yield(t) {
				return
			}
		}
	}
}

func (p *Plan) claim(w *wish, key dems.EventKey) {
	w.key = key
	p.claims.put(&w.target)
}

func (p *Plan) claimNamed(t *target) {
	if first := p.claims.get(t.key); first != nil {
		p.rejectSecond(t, first, t.key)
		return
	}
	p.claims.put(t)
}

// isImported reports whether a valid row has claimed the event key.
func (p *Plan) isImported(key dems.EventKey) bool {
	claim := p.claims.get(key)
	return claim != nil && !p.invalid[claim.index]
}

// rejectSecond rejects the row t, because the row first has already claimed the event key.
func (p *Plan) rejectSecond(t, first *target, key dems.EventKey) {
	cause := fmt.Sprintf("%s is also for %s", first.location, key)

	value := t.date.String()
	if t.named {
		value = key.ID.String()
	}
	if t.named && p.reading.HasEventsWithPeople() {
		p.mayBeGuestList = true
		cause += "; if these rows are guests, pass --column HEADING=person for their names and addresses"
	}
	p.refuse(t, "eventID", value, "second row", cause)
}

// refuse rejects the row t because of value in column. Problems of the same kind are reported as one group.
func (p *Plan) refuse(t *target, column, value, kind, cause string) *sheet.Problem {
	problem := p.reading.Blame(t.location, column, value, cause)
	problem.Kind = kind
	p.reject(t.index, problem)
	return problem
}

// refuseTitle is refuse with the row's title as the value to blame.
func (p *Plan) refuseTitle(w *wish, kind, cause string) *sheet.Problem {
	return p.refuse(&w.target, "title", w.shownTitle, kind, cause)
}

// dayMatcher matches one day's rows without an ID to that day's events. rows and events hold those that are undecided.
type dayMatcher struct {
	*Plan
	rows   []*wish
	events []*event
}

// sweep removes the rows that are decided, and the events that are claimed.
func (m *dayMatcher) sweep() {
	m.rows = slices.DeleteFunc(m.rows, func(w *wish) bool { return w.key.ID.Valid() || m.invalid[w.index] })
	m.events = slices.DeleteFunc(m.events, func(e *event) bool { return m.claims.get(e.Key) != nil })
}

// rejectDoubles rejects each row that has the same identity as an earlier one.
func (m *dayMatcher) rejectDoubles() (problems []*sheet.Problem) {
	first := make(map[identity]*wish)
	for _, w := range m.rows {
		if earlier := first[w.identity]; earlier != nil {
			cause := fmt.Sprintf("%s is for the same event: it has the same date, time, title and venue; "+
				"remove one row, or give each an eventID", earlier.location)
			problems = append(problems, m.refuseTitle(w, "doubled", cause))
		} else {
			first[w.identity] = w
		}
	}

	m.sweep()
	return problems
}

// matchPresent matches rows to existing events, from the strongest evidence to the weakest.
func (m *dayMatcher) matchPresent() {
	m.matchMade()
	for _, least := range []fit{exact, covered, completes} {
		m.matchFitting(least)
	}
	m.matchSimilar()
}

// matchMade finds the events that an earlier import of the same rows has created, by their generated IDs. An event with
// a custom ID stores no slot, so only its ID shows that it came from a row with a slot and no start time.
func (m *dayMatcher) matchMade() {
	for _, w := range m.rows {
		slotless := *w
		slotless.slot = 0

		for attempt := 1; len(m.events) > 0 && !w.key.ID.Valid(); attempt++ {
			e := m.Plan.events.get(w.ownKey(attempt))
			if e == nil {
				break
			}
			if m.claims.get(e.key) == nil && slotless.fit(e.event()) == exact {
				m.claim(w, e.key)
			}
		}
	}
	m.sweep()
}

// matchFitting pairs each row with the event for which its fit is least or better, if neither has another candidate. An
// event with an ambiguous match is withheld from later passes. It thus stays unchanged, and the next import of the file
// finds the same ambiguity.
func (m *dayMatcher) matchFitting(least fit) {
	choices := make([][]*event, len(m.rows))
	rivals := make(map[*event]int)

	for i, w := range m.rows {
		// A bare event fits every row in its slot, so events that are similar to the row take precedence.
		choices[i] = m.filter(m.events, func(e *event) bool {
			return w.fit(e) >= least && (!e.isBare() || m.options.Similar == Add || len(m.similar(w)) == 0)
		})
		for _, e := range choices[i] {
			rivals[e]++
		}
	}

	for i, w := range m.rows {
		switch events := choices[i]; {
		case len(events) == 0:
		case len(events) > 1:
			m.askForID(w, "fits", events)
		case rivals[events[0]] == 1:
			m.claim(w, events[0].Key)
		case !events[0].isBare(): // if several rows fit a bare event, none gets it, and they stay undecided
			m.refuseContested(w, "fit", events[0])
		}
	}

	m.sweep()
	m.events = slices.DeleteFunc(m.events, func(e *event) bool { return rivals[e] > 0 })
}

func (p *Plan) refuseContested(w *wish, verb string, e *event) {
	p.refuseTitle(w, "several "+verb,
		fmt.Sprintf("several rows %s %s; put its ID in the eventID column of the correct row", verb, e))
}

// soleChoices returns the events that are the only choice of some rows, with those rows.
func (m *dayMatcher) soleChoices(choices func(*wish) []*event) iter.Seq2[*event, []*wish] {
	var chosen []*event
	rivals := make(map[*event][]*wish)

	for _, w := range m.rows {
		if events := choices(w); len(events) == 1 {
			if rivals[events[0]] == nil {
				chosen = append(chosen, events[0])
			}
			rivals[events[0]] = append(rivals[events[0]], w)
		}
	}

	return func(yield func(*event, []*wish) bool) {
		for _, e := range chosen {
			if !yield(e, rivals[e]) {
				return
			}
		}
	}
}

// askForID rejects the row w, because it could refer to any of events.
func (p *Plan) askForID(w *wish, verb string, events []*event) {
	const listed = 3

	var names []string
	for _, e := range events[:min(len(events), listed)] {
		names = append(names, e.String())
	}
	p.refuseTitle(w, verb+" several", fmt.Sprintf("the row %s %d events, such as %s; put the ID of the correct "+
		"one in an eventID column", verb, len(events), strings.Join(names, " and ")))
}

// matchSimilar decides about the rows that are similar to unclaimed events.
func (m *dayMatcher) matchSimilar() {
	// A row updates a similar event without --similar if that event has the short ID that the row would get, and nobody
	// has a seat in it. A row that would get a custom ID may just as well be a second show.
	unasked := func(w *wish) []*event {
		return m.filter(m.events, func(e *event) bool {
			_, sure := w.resembles(e)
			return sure && e.Key == w.shortKey() && m.prefersShortID(w) && !e.hasSeatsTaken()
		})
	}
	for e, rivals := range m.soleChoices(unasked) {
		if len(rivals) == 1 {
			m.claim(rivals[0], e.Key)
		}
	}
	m.sweep()

	if m.options.Similar == Add {
		return
	}

	rivals := make(map[*event]int)
	for e, rows := range m.soleChoices(m.similar) {
		rivals[e] = len(rows)
	}
	for _, w := range m.rows {
		if events := m.similar(w); len(events) > 0 {
			m.decideSimilar(w, events, rivals[events[0]] > 1)
		}
	}
	m.sweep()
}

// similar returns the events that a row resembles. If some have its title, the others do not count.
func (m *dayMatcher) similar(w *wish) []*event {
	events := m.filter(m.events, func(e *event) bool {
		similar, _ := w.resembles(e)
		return similar
	})

	if titled := m.filter(events, func(e *event) bool { return w.title != "" && e.title == w.title }); len(titled) > 0 {
		return titled
	}
	return events
}

func (m *dayMatcher) decideSimilar(w *wish, events []*event, contested bool) {
	e := events[0]
	inOtherSlot := !e.Key.ID.IsOwn() && w.slot != 0 && !w.fitsSlot(e)
	const cannotMove = "an event with a short ID cannot move to another slot"

	switch {
	case m.options.Similar != Update:
		choices := "--similar update changes that event, --similar add creates a new one"
		if inOtherSlot {
			choices = cannotMove + ", but --similar add creates a new one"
		}
		cause := fmt.Sprintf("this row (%s) is similar to %s, with %d of its seats taken: %s", w, e, e.Booked+e.Held, choices)

		kind := moved
		if len(events) > 1 || contested || inOtherSlot {
			kind = unmatchable
		} else if w.title != e.title {
			kind = retitled
		}
		m.Problems.adviseSimilar(m.refuseTitle(w, "similar", cause), kind)
	case len(events) > 1:
		m.askForID(w, "is similar to", events)
	case contested:
		m.refuseContested(w, "are similar to", e)
	case inOtherSlot:
		m.refuseTitle(w, "other slot", fmt.Sprintf("this row (%s) is similar to %s, but %s: pass --similar add, "+
			"and then remove that event with --to the new one", w, e, cannotMove))
	default:
		m.claim(w, e.Key)
	}
}

// nameNew gives IDs to the rows that are left.
func (m *dayMatcher) nameNew() {
	wanted := make(map[dems.Slot]int)
	for _, w := range m.rows {
		wanted[w.slot]++
	}

	for _, w := range m.rows {
		short := w.shortKey()
		first, present := m.claims.get(short), m.Plan.events.get(short)
		mayBeShort := short.Valid() && short.IsShort() && m.prefersShortID(w)
		if mayBeShort && first == nil && present == nil && wanted[w.slot] == 1 {
			m.claim(w, short)
		} else {
			m.claim(w, m.freeOwnKey(w))
		}
	}
}

// prefersShortID reports whether a new event for w gets the short ID of its slot, if that is free. An event with a short
// ID cannot be postponed, so by default a row with a title gets a custom ID, unless it would lose its slot.
func (p *Plan) prefersShortID(w *wish) bool {
	if p.options.IDs != "" {
		return p.options.IDs == AutoIDs
	}
	return w.title == "" || w.needsSlot()
}

// needsSlot reports whether only a short ID can say at which time of day the event of w is.
func (w *wish) needsSlot() bool { return w.start == 0 && w.slot > dems.Morning }

func (m *dayMatcher) freeOwnKey(w *wish) dems.EventKey {
	if w.needsSlot() {
		m.note("an event with a custom ID and no start time is listed in the morning, regardless of its row")
	}

	for attempt := 1; ; attempt++ {
		key := w.ownKey(attempt)
		present := m.Plan.events.get(key)
		if present == nil && m.claims.get(key) == nil {
			return key
		}

		if present != nil && m.claims.get(key) == nil {
			m.note("%s is a new event; %s came from such a row, but has changed since", w.location, present.event())
		}
	}
}

// filter returns the events for which keep is true. Each row is compared with each event of its day, so a plan spends
// most of its time here. Once the time limit has passed, filter returns nil, and the caller learns why from
// File.Proceed.
func (p *Plan) filter(events []*event, keep func(*event) bool) (kept []*event) {
	if len(events) == 0 || p.file.Proceed() != nil {
		return nil
	}

	for _, e := range events {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}
