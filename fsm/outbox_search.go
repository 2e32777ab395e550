package fsm

import (
	"bytes"

	"dems"
	"dems/cluster"
)

// outboxPageBytes is the size of their data after which a page, or a lane in it, gets no more records.
const outboxPageBytes = 128 << 10

// viewOutbox answers search, and returns the version of the answer.
func (m *Machine) viewOutbox(search *cluster.OutboxSearch) (view cluster.OutboxView, version uint64) {
	if search.GuestsOf != (dems.EventKey{}) {
		return cluster.OutboxView{Audience: m.audienceOf(search.GuestsOf)}, max(m.catalogue.lastTouched(), m.contacts.changed)
	}

	view = cluster.OutboxView{Head: m.outbox.head, Counts: m.outbox.counts}
	if search.Limit > 0 {
		view.Records, view.More = m.outboxPage(search, max(search.After.Lane, cluster.UndeliverableLane))
		return view, m.outbox.version
	}

	for lane := range cluster.SharedLane {
		first, _ := m.outboxPage(&cluster.OutboxSearch{After: cluster.OutboxKey{Lane: lane}, Limit: search.PerLane}, lane)
		view.Records = append(view.Records, first...)
	}
	return view, m.outbox.version
}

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

func (m *Machine) audienceOf(key dems.EventKey) (audience cluster.Audience) {
	e := m.eventIfValid(key)
	if e == nil {
		return audience
	}

	for guest, c := range m.guestContacts(e) {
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

func (m *Machine) stepsOfOutbox(search *cluster.OutboxSearch) int {
	if e := m.eventIfValid(search.GuestsOf); e != nil {
		return 1 + e.bookings.Len()
	}
	if search.Containing != "" {
		return 1 + m.outbox.byKey.Len()
	}
	return 1 + min(m.outbox.byKey.Len(), search.Limit+search.PerLane*int(cluster.SharedLane))
}
