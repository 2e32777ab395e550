//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"dems/test/internal/harness"
)

var (
	ticketTypes  = []string{"Adult", "Child", "Student"}
	summaryTypes = regexp.MustCompile(`(\d+) × \W*(\w+)`) // matches "2 × Child"
)

// stageTypedHall adds a concert with ticket types and 200 seats in one category.
func (p *consoleProxy) stageTypedHall() {
	p.mustSend("TORM0001", http.MethodPut, "/v1/plans/TOR:main", `{"rows":[`+
		`{"row":"A","places":"1-40"},{"row":"B","places":"1-40"},{"row":"C","places":"1-40"},{"row":"D","places":"1-40"},`+
		`{"row":"E","places":"1-40"}]}`)
	p.putEvent(concert, eventFields{
		"title": "Concert", "date": "2033-05-15", "plan": "TOR:main", "seatsPerCustomer": 100, "ticketTypes": ticketTypes,
	})
}

// chooseAtRandom enters a random number of tickets of each type, by typing and with the buttons, and may then select
// seats. It checks that no field changes another one, and that selecting seats keeps the types. It returns the tickets
// by type that the form's summary shows, and the selected seats.
func (w *window) chooseAtRandom(random *rand.Rand) (summary map[string]int, selected []string) {
	w.t.Helper()
	w.has(len(ticketTypes), ".quantity")
	counts := map[string]int{"Adult": 1} // the form's default
	// Make at least four edits, and continue until there is a ticket.
	for step := 0; step < 4 || counts["Adult"]+counts["Child"]+counts["Student"] == 0; step++ {
		name := ticketTypes[random.IntN(len(ticketTypes))]
		switch action := random.IntN(4); {
		case action == 0:
			counts[name] = random.IntN(3)
			w.retryScript(fmt.Sprintf(`document.activeElement.blur(), document.querySelector('[data-type=%s]').focus()`, name))
			w.typeKeys(kb.Backspace, strings.TrimPrefix(strconv.Itoa(counts[name]), "0")) // an empty field means 0
		case action == 1 && counts[name] > 0:
			counts[name]--
			w.click("One fewer: " + name)
		default:
			counts[name]++
			w.click("One more: " + name)
		}
		w.waitUntil(fmt.Sprintf(`[...document.querySelectorAll('.quantity input')].map(({value}) => Number(value)).join() === '%d,%d,%d'`,
			counts["Adult"], counts["Child"], counts["Student"]))
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return count == 0 })

	// In two of three cases, select a random seat for each ticket, and then exchange one of them for another.
	if random.IntN(3) > 0 {
		pressSeat := func(state string) {
			w.waitUntil(fmt.Sprintf(`((all) => (all[%d %% all.length].click(), true))(document.querySelectorAll('.floor button.is-%s'))`,
				random.IntN(1000), state))
		}
		for range counts["Adult"] + counts["Child"] + counts["Student"] {
			pressSeat("free")
		}
		pressSeat("chosen")
		pressSeat("free")
		selected = evaluate[[]string](w, `[...document.querySelectorAll('[data-seat]')].map(({dataset}) => dataset.seat)`)
	}
	if shown := w.summary(); !maps.Equal(shown, counts) {
		w.t.Errorf("the summary shows %v after %v was entered", shown, counts)
	}

	if len(selected) > 0 && random.IntN(2) == 0 {
		w.chooseType("document", selected[0], ticketTypes[random.IntN(len(ticketTypes))])
	}
	return w.summary(), selected
}

func (w *window) summary() map[string]int {
	counts := map[string]int{}
	for _, match := range summaryTypes.FindAllStringSubmatch(evaluate[string](w, `document.querySelector('.total').innerText`), -1) {
		counts[match[2]], _ = strconv.Atoi(match[1])
	}
	return counts
}

// expectBooked compares the tickets of a customer with a summary.
func (p *consoleProxy) expectBooked(customer string, summary map[string]int, selected []string) {
	p.t.Helper()
	var schedule struct {
		Bookings []struct {
			Tickets []struct{ TicketType, Place string }
		}
	}
	answer := p.mustSend("TORM0001", http.MethodGet, "/v1/customers/"+customer+"/bookings", "")
	harness.MustSucceed(p.t, json.Unmarshal([]byte(answer), &schedule))

	booked := map[string]int{}
	for _, ticket := range schedule.Bookings[0].Tickets {
		booked[ticket.TicketType]++
		if selected != nil && !slices.Contains(selected, ticket.Place) {
			p.t.Errorf("%s has %s, but has selected %q", customer, ticket.Place, selected)
		}
	}
	if !maps.Equal(booked, summary) {
		p.t.Errorf("%s has %v, but the summary showed %v", customer, booked, summary)
	}
}

// testVisitorBooksTheSummary checks that a visitor gets exactly the tickets that the form's summary has shown.
func testVisitorBooksTheSummary(t *testing.T, p *consoleProxy) {
	p.stageTypedHall()
	w := p.open(visitor, desktopWidth)
	for seed := range uint64(4) {
		t.Log("seed", seed)
		w.clickOn(eventRow + " [data-do=book]")
		summary, selected := w.chooseAtRandom(rand.New(rand.NewPCG(seed, 1)))
		w.clickOn(".chooser .main")
		w.has(1, bookingCard)
		p.expectBooked(visitor, summary, selected)
		p.cancelBooking(visitor, concert)
		w.has(0, bookingCard)
	}
}

// testCounterSellsTheSummary checks the same for sales at the counter.
func testCounterSellsTheSummary(t *testing.T, p *consoleProxy) {
	p.stageTypedHall()
	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.click("Sell at the counter")
	for seed := range uint64(4) {
		t.Log("seed", seed)
		summary, selected := w.chooseAtRandom(rand.New(rand.NewPCG(seed, 2)))
		w.fill("#buyer", fmt.Sprint("TORC:guest", seed))
		w.clickOn("[data-key=sell] .main")
		w.click("Next sale")
		customer := fmt.Sprint("TORC:guest", seed)
		p.expectBooked(customer, summary, selected)
		p.cancelBooking(customer, concert)
		w.has(0, seatMapArea+" button.is-taken")
	}
}

// testPageNamesGuests shows names in place of the IDs that were made from them. "_mtn_ptf" is 王芳, with each code point
// in base 36. The underscore in "john_doe" encodes nothing.
func testPageNamesGuests(t *testing.T, p *consoleProxy) {
	p.putEvent(concert, eventFields{"title": "Concert", "date": "2033-05-15", "capacity": 9})
	for _, customer := range []string{"TORC:_mtn_ptf", "TORC:walk-in-tgrs5dkn4s", "TORC:john_doe"} {
		p.book(customer, concert)
	}

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(calendarEvent)
	w.shows("王芳 TORC:_mtn_ptf")
	w.captureDownloads()
	w.click("Print the guest list")
	for _, cell := range []string{"王芳 TORC:_mtn_ptf\t", "Walk-in TORC:walk-in-tgrs5dkn4s\t", "\nTORC:john_doe\t"} {
		w.shows(cell)
	}
	w.click(downloadButton)
	if file := w.nextTableText(); !strings.Contains(file, "\nTORC:_mtn_ptf,") {
		t.Errorf("the file lacks the plain ID: %s", file)
	}
}
