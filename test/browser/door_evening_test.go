//go:build linux

package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems"
	"dems/access"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// condition is the state of a door's network.
type condition int

const (
	working condition = iota
	silent
	losingResponses
	delayingResponses
)

// gate is a door with a browser of its own, behind a proxy that serves HTTPS and has the faults of its network.
type gate struct {
	t       *testing.T
	user    string
	url     string
	profile string // the browser's directory
	browser context.Context
	*window

	phase   atomic.Pointer[networkPhase]
	expired atomic.Pointer[string] // a token that replaces the door's own, so that the test decides when that expires
}

type networkPhase struct {
	condition condition
	over      chan struct{} // closed when the next phase begins
}

func (g *gate) setNetwork(c condition) {
	if previous := g.phase.Swap(&networkPhase{c, make(chan struct{})}); previous != nil {
		close(previous.over)
	}
}

func (g *gate) serve(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
	if token := g.expired.Load(); token != nil && r.Header.Get("Authorization") != "" {
		r.Header.Set("Authorization", "Bearer "+*token)
	}
	phase := g.phase.Load()
	response := httptest.NewRecorder()
	if phase.condition != silent {
		frontEnd.ServeHTTP(response, r)
	}

	switch phase.condition {
	case silent, losingResponses:
		select {
		case <-r.Context().Done():
		case <-testscale.Of(phase.over, nil): // at full scale, the door has to give up by itself
		}
		panic(http.ErrAbortHandler)
	case delayingResponses:
		time.Sleep(testscale.Of(1500*time.Millisecond, 6*time.Second)) // a door waits 1 s before it decides from its list
	case working:
	}
	forward(w, response)
}

// startBrowser opens the door's address in a browser that keeps its data in the door's profile.
func (g *gate) startBrowser(fragment string) {
	g.t.Helper()
	g.browser = startChromium(g.t, "chromium", chromedp.UserDataDir(g.profile)) // the whole browser, to test what it saves
	w := &window{t: g.t, hosts: []string{g.url}}
	w.page, _ = chromedp.NewContext(g.browser) // unlike blankWindow, it uses the profile
	harness.MustSucceed(g.t, chromedp.Listen(w.page, w.watch))
	g.t.Cleanup(w.close)
	w.addScript(doorStaff)
	w.do(chromedp.EmulateViewport(phoneWidth, 740), chromedp.Navigate(g.url+"/"+fragment))
	g.window = w
}

// restartBrowser stops the browser, and opens the door's address in a new one. Chromium takes seconds to write the
// sign-in to disk. Only at full scale has that much time passed, so only then is the browser killed outright.
func (g *gate) restartBrowser() {
	g.t.Helper()
	process := chromedp.FromContext(g.browser).Browser.Process()
	harness.MustSucceed(g.t, process.Signal(testscale.Of(syscall.SIGINT, syscall.SIGKILL)))
	harness.Eventually(g.t, windowDeadline, "the end of the browser", func() error {
		if process.Signal(syscall.Signal(0)) == nil { // signal 0 only checks that the process exists
			return errors.New("it is still running")
		}
		return nil
	})

	g.startBrowser("")
	g.waitUntil(`document.activeElement.id === 'code'`)
}

// evening is a cluster of real processes that demands tokens, and what its doors have told their guests.
type evening struct {
	*harness.ProcessCluster
	signer  *access.Signer
	gates   []*gate
	guests  []*guest
	slowest float64 // milliseconds from a scan to its result
}

type guest struct {
	ticket     int
	code       string
	isRefunded bool
	admissions []admission
}

type admission struct {
	gate *gate
	time time.Time
}

func (e *evening) sign(user string, lifetime time.Duration) string {
	id, _ := dems.ParseUserID(user)
	token, err := e.signer.Sign(access.UserIdentity(id), lifetime)
	harness.MustSucceed(e.T, err)
	return token
}

// send makes a request as a manager, past the faulty networks.
func (e *evening) send(method, path, body string, response any) {
	e.T.Helper()
	request, err := http.NewRequestWithContext(e.T.Context(), method, e.URL+path, strings.NewReader(body))
	harness.MustSucceed(e.T, err)
	request.Header.Set("Authorization", "Bearer "+e.sign("TORM0001", time.Hour))
	request.Header.Set("Content-Type", "application/json")
	got, err := http.DefaultClient.Do(request)
	harness.MustSucceed(e.T, err)
	defer got.Body.Close()

	text, err := io.ReadAll(got.Body)
	if err != nil || got.StatusCode >= 300 || json.Unmarshal(text, response) != nil {
		e.T.Fatalf("%s %s: %d %s, %v", method, path, got.StatusCode, text, err)
	}
}

func (e *evening) sell() *guest {
	e.T.Helper()
	var order json.RawMessage
	path := fmt.Sprintf("/v1/customers/TORC:%d/orders/1", len(e.guests))
	e.send(http.MethodPut, path, `{"items":[`+orderItem(doorTonight, 1, noCategory)+`]}`, &order)
	e.guests = append(e.guests, &guest{ticket: len(e.guests) + 1, code: codesIn(string(order))[0]})
	return e.guests[len(e.guests)-1]
}

func (e *evening) openGate(number int) *gate {
	t := e.T
	g := &gate{t: t, user: fmt.Sprint("TORD:gate-", number), profile: filepath.Join(e.DataDir, fmt.Sprint("browser", number))}
	g.setNetwork(working)
	target, err := url.Parse(e.URL)
	harness.MustSucceed(t, err)
	frontEnd := httputil.NewSingleHostReverseProxy(target)
	frontEnd.ErrorLog = log.New(io.Discard, "", 0) // the browser gives many requests up

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.serve(w, r, frontEnd) }))
	server.EnableHTTP2 = true
	server.Config.ErrorLog = frontEnd.ErrorLog
	server.StartTLS()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	g.url = server.URL

	g.startBrowser("#token=" + e.sign(g.user, 30*24*time.Hour))
	g.click("Stay signed in on this device")
	g.click("Sign in as " + g.user)
	g.clickOn("[data-do=choose]")
	g.shows(doorIsReady)
	return g
}

// present scans the ticket of guests[i] at door i, all at the same time, and returns the titles of the results. Lenient
// staff admit a guest who is not on the door's list. They never admit a refunded one, because that ticket's number is
// no longer known, so compare could not find it under "Needs attention".
func (e *evening) present(guests []*guest, lenient bool) (titles []string) {
	for i, g := range e.gates {
		g.runScript(fmt.Sprintf(`window.scanned = scanAs('in', %q)`, guests[i].code))
	}
	for i, g := range e.gates {
		result := awaitPromise[doorResult](g.window, `scanned`)
		e.slowest = max(e.slowest, result.Milliseconds)
		titles = append(titles, result.Title)

		// The button is gone if the server's result has arrived meanwhile.
		const overrule = `((button) => (button?.click(), Boolean(button)))(document.querySelector('.round [data-do=overrule]'))`
		mayOverrule := lenient && !guests[i].isRefunded && strings.HasPrefix(result.Title, "Not on the list")
		if result.Title == "Admit" || mayOverrule && evaluate[bool](g.window, overrule) {
			guests[i].admissions = append(guests[i].admissions, admission{g, time.UnixMilli(result.Time)})
		}
	}
	return titles
}

// TestEveningWithoutNetwork has three doors admit guests while their networks fail in different ways.
func TestEveningWithoutNetwork(t *testing.T) {
	harness.AloneIfMeasured(t)
	const doors = 3
	const strict = false // the opposite of lenient; see present

	perPhase, pace := testscale.Of(1, 13), testscale.Of(0, 1500*time.Millisecond) // guests per door, and the time between them
	phases := []condition{working, silent, silent, losingResponses, working, delayingResponses, losingResponses, silent}

	e := &evening{ProcessCluster: harness.StartProcesses(t, testscale.Of(1, 3))}
	var err error
	e.signer, err = access.LoadSigner(e.TokenKey())
	harness.MustSucceed(t, err)
	shortToken := e.sign("TORD:gate-2", time.Second) // it has expired when phase 3 needs it
	e.MustSend(http.MethodPut, "/v1/settings", map[string]any{"offlineDoors": true})
	yesterday, tomorrow := aroundToday()
	e.send(http.MethodPut, "/v1/events/"+doorTonight, fmt.Sprintf(`{"capacity":1000,"date":%q,"endDate":%q}`, yesterday, tomorrow), new(any))
	for range doors * perPhase * len(phases) {
		e.sell()
	}
	queue := e.guests
	var refunded, shared []*guest
	for range phases {
		refunded, shared = append(refunded, e.sell()), append(shared, e.sell())
	}
	for number := range doors {
		e.gates = append(e.gates, e.openGate(number))
	}

	for phase := range phases {
		for i, g := range e.gates {
			g.setNetwork(phases[(phase+i/2)%len(phases)]) // doors 0 and 1 share their faults, and door 2 is a phase ahead
		}
		// Other mishaps. The reloads and the restart happen while that door's network is silent.
		switch phase {
		case 1:
			e.gates[0].reloadDoor()
		case 2:
			e.gates[1].restartBrowser()
		case 3:
			e.gates[2].expired.Store(&shortToken)
			e.gates[2].showsIn(".status", "Signed out")
		case 6:
			e.gates[2].reloadDoor()
		}
		for _, g := range e.gates {
			g.awaitList()
		}

		for range perPhase {
			next := time.After(pace)
			if titles := e.present(queue[:doors], strict); strings.Join(titles, "") != strings.Repeat("Admit", doors) {
				t.Errorf("phase %d: valid tickets show %q", phase, titles)
			}
			queue = queue[doors:]
			<-next
		}

		// One ticket has just been refunded, two have just been sold, one is shown at two doors, and the
		// very first guest's is shown again.
		e.send(http.MethodDelete, fmt.Sprint("/v1/tickets/", refunded[phase].ticket), "", new(any))
		refunded[phase].isRefunded = true
		lenient := phase%2 == 0
		e.present([]*guest{e.sell(), refunded[phase], e.sell()}, lenient)
		e.present([]*guest{shared[phase], shared[phase], e.guests[0]}, strict)
	}

	for _, g := range e.gates {
		g.setNetwork(working)
	}
	e.gates[2].expired.Store(nil)
	e.gates[2].goToFragment("token=" + e.sign(e.gates[2].user, time.Hour))
	e.gates[2].click("Sign in as " + e.gates[2].user)
	e.gates[2].has(1, ".status")

	harness.Eventually(t, 2*windowDeadline, "the doors and the cluster agree", e.compare)
	e.expectNoCodesInLogs()
	t.Logf("the slowest result took %.0f ms", e.slowest)
	if testscale.Full && e.slowest > 1500 {
		t.Error("that is more than 1.5 s")
	}
}

// compare returns an error unless each admission is in the cluster or under "Needs attention", and no other ticket is
// used.
func (e *evening) compare() error {
	attention := map[*gate]string{}
	for _, g := range e.gates {
		g.awaitUploads()
		attention[g] = evaluate[string](g.window, `document.querySelector('.attention')?.innerText ?? ''`) + "\n"
	}
	var list struct{ Tickets []listedTicket }
	e.send(http.MethodGet, "/v1/events/"+doorTonight+"/door-list", "", &list)
	checkedIn := map[int]time.Time{}
	for _, ticket := range list.Tickets {
		checkedIn[ticket.Ticket] = ticket.CheckedIn
	}

	var recorded, reported, turnedAway int
	var worstTime time.Duration
	for _, guest := range e.guests {
		at := checkedIn[guest.ticket]
		if len(guest.admissions) == 0 {
			turnedAway++
		}

		// A used ticket needs one admission at about the time of its check-in. Every other admission must be a reported
		// conflict.
		isExplained := at.IsZero()
		for _, admitted := range guest.admissions {
			difference := at.Sub(admitted.time).Abs()
			switch {
			case strings.Contains(attention[admitted.gate], fmt.Sprintf("ticket %d\n", guest.ticket)):
				reported++
			case !isExplained && difference <= testscale.Of(windowDeadline, time.Second):
				recorded++
				isExplained, worstTime = true, max(worstTime, difference)
			default:
				return fmt.Errorf("%s has admitted ticket %d at %v, but the cluster has %v", admitted.gate.user, guest.ticket, admitted.time, at)
			}
		}
		if !isExplained {
			return fmt.Errorf("ticket %d is used, but no door's admission explains that", guest.ticket)
		}
	}

	e.T.Logf("%d admissions are in the cluster, at most %v from their scans; %d need attention; %d guests were turned away",
		recorded, worstTime, reported, turnedAway)
	if reported == 0 || turnedAway == 0 {
		e.T.Error("the evening should have both conflicts and guests who are turned away")
	}
	return nil
}

func (e *evening) expectNoCodesInLogs() {
	for _, guest := range e.guests {
		if e.Logged(e.Processes(), guest.code) > 0 {
			e.T.Errorf("a log has the code of ticket %d", guest.ticket)
		}
	}
}
