//go:build linux

package browser

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// testPageRetriesAsSameUser switches users while the outcome of a sale is unknown. The page retries the sale only when
// the first user is back, and nobody else sees or sends it.
func testPageRetriesAsSameUser(t *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	w := p.open(clerk, desktopWidth)
	signIn := func(user string) {
		w.retryScript(`sessionStorage.dems = '{"Dems-User":"` + user + `"}'`)
		w.do(chromedp.Reload())
		w.has(1, concertEntry)
	}
	p.on("PUT", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if user := r.Header.Get("Dems-User"); user != clerk {
			t.Errorf("%s sends the request", user)
		}
		afterApplying(dropConnection)(w, r, frontEnd)
	})
	w.clickOn(concertEntry)
	w.click("Sell at the counter")
	w.fill(counterSeatsField, "4")
	w.click("Sell 4 seats")
	w.shows("Waiting for confirmation.")
	w.hasOnScreen(blockingNote)
	w.auditLayouts("doubt-counter", "body")

	w.click("Events") // this view could sell the same seats
	w.fill("#customer", "ann")
	w.has(2, eventRow+" [data-do=book][aria-disabled]") // both concerts
	w.hasOnScreen(blockingNote)
	w.click("Toronto")

	signIn("TORM0002")
	w.has(0, `[data-key="note outcome"]`)

	p.on("PUT", passOn)
	signIn(clerk)
	w.has(4, soldTicketQR)
	w.auditLayouts("doubt-recovered", "body")
	p.expectEvent(concert, `"booked":4`)
	if _, keys := p.sentWrites(); keys != 1 {
		t.Errorf("one sale has %d idempotency keys", keys)
	}
}

// testPageLateRejection loses the response that rejects Ann's sale as over the limit, while the clerk types another
// name. The rejection still appears, but the button to exceed the limit appears only for Ann.
func testPageLateRejection(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	p.putEvent(concert, eventFields{"seatsPerCustomer": 1})
	w := p.open(clerk, desktopWidth)
	p.on(orderWrites, afterApplying(dropConnection))
	w.clickOn(concertEntry)
	w.click("Sell at the counter")
	w.fill(counterSeatsField, "2")
	w.fill("#buyer", "Ann")
	w.click("Sell 2 seats")
	w.has(1, blockingNote)

	w.fill("#buyer", "Ben")
	p.on(orderWrites, passOn)
	w.has(1, `[data-key="note outcome"][role=alert]`)
	w.has(0, "[data-do=exceedLimit]")

	w.fill("#buyer", "Ann")
	w.clickOn("[data-do=exceedLimit]")
	w.has(2, soldTicketQR)
	p.expectEvent(concert, `"booked":2`)
}

// testPageGivesUp delays a sale until the page has stopped retrying, which it does after ten minutes. That sale then
// arrives after the next one, and must not replace it.
func testPageGivesUp(t *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	network := p.startLossyNetwork()
	w := p.prepare(clerk, desktopWidth)
	w.addScript(impatientUser)
	w.do(chromedp.Navigate(p.url + "/"))
	sell := func(seats, button string) {
		w.clickOn(concertEntry)
		w.click("Sell at the counter")
		w.fill(counterSeatsField, seats)
		w.click(button)
	}

	network.set(lateRequest)
	sell("4", "Sell 4 seats")
	// From testdata/impatient.js: jump moves the clock by milliseconds, and report returns what the page says about the
	// request.
	w.waitUntil(`jump(60_000), report().text.includes('Waiting for confirmation.')`)
	w.waitUntil(`jump(600_000), report().text.includes('DEMS has no such order')`)
	network.set(noLoss)
	w.do(chromedp.Reload())
	w.shows("DEMS has no such order")
	w.shows("has no seats.")
	w.auditLayouts("doubt-unconfirmed", "body")
	p.expectEvent(concert, `"booked":0`)

	w.click("Unblock the form")
	sell("1", "Sell a seat")
	w.has(1, soldTicketQR)
	network.release()
	w.shows("5/90") // both sales, of the concert's 90 seats
}

// testPageKeepsRefunds reloads while the outcome of removing an event is unknown. The page must keep retrying, and then
// list the customers who need a refund. A new tab, which has never seen the response, must find that list, too.
func testPageKeepsRefunds(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"paid": true}, withOrder)
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.click(removeEventButton)
	w.click(cancelBookings)
	w.clickOn("[data-do=remove]")
	p.on("DELETE", afterApplying(dropConnection))
	w.clickOn("[data-do=confirm]")
	w.shows("Waiting for confirmation.")

	w.do(chromedp.Reload())
	w.shows("Waiting for confirmation.")
	p.on("DELETE", passOn)
	w.waitUntil(`document.querySelector('.roll')?.innerText.includes('` + visitor + `')`)
	w.shows("Customers to refund")

	// Neither later sales nor the removal of an event without guests may hide the list.
	p.addEvent(fridaySeminar, seatCounts{capacity: 5, booked: 2})
	p.addEvent(saturdaySeminar, seatCounts{capacity: 5})
	p.mustSend("TORM0001", http.MethodDelete, "/v1/events/"+saturdaySeminar+"?bookings=refuse", "")

	w = p.open("TORM0002", phoneWidth)
	w.clickOn("[data-do=removed]")
	w.has(1, "[data-do=showAffected]")
	w.auditLayouts("removed-events", "body")
	w.clickOn("[data-do=showAffected]")
	w.waitUntil(`document.querySelector('.roll')?.innerText.includes('` + visitor + `')`)
	w.clickOn("[data-key=refunds] [data-do=back]")
	w.has(1, "[data-do=showAffected]")
}

// testPageDoubtsRejectedToken loses the response to a booking, and rejects its retries with 403. The page must not
// conclude that the booking has failed.
func testPageDoubtsRejectedToken(t *testing.T, p *consoleProxy) {
	p.addEvent(fridaySeminar, seatCounts{capacity: 5})
	w := p.open("TORC0001", phoneWidth)
	p.on("POST", afterApplying(dropConnection))
	w.click(bookFriday)
	w.shows("Waiting for confirmation.")

	retried := make(chan struct{})
	p.on("POST", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		answerProblem(http.StatusForbidden, "forbidden")(w, r, frontEnd)
		select {
		case retried <- struct{}{}:
		default:
		}
	})
	<-retried
	w.advanceClock(retryPeriod)
	w.has(1, "[data-do=unblockForm]")
	w.has(1, bookingCard)
	w.auditLayouts("doubt-visitor", "body")
	if text := evaluate[string](w, `document.body.innerText`); strings.Contains(text, "Nothing was changed") {
		t.Error("the page denies the booking")
	}
}

// testPageDoubtsResentSale applies a sale, but responds that it was not applied. That happens when a browser resends a
// request by itself after the server has died. The page has to find the sale by reading the order.
func testPageDoubtsResentSale(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	w := p.open(clerk, phoneWidth)
	w.clickOn(concertEntry)
	w.click("Sell at the counter")

	for _, outage := range []proxyFault{
		answerProblem(http.StatusServiceUnavailable, "unavailable"),
		answerProblem(http.StatusTooManyRequests, "rate_limited"),
	} {
		p.on("PUT", afterApplying(outage))
		releaseRead := p.delay("GET .*/orders/")
		w.fill(counterSeatsField, "2")
		w.click("Sell 2 seats")
		w.showsIn(outcomeNote, "Retrying")
		w.advanceClock(time.Minute) // the page stops retrying
		w.has(1, "[data-do=unblockForm]")
		w.auditLayouts("doubt-resent", "body", phoneWidth)

		releaseRead()
		w.has(2, soldTicketQR)
		w.clickOn("[data-do=nextSale]")
	}
	p.expectEvent(concert, `"booked":4`) // two sales of two seats
}
