//go:build planted

package fsm

import (
	"testing"
	"time"

	"dems"
	"dems/test/planted"
)

// The tests below show the effect of each planted bug. None shows as long as nothing unusual
// happens.

func TestPlantedLostRecord(t *testing.T) {
	defer planted.Plant(planted.LostRecord)()
	h := newHarness(t)
	h.propose(testSession, 1, add("TORM0001", "seminar", "TORM100519", 5))
	first, _ := h.propose(testSession, 2, book("TORC0001", "seminar", "TORM100519"))
	if first[0].Outcome != dems.Booked || seats(h, "seminar", "TORM100519") != 1 {
		t.Errorf("a batch that is proposed once: %+v", first)
	}
	// A new leader is given it again.
	if again, _ := h.propose(testSession, 2, book("TORC0001", "seminar", "TORM100519")); len(again) != 1 || again[0].Code != dems.AlreadyBooked {
		t.Errorf("proposed again: %+v", again)
	}
	h.batch = 2
	command := book("TORC0002", "seminar", "TORM100519")
	command.Key = "key"
	h.want(dems.OK, command)
	h.want(dems.AlreadyBooked, command) // the client asks again
}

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

func TestPlantedOvertaken(t *testing.T) {
	defer planted.Plant(planted.Overtaken)()
	h := soldOut(t, dems.Details{}, 2)
	h.want(dems.OK, own(dems.CancelEvent, "TORC0000", show))
	h.wantEffects(h.effects(), "TORC0002 booked waitlist")
}

func TestPlantedEarlyExpiry(t *testing.T) {
	defer planted.Plant(planted.EarlyExpiry)()
	h := boxOfficeHarness(t)
	h.do(put(show, 1, dems.Details{}), holdSeat("TORC0001", show, 10))
	h.wantEffects(h.tick(8*time.Second), "TORC0001 released expired")
}

func TestPlantedFormerMonth(t *testing.T) {
	defer planted.Plant(planted.FormerMonth)()
	h := catalogueHarness(t)
	h.change(limitChange(new(1)))
	h.do(put("seminar/MTL:a", 1, on("2031-01-15")), put("seminar/MTL:b", 1, on("2031-01-16")),
		own(dems.BookEvent, "TORC:1", "seminar/MTL:a"), put("seminar/MTL:a", 0, on("2031-02-15")))
	h.want(dems.MonthlyLimit, own(dems.BookEvent, "TORC:1", "seminar/MTL:b"))
}

func TestPlantedAnyTitle(t *testing.T) {
	defer planted.Plant(planted.AnyTitle)()
	h := catalogueHarness(t)
	h.do(put("seminar/TOR:a", 1, titledOn("Hamlet", "2031-01-15")), put("seminar/TOR:b", 1, titledOn("Lear", "2031-01-16")))
	h.bookAll("seminar/TOR:a", "TORC:1")
	h.wantRemoval(removeTo("seminar/TOR:a", ""), "TORC:1>TOR:b TOR:b=Lear")
}

func TestPlantedFixedLimit(t *testing.T) {
	defer planted.Plant(planted.FixedLimit)()
	h := catalogueHarness(t)
	h.change(limitChange(new(0)))
	h.want(dems.OK, put(show, 1, dems.Details{}))
	h.bookAll(show, "MTLC:1")
}
