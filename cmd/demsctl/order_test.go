package main

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"dems"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

var (
	codePattern    = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	instantPattern = regexp.MustCompile(`20\d\d-\d\d-\d\dT[\d:]{8}Z`)
)

// theatre is a cluster with a gala that has categories, and a talk that has none.
type theatre struct {
	t        *testing.T
	cluster  *fakecluster.Cluster
	frontEnd *fakecluster.FrontEnd
	getenv   func(string) string
}

func newTheatre(t *testing.T) *theatre {
	t.Helper()
	h := &theatre{t: t}
	h.cluster, h.frontEnd = fakecluster.New(t)
	h.getenv = environment(t, h.frontEnd, "DEMS_USER", "TORM0001")

	h.do(cli.ExitDone, "event add seminar/TOR:gala --date 2031-02-01 --capacity 5 --seats-per-customer 4 "+
		"--categories Stalls=4 --categories box=2")
	h.do(cli.ExitDone, "event add seminar/TORM100531 --capacity 2")
	return h
}

func (h *theatre) do(status int, line string) string {
	h.t.Helper()
	return wantRun(h.t, h.getenv, "", status, splitWords(line)...)
}

// want runs a line and compares all its output, with CODE and TIME for those.
func (h *theatre) want(status int, line, want string) {
	h.t.Helper()
	if got := masked(h.do(status, line)); got != strings.TrimPrefix(want, "\n") {
		h.t.Errorf("%s prints\n%swant%s", line, got, want)
	}
}

func masked(text string) string {
	return instantPattern.ReplaceAllString(codePattern.ReplaceAllString(text, "CODE"), "TIME")
}

func TestItemsAsPeopleTypeThem(t *testing.T) {
	for line, want := range map[string]string{
		"play/TOR:gala": "play/TOR:gala=1",
		"Play/tor:Gala/Stalls=2 TORM100519/seminars": "play/TOR:gala/stalls=2 seminar/TORM100519=1",
		"play/TOR:a=2, play/TOR:b/c,play/TOR:c":      "play/TOR:a=2 play/TOR:b/c=1 play/TOR:c=1",
		"Trade Show TORM100519":                      "tradeshow/TORM100519=1",
		"TORM100519 seminar=3":                       "seminar/TORM100519=3",

		"play/TOR:a,play/TOR:b/c@S/A/1,S/A/2 play/TOR:d=2": "play/TOR:a=1 play/TOR:b/c@S/A/1,S/A/2 play/TOR:d=2",
		"'play/TOR:a@Upper Circle / A / 1, A/2'":           "play/TOR:a@Upper Circle/A/1,/A/2",
		"TORM100519 seminar@S/A/1":                         "seminar/TORM100519@S/A/1",
		"play/TOR:a=2@S/A/1":                               "list every seat",
		"play/TOR:a@":                                      "section, row and number",

		"play/TOR:a=0":     "from 1 to 100",
		"play/TOR:a=":      "from 1 to 100",
		"play/TOR:a/":      "specify a category",
		"play/TOR:a/b/c":   "specify a category",
		"play/TOR:a 2":     `the item "2"`,
		"TOR:a=2":          "The event type is missing",
		"play/TOR:a ''":    "an item is empty",
		"TOR:a play TOR:b": "more than one event",
	} {
		items, err := parseItems(splitWords(line), dems.Party{})
		var texts []string
		for _, item := range items {
			texts = append(texts, cli.ItemText(item))
		}

		if got := strings.Join(texts, " "); got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s is read as %s, %v; want %s", line, got, err, want)
		}
	}
}

func TestAnOrderFromHoldToCancellation(t *testing.T) {
	h := newTheatre(t)
	const put = "--user TORS:shop order put cart --customer TORC:1 seminar/TORM100531 "

	wantText(t, h.do(cli.ExitRefused, put+"seminar/TOR:gala/box=3"),
		"demsctl: event_full: seminar/TOR:gala/box=3: The event or the category does not have enough free seats")
	wantText(t, h.do(cli.ExitUsage, put+"seminar/TORM100531=2"), "malformed_request: seminar/TORM100531=2: ")
	wantText(t, h.do(cli.ExitUsage, put+"seminar/TORM100531 -o json"), `"item":1`)
	wantText(t, h.do(cli.ExitUsage, put+"--hold-seconds ''"), "from 1 to 3600")
	wantText(t, h.do(cli.ExitUsage, "--user TORS:shop order show cart"), "a shop acts on behalf of a customer")
	wantText(t, h.do(cli.ExitRefused, "--user TORD:gate order show cart"), "forbidden_role")

	h.want(cli.ExitDone, put+"seminar/TOR:gala/box=2 --hold-seconds 60", `
Held: order cart for TORC:1 until TIME
  seminar/TORM100531  1 seat
  seminar/TOR:gala    2 seats in box
`)
	h.want(cli.ExitDone, "event bookings seminar/TOR:gala --held", `
seminar/TOR:gala, capacity 5, booked 0, available 3, held 2
TORC:1  held until TIME  box, order cart
TORC:1  held until TIME  box, order cart
`)
	h.do(cli.ExitDone, put+"seminar/TOR:gala/box=2")
	wantText(t, h.do(cli.ExitRefused, "--user TORC:1 order cancel cart --if-held"), "already_booked")
	h.want(cli.ExitDone, "--user TORC:1 ticket cancel 3", `
Cancelled: ticket 3 of seminar/TOR:gala for TORC:1, box, order cart
`)
	wantText(t, masked(h.do(cli.ExitDone, "--user TORC:1 order show cart")), "seminar/TOR:gala    ticket 2  CODE  box\n")
	wantText(t, masked(h.do(cli.ExitDone, "--user TORC:1 schedule")), "seminar/TOR:gala    ticket 2  CODE  box, order cart\n")
	wantText(t, h.do(cli.ExitDone, "event bookings seminar/TOR:gala"), "TORC:1  ticket 2  box, order cart\n")
	h.want(cli.ExitDone, "--user TORC:1 order cancel cart", "Cancelled: order cart for TORC:1\n")
	wantText(t, h.do(cli.ExitRefused, "--user TORC:1 order show cart"), "order_not_found")

	changes := masked(h.do(cli.ExitDone, "changes"))
	for _, want := range []string{
		"order cart for TORC:1: held",
		"\n  order cart is held until TIME: seminar/TORM100531=1 seminar/TOR:gala/box=2\n",
		"ticket 3 of seminar/TOR:gala: cancelled",
		"\n  order cart is cancelled\n  dropped seminar/",
	} {
		wantText(t, changes, want)
	}
	if strings.Contains(changes, "CODE") || strings.Contains(changes, "newer") {
		t.Errorf("got\n%s", changes)
	}
}

func TestPartiesAndCategories(t *testing.T) {
	h := newTheatre(t)

	h.want(cli.ExitDone, "--user TORC:1 book seminar/TOR:gala --seats 2 --category BOX",
		"Booked: seminar/TOR:gala for TORC:1, 2 seats in box\n")
	h.want(cli.ExitDone, "--user TORC:2 hold seminar/TOR:gala --category stalls",
		"Held: seminar/TOR:gala for TORC:2 until TIME, 1 seat in stalls\n")
	h.do(cli.ExitDone, "--user TORC:3 waitlist join seminar/TOR:gala --seats 3 --category stalls")
	wantText(t, h.do(cli.ExitDone, "waitlist list seminar/TOR:gala"), "1  TORC:3  3 seats in stalls\n")
	wantText(t, h.do(cli.ExitRefused, "--user TORC:4 book seminar/TOR:gala"), "Choose from box, stalls")
	wantText(t, h.do(cli.ExitUsage, "--user TORC:4 book seminar/TOR:gala --seats 0"), "from 1 to 100")

	wantText(t, h.do(cli.ExitDone, "event show seminar/TOR:gala"), "booked 0, held 1, available 2\n")
	h.want(cli.ExitDone, "event list --event TOR:gala", `
EVENT                  DATE                   CAPACITY   BOOKED  AVAILABLE     HELD  WAITING  TITLE
seminar/TOR:gala       2031-02-01 morning            5        2          2        1        1
  box                                                2        2          0        0
  stalls                                             4        0          2        1
`)

	h.do(cli.ExitDone, "--user TORC:2 release seminar/TOR:gala")
	wantText(t, h.do(cli.ExitDone, "changes"), "  TORC:3 booked seminar/TOR:gala, 3 seats in stalls (waitlist)\n")
	wantText(t, h.do(cli.ExitDone, "event remove seminar/TOR:gala --dry-run"), "3 seats in stalls, tickets 3 4 5,")
}

func TestPlainBookingsShowTicketsOnRequest(t *testing.T) {
	h := newTheatre(t)
	h.want(cli.ExitDone, "--user TORC:1 book seminar/TORM100531", "Booked: seminar/TORM100531 for TORC:1\n")

	h.want(cli.ExitDone, "--user TORC:1 schedule", "seminar/TORM100531  2031-05-10 morning\n")
	wantText(t, masked(h.do(cli.ExitDone, "--user TORC:1 schedule --tickets")), "\n\nseminar/TORM100531  ticket 1  CODE\n")
	wantText(t, masked(h.do(cli.ExitDone, "--user TORC:1 booking TORM100531")), "\n  ticket 1  CODE\n")
	wantText(t, h.do(cli.ExitDone, "event bookings seminar/TORM100531"), "\nTORC:1\n")
	wantText(t, h.do(cli.ExitDone, "event bookings seminar/TORM100531 --tickets"), "\nTORC:1  ticket 1\n")
}

func TestPaidIsSetAndCleared(t *testing.T) {
	h := newTheatre(t)

	for _, step := range []struct {
		flags string
		paid  bool
	}{
		{"--paid", true}, {"--title Gala", true}, {"--paid=no", false}, {"--paid true", true}, {"--paid false", false},
		{"--paid=on", true}, {"--clear paid", false},
	} {
		output := h.do(cli.ExitDone, "event add seminar/TOR:gala -o json "+step.flags)
		if strings.Contains(output, `"paid":true`) != step.paid {
			t.Errorf("after %s: %s", step.flags, output)
		}
	}

	for _, flags := range []string{"--seats-per-customer 0", "--categories stalls", "--categories a=1 --categories a=2"} {
		h.do(cli.ExitUsage, "event add seminar/TOR:gala "+flags)
	}
}

func TestRelaySendsOrdersWithoutCodes(t *testing.T) {
	h := newTheatre(t)
	h.do(cli.ExitDone, "--user TORC:1 book seminar/TOR:gala --seats 2 --category box")
	codes := codePattern.FindAllString(h.do(cli.ExitDone, "--user TORC:1 schedule"), -1)
	for _, customer := range []string{"TORC:a", "TORC:b"} {
		h.do(cli.ExitDone, "waitlist join seminar/TOR:gala --category box --customer "+customer)
	}
	h.do(cli.ExitDone, "--user TORC:2 order put cart seminar/TOR:gala/stalls=3 seminar/TORM100531")
	codes = append(codes, codePattern.FindAllString(h.do(cli.ExitDone, "--user TORC:2 order show cart"), -1)...)
	h.do(cli.ExitDone, "check-in seminar/TOR:gala "+codes[0])
	h.do(cli.ExitDone, "cancel seminar/TOR:gala --customer TORC:1")
	h.do(cli.ExitDone, "order put cart seminar/TOR:gala/stalls --customer TORC:2")

	bodies := make(chan []byte, 100)
	arguments, _ := relayTo(t, func(_ string, body []byte) int {
		bodies <- body
		return http.StatusNoContent
	})
	wantRun(t, h.getenv, "", cli.ExitDone, append(arguments, "--part-bytes", "512")...)
	close(bodies)

	orders, effects, dropped := 0, 0, 0
	for body := range bodies {
		var part struct {
			Order            *struct{}
			Effects, Dropped []any
		}
		if err := json.Unmarshal(body, &part); err != nil {
			t.Fatal(err)
		}
		if part.Order != nil {
			orders++
		}
		effects, dropped = effects+len(part.Effects), dropped+len(part.Dropped)

		for _, code := range codes {
			if strings.Contains(string(body), code) {
				t.Errorf("a code is in %s", body)
			}
		}
	}
	if len(codes) != 6 || orders < 2 || effects != 2 || dropped != 2 {
		t.Errorf("%d codes, %d orders, %d effects, %d dropped items", len(codes), orders, effects, dropped)
	}
}
