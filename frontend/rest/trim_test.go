package rest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestTrim(t *testing.T) {
	var got []cluster.Change
	h := newRESTTest(&restFake{change: func(change cluster.Change) (cluster.Changed, error) {
		got = append(got, change)
		// The values are arbitrary. Dems-Sequence must be Trimmed.Index, not the outer one.
		return cluster.Changed{Index: 4, Trimmed: cluster.Trimmed{
			Index: 900, Segments: 2, Records: 70, After: dems.Position{Index: 812, Offset: 17},
			Oldest: time.Date(2020, 1, 30, 0, 0, 0, 0, time.UTC),
		}}, nil
	}})
	trim := func(body string) (*http.Response, string) {
		return send(t, h, call{method: "POST", target: "/v1/history/trim", body: body})
	}

	// The time is stripped of white space, converted to UTC, and truncated to milliseconds.
	response, body := trim(`{"before":" 2020-01-31 18:00:00.0009+01:00\r"}`)
	want := `{"outcome":"trimmed","before":"2020-01-31T17:00:00Z","segments":2,"records":70,"level1Records":0,` +
		`"after":"812.17","oldest":"2020-01-30T00:00:00Z"}`
	if body != want || response.Header.Get("Dems-Sequence") != "900" || got[0].Kind != cluster.TrimHistory ||
		!got[0].Before.Equal(time.Date(2020, 1, 31, 17, 0, 0, 0, time.UTC)) {
		t.Errorf("%+v: %s", got, body)
	}

	for bad, says := range map[string]string{
		`{}`:                                "before is missing",
		`{"before":"2020-01-31"}`:           "includes its zone",
		`{"before":"0001-01-01T00:00:00Z"}`: "after 1970",
		`{"before":"2962-01-31T00:00:00Z"}`: "is in the future",
	} {
		response, body := trim(bad)
		if response.StatusCode != http.StatusBadRequest || !strings.Contains(body, says) || len(got) != 1 { // only the valid request has arrived
			t.Errorf("%s: %d %s", bad, response.StatusCode, body)
		}
	}
}

func TestSnapshotWithoutHistory(t *testing.T) {
	h := NewHandler(fakeBackup(nil, "everything"), Config{})
	for value, want := range map[string]string{
		"true": "everything", "False": "state", "0": "state", "": "must be true or false", "some": "must be true or false",
	} {
		_, body := send(t, h, call{method: "GET", target: "/v1/snapshot?history=" + value})
		if !strings.Contains(body, want) {
			t.Errorf("%q: %s", value, body)
		}
	}
}
