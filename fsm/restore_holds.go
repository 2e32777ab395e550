package fsm

import (
	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// In a snapshot, holds and waits come after the events and the customers, so those have been read already.

// readHold reads a hold into r, and returns its event.
func (in *snapshotReader) readHold(c *cluster.Codec, r *holdRecord) (*event, error) {
	holdFields(c, r, in.level)
	e, err := in.nextEvent(r.event, true)
	if err != nil {
		return nil, err
	}
	if !in.isNextHoldOrWait(r.user, r.number, e.holds.Last()) {
		return nil, bad("an impossible hold of %s", r.event)
	}
	return e, nil
}

// holdOf returns the hold that r describes. of has its owner and category, which the caller has resolved from r.user
// and r.party.
func (r *holdRecord) holdOf(of seat) hold {
	h := r.hold
	h.seat = of
	h.seats = uint8(r.party.Seats)
	return h
}

func (in *snapshotReader) takeHold(c *cluster.Codec) error {
	var r holdRecord
	e, err := in.readHold(c, &r)
	if err != nil {
		return err
	}

	holder := in.customer(r.user)
	held, err := in.takeParty(e, holder, &r.party)
	if err != nil {
		return err
	}

	h := r.holdOf(held)
	e.holds.Set(h.number, h)
	e.count(h.category, 0, int(h.seats))
	if !addSeat(&holder.openHoldsAndWaits().holds, e.seatKey(r.user), h) {
		return bad("%s has too many holds of %s", r.user, r.event)
	}
	return nil
}

// readWait reads a wait into r, and returns its event.
func (in *snapshotReader) readWait(c *cluster.Codec, r *waitRecord) (*event, error) {
	waitFields(c, r, in.level)
	e, err := in.nextEvent(r.event, true)
	if err != nil {
		return nil, err
	}
	if !in.isNextHoldOrWait(r.user, r.number, e.waits.Last()) {
		return nil, bad("an impossible wait for %s", r.event)
	}
	if r.party.OrderID != "" {
		return nil, bad("a wait for %s in an order", r.event)
	}
	return e, nil
}

// waitFor returns the waiting-list entry that r describes. wanted has its customer and category, which the caller has
// resolved from r.user and r.party.
func (r *waitRecord) waitFor(wanted seat) wait {
	w := r.wait
	w.customer = wanted.owner
	w.category = wanted.category
	w.seats = uint8(r.party.Seats)
	return w
}

func (in *snapshotReader) takeWait(c *cluster.Codec) error {
	var r waitRecord
	e, err := in.readWait(c, &r)
	if err != nil {
		return err
	}

	waiter := in.customer(r.user)
	wanted, err := in.takeParty(e, waiter, &r.party)
	if err != nil {
		return err
	}

	w := r.waitFor(wanted)
	e.waits.Set(r.number, w)
	e.queues.add(r.number, w.wantedSeats)
	waiter.openHoldsAndWaits().waits.Set(e.seatKey(r.user), packed.NewUint48(r.number))
	return nil
}

// isNextHoldOrWait reports whether user and number are valid for a hold or a wait. last is the number of the event's
// previous one.
func (in *snapshotReader) isNextHoldOrWait(user dems.UserID, number, last uint64) bool {
	return in.machine.isCustomer(user) && number > last && number <= min(in.machine.lastHoldOrWait, packed.Max48)
}
