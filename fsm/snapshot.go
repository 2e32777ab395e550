package fsm

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// Snapshot is the state at one index. It shares memory with the machine, copy on write, so it may
// be used from another goroutine while Apply goes on. Its methods only read and may run
// concurrently with each other.
type Snapshot struct {
	state // nothing changes it, and its keys cannot be searched
}

// Snapshot takes a snapshot in well under a millisecond, however large the state is. After it, the
// first change of each event and customer copies what it changes. No other method may run
// meanwhile.
func (m *Machine) Snapshot() *Snapshot {
	s := &Snapshot{m.state}
	s.states, s.catalogue = slices.Clone(m.states), m.catalogue.copy()
	s.customers = customerTable{Table: m.customers.Table, departures: slices.Clone(m.customers.departures)}
	s.orders = orderTable{Table: m.orders.Table}
	s.keys, s.sessions.open = m.keys.copy(), slices.Clone(m.sessions.open)
	s.registry.nodes, s.registry.frontEnds = slices.Clone(m.registry.nodes), slices.Clone(m.registry.frontEnds)
	s.cluster.statuses, s.cluster.verdicts = slices.Clone(m.cluster.statuses), slices.Clone(m.cluster.verdicts)
	s.history = m.History()
	s.revocations.held = *m.revocations.held.Copy()
	m.generation++
	m.share()
	return s
}

// The form of a snapshot is drawn in docs/internals/formats.md: a head, blocks of records, and a trailer.
const (
	snapshotMagic   = "DEMSSNAP"
	snapshotVersion = 2         // of level 1; each level has the next one
	blockBytes      = 256 << 10 // a block ends with the record that reaches this size
	maxBlockBytes   = 1 << 30
	blockHeadBytes  = 5 // kind, length
	checksumBytes   = 4
	trailerBytes    = 1 + 16 + 16 // kind, state digest, checksum of everything before
)

// SnapshotHeadBytes is how much of a snapshot LevelOfSnapshot needs.
const SnapshotHeadBytes = len(snapshotMagic) + 1

// LevelOfSnapshot returns the level of the snapshot that begins with some bytes, 0 if they begin none.
func LevelOfSnapshot(head []byte) cluster.Level {
	if len(head) < SnapshotHeadBytes || string(head[:len(snapshotMagic)]) != snapshotMagic {
		return 0
	}
	return cluster.Level(max(0, int(head[len(snapshotMagic)])-snapshotVersion+1))
}

// blockKind says which records a block has. Blocks are in the order of their kinds. The trailer is
// no block and comes last.
type blockKind byte

const (
	headBlock blockKind = iota + 1
	cityBlock
	eventBlock // events, each followed by its bookings
	customerBlock
	sessionBlock
	batchBlock
	keyBlock
	nodeBlock
	frontEndBlock
	memberBlock
	statusBlock
	verdictBlock
	incidentBlock
	trailerKind
	revocationBlock
	topologyBlock // this and the following are of level 2
	level2HeadBlock
	segmentBlock
	revisionBlock
	holdBlock
	waitBlock
	ownedKeyBlock
	catalogueBlock // this and the following are of level 3
	shelfBlock
	departureBlock
	codeKeysBlock
	checkInBlock
	orderBlock
	level4HeadBlock // this and the following are of level 4
	saltBlock
	refusedKeyBlock
	planBlock
	houseBlock
	failureBlock // of level 5
	typesBlock   // of level 7
	blockKindCount
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// WriteTo writes the snapshot. It holds one block in memory, 16 bytes for each customer and 8 for each order.
// Equal states give equal bytes. It does not compare Recompute with Digest; callers that pass a snapshot on do so
// first.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	block := cluster.NewWriter(make([]byte, 0, blockBytes+blockBytes/4))
	out := &snapshotWriter{to: w, hasher: xxh3.New(), block: *block}
	out.write(append([]byte(snapshotMagic), snapshotVersion+byte(s.Level()-cluster.Level1)))
	m := &s.state
	out.writeHead(m)
	out.writeEvents(m)
	out.writeCustomers(m)
	out.writeSessions(m)
	queues := m.keys.inOrder()
	if len(queues) > 0 && queues[0].owner == nobody {
		out.writeKeys(keyBlock, nobody, &queues[0].kept)
		queues = queues[1:]
	}
	out.writeLists(m)
	if feature.Has(s.Level(), feature.BoxOffice) {
		out.writeLevel2(m)
	}
	for _, q := range queues {
		out.writeKeys(ownedKeyBlock, q.owner, &q.kept)
	}
	if feature.Has(s.Level(), feature.Catalogue) {
		out.writeLevel3(m)
	}
	if feature.Has(s.Level(), feature.Orders) {
		out.writeOrders(m)
	}
	if feature.Has(s.Level(), feature.Tickets) {
		out.writeLevel4(m, queues)
	}
	putAll(out, failureBlock, m.failures, m.failureFields)
	if feature.Has(s.Level(), feature.TicketTypes) {
		out.writeTypes(m)
	}
	out.closeBlock()
	digest := s.Digest()
	out.write(append([]byte{byte(trailerKind)}, digest[:]...))
	checksum := out.hasher.Sum128().Bytes()
	out.write(checksum[:])
	return out.written, out.err
}

// snapshotWriter writes records in blocks.
type snapshotWriter struct {
	to      io.Writer
	hasher  *xxh3.Hasher  // of everything written
	block   cluster.Codec // the open block with its head; empty if there is none
	written int64
	err     error // the first one; nothing is written after it
}

func (o *snapshotWriter) write(data []byte) {
	if o.err != nil {
		return
	}
	_, _ = o.hasher.Write(data) // never fails
	count, err := o.to.Write(data)
	o.written += int64(count)
	if err != nil {
		o.err = fmt.Errorf("write snapshot: %w", err)
	}
}

// record adds a record to the open block, or to a new one if the kind differs or the block is full.
func (o *snapshotWriter) record(kind blockKind, put func(*cluster.Codec)) {
	if open := o.block.Data(); len(open) > 0 && (open[0] != byte(kind) || len(open) >= blockBytes) {
		o.closeBlock()
	}
	if len(o.block.Data()) == 0 {
		o.block.Fixed([]byte{byte(kind), 0, 0, 0, 0})
	}
	put(&o.block)
}

// addParty adds a party to the last record. Below level 3 there is none.
func (o *snapshotWriter) addParty(party dems.Party) {
	if party.Seats > 0 {
		partyFields(&o.block, &party)
	}
}

func (o *snapshotWriter) closeBlock() {
	data := o.block.Data()
	if len(data) == 0 {
		return
	}
	length := len(data) - blockHeadBytes
	if length > maxBlockBytes && o.err == nil {
		o.err = fmt.Errorf("write snapshot: a record of %d bytes is too large", length)
	}
	binary.LittleEndian.PutUint32(data[1:], uint32(length))
	o.write(binary.LittleEndian.AppendUint32(data, crc32.Checksum(data, castagnoli)))
	o.block = *cluster.NewWriter(data[:0])
}

func (o *snapshotWriter) writeHead(m *state) {
	text := m.cities.String()
	o.record(headBlock, func(c *cluster.Codec) { headFields(c, m, &text) })
	putAll(o, cityBlock, m.states, cityFields)
}

func (o *snapshotWriter) writeEvents(m *state) {
	for _, e := range m.allEvents() {
		if o.err != nil {
			return
		}

		bookings, last := uint64(e.booked()), uint64(0)
		o.record(eventBlock, func(c *cluster.Codec) { eventFields(c, e, &bookings) })
		for number, booking := range e.bookings.All() {
			step, user := number-last, m.userOf(booking)
			o.record(eventBlock, func(c *cluster.Codec) { bookingFields(c, &step, &user) })
			o.addParty(m.party(e, booking, 1))
			last = number
		}
	}
}

func (o *snapshotWriter) writeCustomers(m *state) {
	for _, next := range m.customers.inOrder() {
		if o.err != nil {
			return
		}
		o.record(customerBlock, func(c *cluster.Codec) { customerFields(c, &next.customer.id, &next.customer.version) })
	}
}

func (o *snapshotWriter) writeKeys(kind blockKind, owner dems.UserID, list *keyList) {
	list.each(func(record keyRecord) bool {
		o.record(kind, func(c *cluster.Codec) {
			if kind != keyBlock {
				c.User(&owner)
			}
			c.Fixed(record.whole)
		})
		return o.err == nil
	})
}

func (o *snapshotWriter) writeSessions(m *state) {
	putAll(o, sessionBlock, m.sessions.open, sessionFields)
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		for number := s.oldest(); number <= s.highest && number != 0; number++ {
			if b := s.batch(number); b != nil {
				o.record(batchBlock, func(c *cluster.Codec) { batchFields(c, &s.id, b) })
			}
		}
	}
}

func (o *snapshotWriter) writeLists(m *state) {
	putAll(o, nodeBlock, m.registry.nodes, registrationFields)
	putAll(o, frontEndBlock, m.registry.frontEnds, registrationFields)
	putAll(o, memberBlock, m.cluster.members, memberFields)
	putAll(o, statusBlock, m.cluster.statuses, statusFields)
	putAll(o, verdictBlock, m.cluster.verdicts, verdictFields)
	putAll(o, incidentBlock, m.cluster.incidents, cluster.RecordedIncidentFields)
	m.revocations.held.Scan(func(_ string, r *revocation) bool {
		o.record(revocationBlock, func(c *cluster.Codec) { revocationFields(c, r) })
		return o.err == nil
	})
}

func (o *snapshotWriter) writeLevel2(m *state) {
	o.record(topologyBlock, func(c *cluster.Codec) { cluster.TopologyFields(c, &m.topology) })
	o.record(level2HeadBlock, func(c *cluster.Codec) { level2HeadFields(c, m) })
	putAll(o, segmentBlock, m.history.Sealed, cluster.SegmentFields)

	for _, e := range m.allEvents() {
		if !e.key.ID.IsOwn() {
			o.record(revisionBlock, func(c *cluster.Codec) { eventRevisionFields(c, e) })
		}
	}
	for _, e := range m.allEvents() {
		for _, h := range e.holds.All() {
			o.record(holdBlock, func(c *cluster.Codec) { holdFields(c, &e.key, &h, new(m.userOf(h.seat))) })
			o.addParty(m.party(e, h.seat, uint32(h.seats)))
		}
	}
	for _, e := range m.allEvents() {
		for number, w := range e.waits.All() {
			user := m.userOf(w.seat())
			o.record(waitBlock, func(c *cluster.Codec) { waitFields(c, &e.key, &number, &user) })
			o.addParty(m.party(e, w.seat(), uint32(w.seats)))
			if feature.Has(m.Level(), feature.Seating) {
				o.block.Flag(&w.apart)
			}
		}
	}
}

func (o *snapshotWriter) writeLevel3(m *state) {
	o.record(catalogueBlock, func(c *cluster.Codec) {
		c.Uint(&m.catalogue.version)
		cluster.CatalogueFields(c, new(m.catalogue.view()))
		for _, own := range m.catalogue.types[len(dems.EventTypes):] {
			c.Uint(&own.version)
		}
	})

	for i := range m.states {
		for _, own := range m.states[i].shelves[len(dems.EventTypes):] {
			o.record(shelfBlock, func(c *cluster.Codec) { shelfFields(c, &m.states[i].city, own) })
		}
	}

	for group, index := range m.customers.departures {
		if index != 0 {
			o.record(departureBlock, func(c *cluster.Codec) { c.Uints(new(uint64(group)), &index) })
		}
	}
}

func (o *snapshotWriter) writeOrders(m *state) {
	o.record(codeKeysBlock, func(c *cluster.Codec) { codeKeysFields(c, &m.codes) })

	for _, e := range m.allEvents() {
		for number, scan := range e.checkIns.All() {
			o.record(checkInBlock, func(c *cluster.Codec) { checkInFields(c, &e.key, &number, &scan) })
			if feature.Has(m.Level(), feature.Tickets) {
				o.block.Flag(&scan.outside)
			}
		}
	}

	var items []dems.Item
	for _, next := range m.ordersInOrder() {
		items = items[:0]
		for _, i := range next.items {
			e := m.events.at(i.event)
			items = append(items, dems.Item{Event: e.key, Category: e.quota(i.category).name})
		}

		record := orderRecord{m.customers.at(next.customer).id, next.id, next.began, next.expires, items}
		o.record(orderBlock, func(c *cluster.Codec) { orderFields(c, &record) })
		if feature.Has(m.Level(), feature.Tickets) {
			orderRevisionFields(&o.block, next)
		}
	}
}

func (o *snapshotWriter) writeLevel4(m *state, queues []*keyQueue) {
	o.record(level4HeadBlock, func(c *cluster.Codec) { c.Uint(&m.lastOrderRevision) })
	putAll(o, saltBlock, m.codes.salts, saltFields)
	for _, q := range queues {
		if q.refused != nil {
			o.writeKeys(refusedKeyBlock, q.owner, q.refused)
		}
	}

	for _, p := range m.plans {
		o.record(planBlock, func(c *cluster.Codec) { cluster.PlanFields(c, p.whole()) })
	}
	for _, e := range m.allEvents() {
		if e.house != nil {
			o.record(houseBlock, func(c *cluster.Codec) { writeHouse(c, e) })
		}
	}
}

// writeHouse writes an event, and the places of its tickets and then of its holds, in their order.
func writeHouse(c *cluster.Codec, e *event) {
	c.Event(&e.key)
	for _, place := range e.house.tickets.All() {
		c.Uint(new(uint64(place.Value())))
	}
	for _, places := range e.house.holds.All() {
		for _, place := range places {
			c.Uint(new(uint64(place)))
		}
	}
}

func putAll[T any](o *snapshotWriter, kind blockKind, list []T, fields func(*cluster.Codec, *T)) {
	for i := range list {
		o.record(kind, func(c *cluster.Codec) { fields(c, &list[i]) })
	}
}
