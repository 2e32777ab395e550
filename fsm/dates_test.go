package fsm

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"dems"
)

func dateOf(text string) dems.Date {
	date, ok := dems.ParseDate(text)
	if !ok {
		panic("no date: " + text)
	}
	return date
}

func onDate(date string) dems.Details { return dems.Details{Date: dateOf(date)} }

func during(first, last string) dems.Details {
	return dems.Details{Date: dateOf(first), EndDate: dateOf(last)}
}

func TestDatesAreChecked(t *testing.T) {
	const event = "seminar/TOR:a"
	h := level3Harness(t)
	// An event with a custom ID needs a date, and must not end before it begins.
	h.want(dems.MalformedRequest, putEvent(event, 1, dems.Details{}))
	h.want(dems.MalformedRequest, putEvent(event, 1, dems.Details{Title: "No date"}))
	h.want(dems.OK, putEvent(event, 1, during("2031-01-15", "2031-01-17")))
	h.want(dems.MalformedRequest, putEvent(event, omitCapacity, onDate("2031-01-18")))
	h.want(dems.MalformedRequest, putEvent(event, omitCapacity, dems.Details{EndDate: dateOf("2031-01-14")}))

	cleared := putEvent(event, omitCapacity, dems.Details{})
	cleared.Patch = dems.NewPatch(dems.Details{}, dems.ParamDate)
	h.want(dems.MalformedRequest, cleared)

	// The short ID of show, TORM100519, contains its date, 2019-05-10. That date can't change, and isn't stored again.
	h.want(dems.MalformedRequest, putEvent(show, 1, onDate("2019-05-11")))
	h.want(dems.MalformedRequest, putEvent(show, 1, dems.Details{EndDate: dateOf("2019-05-09")}))
	if view := h.want(dems.OK, putEvent(show, 1, onDate("2019-05-10"))).Event; view.Details != nil {
		t.Errorf("a short ID stores %+v", *view.Details)
	}
}

func TestNewDateKeepsSeatsAndCountsInItsMonth(t *testing.T) {
	const moved, customer = "seminar/MTL:moved", "TORC:1"
	h := level3Harness(t)
	h.change(monthlyLimitChange(new(1)))
	h.do(putEvent(moved, 2, onDate("2031-01-15")), putEvent("seminar/MTL:jan", 1, onDate("2031-01-20")),
		putEvent("seminar/MTL:feb", 1, onDate("2031-02-10")), putEvent("seminar/MTL:feb2", 1, onDate("2031-02-11")),
		holdSeat("TORC:held", moved, time.Minute), commandBy(dems.BookEvent, customer, moved), commandBy(dems.JoinWaitlist, "TORC:waits", moved),
		commandBy(dems.BookEvent, customer, "seminar/MTL:feb"))
	h.want(dems.MonthlyLimit, commandBy(dems.BookEvent, customer, "seminar/MTL:jan"))
	snapshot := h.machine.Snapshot()
	written := snapshotBytes(t, snapshot)

	h.want(dems.OK, putEvent(moved, omitCapacity, onDate("2031-02-20")))
	if !bytes.Equal(snapshotBytes(t, snapshot), written) || snapshot.Recompute() != snapshot.Digest() {
		t.Error("a snapshot from before has changed")
	}

	schedule, version := h.query(dems.OK, commandBy(dems.GetBookingSchedule, customer, show))
	h.wantText(schedule.Bookings, "[seminar/MTL:feb seminar/MTL:moved]")
	h.wantText(schedule.Captions[1].Date, "2031-02-20")
	if version != h.index {
		t.Errorf("the schedule has version %d at %d", version, h.index)
	}

	// The moved event now counts towards the limit of February, so January is free.
	h.restart()
	h.want(dems.OK, commandBy(dems.BookEvent, customer, "seminar/MTL:jan"))
	h.want(dems.MonthlyLimit, commandBy(dems.BookEvent, "TORC:held", "seminar/MTL:feb2"))
	h.want(dems.OK, commandBy(dems.CancelEvent, customer, moved))
	h.wantEffects(h.effects(), "TORC:waits booked waitlist")
}

// When an event's date, time or venue changes, the history records the previous values and who has seats, so that they
// can be told. The title and the capacity don't count, so the recorded title is always empty.
func TestChangeOfAppointmentNamesHolders(t *testing.T) {
	const event = "seminar/TOR:a"
	h := level3Harness(t)
	// announced updates the event. It returns the former date, time, venue and title that the history records, followed
	// by the customers with seats, or "" if the history records no former details.
	announced := func(capacity uint32, details dems.Details) string {
		h.want(dems.OK, putEvent(event, capacity, details))
		fact := factsOf(t, h.last.Facts)[0]
		if fact.Before == nil {
			return ""
		}
		return fmt.Sprintf("%s %s %q %q %s", fact.Before.Date, fact.Before.StartTime, fact.Before.Venue, fact.Before.Title, fact.Holders)
	}

	h.wantText(announced(2, onDate("2031-01-15")), "")
	h.do(holdSeat("TORC:held", event, time.Minute), commandBy(dems.BookEvent, "TORC0001", event), commandBy(dems.JoinWaitlist, "TORC:waits", event))
	h.wantText(announced(omitCapacity, dems.Details{Title: "Hamlet", Date: dateOf("2031-01-15")}), "")
	h.wantText(announced(omitCapacity, dems.Details{Venue: "Hall"}), `2031-01-15  "" "" [TORC0001 TORC:held]`)
	h.wantText(announced(omitCapacity, dems.Details{StartTime: dems.NewTimeOfDay(19, 0)}), `2031-01-15  "Hall" "" [TORC0001 TORC:held]`)

	// The third seat goes to TORC:waits, who isn't listed, having had no seat before this change.
	h.wantText(announced(3, onDate("2031-01-16")), `2031-01-15 19:00 "Hall" "" [TORC0001 TORC:held]`)
	h.wantEffects(h.effects(), "TORC:waits booked waitlist")
	h.wantText(announced(4, dems.Details{}), "")
}
