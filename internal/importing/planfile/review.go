package planfile

import (
	"fmt"
	"slices"
	"strings"

	"dems/internal/seating"
)

// Review returns sentences by which people can check a hall without its drawing: the places of each section if there are
// several, and the rows that look odd.
func Review(layout *seating.Plan) (sentences []string) {
	const (
		mostSections = 400
		inASentence  = 20 // sections
		mostRows     = 10
	)

	var names []string
	lengths, places := make(map[string][]int), make(map[string]int)
	for _, r := range layout.Rows() {
		if places[r.Section] == 0 {
			names = append(names, r.Section)
		}
		lengths[r.Section] = append(lengths[r.Section], len(r.Places))
		places[r.Section] += len(r.Places)
	}

	var sections, odd []string
	usual := make(map[string]int)
	for _, name := range names {
		usual[name] = median(slices.DeleteFunc(lengths[name], func(length int) bool { return length == 1 }))
		sections = append(sections, strings.TrimSpace(fmt.Sprintf("%s (%d)", name, places[name])))
	}
	if len(sections) > 1 {
		for some := range slices.Chunk(firstOf(sections, mostSections), inASentence) {
			sentences = append(sentences, "Seats by section: "+strings.Join(some, ", ")+".")
		}
	}

	for _, r := range layout.Rows() {
		if oddity := oddityOf(layout, r.Places, usual[r.Section]); oddity != "" {
			odd = append(odd, rowName{r.Section, r.Name}.String()+" has "+oddity)
		}
	}
	if odd != nil {
		sentences = append(sentences, "Check these rows: "+strings.Join(firstOf(odd, mostRows), "; ")+".")
	}
	return sentences
}

// firstOf cuts a list, and says how much of it is missing.
func firstOf(list []string, most int) []string {
	if len(list) <= most {
		return list
	}
	return append(list[:most:most], fmt.Sprintf("and %d more", len(list)-most))
}

// oddityOf says what is odd about the row with places, or returns "". usual is the usual length of its section's rows.
func oddityOf(layout *seating.Plan, places []seating.Place, usual int) string {
	const farMore = 4 // a factor between the lengths of rows

	labels := labelsIn(layout, places)
	for _, at := range jumps(labels) {
		if !layout.AisleBefore(places[at]) {
			return labels[at-1] + " beside " + labels[at]
		}
	}

	hasNeighbours := slices.ContainsFunc(places[1:], func(p seating.Place) bool { return !layout.AisleBefore(p) })
	switch {
	case len(places) == 1 && usual >= farMore:
		return "only the seat " + labels[0]
	case len(places) > 1 && len(places) >= farMore*usual:
		return fmt.Sprintf("%d seats, while others have %d", len(places), usual)
	case len(places) > 1 && !hasNeighbours:
		return "no neighbours"
	}
	return ""
}

func labelsIn(layout *seating.Plan, places []seating.Place) []string {
	labels := make([]string, len(places))
	for i, p := range places {
		labels[i] = layout.Label(p)
	}
	return labels
}
