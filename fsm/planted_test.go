//go:build planted

package fsm

import (
	"testing"
	"time"

	"dems"
	"dems/test/planted"
)

// Package planted injects bugs on purpose, to prove that other tests find them. The tests below check that each bug
// takes effect, so they expect wrong behaviour.

// The bug forgets batches and idempotency keys, so a retry is executed again instead of being replayed.
func TestPlantedLostRecord(t *testing.T) {
	defer planted.Plant(planted.LostRecord)()
	h := newHarness(t)
	h.propose(testSession, 1, add("TORM0001", "seminar", "TORM100519", 5))
	first, _ := h.propose(testSession, 2, book("TORC0001", "seminar", "TORM100519"))
	if first[0].Outcome != dems.Booked || bookedSeats(h, "seminar", "TORM100519") != 1 {
		t.Errorf("a batch that is proposed once: %+v", first)
	}
	// A new leader is given it again.
	if again, _ := h.propose(testSession, 2, book("TORC0001", "seminar", "TORM100519")); len(again) != 1 || again[0].Code != dems.AlreadyBooked {
		t.Errorf("proposed again: %+v", again)
	}
	h.batch = 2 // continue after the two batches above
	command := book("TORC0002", "seminar", "TORM100519")
	command.Key = "key"
	h.want(dems.OK, command)
	h.want(dems.AlreadyBooked, command) // the client asks again
}

// The bug still counts cancelled and swapped bookings towards the limit of three foreign events a month.
func TestPlantedMonthlyLimit(t *testing.T) {
	defer planted.Plant(planted.MonthlyLimit)()
	h := newHarness(t)
	events := []string{"MTLM010519", "MTLM020519", "MTLM030519", "MTLM040519", "MTLM050519"}
	for _, id := range append(events, "MTLM010619", "TORM010519") {
		h.want(dems.OK, add(id[:3]+"M0001", "seminar", id, 5))
	}
	for _, id := range events[:3] {
		h.want(dems.OK, book("TORC0001", "seminar", id))
	}
	h.want(dems.MonthlyLimit, book("TORC0001", "seminar", events[3])) // which is right
	h.want(dems.OK, book("TORC0001", "seminar", "MTLM010619"))
	h.want(dems.OK, book("TORC0001", "seminar", "TORM010519"))
	h.want(dems.OK, cancel("TORC0001", "seminar", events[0]))
	h.want(dems.MonthlyLimit, book("TORC0001", "seminar", events[3]))
	h.want(dems.OK, book("TORC0002", "seminar", events[0]))
	h.want(dems.OK, book("TORC0002", "seminar", events[1]))
	swap := func(code dems.Code, old, new string) {
		h.want(code, dems.Command{
			Op: dems.SwapEvent, By: user("TORC0002"), Customer: user("TORC0002"), OldEvent: key("seminar", old), Event: key("seminar", new),
		})
	}
	swap(dems.OK, events[1], events[2])
	swap(dems.MonthlyLimit, events[2], events[3]) // although it holds two
}

// The bug serves the last of the two waiting customers, instead of TORC0001.
func TestPlantedOvertaken(t *testing.T) {
	defer planted.Plant(planted.Overtaken)()
	h := soldOut(t, dems.Details{}, 2)
	h.want(dems.OK, commandBy(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0002 booked waitlist")
}

// The bug releases a hold two seconds early.
func TestPlantedEarlyExpiry(t *testing.T) {
	defer planted.Plant(planted.EarlyExpiry)()
	h := level2Harness(t)
	h.do(putEvent(show, 1, dems.Details{}), holdSeat("TORC0001", show, 10*time.Second))
	h.wantEffects(h.tick(8*time.Second), "TORC0001 released expired")
}

// The bug still counts event a in January after it has moved to February.
func TestPlantedFormerMonth(t *testing.T) {
	defer planted.Plant(planted.FormerMonth)()
	h := level3Harness(t)
	h.change(monthlyLimitChange(new(1)))
	h.do(putEvent("seminar/MTL:a", 1, onDate("2031-01-15")), putEvent("seminar/MTL:b", 1, onDate("2031-01-16")),
		commandBy(dems.BookEvent, "TORC:1", "seminar/MTL:a"), putEvent("seminar/MTL:a", omitCapacity, onDate("2031-02-15")))
	h.want(dems.MonthlyLimit, commandBy(dems.BookEvent, "TORC:1", "seminar/MTL:b"))
}

// The bug rebooks a customer of Hamlet to an event with another title.
func TestPlantedAnyTitle(t *testing.T) {
	defer planted.Plant(planted.AnyTitle)()
	h := level3Harness(t)
	h.do(putEvent("seminar/TOR:a", 1, titledOn("Hamlet", "2031-01-15")), putEvent("seminar/TOR:b", 1, titledOn("Lear", "2031-01-16")))
	h.bookAll("seminar/TOR:a", "TORC:1")
	h.wantRemoval(removeTo("seminar/TOR:a", ""), "TORC:1>TOR:b TOR:b=Lear")
}

// The bug ignores the setting, so a foreign booking succeeds despite a limit of 0.
func TestPlantedFixedLimit(t *testing.T) {
	defer planted.Plant(planted.FixedLimit)()
	h := level3Harness(t)
	h.change(monthlyLimitChange(new(0)))
	h.want(dems.OK, putEvent(show, 1, dems.Details{}))
	h.bookAll(show, "MTLC:1")
}
