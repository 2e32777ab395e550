package fsm

import (
	"cmp"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// From level 11 on, a guest doesn't lose an offer because its email can't be sent. An offer counts as unsent from the
// moment at which it is made until a front end reports otherwise. So it is also extended while no front end sends mail
// at all, and by the first entry of a restored cluster. There are two occasions:
//
//   - The offer is about to expire (extendDueOffer).
//   - Its email is about to be sent, and less than half of its time is left (renewOffer).
//
// An extension is taken back if the event no longer leaves room for it (limitOffer).

// longestExtensionStep limits how the extensions of a short offer grow, in milliseconds. They double up to that length,
// so that even an offer of one second adds only about 300 facts to the history in three days.
const longestExtensionStep = 15 * 60_000

// unsentOffer is an offer whose email has not been sent.
type unsentOffer struct {
	hold        uint64 // its number
	event       dems.EventKey
	seconds     uint32 // how long it was meant to last
	firstExpiry uint64 // before any extension
	isRefused   bool   // the mail server has refused the guest's address
	isQueued    bool   // the sender has added a record for it
	mayBeTold   bool   // an attempt has begun, and is not known to have failed
}

func unsentOfferFields(c *cluster.Codec, u *unsentOffer) {
	c.Uint(&u.hold)
	c.Event(&u.event)
	cluster.Integer(c, &u.seconds, 1<<31-1)
	c.Uint(&u.firstExpiry)
	c.Flag(&u.isRefused)
	c.Flag(&u.isQueued)
	c.Flag(&u.mayBeTold)
}

func (u unsentOffer) hash() hash { return hashFields(unsentOfferSeed, &u, unsentOfferFields) }

func (u unsentOffer) milliseconds() uint64 { return 1000 * uint64(u.seconds) }

// noteNewOffer marks offer as unsent, if the guest is going to get an email about it.
func (m *Machine) noteNewOffer(e *event, offer hold) {
	if !feature.Has(m.Level(), feature.ExtendedOffers) || !m.outbox.head.Mode.Collects() {
		return
	}
	// An undeliverable address counts, because a manager may correct it in time.
	if c, _ := m.contacts.find(m.userOf(offer.seat)); c != nil && c.email() != "" {
		m.setUnsentOffer(unsentOffer{hold: offer.number, event: e.key, seconds: e.offerSeconds(), firstExpiry: offer.expires})
	}
}

func (m *Machine) setUnsentOffer(u unsentOffer) {
	m.changeOutbox(func(t *outboxTable) {
		if replaced, found := t.offers.Set(u.hold, u); found {
			m.common.remove(replaced.hash())
		}
		m.common.add(u.hash())
	})
}

// forgetUnsentOffer ends the extensions of the hold with number, if it is an unsent offer.
func (m *Machine) forgetUnsentOffer(number uint64) {
	if u, found := m.outbox.offers.Get(number); found {
		m.changeOutbox(func(t *outboxTable) { t.offers.Delete(number) })
		m.common.remove(u.hash())
	}
}

// noteQueuedOffer notes that the sender has added the record for an offer to customer. Only front ends can read the
// record's event, but they add the records in the order in which the offers were made.
func (m *Machine) noteQueuedOffer(customer dems.UserID) {
	c := m.customer(customer)
	if c == nil {
		return
	}

	var oldest unsentOffer
	for _, h := range c.holds().All() {
		if u, isUnsent := m.outbox.offers.Get(h.number); isUnsent && !u.isQueued && (oldest.hold == 0 || u.hold < oldest.hold) {
			oldest = u
		}
	}
	if oldest.hold != 0 {
		oldest.isQueued = true
		m.setUnsentOffer(oldest)
	}
}

// forgetUnqueuedOffers ends the extensions of the offers without a record, when mail is stopped. The sender will start
// again at the end of the feed, so those are never sent.
func (m *Machine) forgetUnqueuedOffers() {
	m.reportWork(m.outbox.offers.Len())
	for _, u := range m.outbox.offers.Values() {
		if !u.isQueued {
			m.forgetUnsentOffer(u.hold)
		}
	}
}

// reportOffer applies report. It ignores one about an offer that has ended.
func (m *Machine) reportOffer(report cluster.OfferReport) {
	e := m.eventIfValid(report.Event)
	h, _ := m.customer(report.Customer).plainHold(e)
	u, isUnsent := m.outbox.offers.Get(h.number)
	switch {
	case !isUnsent:
		return
	case milliseconds(report.Expires) == 0: // the attempt has failed, and has shown nothing about the address
	case milliseconds(report.Expires) < u.firstExpiry: // the guest has got another offer since the attempt
		return
	case report.State == cluster.OfferSettled:
		m.forgetUnsentOffer(u.hold)
		return
	default:
		u.isRefused = report.State == cluster.OfferRefused
	}

	u.mayBeTold = false
	m.setUnsentOffer(u)
	m.limitOffer(e, h) // the event may have changed during the attempt
}

// limitOffers calls limitOffer for each hold of e, whose closing time or start may have changed.
func (m *Machine) limitOffers(e *event) {
	if m.outbox.offers.Len() == 0 {
		return
	}

	var offers []hold // limitOffer changes e.holds
	for _, h := range e.holds.All() {
		if h.offer {
			offers = append(offers, h)
		}
	}
	for _, h := range offers {
		m.limitOffer(m.current(e), h)
	}
}

// limitOffer takes back as much of the extensions of h as outlasts the sales or the start of e. It leaves a deadline
// that the guest may have read in her email.
func (m *Machine) limitOffer(e *event, h hold) {
	u, isUnsent := m.outbox.offers.Get(h.number)
	if !isUnsent || u.mayBeTold {
		return
	}

	if expires := max(u.firstExpiry, m.latestExpiry(e, u, h.expires)); expires < h.expires {
		fact := cluster.Fact{Command: dems.Command{Time: instant(m.now.atLeast)}}
		m.setOfferExpiry(e, h, expires, &fact)
		m.pending.consequences = append(m.pending.consequences, fact)
	}
}

// readdressOffers is readdressMail for the unsent offers of customer.
func (m *Machine) readdressOffers(customer dems.UserID, address string) {
	c := m.customer(customer)
	if c == nil || m.outbox.offers.Len() == 0 {
		return
	}

	for _, h := range c.holds().All() {
		if u, isUnsent := m.outbox.offers.Get(h.number); isUnsent && address != "" {
			u.isRefused = false
			m.setUnsentOffer(u)
		} else {
			m.forgetUnsentOffer(h.number)
		}
	}
}

// extensible returns the record of h, and reports whether h is an offer that only the failure of mail has kept from its
// guest.
func (m *Machine) extensible(h hold) (unsentOffer, bool) {
	u, isUnsent := m.outbox.offers.Get(h.number)
	if !isUnsent || u.isRefused {
		return u, false
	}
	c, _ := m.contacts.find(m.userOf(h.seat))
	return u, c.isReachable()
}

// extendDueOffer extends h instead of letting it expire, if it may. It reports whether it has done so, and completed
// fact.
func (m *Machine) extendDueOffer(e *event, h hold, fact *cluster.Fact) bool {
	u, isExtensible := m.extensible(h)
	if !isExtensible {
		return false
	}
	step := max(u.milliseconds(), min(h.expires-u.firstExpiry, longestExtensionStep))
	return m.extendOffer(e, h, m.latestExpiry(e, u, m.now.atMost+step), fact)
}

// renewOffer executes dems.RenewOffer, whose payload is an event. It succeeds even if there is nothing to renew, and a
// retry finds enough time left.
func (m *Machine) renewOffer(command *dems.Command, result *dems.Result) dems.Code {
	key, err := cluster.Decode(*command.Payload, "event", (*cluster.Codec).Event)
	switch {
	case command.By != dems.UserID{}: // only a front end may send it, on its own behalf
		return dems.ForbiddenRole
	case err != nil:
		return dems.MalformedRequest
	}

	e := m.eventIfValid(key)
	h, _ := m.customer(command.Customer).plainHold(e)
	if u, isExtensible := m.extensible(h); isExtensible && h.expires < m.now.atMost+u.milliseconds()/2 {
		fact := cluster.Fact{Command: dems.Command{Time: instant(m.now.atLeast)}}
		if m.extendOffer(e, h, m.latestExpiry(e, u, m.inSeconds(u.seconds)), &fact) {
			m.pending.consequences = append(m.pending.consequences, fact)
		}
	}

	// The sender reads the deadline next, and puts it into the email.
	u, isUnsent := m.outbox.offers.Get(h.number)
	if c, _ := m.contacts.find(command.Customer); isUnsent && c.isReachable() {
		u.mayBeTold = true
		m.setUnsentOffer(u)
	}
	result.Outcome = dems.Updated
	return dems.OK
}

// latestExpiry returns wanted, or the earlier time beyond which the offer u of e can't be extended.
func (s *state) latestExpiry(e *event, u unsentOffer, wanted uint64) uint64 {
	latest := min(wanted, u.firstExpiry+uint64(dems.MaxOfferExtension.Milliseconds()), s.earliestStart(e))
	if closes, set := e.closes(); set {
		return min(latest, closes)
	}
	return latest
}

// earliestStart returns when e starts, in Unix milliseconds. What is unknown counts as early as it can be: an event
// without a start time starts with its day or its slot, and a city without a time zone is in the zone furthest ahead.
func (s *state) earliestStart(e *event) uint64 {
	details := e.values()
	date := cmp.Or(e.key.ID.Date, details.Date)
	hour, minute := 0, 0
	switch {
	case details.StartTime != 0:
		hour, minute = details.StartTime.Clock()
	case e.key.ID.Slot == dems.Afternoon:
		hour = 12
	case e.key.ID.Slot == dems.Evening:
		hour = 17
	}
	local := time.Date(2000+int(date.Year), time.Month(date.Month), int(date.Day), hour, minute, 0, 0, time.UTC).Unix() / 60

	start := local - cluster.MaxOffset
	if offsets, _ := s.catalogue.offsetsIn(e.key.ID.City); len(offsets.Periods) > 0 {
		start = offsets.MomentOf(local)
	}
	return uint64(start) * 60_000
}

// extendOffer is like setOfferExpiry, but reports false, and changes nothing, if the guest would gain no time.
func (m *Machine) extendOffer(e *event, h hold, expires uint64, fact *cluster.Fact) bool {
	if expires <= max(h.expires, m.now.atLeast) {
		return false
	}
	m.setOfferExpiry(e, h, expires, fact)
	return true
}

// setOfferExpiry moves the expiry of h to expires, and completes fact.
func (m *Machine) setOfferExpiry(e *event, h hold, expires uint64, fact *cluster.Fact) {
	extended := h
	extended.expires = expires

	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	e.holds.Set(h.number, extended)
	m.closeEvent(state, e)
	m.timers.ends.Delete(h.timer(e))
	m.timers.ends.Set(extended.timer(e))

	c, home := m.openCustomer(m.customerOf(h.seat))
	c.openHoldsAndWaits().holds.Set(e.seatKey(c.id), extended) // see plainHold
	m.closeCustomer(c, home)

	state.sum.remove(m.holdHash(holdSeed, e, h, c))
	state.sum.add(m.holdHash(holdSeed, e, extended, c))
	home.remove(m.holdHash(holdIndexSeed, e, h, c))
	home.add(m.holdHash(holdIndexSeed, e, extended, c))

	fact.Timed = dems.ExtendOffer
	fact.Command.Customer = c.id
	fact.Command.Event = e.key
	fact.Result.Holds = []dems.Hold{m.holdView(e, extended)}
}

func (m *Machine) checkUnsentOffers() error {
	for number, u := range m.outbox.offers.Scan {
		m.pace.count()
		var h hold
		if e := m.eventIfValid(u.event); e != nil && e.key == u.event {
			h, _ = e.holds.Get(number)
		}
		isInBounds := h.expires >= u.firstExpiry && h.expires-u.firstExpiry <= uint64(dems.MaxOfferExtension.Milliseconds())
		if u.hold != number || !h.offer || u.seconds == 0 || !isInBounds {
			return broken("the unsent offer %d of %s is impossible", number, u.event)
		}
	}
	return nil
}

func (o *snapshotWriter) writeUnsentOffers(t *outboxTable) {
	for _, u := range t.offers.Scan {
		o.record(unsentOfferBlock, func(c *cluster.Codec) { unsentOfferFields(c, &u) })
	}
}

func (in *snapshotReader) takeUnsentOffer(c *cluster.Codec) error {
	var u unsentOffer
	unsentOfferFields(c, &u)

	t := &in.machine.outbox
	if last, _, _ := t.offers.Max(); u.hold <= last || t.version == 0 || !feature.Has(in.level, feature.ExtendedOffers) {
		return bad("the unsent offer %d is out of order, or impossible at level %d", u.hold, in.level)
	}
	t.offers.Set(u.hold, u)
	return nil
}
