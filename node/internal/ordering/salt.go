package ordering

import (
	"crypto/rand"
	"encoding/binary"
	"sync"

	"dems/cluster"
	"dems/internal/feature"
	"dems/node/election"
)

// salts draws a salt for each term in which the node leads. It is never stored, so no disk that goes back brings
// it back.
type salts struct {
	mu   sync.Mutex
	term uint64
	salt uint64
}

func (s *salts) of(term uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.term != term || s.salt == 0 {
		var drawn [8]byte
		rand.Read(drawn[:]) // it never fails
		s.term, s.salt = term, binary.LittleEndian.Uint64(drawn[:])
	}
	return s.salt
}

// salted returns an entry that may issue tickets as it is to be appended. The leader has applied the entries of
// former terms. So a raise that it has not applied yet is its own, and that brings a fresh salt itself.
func (k *Timekeeper) salted(member *election.Member, entry []byte) []byte {
	if level, _ := k.State.NeedsTime(); !feature.Has(level, feature.Tickets) {
		return entry
	}
	return cluster.Salt(entry, k.salts.of(member.Term()))
}
