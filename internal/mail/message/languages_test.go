package message

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	ics "github.com/arran4/golang-ical"
	"golang.org/x/net/html"

	"dems"
	"dems/internal/language"
)

// siteIn returns site with the languages that have codes.
func siteIn(t *testing.T, codes string) Site {
	t.Helper()
	languages, err := language.Parse([]string{codes})
	if err != nil {
		t.Fatal(err)
	}
	s := site
	s.Languages = languages
	return s
}

// plainSpaces replaces no-break spaces, so that the expected texts can be read.
func plainSpaces(text string) string { return strings.ReplaceAll(text, "\u00a0", " ") }

func expectInOrder(t *testing.T, body string, parts ...string) {
	t.Helper()
	rest := plainSpaces(body)
	for _, part := range parts {
		var isFound bool
		if _, rest, isFound = strings.Cut(rest, part); !isFound {
			t.Errorf("%q is missing or too early in:\n%s", part, body)
			return
		}
	}
}

// calendarTexts returns the summary and the description of each entry in m's calendar file.
func calendarTexts(t *testing.T, m *Message) (texts []string) {
	t.Helper()
	if m.Calendar == nil {
		return nil
	}
	file, err := ics.ParseCalendar(strings.NewReader(string(m.Calendar)))
	if err != nil {
		t.Fatal(err)
	}
	for _, event := range file.Events() {
		texts = append(texts, event.GetProperty(ics.ComponentPropertySummary).Value)
		texts = append(texts, event.GetProperty(ics.ComponentPropertyDescription).Value)
	}
	return texts
}

func TestFrenchDatesAndTimes(t *testing.T) {
	french := siteIn(t, "fr").Languages[0]
	firstOfMarch := dems.Date{Year: 27, Month: 3, Day: 1}
	sevenPM := dems.NewTimeOfDay(19, 0)
	for want, event := range map[string]Event{
		"le samedi 14 juin 2031 de 9 h 30 à 12 h":            seminar,
		"le lundi 1er mars 2027 à 19 h":                      eventFor("seminar/MTL:x", dems.Details{Date: firstOfMarch, StartTime: sevenPM}),
		"le samedi 14 juin 2031 à 0 h 05":                    eventFor("seminar/MTLM140631", dems.Details{StartTime: dems.NewTimeOfDay(0, 5)}),
		"le samedi 14 juin 2031 en soirée":                   eventFor("seminar/MTLE140631", dems.Details{}),
		"le samedi 14 juin 2031 en avant-midi, jusqu’à 19 h": eventFor("seminar/MTLM140631", dems.Details{EndTime: sevenPM}),
		"du samedi 14 juin 2031 à 19 h au lundi 16 juin 2031": eventFor("seminar/MTL:x",
			dems.Details{Date: june(14), StartTime: sevenPM, EndDate: june(16)}),
	} {
		if got := plainSpaces(event.when().in(french)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSubjectHasEachLanguageAndTheTitleOnce(t *testing.T) {
	one := Booking{Event: seminar, Tickets: tickets(1)}
	for _, test := range []struct {
		codes    string
		bookings []Booking
		want     string
	}{
		{"", []Booking{one}, "Your ticket: Tax for Freelancers, 14 Jun 2031"},
		{"fr", []Booking{one}, "Votre billet : Tax for Freelancers, 14 juin 2031"},
		{"fr,en", []Booking{one}, "Votre billet / Your ticket: Tax for Freelancers, 2031-06-14"},
		{"en,fr", []Booking{one}, "Your ticket / Votre billet : Tax for Freelancers, 2031-06-14"},
		{"fr", []Booking{one, one, one}, "Vos billets : Tax for Freelancers et 2 autres événements"},
		{"fr,en", []Booking{one, one, one}, "Vos billets / Your tickets: Tax for Freelancers (+2)"},
	} {
		if got := plainSpaces(siteIn(t, test.codes).Tickets(header, Booked, test.bookings).Subject); got != test.want {
			t.Errorf("%s: got %q, want %q", test.codes, got, test.want)
		}
	}
}

func TestMessageHasEachLanguageInOrderAndEachTicketOnce(t *testing.T) {
	m := samples(siteIn(t, "fr,en"), header, seminar, "Hi")["booked"]
	code := tickets(1)[0].Code.String()
	for _, body := range []string{m.Text, m.HTML} {
		expectInOrder(t, body, "Vos billets", "Bonjour Zoë", "Votre réservation", "Your tickets", "Hello Zoë", "Your booking",
			seminar.Title, "Le samedi 14 juin", "Saturday 14 June", "rangée A, siège 7", "row A, seat 7", code,
			"Présentez le code", "Show the code", "Voir l’événement", "See the event")
		for _, shared := range []string{code, seminar.Title, seminar.Venue} {
			if count := strings.Count(body, shared); count != 1 {
				t.Errorf("%q appears %d times in:\n%s", shared, count, body)
			}
		}
	}
	expectInOrder(t, m.HTML, `<html lang="fr">`, `<div lang="en">`, "Hello Zoë", `<span lang="en">Stalls, row A`)

	if shown := strings.Count(m.HTML, "<img"); shown != 2 {
		t.Errorf("%d pictures for 2 tickets", shown)
	}
	want := []string{seminar.Title, "Réservation pour Zoë Tremblay.\nBooked for Zoë Tremblay."}
	if got := calendarTexts(t, m.Message); !slices.Equal(got, want) {
		t.Errorf("the calendar file says %q, want %q", got, want)
	}
}

func TestOrganisersTextAppearsOnce(t *testing.T) {
	m := siteIn(t, "fr,en").Announcement(header, seminar, "Parking", "Use the side door.")
	for _, own := range []string{"Parking", "Use the side door."} {
		if count := strings.Count(m.Text, own); count != 1 {
			t.Errorf("%q appears %d times in:\n%s", own, count, m.Text)
		}
	}
	if want := "Parking: Tax for Freelancers, 2031-06-14"; m.Subject != want {
		t.Errorf("got the subject %q, want %q", m.Subject, want)
	}
}

func TestSignInHasOnlyOneLanguage(t *testing.T) {
	s := siteIn(t, "fr,en")
	if m := s.SignIn(Header{}, "code", "link"); !strings.Contains(m.Text, "Entrez ce code") || strings.Contains(m.Text, "Enter this") {
		t.Errorf("want only the first language in:\n%s", m.Text)
	}

	got := s.SignIn(Header{Language: language.English()}, "code", "link")
	want := site.SignIn(Header{}, "code", "link")
	if got.Subject != want.Subject || got.HTML != want.HTML {
		t.Errorf("got %q with\n%s\nwant the message of an English site", got.Subject, got.HTML)
	}
}

var (
	latinWord         = regexp.MustCompile(`[A-Za-z]+`)
	wordOrPlaceholder = regexp.MustCompile(`\{\w+\}|[A-Za-z]+`)
	linkOrExtension   = regexp.MustCompile(`https://\S+|\.(png|ics)$`)
)

// madeUpLanguage returns English without Latin letters, and a mark for each key that messages can use. Each text begins
// with its key's mark.
func madeUpLanguage(t *testing.T) (_ *language.Catalogue, marks map[string]string) {
	t.Helper()
	data, err := os.ReadFile("../../language/catalogues/en.json")
	if err != nil {
		t.Fatal(err)
	}
	var entries map[string]any
	if err := json.Unmarshal(data, &entries); err != nil {
		t.Fatal(err)
	}

	marks = map[string]string{}
	for i, key := range slices.Sorted(maps.Keys(entries)) {
		text, isText := entries[key].(string)
		if !isText {
			text = entries[key].(map[string]any)["other"].(string)
		}
		mark := fmt.Sprintf("⟦%d⟧", i)
		entries[key] = mark + wordOrPlaceholder.ReplaceAllStringFunc(text, func(word string) string {
			if strings.HasPrefix(word, "{") {
				return word
			}
			return "ж"
		})
		if strings.HasPrefix(key, "mail.") {
			marks[key] = mark
		}
	}

	if data, err = json.Marshal(entries); err != nil {
		t.Fatal(err)
	}
	catalogue, err := language.Decode("qaa", data) // the code is reserved for private use
	if err != nil {
		t.Fatal(err)
	}
	return catalogue, marks
}

// messagesOfEveryWording returns messages for guests that together need every entry for mail. Whatever the organiser and
// the guest have written is in Greek.
func messagesOfEveryWording(s Site) (all []*Message) {
	h := Header{Name: "Ζωή", Customer: customer, Date: header.Date, CanSignIn: true}
	eventIn := func(key string, details dems.Details) Event {
		event := eventFor(key, details)
		event.City = "Αθήνα"
		return event
	}
	details := dems.Details{
		Title: "Φόροι", Venue: "Ωδείο", Date: june(1), StartTime: dems.NewTimeOfDay(9, 30), EndTime: dems.NewTimeOfDay(12, 0),
	}
	event := eventIn("seminar/MTL:tax-101", details)
	seated := tickets(maxPictures + 1) // the last one has no picture
	seated[0].Place = "Πλατεία/1/7"
	seated[1].Place = "//8"
	booking := Booking{Event: event, Tickets: seated[:1], From: &event}

	for reason := range Reason(len(reasonKeys)) {
		all = append(all, s.Tickets(h, reason, []Booking{booking}))
	}
	all = append(all, s.Tickets(Header{}, Booked, []Booking{booking, {Event: event, Tickets: seated}}))

	for changed := range changeKeys {
		before := event.Caption
		if changed.date {
			before.Date = june(2)
		}
		if changed.time {
			before.StartTime = dems.NewTimeOfDay(10, 0)
		}
		if changed.venue {
			before.Venue = "Στοά"
		}
		all = append(all, s.Changed(h, booking, before), s.Tickets(h, Booked, []Booking{{Event: event, Before: &before}}))
	}

	for month := range uint8(12) { // the second days of 2031's months fall on every day of the week
		day := dems.Date{Year: 31, Month: month + 1, Day: 2}
		all = append(all, s.Removed(h, eventIn("seminar/MTL:x", dems.Details{Date: day})))
	}
	for key, details := range map[string]dems.Details{
		"conference/MTLM140631": {EndTime: dems.NewTimeOfDay(12, 0)},
		"seminar/MTLA140631":    {EndDate: june(16), EndTime: dems.NewTimeOfDay(12, 0)},
		"tradeshow/MTLE140631":  {},
	} {
		all = append(all, s.Tickets(h, Booked, []Booking{{Event: eventIn(key, details)}}))
	}

	for reason := range causesOfDrop {
		all = append(all, s.Dropped(h, event, reason))
	}

	withoutZone := event
	withoutZone.Zone = ""
	withAddress := s
	withAddress.Address = "ταμείο@δοκιμή"
	deadline := h.Date.Add(time.Hour)
	return append(all,
		s.SignIn(h, "12345-67890", s.URL+"/#sign-in=secret"),
		s.Offer(h, event, 1, deadline),
		s.Offer(Header{}, withoutZone, 2, deadline),
		withAddress.Offer(Header{}, event, 2, deadline),
		s.WaitEnded(h, event),
		s.ChangedWhileWaiting(Header{CanSignIn: true}, event, event.Caption, false),
		s.ChangedWhileWaiting(Header{}, event, event.Caption, true),
		s.Announcement(h, event, "", "Γεια σας"),
		s.Changed(h, booking, event.Caption),
		s.Cancelled(h, []Cancellation{{Event: event, Remaining: seated[:1]}, {Event: event}}),
	)
}

// readableIn returns what a guest can read or hear of m, except for links and ticket codes, and the languages that its
// HTML declares.
func readableIn(t *testing.T, m *Message) (texts, codes []string) {
	t.Helper()
	texts = append(calendarTexts(t, m), m.Subject, m.Text, m.CalendarName)
	for _, picture := range m.Pictures {
		texts = append(texts, picture.Name)
	}

	document, err := html.Parse(strings.NewReader(m.HTML))
	if err != nil {
		t.Fatal(err)
	}
	for node := range document.Descendants() {
		if node.Type == html.TextNode {
			texts = append(texts, node.Data)
		}
		for _, attribute := range node.Attr {
			switch attribute.Key {
			case "alt", "title", "aria-label":
				texts = append(texts, attribute.Val)
			case "lang":
				codes = append(codes, attribute.Val)
			}
		}
	}

	var omitted []string
	for _, ticket := range tickets(maxPictures + 1) {
		omitted = append(omitted, ticket.Code.String(), "")
	}
	withoutTicketCodes := strings.NewReplacer(omitted...)
	for i, text := range texts {
		texts[i] = withoutTicketCodes.Replace(linkOrExtension.ReplaceAllString(text, ""))
	}
	return texts, codes
}

// Latin letters in a made-up language without any can only be a text that bypasses the catalogue, an ID, an unknown key
// or a placeholder without a value.
func TestNoTextBypassesTheCatalogue(t *testing.T) {
	catalogue, marks := madeUpLanguage(t)
	s := site
	s.Name = "Σεμινάρια"
	s.Languages = language.List{catalogue}

	for _, m := range messagesOfEveryWording(s) {
		texts, codes := readableIn(t, m)
		all := strings.Join(texts, "\n")
		if words := latinWord.FindAllString(all, -1); words != nil {
			t.Errorf("%q are not from the catalogue, in:\n%s", words, m.Text)
		}
		if got := slices.Compact(codes); !slices.Equal(got, []string{catalogue.Code}) {
			t.Errorf("the HTML has the languages %q, want only %s:\n%s", got, catalogue.Code, m.HTML)
		}
		maps.DeleteFunc(marks, func(_, mark string) bool { return strings.Contains(all, mark) })
	}

	if len(marks) > 0 {
		t.Errorf("no message has %q: extend messagesOfEveryWording", slices.Sorted(maps.Keys(marks)))
	}
}
