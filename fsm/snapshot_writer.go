package fsm

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"dems"
	"dems/cluster"
	"dems/internal/seating"

	"github.com/zeebo/xxh3"
)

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
		o.block.Fixed([]byte{byte(kind), 0, 0, 0, 0}) // closeBlock fills in the length
	}
	put(&o.block)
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

func putAll[T any](o *snapshotWriter, kind blockKind, list []T, fields func(*cluster.Codec, *T)) {
	for i := range list {
		o.record(kind, func(c *cluster.Codec) { fields(c, &list[i]) })
	}
}

func (o *snapshotWriter) writeHead(m *state) {
	text := m.cities.String()
	o.record(headBlock, func(c *cluster.Codec) { headFields(c, m, &text) })
	putAll(o, cityBlock, m.states, cityFields)
}

func (o *snapshotWriter) writeEvents(m *state) {
	level := m.Level()
	for _, e := range m.allEvents() {
		if o.err != nil {
			return
		}

		bookings := uint64(e.booked())
		o.record(eventBlock, func(c *cluster.Codec) { eventFields(c, e, &bookings, m.Level()) })

		previous := uint64(0)
		for number, booking := range e.bookings.All() {
			r := bookingRecord{step: number - previous, user: m.userOf(booking), party: m.party(e, booking, 1)}
			o.record(eventBlock, func(c *cluster.Codec) { bookingFields(c, &r, level) })
			previous = number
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

func (o *snapshotWriter) writeSessions(m *state) {
	putAll(o, sessionBlock, m.sessions.open, sessionFields)
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		// number wraps around to 0 if s.highest is the largest uint64.
		for number := s.oldest(); number <= s.highest && number != 0; number++ {
			if b := s.batch(number); b != nil {
				o.record(batchBlock, func(c *cluster.Codec) { batchFields(c, &s.id, b) })
			}
		}
	}
}

func (o *snapshotWriter) writeKeys(kind blockKind, owner dems.UserID, list *keyList) {
	list.each(func(key keyRecord) bool {
		o.record(kind, func(c *cluster.Codec) { storedKeyFields(c, &storedKeyRecord{owner, key}, kind) })
		return o.err == nil
	})
}

func (o *snapshotWriter) writeRefusedKeys(queues []*keyQueue) {
	for _, q := range queues {
		if q.refused != nil {
			o.writeKeys(refusedKeyBlock, q.owner, q.refused)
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

func (o *snapshotWriter) writeTopologyAndHistory(m *state) {
	o.record(topologyBlock, func(c *cluster.Codec) { cluster.TopologyFields(c, &m.topology) })
	o.record(extendedHeadBlock, func(c *cluster.Codec) { extendedHeadFields(c, m) })
	putAll(o, segmentBlock, m.history.Sealed, cluster.SegmentFields)
}

func (o *snapshotWriter) writeRevisions(m *state) {
	for _, e := range m.allEvents() {
		if !e.key.ID.IsOwn() { // the others have their details in eventFields
			o.record(revisionBlock, func(c *cluster.Codec) { eventRevisionFields(c, e) })
		}
	}
}

func (o *snapshotWriter) writeHolds(m *state) {
	for _, e := range m.allEvents() {
		for _, h := range e.holds.All() {
			r := holdRecord{hold: h, event: e.key, user: m.userOf(h.seat), party: m.party(e, h.seat, uint32(h.seats))}
			o.record(holdBlock, func(c *cluster.Codec) { holdFields(c, &r, m.Level()) })
		}
	}
}

func (o *snapshotWriter) writeWaits(m *state) {
	for _, e := range m.allEvents() {
		for number, w := range e.waits.All() {
			r := waitRecord{
				wait: w, event: e.key, number: number, user: m.userOf(w.seat()), party: m.party(e, w.seat(), uint32(w.seats)),
			}
			o.record(waitBlock, func(c *cluster.Codec) { waitFields(c, &r, m.Level()) })
		}
	}
}

func (o *snapshotWriter) writeCatalogue(m *state) {
	r := catalogueRecord{Catalogue: m.catalogue.view(), version: m.catalogue.version, offsets: m.catalogue.offsets}
	for _, t := range m.catalogue.types {
		r.typeVersions = append(r.typeVersions, t.version)
	}
	o.record(catalogueBlock, func(c *cluster.Codec) { catalogueFields(c, &r) })

	for i := range m.states {
		for _, own := range m.states[i].eventIndexes[len(dems.EventTypes):] { // the built-in types are in cityFields
			o.record(eventIndexBlock, func(c *cluster.Codec) { eventIndexFields(c, &m.states[i].city, own) })
		}
	}
}

func (o *snapshotWriter) writeForgotten(m *state) {
	for group, index := range m.customers.forgottenAt {
		if index != 0 {
			o.record(forgottenBlock, func(c *cluster.Codec) { forgottenFields(c, &forgottenRecord{uint64(group), index}) })
		}
	}
}

func (o *snapshotWriter) writeCheckIns(m *state) {
	for _, e := range m.allEvents() {
		for number, scan := range e.checkIns.All() {
			r := checkInRecord{checkIn: scan, event: e.key, ticket: number}
			o.record(checkInBlock, func(c *cluster.Codec) { checkInFields(c, &r, m.Level()) })
		}
	}
}

func (o *snapshotWriter) writeOrders(m *state) {
	var items []dems.Item
	for _, next := range m.ordersInOrder() {
		items = items[:0]
		for _, i := range next.items {
			e := m.events.at(i.event)
			items = append(items, dems.Item{Event: e.key, Category: e.quota(i.category).name})
		}

		r := orderRecord{order: *next, user: m.customers.at(next.customer).id, namedItems: items}
		o.record(orderBlock, func(c *cluster.Codec) { orderFields(c, &r, m.Level()) })
	}
}

func (o *snapshotWriter) writePlans(m *state) {
	for _, p := range m.plans {
		o.record(planBlock, func(c *cluster.Codec) { cluster.PlanFields(c, p.whole()) })
	}
}

func (o *snapshotWriter) writeTakenPlaces(m *state) {
	for _, e := range m.allEvents() {
		if e.seating == nil {
			continue
		}

		// The places of one event are one record, so that they are never split between blocks.
		o.record(takenPlacesBlock, func(c *cluster.Codec) {
			takenPlacesHeadFields(c, &e.key)
			for _, place := range e.seating.tickets.All() {
				takenPlaceFields(c, new(seating.Place(place.Value())), dems.MaxPlaces)
			}
			for _, places := range e.seating.holds.All() {
				for _, place := range places {
					takenPlaceFields(c, &place, dems.MaxPlaces)
				}
			}
		})
	}
}

func (o *snapshotWriter) writeTypes(m *state) {
	for _, e := range m.allEvents() {
		for key, types := range e.typeRecords {
			o.record(typesBlock, func(c *cluster.Codec) { typesFields(c, &typesRecord{e.key, key, types}) })
		}
	}
}
