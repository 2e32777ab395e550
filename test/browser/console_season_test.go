//go:build linux

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// testPagePastMidnight imports an event from 23:00 on Friday to 01:00 on Saturday. Saturday's lists must show that it
// began the day before, and not as if it began at 23:00 on Saturday.
func testPagePastMidnight(t *testing.T, p *consoleProxy) {
	const programme = `title,type,date,last day,start,end,seats
Night Owls,"Games, late",2033-05-20,2033-05-21,23:00,01:00,5
Fair,Market,2033-05-21,,,,5
Breakfast,Games,2033-05-21,,08:00,09:00,5
`
	file := filepath.Join(t.TempDir(), "weekend.csv")
	if err := os.WriteFile(file, []byte(programme), 0o644); err != nil {
		t.Fatal(err)
	}

	w := p.open("TORM0001", desktopWidth)
	w.pressNamed("Import")
	w.do(chromedp.SetUploadFiles(chromedp.CSS(".import [type=file]"), []string{file}))
	w.tabTo("Add the new types")
	w.typeKeys(" ")
	w.shows("New types: Games, “Games, late” and Market.")
	w.pressNamed("Import 3 rows")
	w.pressNamed("Show May 2033")

	w.has(4, calendarEvent) // Night Owls appears on both days
	w.pressOn(`[data-do=day][value="2033-05-21"]`)
	w.waitUntil(`[...document.querySelectorAll('.timetable h3')].map((heading) => heading.innerText).join() ===
	  'Started earlier,All day,08:00'`)
	w.shows("Fri 20 May to Sat 21 May")
	w.shows("Fri 23:00 until Sat 01:00")

	w.pressNamed("Door")
	w.fill("#door-day", "2033-05-21")
	w.shows("Breakfast")
	w.waitUntil(`/Night Owls\s+Fri 20 May 2033.*23:00/.test(document.body.innerText)`)
}

// testPageDeadEnds checks that the page offers a way forward when a party is too large, a month is empty, or only a
// part of a name is known.
func testPageDeadEnds(_ *testing.T, p *consoleProxy) {
	const play = "seminar/TOR:play"
	p.putEvent(play, eventFields{
		"title": "Play", "date": "2033-06-25", "capacity": 9, "seatsPerCustomer": 4, "categories": map[string]int{"box": 2},
	})
	p.putEvent("conference/TOR:far", eventFields{"title": "Far Ahead", "date": "2036-03-01", "capacity": 2})

	w := p.open("TORC:alice", phoneWidth)
	w.has(2, eventRow)
	w.fill("[name=month]", "2033-06")
	w.has(1, eventRow)
	w.hasOnScreen(`.days [value="2033-06-25"]`)

	w.pressOn(fmt.Sprintf(eventRow+" [value=%q]", play))
	w.fill(partySizeField, "3")
	w.shows("This category has only 2 seats in total.")
	w.pressNamed("Cancel")

	w.fill("[name=eventType]", "conference")
	w.pressNamed("Skip to March 2036")
	w.shows("Far Ahead")

	p.bookOrder("TORC:alice", "1", orderItem(play, 1, "box"))
	w.changeRole("Manage a city", "")
	w.pressNamed("Skip to June 2033")
	w.pressOn(fmt.Sprintf(calendarEvent+"[value=%q]", play))
	w.pressNamed("Sell at the counter")
	w.fill("[data-submit=sell] [type=number]", "5")
	w.shows("Sell 5 seats") // more than seatsPerCustomer, but the clerk may confirm that

	w.pressNamed("Back")
	w.fill("#sought", "LIC") // a part of "alice"
	w.pressNamed("Find")
	w.pressOn("[data-key=found] .guest")
	w.shows("Cancel order 1")
}
