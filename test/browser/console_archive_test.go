//go:build linux

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// testPageArchives imports an event of the past, which the page asks about, and then archives it. A late sale comes between
// the download of its list and the confirmation.
func testPageArchives(t *testing.T, p *consoleProxy) {
	const gala = "seminar/TOR:gala"
	file := filepath.Join(t.TempDir(), "last-season.csv")
	if err := os.WriteFile(file, []byte("eventID,type,title,date,capacity\nTOR:gala,seminar,Gala,2025-05-10,5\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	p.raise()
	w := p.open("TORM0001", 1400)
	w.catchFiles()
	w.pressNamed("Import")
	w.do(chromedp.SetUploadFiles(chromedp.CSS(".import [type=file]"), []string{file}))
	w.click("Import 1 row")
	w.shows("Import 1 event with dates in the past?")
	w.click("Import anyway")
	w.click("Show May 2025")

	p.order("TORC:ann", "1", 0, orderItem(gala, 1, ""))
	w.clickOn(".entry")
	w.click(removalStep)
	w.shows("No tickets were checked in for this event.")
	w.has(1, "[data-do=remove]:disabled")
	w.click("Download the guest list (CSV)")
	if list := w.nextFile(); !strings.Contains(list, "seminar,TOR:gala,2025-05-10,Gala,TORC:ann,1,,,1,") {
		t.Errorf("the list is\n%s", list)
	}

	p.order("TORC:bob", "2", 0, orderItem(gala, 1, ""))
	w.click("Archive event")
	w.click("Archive event with 1 ticket")
	w.has(1, "[data-do=remove]:disabled")

	w.click("Download the guest list (CSV)")
	if list := w.nextFile(); !strings.Contains(list, "TORC:bob") {
		t.Errorf("the second list is\n%s", list)
	}
	w.click("Archive event")
	w.click("Archive event with 2 tickets")
	w.shows("2 tickets, 0 used. No refunds are due.")
}
