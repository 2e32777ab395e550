package main

import (
	"strings"
	"testing"
)

// TestWriteTurns has a median of ratios, 2, that differs from the ratio of the medians, 1.
func TestWriteTurns(t *testing.T) {
	var table strings.Builder
	err := writeTurns(&table, "abc", []turn{
		{{bookings: 20}, {bookings: 10}}, {{bookings: 60}, {bookings: 20}}, {{bookings: 15}, {bookings: 30}},
	})
	got := strings.Join(strings.Fields(table.String()), " ")
	if err != nil || !strings.Contains(got, "bookings/s 20.0 20.0 2.00 0.50 to 3.00") || strings.Contains(got, "leader") {
		t.Errorf("%v:\n%s", err, &table)
	}
}

func TestStreamIsComparedWithSingleRequests(t *testing.T) {
	var table strings.Builder
	err := writeTurns(&table, "abc", []turn{{
		{bookings: 20, p99: 9, single: 2, stream: 150, pause: 80}, {bookings: 10, p99: 12, single: 4, pause: 100},
	}})
	if err != nil {
		t.Fatal(err)
	}

	got := strings.Join(strings.Fields(table.String()), " ")
	for _, want := range []string{
		"p99 in ms 9.0 12.0 0.75", "idle cluster, ms 2.0 4.0 0.50", "commit's bookings/s 150.0 10.0 15.00",
		"pause in ms 80.0 100.0 0.80",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, &table)
		}
	}
}
