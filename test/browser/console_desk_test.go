//go:build linux

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/internal/calendar"
)

const festivalPlay = "play/TOR:peter-pan"

// openFestivalCounter adds Peter Pan as examples/festival.csv has it, but in the page's month, and enters 28 seats.
func openFestivalCounter(p *consoleProxy) *window {
	p.mustSend("TORM0001", http.MethodPut, "/v1/types/play", `{"label":"Play"}`)
	p.putEvent(festivalPlay, eventFields{
		"title": "Peter Pan", "venue": "Harbour Hall", "date": "2033-05-21", "startTime": "10:30", "endTime": "12:00", "capacity": 300,
		"seatsPerCustomer": 6, "categories": map[string]int{"stalls": 220, "balcony": 80}, "ticketTypes": []string{"Adult", "Child"},
	})

	w := p.open("TORM0001", desktopWidth)
	w.clickOn(fmt.Sprintf("[value=%q]", festivalPlay))
	w.click("Sell at the counter")
	w.fill("[data-category=stalls][data-type=Adult]", "3")
	w.fill("[data-category=stalls][data-type=Child]", "25")
	w.fill("#buyer", "Hillside Primary School")
	return w
}

// testPageDesk sells to a school class, and finds it by a part of its name and by a code.
func testPageDesk(t *testing.T, p *consoleProxy) {
	const school = "Hillside Primary School"
	w := openFestivalCounter(p)
	w.click("Sell 28 seats")
	w.shows("Sell 28 seats over the limit?")
	w.auditLayouts("desk-limit", "body", desktopWidth)
	w.click("Yes, sell over the limit")
	w.shows("Sold 28 seats to " + school)
	p.expectEvent(festivalPlay, `"booked":28`, `"seatsPerCustomer":6`)
	if _, keys := p.sentWrites(); keys != 2 { // the attempt that the limit rejected, and the confirmed one
		t.Errorf("the sale took %d idempotency keys, want 2", keys)
	}

	var searches atomic.Int32
	p.on("POST /v1/ticket-searches", func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		searches.Add(1)
		frontEnd.ServeHTTP(w, r)
	})
	w.click("Find a guest")
	w.fill("#guest", "hillside")
	w.click("Find")
	w.shows("28 tickets found")
	w.waitUntil(`document.querySelector('[data-key=found] li').innerText.startsWith('Peter Pan')`)
	w.has(1, "[data-key=found] li .guest")
	w.auditLayouts("desk-found", "body", desktopWidth)
	w.click(school)
	w.has(28, panelRow)
	w.click("Back to the results")
	w.shows("28 tickets found")

	code := p.codesOf(p.customerNamed(school))[0]
	w.fill("#guest", strings.ToLower(code[:13]+" "+code[13:])) // as a person might type its 26 characters
	w.click("Find")
	w.shows("1 ticket found")
	w.has(0, "[data-key=lookUp]")
	// A ticket code is secret, so it must not get into a URL or the browser's storage.
	traces := evaluate[string](w, `JSON.stringify([location.href, history.state, {...localStorage}, {...sessionStorage},
	  performance.getEntries().map(({name}) => name)])`)
	if strings.Contains(strings.ToUpper(traces), code[:13]) {
		t.Errorf("the code is in %s", traces)
	}
	if got := searches.Load(); got != 2 {
		t.Errorf("the page has searched %d times, want 2", got)
	}
}

// testPageEndedMatinee opens the programme at 17:00 in Toronto, between two shows.
func testPageEndedMatinee(_ *testing.T, p *consoleProxy) {
	p.on("GET /v1/registry", answerWith(http.StatusOK, "application/json",
		`{"cities":[{"city":"TOR","name":"Toronto","zone":"America/Toronto"}]}`))
	p.mustSend(noUser, http.MethodPut, "/v1/settings", `{"monthlyLimit":3,"closeAtEnd":true}`)
	show := func(title, start, end string) eventFields {
		return eventFields{"title": title, "date": "2033-05-20", "startTime": start, "endTime": end, "capacity": 5}
	}
	p.putEvent("seminar/TOR:matinee", show("Matinee", "14:00", "16:00"))
	p.putEvent("seminar/TOR:evening", show("Evening", "20:00", "00:00"))
	p.now.Store(new(time.Date(2033, 5, 20, 21, 0, 0, 0, time.UTC))) // Toronto is 4 hours behind

	w := p.open("TORC0001", desktopWidth)
	w.shows("Sales closed")
	w.has(1, `[aria-label^="Book"][aria-label*="Evening"]`)
	w.has(0, `[aria-label^="Book"][aria-label*="Matinee"]`)
	w.auditLayouts("desk-ended", "body", desktopWidth)
}

// testPageDeskRules checks the page's copies of two rules of the cluster: the spelling of names, and the end of an event.
func testPageDeskRules(t *testing.T, p *consoleProxy) {
	names, err := os.ReadFile("../../internal/spelling/testdata/names.json")
	if err != nil {
		t.Fatal(err)
	}

	w := p.open(noUser, desktopWidth)
	w.shows("Choose a role")
	w.runScript(`Promise.all([import('./sources/common/customer.js'), import('./sources/common/showend.js'),
	  import('./sources/common/dates.js'), import('./sources/visitor/calendar.js')])
	  .then((modules) => Object.assign(window, ...modules))`)
	w.waitUntil(`Boolean(window.endOf)`)

	// Each case has a typed name, and its spelling in an ID. Text without a spelling must stay as it is, so that the
	// form can reject it.
	wrong := evaluate[[]string](w, string(names)+`.filter(({typed, name}) => customerOf(typed, 'TOR') !== 'TORC:' + (name || typed))
	  .map(({typed}) => typed + ' is ' + customerOf(typed, 'TOR'))`)
	if len(wrong) > 0 {
		t.Errorf("the counter spells names differently: %q", wrong)
	}

	for _, test := range []struct{ zone, details, wantUTC string }{
		{"Asia/Kolkata", `date: '2033-05-20', startTime: '14:00', endTime: '16:00'`, "2033-05-20T10:30"},    // UTC+5:30
		{"America/Toronto", `date: '2033-05-20', startTime: '20:00', endTime: '00:00'`, "2033-05-21T04:00"}, // UTC-4
		// Without a start time, an event lasts until the end of its last day.
		{"America/Toronto", `date: '2033-05-20', endDate: '2033-05-22', endTime: '16:00'`, "2033-05-23T04:00"},
		// Summer time ends in this night, so 01:30 occurs twice. The later one counts.
		{"America/Toronto", `date: '2033-11-05', startTime: '22:00', endTime: '01:30'`, "2033-11-06T06:30"},
		// Summer time begins in this night.
		{"America/Toronto", `date: '2033-03-12', startTime: '22:00', endTime: '04:00'`, "2033-03-13T08:00"},
	} {
		got := evaluate[string](w, fmt.Sprintf(`new Date(endOf({eventID: 'TOR:a', %s}, %q)).toISOString()`, test.details, test.zone))
		if !strings.HasPrefix(got, test.wantUTC) {
			t.Errorf("%s in %s ends at %s, want %s", test.details, test.zone, got, test.wantUTC)
		}
	}

	for details, want := range map[string]string{
		`startTime: '09:00'`:                        "",
		`startTime: '09:00', endDate: '2033-05-31'`: "",
		`startTime: '09:00', endDate: '2033-06-01'`: "DTEND:20330602T000000",
	} {
		if got := awaitCalendarEnd(w, details); got != want {
			t.Errorf("the calendar file of an event with %s has %q, want %q", details, got, want)
		}
	}

	compareEndRules(t, w, "TOR:gala")
	compareEndRules(t, w, "TORE310533")

	for _, zone := range []string{"America/Toronto", "Australia/Sydney", "Asia/Kolkata", "Europe/Dublin", "Africa/Casablanca"} {
		for _, date := range []string{"2024-01-15", "2024-03-25", "2024-07-01", "2024-11-02"} {
			compareCalendarZones(t, w, zone, date)
		}
	}
}

// compareCalendarZones compares the page's definition of zone, for a night that begins on date, with that of demsctl.
func compareCalendarZones(t *testing.T, w *window, zone, date string) {
	t.Helper()
	w.runScript(fmt.Sprintf(`window.calendarText = '', calendarEntry({eventID: 'TOR:a', date: %q, startTime: '22:00', endTime: '04:00'},
	  {customer: 'TORC0001', kind: 'Play', zone: %q, now: 0}).text().then((text) => window.calendarText = text)`, date, zone))
	w.waitUntil(`window.calendarText !== ''`)

	id, _ := dems.ParseEventID("TOR:a")
	day, _ := dems.ParseDate(date)
	entry := calendar.Entry{Event: dems.KeyOf("play", id), Zone: zone, Caption: dems.Caption{
		Date: day, StartTime: dems.NewTimeOfDay(22, 0), EndTime: dems.NewTimeOfDay(4, 0),
	}}
	var file strings.Builder
	if err := calendar.Write(&file, dems.UserID{}, []calendar.Entry{entry}, time.Now()); err != nil {
		t.Fatal(err)
	}

	got, want := observancesIn(evaluate[string](w, `calendarText`)), observancesIn(file.String())
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%s on %s: the page has %q, but demsctl has %q", zone, date, got, want)
	}
}

// observancesIn describes the STANDARD and DAYLIGHT blocks of a calendar file.
func observancesIn(file string) (found []string) {
	block := regexp.MustCompile(`BEGIN:(\w+)\r\nDTSTART:(\w+)\r\nTZOFFSETFROM:(.{5})\r\nTZOFFSETTO:(.{5})`)
	for _, match := range block.FindAllStringSubmatch(file, -1) {
		if match[3] == match[4] { // it changes nothing, so it may begin at any time before the event
			match[2] = "earlier"
		}
		found = append(found, strings.Join(match[1:], " "))
	}
	return found
}

// awaitCalendarEnd returns the DTEND line of an event that starts on 31 May 2033 and has details, or "".
func awaitCalendarEnd(w *window, details string) string {
	w.runScript(`window.calendarText = '', calendarEntry({eventID: 'TORE310533', ` + details + `},
	  {customer: 'TORC0001', kind: 'Play', now: 0}).text().then((text) => window.calendarText = text)`)
	w.waitUntil(`window.calendarText !== ''`)
	return evaluate[string](w, `window.calendarText.match(/DTEND.*/)?.[0] ?? ''`)
}

// compareEndRules compares the page's end of an event on 31 May 2033 with the cluster's, for each kind of dates and times.
func compareEndRules(t *testing.T, w *window, eventID string) {
	t.Helper()
	id, _ := dems.ParseEventID(eventID)
	date := dems.Date{Year: 33, Month: 5, Day: 31}
	times := []dems.TimeOfDay{0, dems.NewTimeOfDay(0, 0), dems.NewTimeOfDay(3, 0), dems.NewTimeOfDay(22, 0)} // 0 is "not set"

	var events, want []string
	for _, endDate := range []dems.Date{{}, date, {Year: 33, Month: 6, Day: 1}} {
		for _, start := range times {
			for _, end := range times {
				details := &dems.Details{Date: date, EndDate: endDate, StartTime: start, EndTime: end}
				event, _ := json.Marshal(details.Caption())
				events = append(events, string(event))
				view := dems.EventView{Key: dems.KeyOf("seminar", id), Details: details}
				want = append(want, fmt.Sprint(dems.LocalEndOf(id, details).UnixMilli(), view.OverAt().UnixMilli()))
			}
		}
	}

	got := evaluate[[]string](w, fmt.Sprintf(`[%s].map((caption) => ({...caption, eventID: %q}))
	  .map((event) => localEndOf(event) + ' ' + overAt(event))`, strings.Join(events, ","), eventID))
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("%s with %s ends and is over at %s, want %s", id, events[i], got[i], want[i])
		}
	}
}
