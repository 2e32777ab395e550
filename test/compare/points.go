package main

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
)

// point is one system under one number of connections.
type point struct {
	system      string
	connections int
	rate        float64 // bookings per second
	p50, p99    float64 // milliseconds
}

var pointColumns = []string{"system", "connections", "bookings_per_second", "p50_ms", "p99_ms"}

// groupBy splits points by a key, in the order in which the keys first appear.
func groupBy[K comparable](points []point, key func(point) K) [][]point {
	var groups [][]point
	places := make(map[K]int)
	for _, p := range points {
		if _, known := places[key(p)]; !known {
			places[key(p)] = len(groups)
			groups = append(groups, nil)
		}

		place := places[key(p)]
		groups[place] = append(groups[place], p)
	}
	return groups
}

// bySystem returns the curve of each system, by ascending connections.
func bySystem(points []point) [][]point {
	curves := groupBy(points, func(p point) string { return p.system })
	for _, curve := range curves {
		slices.SortStableFunc(curve, func(a, b point) int { return cmp.Compare(a.connections, b.connections) })
	}
	return curves
}

// connectionsOf returns the numbers of connections that occur, in ascending order.
func connectionsOf(points []point) counts {
	var all counts
	for _, p := range points {
		all = append(all, p.connections)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// medianPoints merges the rounds of each point.
func medianPoints(measured []point) []point {
	var merged []point
	for _, curve := range bySystem(measured) {
		for _, rounds := range groupBy(curve, func(p point) int { return p.connections }) {
			merged = append(merged, point{
				system: rounds[0].system, connections: rounds[0].connections,
				rate: median(rounds, func(p point) float64 { return p.rate }),
				p50:  median(rounds, func(p point) float64 { return p.p50 }),
				p99:  median(rounds, func(p point) float64 { return p.p99 }),
			})
		}
	}
	return merged
}

func savePoints(path string, points []point) error {
	records := [][]string{pointColumns}
	for _, p := range points {
		records = append(records, []string{
			p.system, strconv.Itoa(p.connections),
			fmt.Sprintf("%.0f", p.rate), fmt.Sprintf("%.2f", p.p50), fmt.Sprintf("%.2f", p.p99),
		})
	}

	var text bytes.Buffer
	if err := csv.NewWriter(&text).WriteAll(records); err != nil {
		return err
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}

func loadPoints(path string) ([]point, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	records, err := csv.NewReader(bytes.NewReader(bytes.TrimPrefix(text, []byte("\uFEFF")))).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(records) < 2 || !slices.Equal(records[0], pointColumns) {
		return nil, fmt.Errorf("%s needs the header %s and at least one point", path, strings.Join(pointColumns, ","))
	}

	var points []point
	for i, record := range records[1:] {
		p, err := parsePoint(record)
		if err != nil {
			return nil, fmt.Errorf("%s, row %d: %w", path, i+2, err)
		}
		points = append(points, p)
	}
	return points, nil
}

// parsePoint accepts only numbers that a logarithmic axis can show.
func parsePoint(record []string) (point, error) {
	var numbers []float64
	for i, text := range record[1:] {
		number, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil || number <= 0 || math.IsNaN(number) || math.IsInf(number, 0) {
			return point{}, fmt.Errorf("%s is %q, not a number above zero", pointColumns[i+1], text)
		}
		numbers = append(numbers, number)
	}
	return point{record[0], int(numbers[0]), numbers[1], numbers[2], numbers[3]}, nil
}

// writePoints prints a Markdown table with a column for each system.
func writePoints(w io.Writer, points []point) error {
	curves, columns := bySystem(points), []string{"connections"}
	for _, curve := range curves {
		columns = append(columns, curve[0].system)
	}
	if _, err := fmt.Fprint(w, "Bookings a second (p50, p99):\n\n"); err != nil {
		return err
	}
	if err := writeHeader(w, columns...); err != nil {
		return err
	}

	for _, connections := range connectionsOf(points) {
		cells := []string{strconv.Itoa(connections)}
		for _, curve := range curves {
			cells = append(cells, pointCell(curve, connections))
		}
		if err := writeRow(w, cells...); err != nil {
			return err
		}
	}
	return nil
}

// pointCell returns the figures of a curve at a number of connections; "" if it has none.
func pointCell(curve []point, connections int) string {
	for _, p := range curve {
		if p.connections == connections {
			return fmt.Sprintf("%s (%s, %s)", rateText(p.rate), latencyText(p.p50), latencyText(p.p99))
		}
	}
	return ""
}
