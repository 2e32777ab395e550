package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/seating"
)

func (in *snapshotReader) takeLevel4Head(c *cluster.Codec) error {
	m := in.machine
	isSecond := m.lastOrderRevision != 0
	c.Uint(&m.lastOrderRevision)
	if isSecond || m.lastOrderRevision == 0 {
		return bad("not one head of level 4")
	}
	return nil
}

func (in *snapshotReader) takePlan(c *cluster.Codec) error {
	var read dems.Plan
	cluster.PlanFields(c, &read)

	m, p := in.machine, drawnPlan{newPlan(read), read.Drawing}
	at, _ := m.searchPlan(read.ID)
	putting := dems.Command{Op: dems.PutPlan, Plan: &read}
	switch {
	case p.plan == nil || p.Places != read.Places || m.cities.CheckParameters(&putting) != dems.OK:
		return bad("plan %q is impossible", read.ID)
	case !p.fits() || putting.Level() > uint8(in.level):
		return bad("the drawing of plan %s is impossible", read.ID)
	case at < len(m.plans) || at == dems.MaxPlans:
		return bad("plan %s is out of order, or one too many", read.ID)
	}

	m.plans = append(m.plans, p)
	return nil
}

// takeHouse is the inverse of writeHouse. CheckInvariants finds places that are taken twice or are of another category.
func (in *snapshotReader) takeHouse(c *cluster.Codec) error {
	var key dems.EventKey
	c.Event(&key)
	e, err := in.nextEvent(key, false)
	if err != nil {
		return err
	}

	p := in.machine.findPlan(e.values().Plan)
	if p == nil {
		return bad("%s has places, and no plan", key)
	}
	e.house = newHouse(p)
	e.house.block(e.values().Blocked)

	nextPlace := func() (place seating.Place) {
		cluster.Integer(c, &place, p.layout.Len()-1)
		return place
	}
	for number, booking := range e.bookings.All() {
		if e.isNumbered(booking.category) {
			e.house.seatTicket(number, nextPlace())
		}
	}
	for number, h := range e.holds.All() {
		if !e.isNumbered(h.category) {
			continue
		}
		places := make([]seating.Place, h.seats)
		for i := range places {
			places[i] = nextPlace()
		}
		e.house.seatHold(number, places)
	}
	return nil
}
