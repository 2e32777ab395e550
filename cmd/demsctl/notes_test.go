package main

import (
	"archive/zip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

func TestTwoVotersAreNoted(t *testing.T) {
	for _, flag := range []string{"--wait=true", "--wait=false"} {
		fake, frontEnd := fakecluster.New(t)

		for _, step := range []struct {
			command string
			noted   bool
		}{
			{"remove n3 --yes", true}, {"remove n2 --yes", false},
			{"add n4 n4.example:7000", true}, {"add n5 n5.example:7000", false},
		} {
			synctest.Test(t, func(t *testing.T) {
				var said strings.Builder
				arguments := strings.Fields("cluster " + step.command + " " + flag)
				status := runInBubble(t.Context(), t, arguments, io.Discard, &said, environment(t, frontEnd), frontEnd)
				if status != cli.ExitDone || strings.Contains(said.String(), "the cluster cannot tolerate a failure") != step.noted {
					t.Errorf("%s: exit status %d: %s", arguments, status, &said)
				}
			})
			for range 3 {
				fake.Status(t.Context()) // each takes the change a step further
			}
		}
	}
}

// notesOf returns the standard error of a command that has to succeed.
func notesOf(t *testing.T, arguments ...string) string {
	t.Helper()
	var said strings.Builder
	p := &cli.Program{Stdout: io.Discard, Stderr: &said, Getenv: emptyEnvironment}
	if err := execute(p, t.Context(), newRoot(p), arguments); err != nil {
		t.Fatal(err)
	}
	return said.String()
}

func TestUnconfirmedMembersAreNoted(t *testing.T) {
	const up, down = `{"suffrage":"voter"}`, `{"suffrage":"voter","problems":[{"code":"unreachable"}]}`
	for nodes, noted := range map[string]bool{
		`{"suffrage":"none"}`:      true,
		up + "," + down:            true,
		up + "," + up + "," + down: false,
		`{"suffrage":"none","problems":[{"code":"survivor"}]}`: false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"nodes":[`+nodes+`]}`)
		}))
		t.Cleanup(server.Close)

		said := notesOf(t, "cluster", "status", "--endpoint", server.URL)
		if strings.Contains(said, "--nodes") != noted || strings.Contains(said, "go-alone") != noted {
			t.Errorf("%s: %q", nodes, said)
		}
	}
}

func TestConversionIsNoted(t *testing.T) {
	fixtures, err := zip.OpenReader("../../internal/stored/legacy/testdata/fixtures.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer fixtures.Close()

	dir := t.TempDir()
	if err := os.CopyFS(dir, fixtures); err != nil {
		t.Fatal(err)
	}
	if said := notesOf(t, "snapshot", "verify", dir+"/saved/backup"); !strings.Contains(said, "the converted data") {
		t.Errorf("standard error: %q", said)
	}
}

func TestPostponingWarnsOfTheClosingTimeBeforeTheRaise(t *testing.T) {
	t.Parallel()
	b := newBoxOfficeAtTheFloor(t)
	const add = "event add seminar/TOR:talk "
	b.run(cli.ExitDone, add+"--capacity 3 --date 2098-03-04", "")

	for _, step := range []struct {
		flags string
		warns bool
	}{
		{"--date 2098-03-05", false},
		{"--closes 2098-03-05T18:00:00Z", false},
		{"--date 2098-04-05", true},
		{"--start-time 21:00", true},
		{"--venue Attic", false},
		{"--date 2098-04-06 --closes 2098-04-06T18:00:00Z", false},
		{"--date 2098-04-07 --clear closes", false},
	} {
		if _, stderr := b.run(cli.ExitDone, add+step.flags, ""); strings.Contains(stderr, "--closes") != step.warns {
			t.Errorf("%s prints %q; a warning is wanted: %t", step.flags, stderr, step.warns)
		}
	}
}

// Without its cursor, a relay would send all old changes again.
func TestHintAfterARestoreLeadsToAnExport(t *testing.T) {
	t.Parallel()
	_, stderr := newRealBoxOffice(t).run(cli.ExitRefused, "changes --after 999999.0", "")
	if !strings.Contains(stderr, "Dems-Bookmark") || strings.Contains(stderr, "omit --after") {
		t.Error(stderr)
	}
}

func TestRunningNodeIsNoReasonToMove(t *testing.T) {
	for problem, want := range map[cluster.Problem]bool{
		{Code: cluster.Unreachable, Detail: "It does not respond."}:     true,
		{Code: cluster.Unreachable, Cause: cluster.CertificateRejected}: false,
		{Code: cluster.Unreachable, Cause: cluster.VersionTooOld}:       false,
		{Code: cluster.CertificateExpired}:                              false,
	} {
		var stderr strings.Builder
		view := new(client.ClusterView)
		view.Nodes = []cluster.NodeView{{Problems: cluster.NewProblems(problem)}}
		noteUnconfirmed(&cli.Program{Stderr: &stderr}, view)
		if strings.Contains(stderr.String(), "demsd move") != want {
			t.Errorf("with %v, the note is %q", problem, &stderr)
		}
	}
}
