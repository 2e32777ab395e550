package fsm

import (
	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"

	"github.com/zeebo/xxh3"
)

// The records of snapshots, each with its fields in order; docs/internals/formats.md draws them. The digest
// hashes some of them in the same form.

func headFields(c *cluster.Codec, m *state, cities *string) {
	cluster.Text(c, cities, dems.MaxCitiesBytes)
	types := m.catalogue.types
	c.Uints(&m.index, &m.clock, &m.lastBooking, &types[0].version, &types[1].version, &types[2].version,
		&m.registry.version, &m.cluster.time)
}

func cityFields(c *cluster.Codec, s *cityState) {
	c.Uints(&s.shelves[0].membership, &s.shelves[1].membership, &s.shelves[2].membership, &s.records)
	c.Fixed(s.chain[:])
}

// eventFields has the details of an own ID, too: its bookings and its order depend on its date.
func eventFields(c *cluster.Codec, e *event, bookings *uint64) {
	c.Event(&e.key)
	attributeFields(c, &e.attributes)
	if e.key.ID.IsOwn() {
		revisionFields(c, &e.attributes)
		c.Uint(&e.captioned)
	}
	c.Uints(&e.version, bookings)
}

// bookingFields has the difference of the booking's number to the one before.
func bookingFields(c *cluster.Codec, step *uint64, user *dems.UserID) {
	c.Uint(step)
	c.User(user)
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

// batchFields has the digest of the results only if they were dropped.
func batchFields(c *cluster.Codec, session *uint64, b *batch) {
	c.Uints(session, &b.number, &b.index)
	if c.Bytes(&b.results, maxBlockBytes); len(b.results) == 0 {
		c.Fixed(b.digest[:])
	}
}

func registrationFields(c *cluster.Codec, r *registration) {
	cluster.RegistrationFields(c, &r.Registration)
	c.Uint(&r.index)
}

func memberFields(c *cluster.Codec, member *cluster.Member) {
	votes := member.Suffrage == cluster.Voter
	c.Node(&member.ID)
	c.Uint(&member.Incarnation)
	if c.Flag(&votes); c.Reading() {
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

func level2HeadFields(c *cluster.Codec, m *state) {
	boxOfficeFields(c, &m.boxOffice)
	cluster.HistoryHeadFields(c, &m.history)
	c.Bytes(&m.history.Tail, cluster.MaxSegmentBytes)
}

func eventRevisionFields(c *cluster.Codec, e *event) {
	c.Event(&e.key)
	revisionFields(c, &e.attributes)
	c.Uint(&e.captioned)
}

func holdFields(c *cluster.Codec, key *dems.EventKey, h *hold, user *dems.UserID) {
	c.Event(key)
	c.Uints(&h.number, &h.expires)
	c.User(user)
	c.Flag(&h.offer)
}

func waitFields(c *cluster.Codec, key *dems.EventKey, number *uint64, user *dems.UserID) {
	c.Event(key)
	c.Uint(number)
	c.User(user)
}

func shelfFields(c *cluster.Codec, city *dems.City, s *shelf) {
	c.Fixed(city[:])
	c.Type(&s.eventType.kind, &s.eventType.name)
	c.Uint(&s.membership)
}

// partyFields follow each booking, hold and wait from level 3 on.
func partyFields(c *cluster.Codec, p *dems.Party) {
	cluster.Integer(c, &p.Seats, dems.MaxSeats)
	cluster.Text(c, &p.Category, dems.MaxOwnNameBytes)
	cluster.Text(c, &p.OrderID, dems.MaxOwnNameBytes)
}

func checkInFields(c *cluster.Codec, key *dems.EventKey, number *uint64, scan *checkIn) {
	c.Event(key)
	c.Uint(number)
	uint48Fields(c, &scan.time)
	c.User(&scan.by)
}

func uint48Fields(c *cluster.Codec, value *packed.Uint48) {
	number := value.Value()
	c.Uint(&number)
	c.Check(number <= packed.Max48, "too large")
	if c.Reading() {
		*value = packed.NewUint48(number)
	}
}

// orderRevisionFields follow each order from level 4 on.
func orderRevisionFields(c *cluster.Codec, o *order) {
	uint48Fields(c, &o.revision)
	uint48Fields(c, &o.offered)
}

// orderRecord is an order with names in place of numbers. Its items have no seats.
type orderRecord struct {
	customer       dems.UserID
	id             string
	began, expires packed.Uint48
	items          []dems.Item
}

func orderFields(c *cluster.Codec, o *orderRecord) {
	c.User(&o.customer)
	cluster.Text(c, &o.id, dems.MaxOwnNameBytes)
	uint48Fields(c, &o.began)
	uint48Fields(c, &o.expires)
	cluster.List(c, &o.items, dems.MaxOrderItems, 9, func(c *cluster.Codec, i *dems.Item) {
		c.Event(&i.Event)
		cluster.Text(c, &i.Category, dems.MaxOwnNameBytes)
	})
}

func memberHash(member *cluster.Member) hash { return hashFields(memberSeed, member, memberFields) }
func (s *status) hash() hash                 { return hashFields(statusSeed, s, statusFields) }
func (v *verdict) hash() hash                { return hashFields(verdictSeed, v, verdictFields) }

func incidentHash(incident *cluster.Incident) hash {
	return hashFields(incidentSeed, incident, cluster.RecordedIncidentFields)
}

func hashFields[T any](seed uint64, record *T, fields func(*cluster.Codec, *T)) hash {
	return xxh3.Hash128Seed(cluster.Append(nil, record, fields), seed)
}
