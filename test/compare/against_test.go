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
