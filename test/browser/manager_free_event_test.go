//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
)

// The titles of the parts that are folded away for a plain free event.
const (
	ticketingFold = "Seating and tickets"
	salesFold     = "Sales times and waiting list"
	eventIDFold   = "Event ID"
	setupFold     = "Setup"
)

// summaryOf returns an expression for the summary of the folded part with a title.
func summaryOf(title string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('summary')].find(({textContent}) => textContent === %q)`, title)
}

// unfold opens a folded part, which must be closed.
func (w *window) unfold(title string) {
	w.t.Helper()
	w.hasClosedFold(title)
	w.clickAt(summaryOf(title))
	w.hasOpenFold(title)
}

// fold closes a folded part, which must be open.
func (w *window) fold(title string) {
	w.t.Helper()
	w.hasOpenFold(title)
	w.clickAt(summaryOf(title))
	w.hasClosedFold(title)
}

func (w *window) hasOpenFold(title string) {
	w.t.Helper()
	w.waitUntil(summaryOf(title) + `.parentElement.open`)
}

func (w *window) hasClosedFold(title string) {
	w.t.Helper()
	w.waitUntil(`!` + summaryOf(title) + `.parentElement.open`)
}

// TestManagerOfFreeEvent checks that the manager's screens show what a free event needs, and fold the rest away.
func TestManagerOfFreeEvent(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	for name, run := range map[string]func(*testing.T, *consoleProxy){
		"link to share":          testManagerSharesLink,
		"file with names":        testManagerDownloadsNames,
		"folded actions":         testPanelFoldsActions,
		"used parts are open":    testUsedFoldsAreOpen,
		"folded fields":          testFoldedFieldsAreSaved,
		"errors open their part": testErrorsOpenFolds,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startConsoleProxy(t, browser, rest.Config{})
			p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-20", "startTime": "19:30", "capacity": 20})
			run(t, p)
		})
	}
}

func testManagerSharesLink(_ *testing.T, p *consoleProxy) {
	link := p.url + "/#events/" + concert
	w := p.prepare(clerk, desktopWidth)
	w.do(chromedp.Navigate(p.url + "/?from=bookmark"))
	w.clickOn(concertEntry)
	w.waitUntil(fmt.Sprintf(`shareLink.value === %q`, link))

	w.runScript(`navigator.clipboard.writeText = async (text) => { window.copied = text; }`)
	w.click("Copy link")
	w.shows("Link copied.")
	w.waitUntil(fmt.Sprintf(`copied === %q`, link))

	// A page without HTTPS has no clipboard, so the link is selected instead.
	w.runScript(`Object.defineProperty(navigator, 'clipboard', {value: undefined})`)
	w.click("Copy link")
	w.waitUntil(fmt.Sprintf(`document.activeElement === shareLink && getSelection().toString() === %q`, link))
	w.lacks("Link copied.")
	w.auditLayouts("free-link", ".side")

	guest := p.prepare(visitor, phoneWidth)
	guest.do(chromedp.Navigate(link))
	guest.shows("Concert")
	guest.has(1, "[data-do=share]") // only an event's own page has this button
}

func testManagerDownloadsNames(t *testing.T, p *consoleProxy) {
	p.putContact("TORC:1", "Zoë Roy", "zoe@example.org")
	p.putContact("TORC:2", "Ann Lee", "ann@example.org")
	p.book("TORC:1", concert)
	p.book("TORC:2", concert)
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.showsIn(".people", "Ann Lee")
	w.auditLayouts("free-panel", ".side")
	w.captureDownloads()

	const wholeList = "GET .*/bookings.limit=1000"
	p.on(wholeList, answerHTML(http.StatusBadGateway))
	w.click("Export names (Excel)")
	w.showsIn(failureNote, "no file was saved")
	w.waitUntil(`files.length === 0`)

	p.on(wholeList, passOn)
	w.click("Export names (Excel)")
	file := w.nextTableText()
	const sortedByName = "TORC:2,2,,Ann Lee,ann@example.org\nTORC:1,1,,Zoë Roy,zoe@example.org\n"
	if !strings.HasSuffix(file, sortedByName) {
		t.Errorf("the file is\n%s\nwant it to end with\n%s", file, sortedByName)
	}
	w.has(0, failureNote)

	w.click("Print the guest list")
	w.click(downloadButton)
	if printable := w.nextTableText(); printable != file {
		t.Errorf("the printable list saves\n%s\nwant the same as the panel:\n%s", printable, file)
	}
}

func testPanelFoldsActions(_ *testing.T, p *consoleProxy) {
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.shows("Edit details")
	for _, folded := range []string{"Seat map", "Categories", "Ticket types", "Ticket totals", "Event types", "Seating plans"} {
		w.lacks(folded)
	}

	// The part stays open through a redraw, and while another step replaces it.
	w.press(ticketingFold)
	p.book(visitor, concert)
	w.shows("1 of 20 seats booked")
	w.click("Seat map")
	w.click("Back")
	w.press("Categories")
	w.press("Discard")
	w.waitUntil(`document.activeElement.dataset.do === 'terms'`)

	w.unfold(setupFold)
	w.shows("Seating plans")
	w.auditLayouts("free-unfolded", "body")
}

func testUsedFoldsAreOpen(_ *testing.T, p *consoleProxy) {
	withSeatingPlan(p)
	p.putEvent(concert, eventFields{"offerSeconds": 600})
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.hasOpenFold(setupFold)
	w.hasOpenFold(ticketingFold)
	w.auditLayouts("seated-panel", ".side")

	// A redraw doesn't undo the manager's click.
	w.fold(ticketingFold)
	p.book(visitor, concert)
	w.shows("1 of 8 seats booked")
	w.hasClosedFold(ticketingFold)

	w.click("Edit details")
	w.hasOpenFold(salesFold)
	w.fill("#offerSeconds", "")
	w.shows("booked immediately") // the part is no longer used, but doesn't close while the manager types
	w.click("Discard")

	w.click("Copy")
	w.hasOpenFold(ticketingFold)
	w.hasOpenFold(salesFold)
	w.hasClosedFold(eventIDFold)
}

func testFoldedFieldsAreSaved(_ *testing.T, p *consoleProxy) {
	const event = "seminar/TOR:clay"
	w := p.open(clerk, desktopWidth)
	w.click("Add an event")
	w.fill("#title", "Pottery")
	w.auditLayouts("free-add", ".side")
	for _, field := range []struct{ fold, selector, value string }{
		{fold: ticketingFold, selector: "#seatsPerCustomer", value: "3"},
		{fold: salesFold, selector: "#offerSeconds", value: "900"},
		{fold: eventIDFold, selector: "#name", value: "clay"},
	} {
		w.unfold(field.fold)
		w.fill(field.selector, field.value)
		w.fold(field.fold)
	}

	w.click("Add event")
	w.shows("Event added.")
	p.expectEvent(event, `"seatsPerCustomer":3`, `"offerSeconds":900`)

	w.click("Edit details")
	w.fill("#offerSeconds", "60")
	w.fold(salesFold)
	w.auditLayouts("free-edit", ".side")
	w.click("Save")
	w.shows("Event saved.")
	p.expectEvent(event, `"offerSeconds":60`)
}

func testErrorsOpenFolds(_ *testing.T, p *consoleProxy) {
	w := p.open(clerk, desktopWidth)
	w.click("Add an event")
	w.fill("#title", "Pottery")

	// The browser rejects a field.
	w.unfold(eventIDFold)
	w.fill("#name", "no spaces allowed")
	w.fold(eventIDFold)
	w.click("Add event")
	w.hasOpenFold(eventIDFold)
	w.waitUntil(`document.activeElement.id === 'name'`)

	// The ID is taken.
	w.fill("#name", "concert")
	w.fold(eventIDFold)
	w.click("Add event")
	w.shows("enter a new custom ID")
	w.hasOpenFold(eventIDFold)
	w.fill("#name", "")

	// The server rejects a field.
	w.unfold(ticketingFold)
	w.fill("#ticketTypes", "Adult\nAdult")
	w.fold(ticketingFold)
	w.click("Add event")
	w.has(1, failureNote)
	w.hasOpenFold(ticketingFold)
	w.auditLayouts("free-add-unfolded", "#seats")
}
