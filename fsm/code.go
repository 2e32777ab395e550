package fsm

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// A ticket code is one AES block: the ticket's number and a mark of 8 bytes, encrypted with a secret key. A code is
// valid if it decrypts to a number and that number's mark. So codes need not be stored, each identifies its ticket, and
// a guess is right once in 2^64 times.
//
// The mark is a salt, a random number that the leader stamps on entries. If all nodes are rolled back and issue the
// same ticket numbers again, the new salt gives them other codes, so old tickets don't become valid for new seats.
// Tickets that were issued below level 4 have codeMark instead.
const codeMark = "DEMScode"

// codeKeys has the keys and salts of all ticket codes. It is empty below level 3. A restored cluster adds a new key for
// the ticket numbers after its backup, because the previous cluster may have issued those numbers as well.
type codeKeys struct {
	version uint64    // index of the last entry that changed them
	keys    []codeKey // sorted by first; shared with snapshots, so never changed in place
	salts   []salt    // likewise. A new one changes no code that exists, so it leaves the version alone
}

// salt has the mark of the tickets whose numbers range from first up to the next salt's first.
type salt struct{ first, mark uint64 }

func (s *salt) hash() hash { return hashOf(saltSeed, s.first, s.mark) }

// markOf returns the mark of a ticket.
func (k *codeKeys) markOf(number uint64) uint64 {
	at, exact := search(k.salts, number, func(s salt) uint64 { return s.first })
	switch {
	case exact:
		return k.salts[at].mark
	case at > 0:
		return k.salts[at-1].mark
	}
	return binary.BigEndian.Uint64([]byte(codeMark))
}

// useSalt sets the mark of the tickets that are issued from now on. It drops the previous salt if no ticket has used it.
func (m *Machine) useSalt(mark uint64) {
	next, salts := salt{first: m.lastBooking + 1, mark: mark}, m.codes.salts
	if last := len(salts) - 1; last >= 0 {
		if salts[last].mark == mark {
			return
		}
		if salts[last].first == next.first {
			m.common.remove(salts[last].hash())
			salts = salts[:last]
		}
	}

	m.codes.salts = append(slices.Clip(salts), next)
	m.common.add(next.hash())
}

// beginTickets prepares the state for level 4. The orders that exist show revision 1 from now on, so the reads that
// show tickets get a new version.
func (m *Machine) beginTickets(raise *cluster.Change) {
	m.lastOrderRevision = 1
	m.touchCodes()

	derived := sha256.Sum256(raise.Secret[:])
	m.useSalt(binary.BigEndian.Uint64(derived[:]))
}

// touchCodes gives a new version to every read that shows tickets or parties, because those include codes.version in
// theirs. A raise calls it if the new level changes what such reads return.
func (m *Machine) touchCodes() {
	m.common.remove(m.codes.hash())
	m.codes.version = m.index
	m.common.add(m.codes.hash())
}

// codeKey encrypts the codes of the tickets whose numbers range from first up to the next key's first. The last key is
// pending until a raise entry supplies its secret, and meanwhile its tickets have no code.
type codeKey struct {
	first  uint64
	secret [16]byte
	block  cipher.Block // follows from the secret; nil if the key is pending
}

func newCodeKey(first uint64, secret [16]byte) codeKey {
	key := codeKey{first: first, secret: secret}
	if secret != [16]byte{} {
		key.block, _ = aes.NewCipher(secret[:]) // it fails only for another length
	}
	return key
}

func (k *codeKeys) isPending() bool { return len(k.keys) > 0 && k.keys[len(k.keys)-1].block == nil }

// keyOf returns the key of a ticket.
func (k *codeKeys) keyOf(number uint64) *codeKey {
	for i := len(k.keys) - 1; i >= 0; i-- {
		if k.keys[i].first <= number {
			return &k.keys[i]
		}
	}
	return &codeKey{}
}

// fillIn sets the Code of each of tickets, unless its key is pending.
func (k *codeKeys) fillIn(tickets []dems.Ticket) {
	for i := range tickets {
		t := &tickets[i]
		if block := k.keyOf(t.Number).block; block != nil {
			binary.BigEndian.PutUint64(t.Code[:], t.Number)
			binary.BigEndian.PutUint64(t.Code[8:], k.markOf(t.Number))
			block.Encrypt(t.Code[:], t.Code[:])
		}
	}
}

// ticketOf returns the ticket number in code, or 0 if code is invalid. The ticket need not exist.
func (k *codeKeys) ticketOf(code dems.TicketCode) uint64 {
	var plain dems.TicketCode
	for i := range k.keys {
		key := &k.keys[i]
		if key.block == nil {
			continue
		}

		key.block.Decrypt(plain[:], code[:])
		number := binary.BigEndian.Uint64(plain[:])
		// A key is valid only for its own range of numbers. After a restore, the old key would otherwise accept codes
		// that the previous cluster issued after the backup.
		if binary.BigEndian.Uint64(plain[8:]) == k.markOf(number) && k.keyOf(number) == key {
			return number
		}
	}
	return 0
}

// hash returns the hash of the keys, which is zero below level 3. Digests are public and XXH3 could be reversed, so the
// secrets go through SHA-256 first.
func (k *codeKeys) hash() hash {
	if len(k.keys) == 0 {
		return hash{}
	}

	hidden := sha256.Sum256(cluster.Append(nil, k, codeKeysFields))
	return xxh3.Hash128Seed(hidden[:], codeKeysSeed)
}

// putCodeKey makes key the key of all tickets from key.first on. It drops a previous key that no ticket has used.
func (m *Machine) putCodeKey(key codeKey) {
	earlier := slices.DeleteFunc(slices.Clone(m.codes.keys), func(k codeKey) bool { return k.first >= key.first })

	m.common.remove(m.codes.hash())
	m.codes.version, m.codes.keys = m.index, append(earlier, key)
	m.common.add(m.codes.hash())
}

// awaitCodeKey adds a pending key for the ticket numbers from first on, unless a key is pending already.
func (m *Machine) awaitCodeKey(first uint64) {
	if !m.codes.isPending() {
		m.putCodeKey(codeKey{first: first})
	}
}

// completeCodeKey derives the secret of the pending key from raise. The cluster ID goes into it, so two clusters never
// have the same key, even if their leaders generate the same random secret.
func (m *Machine) completeCodeKey(raise *cluster.Change) {
	hasSecret := feature.Has(raise.Level, feature.Orders)
	if !m.codes.isPending() || !hasSecret {
		return
	}

	derived := sha256.Sum256(slices.Concat(raise.Secret[:], raise.Cluster[:]))
	m.putCodeKey(newCodeKey(m.codes.keys[len(m.codes.keys)-1].first, [16]byte(derived[:])))
}
