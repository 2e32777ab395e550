//go:build linux

package browser

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// doorStaff defines functions that use a door's page faster than the keyboard of a test can.
//
//go:embed testdata/doorstaff.js
var doorStaff string

// doorResult is what doorstaff.js reads from the screen.
type doorResult struct {
	Title        string
	Milliseconds float64 // from the scan to the result
	Time         int64   // of the scan, in Unix milliseconds by the device's clock
	CanUndo      bool
}

// twinTicket is two tickets that get the same scans: one at an offline door, and one at the server.
type twinTicket struct {
	code        string // at the door
	serverEvent string
	serverCode  string
	serverID    int
}

// testDoorDecidesAsServer compares each result of an offline door with that of the state machine, and the tickets of
// both after the uploads.
func testDoorDecidesAsServer(t *testing.T, v *venue) {
	const perEvent = 3
	v.raiseLevel()
	events := []string{"seminar/TOR:a", "seminar/TOR:b"}
	var twins []twinTicket
	for _, event := range events {
		twin := event + "-twin"
		v.putEvent(event, eventFields{"date": "2033-05-15", "capacity": 9, "seatsPerCustomer": 9})
		v.putEvent(twin, eventFields{"date": "2033-05-16", "capacity": 9, "seatsPerCustomer": 9})
		codes, serverCodes := v.sellCodes(event, perEvent, noCategory), v.sellCodes(twin, perEvent, noCategory)
		for i, ticket := range v.tickets(twin) {
			twins = append(twins, twinTicket{codes[i], twin, serverCodes[i], ticket.Ticket})
		}
	}

	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript(doorStaff)
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn(`[data-do=choose][value="` + events[0] + `"]`)
	w.click("Add an event")
	w.clickOn(`[data-do=choose][value="` + events[1] + `"]`)
	w.awaitStored(listUpdatesTable, events[1])
	w.shows(doorIsReady)

	seen := map[string]int{}
	for seed := range uint64(testscale.Of(2, 40)) {
		random := rand.New(rand.NewPCG(seed, 9))
		v.goOffline(w)
		for step := range 40 {
			if random.IntN(40) == 0 { // about once for each seed
				w.reloadDoor()
				w.awaitList()
			}

			twin := twins[random.IntN(len(twins))]
			// Guests enter twice as often as they leave.
			direction := []string{"in", "in", "out"}[random.IntN(3)]
			typed := mistype(random, twin.code)
			result := awaitPromise[doorResult](w, fmt.Sprintf(`scanAs(%q, %q)`, direction, typed))
			want := v.titleOfServer(http.MethodPost, twin.serverEvent+"/check-"+direction+"s", twin.serverCode)
			if !strings.HasPrefix(result.Title+":", want+":") { // a colon and a time may follow, but "Admit again" is not "Admit"
				t.Fatalf("seed %d, step %d: %q going %s shows %q, want %q", seed, step, typed, direction, result.Title, want)
			}
			seen[want]++

			if mayUndo := want == "Admit" || want == "Already checked in"; result.CanUndo != mayUndo {
				t.Fatalf("seed %d, step %d: %q can be undone: %t", seed, step, want, result.CanUndo)
			}
			if result.CanUndo && random.IntN(3) == 0 {
				want := v.titleOfServer(http.MethodDelete, fmt.Sprint(twin.serverEvent, "/check-ins/", twin.serverID), "")
				if got := awaitPromise[doorResult](w, `undoNewest()`).Title; got != want {
					t.Fatalf("seed %d, step %d: undoing shows %q, want %q", seed, step, got, want)
				}
				seen[want]++
			}
		}

		v.setNetwork(passOn)
		w.awaitUploads()
		w.has(0, ".attention")
		for _, event := range events {
			got, want := v.tickets(event), v.tickets(event+"-twin")
			if !slices.EqualFunc(got, want, func(a, b listedTicket) bool {
				return a.CheckedIn.IsZero() == b.CheckedIn.IsZero() && a.Outside == b.Outside
			}) {
				t.Fatalf("seed %d: the uploads lead to %+v, want the states of %+v", seed, got, want)
			}
		}
	}
	if len(seen) != 6 { // the titles in titleOfServer
		t.Errorf("the results were %v, want all six", seen)
	}
	t.Logf("the results were %v", seen)
}

// mistype writes a code in one of the ways that the server accepts. At random, a character is lowercased, replaced with
// a similar digit, or followed by a space or dash of some kind.
func mistype(random *rand.Rand, code string) string {
	var typed strings.Builder
	for _, character := range code {
		text := string(character)
		switch random.IntN(12) {
		case 0:
			text = strings.ToLower(text)
		case 1, 2, 3:
			text = strings.NewReplacer("O", "0", "I", "1").Replace(text)
		case 4:
			text += []string{" ", "-", "\u2013", "\u00a0", "\u200b"}[random.IntN(5)]
		}
		typed.WriteString(text)
	}
	return typed.String()
}

// titleOfServer sends a request about a ticket to the front end, and returns the title that a door shows for its result.
func (v *venue) titleOfServer(method, path, code string) string {
	v.t.Helper()
	request := httptest.NewRequest(method, "http://127.0.0.1/v1/events/"+path, nil)
	if code != "" {
		request = httptest.NewRequest(method, request.URL.String(), strings.NewReader(fmt.Sprintf(`{"code":%q}`, code)))
		request.Header.Set("Content-Type", "application/json")
	}
	request.Header.Set("Dems-User", "TORD:gate-1")
	response := httptest.NewRecorder()
	v.frontEnd.ServeHTTP(response, request)

	for _, known := range []struct{ inResponse, title string }{
		{`"again":true`, "Admit again"}, {`"outcome":"checkedIn"`, "Admit"}, {`"outcome":"checkedOut"`, "Checked out"},
		{`"outcome":"undone"`, "Check-in undone"}, {`"code":"already_checked_in"`, "Already checked in"},
		{`"code":"not_inside"`, "Not inside"},
	} {
		if strings.Contains(response.Body.String(), known.inResponse) {
			return known.title
		}
	}
	v.t.Fatalf("%s %s: %s", method, path, response.Body)
	return ""
}

// TestOfflineDecisionTime measures from the scan until its result is stored and in the page, on a processor that is
// slowed down four times.
func TestOfflineDecisionTime(t *testing.T) {
	harness.AloneIfMeasured(t)
	const perOrder = 100 // tickets
	const limit = 100    // milliseconds, for the 95th percentile
	tickets, scans := testscale.Of(500, 20_000), testscale.Of(5, 100)
	v := startVenue(t, startConsoleProxy(t, startBrowser(t), rest.Config{}))
	v.putEvent(doorTonight, eventFields{"date": "2033-05-15", "capacity": tickets, "seatsPerCustomer": perOrder})
	var codes []string
	for customer := range tickets / perOrder {
		codes = append(codes, codesIn(v.bookOrder(fmt.Sprint("TORC:", customer), "1", orderItem(doorTonight, perOrder, noCategory)))...)
	}

	w := v.prepare("TORD:gate-1", phoneWidth)
	w.addScript("window.keepsPace = true;" + doorStaff) // polls at the real pace; see quickPolls
	w.do(chromedp.Navigate(v.url + "/"))
	w.clickOn("[data-do=choose]")
	w.shows(doorIsReady)
	_, err := chromedp.Call(w.page, emulation.SetCPUThrottlingRate, emulation.SetCPUThrottlingRateParams{Rate: 4})
	harness.MustSucceed(t, err)
	v.goOffline(w)
	w.reloadDoor()
	w.awaitList()
	t.Logf("the door opens with its list within %.0f ms", evaluate[float64](w, `performance.now()`))

	// Also measure processor time, which unlike elapsed time is about the same on a busy machine.
	_, err = chromedp.Call(w.page, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"})
	harness.MustSucceed(t, err)

	var times []float64
	for i := range scans {
		result := awaitPromise[doorResult](w, fmt.Sprintf(`scanAs('in', %q)`, codes[i*tickets/scans]))
		if result.Title != "Admit" {
			t.Fatalf("scan %d shows %q", i, result.Title)
		}
		times = append(times, result.Milliseconds)
	}

	used, err := chromedp.Call(w.page, performance.GetMetrics, cdp.Empty{})
	harness.MustSucceed(t, err)
	for _, metric := range used.Metrics {
		if slices.Contains([]string{"TaskDuration", "ScriptDuration", "LayoutDuration"}, metric.Name) {
			t.Logf("processor time of the page for each scan, %s: %.0f ms", metric.Name, 1000*metric.Value/float64(scans))
		}
	}

	slices.Sort(times)
	median, slow := times[scans/2], times[scans*95/100]
	t.Logf("%d decisions with %d tickets: median %.0f ms, p95 %.0f ms, longest %.0f ms", scans, tickets, median, slow, times[scans-1])
	if testscale.Full && slow >= limit {
		t.Errorf("the p95 is not under %d ms", limit)
	}
}
