package fsm

import (
	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// This file has the codec of each snapshot record, in the order of the blocks; docs/internals/formats.md draws them.
// One function names the fields of a record, both for writing and for reading, and decides which of them a level has.
// Snapshot.WriteTo, Restore and ReadOutline all call it, and none of them encodes or decodes a field itself. Records
// that also travel between servers have their codecs in package cluster.
//
// In memory, seats and orders refer to events, customers and categories by numbers that differ between nodes. The record
// types below have names instead. A record type embeds the type that the state keeps, so a new field of that type needs
// only a line in the codec and one in its hash.

func headFields(c *cluster.Codec, m *state, cities *string) {
	cluster.Text(c, cities, dems.MaxCitiesBytes)
	types := m.catalogue.types // the first three are the built-in types
	c.Uints(&m.index, &m.clock, &m.lastBooking, &types[0].version, &types[1].version, &types[2].version,
		&m.registry.version, &m.cluster.time)
}

func cityFields(c *cluster.Codec, s *cityState) {
	c.Uints(&s.eventIndexes[0].membership, &s.eventIndexes[1].membership, &s.eventIndexes[2].membership, &s.records)
	c.Fixed(s.chain[:])
}

// eventFields encodes an event with the number of booking records that follow it. An event with a custom ID has its
// details here and not in a revision record, because its bookings and its position depend on its date.
func eventFields(c *cluster.Codec, e *event, bookings *uint64, level cluster.Level) {
	c.Event(&e.key)
	attributeFields(c, &e.attributes)
	if e.key.ID.IsOwn() {
		revisionFields(c, &e.attributes)
		c.Uint(&e.scheduleVersion)
	}
	c.Uint(&e.version)
	if feature.Has(level, feature.OrderedScans) {
		const recordedTag cluster.Tag = 2
		list := c.Tagged()
		taggedTimeField(c, &list, &e.dayEnded)
		if list.Field(recordedTag, e.isRecorded) && c.Reading() {
			e.isRecorded = true
		}
		list.End()
	}
	c.Uint(bookings)
}

// taggedTimeField encodes the first field in the tagged list of an event or a check-in: a time that orders late scans.
func taggedTimeField(c *cluster.Codec, list *cluster.TaggedList, at *packed.Uint48) {
	const timeTag cluster.Tag = 1
	if list.Field(timeTag, at.Value() != 0) {
		uint48Fields(c, at)
		c.Check(at.Value() != 0, "an empty time")
	}
}

// bookingRecord is one ticket of the event before it.
type bookingRecord struct {
	step  uint64 // its number minus that of the event's previous ticket
	user  dems.UserID
	party dems.Party
}

func bookingFields(c *cluster.Codec, r *bookingRecord, level cluster.Level) {
	c.Uint(&r.step)
	c.User(&r.user)
	partyFields(c, &r.party, level)
}

// partyFields encodes the party of a booking, a hold or a wait.
func partyFields(c *cluster.Codec, p *dems.Party, level cluster.Level) {
	if !feature.Has(level, feature.Orders) {
		// Nothing is stored, because every party is one seat without a category or an order.
		p.Seats = 1
		return
	}

	cluster.Integer(c, &p.Seats, dems.MaxSeats)
	cluster.Text(c, &p.Category, dems.MaxOwnNameBytes)
	cluster.Text(c, &p.OrderID, dems.MaxOwnNameBytes)
}

func customerFields(c *cluster.Codec, user *dems.UserID, version *uint64) {
	c.User(user)
	c.Uint(version)
}

func sessionFields(c *cluster.Codec, s *session) {
	c.Uint(&s.id)
	cluster.Text(c, &s.frontEnd, cluster.MaxNameBytes)
	c.Uints(&s.used, &s.highest)
}

// batchFields encodes a stored batch. It includes the digest of the results only if they were dropped, because the
// reader can compute it otherwise.
func batchFields(c *cluster.Codec, session *uint64, b *batch) {
	c.Uints(session, &b.number, &b.index)
	c.Bytes(&b.results, maxBlockBytes)
	if len(b.results) == 0 {
		c.Fixed(b.digest[:])
	}
}

// storedKeyRecord is an idempotency key with its owner, who is nobody in a keyBlock.
type storedKeyRecord struct {
	owner dems.UserID
	keyRecord
}

// storedKeyFields encodes a record of one of the three kinds of block that have keys. A key has the same bytes in a
// snapshot as in memory (see appendKeyRecord), so writing copies them, and reading only has to find their parts. Reading
// does not set the fingerprint.
func storedKeyFields(c *cluster.Codec, r *storedKeyRecord, kind blockKind) {
	if kind != keyBlock {
		c.User(&r.owner)
	}
	if !c.Reading() {
		c.Fixed(r.whole)
		return
	}

	data := c.Data()
	var fingerprint [8]byte
	c.Fixed(r.name[:])
	c.Fixed(fingerprint[:])
	c.Uint(&r.time)
	cluster.Text(c, &r.result, maxBlockBytes) // with c.Bytes, the compiler would allocate every record
	r.whole = data[:len(data)-len(c.Data())]
}

func registrationFields(c *cluster.Codec, r *registration) {
	cluster.RegistrationFields(c, &r.Registration)
	c.Uint(&r.index)
}

func memberFields(c *cluster.Codec, member *cluster.Member) {
	votes := member.Suffrage == cluster.Voter
	c.Node(&member.ID)
	c.Uint(&member.Incarnation)
	c.Flag(&votes)
	if c.Reading() {
		member.Suffrage = cluster.Nonvoter
		if votes {
			member.Suffrage = cluster.Voter
		}
	}
}

func statusFields(c *cluster.Codec, s *status) {
	c.Node(&s.Node)
	c.Uint(&s.Incarnation)
	cluster.Byte(c, &s.Condition)
	c.Uint(&s.Since)
	c.Flag(&s.ByHand)
	for i := range s.removals {
		c.Uint(&s.removals[i])
	}
}

func verdictFields(c *cluster.Codec, v *verdict) {
	c.Node(&v.node)
	c.Uint(&v.incarnation)
	c.Node(&v.by)
	c.Uints(&v.byIncarnation, &v.time)
}

func revocationFields(c *cluster.Codec, r *revocation) {
	cluster.RevocationFields(c, &r.Revocation)
	c.Uint(&r.index)
}

// extendedHeadFields encodes what level 2 adds to the head: counters, the confirmed time, and the open segment of the
// history.
func extendedHeadFields(c *cluster.Codec, s *state) {
	extendedHeadNumberFields(c, s)
	c.Bytes(&s.history.Tail, cluster.MaxSegmentBytes)
}

// extendedHeadNumberFields is the extended head without the facts of the open segment, as the digest hashes it.
func extendedHeadNumberFields(c *cluster.Codec, s *state) {
	c.Uints(&s.lastRevision, &s.lastHoldOrWait, &s.now.atLeast, &s.now.atMost, &s.now.version)
	cluster.HistoryHeadFields(c, &s.history)
}

func eventRevisionFields(c *cluster.Codec, e *event) {
	c.Event(&e.key)
	revisionFields(c, &e.attributes)
	c.Uint(&e.scheduleVersion)
}

// holdRecord is a hold. Its user and its party stand for the hold's seat and seats, which are not encoded.
type holdRecord struct {
	hold
	event dems.EventKey
	user  dems.UserID
	party dems.Party
}

func holdFields(c *cluster.Codec, r *holdRecord, level cluster.Level) {
	c.Event(&r.event)
	c.Uints(&r.number, &r.expires)
	c.User(&r.user)
	c.Flag(&r.offer)
	partyFields(c, &r.party, level)
}

// waitRecord is a wait. Its user and its party stand for the wait's customer, category and seats, which are not encoded.
type waitRecord struct {
	wait
	event  dems.EventKey
	number uint64
	user   dems.UserID
	party  dems.Party
}

func waitFields(c *cluster.Codec, r *waitRecord, level cluster.Level) {
	c.Event(&r.event)
	c.Uint(&r.number)
	c.User(&r.user)
	partyFields(c, &r.party, level)
	if feature.Has(level, feature.Seating) {
		c.Flag(&r.apart)
	}
}

// catalogueRecord is the catalogue with its versions.
type catalogueRecord struct {
	dems.Catalogue
	version      uint64
	typeVersions []uint64 // one for each of Types; those of the built-in types are encoded in the head instead
	offsets      []cluster.ZoneOffsets
}

func catalogueFields(c *cluster.Codec, r *catalogueRecord) {
	c.Uint(&r.version)
	cluster.CatalogueFields(c, &r.Catalogue)
	if c.Reading() {
		r.typeVersions = make([]uint64, len(r.Types))
	}
	for i, named := range r.Types {
		if typeOf(dems.KeyOf(named.Name, dems.EventID{})).isOwn() {
			c.Uint(&r.typeVersions[i])
		}
	}
	if r.Settings.CloseAtEnd != nil { // from level 8 on
		cluster.OffsetsFields(c, &r.offsets)
	}
}

func eventIndexFields(c *cluster.Codec, city *dems.City, x *eventIndex) {
	c.Fixed(city[:])
	c.Type(&x.eventType.kind, &x.eventType.name)
	c.Uint(&x.membership)
}

// forgottenRecord is an element of customerTable.forgottenAt that is not zero.
type forgottenRecord struct{ group, index uint64 }

func forgottenFields(c *cluster.Codec, r *forgottenRecord) { c.Uints(&r.group, &r.index) }

func codeKeysFields(c *cluster.Codec, k *codeKeys) {
	c.Uint(&k.version)
	// A key takes at least 17 bytes, which lets the reader reject an impossible count.
	cluster.List(c, &k.keys, 1<<31-1, 17, func(c *cluster.Codec, key *codeKey) {
		c.Uint(&key.first)
		c.Fixed(key.secret[:])
		if c.Reading() {
			*key = newCodeKey(key.first, key.secret)
		}
	})
}

// checkInRecord is the check-in of a ticket.
type checkInRecord struct {
	checkIn
	event  dems.EventKey
	ticket uint64
}

func checkInFields(c *cluster.Codec, r *checkInRecord, level cluster.Level) {
	c.Event(&r.event)
	c.Uint(&r.ticket)
	if feature.Has(level, feature.OrderedScans) {
		list := c.Tagged()
		taggedTimeField(c, &list, &r.passed)
		list.End()
	}
	uint48Fields(c, &r.time)
	c.User(&r.by)
	if feature.Has(level, feature.Tickets) {
		c.Flag(&r.outside)
	}
}

// orderRecord is an order. Its user and its named items stand for the order's customer and items, which are not encoded.
// The items have no seats: those are in the bookings and holds whose parties name the order.
type orderRecord struct {
	order
	user       dems.UserID
	namedItems []dems.Item
}

func orderFields(c *cluster.Codec, r *orderRecord, level cluster.Level) {
	c.User(&r.user)
	cluster.Text(c, &r.id, dems.MaxOwnNameBytes)
	uint48Fields(c, &r.began)
	uint48Fields(c, &r.expires)
	// An item takes at least 9 bytes.
	cluster.List(c, &r.namedItems, dems.MaxOrderItems, 9, func(c *cluster.Codec, i *dems.Item) {
		c.Event(&i.Event)
		cluster.Text(c, &i.Category, dems.MaxOwnNameBytes)
	})
	if feature.Has(level, feature.Tickets) {
		uint48Fields(c, &r.revision)
		uint48Fields(c, &r.offered)
	}
}

func lastOrderRevisionFields(c *cluster.Codec, s *state) { c.Uint(&s.lastOrderRevision) }

func saltFields(c *cluster.Codec, s *salt) { c.Uints(&s.first, &s.mark) }

// takenPlacesHeadFields begins the taken places of an event. One takenPlaceFields follows for each of its tickets in a
// numbered category, by number, and then one for each seat of such a hold. No count is stored, because the bookings and
// holds have been read by then; see readTakenPlaces.
func takenPlacesHeadFields(c *cluster.Codec, event *dems.EventKey) { c.Event(event) }

// takenPlaceFields encodes a place that is at most highest.
func takenPlaceFields(c *cluster.Codec, place *seating.Place, highest int) {
	cluster.Integer(c, place, highest)
}

func failureFields(c *cluster.Codec, f *failure, level cluster.Level) {
	cluster.RefusalFields(c, &f.Refusal)
	c.Uints(&f.user, &f.op, &f.fingerprint, &f.time)
	if feature.Has(level, feature.ContainedBugs) {
		cluster.List(c, &f.events, maxEventTags, 1, (*cluster.Codec).Uint)
	}
}

// typesRecord is an entry of seatTypes in a snapshot.
type typesRecord struct {
	event dems.EventKey
	key   uint64
	types dems.TicketTypes
}

func typesFields(c *cluster.Codec, r *typesRecord) {
	c.Event(&r.event)
	c.Uint(&r.key)
	cluster.TicketTypesFields(c, &r.types)
}

func uint48Fields(c *cluster.Codec, value *packed.Uint48) {
	number := value.Value()
	c.Uint(&number)
	c.Check(number <= packed.Max48, "too large")
	if c.Reading() {
		*value = packed.NewUint48(number)
	}
}
