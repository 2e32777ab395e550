//go:build linux

package browser

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// testPageRetriesAsSameUser signs out in doubt. The request waits for its user, and nobody else sees or sends it.
func testPageRetriesAsSameUser(t *testing.T, p *consoleProxy) {
	concerts(nil)(p)
	w := p.open(clerk, desk)
	signIn := func(user string) {
		w.until(`sessionStorage.dems = '{"Dems-User":"` + user + `"}', true`)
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
	w.fill("#sell0", "4")
	w.click("Sell 4 seats")
	w.shows("Waiting for confirmation.")
	w.hasOnScreen(".note.blocks")
	w.inspectLooks("doubt-counter", "body")

	w.click("Events") // this view could sell the same seats
	w.fill("#customer", "ann")
	w.has(2, ".ev [data-do=book][aria-disabled]")
	w.hasOnScreen(".note.blocks")
	w.click("Toronto")

	signIn("TORM0002")
	w.has(0, `[data-key="note outcome"]`)

	p.on("PUT", passOn)
	signIn(clerk)
	w.has(4, ".handout .qr")
	w.inspectLooks("doubt-recovered", "body")
	p.expectEvent(concert, `"booked":4`)
	if _, keys := p.sent(); keys != 1 {
		t.Errorf("one sale has %d keys", keys)
	}
}

// testPageLateRejection edits the form in doubt. The rejection still appears, and its question isn't about the next customer.
func testPageLateRejection(_ *testing.T, p *consoleProxy) {
	concerts(nil)(p)
	p.put(concert, eventFields{"seatsPerCustomer": 1})
	w := p.open(clerk, desk)
	p.on("PUT", afterApplying(dropConnection))
	w.clickOn(concertEntry)
	w.click("Sell at the counter")
	w.fill("#sell0", "2")
	w.fill("#buyer", "Ann")
	w.click("Sell 2 seats")
	w.has(1, ".note.blocks")

	w.fill("#buyer", "Ben")
	p.on("PUT", passOn)
	w.has(1, `[data-key="note outcome"][role=alert]`)
	w.has(0, "[data-do=exceedLimit]")

	w.fill("#buyer", "Ann")
	w.clickOn("[data-do=exceedLimit]")
	w.has(2, ".handout .qr")
	p.expectEvent(concert, `"booked":2`)
}

// testPageGivesUp sends nothing after ten minutes. The lost sale arrives after the next one, and replaces nothing.
func testPageGivesUp(t *testing.T, p *consoleProxy) {
	concerts(nil)(p)
	network := p.startLossyNetwork()
	w := p.prepare(clerk, desk)
	w.addScript(impatientUser)
	w.do(chromedp.Navigate(p.url + "/"))
	sell := func(seats, button string) {
		w.clickOn(concertEntry)
		w.click("Sell at the counter")
		w.fill("#sell0", seats)
		w.click(button)
	}

	network.set(lateRequest)
	sell("4", "Sell 4 seats")
	w.until(`jump(60_000), report().text.includes('Waiting for confirmation.')`)
	w.until(`jump(600_000), report().text.includes('DEMS has no such order')`)
	network.set(noLoss)
	w.do(chromedp.Reload())
	w.shows("DEMS has no such order")
	w.shows("has no seats.")
	w.inspectLooks("doubt-unconfirmed", "body")
	p.expectEvent(concert, `"booked":0`)

	w.click("Unblock the form")
	sell("1", "Sell a seat")
	w.has(1, ".handout .qr")
	network.release()
	w.shows("5/90")
}

// testPageKeepsRefunds reloads during a removal. Only its response lists the customers who need a refund.
func testPageKeepsRefunds(_ *testing.T, p *consoleProxy) {
	concerts(nil, ordered)(p)
	w := p.open(clerk, desk)
	w.clickOn(concertEntry)
	w.click(removalStep)
	w.click("Cancel all bookings")
	w.clickOn("[data-do=remove]")
	p.on("DELETE", afterApplying(dropConnection))
	w.clickOn("[data-do=confirm]")
	w.shows("Waiting for confirmation.")

	w.do(chromedp.Reload())
	w.shows("Waiting for confirmation.")
	p.on("DELETE", passOn)
	w.until(`document.querySelector('.roll')?.innerText.includes('` + visitor + `')`)
}

// testPageDoubtsRejectedToken gets a 403 from the front end after a lost response. That says nothing about the booking.
func testPageDoubtsRejectedToken(t *testing.T, p *consoleProxy) {
	p.add(friday, 5, 0)
	w := p.open("TORC0001", phone)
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
	w.advance(10 * time.Minute)
	w.has(1, "[data-do=unblockForm]")
	w.has(1, ".ticket")
	w.inspectLooks("doubt-visitor", "body")
	if text := evaluate[string](w, `document.body.innerText`); strings.Contains(text, "Nothing was changed") {
		t.Error("the page denies the booking")
	}
}
