package fsm

import (
	"dems"
	"dems/fsm/internal/packed"

	"github.com/zeebo/xxh3"
)

// A tag stands for a user or an event in the digest. That of a short one is its Order. Any other is a
// hash of its text, with the highest bit set. Tags are the same on all nodes. Nothing is looked up by
// them, so it does no harm if users find two names with one tag.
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

// secret returns a seed for the hashes by which names are looked up. It is the ID of a session: front
// ends draw them at random, and clients never learn them. So they cannot choose names that collide.
func secret(open []session) uint64 {
	if len(open) == 0 {
		return 0
	}
	return open[0].id
}

func hashOfUser(seed uint64, user dems.UserID) uint64 {
	return packed.Hash(seed, user.Order(), user.Name)
}

// hashOf tells the IDs of one event index apart.
func (t *eventTable) hashOf(id dems.EventID) uint64 {
	return packed.Hash(t.seed, uint64(startOf(dems.Place{Date: id.Date, Slot: id.Slot})), id.Name)
}
