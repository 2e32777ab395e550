//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"dems/test/internal/harness"
)

// testPageSellsToLongName has the clerk shorten a name, which the ticket, the guest list and the search then have.
func testPageSellsToLongName(_ *testing.T, p *consoleProxy) {
	const short = "Κ. Παπαδόπουλος"
	concerts(nil)(p)
	w := p.open(clerk, desk)
	w.clickOn(concertEntry)
	w.click("Sell at the counter")
	w.fill("#buyer", "Κωνσταντίνος Παπαδόπουλος")
	w.clickOn("[data-key=sell] .main")
	w.shows("“" + short + "”")
	w.inspectLooks("name-long", "body")
	p.expectChanges(0)

	w.fill("#buyer", short)
	w.clickOn("[data-key=sell] .main")
	w.until(`((text) => text.includes('` + short + `') && !text.includes('_q'))(document.querySelector('.pass').innerText)`)
	w.inspectLooks("name-ticket", "body")

	w.click("Find a guest")
	w.fill("#guest", "Παπαδόπουλος")
	w.click("Find")
	w.until(`document.querySelector('[data-key=found]').innerText.includes('` + short + `')`)
}

// testPageReadsNamesBack checks that a name is either rejected, or shown as it was typed.
func testPageReadsNamesBack(t *testing.T, p *consoleProxy) {
	w := p.open("", desk)
	w.shows("Choose a role")
	w.until(`Promise.all([import('./sources/common/customer.js'), import('./sources/common/names.js')])
	  .then((modules) => Object.assign(window, ...modules)), Boolean(window.guestName)`)

	for _, name := range []string{"王芳", "김민준", "山田 太郎", "محمد علي", "प्रिया", "А. С. Пушкин", "А.С. Пушкин", "Ольга Smith", "Класс 5", "𠮷田"} {
		if got := evaluate[string](w, fmt.Sprintf(`misfitOf(%[1]q) || guestName(customerOf(%[1]q, 'TOR'))`, name)); got != name {
			t.Errorf("%s is shown as %q", name, got)
		}
	}
	for name, isRejected := range map[string]bool{
		"Александра Константиновна Преображенская": true, "李Anna": true, "Б5": true, "Kaʻiulani": true,
		"Hubert Blaine Wolfeschlegelsteinhausenbergerdorff von und zu Liechtenstein": true,
		"Zoë O’Brien": false, "john_doe": false, "TORC:_mtn_ptf": false, "Class 5b": false, "Nguyễn Thị": false,
	} {
		if got := evaluate[string](w, fmt.Sprintf(`misfitOf(%q)`, name)); (got != "") != isRejected {
			t.Errorf("%s gets %q, want a rejection: %t", name, got, isRejected)
		}
	}

	// Stored IDs can end with a hash in place of the rest of the name.
	if got := evaluate[string](w, `guestName(customerOf('Κωνσταντίνος Παπαδόπουλος', 'TOR'))`); got != "Κωνσταντίνος Παπαδό…" {
		t.Errorf("a shortened ID is shown as %q", got)
	}
}

// testPagePrintsGuestList prints 38 seats with all columns, on the smaller side of both A4 and US Letter.
func testPagePrintsGuestList(t *testing.T, p *consoleProxy) {
	p.raise()
	p.must(clerk, http.MethodPut, "/v1/plans/TOR:main", `{"rows":[{"section":"Dress Circle","row":"AA","places":"1-40"}]}`)
	p.put(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "plan": "TOR:main", "seatsPerCustomer": 20,
		"ticketTypes": []string{"Concession"},
	})
	const item = `{"eventType":"seminar","eventID":"TOR:concert","seats":2,"ticketTypes":["Concession","Concession"]}`
	names := []string{"walk-in-tgrs5dkn4s", "_qi.-_qo_q9_qo_q9_qc_r0_qo_qn_qt_qj_qn_qq", "Alexandra-Featherstonehaugh"}
	for i := range 19 {
		p.order("TORC:"+names[i%len(names)], fmt.Sprintf("counter-%010d", i), 0, item)
	}
	p.must(clerk, http.MethodPost, "/v1/events/"+concert+"/check-ins", `{"ticket":1}`)

	w := p.open(clerk, desk)
	w.clickOn(".entry")
	w.click("Print the guest list")
	w.has(38, ".roll tbody tr")
	w.inspectLooks("guest-list", "body", desk)
	printed, err := chromedp.Call(w.page, page.PrintToPDF, page.PrintToPDFParams{PaperWidth: 8.27, PaperHeight: 11})
	harness.MustSucceed(t, err)
	if pages := regexp.MustCompile(`/Type /Page\b`).FindAll(printed.Data, -1); len(pages) != 1 {
		t.Errorf("the list takes %d pages", len(pages))
	}
}
