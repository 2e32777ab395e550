//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

const (
	contactWrites = "PUT .*/contact$"
	orderWrites   = "PUT .*/orders/"
	sellButton    = "[data-key=sell] .main"
)

func (p *consoleProxy) putContact(customer, name, email string) {
	p.t.Helper()
	p.mustSend(clerk, http.MethodPut, "/v1/customers/"+customer+"/contact", fmt.Sprintf(`{"name":%q,"email":%q}`, name, email))
}

// expectContacts returns the contacts that match text, and fails unless there are want of them.
func (p *consoleProxy) expectContacts(text string, want int) []dems.Contact {
	p.t.Helper()
	var found struct{ Contacts []dems.Contact }
	response := p.mustSend(clerk, http.MethodPost, "/v1/contact-searches", fmt.Sprintf(`{"text":%q}`, text))
	harness.MustSucceed(p.t, json.Unmarshal([]byte(response), &found))
	if len(found.Contacts) != want {
		p.t.Fatalf("%q finds %s, want %d contacts", text, response, want)
	}
	return found.Contacts
}

// customerNamed returns the ID of the only customer with name.
func (p *consoleProxy) customerNamed(name string) string {
	p.t.Helper()
	return p.expectContacts(name, 1)[0].Customer.String()
}

// pageTraces collects the page's URLs, and everything that it has stored.
const pageTraces = `(async () => {
  const result = (request) => new Promise((resolve) => { request.onsuccess = () => resolve(request.result); });
  const urls = [location.href, ...performance.getEntries().map(({name}) => name)];
  const found = [urls.map(decodeURIComponent), history.state, {...localStorage}, {...sessionStorage}];
  for (const {name} of await indexedDB.databases()) {
    const database = await result(indexedDB.open(name));
    for (const store of database.objectStoreNames) {
      found.push(await result(database.transaction(store).objectStore(store).getAll()));
    }
    database.close();
  }
  return JSON.stringify(found);
})()`

// expectNoTraceOf checks that no URL and no storage has any of words. It returns what they do have.
func (w *window) expectNoTraceOf(words ...string) string {
	w.t.Helper()
	w.retryScript(`window.traces = '', ` + pageTraces + `.then((text) => { window.traces = text; })`)
	w.waitUntil(`traces !== ''`)
	found := evaluate[string](w, `traces`)
	for _, word := range words {
		if at := strings.Index(found, word); at >= 0 {
			w.t.Errorf("the browser has kept %q: %.200s", word, found[max(at-100, 0):])
		}
	}
	return found
}

func (p *consoleProxy) openCounter() *window {
	p.t.Helper()
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.click("Sell at the counter")
	return w
}

// testPageKeepsWalkInID sells to a new guest at the counter, for whom the page generates an ID. The responses to saving
// the contact and to the sale are lost. After the retries, there must still be one guest with one seat.
func testPageKeepsWalkInID(t *testing.T, p *consoleProxy) {
	p.stageConcerts(nil)
	w := p.openCounter()
	w.fill("#buyer", "Zoë Marchand")
	w.fill("#buyerEmail", "zoe@example") // an invalid address
	w.clickOn(sellButton)
	w.showsIn("[role=alert]", "domain")
	p.expectContacts("Marchand", 0)

	p.on(contactWrites, afterApplying(dropConnection))
	w.fill("#buyerEmail", "zoe@example.org")
	w.clickOn(sellButton)
	w.showsIn("[role=alert]", "not responding")
	p.expectEvent(concert, `"booked":0`)

	p.on(contactWrites, passOn)
	p.on(orderWrites, afterApplying(dropConnection))
	w.clickOn(sellButton)
	w.showsIn(blockingNote, "Zoë Marchand")
	if stored := w.expectNoTraceOf("Marchand", "zoe@"); !strings.Contains(stored, "Selling a seat") {
		t.Errorf("the sale is not stored for a reload: %s", stored)
	}

	w.do(chromedp.Reload())
	p.on(orderWrites, passOn)
	w.showsIn(ticketCard, "Zoë Marchand")
	p.expectEvent(concert, `"booked":1`)
	if zoe := p.expectContacts("Marchand", 1)[0]; !zoe.SignIn || !strings.HasPrefix(zoe.Customer.String(), "TORC:walk-in-") {
		t.Errorf("the contact is %+v, want a walk-in who can sign in", zoe)
	}
}

// testPageOffersContacts sells to a known guest, and puts her namesake on the waiting list.
func testPageOffersContacts(t *testing.T, p *consoleProxy) {
	p.stageConcerts(eventFields{"capacity": 2})
	p.putContact("TORC:17", "Marie Côté", "marie@example.org")
	w := p.openCounter()
	w.clickOn("#buyer")
	w.typeKeys("cote", kb.Enter)
	w.showsIn(".matches", "marie@example.org")
	p.expectWrites(0)
	w.auditLayouts("contacts-matches", ".panel")

	w.clickOn(".matches input")
	w.clickOn(sellButton)
	w.click("Next sale")
	if codes := p.codesOf("TORC:17"); len(codes) != 1 {
		t.Errorf("the known guest has %d tickets, want 1", len(codes))
	}

	w.fill(counterSeatsField, "2") // only one seat is left
	w.clickOn(sellButton)
	w.has(1, "[data-do=wait]")
	w.fill("#buyer", "Marie Côté")
	w.clickOn("[data-do=wait]")
	w.click("No, this is a new guest")
	w.clickOn("[data-do=wait]")
	w.shows("Marie Côté is on the waiting list")
	p.expectContacts("Côté", 2)

	w.click("Back")
	for _, list := range []string{".people", ".waitlist", ".recent"} {
		w.showsIn(list, "Marie Côté")
	}
	w.auditLayouts("contacts-event", ".waitlist")
	w.findInEvent("customer", "cote")
	w.has(2, "[data-key=found] .guest")
}

// testPageEditsContact edits a contact. A colleague then erases it while the form is open again.
func testPageEditsContact(t *testing.T, p *consoleProxy) {
	p.stageConcerts(nil, withBooking)
	p.putContact(visitor, "Ann Marchant", "")
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.click("Ann Marchant")
	w.click("Edit contact details")
	w.fill("#contactName", "Ann Marchand")
	w.fill("#contactEmail", "ann@example.org")
	w.clickOn("[name=signIn]")
	w.auditLayouts("contacts-edit", ".panel")

	p.on(contactWrites, afterApplying(dropConnection))
	w.click("Save the details")
	w.has(1, blockingNote)
	w.expectNoTraceOf("Marchand", "ann@")
	p.on(contactWrites, passOn)
	w.showsIn(".contact", "ann@example.org")
	if ann := p.expectContacts("Marchand", 1)[0]; !ann.SignIn {
		t.Errorf("the contact is %+v, want signIn", ann)
	}

	w.click("Edit contact details")
	p.mustSend("TORM0002", http.MethodDelete, "/v1/customers/"+visitor+"/contact", "")
	w.advanceClock(20 * time.Second) // so that the page reads the contact again
	w.waitUntil(`!document.body.innerHTML.includes('Marchand')`)
	w.fill("#contactName", "Anne Marchand")
	w.click("Save the details")
	w.has(1, `[data-key="note overtaken"]`) // the save is rejected, and doesn't bring the contact back
	p.expectContacts("Marchand", 0)
}

// testPageShortName checks that a guest's name is large enough to tap, however short it is.
func testPageShortName(_ *testing.T, p *consoleProxy) {
	p.stageConcerts(nil, withBooking)
	p.putContact(visitor, "Li", "")
	w := p.open(clerk, desktopWidth)
	w.clickOn(concertEntry)
	w.showsIn(".panel .guest", "Li")
	w.auditLayouts("contacts-short-name", ".panel", phoneWidth)
}

// testPageNamesLongList has more guests than the page looks up in one request (1,000), prints in one part (2,000), or
// gets from one search.
func testPageNamesLongList(t *testing.T, p *consoleProxy) {
	guests := testscale.Of(2001, 20_000)
	p.stageConcerts(eventFields{"capacity": guests})
	for i := range guests {
		customer := fmt.Sprint("TORC:guest-", i)
		p.putContact(customer, fmt.Sprint("Lee ", guests-i), "") // in reverse, so that the page has to sort them
		p.book(customer, concert)
	}
	p.putContact(visitor, "Zoë Leeson", "") // a search of all contacts for "lee" ranks her last
	p.book(visitor, otherConcert)

	w := p.open(clerk, desktopWidth)
	w.clickOn(fmt.Sprintf(calendarEvent+"[value=%q]", otherConcert))
	w.findInEvent("customer", "lee")
	w.showsIn("[data-key=found]", "Zoë Leeson")

	w.clickOn(concertEntry)
	w.captureDownloads()
	began := time.Now()
	w.click("Print the guest list")
	w.showsIn(reportTable+" tbody tr", "Lee 1\t")
	t.Logf("%d guests are sorted and shown after %s", guests, time.Since(began))
	w.fill("[data-change=sheetPart]", "2000") // the second part
	w.showsIn(reportTable+" tbody tr", "Lee 2001\t")
	w.click(downloadButton)
	if names := strings.Count(w.nextTableText(), ",Lee "); names != guests {
		t.Errorf("the file has %d names, want %d", names, guests)
	}
}
