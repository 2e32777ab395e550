package dems

import (
	"encoding/binary"
	"encoding/hex"
)

// GuestRecord is what an event remembers of its guests, so that a guest list can be imported again.
type GuestRecord struct {
	Left   []GuestKey  `json:"left"`   // the fingerprints of the customers and the orders that have given up their seats
	Erased []GuestKey  `json:"erased"` // those of the customers whose contacts were erased while they had seats
	Links  []GuestLink `json:"links"`  // only those that managers of the reader's city have stored
	// Inherited is set if the event may have bookings or cancellations from before feature level 11.
	Inherited bool `json:"inherited"`
}

// GuestLink records which customer the guest in a row of a guest list stands for.
type GuestLink struct {
	Key      GuestKey `json:"key"`
	Customer UserID   `json:"customerID"`
}

// GuestKey is a 64-bit hash that stands for a guest, such as a UserID.Fingerprint. Its text is 16 hexadecimal digits.
type GuestKey uint64

// AppendText appends the key's text to dst.
func (k GuestKey) AppendText(dst []byte) ([]byte, error) {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], uint64(k))
	return hex.AppendEncode(dst, raw[:]), nil
}

// UnmarshalText is the inverse of AppendText.
func (k *GuestKey) UnmarshalText(text []byte) error {
	raw, err := hex.AppendDecode(make([]byte, 0, 8), text)
	if err != nil || len(raw) != 8 {
		return newError(MalformedRequest, "A guest's key must be 16 hexadecimal digits.")
	}
	*k = GuestKey(binary.BigEndian.Uint64(raw))
	return nil
}
