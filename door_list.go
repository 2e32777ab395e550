package dems

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"time"
)

// DoorList lists the valid tickets of an event, so that a door scanner can admit guests without a network. It contains no
// ticket codes, customers or order IDs. It is either complete, or an update to an earlier version.
type DoorList struct {
	Version  uint64    `json:"version"` // pass it as since to get the next update
	Time     time.Time `json:"time"`    // when the front end read the list
	Complete bool      `json:"complete"`

	// Count and Checksum describe the complete list, even in an update. Checksum is the sum of the tickets' checksums.
	Count    int    `json:"count"`
	Checksum uint32 `json:"checksum"`

	Tickets []DoorTicket `json:"tickets"` // sorted by number; in an update, only those that are new or have changed
	Removed []uint64     `json:"removed"` // in an update, the numbers of the tickets that are no longer valid
}

// Apply returns the complete list that results from applying update to l, which must be complete or empty. It reports
// false if the result doesn't have the update's Count and Checksum. In that case, fetch the complete list again.
func (l *DoorList) Apply(update *DoorList) (DoorList, bool) {
	byNumber := map[uint64]DoorTicket{}
	if !update.Complete {
		for _, ticket := range l.Tickets {
			byNumber[ticket.Number] = ticket
		}
	}
	for _, number := range update.Removed {
		delete(byNumber, number)
	}
	for _, ticket := range update.Tickets {
		byNumber[ticket.Number] = ticket
	}

	next := DoorList{Version: update.Version, Time: update.Time, Complete: true, Count: len(byNumber)}
	next.Tickets = slices.SortedFunc(maps.Values(byNumber), func(a, b DoorTicket) int { return cmp.Compare(a.Number, b.Number) })
	for i := range next.Tickets {
		next.Checksum += next.Tickets[i].Checksum()
	}
	return next, next.Count == update.Count && next.Checksum == update.Checksum
}

// DoorTicket is a ticket in a DoorList. Except for Hash, its fields are those of Ticket.
type DoorTicket struct {
	Number     uint64     `json:"ticket"`
	Hash       TicketHash `json:"hash"`
	Place      string     `json:"place,omitzero"`
	Category   string     `json:"category,omitzero"`
	TicketType string     `json:"ticketType,omitzero"`
	CheckedIn  time.Time  `json:"checkedIn,omitzero"`
	Outside    bool       `json:"outside,omitzero"`
}

// Checksum returns the CRC-32 (IEEE) of the ticket's fields as text, in their order and separated by line feeds. CheckedIn
// is written in Unix milliseconds, and Outside as 1. A field that isn't set is empty.
func (t *DoorTicket) Checksum() uint32 {
	text := strconv.AppendUint(make([]byte, 0, 128), t.Number, 10)
	text = hex.AppendEncode(append(text, '\n'), t.Hash[:])
	for _, field := range [...]string{t.Place, t.Category, t.TicketType} {
		text = append(append(text, '\n'), field...)
	}

	text = append(text, '\n')
	if !t.CheckedIn.IsZero() {
		text = strconv.AppendInt(text, t.CheckedIn.UnixMilli(), 10)
	}
	text = appendIf(append(text, '\n'), t.Outside, "1")
	return crc32.ChecksumIEEE(text)
}

// TicketHash is the first 12 bytes of the SHA-256 of a ticket code's 16 bytes. A scanner can recognise a code by its hash,
// but nobody can derive the code from it.
type TicketHash [12]byte

// Hash returns the hash by which a DoorList identifies the code.
func (c TicketCode) Hash() TicketHash {
	sum := sha256.Sum256(c[:])
	return TicketHash(sum[:len(TicketHash{})])
}

// MarshalText returns the hash as 24 lowercase hexadecimal digits.
func (h TicketHash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText is the inverse of MarshalText.
func (h *TicketHash) UnmarshalText(text []byte) error {
	decoded, err := hex.AppendDecode(nil, text)
	if err != nil || len(decoded) != len(h) {
		return newError(MalformedRequest, "A ticket's hash must consist of 24 hexadecimal digits.")
	}

	*h = TicketHash(decoded)
	return nil
}
