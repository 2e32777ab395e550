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

// testPageBooksForLongName books as a shop, which stores no contacts. The guest's name is encoded in the customer ID, so
// a long one has to be shortened. A manager finds the guest by that name.
func testPageBooksForLongName(_ *testing.T, p *consoleProxy) {
	const short = "Κ. Παπαδόπουλος"
	p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-20", "capacity": 90})
	w := p.open("TORS:webshop", desktopWidth)
	w.fill("#customer", "Κωνσταντίνος Παπαδόπουλος")
	w.waitUntil(`customer.validationMessage.includes('“` + short + `”')`)
	w.has(0, eventRow+" [data-do=book]")

	w.fill("#customer", short)
	w.clickOn(eventRow + " [data-do=book]")
	w.clickOn(bookingCard + " [data-do=tickets]")
	// The ticket shows the name, and not its encoding, in which most Greek letters begin with _q.
	w.waitUntil(`((text) => text.includes('` + short + `') && !text.includes('_q'))(document.querySelector('.pass').innerText)`)
	w.auditLayouts("name-ticket", "body")

	w = p.open(clerk, desktopWidth)
	w.click("Find a guest")
	w.shows("Enter part of a name")
	w.fill("#guest", "Παπαδόπουλος")
	w.click("Find")
	w.waitUntil(`document.querySelector('[data-key=found]').innerText.includes('` + short + `')`)
}

// testPageReadsNamesBack checks that a name is either rejected, or shown as it was typed. In the console, customerOf
// encodes a name as an ID, guestName decodes it, and misfitOf says why a name can't be encoded.
func testPageReadsNamesBack(t *testing.T, p *consoleProxy) {
	w := p.open(noUser, desktopWidth)
	w.shows("Choose a role")
	w.waitUntil(`Promise.all([import('./sources/common/customer.js'), import('./sources/common/names.js')])
	  .then((modules) => Object.assign(window, ...modules)), Boolean(window.guestName)`)

	for _, name := range []string{"王芳", "김민준", "山田 太郎", "محمد علي", "प्रिया", "А. С. Пушкин", "А.С. Пушкин", "Ольга Smith", "Класс 5", "𠮷田"} {
		if got := evaluate[string](w, fmt.Sprintf(`misfitOf(%[1]q) || guestName(customerOf(%[1]q, 'TOR'))`, name)); got != name {
			t.Errorf("%s is shown as %q", name, got)
		}
	}
	// A name is rejected if its ID would be too long, or if a word mixes encoded letters, such as 李 or ʻ, with A to Z
	// or digits.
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

// testPagePrintsGuestList checks that 38 seats with all columns fit on one sheet, which is as narrow as A4 (8.27
// inches) and as short as US Letter (11 inches).
func testPagePrintsGuestList(t *testing.T, p *consoleProxy) {
	p.mustSend(clerk, http.MethodPut, "/v1/plans/TOR:main", `{"rows":[{"section":"Dress Circle","row":"AA","places":"1-40"}]}`)
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "startTime": "19:30", "plan": "TOR:main", "seatsPerCustomer": 20,
		"ticketTypes": []string{"Concession"},
	})
	const item = `{"eventType":"seminar","eventID":"TOR:concert","seats":2,"ticketTypes":["Concession","Concession"]}`
	// Wide names: a generated ID, an encoded Greek name, and a long English one.
	names := []string{"walk-in-tgrs5dkn4s", "_qi.-_qo_q9_qo_q9_qc_r0_qo_qn_qt_qj_qn_qq", "Alexandra-Featherstonehaugh"}
	for i := range 19 { // with two seats each
		p.bookOrder("TORC:"+names[i%len(names)], fmt.Sprintf("counter-%010d", i), item)
	}
	p.mustSend(clerk, http.MethodPost, "/v1/events/"+concert+"/check-ins", `{"ticket":1}`)

	w := p.open(clerk, desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Print the guest list")
	w.has(38, reportTable+" tbody tr")
	w.auditLayouts("guest-list", "body", desktopWidth)
	printed, err := chromedp.Call(w.page, page.PrintToPDF, page.PrintToPDFParams{PaperWidth: 8.27, PaperHeight: 11})
	harness.MustSucceed(t, err)
	if pages := regexp.MustCompile(`/Type /Page\b`).FindAll(printed.Data, -1); len(pages) != 1 {
		t.Errorf("the list takes %d pages", len(pages))
	}
}
