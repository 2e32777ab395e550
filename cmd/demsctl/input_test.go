package main

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"dems"
	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
)

func TestScriptsAsPeopleSaveThem(t *testing.T) {
	const script = "# events\nevent add TORM100519 'Trade Show' --capacity 3\n\nevnt add --capacity 3\nEXIT\nschedule\n"
	const want = `Created: tradeshow/TORM100519, capacity 3, booked 0, available 3
demsctl: line 4: unknown command "evnt" for "demsctl"; did you mean event?
demsctl: see 'demsctl --help'
`
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(script)
	if err != nil {
		t.Fatal(err)
	}

	shell := func(saved string) string {
		return wantRun(t, environment(t, newFrontEnd(t)), saved, cli.ExitUsage, "--user", "TORM0001", "shell")
	}
	for name, saved := range map[string]string{
		"plain":           script,
		"BOM and CRLF":    "\ufeff" + strings.ReplaceAll(script, "\n", "\r\n"),
		"CR":              strings.ReplaceAll(script, "\n", "\r"),
		"line separators": strings.ReplaceAll(script, "\n", "\u2028"),
		"UTF-16":          wide,
		"word processor":  strings.NewReplacer(" ", "\u00a0", "'T", "“T", "w'", "w”").Replace(script),
	} {
		if got := shell(saved); got != want {
			t.Errorf("%s: got\n%swant\n%s", name, got, want)
		}
	}

	wantText(t, shell(wide[2:]), "line 1: the input cannot be read: it contains NUL bytes")
}

func TestCommandLinesAsPeopleTypeThem(t *testing.T) {
	frontEnd := newFrontEnd(t)
	address := strings.TrimPrefix(frontEnd.URL, "http://")
	getenv := environment(t, frontEnd, "DEMS_ENDPOINTS", address+", "+address+",\r", "DEMS_USER", "\"TORM0001\"\r",
		"DEMS_TOKEN", "\r", "DEMSCTL_TIMEOUT", "1 day\r")

	wantRun(t, getenv, "", cli.ExitDone, "event", "add", "TORM100530\u00a0seminar", "--capacity=3", `--idempotency-key="a"`)
	if requests := frontEnd.Requests(); len(requests) != 1 || requests[0].Key != `"a"` {
		t.Errorf("the key must keep its quotes: %v", requests)
	}

	for line, want := range map[string]string{
		"event list --city Toronto --available=Yes \r":                          "TORM100530",
		"event list --city Montréal":                                            "No events found",
		"log toronto -o JSON":                                                   `"op":"addEvent"`,
		"cluster status\r":                                                      "healthy",
		"fault n2 Partition --peers n1,n3, --lasts 5S":                          "Injected",
		"bench --mix Read --events 1 --operations 4 --connections 2 --warmup 0": "4 operations",
	} {
		wantText(t, wantRun(t, getenv, "", cli.ExitDone, strings.Split(line, " ")...), want)
	}

	wantText(t, wantRun(t, getenv, "", cli.ExitUsage, "event", "ad", "--capacity", "3"), `unknown command "ad"`)
}

func TestCityNamed(t *testing.T) {
	cities, err := dems.ParseCities("YYT=St. John's,MTL=Montréal,LON=London,YXU=London")
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{"st johns": "YYT", "St. John’s": "YYT", "MONTREAL": "MTL"} {
		if city, err := sheet.CityNamed(cities, name); err != nil || city.String() != want {
			t.Errorf("%s: %s, %v; want %s", name, city, err, want)
		}
	}
	for name, want := range map[string]string{"London": "one of LON=London,YXU=London", "Paris": "is not a city"} {
		if _, err := sheet.CityNamed(cities, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

func TestEventIsPastWhenItsLocalDayIsOver(t *testing.T) {
	id, _ := dems.ParseEventID("TORM270115")
	evening := time.Date(2015, 1, 27, 23, 59, 0, 0, time.FixedZone("Toronto", -5*60*60))

	if got := dateInWords(id, evening); got != "TORM270115 is on Tuesday, 27 January 2015, in the morning." {
		t.Errorf("on the day: %s", got)
	}
	wantText(t, dateInWords(id, evening.Add(time.Minute)), "in the past")
}
