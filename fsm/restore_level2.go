package fsm

import (
	"bytes"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// The records that level 2 adds follow all those of level 1, so their events and customers exist.

func (in *snapshotReader) takeLevel2Head(c *cluster.Codec) error {
	m := in.machine
	if m.history.HasBegun() {
		return bad("more than one history")
	}

	level2HeadFields(c, &m.state)
	m.history.Tail = bytes.Clone(m.history.Tail)
	if !m.history.HasBegun() {
		return bad("a history that has not begun")
	}
	return nil
}

func (in *snapshotReader) takeRevision(c *cluster.Codec) error {
	var read event
	eventRevisionFields(c, &read)

	e, err := in.nextEvent(read.key, false)
	if err != nil {
		return err
	}

	if e.key.ID.IsOwn() {
		return bad("%s has its details twice", e.key)
	}

	e.revision, e.details, e.captioned = read.revision, read.details, read.captioned
	return nil
}

func (in *snapshotReader) takeHold(c *cluster.Codec) error {
	var key dems.EventKey
	var h hold
	var user dems.UserID
	holdFields(c, &key, &h, &user)

	e, err := in.nextEvent(key, true)
	if err != nil {
		return err
	}

	if !in.isNextClaim(user, h.number, e.holds.Last()) {
		return bad("an impossible hold of %s", key)
	}

	holder := in.customer(user)
	h.seat, h.seats, err = in.takeParty(c, e, holder)
	if err != nil {
		return err
	}

	e.holds.Set(h.number, h)
	e.count(h.category, 0, int(h.seats))
	if !addSeat(&holder.openClaims().holds, e.seatKey(user), h) {
		return bad("%s has too many holds of %s", user, key)
	}
	return nil
}

func (in *snapshotReader) takeWait(c *cluster.Codec) error {
	key, number, user := dems.EventKey{}, uint64(0), dems.UserID{}
	waitFields(c, &key, &number, &user)

	e, err := in.nextEvent(key, true)
	if err != nil {
		return err
	}

	if !in.isNextClaim(user, number, e.waits.Last()) {
		return bad("an impossible wait for %s", key)
	}

	waiter := in.customer(user)
	wanted, seats, err := in.takeParty(c, e, waiter)
	if err != nil {
		return err
	}
	if wanted.inOrder {
		return bad("a wait for %s in an order", key)
	}

	w := wait{wanted.owner, demand{category: wanted.category, seats: seats}}
	if feature.Has(in.level, feature.Seating) {
		c.Flag(&w.apart)
	}
	e.waits.Set(number, w)
	e.line.add(number, w.demand)
	waiter.openClaims().waits.Set(e.seatKey(user), packed.NewUint48(number))
	return nil
}

// isNextClaim reports whether a hold or a wait can follow the one with the last number.
func (in *snapshotReader) isNextClaim(user dems.UserID, number, last uint64) bool {
	return in.machine.isCustomer(user) && number > last && number <= min(in.machine.lastClaim, packed.Max48)
}

func (in *snapshotReader) takeOwnedKey(c *cluster.Codec) error {
	owner, err := in.readOwner(c)
	if err != nil {
		return err
	}
	return in.takeKeyOf(owner, c)
}

// readOwner reads whose idempotency key follows.
func (in *snapshotReader) readOwner(c *cluster.Codec) (owner dems.UserID, err error) {
	c.User(&owner)

	m := in.machine
	isTooNew := owner.IsOwn() && !feature.Has(m.Level(), feature.Catalogue)
	if !isUser(owner, m.cities) || isTooNew || owner.Compare(in.lastOwner) < 0 {
		return owner, bad("an idempotency key of nobody, or one out of order")
	}

	in.lastOwner = owner
	return owner, nil
}
