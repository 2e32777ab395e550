package fsm

import (
	"fmt"
	"strings"
	"testing"

	"dems"
)

// removeTo returns a removal that rebooks: to a target, unless that is "".
func removeTo(event, target string) dems.Command {
	eventType, id, _ := strings.Cut(event, "/")
	command := remove(id[:3]+"M0001", eventType, id, dems.Rebook)
	if eventType, id, named := strings.Cut(target, "/"); named {
		command.To = key(eventType, id)
	}
	return command
}

func titledOn(title, date string) dems.Details { return dems.Details{Title: title, Date: dateOf(date)} }

// wantRemoval checks both the preview and the removal. want has "customer>event" for each booking that moves, or
// "customer>" if it is cancelled. After those, it has "event=title" for each event that receives bookings.
func (h *harness) wantRemoval(command dems.Command, want string) {
	h.t.Helper()
	preview := command
	preview.Op = dems.PreviewRemoval
	previewed, _ := h.query(dems.OK, preview)

	for _, result := range []dems.Result{previewed, h.want(dems.OK, command)} {
		var parts []string
		for _, a := range result.Affected {
			parts = append(parts, fmt.Sprint(a.Customer, ">", a.Event.ID))
		}
		for _, caption := range result.Captions {
			parts = append(parts, fmt.Sprint(caption.Event.ID, "=", caption.Title))
		}
		h.wantText(strings.Join(parts, " "), want)
	}
}

func (h *harness) bookAll(event string, customers ...string) {
	h.t.Helper()
	for _, customer := range customers {
		h.want(dems.OK, commandBy(dems.BookEvent, customer, event))
	}
}

func TestOwnEventRebooksByTitle(t *testing.T) {
	const removed = "seminar/TOR:h2"
	h := level3Harness(t)
	closed := titledOn("Hamlet", "2031-01-16")
	closed.Closes = testTime
	h.do(
		putEvent("seminar/TOR:earlier", 9, titledOn("Hamlet", "2031-01-14")), putEvent(removed, 9, titledOn("Hamlet", "2031-01-15")),
		putEvent("seminar/TOR:peter", 9, titledOn("Peter Pan", "2031-01-16")), putEvent("seminar/TOR:closed", 9, closed),
		putEvent("tradeshow/TOR:type", 9, titledOn("Hamlet", "2031-01-16")), putEvent("seminar/MTL:city", 9, titledOn("Hamlet", "2031-01-16")),
		putEvent("seminar/TORM180131", 1, dems.Details{Title: "Hamlet"}), putEvent("seminar/TOR:h3", 2, titledOn("Lear", "2031-01-17")),
		putEvent("seminar/TOR:h3", omitCapacity, dems.Details{Title: "Hamlet"}),
	)
	h.bookAll("seminar/TOR:h3", "TORC:1")
	h.bookAll(removed, "TORC:1", "TORC:2", "TORC:3")

	// Only h3 and TORM180131 (18 January) are later, on sale, and of the same title, type and city. Each has one free
	// seat. Customer 1 has booked h3 already, and nothing is left for customer 3.
	h.wantRemoval(removeTo(removed, ""), "TORC:1>TORM180131 TORC:2>TOR:h3 TORC:3> TOR:h3=Hamlet TORM180131=Hamlet")
	if !factsOf(t, h.last.Facts)[0].Captioned { // it makes the change feed show the event's title and date
		t.Error("the fact is not captioned")
	}
}

func TestShortEventRebooksToShortEvents(t *testing.T) {
	h := level3Harness(t)
	h.do(putEvent(show, 1, dems.Details{Title: "Jazz"}), putEvent("seminar/TOR:jazz", 1, titledOn("Jazz", "2019-05-11")),
		putEvent("seminar/TORM120519", 1, dems.Details{Title: "Rock"}))
	h.bookAll(show, "TORC:1")
	h.wantRemoval(removeTo(show, ""), "TORC:1>TORM120519 TORM120519=Rock")
}

func TestRemovalToANamedEvent(t *testing.T) {
	const target = "play/TOR:earlier"
	h := level3Harness(t)
	closed := titledOn("Lear", "2019-04-01")
	closed.Closes = testTime
	h.do(addType("play", ""), putEvent(show, 9, dems.Details{}), putEvent("seminar/TORA100519", 9, dems.Details{}),
		putEvent(target, 2, titledOn("Lear", "2019-04-01")), putEvent("play/TOR:april", 1, onDate("2019-04-02")))
	h.change(monthlyLimitChange(new(1)))
	h.bookAll(target, "TORC:has")
	h.bookAll("play/TOR:april", "MTLC:limit")
	h.bookAll(show, "TORC:has", "MTLC:limit", "MTLC:fits", "TORC:late")
	h.want(dems.OK, putEvent(target, omitCapacity, closed))

	h.want(dems.SameEvent, removeTo(show, show))
	h.want(dems.EventNotFound, removeTo(show, "play/TOR:missing"))
	h.want(dems.MalformedRequest, removeTo(show, "play/MTL:earlier"))
	// An explicit target may be earlier, closed and of another type. The first customer has booked it already, the
	// second is at the monthly limit for April, and the third takes its last seat.
	h.wantRemoval(removeTo(show, target), "TORC:has> MTLC:limit> MTLC:fits>TOR:earlier TORC:late> TOR:earlier=Lear")
}

// TestRemovalPassesOverBarredMonths rebooks two customers who have reached the monthly limit for January. The search
// has to skip that month, which has more events than it loads at a time. February has a seat for only one of them.
func TestRemovalPassesOverBarredMonths(t *testing.T) {
	const removed = "seminar/TOR:first"
	h := level3Harness(t)
	h.change(monthlyLimitChange(new(1)))
	commands := []dems.Command{putEvent(removed, 9, onDate("2030-12-31")), putEvent("seminar/TOR:february", 1, onDate("2031-02-01"))}
	for i := range 3 * targetsAtOnce {
		commands = append(commands, putEvent(fmt.Sprintf("seminar/TOR:j%03d", i), 1, onDate("2031-01-15")))
	}
	h.do(commands...)
	h.bookAll("seminar/TOR:j100", "MTLC:barred")
	h.bookAll("seminar/TOR:j101", "MTLC:too")
	h.bookAll("seminar/TOR:j000", "TORC:0")
	h.bookAll(removed, "TORC:1", "MTLC:barred", "MTLC:too", "MTLC:free", "TORC:2")

	h.wantRemoval(removeTo(removed, ""), "TORC:1>TOR:j001 MTLC:barred>TOR:february MTLC:too> MTLC:free>TOR:j002 "+
		"TORC:2>TOR:j003 TOR:j001= TOR:j002= TOR:j003= TOR:february=")

	h.change(monthlyLimitChange(new(0)))
	h.wantRemoval(removeTo("seminar/TOR:j002", ""), "MTLC:free>")
}

func TestEventWithoutTitleHasNoTarget(t *testing.T) {
	s := level4Scenario(t)
	s.ok(s.event("first", 1, onDate("2031-01-15")), s.event("second", 1, onDate("2031-01-16")), s.bookOrder("ann/a", "first*1"))
	s.wantText(string(s.ok(s.removal("first", dems.Rebook)).Affected[0].Cause), "no_target")
}
