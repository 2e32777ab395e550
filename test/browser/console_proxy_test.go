//go:build linux

package browser

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/fakecluster"
)

// consolePrefix is the path under which the proxy serves the front end. It serves nothing else.
const consolePrefix = "/dems"

// noUser sends no user ID. A front end without authentication then allows what an operator may do.
const noUser = ""

// retryPeriod is how long the console retries a request whose outcome is unknown (doubtTimeout in common/action.js).
const retryPeriod = 10 * time.Minute

const consoleSources = "../../frontend/console"

// pageClock is a script that sets a page's clock to noon UTC on Sunday 15 May 2033, when the day before is over
// everywhere. JavaScript counts months from 0. The variable ahead is the offset from the real time, in milliseconds.
const pageClock = `
  var ahead = Date.UTC(2033, 4, 15, 12) - Date.now();
  Date = class extends Date {
    constructor(...given) { super(...(given.length ? given : [Date.now()])); }
    static now() { return super.now() + ahead; }
  };`

// proxyFault handles a request in place of the front end.
type proxyFault func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler)

// consoleProxy stands between a browser and the front end of a fake cluster.
type consoleProxy struct {
	t        *testing.T
	browser  context.Context
	url      string
	cluster  *fakecluster.Cluster
	frontEnd http.Handler
	// now is the servers' time, or nil for the real one. It applies to every response, because each sets the page's clock.
	now atomic.Pointer[time.Time]

	mu     sync.Mutex
	faults map[string]proxyFault // by a regular expression for "METHOD /path?query"
	writes []string              // the idempotency key of each request that is not a GET, a search for contacts or a download
}

func startConsoleProxy(t *testing.T, browser context.Context, config rest.Config) *consoleProxy {
	t.Helper()
	fake, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	return startProxyFor(t, browser, fake, config)
}

// startProxyFor is like startConsoleProxy, but takes a cluster that may already have data.
func startProxyFor(t *testing.T, browser context.Context, cluster *fakecluster.Cluster, config rest.Config) *consoleProxy {
	p := &consoleProxy{t: t, browser: browser, cluster: cluster, frontEnd: rest.NewHandler(cluster, config)}
	p.faults = map[string]proxyFault{
		"GET /v1/trouble": answerWith(http.StatusOK, "application/json", "{}"), // one node of the fake is always down
		"GET /sources/":   serveSource,
	}
	server := httptest.NewUnstartedServer(http.StripPrefix(consolePrefix, p))
	server.Config.SetKeepAlivesEnabled(false) // else the browser itself repeats a request whose connection is cut
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	p.url = server.URL + consolePrefix
	return p
}

func (p *consoleProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if now := p.now.Load(); now != nil {
		w.Header().Set("Date", now.Format(http.TimeFormat))
	}
	p.record(r)(w, r, p.frontEnd)
}

// record notes a request and returns its fault.
func (p *consoleProxy) record(r *http.Request) proxyFault {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Method != http.MethodGet && r.URL.Path != "/v1/contact-searches" && r.URL.Path != "/v1/workbooks" {
		p.writes = append(p.writes, r.Header.Get("Idempotency-Key"))
	}

	if r.URL.Path == "/v1/trouble" { // takes precedence over a test's wider patterns
		return p.faults["GET /v1/trouble"]
	}
	for pattern, fault := range p.faults {
		if regexp.MustCompile(pattern).MatchString(r.Method + " " + r.URL.RequestURI()) {
			return fault
		}
	}
	return passOn
}

// on makes fault handle the requests whose "METHOD /path?query" matches the regular expression pattern. It replaces an
// earlier fault with the same pattern.
func (p *consoleProxy) on(pattern string, fault proxyFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[pattern] = fault
}

// delay holds back the requests that match a pattern until release is called.
func (p *consoleProxy) delay(pattern string) (release func()) {
	held, release := context.WithCancel(p.t.Context())
	p.on(pattern, func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		<-held.Done()
		frontEnd.ServeHTTP(w, r)
	})
	return release
}

// passOn is the absence of a fault: the front end handles the request.
func passOn(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) { frontEnd.ServeHTTP(w, r) }

// serveSource serves a module as it is written, to the tests that call its functions. No front end serves these.
func serveSource(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	http.StripPrefix("/sources/", http.FileServer(http.Dir(consoleSources))).ServeHTTP(w, r)
}

func dropConnection(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func answerWith(status int, mediaType, body string) proxyFault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.Header().Set("Content-Type", mediaType)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body) // the browser may have gone
	}
}

func answerHTML(status int) proxyFault {
	return answerWith(status, "text/html", plainPage(http.StatusText(status)))
}

// plainPage has an icon, because Chromium would otherwise request /favicon.ico, which is outside the site's path.
func plainPage(heading string) string {
	return `<link rel="icon" href="data:,"><h1>` + heading + "</h1>"
}

func answerProblem(status int, code string) proxyFault {
	return answerWith(status, "application/problem+json", fmt.Sprintf(`{"code":%q,"detail":"The cause."}`, code))
}

// rejectWithRetryAfter is answerProblem with a Retry-After of so many seconds.
func rejectWithRetryAfter(status int, code string, seconds int) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		w.Header().Set("Retry-After", fmt.Sprint(seconds))
		answerProblem(status, code)(w, r, frontEnd)
	}
}

// afterApplying lets a request have its effect, and loses the answer to a fault.
func afterApplying(fault proxyFault) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		frontEnd.ServeHTTP(httptest.NewRecorder(), r)
		fault(w, r, frontEnd)
	}
}

// sentWrites returns how many writes the page has sent, including retries, and how many idempotency keys they had.
func (p *consoleProxy) sentWrites() (writes, keys int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	distinct := map[string]bool{}
	for _, key := range p.writes {
		distinct[key] = true
	}
	delete(distinct, "")
	return len(p.writes), len(distinct)
}

// expectWrites checks how many writes the page has sent since the test began.
func (p *consoleProxy) expectWrites(want int) {
	p.t.Helper()
	writes, _ := p.sentWrites()
	if writes != want {
		p.t.Errorf("the page has sent %d writes, want %d", writes, want)
	}
}

// mustSend sends a request to the front end, past the proxy, and returns the answer.
func (p *consoleProxy) mustSend(user, method, path, body string) string {
	p.t.Helper()
	request := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
	request.Header.Set("Dems-User", user)
	request.Header.Set("Content-Type", "application/json")

	answer := httptest.NewRecorder()
	p.frontEnd.ServeHTTP(answer, request)
	if answer.Code >= 300 {
		p.t.Fatalf("%s %s: %s", method, path, answer.Body)
	}
	return answer.Body.String()
}

// forward sends a recorded response to the browser.
func forward(w http.ResponseWriter, response *httptest.ResponseRecorder) {
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the browser may have gone
}

type seatCounts struct{ capacity, booked int }

// addEvent adds an event such as seminar/TORM200533. Its bookings belong to the customers 0001, 0002 and so on of its city.
func (p *consoleProxy) addEvent(event string, seats seatCounts) {
	p.t.Helper()
	eventType, id, _ := strings.Cut(event, "/")
	p.mustSend(id[:3]+"M0001", http.MethodPut, "/v1/events/"+event, fmt.Sprintf(`{"capacity":%d}`, seats.capacity))

	booking := fmt.Sprintf(`{"eventType":%q,"eventID":%q}`, eventType, id)
	for number := range seats.booked {
		customer := fmt.Sprintf("%sC%04d", id[:3], number+1)
		p.mustSend(customer, http.MethodPost, "/v1/customers/"+customer+"/bookings", booking)
	}
}

// open opens the console as user, or as noUser. The page may also send requests to the hosts in others.
func (p *consoleProxy) open(user string, width int64, others ...string) *window {
	p.t.Helper()
	w := p.prepare(user, width, others...)
	w.do(chromedp.Navigate(p.url + "/"))
	return w
}

// prepare is open without loading the page.
func (p *consoleProxy) prepare(user string, width int64, others ...string) *window {
	p.t.Helper()
	w := blankWindow(p.t, p.browser, append(others, p.url))
	w.do(chromedp.EmulateViewport(width, 800))
	w.addScript(pageClock)
	if user != "" {
		w.addScript(fmt.Sprintf(`sessionStorage.dems ??= '{"Dems-User":%q}';`, user))
	}
	return w
}

// advanceClock moves the clock of a page that a proxy has opened.
func (w *window) advanceClock(d time.Duration) {
	w.t.Helper()
	w.runScript(fmt.Sprintf(`ahead += %d`, d.Milliseconds()))
}

// stopClock stops the page's clock. Once it resumes, it shows the time that it would have reached.
func (w *window) stopClock() (resume func()) {
	w.t.Helper()
	w.runScript(`window.runningClock = Date.now, Date.now = ((now) => () => now)(Date.now())`)
	return func() { w.runScript(`Date.now = runningClock`) }
}

// TestConsoleBehindProxy runs the tests of the console that need no real cluster. Each gets a fake one, behind a proxy
// that can delay, lose or replace responses. In their names, "doubt" means that the outcome of a request is unknown.
func TestConsoleBehindProxy(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *consoleProxy)
	}{
		{"lost answers", testPageLosesAnswers},
		{"lasting doubt", testPageStaysInDoubt},
		{"doubt of another user", testPageRetriesAsSameUser},
		{"doubt after ten minutes", testPageGivesUp},
		{"doubt about a removal", testPageKeepsRefunds},
		{"doubt after a 403", testPageDoubtsRejectedToken},
		{"doubt ends in a rejection", testPageLateRejection},
		{"doubt after a resend", testPageDoubtsResentSale},
		{"double click", testPageDoubleClick},
		{"customer's loads", testPageCustomerLoads},
		{"past days", testPagePastDays},
		{"long list", testPageLongList},
		{"empty types", testPageEmptyTypes},
		{"nearest months", testPageNearestMonths},
		{"nearest months of a stale month", testPageNearestMonthsOfStaleMonth},
		{"survivor", testPageSurvivor},
		{"next user", testPageNextUser},
		{"removal", testPageRemoval},
		{"removal of an empty event", testPageEmptyRemoval},
		{"removal of a past event", testPagePastRemoval},
		{"archive", testPageArchives},
		{"taken slot", testPageTakenSlot},
		{"wrong year", testPageWrongYear},
		{"many bookings", testPageManyBookings},
		{"full month", testPageFullMonth},
		{"problems", testPageProblems},
		{"replay", testPageReplay},
		{"operator's actions", testPageOperatorActions},
		{"upgrade", testPageOffersUpgrade},
		{"changes of nodes", testPageChangesNodes},
		{"changes of cities", testPageChangesCities},
		{"count of members", testPageCountsMembers},
		{"waiting and offers", testPageWaitsForOffer},
		{"search and sales", testPageSearch},
		{"news", testPageNews},
		{"news with a token", testPageNewsWithToken},
		{"calendar file", testPageCalendarFile},
		{"colleague edits", testPageColleagueEdits},
		{"colleague adds", testPageColleagueAdds},
		{"colleague adds seats", testPageColleagueAddsSeats},
		{"sales window", testPageSalesWindow},
		{"lists of an event", testPageEventLists},
		{"month of titles", testPageTitledMonth},
		{"theatre's customer", testPageCustomerWithCustomID},
		{"theatre's manager", testPageManagerWithCustomIDs},
		{"convention's day", testPageConventionDay},
		{"crowded month", testPageCrowdedMonth},
		{"long guest list", testPageLongGuestList},
		{"season's setup", testPageSeasonSetup},
		{"counter", testPageCounter},
		{"guests", testPageGuests},
		{"desk", testPageDesk},
		{"ended matinee", testPageEndedMatinee},
		{"desk's rules", testPageDeskRules},
		{"titles of targets", testPageRechecksTitles},
		{"orders", testPageOrders},
		{"visitor's order", testPageVisitorsOrder},
		{"end of an order", testPageOrderEnds},
		{"outdated order", testPageOutdatedOrder},
		{"visitor's pages", testPageVisitorTurnsPages},
		{"public events", testPagePublicEvents},
		{"door", testPageDoor},
		{"door in doubt", testPageDoorInDoubt},
		{"door's late results", testPageDoorLateResults},
		{"door's uploads", testPageDoorUploads},
		{"door's expired keys", testPageDoorExpiredKeys},
		{"door of a convention", testPageDoorOfConvention},
		{"door with a camera", testPageDoorWithCamera},
		{"door's sounds", testPageDoorSounds},
		{"week: drafts", testPageKeepsDrafts},
		{"week: copy", testPageCopiesEvent},
		{"week: whom to tell", testPageSaysWhomToTell},
		{"week: closing time", testPageMovesClosingTime},
		{"week: links", testPageShowsWhereLinksLead},
		{"week: links to the shop", testPageOffersTicketsOnlyAtTheShop},
		{"week: no sign-in", testPageWithoutSignIn},
		{"guide", testPageGuide},
		{"event past midnight", testPagePastMidnight},
		{"dead ends", testPageDeadEnds},
		{"import", testPageImport},
		{"import of guests", testPageImportOfGuests},
		{"early import", testPageImportEarly},
		{"outdated import", testPageImportOutdated},
		{"import in doubt", testPageImportInDoubt},
		{"plans", testPageReadsPlans},
		{"checks of a plan", testPageUploadsPlans},
		{"stadium", testPageStadium},
		{"visitor's places", testPageVisitorsPlaces},
		{"manager's places", testPageManagersPlaces},
		{"reseating", testPageReseats},
		{"added seats", testPageAddsSeats},
		{"counter of a hall", testPageHallCounter},
		{"unsold places", testPageUnsoldPlaces},
		{"hall on a phone", testPageHallOnPhone},
		{"map in a hand", testPageMapByTouch},
		{"map at a desk", testPageMapByMouse},
		{"labels", testPageLabels},
		{"hall and seats", testPageHallAndSeats},
		{"ticket types at the counter", testPageSellsTypes},
		{"school class", testPageSchoolClass},
		{"offer with ticket types", testPageOfferAsksForTypes},
		{"visitor's ticket types", testPageVisitorsTypes},
		{"random quantities of a visitor", testVisitorBooksTheSummary},
		{"random quantities at the counter", testCounterSellsTheSummary},
		{"names of guests", testPageNamesGuests},
		{"contacts: lost responses", testPageKeepsWalkInID},
		{"contacts: matches", testPageOffersContacts},
		{"contacts: editing", testPageEditsContact},
		{"contacts: short name", testPageShortName},
		{"contacts: long list", testPageNamesLongList},
		{"long name", testPageBooksForLongName},
		{"names read back", testPageReadsNamesBack},
		{"unread name", testUnreadNameIsNoWalkIn},
		{"fresh lists", testListsAreReadAfresh},
		{"printed guest list", testPagePrintsGuestList},
		{"remembered ticket types", testPageRemembersTypes},
		{"waiting with ticket types", testPageWaitsWithTypes},
		{"evening", testPageInTheEvening},
		{"tonight from abroad", testPageFromAbroad},
		{"staff abroad", testPageOfStaffAbroad},
		{"places and links", testPagePlacesAndLinks},
		{"element after the show", testElementAfterTheShow},
		{"waiting customer", testCustomerWaitsCheaply},
		{"idle customer", testIdleCustomerGetsOffer},
		{"opening of sales", testSalesOpenOnTime},
		{"order to an overloaded server", testOrderBacksOff},
		{"rush: preloaded plans", testPlansArePreloaded},
		{"rush: merged responses", testResponsesAreMerged},
		{"rush: overtaken poll", testOrderOvertakesPoll},
		{"rush: full server", testPageOutlastsFullServer},
		{"rush: held order", testHeldOrderOutlastsFullServer},
		{"rush: merged hold", testMergedHoldIsUnchanged},
		{"rush: failed poll", testNewOrderAfterFailedPoll},
		{"rush: late doubt", testDoubtAfterFullServer},
		{"rush: one timeout", testCheckSharesTimeout},
		{"rush: first touch", testFirstTouchHoldsBack},
		{"busy server", testPollsBackOff},
		{"map during a sale", testMapDuringSale},
		{"pace of staff screens", testStaffScreensKeepPace},
		{"swap without ticket types", testPageSwapHasNoTypes},
		{"counter before its hall", testPageCounterBeforeHall},
		{"visitor before the hall", testPageVisitorBeforeHall},
		{"split seats before the hall", testPageSplitBeforeHall},
		{"element on a phone", testElementOnPhone},
		{"element", testElement},
		{"element with a stadium", testElementDrawsStadium},
		{"element without sales", testElementSaysWhyNot},
		{"element's polls", testElementPollsLittle},
		{"element's cart", testElementKnowsItsCart},
		{"element's edits", testElementTellsEditsFromHolds},
		{"element's ticket types", testElementTypes},
		{"element's problems", testElementProblems},
		{"one city", testPageOneCity},
		{"upload of a plan", testPageUploadsPlan},
		{"links", testPageLinks},
		{"notices", testPageNotices},
		{"old browser", testPageOldBrowser},
		{"manager's slips", testPageManagersMistakes},
		{"visitor's slips", testPageVisitorsMistakes},
		{"moved guests", testPageMovesGuests},
		{"cut changes", testPageCutChanges},
		{"cut door list", testPageCutDoorList},
		{"cut workbook", testPageCutWorkbook},
		{"cut backup", testPageCutBackup},
		{"checksum", testPageChecksum},
		{"replacements", testPageExplainsReplacements},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(t, startConsoleProxy(t, browser, rest.Config{EnableFaults: true}))
		})
	}
	t.Run("token refresh", func(t *testing.T) {
		t.Parallel()
		testPageRefresh(t, browser)
	})
	t.Run("old changes", func(t *testing.T) {
		t.Parallel()
		testPageShowsOldChanges(t, browser)
	})
}
