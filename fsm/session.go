package fsm

import (
	"cmp"
	"encoding/binary"
	"slices"

	"dems/cluster"

	"github.com/zeebo/xxh3"
)

// Sessions make the batches of a front end exactly-once. A front end that does not learn the
// outcome of a batch proposes it again; the batch is recognised by its number and answered with the
// stored results.

// sessionTable is the open sessions, in the order of their IDs.
type sessionTable struct {
	open        []session
	storedBytes int // of all results stored
}

// session is the record of one run of a front end.
type session struct {
	id       uint64
	frontEnd string                          // the ID of the front end that opened it
	used     uint64                          // index of the last entry of the session
	highest  uint64                          // largest number of its batches, 0 before the first
	batches  [cluster.MaxStoredBatches]batch // batch n is at n modulo the length
}

// batch is one batch that was applied.
type batch struct {
	number, index uint64
	results       []byte // nil if dropped to save memory; shared with snapshots, so never changed
	digest        cluster.Digest
}

func (t *sessionTable) find(id uint64) *session {
	at, found := t.search(id)
	if !found {
		return nil
	}
	return &t.open[at]
}

func (t *sessionTable) search(id uint64) (int, bool) {
	return slices.BinarySearchFunc(t.open, id, func(s session, id uint64) int { return cmp.Compare(s.id, id) })
}

// batch returns the batch with a number, or nil if it was never applied or is forgotten.
func (s *session) batch(number uint64) *batch {
	if b := s.slot(number); b.number == number && number != 0 {
		return b
	}
	return nil
}

func (s *session) slot(number uint64) *batch { return &s.batches[number%uint64(len(s.batches))] }

// tooOld reports whether a batch may have been applied and forgotten, so it must not be applied.
func (s *session) tooOld(number uint64) bool {
	return number < s.oldest()
}

// oldest returns the smallest number of a batch that may be remembered.
func (s *session) oldest() uint64 {
	if s.highest < cluster.MaxStoredBatches {
		return 1
	}
	return s.highest - cluster.MaxStoredBatches + 1
}

// FrontEnd returns the ID of the front end that has opened a session, or "" if it is not open.
func (m *Machine) FrontEnd(session uint64) string {
	if s := m.sessions.find(session); s != nil {
		return s.frontEnd
	}
	return ""
}

// Batch returns the stored results of an applied batch and the index of its entry. ok is false if
// the batch was not applied or its results are forgotten. The caller must not change the results.
func (m *Machine) Batch(session, number uint64) (index uint64, results []byte, resultDigest cluster.Digest, ok bool) {
	s := m.sessions.find(session)
	if s == nil {
		return 0, nil, cluster.Digest{}, false
	}
	b := s.batch(number)
	if b == nil || b.results == nil {
		return 0, nil, cluster.Digest{}, false
	}
	return b.index, b.results, b.digest, true
}

// StoredBatch is a batch whose results are stored.
type StoredBatch struct {
	Session, Number, Index uint64
	Results                []byte
}

// LastBatches returns the newest batches whose results are stored, in log order. most limits their number. The caller
// must not change the results.
func (m *Machine) LastBatches(most int) []StoredBatch {
	var all []StoredBatch
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		for j := range s.batches {
			if b := &s.batches[j]; b.results != nil {
				all = append(all, StoredBatch{s.id, b.number, b.index, b.results})
			}
		}
	}
	slices.SortFunc(all, func(a, b StoredBatch) int { return cmp.Compare(a.Index, b.Index) })
	return all[max(0, len(all)-most):]
}

// openSession opens the session id unless it is open. If frontEnd or the whole cluster has reached its limit of
// sessions, it first forgets the least recently used one. Other sessions of frontEnd stay open, because their entries
// may still arrive.
func (m *Machine) openSession(id uint64, frontEnd string) {
	t := &m.sessions
	at, found := t.search(id)
	if !found {
		own := 0
		for i := range t.open {
			if t.open[i].frontEnd == frontEnd {
				own++
			}
		}
		if own >= cluster.MaxSessionsOfFrontEnd {
			m.forgetSession(frontEnd)
		} else if len(t.open) >= m.limits.sessions {
			m.forgetSession("")
		}
		at, _ = t.search(id)
		t.open = slices.Insert(t.open, at, session{id: id, frontEnd: frontEnd})
		m.common.add(t.open[at].hash())
	}
	m.useSession(&t.open[at], 0)
}

// forgetSession forgets the least recently used session of frontEnd, or of any front end if frontEnd is "".
func (m *Machine) forgetSession(frontEnd string) {
	t, oldest := &m.sessions, -1
	for i := range t.open {
		s := &t.open[i]
		if (frontEnd == "" || s.frontEnd == frontEnd) && (oldest < 0 || s.used < t.open[oldest].used) {
			oldest = i
		}
	}
	s := &t.open[oldest]
	for i := range s.batches {
		m.forgetBatch(s, &s.batches[i])
	}
	m.common.remove(s.hash())
	t.open = slices.Delete(t.open, oldest, oldest+1)
}

// useSession records that the current entry belongs to s. number is that of its batch, or 0 for a registration.
func (m *Machine) useSession(s *session, number uint64) {
	m.common.remove(s.hash())
	s.used, s.highest = m.index, max(s.highest, number)
	m.common.add(s.hash())
}

// storeBatch stores a batch and forgets those that are now too old.
func (m *Machine) storeBatch(s *session, number uint64, results []byte, digest cluster.Digest) {
	m.useSession(s, number)
	for i := range s.batches {
		if s.tooOld(s.batches[i].number) {
			m.forgetBatch(s, &s.batches[i])
		}
	}
	b := s.slot(number)
	*b = batch{number: number, index: m.index, results: results, digest: digest}
	m.common.add(b.hash(s.id))
	m.sessions.storedBytes += len(results)
	for m.sessions.storedBytes > m.limits.storedResultBytes {
		m.dropOldestResults()
	}
}

func (m *Machine) forgetBatch(s *session, b *batch) {
	if b.number != 0 {
		m.common.remove(b.hash(s.id))
		m.sessions.storedBytes -= len(b.results)
		*b = batch{}
	}
}

// dropOldestResults drops the results of the oldest batch that has any. The rest of the batch
// stays, so it is not applied again.
func (m *Machine) dropOldestResults() {
	var from *session
	var oldest *batch
	for i := range m.sessions.open {
		s := &m.sessions.open[i]
		for j := range s.batches {
			if b := &s.batches[j]; b.results != nil && (oldest == nil || b.index < oldest.index) {
				from, oldest = s, b
			}
		}
	}
	m.common.remove(oldest.hash(from.id))
	m.sessions.storedBytes -= len(oldest.results)
	oldest.results = nil
	m.common.add(oldest.hash(from.id))
}

func (s *session) hash() hash {
	return hashOf(sessionSeed, s.id, xxh3.HashStringSeed(s.frontEnd, sessionSeed), s.used, s.highest)
}

func (b *batch) hash(session uint64) hash {
	dropped := uint64(0)
	if b.results == nil {
		dropped = 1
	}
	return hashOf(batchSeed, session, b.number, b.index, dropped,
		binary.LittleEndian.Uint64(b.digest[:8]), binary.LittleEndian.Uint64(b.digest[8:]))
}

func (t *sessionTable) recompute() sum {
	var total sum
	for i := range t.open {
		s := &t.open[i]
		total.add(s.hash())
		for j := range s.batches {
			again := s.batches[j]
			if again.results != nil {
				again.digest = cluster.DigestOf(again.results)
			}
			if again.number != 0 {
				total.add(again.hash(s.id))
			}
		}
	}
	return total
}
