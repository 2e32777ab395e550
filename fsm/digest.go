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
	level2HeadSeed
	detailsSeed
	holdSeed
	holdIndexSeed
	waitSeed
	waitIndexSeed
	segmentSeed
	tailSeed
)

// seedFor returns the seed for a record of bytes that belongs to something with a number below 2^56.
func seedFor(kind, number uint64) uint64 { return number<<8 | kind }

// hashOf hashes at most ten numbers without allocating.
func hashOf(seed uint64, numbers ...uint64) hash {
	var buffer [80]byte
	record := buffer[:0]
	for _, number := range numbers {
		record = binary.LittleEndian.AppendUint64(record, number)
	}
	return xxh3.Hash128Seed(record, seed)
}

func (c *customer) hash(user dems.UserID) hash {
	return hashOf(customerSeed, user.Order(), uint64(c.bookings.Len()), c.version)
}

func bookingHash(eventOrder, number uint64, user dems.UserID) hash {
	return hashOf(bookingSeed, eventOrder, number, user.Order())
}

// indexHash hashes a booking as the customer has it, so damage on either side changes the digest.
func indexHash(eventOrder, number uint64, user dems.UserID) hash {
	return hashOf(indexSeed, eventOrder, number, user.Order())
}

func (c *cityState) headHash() hash {
	return hashOf(cityHeadSeed, dems.UserID{City: c.city}.Order(), c.membership[1], c.membership[2], c.membership[3],
		c.records, binary.LittleEndian.Uint64(c.chain[:8]), binary.LittleEndian.Uint64(c.chain[8:]))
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
		total.add(s.level2Head())
	}
	return cluster.Digest(hashOf(headSeed, s.index, s.clock, s.lastBooking, s.typeVersions[1], s.typeVersions[2],
		s.typeVersions[3], s.registry.version, s.cluster.time, total.high, total.low).Bytes())
}

// Recompute computes the digest from the records alone, which takes about 0.1 µs a booking. If it
// differs from Digest, memory has changed without a command.
func (s *state) Recompute() cluster.Digest {
	sums, total := s.sums()
	for i := range sums {
		total.addSum(sums[i])
	}
	return s.headDigest(total)
}

// sums computes the sums of the cities, in their order, and of the records that belong to no city.
func (s *state) sums() (cities []sum, common sum) {
	cities = make([]sum, len(s.states))
	for i := range s.states {
		cities[i] = s.states[i].recompute()
	}
	s.customers.Scan(func(userOrder uint64, c *customer) bool {
		user := dems.UserIDFromOrder(userOrder)
		home := &common // only damage makes a customer of an unknown city
		if at := s.cities.Index(user.City); at >= 0 {
			home = &cities[at]
		}
		home.addSum(c.recompute(user))
		return true
	})
	common.addSum(s.registry.recompute())
	common.addSum(s.sessions.recompute())
	common.addSum(s.keys.recompute())
	common.addSum(s.cluster.recompute())
	common.addSum(s.revocations.recompute())
	common.addSum(s.topologySum())
	common.addSum(s.historySum())
	return cities, common
}

func (c *cityState) recompute() sum {
	var total sum
	total.add(c.headHash())
	for eventType := range c.events {
		c.events[eventType].Scan(func(order uint64, e *event) bool {
			total.addSum(e.recompute(order))
			return true
		})
	}
	return total
}

func (e *event) recompute(order uint64) (total sum) {
	total.add(e.hash())
	total.add(e.detailsHash())

	e.bookings.Scan(func(number uint64, user dems.UserID) bool {
		total.add(bookingHash(order, number, user))
		return true
	})
	e.holds.Scan(func(_ uint64, h hold) bool {
		total.add(h.hash(holdSeed, order))
		return true
	})
	e.waits.Scan(func(number uint64, user dems.UserID) bool {
		total.add(waitHash(waitSeed, order, number, user))
		return true
	})
	return total
}

func (c *customer) recompute(user dems.UserID) (total sum) {
	total.add(c.hash(user))

	c.bookings.Scan(func(eventOrder, number uint64) bool {
		total.add(indexHash(eventOrder, number, user))
		return true
	})
	c.holds.Scan(func(eventOrder uint64, h hold) bool {
		total.add(h.hash(holdIndexSeed, eventOrder))
		return true
	})
	c.waits.Scan(func(eventOrder, number uint64) bool {
		total.add(waitHash(waitIndexSeed, eventOrder, number, user))
		return true
	})
	return total
}
