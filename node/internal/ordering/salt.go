package ordering

import (
	"crypto/rand"
	"encoding/binary"
	"sync"

	"dems/cluster"
	"dems/node/election"
)

// salts generates a random salt for each term in which the node is the leader. The salt goes into the codes of new
// tickets. If the disks are rolled back and ticket numbers are reused, the new tickets therefore get different codes
// from the lost ones. The generator's state is only in memory, so a rollback cannot bring an old salt back.
type salts struct {
	mu   sync.Mutex
	term uint64
	salt uint64
}

// of returns the salt for term, which is never 0.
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

// salted adds the current term's salt to entry. It is for entries that can issue tickets: batches and time entries.
func (k *Timekeeper) salted(member *election.Member, entry []byte) []byte {
	return cluster.Salt(entry, k.salts.of(member.Term()))
}
