package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/ending"
)

func TestOldServersAreListed(t *testing.T) {
	for _, test := range []struct{ own, servers, want string }{
		{"0.8.0", "0.8.0 0.8.0", ""},
		{"0.8.0+new", "0.7.0+old 0.8.0+new 0.8.0+old", "n1 n3"},
		{"0.8.0", "0.10.0 0.10.0", ""},
		{"0.8.0", "0.8.0 0.10.0 0.9.1", "n1 n3"},
	} {
		var servers []cluster.Registration
		for i, version := range strings.Fields(test.servers) {
			servers = append(servers, cluster.Registration{ID: fmt.Sprint("n", i+1), Version: version})
		}
		text := describeOldServers(test.own, servers)
		got := strings.Join(regexp.MustCompile(`\bn\d\b`).FindAllString(text, -1), " ")
		if got != test.want || (text == "") != (test.want == "") {
			t.Errorf("demsctl %s with servers %s: want %q in:\n%s", test.own, test.servers, test.want, text)
		}
	}
}

func TestUpgradeMentionsOnlyTheLevelsThatItCrosses(t *testing.T) {
	// Each step starts at the level that the previous one has reached.
	steps := []struct {
		to   string
		want []string
	}{
		{to: "2", want: []string{`"internal"`}},
		{to: "3", want: []string{`"internal"`, "custom IDs"}},
		{to: "6", want: []string{"seat numbers", "--capacity auto", "mirrored"}},
		{to: "7"},
		{to: "8", want: []string{"--close-at-end"}},
		{to: "9", want: []string{"--offline-doors", "late shows"}},
		{to: "10", want: []string{"DEMSCTL_NO_NAMES"}},
	}
	topics := regexp.MustCompile(
		`"internal"|custom IDs|seat numbers|--capacity auto|mirrored|--close-at-end|--offline-doors|late shows|DEMSCTL_NO_NAMES`)

	b := newBoxOffice(t)
	for _, step := range steps {
		_, preview := b.run(cli.ExitUsage, "cluster upgrade --to "+step.to, "")
		result, _ := b.run(cli.ExitDone, "cluster upgrade --yes --to "+step.to, "")
		for _, text := range []string{preview, result} {
			if got := topics.FindAllString(text, -1); !slices.Equal(got, step.want) || !strings.Contains(text, "cannot be undone") {
				t.Errorf("to level %s: got the topics %q, want %q and the general warning, in:\n%s", step.to, got, step.want, text)
			}
		}
	}

	for _, line := range []string{"cluster upgrade --to 10", "cluster upgrade --to 3"} {
		_, got := b.run(cli.ExitUsage, line, "")
		if !strings.Contains(got, "already at level 10") || strings.Contains(got, "cannot be undone") {
			t.Errorf("%s: got %q, want only the current level", line, got)
		}
	}
}

func TestUpgradePreviewWithoutAClusterCoversEveryLevel(t *testing.T) {
	frontEnd := newFrontEnd(t)
	frontEnd.Close()

	_, got := boxOfficeAt(t, frontEnd.URL).run(cli.ExitUsage, "cluster upgrade --to 8", "")
	if want := `(?s)custom IDs.*--close-at-end\.\s+Could not read the cluster's level`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("want %s in:\n%s", want, got)
	}
}

func TestUpgradeListsSalesThatCloseEarlier(t *testing.T) {
	b := newBoxOffice(t)
	for _, line := range []string{
		"cluster upgrade --yes --to 8", "settings --close-at-end",
		"event add seminar/TOR:festival --capacity 9 --date 2098-05-09 --start-time 18:00 --end-date 2098-05-11 --end-time 16:00",
		"event add seminar/TOR:past --capacity 9 --date 2020-05-09 --start-time 18:00 --end-date 2020-05-11 --end-time 16:00",
		"event add seminar/TOR:late --capacity 9 --date 2098-05-09 --start-time 22:00 --end-time 03:00",
	} {
		b.run(cli.ExitDone, line, "")
	}
	b.run(cli.ExitDone, "import - --type seminar", "eventID,capacity,start,end\nTORE100598,9,2098-05-10 22:00,2098-05-11 03:00\n")

	want := []string{
		"seminar/TOR:festival: Sun 2098-05-11 16:00 EDT instead of Mon 2098-05-12 16:00 EDT",
		"seminar/TORE100598: Sun 2098-05-11 03:00 EDT instead of Mon 2098-05-12 03:00 EDT",
	}
	listed := func(status int, line string) []string {
		_, stderr := b.run(status, line, "")
		return regexp.MustCompile(`seminar/.*`).FindAllString(stderr, -1)
	}
	if got := listed(cli.ExitUsage, "cluster upgrade"); !slices.Equal(got, want) {
		t.Errorf("without --yes, it lists %q, want %q", got, want)
	}
	if got := listed(cli.ExitDone, "cluster upgrade --yes"); !slices.Equal(got, want) {
		t.Errorf("with --yes, it lists %q, want %q", got, want)
	}
	if got := listed(cli.ExitUsage, "cluster upgrade"); len(got) > 0 {
		t.Errorf("after the raise, it lists %q", got)
	}
}

func TestEarlierClosingsFollowTheSettings(t *testing.T) {
	id, _ := dems.ParseEventID("TOR:party")
	party := dems.EventBody{ID: id}
	party.Details = dems.Details{
		Date: dems.Date{Year: 31, Month: 5, Day: 9}, StartTime: dems.NewTimeOfDay(20, 0),
		EndDate: dems.Date{Year: 31, Month: 5, Day: 10}, EndTime: dems.NewTimeOfDay(0, 0),
	}
	inMay := func(day, hour int) time.Time { return time.Date(2031, 5, day, hour, 0, 0, 0, time.UTC) }
	atEnd, whenOver := dems.Settings{CloseAtEnd: new(true)}, dems.Settings{CloseWhenOver: new(true)}
	zones := map[dems.City]*time.Location{id.City: time.UTC}

	for name, test := range map[string]struct {
		closings
		closes time.Time
		want   string
	}{
		"no setting":     {closings: closings{zones: zones}},
		"no zone":        {closings: closings{settings: atEnd}},
		"its own closes": {closings: closings{settings: atEnd, zones: zones}, closes: inMay(20, 0)},
		"closed already": {closings: closings{settings: atEnd, zones: zones, now: inMay(11, 0)}},
		"at the end":     {closings: closings{settings: atEnd, zones: zones}, want: "2031-05-10 00:00"},
		"just ended":     {closings: closings{settings: atEnd, zones: zones, now: inMay(10, 1)}, want: "immediately"},
		"when over":      {closings: closings{settings: whenOver}, closes: inMay(20, 0), want: "2031-05-10 12:00"},
	} {
		test.before, test.after = ending.RuleAt(cluster.Level8), ending.RuleAt(cluster.Level9)
		party.Closes = test.closes
		if got := test.describe(&party); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: got %q, want %q in it", name, got, test.want)
		}
	}
}

// The importer stores an end date for a row that has one, and none for a row that has only times.
func TestImportedNightsEndOnTheNextMorning(t *testing.T) {
	b := newRealBoxOffice(t).raised()
	b.run(cli.ExitDone, "import - --type seminar", `eventID,capacity,start,end
TORE090520,9,2020-05-09 22:00,2020-05-10 03:00
TORA090520,9,2020-05-09 16:00,09:00
TORM090520,9,2020-05-09 09:00,2020-05-10 00:00
TORE080520,9,2020-05-08 19:00,2020-05-10 24:00
`)

	archivable := func(before string) []string {
		stdout, _ := b.run(cli.ExitDone, "event archive --dry-run --before "+before, "")
		return regexp.MustCompile(`TOR.0.0520`).FindAllString(stdout, -1)
	}
	if got := archivable("2020-05-10"); !slices.Equal(got, []string{"TORM090520"}) {
		t.Errorf("%q end before 10 May; want only the event that ends as that day begins", got)
	}
	if got := archivable("2020-05-11"); len(got) != 4 {
		t.Errorf("%q end before 11 May; want all four", got)
	}
}
