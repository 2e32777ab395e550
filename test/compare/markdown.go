package main

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/dustin/go-humanize"
)

// writeHeader begins a Markdown table.
func writeHeader(w io.Writer, columns ...string) error {
	if err := writeRow(w, columns...); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, strings.Repeat("|---", len(columns))+"|")
	return err
}

func writeRow(w io.Writer, cells ...string) error {
	_, err := fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
	return err
}

// grouped returns a whole number with commas between the thousands.
func grouped(number float64) string { return humanize.Comma(int64(math.Round(number))) }

// rateText returns a rate with three significant digits; the others are noise.
func rateText(rate float64) string {
	unit := max(1, math.Pow(10, math.Floor(math.Log10(rate))-2))
	return grouped(math.Round(rate/unit) * unit)
}

func latencyText(milliseconds float64) string {
	if milliseconds < 10 {
		return fmt.Sprintf("%.1f ms", milliseconds)
	}
	return grouped(milliseconds) + " ms"
}

// figureText returns a small number with one decimal, and any other as a whole number.
func figureText(number float64) string {
	if number < 100 && number != math.Trunc(number) {
		return fmt.Sprintf("%.1f", number)
	}
	return grouped(number)
}
