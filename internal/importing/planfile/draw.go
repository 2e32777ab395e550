package planfile

import (
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"dems/internal/seating"
)

// Summary describes a hall in a phrase, such as "300 seats in 15 rows: balcony 80, stalls 220".
func Summary(layout *seating.Plan) string {
	text := counted(layout.Len(), "seat") + " in " + counted(len(layout.Rows()), "row")
	separator := ": "
	for _, c := range layout.Categories() {
		if c.Name != "" {
			text, separator = fmt.Sprintf("%s%s%s %d", text, separator, c.Name, c.Places), ", "
		}
	}
	return text
}

func counted(number int, noun string) string {
	if number == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", number, noun)
}

// Outcome describes the seating plan that results from the advised flags. It is "" if there are no flags or no plan.
func (a *Advice) Outcome() string {
	if a.Forecast.Blocked() || len(a.Flags) == 0 {
		return ""
	}
	return fmt.Sprintf("With these flags, the seating plan has %s. Its first seat is %s.",
		Summary(a.Forecast.Layout), a.Forecast.Layout.Name(0))
}

// Draw returns a hall as text, a line for each row. The state is empty, or has a letter for each place. A place that is
// not free then shows that letter for each character of its label.
func Draw(layout *seating.Plan, state string) string {
	widest := 0
	for _, r := range layout.Rows() {
		widest = max(widest, columnsOf(r.Name))
	}

	var page strings.Builder
	section := ""
	for _, r := range layout.Rows() {
		if r.Section != section {
			section = r.Section
			page.WriteString(section + "\n")
		}
		page.WriteString("  " + r.Name + strings.Repeat(" ", widest-columnsOf(r.Name)+1))
		drawRow(&page, layout, r.Places, state)
	}
	return page.String()
}

// drawRow names each category after its last place.
func drawRow(page *strings.Builder, layout *seating.Plan, places []seating.Place, state string) {
	for i, p := range places {
		if i > 0 && layout.AisleBefore(p) {
			page.WriteString(" |")
		}

		label := layout.Label(p)
		if state != "" && state[p] != seating.LetterFree {
			label = strings.Repeat(state[p:p+1], max(columnsOf(label), 1))
		}
		page.WriteString(" " + label)

		isLast := i+1 == len(places) || layout.CategoryOf(places[i+1]) != layout.CategoryOf(p)
		if isLast && len(layout.Categories()) > 1 {
			page.WriteString(" (" + layout.CategoryOf(p) + ")")
		}
	}
	page.WriteByte('\n')
}

// columnsOf returns the width of a text in a terminal.
func columnsOf(text string) (columns int) {
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case kind == width.EastAsianWide, kind == width.EastAsianFullwidth:
			columns += 2
		case !unicode.Is(unicode.Mn, r):
			columns++
		}
	}
	return columns
}
