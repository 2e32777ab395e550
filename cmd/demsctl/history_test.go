package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func TestHistoryTrim(t *testing.T) {
	for name, test := range map[string]struct {
		arguments []string
		status    int
		says      string
	}{
		"no time":     {[]string{"--yes"}, cli.ExitUsage, "--before is required, for example"},
		"day first":   {[]string{"--before", "31.01.2020", "--yes"}, cli.ExitUsage, "year first"},
		"no --yes":    {[]string{"--before", "2020-01-31 6pm UTC"}, cli.ExitUsage, "before 2020-01-31T18:00:00Z"},
		"in an hour":  {[]string{"--before", "2000-01-01T01:00Z"}, cli.ExitUsage, "in the future, so this means all history"},
		"exact":       {[]string{"--before", "2020-01-31T18:00:00.073Z"}, cli.ExitUsage, "18:00:00.073Z"},
		"a typo":      {[]string{"--before", "2099-01-31", "--yes"}, cli.ExitUsage, "is in the future"},
		"nothing old": {[]string{"--before", "90 days ago", "--yes"}, cli.ExitDone, "Nothing was deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			frontEnd := newFrontEnd(t)
			synctest.Test(t, func(t *testing.T) {
				var output strings.Builder
				arguments := append([]string{"history", "trim"}, test.arguments...)
				status := runInBubble(t.Context(), t, arguments, &output, &output, environment(t, frontEnd), frontEnd)
				if status != test.status || !strings.Contains(output.String(), test.says) {
					t.Errorf("exit status %d: %s", status, &output)
				}
			})
		})
	}
}

func TestTrimSaysWhatIsGone(t *testing.T) {
	var page strings.Builder
	writeTrimmed(&page, &client.Trimmed{
		Before: time.Date(2020, 1, 31, 0, 0, 0, 0, time.UTC), Segments: 2, Records: 70, Level1Records: 5,
		After: dems.Position{Index: 812, Offset: 17}, Oldest: time.Date(2020, 1, 30, 9, 0, 0, 0, time.UTC),
	})

	want := "Trimmed: the history before 2020-01-31T00:00:00Z\nSEGMENTS\t2\nRECORDS\t70\nLEVEL-1 RECORDS\t5\n" +
		"The history begins after position 812.17, at 2020-01-30T09:00:00Z.\n"
	if page.String() != want {
		t.Error(page.String())
	}
}

func TestTrimPassesARecordFromTheFutureOnlyForAllHistory(t *testing.T) {
	// As on a busy cluster, a change is younger than every time in the past.
	frontEnd := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var trimmed client.Trimmed
		if err := json.NewDecoder(r.Body).Decode(&trimmed); err != nil {
			t.Error(err)
		}

		trimmed.Outcome, trimmed.Segments, trimmed.Records = "trimmed", 1, 10
		if isPresent := trimmed.Before.After(time.Now()) && time.Until(trimmed.Before) < 5*time.Minute; !isPresent {
			trimmed.Stopped = "Segment 2 stays."
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(trimmed) // a reader that left notices
	})

	server := httptest.NewServer(frontEnd)
	defer server.Close()

	variables := map[string]string{"DEMS_ENDPOINTS": server.URL, "DEMS_LOG_DIR": t.TempDir()}
	inAnHour := time.Now().Add(time.Hour).Format(time.RFC3339)
	for before, isStopped := range map[string]bool{"1s": true, "now": false, inAnHour: false} {
		var output strings.Builder
		arguments := []string{"history", "trim", "--before", before, "--yes"}
		status := run(t.Context(), arguments, nil, &output, &output, func(name string) string { return variables[name] })

		saysStopped := strings.Contains(output.String(), "Segment 2 stays.")
		countsBoth := strings.Contains(output.String(), " 20\n")
		if status != cli.ExitDone || saysStopped != isStopped || countsBoth == isStopped {
			t.Errorf("--before %s: exit status %d: %s", before, status, &output)
		}
	}
}
