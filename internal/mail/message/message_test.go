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
	"dems/test/qrreader"
)

var pages = flag.String("pages", "", "save every kind of message as an HTML page in this directory")

var (
	site        = Site{Name: "Northern Seminars", URL: "https://tickets.test", PrivacyURL: "https://tickets.test/privacy"}
	customer, _ = dems.ParseUserID("MTLC:account-1f")
	header      = Header{To: "zoe@example.org", Name: "Zoë Tremblay", Customer: customer, Date: time.Date(2031, 6, 2, 1, 0, 0, 0, time.UTC)}
	seminar     = eventFor("seminar/MTL:tax-101", dems.Details{
		Title: "Tax for Freelancers", Venue: "Salle Émile-Nelligan", Date: june(14),
		StartTime: dems.NewTimeOfDay(9, 30), EndTime: dems.NewTimeOfDay(12, 0),
	})
)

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
		"removed":      {s.Removed(h, event), event.Title, 0},
		"changed":      {s.Changed(h, one[0], earlier.Caption), "7 June", 1},
		"announcement": {s.Announcement(h, event, "", text), strings.Fields(text)[0], 0},
	}
}

func TestEveryMessageHasItsFactsAndNoIDs(t *testing.T) {
	for kind, m := range samples(site, header, seminar, "Dear guests,\r\n\r\nPlease use the side door & bring a laptop.\r\nMaria") {
		t.Run(kind, func(t *testing.T) {
			for _, body := range []string{m.Text, html.UnescapeString(m.HTML)} {
				if !strings.Contains(body, m.says) || !strings.Contains(body, site.PrivacyURL) {
					t.Errorf("want %q and the privacy link in:\n%s", m.says, body)
				}
				for _, unwanted := range []string{"MTL", "tax-101", "order-9", "%!"} {
					if strings.Contains(m.Subject+body, unwanted) {
						t.Errorf("%q is in %s:\n%s", unwanted, m.Subject, body)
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
			savePage(t, kind, m.Message)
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

	for kind, m := range samples(Site{Name: text}, Header{Name: text}, event, text) {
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
	for want, event := range map[string]Event{
		"Tax for Freelancers: Saturday 14 June 2031, 09:30–12:00": seminar,
		"Trade show: Saturday 14 June 2031, evening":              eventFor("tradeshow/TORE140631", dems.Details{}),
		"Seminar: Saturday 14 June 2031 to Monday 16 June 2031":   eventFor("seminar/TOR:x", dems.Details{Date: june(14), EndDate: june(16)}),
	} {
		if got := event.title() + ": " + event.when(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLargeOrdersStayWithinProvidersLimits(t *testing.T) {
	const gmailClipsAt = 102_000
	all := tickets(3 * dems.MaxSeats)
	m := site.Tickets(header, Resent, []Booking{{Event: seminar, Tickets: all}})

	if len(m.Pictures) != dems.MaxSeats || len(m.Pictures[0].PNG) > 2000 || len(m.HTML) > gmailClipsAt {
		t.Errorf("%d pictures of %d bytes, and %d bytes of HTML", len(m.Pictures), len(m.Pictures[0].PNG), len(m.HTML))
	}
	for i, ticket := range all {
		if code := ticket.Code.String(); !strings.Contains(m.Text, code) || !strings.Contains(m.HTML, code) {
			t.Errorf("ticket %d is missing", i)
		}
	}
}
