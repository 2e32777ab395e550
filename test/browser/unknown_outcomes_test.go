//go:build linux

package browser

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dems/frontend/rest"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// impatientUser is a script that defines what the JavaScript in this file uses: jump moves the clock, reads counts the
// reads in progress, step clicks through a form, report and told return what the page says and has said about a
// request, and states compares a view with the cluster.
//
//go:embed testdata/impatient.js
var impatientUser string

// jumps are the times that a user waits. They reach the next retry (1 s), and pass the console's timeouts for one
// attempt (15 s), for an outage (1 minute), and for all retries (10 minutes).
var jumps = []time.Duration{time.Second, 20 * time.Second, 70 * time.Second, 5 * time.Minute, 11 * time.Minute}

var (
	seatsSent     = regexp.MustCompile(`"seats":(\d+)`)
	seatsReported = regexp.MustCompile(`(?:Sold|Selling) (a|\d+) seat`)
)

// TestUnknownOutcomes plays random clicks, edits, dismissals and reloads in the forms that write, while the network
// loses and delays requests and responses. It uses only what a user can see, so it works with any version of the console.
func TestUnknownOutcomes(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	for _, form := range writingForms() {
		if !form.isShort && !testscale.Full {
			continue
		}
		for seed := range uint64(testscale.Of(1, 12)) {
			t.Run(fmt.Sprintf("%s/seed %d", form.name, seed), func(t *testing.T) {
				t.Parallel()
				playForm(t, startConsoleProxy(t, browser, rest.Config{}), form, seed)
			})
		}
	}
}

// formPlayer is a user of one form. The user keeps trying until the page reports a success, or until they unblock the form.
type formPlayer struct {
	*window
	form      writingForm
	network   *lossyNetwork
	random    *rand.Rand
	intention int // numbers what the user wants, such as one sale; each may have at most one effect
	number    int // what the user types into the form
}

func playForm(t *testing.T, p *consoleProxy, form writingForm, seed uint64) {
	form.stage(p)
	name := fnv.New64() // gives each form its own random numbers
	name.Write([]byte(form.name))
	u := &formPlayer{
		window: p.prepare(form.user, desktopWidth), form: form, network: p.startLossyNetwork(),
		random: rand.New(rand.NewPCG(seed, name.Sum64())),
	}
	u.addScript(impatientUser)
	u.do(chromedp.Navigate(p.url + "/#" + form.view))

	// The seeds take turns in the first loss, so that a few of them cover all.
	u.pursue(losses[seed%uint64(len(losses))])
	if form.repeats {
		u.intention++
		u.pursue(pick(u.random, losses))
	}
	if strings.HasSuffix(form.route[len(form.route)-1], "[data-key=sell] .main") { // a sale at the counter
		u.expectNoSaleOverwritten(p)
	}
}

func pick[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

// pursue plays one intention, from the first click until the page and the cluster have settled.
func (u *formPlayer) pursue(first loss) {
	u.network.begin(u.intention)
	u.number = 1 + u.random.IntN(4)
	u.t.Logf("intention %d: the network %s", u.intention, first)
	u.sendFirst(first)

	u.wait(pick(u.random, jumps)) // people first wait for the page to say something
	for range u.random.IntN(7) {
		u.actAtRandom()
	}
	u.settle()
	u.expectOneEffectAtMost()
	u.expectSameState()
}

// sendFirst sends the form, and waits until the network has the request.
func (u *formPlayer) sendFirst(first loss) {
	u.waitUntil(`delete sessionStorage.told`)
	if first == blackout {
		u.network.set(lostResponse) // the user needs reads to reach the form
	} else {
		u.network.set(first)
	}

	harness.Eventually(u.t, windowDeadline, "the form is sent", func() error {
		if writes, _ := u.network.seen(); len(writes) > 0 && writes[len(writes)-1].intention == u.intention {
			return nil
		}
		u.step()
		return errors.New("no write has arrived")
	})
	u.network.set(first)
}

func (u *formPlayer) actAtRandom() {
	switch u.random.IntN(9) {
	case 0, 1:
		u.wait(pick(u.random, jumps))
		u.t.Log("tries again")
		u.tryAgain()
	case 2:
		u.number = 1 + u.random.IntN(4)
		u.t.Log("edits the form, and tries again with", u.number)
		u.tryAgain()
	case 3:
		u.t.Log("dismisses or closes what is open")
		u.clickIfShown("[data-do=dismiss], [data-do=keep], [data-do=back], [data-do=close]")
	case 4:
		u.t.Log("reloads")
		u.do(chromedp.Reload())
		u.awaitReads()
	case 5:
		u.t.Log("visits another view")
		u.visit("who")
		u.visit(u.form.view)
	case 6:
		next := pick(u.random, append(losses, noLoss, noLoss)) // a repair is twice as likely as each loss
		u.t.Log("the network", next)
		u.network.set(next)
	case 7:
		u.t.Log("the network delivers what it has delayed")
		u.network.release()
	default:
		u.wait(pick(u.random, jumps))
	}
}

// step fills the form, and clicks the next control on the way to sending it. It reports whether that was the last one.
func (u *formPlayer) step() bool {
	fields := map[string]string{}
	if u.form.fields != nil {
		fields = u.form.fields(u.number)
	}
	arguments, err := json.Marshal([]any{u.form.route, fields})
	harness.MustSucceed(u.t, err)

	u.awaitReads()
	return evaluate[bool](u.window, fmt.Sprintf(`step(...%s)`, arguments))
}

// tryAgain goes as far along the form's route as the page lets the user.
func (u *formPlayer) tryAgain() {
	for range len(u.form.route) + 1 { // with one click to spare
		if u.step() {
			break
		}
	}
	u.awaitReads()
}

func (u *formPlayer) awaitReads() { u.waitUntil(`reads === 0`) }

// wait jumps twice, because the timer that ends an attempt starts the one for the pause after it.
func (u *formPlayer) wait(d time.Duration) {
	u.t.Log("waits for", d)
	for _, part := range []time.Duration{d, time.Second} {
		u.awaitReads()
		u.retryScript(fmt.Sprintf(`jump(%d)`, part.Milliseconds()))
	}
	u.awaitReads()
}

func (u *formPlayer) visit(view string) {
	u.retryScript(fmt.Sprintf(`location.hash = %q`, view))
	u.awaitFrames()
}

func (u *formPlayer) clickIfShown(selector string) {
	u.retryScript(fmt.Sprintf(`document.querySelector(%q)?.click()`, selector))
}

// settle repairs the network, perhaps only after the page has given up, and waits until the page reports an outcome.
func (u *formPlayer) settle() {
	if u.random.IntN(4) == 0 {
		u.wait(retryPeriod + time.Minute)
	}
	u.t.Log("the network is repaired")
	u.network.set(noLoss)

	// A delayed request may arrive before or after the retry that overtakes it.
	if u.random.IntN(2) == 0 {
		u.network.release()
	}
	hasSettled := func() bool {
		return evaluate[bool](u.window, `document.querySelector('.me') !== null && report().kind !== 'open' &&
		  !document.querySelector('.loading[data-key^=loading], [data-key^="note failed"]')`)
	}
	harness.Eventually(u.t, windowDeadline, "the page settles", func() error {
		if hasSettled() {
			return nil
		}
		u.wait(16 * time.Second) // past the timeout of one attempt
		return errors.New("a request is still open")
	})

	u.network.release()
	harness.Eventually(u.t, windowDeadline, "the network is empty", func() error {
		if _, isQuiet := u.network.seen(); !isQuiet {
			return errors.New("a write is under way")
		}
		return nil
	})
}

func (u *formPlayer) expectOneEffectAtMost() {
	writes, _ := u.network.seen()
	effects := slices.DeleteFunc(writes, func(w write) bool { return w.intention != u.intention || !w.isApplied })
	told := evaluate[struct{ Kind, Text string }](u.window, `told()`)
	u.t.Logf("the page has said: %s", strings.Join(strings.Fields(told.Text), " "))

	switch {
	case len(effects) > 1:
		u.t.Errorf("one intention has %d effects: %v", len(effects), effects)
	case told.Kind == "done" && len(effects) == 0:
		u.t.Error("the page reports a success, but nothing has happened")
	case told.Kind != "done" && told.Kind != "unconfirmed" && len(effects) == 1:
		u.t.Errorf("the page's last report is %q, but this has happened: %v", told.Kind, effects)
	case told.Kind == "done" && seatsReported.MatchString(told.Text):
		reported := strings.Replace(seatsReported.FindStringSubmatch(told.Text)[1], "a", "1", 1) // "a seat" is 1
		if sold := seatsSent.FindStringSubmatch(effects[0].body)[1]; reported != sold {
			u.t.Errorf("the page reports %s seats, but has sold %s", reported, sold)
		}
	}
}

// expectSameState clears the page for the next intention, and waits until it shows what the cluster has.
func (u *formPlayer) expectSameState() {
	u.waitUntil(`document.querySelector('[data-key="note outcome"] :is([data-do=unblockForm], [data-do=dismiss])')?.click(),
	  document.querySelector('[data-do=nextSale]')?.click(), !['open', 'unconfirmed'].includes(report().kind)`)
	view := u.form.view
	if view == "import" { // imported events appear in the manager's calendar
		view = "city"
		u.visit(view)
	}
	if evaluate[bool](u.window, `document.querySelector('[data-do=programme]') !== null`) {
		u.click("Back to the events")
	}

	harness.Eventually(u.t, windowDeadline, "the page shows the cluster's state", func() error {
		u.retryScript(fmt.Sprintf(`window.both = null, states.%s().then(
		  (found) => both = found.map((one) => JSON.stringify(one)), (error) => both = ['', String(error)])`, view))
		u.waitUntil(`both !== null`)
		if both := evaluate[[]string](u.window, `both`); both[0] != both[1] {
			u.retryScript(`jump(2000)`) // towards the next poll
			return fmt.Errorf("it shows %s, but the cluster has %s", both[0], both[1])
		}
		return nil
	})
}

// expectNoSaleOverwritten checks that the counter's event has the seats of every sale that was made.
func (u *formPlayer) expectNoSaleOverwritten(p *consoleProxy) {
	writes, _ := u.network.seen()
	sold := 0
	for _, sale := range writes {
		var order struct{ Items []struct{ Seats int } }
		harness.MustSucceed(u.t, json.Unmarshal([]byte(sale.body), &order))
		if sale.isApplied {
			sold += order.Items[0].Seats
		}
	}

	var stored struct{ Event struct{ Booked int } }
	harness.MustSucceed(u.t, json.Unmarshal([]byte(p.mustSend(clerk, http.MethodGet, "/v1/events/"+concert, "")), &stored))
	if stored.Event.Booked != sold {
		u.t.Errorf("a sale was overwritten: %d seats were sold, but %d are booked: %v", sold, stored.Event.Booked, writes)
	}
}
