package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/seating"
)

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
	case at < len(m.plans) || at == dems.MaxPlans: // plans are sorted by ID, so each belongs at the end
		return bad("plan %s is out of order, or one too many", read.ID)
	}

	m.plans = append(m.plans, p)
	return nil
}

// readTakenPlacesHead returns the event whose taken places follow.
func (in *snapshotReader) readTakenPlacesHead(c *cluster.Codec) (*event, error) {
	var key dems.EventKey
	takenPlacesHeadFields(c, &key)
	return in.nextEvent(key, false)
}

// placeReceiver gets the places of an event from readTakenPlaces.
type placeReceiver interface {
	seatTicket(number uint64, place seating.Place)
	seatHold(number uint64, places []seating.Place)
}

// readTakenPlaces reads the places of the tickets and holds of e in the categories that isNumbered accepts, and passes
// them to a receiver. None may be above highest.
func readTakenPlaces(c *cluster.Codec, e *event, isNumbered func(category) bool, highest int, to placeReceiver) {
	for number, booking := range e.bookings.All() {
		if isNumbered(booking.category) {
			var place seating.Place
			takenPlaceFields(c, &place, highest)
			to.seatTicket(number, place)
		}
	}
	for number, h := range e.holds.All() {
		if isNumbered(h.category) {
			places := make([]seating.Place, h.seats)
			for i := range places {
				takenPlaceFields(c, &places[i], highest)
			}
			to.seatHold(number, places)
		}
	}
}

// takeTakenPlaces reads which places the tickets and holds of one event have. It leaves it to CheckInvariants to find
// places that are taken twice or are in the wrong category.
func (in *snapshotReader) takeTakenPlaces(c *cluster.Codec) error {
	e, err := in.readTakenPlacesHead(c)
	if err != nil {
		return err
	}

	p := in.machine.findPlan(e.values().Plan)
	if p == nil {
		return bad("%s has places, and no plan", e.key)
	}
	e.seating = newEventSeating(p)
	e.seating.block(e.values().Blocked)

	readTakenPlaces(c, e, e.isNumbered, p.layout.Len()-1, e.seating)
	return nil
}
