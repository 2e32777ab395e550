//go:build linux

package browser

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

var freeze = flag.String("freeze", "", "write testdata/doors/COMMIT.json with the door of this released `commit`")

// The files in testdata/doors have what the door of each release has stored on a device. These constants say what
// happened to each ticket there. They index the codes, and a ticket's number is one higher.
// The fake cluster issues the same codes in every run.
const (
	admittedOnline = iota
	admittedOffline
	admittedAndLeft
	admittedAndUndone
	admittedUnstored // the database failed, so its scan is in localStorage
	neverScanned
	frozenTickets // their count
)

// TestReleasedDoor opens the current door on a device on which a released door has left its scans, its ticket
// list, and its profile, from which a door starts without a network.
func TestReleasedDoor(t *testing.T) {
	const firstOfflineLevel = 9
	browser := startBrowser(t)
	for _, r := range release.All {
		if r.Level < firstOfflineLevel {
			continue
		}
		t.Run(r.Version, func(t *testing.T) {
			file := filepath.Join("testdata", "doors", r.Commit+".json")
			if r.Commit == *freeze {
				device := playReleasedDoor(t, startVenue(t, startConsoleProxy(t, browser, rest.Config{})), r)
				harness.MustSucceed(t, os.WriteFile(file, []byte(device+"\n"), 0o644))
			}
			device, err := os.ReadFile(file)
			harness.MustSucceed(t, err)
			testDoorTakesOver(t, startVenue(t, startConsoleProxy(t, browser, rest.Config{})), device)
		})
	}
}

// playReleasedDoor scans tickets with the console of r, and returns what the device then stores, as JSON.
func playReleasedDoor(t *testing.T, v *venue, r release.Release) string {
	program := filepath.Join(harness.ReleasedPrograms(t, r), "demsd")
	address, err := url.Parse(harness.StartDevWith(t, program, 3, t.TempDir()).URL)
	harness.MustSucceed(t, err)
	// The release serves the console's files, and the fake cluster serves the API.
	v.setNetwork(func(w http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if !strings.HasPrefix(r.URL.Path, "/v1/") {
			frontEnd = httputil.NewSingleHostReverseProxy(address)
		}
		frontEnd.ServeHTTP(w, r)
	})
	codes := v.stageDoorTickets(frozenTickets)
	w := v.openReadyDoor()
	admit := func(ticket int) {
		w.scan(codes[ticket])
		w.showsIn(admittedResult, fmt.Sprint("ticket ", ticket+1))
	}

	admit(admittedOnline)
	w.awaitStored(listUpdatesTable, "checkedIn")
	v.goOffline(w)
	admit(admittedOffline)
	admit(admittedAndLeft)
	admit(admittedAndUndone)
	w.clickOn(scanResults + " [data-do=undo]")
	w.click("Leaving")
	w.scan(codes[admittedAndLeft])
	w.awaitStored(scansTable, `"checkedOut"`)
	w.click("Entering")
	w.runScript(`IDBTransaction.prototype.commit = IDBTransaction.prototype.abort`) // every write now fails
	admit(admittedUnstored)

	v.openEmptyPage(w)
	return awaitPromise[string](w, `import('./device.js').then(({dump}) => dump())`)
}

// openEmptyPage opens a page that shares the door's storage, and can import testdata/device.js.
func (v *venue) openEmptyPage(w *window) {
	v.setNetwork(func(rw http.ResponseWriter, r *http.Request, frontEnd http.Handler) {
		if r.URL.Path == "/device.js" {
			http.ServeFile(rw, r, "testdata/device.js")
		} else {
			answerHTML(http.StatusOK)(rw, r, frontEnd)
		}
	})
	w.do(chromedp.Navigate(v.url + "/empty"))
}

// testDoorTakesOver restores the storage of a device, and checks that the current door uses and uploads its scans.
func testDoorTakesOver(t *testing.T, v *venue, device []byte) {
	codes := v.stageDoorTickets(frozenTickets)
	w := v.prepare("TORD:gate-1", phoneWidth)
	v.openEmptyPage(w)
	awaitPromise[any](w, fmt.Sprintf(`import('./device.js').then(({restore}) => restore(%s))`, device))

	// Without the API, the door opens from the profile, and decides from the list and the scans.
	v.setNetwork(onlyFor("/v1/", dropConnection))
	w.do(chromedp.Navigate(v.url + "/"))
	w.showsIn(".status", "6 scans waiting") // four admissions, one check-out and one undo
	w.awaitList()
	for _, ticket := range []int{admittedOnline, admittedOffline, admittedUnstored} {
		w.scan(codes[ticket])
		w.showsIn(alreadyUsedResult, fmt.Sprint("ticket ", ticket+1))
	}
	w.scan(codes[neverScanned])
	w.has(1, admittedResult)

	var log scanLog
	v.setNetwork(log.recording(passOn))
	w.awaitUploads()
	w.has(0, ".attention")
	tickets := v.tickets(doorTonight)
	for ticket, want := range map[int]struct{ isUsed, isOutside bool }{
		admittedOffline:   {isUsed: true},
		admittedAndLeft:   {isUsed: true, isOutside: true},
		admittedAndUndone: {},
		admittedUnstored:  {isUsed: true},
	} {
		if got := tickets[ticket]; got.CheckedIn.IsZero() == want.isUsed || got.Outside != want.isOutside {
			t.Errorf("got %+v, want %+v", got, want)
		}

		// The release may have sent a scan already, so its idempotency key must not change. That key is the scan's ID,
		// followed by "-0" for the door's first event.
		uploads := log.about(codes[ticket])
		if len(uploads) == 0 || !strings.Contains(string(device), strings.TrimSuffix(uploads[0].key, "-0")) {
			t.Errorf("ticket %d has the uploads %q, want one with the ID of a stored scan", ticket+1, uploads)
		}
	}
}
