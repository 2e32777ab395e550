//go:build linux

package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"dems/internal/language"
	"dems/test/internal/harness"
)

// preferLanguages sets the browser's languages, for both its requests and its scripts.
func (w *window) preferLanguages(list string) {
	w.t.Helper()
	override := emulation.SetUserAgentOverrideParams{UserAgent: "Mozilla/5.0 Chrome/140.0.0.0", AcceptLanguage: list}
	_, err := chromedp.Call(w.page, emulation.SetUserAgentOverride, override)
	harness.MustSucceed(w.t, err)
}

// reachAndPress is like press, but finds the control by a selector, and so works in any language.
func (w *window) reachAndPress(selector string) {
	w.t.Helper()
	w.tabUntil(selector)
	w.waitUntil(`!document.activeElement.hasAttribute('aria-disabled')`)
	w.do(chromedp.KeyEvent(kb.Enter))
}

// tabUntil presses Tab until an element that matches selector has the focus, which must be visible all the way.
func (w *window) tabUntil(selector string) {
	w.t.Helper()
	w.waitUntil(fmt.Sprintf(`document.querySelector(%q) !== null`, selector))
	for begin := time.Now(); !evaluate[bool](w, fmt.Sprintf(`document.activeElement.matches(%q)`, selector)); {
		if time.Since(begin) > windowDeadline {
			w.t.Fatalf("the key Tab never leads to %s", selector)
		}
		w.tab()
	}
}

// enter replaces the text of a field by keyboard, and submits its form.
func (w *window) enter(selector, text string) {
	w.t.Helper()
	w.tabUntil(selector)
	w.runScript(`document.activeElement.select()`)
	w.do(chromedp.KeyEvent(text + kb.Enter))
}

// allText is a script that returns what a guest can read or hear, also in folded parts and in drop-down lists. It
// leaves out codes, commands and the names of other languages.
const allText = `(() => {
  const copy = document.body.cloneNode(true);
  copy.querySelectorAll('script, noscript, code, [lang]').forEach((element) => element.remove());
  const texts = [document.title];
  for (const element of copy.querySelectorAll('*')) {
    texts.push(...['aria-label', 'title', 'placeholder', 'alt'].map((name) => element.getAttribute(name)));
    texts.push(...[...element.childNodes].filter((node) => node instanceof Text).map(({data}) => data));
  }
  return texts.filter(Boolean).join(' ');
})()`

// madeUpLanguage is a script that turns the page's catalogue into Cyrillic before the console starts. Dates become
// Russian. Any Latin letter that the page then shows has bypassed the catalogue.
const madeUpLanguage = `document.addEventListener('readystatechange', () => {
  const element = document.getElementById('language');
  if (document.readyState !== 'interactive' || !element) {
    return;
  }
  const disguise = (text) => text.replace(/\{\w+\}|[a-z]/gi, (found) => {
    return found.length > 1 ? found : String.fromCharCode(0x430 + found.toLowerCase().charCodeAt(0) - 97);
  });
  const page = JSON.parse(element.textContent);
  page.texts = JSON.parse(JSON.stringify(page.texts), (_, value) => {
    return typeof value !== 'string' ? value : value === 'en-GB' ? 'ru' : disguise(value);
  });
  element.textContent = JSON.stringify(page);
})`

const eveningDescription = `Une soirée <b>sous</b> les étoiles.
Détails : https://example.org/ciel

Apportez :
- une lampe rouge
- un manteau chaud

1. Accueil
2. Observation`

// organisersText has everything on the journey's pages that comes from the organiser or the guest.
const organisersText = eveningDescription + ` Maison du Fleuve, Nuit des étoiles, Atelier de poterie, Chorale, Gala,
	Belvédère, Toronto Montreal Ottawa Parterre A Zoé Côté zoe@example.org UTC GMT`

var wordPattern = regexp.MustCompile(`\p{Latin}+`)

func wordsIn(text string) []string { return wordPattern.FindAllString(strings.ToLower(text), -1) }

// wordsOf returns the words in the texts of a language's pages.
func wordsOf(t *testing.T, code string) []string {
	list, err := language.Parse([]string{code})
	harness.MustSucceed(t, err)
	var texts []any
	harness.MustSucceed(t, json.Unmarshal(list[0].PageTexts(), &texts))
	return wordsIn(regexp.MustCompile(`\{\w+\}|map\[one:| other:`).ReplaceAllString(fmt.Sprintln(texts...), " "))
}

// journey is one guest's way through a site, on a phone and by keyboard alone.
type journey struct {
	guestSite
	w     *window
	name  string   // for screenshots
	lang  string   // that the page must declare
	known []string // all words in Latin letters that the page may show
}

// TestGuestReadsOneLanguage takes the same journey in each language, and checks every word of every screen.
func TestGuestReadsOneLanguage(t *testing.T) {
	t.Parallel()
	const (
		frenchDates = "lun mar mer jeu ven sam dim lu ma me je ve sa di vendredi samedi dimanche lundi h hne hae " +
			"janv févr mars avr mai juin juill août sept oct nov déc janvier février avril juillet septembre octobre novembre décembre"
		englishDates = "mon tue wed thu fri sat sun mo tu we th fr sa su friday saturday sunday monday " +
			"jan feb mar apr may jun jul aug sept oct nov dec january february march april june july august september october " +
			"november december"
	)

	for _, test := range []struct {
		name, browser, script, lang string
		known                       []string
	}{
		{name: "french", browser: "fr-CA,en", lang: "fr", known: append(wordsOf(t, "fr"), wordsIn(frenchDates)...)},
		{name: "english", browser: "en-CA,fr", lang: "en", known: append(wordsOf(t, "en"), wordsIn(englishDates)...)},
		{name: "made-up", browser: "en", script: madeUpLanguage, lang: "en"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := startGuestSite(t, "--site-name", "Maison du Fleuve", "--languages", "fr,en")
			j := journey{guestSite: s, name: test.name, lang: test.lang, known: append(test.known, wordsIn(organisersText)...)}
			j.stage()
			j.w = blankWindow(t, s.browser, []string{s.url})
			j.w.preferLanguages(test.browser)
			j.w.addScript(test.script + ";")
			j.w.do(chromedp.EmulateViewport(phoneWidth, 1000), chromedp.Navigate(s.url+"/#events/seminar/TOR:sky"))

			j.choosesSeats()
			j.signsIn()
			j.looksAtTickets()
			j.waitsAndIsOffered()
			j.isRefused()
			j.browses()
			j.cancels()
			j.erases()
		})
	}
}

func (j journey) stage() {
	put := func(path, body string) { j.manage(http.MethodPut, "/v1/"+path, body) }
	put("plans/TOR:hall", `{"rows":[{"section":"Parterre","row":"A","places":"1-8"}]}`)
	put("events/seminar/TOR:sky", fmt.Sprintf(`{"title":"Nuit des étoiles","date":"2093-06-12","startTime":"19:30","endTime":"22:00",
		"venue":"Belvédère, Toronto","description":%q,"plan":"TOR:hall","seatsPerCustomer":4}`, eveningDescription))
	put("events/seminar/TOR:pottery", `{"title":"Atelier de poterie","date":"2093-06-13","startTime":"09:00","capacity":1,
		"offerSeconds":3600}`)
	put("events/seminar/TOR:choir", `{"title":"Chorale","date":"2093-06-14","endDate":"2093-06-15","capacity":1}`)
	put("events/conference/TOR:gala", `{"title":"Gala","date":"2093-06-15","startTime":"18:00","capacity":2000,"paid":true,
		"closes":"2093-06-14T12:00:00Z"}`)
	put("events/tradeshow/TORE150693", `{"capacity":5}`)
	put("customers/TORC:first/orders/one", `{"items":[{"eventType":"seminar","eventID":"TOR:pottery"}]}`)
}

// check waits for selector, and then inspects the screen.
func (j journey) check(screen, selector string) {
	j.t.Helper()
	j.w.waitUntil(fmt.Sprintf(`document.querySelector(%q) !== null && !document.querySelector('.loading')`, selector))
	j.w.waitUntil(fmt.Sprintf(`document.documentElement.lang === %q`, j.lang))
	j.expectKnownWords(screen, evaluate[string](j.w, allText))
	j.w.auditGuestScreen(j.name + "-" + screen)
	if j.name == "french" { // its words are longer, so it also has to fit the narrowest phones
		j.w.resize(320, "light")
		j.w.auditView("guest-french-" + screen)
		j.w.resize(phoneWidth, "light")
	}
}

func (j journey) expectKnownWords(where, text string) {
	j.t.Helper()
	strange := slices.DeleteFunc(wordsIn(text), func(word string) bool { return slices.Contains(j.known, word) })
	if len(strange) > 0 {
		j.t.Errorf("%s has words that are not from the catalogue: %q", where, strange)
	}
}

func (j journey) choosesSeats() {
	j.check("01-event", ".event [data-do=book]")
	j.w.reachAndPress("[data-do=book]")
	j.w.reachAndPress("[data-do=place]")
	j.w.do(chromedp.KeyEvent(kb.ArrowRight), chromedp.KeyEvent(" "))
	j.w.has(2, "button.is-chosen")
	j.check("02-seats", ".chooser")
	j.w.reachAndPress(".chooser button.main")
}

func (j journey) signsIn() {
	j.check("03-address", "#email")
	j.w.enter("#email", "zoe")
	j.w.has(1, "[role=alert]")
	if j.name != "english" { // an English page shows the API's own text
		j.check("04-bad-address", "[role=alert]")
	}

	code, _ := harness.AwaitSignIn(j.t, j.delivered, "zoe@example.org", func() { j.w.enter("#email", "zoe@example.org") })
	j.w.enter("#code", "00000-00000")
	j.check("05-code", "[role=alert]")
	j.w.enter("#code", code)
	j.check("06-name", "#name")
	j.w.enter("#name", "Zoé Côté")
}

func (j journey) looksAtTickets() {
	j.w.has(2, ".pass .qr")
	j.check("07-tickets", ".pass")
	j.w.reachAndPress("[data-do=programme]")
	j.check("08-booked", ".event .bookings")

	j.w.captureDownloads()
	j.w.reachAndPress("[data-do=calendar]")
	unfolded := strings.ReplaceAll(j.w.nextDownload(), "\r\n ", "")
	entries := regexp.MustCompile(`(?m)^(?:SUMMARY|DESCRIPTION|LOCATION):(.*)`).FindAllStringSubmatch(unfolded, -1)
	if len(entries) != 3 {
		j.t.Fatalf("the calendar file has %d texts, want 3: %s", len(entries), unfolded)
	}
	for _, entry := range entries {
		j.expectKnownWords("the calendar file", entry[1])
	}
}

// open goes from an event's page to that of another, through the programme.
func (j journey) open(event string) {
	j.t.Helper()
	j.w.reachAndPress(`.event a[href="#events"]`)
	j.w.reachAndPress(`.day a[href$="` + event + `"]`)
}

func (j journey) waitsAndIsOffered() {
	j.open("TOR:pottery")
	j.check("09-full", "[data-do=join]")
	j.w.reachAndPress("[data-do=join]")
	j.check("10-waiting", ".waits")

	j.manage(http.MethodDelete, "/v1/customers/TORC:first/orders/one", "")
	j.w.has(1, ".news li")
	signedOut := j.openPhone(j.url + "/#events/seminar/TOR:pottery") // as from the offer's message, in another browser
	signedOut.hasOnScreen(`[data-key=offered] a[href="#who"]`)
	signedOut.close()
	j.w.expectOneProminent("[data-do=take]")
	j.check("11-offer", "[data-do=take]")
	j.w.reachAndPress("[data-do=take]")
	j.w.has(1, ".pass .qr")
	j.w.reachAndPress("[data-do=programme]")
}

// isRefused holds the guest's request back until somebody else has the last seat.
func (j journey) isRefused() {
	j.open("TOR:choir")
	j.w.runScript(`(() => {
	  const send = fetch;
	  const released = new Promise((resolve) => { window.release = resolve; });
	  window.fetch = async (address, init) => (init.method === 'POST' && await released, send(address, init));
	})()`)
	j.w.reachAndPress("[data-do=book]")
	j.manage(http.MethodPut, "/v1/customers/TORC:first/orders/two", `{"items":[{"eventType":"seminar","eventID":"TOR:choir"}]}`)
	j.w.runScript(`release()`)
	j.w.has(1, "[data-do=join]")
	j.check("12-refused", "[role=alert]")
	j.w.reachAndPress("[data-do=dismiss]")
}

func (j journey) browses() {
	j.open("TOR:gala")
	j.check("13-paid", ".event .buying")
	j.open("TORE150693")
	j.check("14-untitled", ".event [data-do=book]")
	j.w.goToFragment("events/seminar/TOR:gone")
	j.check("15-not-found", ".event > h1")

	j.w.reachAndPress(`.event a[href="#events"]`)
	j.manage(http.MethodPut, "/v1/events/seminar/TOR:sky", `{"startTime":"20:00"}`)
	account := regexp.MustCompile(`TORC:[\w-]+`).FindString(j.manage(http.MethodPost, "/v1/contact-searches", `{"text":"zoe@"}`))
	j.manage(http.MethodDelete, "/v1/customers/"+account+"/bookings/TOR:pottery?eventType=seminar", "")
	j.w.has(2, ".news li")
	j.check("16-notices", ".day")
	j.w.reachAndPress("[data-do=read]")
	j.w.enter("#search", "Gala")
	j.check("17-search", ".found")
	j.w.reachAndPress("[data-do=clear]")

	j.w.reachAndPress(`.day [data-do=book][value$="TOR:sky"]`)
	j.w.reachAndPress("[data-do=chosenForOrder]")
	j.check("17-order", ".orderbar")
	j.w.reachAndPress("[data-do=dropOrder]")
	j.w.reachAndPress("[data-do=confirm]")
	j.w.has(0, ".order")
}

func (j journey) cancels() {
	j.w.reachAndPress(`.day a[href$="TOR:sky"]`)
	j.w.reachAndPress(".event [data-do=cancel]")
	j.check("18-cancelling", "[data-do=give]")
	j.w.reachAndPress("[data-do=give]")
	j.check("19-cancelled", ".event [data-do=book]")
	harness.Eventually(j.t, windowDeadline, "the cancellation", func() error {
		if strings.Contains(j.manage(http.MethodGet, "/v1/events?eventID=TOR:sky", ""), `"booked":0`) {
			return nil
		}
		return errors.New("the seats are still booked")
	})
}

func (j journey) erases() {
	j.open("TOR:choir")
	j.w.reachAndPress("[data-do=join]")
	j.w.has(1, ".waits")
	j.w.reachAndPress(accountLink)
	j.w.reachAndPress("[data-do=askToErase]")
	j.check("20-erasing", ".commitments")
	j.w.reachAndPress("[data-do=erase]")
	j.check("21-erased", "#email")
	j.w.has(0, "[role=alert]")
	j.w.waitUntil(`document.activeElement.id === 'main'`)
}
