package main

import (
	"io"
	"slices"
	"strings"
	"testing"
)

// wantRows checks that the lines below a table's header begin with rows, ignoring their spacing. The columns are the
// figure's name, its median for each of two systems, the median ratio, and last the "range" of the ratios.
func wantRows(t *testing.T, table *strings.Builder, rows ...string) {
	t.Helper()
	_, body, _ := strings.Cut(table.String(), "range\n")

	matches := func(line, row string) bool { return strings.HasPrefix(strings.Join(strings.Fields(line), " "), row) }
	if !slices.EqualFunc(slices.Collect(strings.Lines(body)), rows, matches) {
		t.Errorf("got\n%swant\n%s", table, strings.Join(rows, "\n"))
	}
}

// A turn is one round of measurements: first those of the working tree, then those of the commit "abc". The ratios are
// 2, 3 and 0.5. The table must show their median, 2, and not the ratio of the two medians, 20/20.
func TestWriteTurns(t *testing.T) {
	var table strings.Builder
	err := writeVersions(&table, "abc", []turn{
		{{bookingRate: 20}, {bookingRate: 10}}, {{bookingRate: 60}, {bookingRate: 20}},
		{{bookingRate: 15}, {bookingRate: 30}},
	})
	if err != nil {
		t.Fatal(err)
	}
	wantRows(t, &table, "bookings/s 20.0 20.0 2.00 0.50 to 3.00")
}

// If the older commit has no figure for batch streams, the working tree's stream is compared with its single bookings.
func TestStreamIsComparedWithWhatTheCommitHas(t *testing.T) {
	for want, commit := range map[string]figures{
		"one stream, beside the commit's bookings/s 150.0 10.0 15.00": {bookingRate: 10},
		"one stream, bookings/s 150.0 100.0 1.50":                     {bookingRate: 10, streamRate: 100},
	} {
		var table strings.Builder
		if err := writeVersions(&table, "abc", []turn{{{bookingRate: 20, streamRate: 150}, commit}}); err != nil {
			t.Fatal(err)
		}
		wantRows(t, &table, "bookings/s 20.0 10.0 2.00", want)
	}
}

// The two compared systems, sides 0 and 1, alternate in going first.
func TestSidesAlternate(t *testing.T) {
	var order []int
	turns, err := inTurns(3, io.Discard, func(side int, f figures) error {
		order = append(order, side)
		f[bookingRate] = float64(len(order))
		return nil
	})
	// Each measurement has stored its position as its rate. Side 0 of the second round was the fourth.
	if err != nil || !slices.Equal(order, []int{0, 1, 1, 0, 0, 1}) || turns[1][0][bookingRate] != 4 {
		t.Errorf("order %v, turns %v, %v", order, turns, err)
	}
}
