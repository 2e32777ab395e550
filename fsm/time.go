package fsm

import (
	"cmp"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/feature"
)

// confirmedTime is the last cluster.Time that the leader has stamped on an entry: a lower and an upper bound on the
// real time, in Unix milliseconds. Holds and sales windows depend on no other clock.
type confirmedTime struct {
	atLeast uint64 // decides when holds expire, and when sales open and close
	atMost  uint64 // the duration of a new hold counts from here
	version uint64 // index of the entry
}

// stampDisorder is how far a stamp may lie behind the previous one without moving the confirmed time back, in
// milliseconds. Entries do not always reach the log in the order of their stamps, and closed sales must not reopen for
// a moment. A larger step back means that wrong clocks were corrected, and the state follows them.
const stampDisorder = 10_000

func milliseconds(t time.Time) uint64 { return uint64(max(0, t.UnixMilli())) }

func instant(milliseconds uint64) time.Time { return time.UnixMilli(int64(milliseconds)).UTC() }

// confirm takes over the stamp of the entry that is being applied.
func (m *Machine) confirm(stamp cluster.Time) {
	m.now = m.now.after(stamp)
	m.now.version = m.index
}

// after returns what t becomes when an entry with stamp is applied. It does not set the version.
func (t confirmedTime) after(stamp cluster.Time) confirmedTime {
	atLeast, atMost := milliseconds(stamp.AtLeast), milliseconds(stamp.AtMost)
	if t.atLeast <= atMost+stampDisorder {
		atLeast = max(atLeast, t.atLeast)
	}
	return confirmedTime{atLeast: atLeast, atMost: max(atLeast, atMost)}
}

// timer is a moment at which something is due.
type timer struct {
	time  uint64
	hold  uint64 // number of the hold that expires; 0, which sorts first, if sales open or close
	event uint32
	// list is the position of the event if the timer closes its waiting list. It decides the order of lists that close
	// at the same time. Event numbers must not decide that, because they differ between nodes.
	list position
}

func (a timer) less(b timer) bool {
	if a.time != b.time || a.hold != b.hold {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.hold, b.hold)) < 0
	}
	return cmp.Or(a.list.compare(&b.list), cmp.Compare(a.event, b.event)) < 0
}

// timers find what is due. They are not part of the state: they follow from the events.
type timers struct {
	ends  sortedSet[timer] // when each hold expires, and when each waiting list closes
	edges sortedSet[timer] // when the sales of each event open and close, including past times
	lists int              // events with a waiting list

	showEnds sortedSet[showEnd] // for closeAtEnd, including past times
}

func newTimers() timers {
	return timers{ends: newSortedSet(timer.less), edges: newSortedSet(timer.less), showEnds: newSortedSet(showEnd.less)}
}

// copy returns timers that later changes of t do not affect.
func (t *timers) copy() timers {
	return timers{ends: treeOf(t.ends).Copy(), edges: treeOf(t.edges).Copy(), lists: t.lists, showEnds: treeOf(t.showEnds).Copy()}
}

// timersOf returns the timers that follow from a state.
func timersOf(s *state) timers {
	t := newTimers()
	for _, e := range s.events.All() {
		t.addList(e)
		t.addWindow(e, s.endRule())
		for _, h := range e.holds.All() {
			t.ends.Set(h.timer(e))
		}
	}
	return t
}

// addWindow adds the moments at which the sales of an event open and close.
func (t *timers) addWindow(e *event, rule ending.Rule) {
	for _, edge := range e.edges() {
		t.edges.Set(edge)
	}
	if _, hasOwnEnd := e.closes(); !hasOwnEnd {
		t.showEnds.Set(e.showEnd(rule))
	}
}

// removeWindow undoes addWindow.
func (t *timers) removeWindow(e *event, rule ending.Rule) {
	for _, edge := range e.edges() {
		t.edges.Delete(edge)
	}
	t.showEnds.Delete(e.showEnd(rule))
}

// addList adds an event's waiting list, if it has one.
func (t *timers) addList(e *event) {
	if e.waits.Len() == 0 {
		return
	}

	t.lists++
	if closes, set := e.closes(); set {
		t.ends.Set(timer{time: closes, event: e.number, list: e.position})
	}
}

// removeList undoes addList.
func (t *timers) removeList(e *event) {
	if e.waits.Len() == 0 {
		return
	}

	t.lists--
	if closes, set := e.closes(); set {
		t.ends.Delete(timer{time: closes, event: e.number, list: e.position})
	}
}

// NeedsTime reports whether some event has a sales window, a hold or a waiting list, or whether the state must learn
// which events are over (see needsDay). Then any command may depend on the time, so the leader stamps every batch.
func (m *Machine) NeedsTime() bool {
	return m.timers.lists > 0 || m.timers.ends.Len() > 0 || m.timers.edges.Len() > 0 || m.needsDay()
}

// NextDue returns the earliest time at which the leader should propose a TimeEntry, and false if there is none. That is
// when a hold expires, a waiting list closes, or an event's sales open or close. The last matters even without a
// waiting list, because the preview of a removal depends on which events are on sale. The result is in the past if more
// was due than the last entry could handle.
func (m *Machine) NextDue() (time.Time, bool) {
	next, found := m.timers.ends.Min()
	treeOf(m.timers.edges).Ascend(timer{time: m.now.atLeast + 1}, func(edge timer) bool {
		if !found || edge.time < next.time {
			next, found = edge, true
		}
		return false
	})

	if !found {
		return time.Time{}, false
	}
	return instant(next.time), true
}

// applyTime releases the expired holds and closes the waiting lists that are due, oldest first, until m.timedWork is
// used up. It returns why the entry was rejected, or "".
func (m *Machine) applyTime(applied *Applied) (refused string) {
	if !feature.Has(m.Level(), feature.BoxOffice) {
		return "the cluster has not begun level 2"
	}

	for m.timedWork > 0 {
		due, found := m.timers.ends.Min()
		if !found || due.time > m.now.atLeast {
			break
		}

		fact := m.timedFact(m.events.at(due.event))
		if !m.end(due, &fact) {
			m.fail("%s has no hold or list %d that is due", fact.Command.Event, due.hold)
			break
		}
		m.addFact(&fact, applied)
	}
	return ""
}

// timedFact starts the fact for a change to e that the time causes, and not a command. The caller completes it.
func (m *Machine) timedFact(e *event) cluster.Fact {
	fact := cluster.Fact{ID: dems.Position{Offset: m.timedFacts}}
	fact.Command = dems.Command{Time: instant(m.now.atLeast), Event: e.key}
	m.timedFacts++
	return fact
}

// openSales serves the waiting lists of the events whose sales have opened or reopened after since. It runs before the
// commands of the entry that brings the new time, so none of them overtakes those who wait.
func (m *Machine) openSales(since confirmedTime, applied *Applied) {
	// Below level 4, lists are served even before sales open (see awaitsOpening), so none waits for this.
	if m.timers.lists == 0 || !feature.Has(m.Level(), feature.Tickets) {
		return
	}

	opened := m.resumedWaitlists(since)
	treeOf(m.timers.edges).Ascend(timer{time: since.atLeast + 1}, func(edge timer) bool {
		if edge.time > m.now.atLeast {
			return false
		}
		e := m.events.at(edge.event)
		if opens, _ := e.opens(); opens == edge.time && m.canServeWaitlist(e) {
			opened = append(opened, e)
		}
		return true
	})

	slices.SortFunc(opened, compareEvents)
	for _, e := range slices.Compact(opened) {
		fact := m.timedFact(e)
		fact.Timed = dems.OpenSales
		m.serveWaitlist(e)
		m.addFact(&fact, applied)
	}
}

// end releases or extends the hold, or closes the waiting list, that due refers to, and completes fact. It reports false
// if that hold or list does not exist.
func (m *Machine) end(due timer, fact *cluster.Fact) bool {
	e := m.events.Get(due.event)
	if e == nil {
		return false
	}

	if due.hold == 0 {
		fact.Timed = dems.CloseSales
		m.closeWaitlist(e)
		return len(m.pending.effects) > 0
	}

	h, found := e.holds.Get(due.hold)
	if !found {
		return false
	}

	if m.extendDueOffer(e, h, fact) {
		m.timedWork--
		return true
	}

	groups := m.endingWith(e, h)
	fact.Timed = dems.ExpireHold
	fact.Command.Customer = m.userOf(h.seat)
	fact.Command.Event = groups[0].event.key
	for i := range groups {
		m.pending.effects = append(m.pending.effects, m.release(&groups[i], dems.ReasonExpired))
	}
	m.drop(groups)

	// Timers are handled in order, so a list that closed before the hold expired is empty already. Any other list gets
	// the seats, even if its closing time has passed since.
	for i := range groups {
		m.serveWaitlist(groups[i].event)
	}
	m.timedWork -= len(m.pending.effects)
	return true
}
