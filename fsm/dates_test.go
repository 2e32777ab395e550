package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"dems"
)

func dateOf(text string) dems.Date {
	date, ok := dems.ParseDate(text)
	if !ok {
		panic("no date: " + text)
	}
	return date
}

func on(date string) dems.Details { return dems.Details{Date: dateOf(date)} }

func during(first, last string) dems.Details {
	return dems.Details{Date: dateOf(first), EndDate: dateOf(last)}
}

func TestDatesAreChecked(t *testing.T) {
	const event = "seminar/TOR:a"
	h := catalogueHarness(t)
	h.want(dems.MalformedRequest, put(event, 1, dems.Details{}))
	h.want(dems.MalformedRequest, put(event, 1, dems.Details{Title: "No date"}))
	h.want(dems.OK, put(event, 1, during("2031-01-15", "2031-01-17")))
	h.want(dems.MalformedRequest, put(event, 0, on("2031-01-18")))
	h.want(dems.MalformedRequest, put(event, 0, dems.Details{EndDate: dateOf("2031-01-14")}))

	cleared := put(event, 0, dems.Details{})
	cleared.Patch = dems.NewPatch(dems.Details{}, dems.ParamDate)
	h.want(dems.MalformedRequest, cleared)

	h.want(dems.MalformedRequest, put(show, 1, on("2019-05-11")))
	h.want(dems.MalformedRequest, put(show, 1, dems.Details{EndDate: dateOf("2019-05-09")}))
	if view := h.want(dems.OK, put(show, 1, on("2019-05-10"))).Event; view.Details != nil {
		t.Errorf("a short ID stores %+v", *view.Details)
	}
}

func TestNewDateKeepsSeatsAndCountsInItsMonth(t *testing.T) {
	const moved, customer = "seminar/MTL:moved", "TORC:1"
	h := catalogueHarness(t)
	h.change(limitChange(new(1)))
	h.do(put(moved, 2, on("2031-01-15")), put("seminar/MTL:jan", 1, on("2031-01-20")),
		put("seminar/MTL:feb", 1, on("2031-02-10")), put("seminar/MTL:feb2", 1, on("2031-02-11")),
		holdSeat("TORC:held", moved, 60), own(dems.BookEvent, customer, moved), own(dems.JoinWaitlist, "TORC:waits", moved),
		own(dems.BookEvent, customer, "seminar/MTL:feb"))
	h.want(dems.MonthlyLimit, own(dems.BookEvent, customer, "seminar/MTL:jan"))
	snapshot := h.machine.Snapshot()
	written := snapshotBytes(t, snapshot)

	h.want(dems.OK, put(moved, 0, on("2031-02-20")))
	if !bytes.Equal(snapshotBytes(t, snapshot), written) || snapshot.Recompute() != snapshot.Digest() {
		t.Error("a snapshot from before has changed")
	}

	schedule, version := h.query(dems.OK, own(dems.GetBookingSchedule, customer, show))
	h.wantText(schedule.Bookings, "[seminar/MTL:feb seminar/MTL:moved]")
	h.wantText(schedule.Captions[1].Date, "2031-02-20")
	if version != h.index {
		t.Errorf("the schedule has version %d at %d", version, h.index)
	}

	h.restart()
	h.want(dems.OK, own(dems.BookEvent, customer, "seminar/MTL:jan"))
	h.want(dems.MonthlyLimit, own(dems.BookEvent, "TORC:held", "seminar/MTL:feb2"))
	h.want(dems.OK, own(dems.CancelEvent, customer, moved))
	h.wantEffects(h.effects(), "TORC:waits booked waitlist")
}

func TestChangeOfAppointmentNamesHolders(t *testing.T) {
	const event = "seminar/TOR:a"
	h := catalogueHarness(t)
	announced := func(capacity uint32, details dems.Details) string {
		h.want(dems.OK, put(event, capacity, details))
		fact := factsOf(t, h.last.Facts)[0]
		if fact.Before == nil {
			return ""
		}
		return fmt.Sprintf("%s %s %q %q %s", fact.Before.Date, fact.Before.StartTime, fact.Before.Venue, fact.Before.Title, fact.Holders)
	}

	h.wantText(announced(2, on("2031-01-15")), "")
	h.do(holdSeat("TORC:held", event, 60), own(dems.BookEvent, "TORC0001", event), own(dems.JoinWaitlist, "TORC:waits", event))
	h.wantText(announced(0, dems.Details{Title: "Hamlet", Date: dateOf("2031-01-15")}), "")
	h.wantText(announced(0, dems.Details{Venue: "Hall"}), `2031-01-15  "" "" [TORC0001 TORC:held]`)
	h.wantText(announced(0, dems.Details{StartTime: dems.NewTimeOfDay(19, 0)}), `2031-01-15  "Hall" "" [TORC0001 TORC:held]`)

	// A customer whom the same change serves had no seat before.
	h.wantText(announced(3, on("2031-01-16")), `2031-01-15 19:00 "Hall" "" [TORC0001 TORC:held]`)
	h.wantEffects(h.effects(), "TORC:waits booked waitlist")
	h.wantText(announced(4, dems.Details{}), "")
}
