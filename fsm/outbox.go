package fsm

import (
	"encoding/binary"
	"iter"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/tidwall/btree"
)

// outboxTable has a record for each unsent email. Each record is in one lane (a queue): urgent, waiting, refused by the
// mail server, or undeliverable. A record replaces an earlier one with the same customer, topic and Share. The text of
// a message to all guests of an event is stored once, in a shared record in cluster.SharedLane. Each guest's record has
// that record's number in Share, and the shared record counts them in Users.
//
// Front ends decide what is in it; see docs/internals/decisions/outbox.md. Its records are never changed in place,
// because snapshots share them.
type outboxTable struct {
	outboxSummary
	byKey   btree.Map[string, *cluster.OutboxRecord] // see queueKey
	byTopic btree.Map[string, *cluster.OutboxRecord] // see topicKey; lacks cluster.SharedLane
	counts  [cluster.OutboxLanes]int
	offers  btree.Map[uint64, unsentOffer] // by the number of the hold
}

// outboxSummary is the part of the outbox that is stored apart from its records.
type outboxSummary struct {
	head       cluster.OutboxHead
	version    uint64 // the index of the last entry that changed the outbox
	lastNumber uint64
}

func outboxSummaryFields(c *cluster.Codec, s *outboxSummary) {
	cluster.OutboxHeadFields(c, &s.head)
	c.Uints(&s.version, &s.lastNumber)
}

// hash is zero until the outbox is first used, so the lower feature levels keep their digests.
func (s outboxSummary) hash() hash {
	if s == (outboxSummary{}) {
		return hash{}
	}
	return hashFields(outboxSummarySeed, &s, outboxSummaryFields)
}

func outboxRecordHash(r *cluster.OutboxRecord) hash {
	return hashFields(outboxRecordSeed, r, cluster.OutboxRecordFields)
}

// queueKey encodes key as a string that sorts by lane, then by due time, then by number.
func queueKey(key cluster.OutboxKey) string {
	return string(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{byte(key.Lane)}, key.Due), key.Number))
}

func topicPrefix(customer dems.UserID) []byte { return append(customer.AppendText(nil), 0) }

// topicKey returns a string that is equal for records that replace each other. It begins with the customer, so that
// each customer's records are adjacent in byTopic.
func topicKey(r *cluster.OutboxRecord) string {
	return string(binary.AppendUvarint(binary.BigEndian.AppendUint64(topicPrefix(r.Customer), r.Topic), r.Share))
}

func (t *outboxTable) find(key cluster.OutboxKey) *cluster.OutboxRecord {
	r, _ := t.byKey.Get(queueKey(key))
	return r
}

// after yields the records that follow key. Numbers start at 1, so a key with only its Lane set starts at the beginning
// of that lane.
func (t *outboxTable) after(key cluster.OutboxKey) iter.Seq[*cluster.OutboxRecord] {
	return func(yield func(*cluster.OutboxRecord) bool) {
		t.byKey.Ascend(queueKey(key), func(_ string, r *cluster.OutboxRecord) bool { return r.OutboxKey == key || yield(r) })
	}
}

func (t *outboxTable) recordsOf(customer dems.UserID) (records []*cluster.OutboxRecord) {
	if t.byTopic.Len() == 0 {
		return nil
	}

	t.byTopic.Ascend(string(topicPrefix(customer)), func(_ string, r *cluster.OutboxRecord) bool {
		if r.Customer != customer {
			return false
		}
		records = append(records, r)
		return true
	})
	return records
}

func (t *outboxTable) insert(r *cluster.OutboxRecord) {
	t.byKey.Set(queueKey(r.OutboxKey), r)
	t.counts[r.Lane]++
	if r.Lane != cluster.SharedLane {
		t.byTopic.Set(topicKey(r), r)
	}
}

// copy returns a table that shares memory with t, copy on write.
func (t *outboxTable) copy() outboxTable {
	return outboxTable{
		outboxSummary: t.outboxSummary, byKey: *t.byKey.Copy(), byTopic: *t.byTopic.Copy(), counts: t.counts, offers: *t.offers.Copy(),
	}
}

func (t *outboxTable) recompute(p *pace) (total sum) {
	total.add(t.hash())
	for _, r := range t.byKey.Scan {
		total.add(outboxRecordHash(r))
		p.count()
	}
	for _, u := range t.offers.Scan {
		total.add(u.hash())
		p.count()
	}
	return total
}

// changeOutbox calls change, and updates the version and the digest. Every change to the outbox happens within it.
func (m *Machine) changeOutbox(change func(*outboxTable)) {
	t := &m.outbox
	m.common.remove(t.hash())
	t.version = m.index
	change(t)
	m.common.add(t.hash())
}

// addMail stores r under the next number, which it returns.
func (m *Machine) addMail(r cluster.OutboxRecord) uint64 {
	m.outbox.lastNumber++
	r.Number = m.outbox.lastNumber
	m.storeMail(&r)
	return r.Number
}

// storeMail stores r in place of any record with its topic.
func (m *Machine) storeMail(r *cluster.OutboxRecord) {
	if replaced, found := m.outbox.byTopic.Get(topicKey(r)); found {
		m.deleteMail(replaced)
	}
	m.outbox.insert(r)
	m.common.add(outboxRecordHash(r))
}

// takeMail removes r, and returns a copy that can be changed and stored again.
func (m *Machine) takeMail(r *cluster.OutboxRecord) *cluster.OutboxRecord {
	t := &m.outbox
	t.byKey.Delete(queueKey(r.OutboxKey))
	t.byTopic.Delete(topicKey(r))
	t.counts[r.Lane]--
	m.common.remove(outboxRecordHash(r))
	return new(*r)
}

// deleteMail removes r. If r was the last record to refer to a shared record, it removes that too.
func (m *Machine) deleteMail(r *cluster.OutboxRecord) {
	m.takeMail(r)
	if r.Share == 0 {
		return
	}

	shared := m.takeMail(m.outbox.find(cluster.OutboxKey{Lane: cluster.SharedLane, Number: r.Share}))
	shared.Users--
	if shared.Users > 0 {
		m.storeMail(shared)
	}
}

func (m *Machine) checkOutbox() error {
	t := &m.outbox
	var counts [cluster.OutboxLanes]int
	var users btree.Map[uint64, uint64] // references to each shared record; SharedLane is scanned last
	for key, r := range t.byKey.Scan {
		m.pace.count()
		isSound := key == queueKey(r.OutboxKey) && r.Number != 0 && r.Number <= t.lastNumber
		if r.Lane == cluster.SharedLane {
			counted, _ := users.Delete(r.Number)
			isSound = isSound && r.Customer == dems.UserID{} && r.Due == 0 && r.Users != 0 && r.Users == counted
		} else {
			indexed, _ := t.byTopic.Get(topicKey(r))
			isSound = isSound && indexed == r && isUser(r.Customer, m.cities)
			counted, _ := users.Get(r.Share)
			users.Set(r.Share, counted+1)
		}
		if !isSound {
			return broken("record %d of the outbox is impossible, or is not found", r.Number)
		}
		counts[r.Lane]++
	}

	users.Delete(0) // the count of the records that refer to no shared record
	if users.Len() > 0 || counts != t.counts || t.byTopic.Len() != t.byKey.Len()-counts[cluster.SharedLane] || t.version > m.index {
		return broken("the outbox of version %d is miscounted, or too new", t.version)
	}
	return m.checkUnsentOffers()
}

func (o *snapshotWriter) writeOutbox(t *outboxTable) {
	if t.version == 0 {
		return
	}

	o.record(outboxSummaryBlock, func(c *cluster.Codec) { outboxSummaryFields(c, &t.outboxSummary) })
	for _, r := range t.byKey.Scan {
		o.record(outboxRecordBlock, func(c *cluster.Codec) { cluster.OutboxRecordFields(c, r) })
	}
}

func (in *snapshotReader) takeOutboxSummary(c *cluster.Codec) error {
	t := &in.machine.outbox
	isRepeated := t.version != 0
	outboxSummaryFields(c, &t.outboxSummary)
	if isRepeated || t.version == 0 || !feature.Has(in.level, feature.Outbox) {
		return bad("an impossible outbox at level %d", in.level)
	}
	return nil
}

func (in *snapshotReader) takeOutboxRecord(c *cluster.Codec) error {
	t, r := &in.machine.outbox, new(cluster.OutboxRecord)
	cluster.OutboxRecordFields(c, r)
	if last, _, _ := t.byKey.Max(); c.Err() != nil || queueKey(r.OutboxKey) <= last || t.version == 0 {
		return bad("record %d of the outbox is malformed or out of order", r.Number)
	}

	t.insert(r)
	return nil
}
