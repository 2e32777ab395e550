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

// testPageManagersMistakes makes a manager's everyday mistakes, such as typing an invalid name and closing an unsaved
// form. It then checks the sales report.
func testPageManagersMistakes(_ *testing.T, p *consoleProxy) {
	p.stageOperaHouse()
	p.putEvent(recital, eventFields{"capacity": 99, "seatsPerCustomer": 99, "startTime": "14:00", "endTime": "15:00"})
	p.putEvent(gala, eventFields{"endDate": "2033-05-22", "endTime": "00:00"})
	p.holdOrder("TORC:bob", "1", orderItem(opera, 3, "stalls"))

	w := p.open("TORM0001", desktopWidth)
	w.has(1, fmt.Sprintf(calendarEvent+"[value=%q]", gala)) // it ends at 00:00, so it isn't listed on its second day
	w.clickOn(fmt.Sprintf(calendarEvent+"[value=%q]", recital))
	w.click("Sell at the counter")
	w.typeKeys("2", kb.Enter)
	w.shows("Sold 2 seats")
	w.click("Next sale")
	w.clickOn("[name=seats]")
	w.typeKeys("32", kb.Tab, "@?", kb.Enter)
	w.waitUntil(`buyer.validationMessage.startsWith('Enter a name')`)
	w.typeKeys(kb.Backspace, kb.Backspace, "Søren Weiß", kb.Enter)
	w.shows("Sold 32 seats to Søren Weiß.")
	w.click("Next sale")
	w.fill("#buyer", "Анна Ли")
	w.click("Sell a seat")
	w.shows("Sold a seat")

	w.click("Back")
	w.findInEvent("customer", "ЛИ")
	w.has(1, "[data-key=found] .guest")
	w.click("Find a guest")
	w.typeKeys("weiß", kb.Enter)
	w.click("Søren Weiß")
	w.has(32, panelRow)

	w.clickOn(fmt.Sprintf(calendarEvent+"[value=%q]", recital))
	w.click("Postpone")
	w.fill("#startTime", "16:00")
	w.click("Close")
	w.shows("Your changes to “Recital” have not been saved.")
	w.auditLayouts("unsaved-edit", "body")
	w.click("Reopen")
	w.click("Save the new date")
	w.shows("It is now on Sun 22 May 2033, 16:00–17:00.")
	w.click("Close")

	w.click("Sales")
	// The recital has sold 2 + 32 + 1 seats, and Bob holds 3. That leaves 64 at the recital, 9 and 6 at the operas, and
	// 12 at the gala. 35 of those 129 seats are 27 %.
	w.shows("sold\n27 %\nbooked\n35\nheld\n3\nfree\n91\n")
	w.auditLayouts("sales-month", "body")
	w.click("Sun 22 May")
	w.do(chromedp.Reload())
	w.shows("Sales for 1 event\nSun 22 May 2033")
	w.has(1, `[aria-label="35 booked, 0 held, 64 available"]`)
	w.auditLayouts("sales-day", "body")
}

// testPageVisitorsMistakes types a ticket's code into the search, and changes an order that another tab has changed.
func testPageVisitorsMistakes(_ *testing.T, p *consoleProxy) {
	p.stageSeason()
	w := p.open(visitor, desktopWidth)

	// Codes are secret, and URLs get logged. So the page sends only the first 12 characters of what may be a code.
	for typed, sent := range map[string]string{
		"k7qf2m4xwj5tzb3hnc6r": "k7qf2m4xwj5t", "K7QF2 M4XWJ 5TZB3 HNC6R": "K7QF2+M4XWJ+5T", "k7qf-2m4x-wj5t-zb3h": "k7qf-2m4x-wj5t",
	} {
		w.runScript(`performance.clearResourceTimings()`)
		w.fill("#search", typed)
		w.waitUntil(`performance.getEntries().some(({name}) => name.includes('q=` + sent + `&'))`)
	}
	w.click("Clear the search")
	w.click("Add to order: " + readingLabel)
	w.has(1, ".order li")

	// The page reads an order before it updates it. The other tab gets in first before the read, and then before the
	// update.
	for i, race := range []struct{ pattern, refusal string }{
		{"GET .*/orders/", "The order was changed elsewhere"}, {"PUT .*/orders/", "Someone else has just changed"},
	} {
		seats := 2 + i // a new number each time
		p.on(race.pattern, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
			p.on(race.pattern, passOn)
			p.changeOrder(visitor, usualHoldSeconds, orderItem(reading, 1, noCategory), orderItem(lear, seats, "stalls"))
			frontEnd.ServeHTTP(w, r)
		})
		w.click("Add to order: Backstage Tour, Toronto, Sun 29 May, 18:00")
		w.shows(race.refusal)
		w.shows(fmt.Sprint(seats, " seats, stalls"))
	}

	w.click("Release the order")
	w.typeKeys(kb.Enter) // the focus is on the button that keeps the order
	w.waitUntil(`document.activeElement.innerText === 'Release the order'`)
	p.expectEvent(lear, `"held":3`)

	// The chosen month survives a reload.
	w.fill("[name=month]", "2033-07")
	w.do(chromedp.Reload())
	w.shows("There are no matching events in July 2033.")
}

// testPageMovesGuests moves guests to a show that lacks a category.
func testPageMovesGuests(t *testing.T, p *consoleProxy) {
	const title = "Tosca \u202eII" // U+202E reverses the text that follows it
	for event, date := range map[string]string{opera: "2033-05-20", nextOpera: "2033-05-27"} {
		p.putEvent(event, eventFields{"title": title, "date": date, "capacity": 9, "categories": map[string]int{"stalls": 7}})
	}
	p.putEvent(opera, eventFields{"categories": map[string]int{"stalls": 7, "box": 2}})
	p.bookOrder(visitor, "1", orderItem(opera, 1, "stalls"))
	p.bookOrder("TORC:bob", "-2", orderItem(opera, 1, "box")) // this ID must stay text in a spreadsheet

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click(removeEventButton)
	w.moveBookingsTo(nextOpera)
	w.shows("1 booking cannot be moved: the other event does not have their seat category.")
	w.shows("Tickets for moved bookings stay valid, including printed ones.")
	w.click("Remove event (move 1, cancel 1)")
	w.clickOn("[data-do=confirm]")
	w.shows("Guests to tell")
	w.auditLayouts("refunds", "body")
	w.captureDownloads()
	w.click(downloadButton)
	if file := w.nextTableText(); !strings.HasSuffix(file, "Cause\nTORC:bob,-2,1 box,2,the other event does not have their seat category\n") {
		t.Errorf("the list is\n%s", file)
	}

	w.switchUser(visitor)
	w.shows("Your tickets are still valid, including printed ones.")
	// The title must be isolated in a <bdi>, so that it doesn't reverse the rest of the notice.
	w.waitUntil(`[...document.querySelectorAll('.news li')].some((notice) => {
	  const reversing = [...notice.childNodes].filter(({textContent}) => textContent.includes('\u202e'));
	  return reversing.length > 0 && reversing.every(({localName}) => localName === 'bdi');
	})`)
}
