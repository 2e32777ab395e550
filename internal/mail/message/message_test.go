package message

import (
	"encoding/base64"
	"flag"
	"html"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/language"
	"dems/test/qrreader"
)

var (
	pages         = flag.String("pages", "", "save every kind of message as an HTML page in this directory")
	pageLanguages = flag.String("languages", "", "the languages of those pages, such as fr,en")
)

var (
	site        = Site{Name: "Northern Seminars", URL: "https://tickets.test", PrivacyURL: "https://tickets.test/privacy"}
	customer, _ = dems.ParseUserID("MTLC:account-1f")
	header      = Header{
		To: "zoe@example.org", Name: "Zoë Tremblay", Customer: customer, Date: time.Date(2031, 6, 2, 1, 0, 0, 0, time.UTC), CanSignIn: true,
	}
	seminar = eventFor("seminar/MTL:tax-101", dems.Details{
		Title: "Tax for Freelancers", Venue: "Salle Émile-Nelligan", Date: june(14),
		StartTime: dems.NewTimeOfDay(9, 30), EndTime: dems.NewTimeOfDay(12, 0),
	})
)

const seminarLink = "https://tickets.test/#events/seminar/MTL:tax-101"

func june(day uint8) dems.Date { return dems.Date{Year: 31, Month: 6, Day: day} }

func eventFor(key string, details dems.Details) Event {
	view := dems.EventView{Details: &details, Revision: 7}
	if err := view.Key.UnmarshalText([]byte(key)); err != nil {
		panic(err)
	}
	zones := []dems.CityZone{{City: view.Key.ID.City, Zone: "America/Toronto"}}
	return EventOf(&dems.Catalogue{Cities: dems.DefaultCities(), Zones: zones}, view)
}

func tickets(n int) (all []dems.Ticket) {
	for i := range n {
		code := dems.TicketCode([]byte("..a ticket code!"))
		code[0], code[1] = byte(i), byte(i>>8)
		all = append(all, dems.Ticket{Code: code, Customer: customer, OrderID: "order-9"})
	}
	return all
}

type sample struct {
	*Message
	says    string
	tickets int
}

func samples(s Site, h Header, event Event, text string) map[string]sample {
	earlier := event
	earlier.Date = june(7)
	one, seated := []Booking{{Event: event, Tickets: tickets(1)}}, tickets(2)
	seated[0].Place, seated[1].Place, seated[1].TicketType = "Stalls/A/7", "Stalls/A/8", "Student"

	return map[string]sample{
		"sign-in":      {s.SignIn(h, "7K3QM-X2B9D", s.URL+"/#sign-in=secret"), "7K3QM-X2B9D", 0},
		"test":         {s.Test(h), "SPF", 0},
		"booked":       {s.Tickets(h, Booked, []Booking{{Event: event, Tickets: seated}}), "Stalls, row A, seat 8", 2},
		"replaced":     {s.Tickets(h, Replaced, one), "old code", 1},
		"moved":        {s.Tickets(h, Moved, []Booking{{Event: event, Tickets: tickets(1), From: &earlier}}), "7 June", 1},
		"waiting-list": {s.Tickets(h, FromWaitingList, one), "waiting list", 1},
		"resent":       {s.Tickets(h, Resent, one), h.Name, 1},
		"offer":        {s.Offer(h, event, 2, h.Date), "21:00 on Sunday 1 June 2031", 0}, // four hours behind UTC
		"cancelled":    {s.Cancelled(h, []Cancellation{{Event: event, Seats: 2, Remaining: tickets(1)}}), "2 tickets", 1},
		"rebooked":     {s.Tickets(h, Rebooked, []Booking{{Event: event, Tickets: tickets(1), From: &earlier}}), "7 June", 1},
		"wait-ended":   {s.WaitEnded(h, event), event.Title, 0},
		"removed":      {s.Removed(h, event), event.Title, 0},
		"changed":      {s.Changed(h, one[0], earlier.Caption), "7 June", 1},
		"announcement": {s.Announcement(h, event, "", text), strings.Fields(text)[0], 0},
	}
}

func TestEveryMessageHasItsFactsAndNoIDs(t *testing.T) {
	const letter = "Dear guests,\r\n\r\nPlease use the side door & bring a laptop.\r\nMaria"
	for kind, m := range samples(siteIn(t, *pageLanguages), header, seminar, letter) {
		savePage(t, kind, m.Message)
	}

	for kind, m := range samples(site, header, seminar, letter) {
		t.Run(kind, func(t *testing.T) {
			for _, body := range []string{m.Text, html.UnescapeString(m.HTML)} {
				if !strings.Contains(body, m.says) || !strings.Contains(body, site.PrivacyURL) {
					t.Errorf("want %q and the privacy link in:\n%s", m.says, body)
				}
				// The link to the event's page needs its ID.
				shown := m.Subject + strings.ReplaceAll(body, seminarLink, "") + strings.Join(calendarTexts(t, m.Message), "\n")
				for _, unwanted := range []string{"MTL", "tax-101", "order-9", "%!"} {
					if strings.Contains(shown, unwanted) {
						t.Errorf("%q is in:\n%s", unwanted, shown)
					}
				}
			}

			if len(m.Pictures) != m.tickets {
				t.Fatalf("%d pictures, want %d", len(m.Pictures), m.tickets)
			}
			for i, ticket := range tickets(m.tickets) {
				if code, err := qrreader.Read(m.Pictures[i].PNG); code != ticket.Code.String() || !strings.Contains(m.Text, code) {
					t.Errorf("picture %d scans as %q, %v; want %s, also in the text", i, code, err, ticket.Code)
				}
			}
		})
	}
}

func savePage(t *testing.T, kind string, m *Message) {
	if *pages == "" {
		return
	}
	page := m.HTML
	for _, picture := range m.Pictures {
		page = strings.ReplaceAll(page, "cid:"+picture.ContentID, "data:image/png;base64,"+base64.StdEncoding.EncodeToString(picture.PNG))
	}
	if err := os.WriteFile(filepath.Join(*pages, kind+".html"), []byte(page), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s\n%s", m.Subject, m.Text)
}

func TestUsersTextStaysText(t *testing.T) {
	const text = "<script>%s\x1b\u202e\nATTENDEE:x"
	event := seminar
	event.Title, event.Venue, event.City = text, text, text
	bilingual := Site{Name: text, Languages: siteIn(t, "fr,en").Languages}

	for kind, m := range samples(bilingual, Header{Name: text}, event, text) {
		if strings.Contains(m.HTML, "<script") || !strings.Contains(m.HTML, "&lt;script&gt;%s") {
			t.Errorf("%s is not escaped:\n%s", kind, m.HTML)
		}
		if strings.ContainsAny(m.Subject+m.Text+m.HTML, "\x1b\u202e") || strings.Contains(m.Subject+m.Name+string(m.Calendar), "\nATTENDEE") {
			t.Errorf("%s has control characters: %q", kind, m.Subject+m.Text+string(m.Calendar))
		}
	}
}

func TestSignInHasNoTextFromTheRequester(t *testing.T) {
	if m := site.SignIn(header, "code", "link"); strings.Contains(m.Name+m.Subject+m.Text+m.HTML, "Tremblay") {
		t.Errorf("the name is in %+v", m)
	}
}

func TestCalendarUpdatesTheConsolesEntry(t *testing.T) {
	file := string(site.Changed(header, Booking{Event: seminar}, dems.Caption{}).Calendar)
	for _, line := range []string{"UID:seminar-MTL:tax-101-MTLC:account-1f@dems", "SEQUENCE:7", "DTSTART;TZID=America/Toronto:20310614T093000"} {
		if !strings.Contains(file, line+"\r\n") {
			t.Errorf("no %s in:\n%s", line, file)
		}
	}
	if strings.Contains(file, "METHOD") {
		t.Errorf("the file is an invitation:\n%s", file)
	}
}

func TestTitlesAndTimes(t *testing.T) {
	english := language.English()
	for want, event := range map[string]Event{
		"Tax for Freelancers: Saturday 14 June 2031, 09:30–12:00": seminar,
		"Trade show: Saturday 14 June 2031, evening":              eventFor("tradeshow/TORE140631", dems.Details{}),
		"Seminar: Saturday 14 June 2031 to Monday 16 June 2031":   eventFor("seminar/TOR:x", dems.Details{Date: june(14), EndDate: june(16)}),
	} {
		if got := event.title().in(english) + ": " + event.when().in(english); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestButtonLeadsToTheEventsPage(t *testing.T) {
	const listLink = "https://tickets.test/#events"
	booking := Booking{Event: seminar, Tickets: tickets(1)}
	gone := seminar
	gone.IsGone = true

	for name, test := range map[string]struct {
		message *Message
		want    string
	}{
		"tickets":               {site.Tickets(header, Booked, []Booking{booking}), seminarLink},
		"offer":                 {site.Offer(header, seminar, 1, header.Date), seminarLink},
		"changed":               {site.Changed(header, booking, dems.Caption{}), seminarLink},
		"cancelled":             {site.Cancelled(header, []Cancellation{{Event: seminar}}), seminarLink},
		"wait ended":            {site.WaitEnded(header, seminar), seminarLink},
		"ID with a full stop":   {site.WaitEnded(header, eventFor("seminar/MTL:jr.", dems.Details{})), listLink + "/seminar/MTL:jr%2E"},
		"several events":        {site.Tickets(header, Booked, []Booking{booking, booking}), listLink},
		"removed":               {site.Removed(header, gone), listLink},
		"cancelled and removed": {site.Cancelled(header, []Cancellation{{Event: gone}}), listLink},
	} {
		if m := test.message; !strings.Contains(m.HTML, `href="`+test.want+`"`) || !strings.Contains(m.Text, test.want+"\n") {
			t.Errorf("%s: no link to %s in:\n%s", name, test.want, m.Text)
		}
	}
}

func TestCalendarFileHasTheMessagesPlace(t *testing.T) {
	m := site.Tickets(header, Booked, []Booking{{Event: seminar, Tickets: tickets(1)}})
	if !strings.Contains(m.Text, "Salle Émile-Nelligan, Montreal\n") ||
		!strings.Contains(string(m.Calendar), `LOCATION:Salle Émile-Nelligan\, Montreal`) {
		t.Errorf("want the venue and its city in both of\n%s\n%s", m.Text, m.Calendar)
	}
}

func TestOnlyWhatGuestsSeeCountsAsAChange(t *testing.T) {
	nine := dems.NewTimeOfDay(9, 0)
	event := eventFor("seminar/MTL:x", dems.Details{Date: june(14), StartTime: nine, Venue: "Attic"})
	for name, test := range map[string]struct {
		edit func(before *dems.Caption)
		want changes
	}{
		"the title":            {func(c *dems.Caption) { c.Title = "Old" }, changes{}},
		"an end at the start":  {func(c *dems.Caption) { c.EndTime = nine }, changes{}},
		"an end on the day":    {func(c *dems.Caption) { c.EndDate = june(14) }, changes{}},
		"the city after venue": {func(c *dems.Caption) { c.Venue = "Attic, Montreal" }, changes{}},
		"another last day":     {func(c *dems.Caption) { c.EndDate = june(15) }, changes{date: true}},
		"no start":             {func(c *dems.Caption) { c.StartTime = 0 }, changes{time: true}},
		"everything":           {func(c *dems.Caption) { *c = dems.Caption{} }, changes{date: true, time: true, venue: true}},
	} {
		before := event.Caption
		test.edit(&before)
		if got, _ := event.changesSince(before); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestLargeOrdersStayWithinProvidersLimits(t *testing.T) {
	const gmailClipsAt = 102_000
	seated := tickets(dems.MaxSeats)
	for i := range seated {
		seated[i].Place = "Premier balcon côté jardin/AA/101"
		seated[i].TicketType = strings.Repeat("é", dems.MaxTicketTypeCharacters)
	}

	for name, all := range map[string][]dems.Ticket{"the largest order": seated, "three such orders": tickets(3 * dems.MaxSeats)} {
		m := siteIn(t, "fr,en").Tickets(header, Resent, []Booking{{Event: seminar, Tickets: all}})
		t.Logf("%s: %d bytes of HTML", name, len(m.HTML))
		if len(m.Pictures) != dems.MaxSeats || len(m.Pictures[0].PNG) > 2000 || len(m.HTML) > gmailClipsAt {
			t.Errorf("%s: %d pictures of %d bytes, and %d bytes of HTML", name, len(m.Pictures), len(m.Pictures[0].PNG), len(m.HTML))
		}
		for i, ticket := range all {
			if code := ticket.Code.String(); !strings.Contains(m.Text, code) || !strings.Contains(m.HTML, code) {
				t.Errorf("%s: ticket %d is missing", name, i)
			}
		}
	}
}
