//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// gigs is a file that raises questions: it has unknown columns, no event type, no capacity, and dates that could have
// the day or the month first. Its last row has an invalid date.
const gigs = `Date,Time,Artists,Room,Poster
03/07/2033,7:30 PM,The Quiet Ones,Main hall,quiet.png
04/07/2033,8:00 PM,<b>Zoë</b> & Trio,Cellar,zoe.png
05/07/2033,8:00 PM,Brass by the Harbour,Main hall,brass.png
Sometime,8:00 PM,Lost in the calendar,Cellar,lost.png
`

const twoTalks = `Event,Type,Date,Time,Title,Seats
keynote,seminar,2033-06-01,9:00,Keynote,30
panel,seminar,2033-06-01,11:00,Panel,20
`

const (
	previewRequest = `^POST /v1/import/preview`
	importRequest  = `^POST /v1/import\?`
)

// openImport opens the view for imports.
func (p *consoleProxy) openImport(width int64) *window {
	p.t.Helper()
	w := p.open("TORM0001", width)
	w.click("Import")
	w.shows("Drop a programme or a guest list here.")
	return w
}

// drop drops a file on the page's heading, to show that it needn't hit the upload field. content is a JavaScript
// expression.
func (w *window) drop(name, content string) {
	w.t.Helper()
	evaluate[bool](w, fmt.Sprintf(`(() => {
	  const dataTransfer = new DataTransfer();
	  dataTransfer.items.add(new File([%s], %q));
	  return document.querySelector('h1').dispatchEvent(new DragEvent('drop', {dataTransfer, bubbles: true, cancelable: true}));
	})()`, content, name))
}

func (w *window) dropText(name, text string) {
	w.t.Helper()
	w.drop(name, fmt.Sprintf("%q", text))
}

// typeInto finds a control with the key Tab and presses keys.
func (w *window) typeInto(name, keys string) {
	w.t.Helper()
	w.tabTo(name)
	w.do(chromedp.KeyEvent(keys))
}

// expectExported checks that the cluster's export contains part exactly want times.
func (p *consoleProxy) expectExported(part string, want int) {
	p.t.Helper()
	export := p.mustSend("TORM0001", http.MethodGet, "/v1/export", "")
	if got := strings.Count(export, part); got != want {
		p.t.Errorf("the export has %s %d times, want %d:\n%s", part, got, want, export)
	}
}

// testPageImport imports a file that was not made for DEMS, by keyboard.
func testPageImport(t *testing.T, p *consoleProxy) {
	path := filepath.Join(t.TempDir(), "gigs.csv")
	if err := os.WriteFile(path, []byte(gigs), 0o600); err != nil {
		t.Fatal(err)
	}

	w := p.openImport(desktopWidth)
	w.tabTo("Choose a file")
	w.do(chromedp.SetUploadFiles(chromedp.CSS(".import [type=file]"), []string{path}))
	w.shows("4 of 4 rows cannot be imported yet.")
	w.shows("guessed")
	w.waitUntil(`document.querySelector('[name=Artists]').value === 'title'`)
	w.shows("This may be 3 July 2033 or 7 March 2033.")
	w.mentionsNoFlags()

	w.tabTo("Import Poster as")
	w.fill("[name=Poster]", "description") // typing a word would depend on the time between its keys
	w.typeInto("Default event type", "Gig"+kb.Enter)
	w.shows("Add the new types") // this question moves the controls below it, so Tab must not be among them yet
	w.typeInto("Add the new types", " ")
	w.typeInto("The day", " ")
	w.typeInto("Default number of seats", "80"+kb.Enter)
	w.shows("1 of 4 rows cannot be imported yet.")
	w.shows("Row 5") // the header is row 1
	w.mentionsNoFlags()
	w.typeInto("Skip the rows with problems", " ")

	w.shows("3 new events.")
	w.shows("<b>Zoë</b> & Trio")
	w.shows("Mon 4 Jul 2033, 20:00")
	w.auditLayouts("the preview of an import", "body", allWidths...)
	p.expectExported(`"kind"`, 0) // every record has a kind, so the preview has imported nothing

	w.press("Import 3 rows")
	w.shows("Imported gigs.csv: 3 new events.")
	w.shows("New type: Gig. 1 row is skipped because of problems.")
	p.expectExported(`"capacity":80`, 3)
	p.expectExported(`"description":"zoe.png"`, 1)

	w.press("Show July 2033")
	w.shows("Toronto, July 2033")
}

// testPageImportOfGuests imports a programme without a date, and a guest list without an event.
func testPageImportOfGuests(t *testing.T, p *consoleProxy) {
	w := p.openImport(desktopWidth)
	w.dropText("day.csv", "Event ID,Type,Time,Title,Seats\ngala,seminar,19:00,Gala,30\n")
	w.typeInto("Maximum seats per customer", "4"+kb.Enter)
	w.shows("Date of these events")
	w.fill("#import-set-date", "2033-06-01")
	w.click("Import 1 row")
	w.shows("Imported day.csv: 1 new event.")

	w.dropText("guests.csv", "Name,Member ID,RSVP,How many tickets?\nAnn,17,Yes,3\nBob,18,No,1\nCy,19,Maybe,1\n")
	w.has(1, `#import-event [value="seminar/TOR:gala"]`)
	w.shows("With the suggested answers, 1 row would be imported: row 2 is 3 seats for TORC:")
	w.mentionsNoFlags()
	w.typeInto("Which event are these guests for?", kb.ArrowDown)
	w.shows("1 of 3 rows cannot be imported yet.")
	w.mentionsNoFlags()
	w.click("Import only the rows with RSVP: Yes")
	w.auditLayouts("the preview of a guest list", "body", allWidths...)
	w.click("Import 1 row")
	w.shows("Imported guests.csv: 1 new booking and 1 new contact.")
	w.shows("2 rows are not selected.")
	p.expectExported(`"customerID":"TORC:guest-`, 1)
	p.expectExported(`"seats":3`, 1)

	// A longer file books only the new guest. Without contacts, a corrected name may be another guest.
	p.mustSend("TORM0001", http.MethodPut, "/v1/events/seminar/TOR:fair", `{"capacity":9,"date":"2033-06-02"}`)
	dropWithoutContacts := func(name, content string) {
		w.dropText(name, content)
		w.click("Store names and email addresses")
		w.has(1, "[name=contacts]:not(:checked)")
	}
	dropWithoutContacts("friends.csv", "Event,Name,Email\nseminar/TOR:fair,Di Smyth,di@example.org\n")
	w.click("Import 1 row")
	w.shows("Imported friends.csv: 1 new booking.")
	dropWithoutContacts("longer.csv", "Event,Name,Email\nseminar/TOR:fair,Di Smyth,di@example.org\nseminar/TOR:fair,Ed,ed@example.org\n")
	w.click("Import 1 row")
	w.shows("Imported longer.csv: 1 new booking.")
	dropWithoutContacts("corrected.csv", "Event,Name,Email\nseminar/TOR:fair,Di Smith,di@example.org\nseminar/TOR:fair,Ed,ed@example.org\n")
	w.has(1, "[data-key=similar] .open")
	w.mentionsNoFlags()
	w.click("They are the same")
	w.shows("2 rows are already in DEMS.")

	// An import can't change the type of an existing event.
	w.dropText("retyped.csv", "Type,Date,Time,Title,Seats\nconference,2033-06-01,19:00,Gala,30\n")
	w.shows("keep the type seminar")
	w.mentionsNoFlags()
}

// testPageImportEarly drops a guest list before the page has loaded the cities. The defaults don't depend on those.
func testPageImportEarly(_ *testing.T, p *consoleProxy) {
	p.delay("GET /v1/registry")
	w := p.openImport(desktopWidth)
	w.dropText("guests.csv", guestFile(notableGuests))
	w.has(1, "[name=contacts]:checked")
}

// testPageImportOutdated drops unusable files, and then confirms a preview after a colleague has changed an event.
func testPageImportOutdated(t *testing.T, p *consoleProxy) {
	w := p.openImport(phoneWidth)
	w.drop("large.csv", "new Uint8Array(8 * 1024 * 1024 + 1)")
	w.shows("The file is larger than 8 MiB.")
	w.dropText("old.pdf", "%PDF-1.4")
	w.shows("The file is a PDF file; save the table as xlsx or CSV.")

	p.on(previewRequest, answerHTML(http.StatusBadGateway))
	w.dropText("talks.csv", twoTalks)
	w.shows("Could not load the preview.")
	p.on(previewRequest, passOn)
	w.shows("2 new events.")

	p.mustSend("TORM0002", http.MethodPut, "/v1/events/seminar/TOR:panel", `{"capacity":50,"date":"2033-06-01"}`)
	w.click("Import 2 rows")
	w.shows("Nothing was imported, because events or bookings changed after the preview.")
	w.shows("1 new event and 1 changed event.")
	w.shows("Seats 50 → 20")
	p.expectExported("keynote", 0)

	// After an option has changed, nothing can be confirmed until the new preview has arrived.
	release := p.delay(previewRequest)
	w.click("Give new events custom IDs")
	w.shows("Loading the preview…")
	w.has(0, "[data-do=confirm]")
	release()

	w.doubleClick("[data-do=confirm]")
	w.shows("Imported talks.csv: 1 new event and 1 changed event.")
	p.expectExported(`"capacity":20`, 1)
}

// testPageImportInDoubt loses the answers to imports.
func testPageImportInDoubt(t *testing.T, p *consoleProxy) {
	w := p.openImport(desktopWidth)
	p.on(importRequest, afterApplying(dropConnection))
	w.dropText("talks.csv", twoTalks)
	w.click("Import 2 rows")
	w.shows("Waiting for confirmation.")

	p.on(importRequest, passOn)
	w.shows("Imported talks.csv.")
	w.shows("An earlier attempt got no response. 2 rows are already in DEMS.")
	w.shows("Show June 2033")

	// Only Ann's row fits. The response is lost, and a second seat appears before the retry. The retry must not book it
	// for Bob, because no preview has shown that.
	p.mustSend("TORM0001", http.MethodPut, "/v1/events/seminar/TOR:panel", `{"capacity":1}`)
	p.on(importRequest, afterApplying(answerHTML(http.StatusGatewayTimeout)))
	w.dropText("guests.csv", "Customer,Event\nann,seminar/TOR:panel\nbob,seminar/TOR:panel\n")
	w.click("Import 1 row")
	w.shows("Waiting for confirmation.")

	p.mustSend("TORM0001", http.MethodPut, "/v1/events/seminar/TOR:panel", `{"capacity":2}`)
	p.on(importRequest, passOn)
	w.shows("The server did not respond, so some or all of the rows may have been imported.")
	w.shows("1 row is already in DEMS.")
	w.lacks("Nothing was changed")

	// The new preview offers Bob's row, but the seat is gone again before the manager confirms.
	p.mustSend("TORM0001", http.MethodPut, "/v1/events/seminar/TOR:panel", `{"capacity":1}`)
	w.click("Import 1 row")
	w.shows("Nothing more was imported.")
	w.shows("1 row rejected")
	w.shows("TORC:bob")
	p.expectExported(`"kind":"booking"`, 1)
}
