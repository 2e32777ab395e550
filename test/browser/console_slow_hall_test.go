//go:build linux

package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// testPageCounterBeforeHall types a customer's ID while the plan arrives. Its digits must not become a number of seats.
func testPageCounterBeforeHall(_ *testing.T, p *consoleProxy) {
	p.stageHall(smallHall)
	p.put(concert, eventFields{"plan": "TOR:main"})
	release := p.delay("GET /v1/plans/")
	w := p.open("TORM0001", desk)
	w.clickOn(".entry")
	w.click("Sell at the counter")
	w.clickOn("#buyer")
	w.typeKeys("TORC000")

	release()
	w.has(2, "[name=seats]")
	w.typeKeys("4")
	w.until(`buyer.value === 'TORC0004' && sell0.value === '0'`)
}

// testPageVisitorBeforeHall shows a booking without its plan. An added seat needs the plan to be beside the others.
func testPageVisitorBeforeHall(_ *testing.T, p *consoleProxy) {
	p.stageHall(wideHall())
	p.put(concert, eventFields{"plan": "TOR:main"})
	p.order(visitor, "1042", 0, `{"eventType":"seminar","eventID":"TOR:concert","category":"stalls",
		"places":["Stalls/D/5","Stalls/D/6"]}`)
	release := p.delay("GET /v1/plans/")
	w := p.open(visitor, desk)
	w.shows("row D, seats 5, 6")
	w.until(`!performance.getEntriesByType('resource').some(({name}) => name.includes('/plans/'))`) // none has timed out

	w.click("Add a seat to " + concertLabel)
	w.clickOn("#party")
	w.typeKeys(kb.Enter)
	release()
	w.click("Book a seat")
	w.shows("row D, seats 5, 6, 7")
}
