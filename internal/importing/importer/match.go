package importer

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// matchEvents decides which event each row of events is. A row is the event that its ID names, else the one that
// it fits, else perhaps one that is similar, and else a new one. No two rows are the same event.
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

		rows := slices.Clone(m.rows)
		m.matchPresent()
		known = known || slices.ContainsFunc(rows, func(w *wish) bool { return w.key.ID.Valid() })

		m.nameNew()
		if p.options.SkipInvalid {
			p.holdIfUnsettled(d, rows)
		}
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}

	// The file's own keys tell such rows apart. But events that came in without them would all be made again.
	if len(doubled) > 0 && !known {
		p.Problems.advise(doubled[0], p.reading.IDFlag)
	}
	return nil
}

// validTargets returns the rows of events that have no problem so far.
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

// isImported reports whether a row without a problem is the event.
func (p *Plan) isImported(key dems.EventKey) bool {
	claim := p.claims.get(key)
	return claim != nil && !p.invalid[claim.index]
}

// rejectSecond refuses a row for the event of another row.
func (p *Plan) rejectSecond(t, first *target, key dems.EventKey) {
	cause := fmt.Sprintf("%s is also for %s", first.place, key)
	if !t.named && !p.options.HasCatalogue() {
		cause += "; a city has one event of a type in each slot of a day, and a second one " + sheet.NeedsCatalogue
	}

	value := t.date.String()
	if t.named {
		value = key.ID.String()
	}
	p.refuse(t, "eventID", value, "second row", cause)
}

// refuse leaves a row out for a cause of a kind.
func (p *Plan) refuse(t *target, column, value, kind, cause string) *sheet.Problem {
	problem := p.reading.Blame(t.place, column, value, cause)
	problem.Kind = kind
	p.reject(t.index, problem)
	return problem
}

// refuseTitle is refuse with the row's title as the value to blame.
func (p *Plan) refuseTitle(w *wish, kind, cause string) *sheet.Problem {
	return p.refuse(&w.target, "title", w.shownTitle, kind, cause)
}

// dayMatcher matches the rows without an ID of one day. Rows and events leave it as they are decided.
type dayMatcher struct {
	*Plan
	rows   []*wish
	events []*event
}

// sweep drops the rows that are decided, and the events that rows are.
func (m *dayMatcher) sweep() {
	m.rows = slices.DeleteFunc(m.rows, func(w *wish) bool { return w.key.ID.Valid() || m.invalid[w.index] })
	m.events = slices.DeleteFunc(m.events, func(e *event) bool { return m.claims.get(e.Key) != nil })
}

// rejectDoubles refuses the rows that nothing tells from an earlier one.
func (m *dayMatcher) rejectDoubles() (problems []*sheet.Problem) {
	first := make(map[identity]*wish)
	for _, w := range m.rows {
		if earlier := first[w.identity]; earlier != nil {
			cause := fmt.Sprintf("%s is for the same event: it has the same date, time, title and venue; "+
				"remove one row, or give each an eventID", earlier.place)
			problems = append(problems, m.refuseTitle(w, "doubled", cause))
		} else {
			first[w.identity] = w
		}
	}

	m.sweep()
	return problems
}

// matchPresent decides about the rows that are, or may be, events of the cluster.
func (m *dayMatcher) matchPresent() {
	m.matchMade()
	for _, least := range []fit{exact, covered, completes} {
		m.matchFitting(least)
	}
	m.matchSimilar()
}

// matchMade finds the events that the same rows have made before. An own event has no slot of its own, so only its
// ID shows that it came from a row with a slot and no time.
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

// matchFitting gives each row the event that it fits at least so well, if neither has another choice. An event in
// doubt stays as it is, so that the next import of the file has the same doubts.
func (m *dayMatcher) matchFitting(least fit) {
	choices := make([][]*event, len(m.rows))
	rivals := make(map[*event]int)

	for i, w := range m.rows {
		// A bare slot agrees with every row in it, so it comes after the events that are similar.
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
		case !events[0].isBare(): // a bare slot is none of the rows that want it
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

func (p *Plan) askForID(w *wish, verb string, events []*event) {
	const listed = 3

	var names []string
	for _, e := range events[:min(len(events), listed)] {
		names = append(names, e.String())
	}
	p.refuseTitle(w, verb+" several", fmt.Sprintf("the row %s %d events, such as %s; put the ID of the correct "+
		"one in an eventID column", verb, len(events), strings.Join(names, " and ")))
}

// matchSimilar decides about the rows that are similar to events that no row is.
func (m *dayMatcher) matchSimilar() {
	unasked := func(w *wish) []*event {
		return m.filter(m.events, func(e *event) bool {
			_, sure := w.resembles(e)
			return sure && e.Key == w.shortKey() && !e.hasSeatsTaken()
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

		problem := m.refuseTitle(w, "similar", cause)
		surelyMoved := len(events) == 1 && !contested && !inOtherSlot && w.title == e.title
		m.Problems.adviseSimilar(problem, surelyMoved)
	case len(events) > 1:
		m.askForID(w, "is similar to", events)
	case contested:
		m.refuseContested(w, "are similar to", e)
	case inOtherSlot:
		m.refuseTitle(w, "other slot", fmt.Sprintf("this row (%s) is similar to %s, but %s: pass --similar add, "+
			"and then remove that event with --bookings rebook --to the new one", w, e, cannotMove))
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
		mayBeShort := short.Valid() && short.IsShort() && !m.options.OwnIDs
		onlyShort := mayBeShort && !m.options.HasCatalogue()

		// Where there are no own IDs, a slot has one event, and a row may replace one that nobody has booked.
		switch {
		case mayBeShort && first == nil && present == nil && wanted[w.slot] == 1:
			m.claim(w, short)
		case onlyShort && first != nil:
			m.rejectSecond(&w.target, first, short)
		case onlyShort && (present == nil || !present.event().hasSeatsTaken() && m.options.Similar != Add):
			m.claim(w, short)
		default:
			m.claim(w, m.freeOwnKey(w))
		}
	}
}

func (m *dayMatcher) freeOwnKey(w *wish) dems.EventKey {
	if w.start == 0 && w.slot > dems.Morning {
		m.note("an event with a custom ID and no start time is listed in the morning, regardless of its row")
	}

	for attempt := 1; ; attempt++ {
		key := w.ownKey(attempt)
		present := m.Plan.events.get(key)
		if present == nil && m.claims.get(key) == nil {
			return key
		}

		if present != nil && m.claims.get(key) == nil {
			m.note("%s is a new event; %s came from such a row, but has changed since", w.place, present.event())
		}
	}
}

// filter returns the events that meet a condition. Each row is compared with each event of its day, so this is where
// a plan takes its time. Once the time is over, no event is kept, and File.Proceed tells the caller.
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
