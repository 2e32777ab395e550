package fsm

import (
	"bytes"

	"dems"
	"dems/cluster"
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

// nextEvent returns the event that a record names. Each kind of record has events in the order of
// snapshots; again says whether several records may name one.
func (in *snapshotReader) nextEvent(key dems.EventKey, again bool) (*event, error) {
	m := in.machine
	if !key.Valid() || !m.cities.Has(key.ID.City) {
		return nil, bad("an event with an invalid key")
	}
	if in.named.Valid() && !m.before(in.named, key) && !(again && in.named == key) {
		return nil, bad("%s is out of order after %s", key, in.named)
	}

	_, e := m.find(key)
	if e == nil {
		return nil, bad("a record of %s, which does not exist", key)
	}

	in.named = key
	return e, nil
}

func (in *snapshotReader) takeRevision(c *cluster.Codec) error {
	var read event
	eventRevisionFields(c, &read)

	e, err := in.nextEvent(read.key, false)
	if err != nil {
		return err
	}

	e.revision, e.details, e.captioned = read.revision, read.details, read.captioned
	return nil
}

func (in *snapshotReader) takeHold(c *cluster.Codec) error {
	var key dems.EventKey
	var h hold
	holdFields(c, &key, &h)

	e, err := in.nextEvent(key, true)
	if err != nil {
		return err
	}

	last, _, _ := e.holds.Max()
	if !in.machine.isCustomer(h.user) || h.number <= last {
		return bad("an impossible hold of %s", key)
	}

	e.holds.Load(h.number, h)
	in.customer(h.user).holds.Set(key.Order(), h)
	return nil
}

func (in *snapshotReader) takeWait(c *cluster.Codec) error {
	key, number, user := dems.EventKey{}, uint64(0), dems.UserID{}
	waitFields(c, &key, &number, &user)

	e, err := in.nextEvent(key, true)
	if err != nil {
		return err
	}

	last, _, _ := e.waits.Max()
	if !in.machine.isCustomer(user) || number <= last {
		return bad("an impossible wait for %s", key)
	}

	e.waits.Load(number, user)
	in.customer(user).waits.Set(key.Order(), number)
	return nil
}

func (in *snapshotReader) takeOwnedKey(c *cluster.Codec) error {
	var owner dems.UserID
	c.User(&owner)

	last, _, _ := in.machine.keys.queues.Max()
	if !isUser(owner, in.machine.cities) || owner.Order() < last {
		return bad("an idempotency key of nobody, or one out of order")
	}
	return in.takeKeyOf(owner.Order(), c)
}
