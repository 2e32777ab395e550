//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// testPageManagersSlips types as people do, and closes a panel too early.
func testPageManagersSlips(_ *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	p.put(recital, eventFields{"capacity": 99, "seatsPerCustomer": 99, "startTime": "14:00", "endTime": "15:00"})
	p.put(gala, eventFields{"endDate": "2033-05-22", "endTime": "00:00"})
	p.order("TORC:bob", "1", 600, orderItem(opera, 3, "stalls"))

	w := p.open("TORM0001", desk)
	w.has(1, fmt.Sprintf(".entry[value=%q]", gala))
	w.clickOn(fmt.Sprintf(".entry[value=%q]", recital))
	w.click("Sell at the counter")
	w.typeKeys("2", kb.Enter)
	w.shows("Sold 2 seats")
	w.click("Next sale")
	w.clickOn("[name=seats]")
	w.typeKeys("32", kb.Tab, "@?", kb.Enter)
	w.until(`buyer.validationMessage.startsWith('Enter a name')`)
	w.typeKeys(kb.Backspace, kb.Backspace, "Søren Weiß", kb.Enter)
	w.shows("Sold 32 seats to TORC:Soren-Weiss.")
	w.click("Next sale")
	w.fill("#buyer", "Анна Ли")
	w.click("Sell a seat")
	w.shows("Sold a seat")

	w.click("Back")
	w.find("customer", "ЛИ")
	w.has(1, "[data-key=found] .guest")
	w.click("Find a guest")
	w.typeKeys("weiß", kb.Enter)
	w.click("TORC:Soren-Weiss")
	w.has(32, ".lines li")

	w.clickOn(fmt.Sprintf(".entry[value=%q]", recital))
	w.click("Postpone")
	w.fill("#startTime", "16:00")
	w.click("Close")
	w.shows("Your changes to “Recital” have not been saved.")
	w.inspectLooks("unsaved-edit", "body")
	w.click("Reopen")
	w.click("Save the new date")
	w.shows("It is now on Sun 22 May 2033, 16:00–17:00.")
	w.click("Close")

	w.click("Sales")
	w.shows("sold\n27 %\nbooked\n35\nheld\n3\nfree\n91\n")
	w.inspectLooks("sales-month", "body")
	w.click("Sun 22 May")
	w.do(chromedp.Reload())
	w.shows("Sales for 1 event\nSun 22 May 2033")
	w.has(1, `[aria-label="35 booked, 0 held, 64 available"]`)
	w.inspectLooks("sales-day", "body")
}

// testPageVisitorsSlips types a ticket's code into the search, and changes an order that another tab has changed.
func testPageVisitorsSlips(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, desk)

	for typed, sent := range map[string]string{
		"k7qf2m4xwj5tzb3hnc6r": "k7qf2m4xwj5t", "K7QF2 M4XWJ 5TZB3 HNC6R": "K7QF2+M4XWJ+5T", "k7qf-2m4x-wj5t-zb3h": "k7qf-2m4x-wj5t",
	} {
		evaluate[bool](w, `performance.clearResourceTimings(), true`)
		w.fill("#search", typed)
		w.until(`performance.getEntries().some(({name}) => name.includes('q=` + sent + `&'))`)
	}
	w.click("Clear the search")
	w.click("Add to order: " + readingLabel)
	w.has(1, ".order li")

	// The other tab is faster than the page's look at the order, and then than its request.
	for seats, race := range []struct{ pattern, refusal string }{
		{"GET .*/orders/", "The order was changed elsewhere"}, {"PUT .*/orders/", "Someone else has just changed"},
	} {
		p.on(race.pattern, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			p.on(race.pattern, passOn)
			p.changeOrder(visitor, 600, orderItem(reading, 1, ""), orderItem(lear, seats+2, "stalls"))
			frontEnd.ServeHTTP(w, r)
		})
		w.click("Add to order: Backstage Tour, Toronto, Sun 29 May, 18:00")
		w.shows(race.refusal)
		w.shows(fmt.Sprint(seats+2, " seats, stalls"))
	}

	w.click("Release the order")
	w.typeKeys(kb.Enter) // the harmless answer has the focus
	w.until(`document.activeElement.innerText === 'Release the order'`)
	p.expectEvent(lear, `"held":3`)

	w.fill("[name=month]", "2033-07")
	w.do(chromedp.Reload())
	w.shows("There are no matching events in July 2033.")
}

// testPageMovesGuests moves guests to a show that lacks a category. At level 3 that voids printed tickets.
func testPageMovesGuests(t *testing.T, p *consoleProxy) {
	p.must("", http.MethodPost, "/v1/cluster/upgrade?to=3", "")
	const title = "Tosca \u202eII"
	for event, date := range map[string]string{opera: "2033-05-20", nextOpera: "2033-05-27"} {
		p.put(event, eventFields{"title": title, "date": date, "capacity": 9, "categories": map[string]int{"stalls": 7}})
	}
	p.put(opera, eventFields{"categories": map[string]int{"stalls": 7, "box": 2}})
	p.order(visitor, "1", 0, orderItem(opera, 1, "stalls"))
	p.order("TORC:bob", "-2", 0, orderItem(opera, 1, "box"))

	w := p.open("TORM0001", desk)
	w.clickOn(".entry")
	w.click(removalStep)
	w.shows("1 booking cannot be moved: the other event does not have their seat category.")
	w.shows("their printed ones stop working")
	w.click("Remove event (move 1, cancel 1)")
	w.clickOn("[data-do=confirm]")
	w.shows("Customers to refund")
	w.inspectLooks("refunds", "body")
	w.catchFiles()
	w.click("Download (CSV)")
	if file := w.nextFile(); !strings.HasSuffix(file, "Cause\r\nTORC:bob,'-2,1 box,the other event does not have their seat category\r\n") {
		t.Errorf("the list is\n%s", file)
	}

	w.become(visitor)
	w.shows("Any that you printed or saved earlier are no longer valid.")
	w.until(`[...document.querySelectorAll('.news li')].some((notice) => {
	  const reversing = [...notice.childNodes].filter(({textContent}) => textContent.includes('\u202e'));
	  return reversing.length > 0 && reversing.every(({localName}) => localName === 'bdi');
	})`)
}
