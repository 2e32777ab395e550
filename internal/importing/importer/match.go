package importer

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// matchEvents decides which event each event row refers to: the one with its ID, else the one that it fits, else
// perhaps a similar one, and else a new one. The row then claims that event, and no other row can have it.
func (p *Plan) matchEvents(ctx context.Context, cluster Cluster) error {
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

	withdrawals := make(map[day][]*withdrawal)
	for _, w := range p.withdrawn.rows {
		if d, mayExist := p.dayOfWithdrawal(w); mayExist {
			if open[d] == nil && withdrawals[d] == nil {
				days = append(days, d)
			}
			withdrawals[d] = append(withdrawals[d], w)
		}
	}

	var doubled []*sheet.Problem
	known := false
	for _, d := range days {
		m := &dayMatcher{Plan: p, rows: slices.Clone(open[d]), events: unpackAll(p.days[d]), withdrawals: withdrawals[d]}
		doubled = append(doubled, m.rejectDoubles()...)

		open[d] = slices.Clone(m.rows)
		m.matchPresent()
		known = known || slices.ContainsFunc(open[d], func(w *wish) bool { return w.key.ID.Valid() })
		if err := p.file.Proceed(); err != nil {
			return err
		}
	}

	doubtful, err := p.matchOtherDays(ctx, cluster)
	if err != nil {
		return err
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

	for _, r := range doubtful {
		p.askAboutDates(r)
	}
	if err := p.askAboutPostponed(ctx, cluster); err != nil {
		return err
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

// refuse rejects the row t because of value in column. Problems of the same kind are reported as one group. answers
// are the flags that would settle it.
func (p *Plan) refuse(t *target, column, value, kind, cause string, answers ...sheet.Flag) *sheet.Problem {
	problem := p.reading.Blame(t.location, column, value, cause)
	problem.Kind, problem.Answers = kind, answers
	p.reject(t.index, problem)
	return problem
}

// refuseTitle is refuse with the row's title as the value to blame.
func (p *Plan) refuseTitle(w *wish, kind, cause string, answers ...sheet.Flag) *sheet.Problem {
	return p.refuse(&w.target, "title", w.shownTitle, kind, cause, answers...)
}

// dayMatcher matches one day's rows without an ID to that day's events. rows and events hold those that are undecided.
type dayMatcher struct {
	*Plan
	rows        []*wish
	events      []*event
	withdrawals []*withdrawal
}

// sweep removes the rows that are decided, and the events that are listed.
func (m *dayMatcher) sweep() {
	m.rows = slices.DeleteFunc(m.rows, func(w *wish) bool { return w.key.ID.Valid() || m.invalid[w.index] })
	m.events = slices.DeleteFunc(m.events, func(e *event) bool { return m.isListed(e.Key) })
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
	all := slices.Clone(m.events)

	m.matchMade()
	for _, least := range []fit{exact, covered, completes} {
		m.matchFitting(least)
	}
	m.matchWithdrawn(all)
	m.matchSimilar()
	m.matchSimilarWithdrawn()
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

func (p *Plan) refuseContested(w *wish, verb string, e *event, answers ...sheet.Flag) {
	p.refuseTitle(w, "several "+verb,
		fmt.Sprintf("several rows %s %s; put its ID in the eventID column of the correct row", verb, e), answers...)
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
func (p *Plan) askForID(w *wish, verb string, events []*event, answers ...sheet.Flag) {
	const listed = 3

	var names []string
	for _, e := range events[:min(len(events), listed)] {
		names = append(names, e.String())
	}
	p.refuseTitle(w, verb+" several", fmt.Sprintf("the row %s %d events, such as %s; put the ID of the correct "+
		"one in an eventID column", verb, len(events), strings.Join(names, " and ")), answers...)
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

	switch {
	case inOtherSlot && len(events) == 1:
		isAlone := !slices.ContainsFunc(m.rows, func(other *wish) bool { return other != w && other.slot == w.slot })
		m.refuseTitle(w, "other slot", fmt.Sprintf("this row (%s) is similar to %s, with %d of its seats taken: %s", w, e,
			e.Booked+e.Held, adviseReplacing(e.Key, m.newKey(w, isAlone))), addAnswer...)
	case m.options.Similar != Update:
		m.refuseTitle(w, "similar", fmt.Sprintf("this row (%s) is similar to %s, with %d of its seats taken: --similar update "+
			"changes that event, --similar add creates a new one", w, e, e.Booked+e.Held), similarAnswers...)
	case len(events) > 1:
		m.askForID(w, "is similar to", events, addAnswer...)
	case contested:
		m.refuseContested(w, "are similar to", e, addAnswer...)
	default:
		m.claim(w, e.Key)
	}
}

// Neither answer is advised: a wrong update gives guests seats in another show, and a wrong add sells a show twice.
var (
	similarAnswers = []sheet.Flag{
		{Name: FlagSimilar, Value: string(Update), Why: "treats all such rows as the existing events, whose customers keep " +
			"their seats; if only some of them are, put the IDs of those events in an eventID column"},
		{Name: FlagSimilar, Value: string(Add), Why: "treats all such rows as other events, and the existing ones stay on sale"},
	}
	addAnswer = similarAnswers[1:]
)

// nameNew gives IDs to the rows that are left.
func (m *dayMatcher) nameNew() {
	wanted := make(map[dems.Slot]int)
	for _, w := range m.rows {
		wanted[w.slot]++
	}

	for _, w := range m.rows {
		m.claim(w, m.newKey(w, wanted[w.slot] == 1))
	}
}

// newKey returns the key for a new event of w. isAlone says that no other new row has its slot.
func (p *Plan) newKey(w *wish, isAlone bool) dems.EventKey {
	isFree := func(key dems.EventKey) bool { return p.events.get(key) == nil && p.claims.get(key) == nil }
	if short := w.shortKey(); short.Valid() && short.IsShort() && p.prefersShortID(w) && isAlone && isFree(short) {
		return short
	}

	if w.needsSlot() {
		p.note("an event with a custom ID and no start time is listed in the morning, regardless of its row")
	}
	for attempt := 1; ; attempt++ {
		if key := w.ownKey(attempt); isFree(key) {
			return key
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
