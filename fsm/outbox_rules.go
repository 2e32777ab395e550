package fsm

import (
	"iter"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// writeOutbox applies a cluster.OutboxWrite, with which a front end queues messages and records its delivery attempts.
// Unless it is forced, the write must have the current revision of the outbox's head. So if two front ends work on the
// outbox at once, only one succeeds.
func (m *Machine) writeOutbox(command *dems.Command, result *dems.Result) dems.Code {
	write, err := cluster.Decode(*command.Payload, "outbox", cluster.OutboxWriteFields)
	isWaiting := func(r cluster.OutboxRecord) bool { return r.Lane == cluster.WaitingLane }
	switch {
	case command.By != dems.UserID{}: // only a front end may send it, on its own behalf
		return dems.ForbiddenRole
	case err != nil, len(write.Offers) > 0 && !feature.Has(m.Level(), feature.ExtendedOffers): // 0.12.0 can't decode those
		return dems.MalformedRequest
	case !write.IsForced && write.Head.Revision != m.outbox.head.Revision:
		return dems.PreconditionFailed
	case m.isOutboxFull() && slices.ContainsFunc(write.Added, isWaiting):
		return dems.OutboxFull
	}

	if write.DropsAll {
		m.reportWork(m.outbox.byKey.Len())
		m.common.removeSum(m.outbox.recompute(nil))
		m.outbox = outboxTable{outboxSummary: m.outbox.outboxSummary}
		m.common.addSum(m.outbox.recompute(nil))
	}
	m.changeOutbox(func(t *outboxTable) {
		write.Head.Revision = t.head.Revision + 1
		t.head = write.Head
		for _, move := range write.Moves {
			m.moveMail(move)
		}
		for _, r := range write.Added {
			if c, _ := m.contacts.find(r.Customer); c != nil { // it may have been erased since the front end looked
				r.Added = instant(milliseconds(command.Time))
				m.addMail(r)
			}
		}
	})
	for _, r := range write.Added {
		if r.Lane == cluster.UrgentLane {
			m.noteQueuedOffer(r.Customer)
		}
	}
	if !write.Head.Mode.Collects() {
		m.forgetUnqueuedOffers()
	}
	for _, report := range write.Offers {
		m.reportOffer(report)
	}
	result.Outcome = dems.Updated
	return dems.OK
}

// isOutboxFull reports whether the waiting lane has reached its limit. Messages that have already failed don't count,
// or a backlog of them could block all new mail.
func (m *Machine) isOutboxFull() bool {
	return m.outbox.counts[cluster.WaitingLane] >= m.limits.waitingMail
}

// moveMail deletes the record move.From, or moves it to another lane or due time. It ignores a record that is gone, so
// a move can be repeated.
func (m *Machine) moveMail(move cluster.OutboxMove) {
	switch r := m.outbox.find(move.From); {
	case r == nil || r.Lane == cluster.SharedLane:
	case move.Deletes:
		m.deleteMail(r)
	default:
		moved := m.takeMail(r)
		moved.Lane = move.Lane
		moved.Due = move.Due
		moved.Topic = move.Topic
		moved.Note = move.Note
		if c, _ := m.contacts.find(r.Customer); move.Lane == cluster.UndeliverableLane && c.isReachable() {
			// A manager has corrected the address since the failed attempt. Only such a correction takes a record out
			// of the undeliverable lane (see readdressMail), so it would be stuck there. Queue it again instead.
			moved.OutboxKey = cluster.OutboxKey{Lane: cluster.WaitingLane, Number: r.Number}
		}
		m.storeMail(moved)
	}
}

// queueMail adds the records for a manager's request. It adds all of them in one step, so that a manager who writes to
// an event's guests and then removes the event still reaches them.
func (m *Machine) queueMail(command *dems.Command, result *dems.Result) dems.Code {
	request, err := cluster.Decode(*command.Payload, "mail", cluster.MailRequestFields)
	isForAll := command.Customer == dems.UserID{}
	e := m.eventIfValid(request.Event)
	switch {
	case err != nil, request.IncludesWaitlist && !feature.Has(m.Level(), feature.WaitingListMail): // 0.12.0 can't decode that
		return dems.MalformedRequest
	case !command.By.IsManager():
		return dems.ForbiddenRole
	case isForAll && command.By.City != request.Event.ID.City:
		return dems.ForbiddenCity
	case e == nil:
		return dems.EventNotFound
	case !m.outbox.head.Mode.Collects():
		return dems.MailOff
	case m.isOutboxFull():
		return dems.OutboxFull
	}

	record := cluster.OutboxRecord{
		OutboxKey: cluster.OutboxKey{Lane: cluster.WaitingLane}, Customer: command.Customer,
		Topic: request.Topic, Added: instant(milliseconds(command.Time)), Data: request.Data,
	}
	if isForAll {
		result.Outcome, result.Count = dems.Created, m.addMailForGuests(e, record, &request)
		return dems.OK
	}

	if c, _ := m.contacts.find(command.Customer); !c.isReachable() {
		return dems.ContactNotFound
	}
	if _, code := m.findBooked(m.customer(command.Customer), e.key); code != dems.OK {
		return code
	}
	m.changeOutbox(func(*outboxTable) { m.addMail(record) })
	result.Outcome, result.Count = dems.Created, 1
	return dems.OK
}

// addMailForGuests adds a copy of record for each guest of e who has an address. That includes undeliverable addresses,
// which a manager may correct. reachable does not count those.
func (m *Machine) addMailForGuests(e *event, record cluster.OutboxRecord, request *cluster.MailRequest) (reachable uint32) {
	m.reportWork(e.bookings.Len())
	groups := []iter.Seq2[dems.UserID, *contact]{m.guestContacts(e)}
	if request.IncludesWaitlist {
		m.reportWork(e.holds.Len() + e.waits.Len())
		groups = append(groups, m.waitingContacts(e))
	}

	var guests []dems.UserID
	for _, group := range groups {
		for guest, c := range group {
			if c != nil && c.email() != "" {
				guests = append(guests, guest)
			}
			if c.isReachable() {
				reachable++
			}
		}
	}
	if len(guests) == 0 {
		return 0
	}

	share := cluster.OutboxShare{Event: dems.EventCaption{Event: e.key, Caption: e.caption()}, Data: request.Shared}
	m.changeOutbox(func(*outboxTable) {
		record.Share = m.addMail(cluster.OutboxRecord{
			OutboxKey: cluster.OutboxKey{Lane: cluster.SharedLane}, Users: uint64(len(guests)), Added: record.Added,
			Data: string(cluster.Append(nil, &share, cluster.OutboxShareFields)),
		})
		for _, guest := range guests {
			record.Customer = guest
			m.addMail(record)
		}
	})
	return reachable
}

// eventIfValid returns the event with key, or nil. Unlike find, it accepts a key that is malformed or has an unknown
// city.
func (s *state) eventIfValid(key dems.EventKey) *event {
	if !key.Valid() || !s.cities.Has(key.ID.City) {
		return nil
	}
	_, e := s.find(key)
	return e
}

// guestContacts yields each customer who has a ticket for e once, with the contact or nil.
func (m *Machine) guestContacts(e *event) iter.Seq2[dems.UserID, *contact] {
	return func(yield func(dems.UserID, *contact) bool) {
		var seen packed.Map[struct{}]
		for _, booking := range e.bookings.All() {
			m.pace.count()
			if wasSeen := seen.Set(uint64(m.customerOf(booking)), struct{}{}); wasSeen {
				continue
			}

			guest := m.userOf(booking)
			if c, _ := m.contacts.find(guest); !yield(guest, c) {
				return
			}
		}
	}
}

// waitingContacts is like guestContacts for the customers who have an offer for e, and then those on its waiting list.
// None of them has a ticket for e.
func (m *Machine) waitingContacts(e *event) iter.Seq2[dems.UserID, *contact] {
	return func(yield func(dems.UserID, *contact) bool) {
		visit := func(of seat) bool {
			m.pace.count()
			guest := m.userOf(of)
			c, _ := m.contacts.find(guest)
			return yield(guest, c)
		}

		for _, h := range e.holds.All() {
			if h.offer && !visit(h.seat) {
				return
			}
		}
		for _, w := range e.waits.All() {
			if !visit(w.seat()) {
				return
			}
		}
	}
}

func (c *contact) isReachable() bool { return c != nil && c.email() != "" && !c.undeliverable }

// readdressMail updates the unsent messages of customer after a change to the contact. If address is empty, it was
// erased, and the messages are deleted. Otherwise it was corrected or confirmed, and those that had failed return to
// the waiting lane, to be sent without delay.
func (m *Machine) readdressMail(customer dems.UserID, address string) {
	m.readdressOffers(customer, address)
	for _, r := range m.outbox.recordsOf(customer) {
		if address == "" || r.Lane > cluster.WaitingLane { // the later lanes are refused and undeliverable
			move := cluster.OutboxMove{From: r.OutboxKey, Deletes: address == "", Lane: cluster.WaitingLane, Topic: r.Topic}
			m.changeOutbox(func(*outboxTable) { m.moveMail(move) })
		}
	}
}

// mayHaveUnsentMail reports whether a message to c is queued, or may be about to be. A front end queues messages as it
// reads the history, and may not have reached the last change to the customer's seats yet.
func (m *Machine) mayHaveUnsentMail(c *contact) bool {
	isUnread := m.OutboxNeeds(m.history.LastChange()) &&
		m.customerVersion(c.id(), m.customer(c.id())) >= m.outbox.head.Position.Index
	return isUnread && c.email() != "" || len(m.outbox.recordsOf(c.id())) > 0
}

// OutboxNeeds reports whether the outbox has yet to read the change at position, which therefore cannot be trimmed.
func (m *Machine) OutboxNeeds(position dems.Position) bool {
	return m.outbox.head.Mode.Collects() && position.Compare(m.outbox.head.Position) > 0
}

// HandOverOutbox marks the outbox so that a cluster that is restored from this state continues to send mail, and is not
// paused by restoreOutbox. It changes the state without a log entry, so it must not be called on a running node. It is
// for a state that was recovered to replace a lost cluster.
func (m *Machine) HandOverOutbox() {
	if m.outbox.head.Mode == cluster.OutboxRunning {
		m.changeOutbox(func(t *outboxTable) { t.head.Mode = cluster.OutboxHandedOver })
	}
}

// restoreOutbox pauses the outbox of a restored cluster, unless HandOverOutbox has marked it. The restore may be only a
// test of the backup, and the queued messages may have been sent long ago, so guests must not get them automatically.
func (m *Machine) restoreOutbox() {
	if !m.outbox.head.Mode.Collects() {
		return
	}

	mode := cluster.OutboxPaused
	if m.outbox.head.Mode == cluster.OutboxHandedOver {
		mode = cluster.OutboxRunning
	}
	m.changeOutbox(func(t *outboxTable) {
		t.head.Revision++
		t.head.Mode = mode
		t.head.Sender = ""
	})
}
