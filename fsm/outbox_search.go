package fsm

import (
	"bytes"

	"dems"
	"dems/cluster"
)

// outboxPageBytes limits the result of outboxPage, which ends once the Data of its records adds up to this size.
const outboxPageBytes = 128 << 10

// viewOutbox answers search, and returns the version of the answer (see Machine.Query). With GuestsOf, it reports who
// can be reached among an event's guests. With Limit, it returns one page of records. Otherwise it returns the first
// PerLane records of each lane (queue) of messages.
func (m *Machine) viewOutbox(search *cluster.OutboxSearch) (view cluster.OutboxView, version uint64) {
	if search.GuestsOf != (dems.EventKey{}) {
		return cluster.OutboxView{Audience: m.audienceOf(search)}, max(m.catalogue.lastTouched(), m.contacts.changed)
	}

	view = cluster.OutboxView{Head: m.outbox.head, Counts: m.outbox.counts}
	if search.Limit > 0 {
		// UndeliverableLane is the last lane of messages. SharedLane, which follows, is listed only if the page starts
		// there.
		view.Records, view.More = m.outboxPage(search, max(search.After.Lane, cluster.UndeliverableLane))
		return view, m.outbox.version
	}

	for lane := range cluster.SharedLane {
		first, _ := m.outboxPage(&cluster.OutboxSearch{After: cluster.OutboxKey{Lane: lane}, Limit: search.PerLane}, lane)
		view.Records = append(view.Records, first...)
	}
	return view, m.outbox.version
}

// outboxPage returns the records after search.After, up to the end of lastLane, whose Data contains search.Containing.
// more reports whether the page was cut short.
func (m *Machine) outboxPage(search *cluster.OutboxSearch, lastLane cluster.OutboxLane) (page []cluster.OutboxRecord, more bool) {
	size := 0
	for r := range m.outbox.after(search.After) {
		m.pace.count()
		switch {
		case r.Lane > lastLane:
			return page, false
		case !bytes.Contains([]byte(r.Data), []byte(search.Containing)):
		case len(page) == search.Limit || size >= outboxPageBytes:
			return page, true
		default:
			page = append(page, *r)
			size += len(r.Data)
		}
	}
	return page, false
}

// audienceOf counts the guests in search who can and cannot be reached by email, and lists the first of those who
// cannot.
func (m *Machine) audienceOf(search *cluster.OutboxSearch) (audience cluster.Audience) {
	e := m.eventIfValid(search.GuestsOf)
	if e == nil {
		return audience
	}

	guests := m.guestContacts(e)
	if search.OnlyWaitlist {
		guests = m.waitingContacts(e)
	}
	for guest, c := range guests {
		if c.isReachable() {
			audience.Reachable++
			continue
		}
		audience.Unreachable++
		if audience.Unreachable <= dems.MaxPage {
			audience.UnreachableIDs = append(audience.UnreachableIDs, guest)
		}
	}
	return audience
}

// stepsOfOutbox estimates the cost of search; see steps.go.
func (m *Machine) stepsOfOutbox(search *cluster.OutboxSearch) int {
	if e := m.eventIfValid(search.GuestsOf); e != nil {
		if search.OnlyWaitlist {
			return 1 + e.holds.Len() + e.waits.Len()
		}
		return 1 + e.bookings.Len()
	}
	if search.Containing != "" {
		return 1 + m.outbox.byKey.Len()
	}
	return 1 + min(m.outbox.byKey.Len(), search.Limit+search.PerLane*int(cluster.SharedLane))
}
