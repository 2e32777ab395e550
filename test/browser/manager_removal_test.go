//go:build linux

package browser

import (
	"fmt"
	"testing"

	"dems/frontend/rest"
)

// The options of a removal.
const (
	moveBookings   = "Move bookings to another event"
	cancelBookings = "Cancel all bookings"
)

// clustersChoice is the target of a removal that lets the cluster choose among later events.
const clustersChoice = ""

// moveBookingsTo selects where the bookings of an event that is being removed go.
func (w *window) moveBookingsTo(target string) {
	w.t.Helper()
	w.click(moveBookings)
	w.has(1, fmt.Sprintf("#target [value=%q]", target))
	w.fill("#target", target)
}

// TestManagerChoosesWhatRemovalDoes removes an event in May that has a repeat in October. The console must neither
// propose to move the guests, nor where to.
func TestManagerChoosesWhatRemovalDoes(t *testing.T) {
	t.Parallel()
	p := startConsoleProxy(t, startBrowser(t), rest.Config{})
	p.stageConcerts(nil)
	p.putEvent(otherConcert, eventFields{"date": "2033-10-20"})
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)

	// Without guests there is nothing to choose, until the first one books.
	w.click(removeEventButton)
	w.has(1, "[data-do=remove]:enabled")
	w.has(0, "[name=fate]")
	p.book(visitor, concert)
	w.has(3, "[name=fate]:not(:checked)")
	w.has(1, "[data-do=remove]:disabled")
	w.lacks("if you remove it")
	w.auditLayouts("removal-unchosen", "[data-key=removal]")

	w.click(moveBookings)
	w.has(1, fmt.Sprintf("#target [value=%q]", otherConcert))
	w.has(1, "#target :checked:disabled") // the prompt to choose
	w.has(1, "[data-do=remove]:disabled")
	w.auditLayouts("removal-no-target", "[data-key=removal]")
	w.fill("#target", otherConcert)
	w.shows("Remove event (move 1, cancel 0)")

	// An earlier choice isn't preselected either.
	w.click("Keep the event")
	w.click(removeEventButton)
	w.has(3, "[name=fate]:not(:checked)")
	p.expectWrites(0)

	w.click(cancelBookings)
	w.click("Remove event (move 0, cancel 1)")
	w.clickOn("[data-do=confirm]")
	w.shows("0 bookings moved, 1 cancelled.")
	p.expectEvent(otherConcert, `"booked":0`)
}
