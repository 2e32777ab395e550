package fsm

import (
	"encoding/binary"
	"math/bits"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// The digest of the state is the hash of a few numbers (the head) and of a sum: that of the hashes
// of all records, modulo 2^128. When a record changes, its old hash is subtracted and its new one
// added, so the cost does not depend on the size of the state. The hash detects failures, not an
// attacker who constructs collisions: all nodes get the same commands.

// hash is the hash of one record.
type hash = xxh3.Uint128

// sum is a sum of hashes modulo 2^128.
type sum struct{ high, low uint64 }

func (s *sum) add(h hash) {
	var carry uint64
	s.low, carry = bits.Add64(s.low, h.Lo, 0)
	s.high, _ = bits.Add64(s.high, h.Hi, carry)
}

func (s *sum) remove(h hash) {
	var borrow uint64
	s.low, borrow = bits.Sub64(s.low, h.Lo, 0)
	s.high, _ = bits.Sub64(s.high, h.Hi, borrow)
}

func (s *sum) addSum(other sum) { s.add(hash{Hi: other.high, Lo: other.low}) }

func (s *sum) removeSum(other sum) { s.remove(hash{Hi: other.high, Lo: other.low}) }

func sumOf[T any](list []T, hashOne func(*T) hash) (total sum) {
	for i := range list {
		total.add(hashOne(&list[i]))
	}
	return total
}

// Each kind of record has its own seed, so equal bytes of two kinds have different hashes. Seeds
// are part of the digest: never change them.
const (
	eventSeed uint64 = iota + 1
	bookingSeed
	indexSeed
	customerSeed
	cityHeadSeed
	keySeed
	sessionSeed
	batchSeed
	nodeSeed
	frontEndSeed
	headSeed
	chainSeed
	memberSeed
	statusSeed
	verdictSeed
	incidentSeed
	revocationSeed
	topologySeed
	extendedHeadSeed
	detailsSeed
	holdSeed
	holdIndexSeed
	waitSeed
	waitIndexSeed
	segmentSeed
	tailSeed
	catalogueSeed
	typeSeed
	eventIndexSeed
	forgottenSeed
	partySeed
	orderSeed
	checkInSeed
	codeKeysSeed
	lastOrderRevisionSeed
	saltSeed
	refusedKeySeed
	apartSeed
	planSeed
	ticketPlaceSeed
	holdPlaceSeed
	failureSeed
	ticketTypesSeed
	contactSeed
	contactVersionsSeed
	outboxSummarySeed
	outboxRecordSeed
	proofCutoffSeed
	unsentOfferSeed
	guestSecretSeed
	guestMarkSeed
)

// seedFor combines kind, which is one of the seeds above, with number, such as the tag of a record's owner. The hash of
// the record's bytes then depends on number, too. The highest byte of number is lost.
func seedFor(kind, number uint64) uint64 { return number<<8 | kind }

// hashOf hashes numbers with seed. It allocates only if there are more than ten.
func hashOf(seed uint64, numbers ...uint64) hash {
	var buffer [80]byte
	record := buffer[:0]
	for _, number := range numbers {
		record = binary.LittleEndian.AppendUint64(record, number)
	}
	return xxh3.Hash128Seed(record, seed)
}

func (c *customer) hash() hash { return c.hashWith(c.bookings.Len()) }

func (c *customer) hashWith(bookings int) hash {
	return hashOf(customerSeed, c.tag, uint64(bookings), c.version)
}

// seatHash hashes the booking or the wait with number. Each is hashed twice with different seeds, once as the event
// stores it and once as the customer does. So damage on either side changes the digest.
func seatHash(seed uint64, e *event, number uint64, c *customer) hash {
	return hashOf(seed, e.tag, number, c.tag)
}

// forgottenHash returns the hash of forgottenAt[group], or zero if no customer of group was forgotten.
func (t *customerTable) forgottenHash(group uint64) hash {
	if t.forgottenAt[group] == 0 {
		return hash{}
	}
	return hashOf(forgottenSeed, group, t.forgottenAt[group])
}

// headHash hashes the city's head: the membership versions of its event indexes, and the length and chain
// digest of its level-1 log.
func (c *cityState) headHash() hash {
	city, fixed := dems.UserID{City: c.city}.Order(), c.eventIndexes[:len(dems.EventTypes)]

	var total sum
	total.add(hashOf(cityHeadSeed, city, fixed[0].membership, fixed[1].membership, fixed[2].membership,
		c.records, binary.LittleEndian.Uint64(c.chain[:8]), binary.LittleEndian.Uint64(c.chain[8:])))
	for _, own := range c.eventIndexes[len(fixed):] {
		total.add(hashOf(eventIndexSeed, city, xxh3.HashString(own.eventType.name), own.membership))
	}
	return hash{Hi: total.high, Lo: total.low}
}

// seal updates the city's sum after its head has changed.
func (c *cityState) seal() {
	c.sum.remove(c.head)
	c.head = c.headHash()
	c.sum.add(c.head)
	c.changed = false
}

// Digest returns the digest of the state. It takes about as long as one hash for each city.
func (s *state) Digest() cluster.Digest {
	total := s.common
	for i := range s.states {
		total.addSum(s.states[i].sum)
	}
	return s.headDigest(total)
}

func (s *state) headDigest(total sum) cluster.Digest {
	if feature.Has(s.Level(), feature.BoxOffice) {
		total.add(s.extendedHeadHash())
	}
	if feature.Has(s.Level(), feature.Tickets) {
		total.add(hashOf(lastOrderRevisionSeed, s.lastOrderRevision))
	}

	types := s.catalogue.types
	return cluster.Digest(hashOf(headSeed, s.index, s.clock, s.lastBooking, types[0].version, types[1].version,
		types[2].version, s.registry.version, s.cluster.time, total.high, total.low).Bytes())
}

// extendedHeadHash returns the hash of what level 2 adds to the head (see extendedHeadFields). That changes with nearly
// every entry, so it is computed for each digest and not kept in a sum. Of the history's open segment, only the
// incomplete last piece is hashed here; see tailPieceBytes.
func (s *state) extendedHeadHash() hash {
	tail := s.history.Tail
	c := cluster.NewWriter(make([]byte, 0, 256))
	extendedHeadNumberFields(c, s)

	rest := xxh3.HashSeed(tail[len(tail)-len(tail)%tailPieceBytes:], tailSeed)
	c.Uint(&rest)
	return xxh3.Hash128Seed(c.Data(), extendedHeadSeed)
}

// Recompute computes the digest from the records alone, which takes about 0.1 µs a booking. If it
// differs from Digest, memory has changed without a command.
func (s *state) Recompute() cluster.Digest { return s.recompute(nil) }

// RecomputePaced is like Recompute, but calls pause after every few thousand records.
func (s *Snapshot) RecomputePaced(pause func()) cluster.Digest {
	return s.recompute(&pace{pause: pause})
}

// pace makes a long computation call pause after every pacedRecords records. A nil pace never pauses.
type pace struct {
	pause   func()
	records int // since the last pause
}

const pacedRecords = 4096

// count counts one record.
func (p *pace) count() {
	if p == nil {
		return
	}

	p.records++
	if p.records >= pacedRecords {
		p.records = 0
		p.pause()
	}
}

func (s *state) recompute(p *pace) cluster.Digest {
	sums, total := s.sums(p)
	for i := range sums {
		total.addSum(sums[i])
	}
	return s.headDigest(total)
}

// sums computes the sums of the cities, in their order, and of the records that belong to no city.
func (s *state) sums(p *pace) (cities []sum, common sum) {
	cities = make([]sum, len(s.states))
	for i := range s.states {
		cities[i].add(s.states[i].headHash())
	}

	sumFor := func(city dems.City) *sum {
		if at := s.cities.Index(city); at >= 0 {
			return &cities[at]
		}
		return &common // only damage makes a record of an unknown city
	}
	for _, e := range s.events.All() {
		sumFor(e.key.ID.City).addSum(s.eventSum(e, p))
		p.count()
	}
	for _, c := range s.customers.All() {
		sumFor(c.id.City).addSum(s.customerSum(c, p))
		p.count()
	}
	for group := range s.customers.forgottenAt {
		common.add(s.customers.forgottenHash(uint64(group)))
	}
	for _, o := range s.orders.All() {
		common.add(s.orderHash(o))
		p.count()
	}

	common.addSum(sumOf(s.failures, (*failure).hash))
	common.add(s.codes.hash())
	common.addSum(sumOf(s.codes.salts, (*salt).hash))
	for _, stored := range s.plans {
		common.add(stored.hash())
		p.count()
	}
	common.addSum(s.catalogue.recompute())
	common.addSum(s.contacts.recompute(p))
	common.addSum(s.cutoffs.recompute(p))
	common.addSum(s.outbox.recompute(p))
	common.addSum(s.guestRecords.recompute(p))
	common.addSum(s.registry.recompute())
	common.addSum(s.sessions.recompute())
	common.addSum(s.keys.recompute(p))
	common.addSum(s.cluster.recompute())
	common.addSum(s.revocations.recompute())
	common.addSum(s.topologySum())
	common.addSum(s.historySum())
	return cities, common
}

// eventSum is the sum of an event's records. It computes the tag again, so a damaged key shows.
func (s *state) eventSum(stored *event, p *pace) (total sum) {
	e := *stored
	e.tag = eventTag(e.key)
	total.add(e.hash())
	total.add(e.detailsHash())
	total.addSum(e.placesSum(p))
	total.addSum(e.typesSum(p))

	for number, booking := range e.bookings.All() {
		total.add(s.bookingHash(&e, number, booking, s.customers.at(s.customerOf(booking))))
		p.count()
	}
	for number, scan := range e.checkIns.All() {
		total.add(scan.hash(&e, number))
		p.count()
	}
	for _, h := range e.holds.All() {
		total.add(s.holdHash(holdSeed, &e, h, s.customers.at(s.customerOf(h.seat))))
		p.count()
	}
	for number, w := range e.waits.All() {
		total.add(s.waitHash(&e, number, w, s.customers.at(w.customer.Value())))
		p.count()
	}
	return total
}

// customerSum is eventSum for a customer.
func (s *state) customerSum(stored *customer, p *pace) (total sum) {
	c := *stored
	c.tag = userTag(c.id)
	total.add(c.hash())

	for seatKey, number := range c.bookings.All() {
		total.add(seatHash(indexSeed, s.eventOf(seatKey), number.Value(), &c))
		p.count()
	}
	for seatKey, h := range c.holds().All() {
		total.add(s.holdHash(holdIndexSeed, s.eventOf(seatKey), h, &c))
		p.count()
	}
	for seatKey, number := range c.waits().All() {
		total.add(seatHash(waitIndexSeed, s.eventOf(seatKey), number.Value(), &c))
		p.count()
	}
	return total
}

// hashFields hashes the bytes that record has in a snapshot.
func hashFields[T any](seed uint64, record *T, fields func(*cluster.Codec, *T)) hash {
	return xxh3.Hash128Seed(cluster.Append(nil, record, fields), seed)
}
