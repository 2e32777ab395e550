//go:build linux

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// testPageArchives imports a past event, which needs a confirmation, and archives it. The page allows that only after
// the current guest list has been downloaded.
func testPageArchives(t *testing.T, p *consoleProxy) {
	const gala = "seminar/TOR:gala"
	file := filepath.Join(t.TempDir(), "last-season.csv")
	if err := os.WriteFile(file, []byte("eventID,type,title,date,capacity\nTOR:gala,seminar,Gala,2025-05-10,5\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	w := p.open("TORM0001", desktopWidth)
	w.captureDownloads()
	w.pressNamed("Import")
	w.do(chromedp.SetUploadFiles(chromedp.CSS(".import [type=file]"), []string{file}))
	w.click("Import 1 row")
	w.shows("Import 1 event with dates in the past?")
	w.click("Import anyway")
	w.click("Show May 2025")

	p.bookOrder("TORC:ann", "1", orderItem(gala, 1, noCategory))
	w.clickOn(calendarEvent)
	w.click(removeEventButton)
	w.clickOn("[name=fate][value=archive]")
	w.shows("No tickets were checked in for this event.")
	w.has(1, "[data-do=remove]:disabled")
	w.click("Download the guest list (Excel)")
	// After the event and the customer, the row has the order's ID, two empty cells and the ticket's number.
	if list := w.nextTableText(); !strings.Contains(list, "seminar,TOR:gala,2025-05-10,Gala,TORC:ann,1,,,1,") {
		t.Errorf("the list is\n%s", list)
	}

	// A late sale makes the download outdated, so archiving fails until the list is downloaded again.
	p.bookOrder("TORC:bob", "2", orderItem(gala, 1, noCategory))
	w.click("Archive event")
	w.click("Archive event with 1 ticket")
	w.has(1, "[data-do=remove]:disabled")

	w.click("Download the guest list (Excel)")
	if list := w.nextTableText(); !strings.Contains(list, "TORC:bob") {
		t.Errorf("the second list is\n%s", list)
	}
	w.click("Archive event")
	w.click("Archive event with 2 tickets")
	w.shows("2 tickets, 0 used. No refunds are due.")
}
