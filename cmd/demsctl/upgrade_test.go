package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
	"dems/cmd/internal/cli"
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

func TestUpgradeToALevelThatThisVersionDoesNotKnow(t *testing.T) {
	const next = cluster.MaxLevel + 1
	getenv := serveNewer(t, map[string]string{
		"/v1/cluster":         fmt.Sprintf(`{"level":%d,"nodes":[{"id":"n1","state":"healthy","maxLevel":%d}]}`, cluster.MaxLevel, next),
		"/v1/cluster/upgrade": fmt.Sprintf(`{"outcome":"upgraded","level":%d}`, next),
	})
	caveats := fmt.Sprintf("cannot be undone.\nOnce the cluster is at level %d, every server needs a newer version", next)

	status := wantRun(t, getenv, "", cli.ExitDone, "cluster", "status")
	wantText(t, status, fmt.Sprintf("An upgrade to level %d is due: demsctl cluster upgrade --yes", next))

	for _, flags := range []string{"", fmt.Sprint("--to ", int(next))} {
		preview := wantRun(t, getenv, "", cli.ExitUsage, strings.Fields("cluster upgrade "+flags)...)
		wantText(t, preview, "nothing was changed: confirm the upgrade with --yes")
		wantText(t, preview, caveats)

		result := wantRun(t, getenv, "", cli.ExitDone, strings.Fields("cluster upgrade --yes "+flags)...)
		wantText(t, result, fmt.Sprintf("Upgraded: the cluster is at level %d", next))
		wantText(t, result, caveats)
	}
}

func TestStatusShowsThePlannedRaise(t *testing.T) {
	for raise, want := range map[string]string{
		`{"level":11,"at":"2031-05-08T12:00:00Z"}`:                                                              "level 11 at 2031-05-08T12:00:00Z",
		`{"level":11,"obstacles":[{"code":"held_back","server":"n2","detail":"node n2 runs with --level 10"}]}`: "held_back: node n2",
	} {
		getenv := serveNewer(t, map[string]string{
			"/v1/cluster": `{"level":10,"raise":` + raise + `,"nodes":[{"id":"n1","state":"healthy","maxLevel":11}]}`,
		})
		wantText(t, wantRun(t, getenv, "", cli.ExitDone, "cluster", "status"), want)
	}
}

func TestUpgradePreviewOfALevelThatTheClusterHas(t *testing.T) {
	b := newBoxOffice(t)
	for _, line := range []string{"cluster upgrade --to 10", "cluster upgrade --to 3"} {
		_, got := b.run(cli.ExitUsage, line, "")
		if !strings.Contains(got, "already at level 10") || strings.Contains(got, "cannot be undone") {
			t.Errorf("%s: got %q, want only the current level", line, got)
		}
	}
}

func TestUpgradePreviewWithoutACluster(t *testing.T) {
	frontEnd := newFrontEnd(t)
	frontEnd.Close()

	_, got := boxOfficeAt(t, frontEnd.URL).run(cli.ExitUsage, "cluster upgrade --to 10", "")
	if want := `(?s)cannot be undone.*level 10, every server needs version 0.11.0.*Could not read the cluster's level`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("want %s in:\n%s", want, got)
	}
}

// The importer stores an end date for a row that has one, and none for a row that has only times.
func TestImportedNightsEndOnTheNextMorning(t *testing.T) {
	b := newRealBoxOffice(t)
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
