//go:build linux

package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// testPageUploadsPlans uploads seating plans that need a correction or a decision: a CSV file, and three JSON files in
// the format of the ticket shop pretix.
func testPageUploadsPlans(t *testing.T, p *consoleProxy) {
	w := p.open("TORM0001", desktopWidth)
	upload := func(name, content string) {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		w.uploadFile(path)
	}

	w.unfold(setupFold)
	w.click("Seating plans")
	// The pit has the seats 1 to 9, but claims to have 5.
	upload("club.csv", "Section,From,To,Seats\nPit,1,9,5\nBox,1,2,2\n")
	w.shows("Row 2 has “5” under Seats, but the line has 9 seats")
	w.click("Change how “Seats” is imported")
	w.shows("Seats by section: Pit (9), Box (2).")

	// DEMS would read "1-2" as a range, so the seat is renamed.
	upload("club.json", `{"name":"Club","zones":[{"name":"Pit","rows":[{"row_number":"1","seats":[
		{"seat_number":"1-1","position":{"x":0,"y":0}},{"seat_number":"1-2","position":{"x":25,"y":0}}]}]}]}`)
	w.shows(`The seat "1-2" is called 1.2.`)
	w.click("Save 2 seats")
	w.shows("Seating plan TOR:club saved.")

	// Only one of the seats has a category.
	upload("barn.json", `{"name":"Barn","zones":[{"name":"Pit","rows":[{"row_number":"1","seats":[
		{"seat_number":"1","category":"Front","position":{"x":0,"y":0}},{"seat_number":"2","position":{"x":25,"y":0}}]}]}]}`)
	w.shows("The plan cannot be saved yet.")
	w.mentionsNoFlags()
	w.click("Default seat category")
	w.typeKeys("Side seats", kb.Enter)
	w.has(1, `[aria-label="Pit, row 1, seat 2, side-seats, available"]`)
	w.click("Save 2 seats")
	w.shows("Seating plan TOR:barn saved.")

	// The rows' names don't say which is in front. With the stage at the bottom, the plan is turned around, so the
	// file's last seat comes first.
	const seats = `"seats":[{"seat_number":"1","position":{"x":0,"y":0}},{"seat_number":"2","position":{"x":25,"y":0}}]`
	upload("tent.json", `{"zones":[{"rows":[{"row_number":"Oak",`+seats+`},{"row_number":"Ash","position":{"y":30},`+seats+`}]}]}`)
	w.shows("Where is the stage in the drawing?")
	w.mentionsNoFlags()
	w.click("Bottom")
	w.waitUntil(`document.querySelector('[data-do=place]').ariaLabel === 'row Ash, seat 2, available'`)
}
