package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// figure names a measurement, with its unit.
type figure string

// figures are the measurements of one system in one round.
type figures map[figure]float64

// turn is one round: the figures of the working tree, and those of each system that it is compared with.
type turn []figures

// inTurns measures two systems in each round. They alternate in going first.
func inTurns(rounds int, stderr io.Writer, measure func(side int, f figures) error) ([]turn, error) {
	return allInTurns(2, rounds, stderr, measure)
}

// allInTurns is inTurns for any number of systems. Each round begins with the next one.
func allInTurns(sides, rounds int, stderr io.Writer, measure func(side int, f figures) error) ([]turn, error) {
	turns := make([]turn, rounds)
	for round := range turns {
		fmt.Fprintf(stderr, "round %d of %d\n", round+1, rounds)

		turns[round] = make(turn, sides)
		for i := range sides {
			side := (round + i) % sides
			turns[round][side] = figures{}
			if err := measure(side, turns[round][side]); err != nil {
				return nil, err
			}
		}
	}
	return turns, nil
}

// medianOf returns the median of one side's figure.
func medianOf(turns []turn, side int, of figure) float64 {
	return median(turns, func(t turn) float64 { return t[side][of] })
}

// pairing is a row of a comparison: a figure of each side.
type pairing struct {
	name         string
	ours, theirs figure
}

// alike pairs each figure with the same of the other side.
func alike(all ...figure) (rows []pairing) {
	for _, f := range all {
		rows = append(rows, pairing{string(f), f, f})
	}
	return rows
}

// writeTurns prints the medians of the rows that both sides have measured. The range of the ratios within a round
// shows the noise.
func writeTurns(w io.Writer, ours, theirs string, turns []turn, rows []pairing) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\t%s\t%s\tratio\trange\n", ours, theirs)

	for _, row := range rows {
		_, haveOurs := turns[0][0][row.ours]
		_, haveTheirs := turns[0][1][row.theirs]
		if !haveOurs || !haveTheirs {
			continue
		}

		var ratios []float64
		for _, t := range turns {
			ratios = append(ratios, t[0][row.ours]/t[1][row.theirs])
		}
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f\t%.2f to %.2f\n", row.name,
			medianOf(turns, 0, row.ours), medianOf(turns, 1, row.theirs),
			median(ratios, func(ratio float64) float64 { return ratio }), slices.Min(ratios), slices.Max(ratios))
	}
	return table.Flush()
}
