package fsm

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// TestPlacesAgainstModel covers the rules of seating plans. These tests add the cases that it seldom or never reaches.
// A seat is named section/row/number, so "//7" is seat 7 of a plan without sections and rows.

// level4Scenario returns a scenario at level 4.
func level4Scenario(t testing.TB) scenario {
	s := level3Scenario(t)
	s.raiseToLevel4WithSecret(1)
	return s
}

func (s scenario) raiseToLevel4WithSecret(secret byte) {
	s.t.Helper()
	raise := raiseToLevel(cluster.Level4)
	raise.Secret[0] = secret
	if refused := s.change(raise); refused != "" {
		s.t.Fatal(refused)
	}
}

func (scenario) plan(id dems.PlanID, rows ...dems.PlanRow) dems.Command {
	return dems.Command{Op: dems.PutPlan, By: user(testManager), Plan: &dems.Plan{ID: id, Rows: rows}}
}

// picking returns a putOrder whose first item picks places.
func picking(order dems.Command, places dems.PlaceList) dems.Command {
	(*order.Items)[0].Places = places
	return order
}

func TestPlanBeyondTheLimitsOfAnEvent(t *testing.T) {
	s := level4Scenario(t)
	var rows []dems.PlanRow
	for i := range dems.MaxCategories {
		rows = append(rows, dems.PlanRow{Category: fmt.Sprint("c", i), Places: fmt.Sprint(i)})
	}
	s.ok(s.plan("TOR:all", rows...), s.plan("TOR:one", rows[0]), s.event("hamlet", 1, dems.Details{Plan: "TOR:all"}))

	// With the plan's own, these would be one category more than MaxCategories, and one seat more than MaxCapacity.
	s.wantCode(dems.UnknownCategory, s.event("hamlet", omitCapacity, dems.Details{Categories: "standing=1"}))
	s.wantCode(dems.InvalidCapacity, s.event("hamlet", omitCapacity, dems.Details{Plan: "TOR:one", Categories: "standing=1000000"}))
}

func TestTooManyPlans(t *testing.T) {
	s := level4Scenario(t)
	s.machine.limits.places = 10 // for all plans together
	s.want(dems.OK, s.plan("TOR:a", dems.PlanRow{Places: "1-6"}))
	s.want(dems.TooManyPlans, s.plan("TOR:b", dems.PlanRow{Places: "1-5"}))
	s.want(dems.OK, s.plan("TOR:a", dems.PlanRow{Places: "1-10"}))
	s.want(dems.TooManyPlans, s.plan("TOR:a", dems.PlanRow{Places: "1-11"}))

	s.machine.limits = defaultLimits()
	for i := range dems.MaxPlans - 2 { // with TOR:a, that leaves room for one more
		s.machine.addPlan(drawnPlan{plan: newPlan(dems.Plan{ID: dems.PlanID(fmt.Sprint("TOR:", i)), Rows: []dems.PlanRow{{Places: "1"}}})})
	}
	s.want(dems.OK, s.plan("TOR:b", dems.PlanRow{Places: "1"}))
	s.want(dems.TooManyPlans, s.plan("TOR:c", dems.PlanRow{Places: "1"}))
	s.want(dems.OK, s.plan("TOR:b", dems.PlanRow{Places: "2"}))
}

// hallScenario returns a scenario with every kind of record of level 4. Of a row of seven, an order has the places 2 and 3, a hold
// has 5, and 7 is blocked. One party waits for two adjacent seats, and another for any four. Ticket 1 is checked out.
func hallScenario(t testing.TB) scenario {
	s := level4Scenario(t)
	s.ok(s.plan("TOR:main", dems.PlanRow{Places: "1-7"}), s.event("hamlet", 7, dems.Details{Plan: "TOR:main", Blocked: "//7"}))
	s.ok(picking(s.bookOrder("ann/a", "hamlet*2"), "//2,//3"), picking(s.holdOrder("bob/b", time.Minute, "hamlet*1"), "//5"))
	s.wantCode(dems.NotTogether, withKey(s.seats(dems.BookEvent, "eve", "hamlet*2"), "k"))
	s.beginTerm(anySalt)

	four, out := s.seats(dems.JoinWaitlist, "joe", "hamlet*4"), s.scan("hamlet", s.ticketCode("ann", 1))
	four.Apart, out.Op = true, dems.CheckOut
	s.ok(s.seats(dems.JoinWaitlist, "eve", "hamlet*2"), four, s.scan("hamlet", out.Code), out)
	return s
}

func TestRestoreRefusesAnyChangedByteAtLevel4InBulk(t *testing.T) {
	refusesAnyChangedByte(t, hallScenario(t).machine)
}

// Each key is a part of the expected error. Internally, seats count from 0: tickets 1 and 2 have the seats 1 and 2, the
// hold has 4, and 0 is free.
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
			// Moving ticket 2 to seat 0 leaves two adjacent seats free, which the waiting pair should have got.
			e.seating.openHall().Release(2)
			e.seating.seatTicket(2, 0)
		},
	} {
		s := hallScenario(t)
		_, e := s.machine.find(s.item("hamlet").Event)
		damage(s.machine, e)

		if err := s.machine.CheckInvariants(); !errors.Is(err, errInvariant) || !strings.Contains(err.Error(), want) {
			t.Errorf("want errInvariant with %q, got %v", want, err)
		}
	}
}
