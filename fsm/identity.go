package fsm

import (
	"dems"
	"dems/fsm/internal/packed"

	"github.com/zeebo/xxh3"
)

// A tag represents a user or an event in the digest. The tag is the result of its Order method, unless it has a custom
// ID or a custom event type. Then the tag is a hash of its text, with the bit ownTag set. Tags are the same on all nodes.
// No user or event is looked up by its tag alone, so two names with the same tag still have separate records. They do
// share their count of failures; see hold_back.go.
const ownTag = 1 << 63

func userTag(user dems.UserID) uint64 {
	if !user.IsOwn() {
		return user.Order()
	}

	var buffer [128]byte
	return xxh3.Hash(user.AppendText(buffer[:0])) | ownTag
}

func eventTag(key dems.EventKey) uint64 {
	if key.IsShort() {
		return key.Order()
	}

	var buffer [128]byte
	return xxh3.Hash(key.AppendText(buffer[:0])) | ownTag
}

// lookupSeed returns a secret seed for the hash tables in which names are looked up. It is the ID of an open session.
// Front ends generate those at random and clients never learn them, so clients cannot choose names that collide.
func lookupSeed(open []session) uint64 {
	if len(open) == 0 {
		return 0
	}
	return open[0].id
}

func hashOfUser(seed uint64, user dems.UserID) uint64 {
	return packed.Hash(seed, user.Order(), user.Name)
}

// hashOf returns the hash of id for eventIndex.byID. It leaves out the city, which is the same throughout an index.
func (t *eventTable) hashOf(id dems.EventID) uint64 {
	return packed.Hash(t.seed, uint64(startOf(dems.EventStart{Date: id.Date, Slot: id.Slot})), id.Name)
}
