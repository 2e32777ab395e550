package commandline_test

import (
	"testing"
	"time"

	"dems/internal/program/commandline"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 3, 10, 14, 30, 0, 0, time.FixedZone("Montreal", -5*3600))
	for text, want := range map[string]string{
		"2026-01-31T18:00:00Z":           "2026-01-31T18:00:00Z",
		"2026-01-31t18:00:00.25z":        "2026-01-31T18:00:00.25Z",
		"2026-01-31 18:00:00+01:00":      "2026-01-31T17:00:00Z",
		"2026-01-31 18:00:00 +0100":      "2026-01-31T17:00:00Z",
		"2026-01-31 18:00 UTC":           "2026-01-31T18:00:00Z",
		"2026-01-31 UTC":                 "2026-01-31T00:00:00Z",
		"2026-01-31":                     "2026-01-31T05:00:00Z",
		"\u00a0“2026/1/31  6:05 pm”\r\n": "2026-01-31T23:05:00Z",
		"2026-01-31T8:05":                "2026-01-31T13:05:00Z",
		"Now":                            "2026-03-10T19:30:00Z",
		"today":                          "2026-03-10T05:00:00Z",
		"yesterday":                      "2026-03-09T05:00:00Z",
		"9d":                             "2026-03-01T19:30:00Z",
		"-90m":                           "2026-03-10T18:00:00Z",
		"1 week ago":                     "2026-03-03T19:30:00Z",
	} {
		got, err := commandline.ParseMoment(text, now)
		if err != nil || got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%q: %v, %v, want %s", text, got.UTC(), err, want)
		}
	}

	// A guess at any of these could drop years.
	for _, text := range []string{
		"", "0", "90", "2026", "3M", "3 months", "+1h", "--1h", "01/02/2026", "2026-02-30", "2026-01-31 25:00",
		"2026-01-31 18:00 EST", "20260131",
	} {
		if got, err := commandline.ParseMoment(text, now); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}
