//go:build linux

package browser

import (
	"encoding/json"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend/rest"
	"dems/test/internal/harness"
)

const outcomeNote = `[data-key="note outcome"]`

// testPageKeepsDrafts reloads the page while a manager edits an event, and while they add one.
func testPageKeepsDrafts(t *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	w := p.open(clerk, phoneWidth)
	w.clickOn(concertEntry)
	w.click("Edit details")
	w.fill("#description", "An hour of writing")
	p.putEvent(concert, eventFields{"venue": "Garden"})
	w.do(chromedp.Reload())
	w.waitUntil(`description.value === 'An hour of writing'`)

	// The draft is still based on the event as it was before the colleague's edit.
	w.click("Save")
	w.clickOn(confirmation + " [data-do=confirm]")
	w.showsIn(outcomeNote, "Event saved.")
	p.expectEvent(concert, "An hour of writing", "Garden")
	w.do(chromedp.Reload())

	w.click("Add an event")
	w.fill("#title", "Pottery")
	w.unfold(ticketingFold)
	w.addCategory("wheel", "4")
	w.do(chromedp.Reload())
	w.click("Add event")
	w.showsIn(outcomeNote, "Event added.")
	p.expectEvent("seminar/TOR:pottery-2033-05-15", `"wheel":4`) // the ID is made of the title and the default date, today

	if got := w.leaveQuestions.Load(); got != 2 {
		t.Errorf("the browser has asked before %d reloads, want only the 2 with unsaved text", got)
	}
}

// testPageCopiesEvent repeats a workshop of two days a month later.
func testPageCopiesEvent(t *testing.T, p *consoleProxy) {
	kept := eventFields{
		"title": "Pottery", "venue": "Studio", "description": "Bring an apron.", "startTime": "10:00", "endTime": "16:00",
		"capacity": 6, "seatsPerCustomer": 2, "offerSeconds": 600, "paid": true, "ticketTypes": []string{"Adult", "Child"},
		"plan": "TOR:main", "blocked": []string{"Stalls/A/1"}, "categories": map[string]int{"stalls": 4, "standing": 2},
	}
	const original, next = "conference/TOR:pottery", "conference/TOR:pottery-2033-06-30-1000" // title, date and start time
	p.stageHall(smallHall)
	p.putEvent(original, eventFields{"capacity": 6, "date": "2033-05-20", "endDate": "2033-05-21", "closes": "2033-05-19T00:00:00Z"})
	p.putEvent(original, kept)
	w := p.open(clerk, phoneWidth)
	w.clickOn(calendarEvent + `[value="` + original + `"]`)
	w.has(1, "[data-do=copy]")
	w.auditLayouts("week-event", ".side", phoneWidth)

	// The copy must keep its seating plan, even if the form is edited before the list of plans has loaded.
	releasePlans := p.delay(`GET /v1/plans(\?|$)`)
	w.click("Copy")
	w.has(1, "#date:invalid") // the date is not copied
	w.fill("#date", "2033-06-30")
	releasePlans()
	w.auditLayouts("week-copy", ".side", phoneWidth)
	w.click("Add event")
	w.showsIn(outcomeNote, "Event added.")

	fieldsOf := func(event string) eventFields {
		var response struct{ Event eventFields }
		harness.MustSucceed(t, json.Unmarshal([]byte(p.mustSend(clerk, http.MethodGet, "/v1/events/"+event, "")), &response))
		return response.Event
	}
	got, want := fieldsOf(next), fieldsOf(original)
	for name := range kept {
		if !reflect.DeepEqual(got[name], want[name]) {
			t.Errorf("the copy's %s is %v, want %v", name, got[name], want[name])
		}
	}
	if got["endDate"] != "2033-07-01" || got["closes"] != nil {
		t.Errorf("the copy is %v, want two days and no closing time", got)
	}
}

// testPageSaysWhomToTell postpones a free event, and then removes it. One guest is moved, one loses a seat, and one was
// waiting. The site sends no email, so the page lists the people whom the manager has to tell.
func testPageSaysWhomToTell(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"capacity": 2})
	p.putEvent(otherConcert, eventFields{"capacity": 1, "date": "2033-05-28"})
	p.book("TORC:moved", concert)
	p.book("TORC:cancelled", concert)
	p.joinWaitingList("TORC:waiting", concert)
	w := p.open(clerk, phoneWidth)
	w.clickOn(concertEntry)

	w.click("Postpone")
	w.showsIn("[data-key=effect]", "sends no emails")
	w.fill("#date", "2033-05-21")
	w.auditLayouts("week-postpone", ".side", phoneWidth)
	w.click("Save the new date")
	w.showsIn(outcomeNote, "“Who has booked” and those on the waiting list")

	w.click(removeEventButton)
	w.moveBookingsTo(otherConcert)
	w.click("Remove event (move 1, cancel 1)")
	w.showsIn(confirmation, "sends no emails")
	w.clickOn("[data-do=confirm]")
	w.showsIn(reportTable, "TORC:cancelled")
	w.showsIn("[data-key=also]", "TORC:moved")
	w.showsIn("[data-key=also]", "TORC:waiting")
	w.lacks("refund")
	w.auditLayouts("week-removed", ".side", phoneWidth)
}

// testPageMovesClosingTime postpones an event with a closing time, which moves along only from level 11 on.
func testPageMovesClosingTime(t *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"opens": "2020-01-01T12:00:00Z", "closes": "2033-05-01T12:00:00Z"})
	postpone := func(date string) *window {
		w := p.open(clerk, phoneWidth)
		w.clickOn(concertEntry)
		w.click("Postpone")
		w.fill("#date", date)
		return w
	}
	postpone("2033-05-21").has(1, "[data-key='note closes']")

	_, err := p.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise})
	harness.MustSucceed(t, err)
	w := postpone("2021-05-21") // sales would have closed long ago
	w.has(1, "[data-key='closes moves']")
	w.click("Save the new date")
	w.showsIn(outcomeNote, "Change “Sales close” too")
	p.expectEvent(concert, `"closes":"2033-05-01T12:00:00Z"`)

	w.fill("#date", "2033-05-21") // a day later than before
	w.click("Save the new date")
	w.showsIn(outcomeNote, "Event rescheduled")
	p.expectEvent(concert, `"closes":"2033-05-02T12:00:00Z"`)
}

// testPageShowsWhereLinksLead checks the button for buying tickets to a paid event, which leads to the first valid link
// in its description. Here that is a map and not the shop, so both the manager and the visitor must see the host.
func testPageShowsWhereLinksLead(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"paid": true})
	w := p.open(clerk, phoneWidth)
	w.clickOn(concertEntry)
	w.click("Edit details")
	w.fill("#description", `Not https://[ or javascript:go(). Map: https://maps.example.org/?q=1&z=2. Shop: https://shop.example.org`)
	w.showsIn("#linking b", "maps.example.org")
	w.auditLayouts("week-link-rule", "#description", phoneWidth)
	w.click("Save")
	w.showsIn(outcomeNote, "Event saved.")

	w.switchUser(visitor)
	w.showsIn(concertRow+"a.button", "maps.example.org")
	w.has(2, ".description a")
	w.has(1, `.description a[href="https://maps.example.org/?q=1&z=2"]`)
	w.auditLayouts("week-links", "body")
}

// testPageOffersTicketsOnlyAtTheShop gives the site's howToBuy text and the first link of a paid event several values.
func testPageOffersTicketsOnlyAtTheShop(_ *testing.T, p *consoleProxy) {
	const shop, show, review = "https://example.org/shop", "https://example.org/shop/gala", "https://example.org/review"
	const buy, visit = "Buy online", "Visit the website"
	p.stageConcerts(eventFields{"paid": true})
	open := func(howToBuy, link string) *window {
		p.putEvent(concert, eventFields{"description": "See " + link + "."})
		p.on("GET /v1/identity", answerWith(http.StatusOK, "application/json", `{"authentication":"off","howToBuy":"`+howToBuy+`"}`))
		return p.open(visitor, phoneWidth)
	}
	buttonTo := func(link string) string { return concertRow + `a.button[href="` + link + `"]` }

	w := open("", review)
	w.showsIn(buttonTo(review), visit)

	w = open("Call the box office on 555 0100, from Monday to Friday.", review)
	w.showsIn(buttonTo(review), visit)
	w.has(1, concertRow+".buying")
	w.auditLayouts("week-link-and-advice", "body")

	w = open(shop, review)
	w.showsIn(buttonTo(review), visit)
	w.showsIn(buttonTo(shop), buy)
	w.auditLayouts("week-link-and-shop", "body")

	w = open("Call us, or see "+shop+".", show)
	w.showsIn(buttonTo(show), buy)
	w.has(0, concertRow+".buying")
}

// testPageWithoutSignIn has a public programme, but no identity provider.
func testPageWithoutSignIn(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"capacity": 1}, withOtherBooking)
	manager, _ := dems.ParseUserID(clerk)
	guarded := rest.NewHandler(p.cluster, rest.Config{PublicEvents: true, Verify: func(string) (access.Identity, error) {
		return access.Identity{Role: access.Manager, User: manager, Expires: time.Date(2034, time.April, 1, 12, 0, 0, 0, time.Local)}, nil
	}})
	p.on("/v1/", func(w http.ResponseWriter, r *http.Request, _ http.Handler) { guarded.ServeHTTP(w, r) })

	w := p.open(noUser, phoneWidth)
	w.has(2, eventRow+" .buying") // both concerts say how to get tickets instead
	w.has(0, "[data-do=signIn]")
	w.auditLayouts("week-no-sign-in", "body", phoneWidth)
	w.clickOn(accountLink)
	w.shows("Sign in with your link")
	w.lacks("Choose a role")
	w.lacks("oken") // neither "Token" nor "token"
	w.auditLayouts("week-sign-in", "body", phoneWidth)

	w.goToFragment("token=any")
	w.shows("valid until 1 Apr 2034")
	w.auditLayouts("week-valid-until", "body", phoneWidth)
	w.click("Sign in as " + clerk)
	w.click("Add an event")
	w.click("Add event")
	w.showsIn(outcomeNote, "sign-in link")
	w.auditLayouts("week-added", "body", phoneWidth)
	w.clickOn(accountLink)
	w.shows("valid until 1 Apr 2034")
}
