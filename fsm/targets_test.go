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

// wantRemoval compares the preview and the removal with the bookings' targets, and then their titles.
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
		h.want(dems.OK, own(dems.BookEvent, customer, event))
	}
}

func TestOwnEventRebooksByTitle(t *testing.T) {
	const removed = "seminar/TOR:h2"
	h := catalogueHarness(t)
	closed := titledOn("Hamlet", "2031-01-16")
	closed.Closes = testTime
	h.do(
		put("seminar/TOR:earlier", 9, titledOn("Hamlet", "2031-01-14")), put(removed, 9, titledOn("Hamlet", "2031-01-15")),
		put("seminar/TOR:peter", 9, titledOn("Peter Pan", "2031-01-16")), put("seminar/TOR:closed", 9, closed),
		put("tradeshow/TOR:type", 9, titledOn("Hamlet", "2031-01-16")), put("seminar/MTL:city", 9, titledOn("Hamlet", "2031-01-16")),
		put("seminar/TORM180131", 1, dems.Details{Title: "Hamlet"}), put("seminar/TOR:h3", 2, titledOn("Lear", "2031-01-17")),
		put("seminar/TOR:h3", 0, dems.Details{Title: "Hamlet"}),
	)
	h.bookAll("seminar/TOR:h3", "TORC:1")
	h.bookAll(removed, "TORC:1", "TORC:2", "TORC:3")

	h.wantRemoval(removeTo(removed, ""), "TORC:1>TORM180131 TORC:2>TOR:h3 TORC:3> TOR:h3=Hamlet TORM180131=Hamlet")
	if !factsOf(t, h.last.Facts)[0].Captioned {
		t.Error("the fact is not captioned")
	}
}

func TestShortEventRebooksToShortEvents(t *testing.T) {
	h := catalogueHarness(t)
	h.do(put(show, 1, dems.Details{Title: "Jazz"}), put("seminar/TOR:jazz", 1, titledOn("Jazz", "2019-05-11")),
		put("seminar/TORM120519", 1, dems.Details{Title: "Rock"}))
	h.bookAll(show, "TORC:1")
	h.wantRemoval(removeTo(show, ""), "TORC:1>TORM120519 TORM120519=Rock")
}

func TestRemovalToANamedEvent(t *testing.T) {
	const target = "play/TOR:earlier"
	h := catalogueHarness(t)
	closed := titledOn("Lear", "2019-04-01")
	closed.Closes = testTime
	h.do(addType("play", ""), put(show, 9, dems.Details{}), put("seminar/TORA100519", 9, dems.Details{}),
		put(target, 2, titledOn("Lear", "2019-04-01")), put("play/TOR:april", 1, on("2019-04-02")))
	h.change(limitChange(new(1)))
	h.bookAll(target, "TORC:has")
	h.bookAll("play/TOR:april", "MTLC:limit")
	h.bookAll(show, "TORC:has", "MTLC:limit", "MTLC:fits", "TORC:late")
	h.want(dems.OK, put(target, 0, closed))

	h.want(dems.SameEvent, removeTo(show, show))
	h.want(dems.EventNotFound, removeTo(show, "play/TOR:missing"))
	h.want(dems.MalformedRequest, removeTo(show, "play/MTL:earlier"))
	h.wantRemoval(removeTo(show, target), "TORC:has> MTLC:limit> MTLC:fits>TOR:earlier TORC:late> TOR:earlier=Lear")
}

// TestRemovalPassesOverBarredMonths has more events in a month than are looked at at once.
func TestRemovalPassesOverBarredMonths(t *testing.T) {
	const removed = "seminar/TOR:first"
	h := catalogueHarness(t)
	h.change(limitChange(new(1)))
	commands := []dems.Command{put(removed, 9, on("2030-12-31")), put("seminar/TOR:february", 1, on("2031-02-01"))}
	for i := range 3 * targetsAtOnce {
		commands = append(commands, put(fmt.Sprintf("seminar/TOR:j%03d", i), 1, on("2031-01-15")))
	}
	h.do(commands...)
	h.bookAll("seminar/TOR:j100", "MTLC:barred")
	h.bookAll("seminar/TOR:j101", "MTLC:too")
	h.bookAll("seminar/TOR:j000", "TORC:0")
	h.bookAll(removed, "TORC:1", "MTLC:barred", "MTLC:too", "MTLC:free", "TORC:2")

	h.wantRemoval(removeTo(removed, ""), "TORC:1>TOR:j001 MTLC:barred>TOR:february MTLC:too> MTLC:free>TOR:j002 "+
		"TORC:2>TOR:j003 TOR:j001= TOR:j002= TOR:j003= TOR:february=")

	h.change(limitChange(new(0)))
	h.wantRemoval(removeTo("seminar/TOR:j002", ""), "MTLC:free>")
}

func TestEventWithoutTitleHasNoTarget(t *testing.T) {
	s := newHallTill(t)
	s.ok(s.event("first", 1, on("2031-01-15")), s.event("second", 1, on("2031-01-16")), s.order("ann/a", 0, "first*1"))
	s.wantText(string(s.ok(s.removal("first", dems.Rebook)).Affected[0].Cause), "no_target")
}
