package fsm

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// TestPlacesAgainstModel proves the rules of plans and places. These tests have what it seldom or never reaches.

// newHallTill returns a till at level 4.
func newHallTill(t testing.TB) till {
	s := newTill(t)
	s.raiseToLevel4(1)
	return s
}

func (s till) raiseToLevel4(secret byte) {
	s.t.Helper()
	raise := raiseOf("")
	raise.Level, raise.Secret[0] = cluster.Level4, secret
	if refused := s.change(raise); refused != "" {
		s.t.Fatal(refused)
	}
}

func (till) plan(id dems.PlanID, rows ...dems.PlanRow) dems.Command {
	return dems.Command{Op: dems.PutPlan, By: user(tillManager), Plan: &dems.Plan{ID: id, Rows: rows}}
}

// picking returns a putOrder whose first item picks places.
func picking(order dems.Command, places dems.PlaceList) dems.Command {
	(*order.Items)[0].Places = places
	return order
}

func TestPlanBeyondTheLimitsOfAnEvent(t *testing.T) {
	s := newHallTill(t)
	var rows []dems.PlanRow
	for i := range dems.MaxCategories {
		rows = append(rows, dems.PlanRow{Category: fmt.Sprint("c", i), Places: fmt.Sprint(i)})
	}
	s.ok(s.plan("TOR:all", rows...), s.plan("TOR:one", rows[0]), s.event("hamlet", 1, dems.Details{Plan: "TOR:all"}))

	s.step(dems.UnknownCategory, s.event("hamlet", 0, dems.Details{Categories: "standing=1"}))
	s.step(dems.InvalidCapacity, s.event("hamlet", 0, dems.Details{Plan: "TOR:one", Categories: "standing=1000000"}))
}

func TestTooManyPlans(t *testing.T) {
	s := newHallTill(t)
	s.machine.limits.places = 10
	s.want(dems.OK, s.plan("TOR:a", dems.PlanRow{Places: "1-6"}))
	s.want(dems.TooManyPlans, s.plan("TOR:b", dems.PlanRow{Places: "1-5"}))
	s.want(dems.OK, s.plan("TOR:a", dems.PlanRow{Places: "1-10"}))
	s.want(dems.TooManyPlans, s.plan("TOR:a", dems.PlanRow{Places: "1-11"}))

	s.machine.limits = defaultLimits()
	for i := range dems.MaxPlans - 2 {
		s.machine.addPlan(drawnPlan{plan: newPlan(dems.Plan{ID: dems.PlanID(fmt.Sprint("TOR:", i)), Rows: []dems.PlanRow{{Places: "1"}}})})
	}
	s.want(dems.OK, s.plan("TOR:b", dems.PlanRow{Places: "1"}))
	s.want(dems.TooManyPlans, s.plan("TOR:c", dems.PlanRow{Places: "1"}))
	s.want(dems.OK, s.plan("TOR:b", dems.PlanRow{Places: "2"}))
}

// hallTill returns a till with every kind of record of level 4. Of a row of seven, an order has the places 2 and 3, a hold
// has 5, and 7 is blocked. A pair waits for a gap, and four wait for any places.
func hallTill(t testing.TB) till {
	s := newHallTill(t)
	s.ok(s.plan("TOR:main", dems.PlanRow{Places: "1-7"}), s.event("hamlet", 7, dems.Details{Plan: "TOR:main", Blocked: "//7"}))
	s.ok(picking(s.order("ann/a", 0, "hamlet*2"), "//2,//3"), picking(s.order("bob/b", 60, "hamlet*1"), "//5"))
	s.step(dems.NotTogether, withKey(s.seats(dems.BookEvent, "eve", "hamlet*2"), "k"))
	s.beginTerm(7)

	four, out := s.seats(dems.JoinWaitlist, "joe", "hamlet*4"), s.scan("hamlet", s.code("ann", 1))
	four.Apart, out.Op = true, dems.CheckOut
	s.ok(s.seats(dems.JoinWaitlist, "eve", "hamlet*2"), four, s.scan("hamlet", out.Code), out)
	return s
}

func TestRestoreRefusesAnyChangedByteAtLevel4InBulk(t *testing.T) {
	refusesAnyChangedByte(t, hallTill(t).machine)
}

func TestDamageAtLevel4IsFound(t *testing.T) {
	for want, damage := range map[string]func(*Machine, *event){
		"is taken twice":             func(_ *Machine, e *event) { e.seating.tickets.Set(1, packed.NewUint32(4)) },
		"no place of its category":   func(_ *Machine, e *event) { e.seating.tickets.Delete(1) },
		"are not those of its seats": func(_ *Machine, e *event) { e.seating.openHall().Take(0) },
		"lacks its plan":             func(m *Machine, _ *event) { m.plans = nil },
		"are outside":                func(_ *Machine, e *event) { e.outside = 0 },
		"salt 1 of codes":            func(m *Machine, _ *event) { m.codes.salts[1].first++ },
		"an impossible revision":     func(m *Machine, _ *event) { m.lastOrderRevision-- },
		"somebody is waiting for 2": func(_ *Machine, e *event) {
			e.seating.openHall().Release(2)
			e.seating.seatTicket(2, 0)
		},
	} {
		s := hallTill(t)
		_, e := s.machine.find(s.item("hamlet").Event)
		damage(s.machine, e)

		if err := s.machine.CheckInvariants(); !errors.Is(err, errInvariant) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", want, err)
		}
	}
}
