package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// A row of a programme that is cancelled, postponed or a draft creates no event. If its event exists, the import asks
// whether to remove it.

// withdrawals are the rows of a programme that list events without importing them.
type withdrawals struct {
	rows     []*withdrawal
	moved    []*withdrawal          // the cancelled rows that may not have the dates of their events
	events   map[dems.EventKey]bool // that they are about
	removals map[int]dems.EventKey  // by row index, with --cancelled cancel
}

// withdrawal is a cancelled row, or a row that --only or --skip-invalid leaves out. The latter only keeps other rows from
// removing or moving its event.
type withdrawal struct {
	*wish
	reason                           sheet.Reason
	isCancelled, isUnchosen, isVague bool
	isMatched                        bool // it fits an event
}

var (
	removeEventFlag = sheet.Flag{Name: FlagCancelled, Value: string(Cancel),
		Why: "removes those events permanently, and cancels all their tickets, even paid and used ones"}
	keepEventFlag = sheet.Flag{Name: FlagCancelled, Value: string(KeepCancelled),
		Why: "leaves those events on sale, and their tickets valid"}
)

// seeSkippedEvent notes an event row that is not imported, if its values can identify an event.
func (p *Plan) seeSkippedEvent(row *sheet.Row) {
	w := &withdrawal{wish: p.newWish(row), reason: row.Reason, isCancelled: row.IsWithdrawn, isUnchosen: row.Unchosen, isVague: row.IsVague}
	key := w.key
	if !w.named {
		key.ID.City = w.city
	}
	if key.Type == 0 || !p.canRead(key) {
		return
	}

	if w.named || w.date.Valid() {
		p.withdrawn.rows = append(p.withdrawn.rows, w)
	}
	mayHaveMoved := w.reason == sheet.Postponed && w.date.Valid() && !p.isOver(w.date) || w.reason != sheet.NotOnSale && !w.date.Valid()
	if mayHaveMoved && !w.named && w.title != "" {
		p.withdrawn.moved = append(p.withdrawn.moved, w)
	}
}

// isListed reports whether a row has been matched to the event key, even if that row is not imported.
func (p *Plan) isListed(key dems.EventKey) bool {
	return p.claims.get(key) != nil || p.withdrawn.events[key]
}

// dayOfWithdrawal returns the day of the event that w may be about. It reports false if no event has the ID of w.
func (p *Plan) dayOfWithdrawal(w *withdrawal) (day, bool) {
	if present := p.events.get(w.key); w.named && present != nil {
		return dayOf(present.view()), true
	}
	return w.day(), !w.named
}

// matchWithdrawn matches the withdrawals to those of all, the day's events, that have their IDs or all their values. It
// runs after the other rows have claimed the events that they fit, so a cancelled row beside one of those removes nothing.
// It runs before they are compared with similar events, so that a replacement does not get the guests of a cancelled show.
func (m *dayMatcher) matchWithdrawn(all []*event) {
	for _, isCancelled := range []bool{false, true} {
		for _, least := range []fit{exact, covered} {
			m.withdrawals = slices.DeleteFunc(m.withdrawals, func(w *withdrawal) bool {
				return w.isCancelled == isCancelled && m.withdrawFitting(w, all, least)
			})
		}
	}
	m.sweep()
}

// withdrawFitting reports whether w has an ID, or fits one of all at least as well as least. If no other row lists that
// event, w withdraws it.
func (m *dayMatcher) withdrawFitting(w *withdrawal, all []*event, least fit) bool {
	if w.named {
		m.withdraw(w, []*event{m.Plan.events.get(w.key).event()}, true)
		return true
	}

	fitting := m.filter(all, func(e *event) bool {
		// An event with a custom ID stores no slot; see matchMade.
		return w.fit(e) >= least || e.title == w.title && e.start == w.start && stemOf(e.Key) == w.ownKey(1)
	})
	m.withdraw(w, fitting, true)
	return len(fitting) > 0
}

// matchSimilarWithdrawn decides about the cancelled rows that say more than an event does, as "Hamlet (cancelled)" does of
// "Hamlet". They may also be other shows.
func (m *dayMatcher) matchSimilarWithdrawn() {
	for _, w := range m.withdrawals {
		events := m.filter(m.events, func(e *event) bool {
			shortened := *w.wish
			if e.title != "" && strings.Contains(w.title, e.title) {
				shortened.title = e.title
			}
			return shortened.fit(e) != noFit && !m.isOver(e.LastDay())
		})
		if m.options.Similar != Add {
			m.withdraw(w, events, m.options.Similar == Update)
		}
	}
}

// withdraw decides about w, which may be about any of events. isSure is false if it may be about none of them.
func (p *Plan) withdraw(w *withdrawal, events []*event, isSure bool) {
	w.isMatched = w.isMatched || len(events) > 0
	events = slices.DeleteFunc(events, func(e *event) bool { return p.isListed(e.Key) })
	for _, e := range events {
		p.withdrawn.events[e.Key] = true
	}

	events = slices.DeleteFunc(events, p.hasTakenPlace)
	if len(events) == 0 || !w.isCancelled || p.options.Cancelled == KeepCancelled {
		return
	}

	p.uncountWithdrawal(w)
	e := events[0]
	switch {
	case len(events) > 1:
		p.askForID(w.wish, "is cancelled, and may be any of", events, keepEventFlag)
	case w.isVague:
		p.refuseTitle(w.wish, "vague cancelled event", fmt.Sprintf("this cancelled row may be about %s, but a cell that identifies its "+
			"event cannot be read: correct the row, or pass --cancelled keep", e), keepEventFlag)
	case w.reason == sheet.NotOnSale && e.Booked+e.Held+e.Waiting > 0:
		p.refuseTitle(w.wish, "event not on sale", fmt.Sprintf("the file says that this event is not on sale, but %s on %s exists, "+
			"with %s: --cancelled keep leaves it as it is; to remove it, mark its row as cancelled; to stop its sales, run: "+
			"demsctl event add %s --closes TIME", e, e.day.date, e.describeTickets(), e.Key), keepEventFlag)
	case p.options.Cancelled != Cancel:
		p.refuseTitle(w.wish, "cancelled event", fmt.Sprintf("the file says that this event is cancelled or not on sale, but %s on %s "+
			"exists, with %s: --cancelled cancel removes it and cancels its tickets, --cancelled keep leaves it as it is",
			e, e.day.date, e.describeTickets()), removeEventFlag, keepEventFlag)
	case !isSure:
		p.refuseTitle(w.wish, "similar cancelled event", fmt.Sprintf("this cancelled row (%s) is only similar to %s, with %s: "+
			"--similar update removes that event, --similar add leaves it as it is", w, e, e.describeTickets()), similarAnswers...)
	default:
		p.withdrawn.removals[w.index] = e.Key
	}
}

// uncountWithdrawal stops counting w as skipped, because it has another outcome.
func (p *Plan) uncountWithdrawal(w *withdrawal) {
	if w.isUnchosen {
		p.unchosen--
	} else {
		p.cancelled--
	}
}

// askAboutPostponed asks about the cancelled rows that have a new date or none, if the file does not list an event with their
// title. A title alone never removes an event, because the next import of the file would remove another performance.
func (p *Plan) askAboutPostponed(ctx context.Context, cluster Cluster) error {
	var rows []*wish
	open := make(map[*wish]*withdrawal)
	for _, w := range p.withdrawn.moved {
		if !w.isMatched && p.options.Cancelled != KeepCancelled {
			rows, open[w.wish] = append(rows, w.wish), w
		}
	}

	runs, err := p.readRuns(ctx, cluster, rows)
	for _, r := range runs {
		for _, w := range r.rows {
			if at := slices.IndexFunc(r.unlisted, w.sharesVenue); at >= 0 {
				e := r.unlisted[at]
				p.uncountWithdrawal(open[w])
				p.refuseTitle(w, "postponed event", fmt.Sprintf("this cancelled or postponed row may be about %s on %s, with %s: to "+
					"remove that event, put its date in the row; to move it, enter the new date and remove the mark; --cancelled keep "+
					"leaves it as it is", e, e.day.date, e.describeTickets()), keepEventFlag)
			}
		}
	}
	return err
}

// hasTakenPlace reports whether it is too late to call e off. Programmes often mark past events as inactive, and removing
// them would refund the guests who came. But an event that is still on sale may be one that never took place.
func (p *Plan) hasTakenPlace(e *event) bool {
	return p.isOver(e.LastDay()) && (e.CheckedIn > 0 || !p.isOnSale(e.Key.ID, rulesOf(e.Key.ID, e.Details)))
}

// describeTickets says what the guests of e would lose with it.
func (e *event) describeTickets() string {
	text := fmt.Sprintf("%d booked", e.Booked)
	if e.Details.Paid {
		text += " and paid"
	}
	return text + fmt.Sprintf(" seats (%d used), %d held seats and %d waiting-list entries", e.CheckedIn, e.Held, e.Waiting)
}

// removalStep returns the step with which the cancelled row removes the event key. It never rebooks guests.
func (p *Plan) removalStep(row *sheet.Row, key dems.EventKey) Step {
	step := Step{
		Location: row.Location, Index: row.Index, Expected: dems.Removed, Present: p.events.get(key).view(),
		Command: dems.Command{Op: dems.RemoveEvent, Event: key, Bookings: dems.CancelBookings},
	}
	if step.Present.Booked+step.Present.Held == 0 { // the user has not been told of a ticket that is sold meanwhile
		step.Command.Bookings = dems.Refuse
	}
	if p.ledger != nil {
		delete(p.ledger.stocks, key)
	}
	return step
}
