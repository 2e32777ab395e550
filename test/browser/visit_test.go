//go:build linux

package browser

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"flag"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/internal/visit"
)

var update = flag.Bool("update", false, "write test/internal/visit/recording.json instead of comparing with it")

// TestVisitIsRecorded records the console's requests while a customer waits for a sale and books a seat. They must
// match the recording in test/internal/visit, which the benchmark in test/compare replays.
func TestVisitIsRecorded(t *testing.T) {
	t.Parallel()
	got := recordVisit(startConsoleProxy(t, startBrowser(t), rest.Config{}), bookingCard)
	if *update {
		text, err := json.Marshal(got, jsontext.WithIndent("  "))
		harness.MustSucceed(t, err)
		harness.MustSucceed(t, os.WriteFile("../internal/visit/recording.json", append(text, '\n'), 0o644))
		return
	}

	want, err := visit.Recorded()
	harness.MustSucceed(t, err)
	if got, want := linesOfVisit(got), linesOfVisit(want); !slices.Equal(got, want) {
		t.Errorf("the console requests\n%s\nbut the benchmark replays\n%s\nIf that is intended, run this test with -args -update.",
			strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestAccountVisitIsRecorded does the same for a guest who has signed in by email, until the guest sees the QR code.
func TestAccountVisitIsRecorded(t *testing.T) {
	t.Parallel()
	p := startConsoleProxy(t, startBrowser(t), rest.Config{})
	p.on("GET /v1/identity", answerWith(http.StatusOK, "application/json", `{"authentication":"off","account":true}`))
	p.on("GET /v1/customers/.*/contact", answerWith(http.StatusOK, "application/json", `{"name":"Zoë","email":"zoe@example.org"}`))
	got := recordVisit(p, ticketCard+" .qr")

	want, err := visit.Recorded()
	harness.MustSucceed(t, err)
	if got, want := linesOfVisit(got), linesOfVisit(want.OfAccount()); !slices.Equal(got, want) {
		t.Errorf("the console requests\n%s\nbut the benchmark replays\n%s\nIf that is intended, change Recording.OfAccount.",
			strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// linesOfVisit formats a recording for comparison. It ignores how the arrival's requests are grouped into rounds,
// because that depends on which of several responses comes first.
func linesOfVisit(r visit.Recording) (lines []string) {
	for name, poll := range map[string]visit.Poll{
		"arrival": {Step: r.Arrival}, "map opening": {Step: r.MapOpening}, "order": {Step: r.Order},
		"preparation":  {Step: r.Preparation},
		"confirmation": {Step: r.Confirmation}, "waiting poll": r.WaitingPoll, "map poll": r.MapPoll, "booked poll": r.BookedPoll,
	} {
		if poll.IntervalMilliseconds > 0 {
			lines = append(lines, fmt.Sprintf("%s: every %d ms", name, poll.IntervalMilliseconds))
		}
		for number, round := range poll.Step {
			if name == "arrival" {
				number = 0
			}
			for _, request := range round.Requests {
				lines = append(lines, fmt.Sprintf("%s: round %d, after %d ms: %v", name, number, round.PauseMilliseconds, request))
			}
		}
	}
	lines = append(lines, fmt.Sprint("the map rests during the order: ", r.MapRestsDuringOrder))
	slices.Sort(lines)
	return lines
}

// recordVisit plays a visit in virtual time. Polls are 17.1 s apart. The plan is fetched between the second and the
// third, sales open after the fifth, and the order is done before the sixth. ticket selects what the page then shows.
func recordVisit(p *consoleProxy, ticket string) (r visit.Recording) {
	const sale = "seminar/TOR:sale"
	for _, put := range visit.Programme(time.Date(2033, 5, 15, 0, 0, 0, 0, time.UTC)) {
		p.mustSend(visit.Manager, http.MethodPut, put.Path, put.Body)
	}
	p.putEvent(sale, eventFields{"opens": time.Date(2033, 5, 15, 12, 1, 27, 0, time.UTC).Format(time.RFC3339)}) // 87 s into the visit

	w := p.openWithAveragePauses(visitor)
	w.has(visit.Events, eventRow)
	w.has(1, notOnSaleLabel)
	w.passTime(time.Second)
	r.Arrival = stepOf(w.takeRequests())

	rivals := 0
	bookForRival := func() {
		rivals++
		p.book(fmt.Sprint("TORC:rival-", rivals), "seminar/TOR:show-1")
		awaitCacheExpiry()
	}
	r.WaitingPoll = w.recordPoll(pollInterval, bookForRival) // until 37 s; the rival gives each poll a change to find

	w.passTime(13 * time.Second) // until 50 s, just before the third poll
	r.Preparation = stepOf(w.takeRequests())

	w.passTime(39 * time.Second) // until 89 s, just after sales have opened
	w.has(0, notOnSaleLabel)
	p.putEvent(sale, eventFields{"opens": nil}) // by the cluster's real clock, sales would not be open yet
	w.takeRequests()
	w.clickOn(eventRow + " [data-do=book]")
	w.clickOn(".hall [data-do=section]")
	w.finishRequests()
	r.MapOpening = stepOf(w.takeRequests())
	r.MapPoll = w.recordPoll(2*time.Second, func() {}) // the map is polled every 1.8 s

	w.typeKeys(kb.Enter) // the middle of the first row has the focus
	w.shows("S0, row 1, seat 51")
	p.on("PUT", rejectWithRetryAfter(http.StatusTooManyRequests, "rate_limited", 2)) // so the order takes longer than a poll of the map
	w.click("Book a seat")
	w.passTime(2 * time.Second)
	r.MapRestsDuringOrder = len(requestsTo(w.takeRequests(), "/places")) == 0
	p.on("PUT", passOn)
	w.passTime(3 * time.Second) // includes the order's retry
	w.has(1, ticket)
	ordering := stepOf(w.takeRequests())
	r.Order = ordering[:1]
	r.Confirmation = ordering[1:]

	w.passTime(9 * time.Second) // skips the sixth poll, which is untypical because it finds the order in the change feed
	w.takeRequests()
	r.BookedPoll = w.recordPoll(pollInterval, bookForRival)
	return r
}

// takeRequests returns the requests since its last call.
func (w *window) takeRequests() []request {
	return evaluate[[]request](w, `takeRequests()`)
}

// recordPoll lets two spans pass, each of which must contain one poll. It calls prepare before each.
func (w *window) recordPoll(span time.Duration, prepare func()) visit.Poll {
	w.t.Helper()
	var polls [2][]request
	for i := range polls {
		prepare()
		w.passTime(span)
		if polls[i] = w.takeRequests(); len(polls[i]) == 0 {
			w.t.Fatalf("the page makes no request in %v", span)
		}
	}
	return visit.Poll{IntervalMilliseconds: int(math.Round(polls[1][0].At - polls[0][0].At)), Step: stepOf(polls[1])}
}

// stepOf begins a new round with each request that was sent after a response to the current round had arrived.
func stepOf(requests []request) (step visit.Step) {
	var first request // of the current round
	for i, r := range requests {
		if i == 0 {
			first = r
			step = append(step, visit.Round{})
		}
		if r.At > first.At || r.SentAfter > first.Number {
			step = append(step, visit.Round{PauseMilliseconds: int(math.Round(r.At - first.At))})
			first = r
		}
		round := &step[len(step)-1]
		round.Requests = append(round.Requests, generalised(r))
	}
	return step
}

var (
	bookmarkParameter = regexp.MustCompile(`after=[^&]+`)
	randomOrderID     = regexp.MustCompile(`orders/console-\w+`)
	placeholders      = strings.NewReplacer(
		url.QueryEscape(visitor), visit.Customer, "2033-05-15", visit.Today, "S0/1/51", visit.Seat)
)

// generalised replaces the parts of a request that differ between visits.
func generalised(r request) visit.Request {
	_, path, _ := strings.Cut(r.URL, consolePrefix)
	path = bookmarkParameter.ReplaceAllString(path, "after="+visit.Bookmark)
	path = randomOrderID.ReplaceAllString(path, "orders/console-1")

	var headers []string
	for name, value := range r.Headers {
		switch name {
		case "Dems-User": // the benchmark sends a token instead
		case "If-None-Match", "Idempotency-Key":
			headers = append(headers, name)
		default:
			headers = append(headers, name+": "+value)
		}
	}
	slices.Sort(headers)
	return visit.Request{
		Method: r.Method, Path: placeholders.Replace(path), Headers: headers, Body: placeholders.Replace(r.Body),
	}
}
