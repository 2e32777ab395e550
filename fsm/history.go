package fsm

import (
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// The history records each write as a fact, from which the change feed and the city logs are derived. It exists from
// level 2 on. Facts are appended to the open segment, whose bytes (the tail) are part of the state. When that segment
// is full or old, it is sealed: the node writes it to a file, and the state keeps only a description.
//
// Snapshots can share the history's slices, because their existing elements never change: a slice is either appended to
// or replaced. The exception is Open.Cities, which changes in place and must be copied.

// History returns the history, the zero one at level 1. It stays valid during later calls of Apply. The caller must not
// change its lists.
func (s *state) History() cluster.History {
	h := s.history
	h.Sealed = slices.Clip(h.Sealed)
	h.Tail = slices.Clip(h.Tail)
	h.Open.Cities = slices.Clone(h.Open.Cities)
	return h
}

// beginHistory opens the first segment. The city logs of level 1 end here.
func (m *Machine) beginHistory() {
	h := &m.history
	*h = cluster.History{Version: m.index, Raised: m.index, Open: cluster.Segment{Number: 1}}
	// Changes that were made at level 1 have no facts, so the change feed cannot begin before this entry.
	if m.catalogue.lastTouched() != 0 {
		h.Floor.Index, h.Open.LastChange.Index = m.index, m.index
	}

	for _, log := range m.Logs() {
		h.Open.Cities = append(h.Open.Cities, cluster.CityRecords{City: log.City, First: log.Records})
		if log.Records > 0 {
			h.Level1 = append(h.Level1, cluster.Level1Log{City: log.City, Records: log.Records, Chain: log.Chain})
			h.Level1End = instant(m.clock)
		}
	}
}

// pendingFact collects what a command or a timed change does beyond its result. The rules add to it as they change the
// state, and addFact moves it into the fact.
type pendingFact struct {
	effects       []dems.SeatEffect // holds that were released, and waits that ended with or without a seat
	changedOrders []dems.Order      // as they are afterwards
	dropped       []dems.Item       // seats that orders have lost
	regrouped     []dems.Regrouped  // parties that a new seating plan has split or joined
	before        *dems.Details     // the previous dates, times and venue of a rescheduled event
	holders       []dems.UserID     // the customers who have seats of that event
	waitlist      []dems.UserID     // and those who wait for it
	patch         *dems.Patch       // what an addEvent has changed, if that is more than its command says
	formerTickets uint32            // of the order that a putOrder has updated
	dropsDrawing  bool              // a putPlan has removed the plan's drawing, explicitly or because it no longer fits

	// consequences are whole facts. They follow the command's own, if it has one; see recordConsequences.
	consequences []cluster.Fact
}

// copyTo completes f. It shares memory with p, so it must be encoded before p is reset.
func (p *pendingFact) copyTo(f *cluster.Fact) {
	f.Effects = p.effects
	f.Orders = withoutCodes(p.changedOrders)
	f.Dropped = p.dropped
	f.Regrouped = p.regrouped
	f.Before = p.before
	f.Holders = p.holders
	f.Waitlist = p.waitlist
	f.FormerTickets = p.formerTickets

	if p.patch != nil {
		f.Command.Patch = p.patch
	}
	if p.dropsDrawing {
		// Consumers of the change feed must learn that the drawing is gone, so the fact shows a command that removes it
		// explicitly. The plan is copied because it still belongs to the real command.
		f.Command.Plan = new(*f.Command.Plan)
		f.Command.Plan.Drawing = new(dems.Drawing)
	}
}

// reset empties p for the next fact. It keeps the memory of the lists that many commands use.
func (p *pendingFact) reset() {
	*p = pendingFact{effects: p.effects[:0], changedOrders: p.changedOrders[:0], dropped: p.dropped[:0]}
}

// addFact completes f with the pending fact, and appends it to the history and to applied.Facts.
func (m *Machine) addFact(f *cluster.Fact, applied *Applied) {
	h := &m.history

	// A segment covers a limited time, so that a quiet cluster can trim its history, too. The facts of one entry always
	// stay in one segment, so only the entry's first fact can begin a new one.
	isFirstOfEntry := h.Open.Last.Index != m.index
	if h.Open.Records > 0 && isFirstOfEntry && f.Command.Time.Sub(h.Open.Began) >= cluster.SegmentSpan {
		applied.Sealed = append(applied.Sealed, m.seal())
	}

	f.ID.Index = m.index
	isRemovedEvent := f.Command.Op == dems.RemoveEvent && f.Result.Code == dems.OK
	f.Captioned = isRemovedEvent && feature.Has(m.Level(), feature.Catalogue)
	m.pending.copyTo(f)

	start := len(h.Tail)
	c := m.writerOf(h.Tail)
	cluster.FactFields(c, f)
	h.Tail = c.Data()
	m.pending.reset()
	m.common.addSum(tailSum(h.Tail, start))

	// The entry's earlier facts lie directly before this one, so applied.Facts can be a part of the tail.
	applied.Facts = slices.Clip(h.Tail[start-len(applied.Facts):])
	m.countInOpenSegment(f)
}

// countInOpenSegment updates the description of the open segment after f was appended to it.
func (m *Machine) countInOpenSegment(f *cluster.Fact) {
	h, at := &m.history, f.Command.Time
	h.Version = m.index
	if h.CheckedFrom == 0 && feature.Has(m.Level(), feature.CheckedWebhooks) {
		h.CheckedFrom = m.index
	}

	open := &h.Open
	if open.Records == 0 {
		open.First = f.ID
		open.Began = at
		open.Latest = at
	}
	if open.Latest.Before(at) { // front ends have different clocks, so the last fact need not be the latest
		open.Latest = at
	}
	open.Last = f.ID
	open.Bytes = uint64(len(h.Tail))
	open.Records++
	if f.Result.Code == dems.OK { // a rejection is a fact, but not a change
		open.LastChange = f.ID
	}

	var buffer [3]dems.City // only a fact about orders can have more cities
	for _, city := range f.AppendCities(buffer[:0]) {
		open.Cities[m.cities.Index(city)].Records++
	}
}

// sealIfFull seals the open segment if it has reached its size limit. It runs at the end of each entry.
func (m *Machine) sealIfFull(applied *Applied) {
	if len(m.history.Tail) < m.limits.segmentBytes {
		return
	}

	applied.Sealed = append(applied.Sealed, m.seal())
	// The extra quarter is room for the entry that crosses the limit.
	m.history.Tail = make([]byte, 0, m.limits.segmentBytes+m.limits.segmentBytes/4) // the next will fill up, too
}

// seal seals the open segment, which has facts, and opens the next.
func (m *Machine) seal() cluster.SealedSegment {
	h := &m.history
	sealed := cluster.SealedSegment{Segment: h.Open, Facts: slices.Clip(h.Tail)}
	sealed.Digest = cluster.DigestOf(h.Tail)

	m.common.removeSum(tailSum(h.Tail, 0))
	m.common.add(segmentHash(&sealed.Segment))

	h.Version = m.index
	h.Sealed = append(h.Sealed, sealed.Segment)
	h.Tail = nil
	h.Open = cluster.Segment{Number: sealed.Number + 1, LastChange: sealed.LastChange}
	for _, records := range sealed.Cities {
		next := cluster.CityRecords{City: records.City, First: records.First + records.Records}
		h.Open.Cities = append(h.Open.Cities, next)
	}
	return sealed
}

// trimHistory drops the oldest segments, as long as all their facts are earlier than before, and the outbox has read them.
// It drops the level-1 records if they are earlier. It returns a sentence that says what it did, or "".
func (m *Machine) trimHistory(before time.Time) (done string) {
	h := &m.history
	if h.Level1End.Before(before) {
		for _, log := range h.Level1 {
			m.dropLevel1Records(log.City)
		}
	}

	isDue := func(s *cluster.Segment) bool { return s.Latest.Before(before) && !m.OutboxNeeds(s.LastChange) }
	count := 0
	for count < len(h.Sealed) && isDue(&h.Sealed[count]) {
		count++
	}
	if count == len(h.Sealed) && h.Open.Records > 0 && isDue(&h.Open) {
		m.seal() // it is dropped immediately, so it is not added to Applied.Sealed
		count++
	}
	m.dropSegments(h.FirstKept() + uint64(count))

	if h.Version != m.index { // nothing was dropped
		return ""
	}
	return fmt.Sprintf("The history before %s is trimmed.", before.UTC().Format(time.RFC3339))
}

// dropSegments drops the sealed segments whose numbers are below keepFrom.
func (m *Machine) dropSegments(keepFrom uint64) {
	h := &m.history
	if keepFrom <= h.FirstKept() || len(h.Sealed) == 0 {
		return
	}

	count := min(keepFrom, h.Open.Number) - h.FirstKept() // the open segment stays
	m.common.removeSum(sumOf(h.Sealed[:count], segmentHash))
	h.Version, h.Floor = m.index, h.Sealed[count-1].LastChange
	h.Sealed = append([]cluster.Segment(nil), h.Sealed[count:]...)
}

// dropLevel1Records notes that the level-1 records of a city are gone, if it had any.
func (m *Machine) dropLevel1Records(city dems.City) {
	h := &m.history
	at := slices.IndexFunc(h.Level1, func(log cluster.Level1Log) bool { return log.City == city && !log.Gone })
	if at < 0 {
		return
	}

	h.Version, h.Level1 = m.index, slices.Clone(h.Level1)
	h.Level1[at].Gone = true
}

// tailPieceBytes is the size of the pieces in which the tail, the encoded facts of the open segment, is hashed. Each
// complete piece is hashed once and added to the sum. Only the incomplete last piece is hashed for every digest, so an
// entry hashes little more than it appends.
const tailPieceBytes = 512

// tailSum returns the sum of the hashes of those complete pieces of tail that end after offset.
func tailSum(tail []byte, offset int) (total sum) {
	for at := offset - offset%tailPieceBytes; at+tailPieceBytes <= len(tail); at += tailPieceBytes {
		total.add(xxh3.Hash128Seed(tail[at:at+tailPieceBytes], seedFor(tailSeed, uint64(at))))
	}
	return total
}

func segmentHash(s *cluster.Segment) hash { return hashFields(segmentSeed, s, cluster.SegmentFields) }

// historySum returns the sum of the history's records.
func (s *state) historySum() sum {
	total := tailSum(s.history.Tail, 0)
	total.addSum(sumOf(s.history.Sealed, segmentHash))
	return total
}

// checkHistory checks that the segments follow each other, and that the open one describes the tail.
func (m *Machine) checkHistory() error {
	h := &m.history
	if !feature.Has(m.Level(), feature.History) {
		return nil
	}
	if !h.HasBegun() || max(h.Raised, h.CheckedFrom) > h.Version || h.Version > m.index || h.Open.Number <= uint64(len(h.Sealed)) {
		return broken("an impossible history, of version %d", h.Version)
	}

	last := h.Floor
	for i := range h.Sealed {
		s := &h.Sealed[i]
		ordered := s.First.Index > last.Index && s.First.Compare(s.Last) <= 0 && s.Last.Index <= h.Version
		if s.Number != h.FirstKept()+uint64(i) || !ordered || s.Records == 0 {
			return broken("segment %d is out of order", s.Number)
		}
		last = s.Last
	}

	for _, log := range h.Level1 {
		records, chain := m.CityLog(log.City)
		if records == 0 || records != log.Records || chain != log.Chain {
			return broken("the level-1 records of %s have changed since the raise", log.City)
		}
	}
	return m.checkTail(last)
}

// checkTail checks that the facts of the open segment come after last, are in order, and match its description.
func (m *Machine) checkTail(last dems.Position) error {
	open := &m.history.Open
	sameCity := func(r cluster.CityRecords, named dems.NamedCity) bool { return r.City == named.City }
	if !slices.EqualFunc(open.Cities, m.cities, sameCity) {
		return broken("the open segment has other cities than the cluster")
	}

	var first, end dems.Position
	records := uint64(0)
	for fact, err := range cluster.Facts(m.history.Tail) {
		if err != nil {
			return broken("the open segment: %v", err)
		}
		if fact.ID.Compare(last) <= 0 || fact.ID.Index > m.history.Version {
			return broken("the fact at %d.%d is out of order", fact.ID.Index, fact.ID.Offset)
		}

		if records == 0 {
			first = fact.ID
		}
		last, end = fact.ID, fact.ID
		records++
	}

	if open.First != first || open.Last != end || open.Records != records || open.Bytes != uint64(len(m.history.Tail)) {
		return broken("the open segment has %d facts, and is described with %d", records, open.Records)
	}
	return nil
}
