package importer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems"
	"dems/internal/seating"
)

// layout is a compiled seating plan. A nil *layout has no places.
type layout struct {
	*seating.Plan
	styles map[string]dems.CategoryStyle // that its drawing gives the categories
	loose  map[string]seating.Place      // see findLoosely
}

// has reports whether the layout has places of a category.
func (l *layout) has(category string) bool {
	if l == nil {
		return false
	}
	_, found := l.Category(category)
	return found
}

// findIn returns the place called name, and reports whether it exists and belongs to category.
func (l *layout) findIn(category, name string) (seating.Place, bool) {
	if l == nil {
		return 0, false
	}
	place, found := l.Find(name)
	return place, found && l.CategoryOf(place) == category
}

// findAll returns the places called names. It skips names that the layout lacks.
func (l *layout) findAll(names dems.PlaceList) (places []seating.Place) {
	if l == nil {
		return nil
	}
	for name := range names.All() {
		if place, found := l.Find(name); found {
			places = append(places, place)
		}
	}
	return places
}

// expandAll returns the places in names, a list of blocked places that may have ranges. If the cluster would reject the
// list, unknown is the first name at fault.
func (l *layout) expandAll(names dems.PlaceList) (places []seating.Place, unknown dems.PlaceList) {
	if l == nil {
		return nil, names
	}
	places, refused := l.ExpandAll(names.All())
	return places, dems.NewPlaceList(refused...)
}

var wordOrNumber = regexp.MustCompile(`\d+|[^\d\s/]+`)

func looseName(name string) string {
	return strings.Join(wordOrNumber.FindAllString(fold(name), -1), " ")
}

// findLoosely returns the place that people mean by "stalls a7" or "A7", unless several fit.
func (l *layout) findLoosely(name string) (seating.Place, bool) {
	// No place has this number, so it marks a name that is ambiguous.
	const several = seating.MaxPlaces

	if l.loose == nil {
		l.loose = make(map[string]seating.Place)
		for place := range seating.Place(l.Len()) {
			whole := l.Name(place)
			_, inSection, _ := strings.Cut(whole, "/")
			for _, key := range slices.Compact([]string{looseName(whole), looseName(inSection)}) {
				if _, taken := l.loose[key]; taken {
					l.loose[key] = several
				} else {
					l.loose[key] = place
				}
			}
		}
	}

	place, found := l.loose[looseName(name)]
	return place, found && place != several
}

// expandForSeats returns the places of name, which may end with a range, as Stalls/A/1-4 does. It returns nil if find
// misses one. It stops after one place more than a booking can have.
func expandForSeats(name string, find func(string) (seating.Place, bool)) (places []seating.Place) {
	at := strings.LastIndexByte(name, '/') + 1
	for label := range seating.FirstLabels(name[at:], dems.MaxSeats+1) {
		place, found := find(name[:at] + label)
		if !found {
			return nil
		}
		places = append(places, place)
	}
	return places
}

// complete replaces the ranges and abbreviations in item.Places with full names. If item has no number of seats or no
// category, it takes them from the places. It returns the first name that the layout lacks, or "". If l is nil, the
// names stay as they are, and the cluster reports the error.
func (l *layout) complete(item *dems.Item) (unknown string) {
	var names []string
	for name := range item.Places.All() {
		var places []seating.Place
		if l != nil {
			places = expandForSeats(name, l.Find)
		}
		if places == nil && l != nil {
			if places = expandForSeats(name, l.findLoosely); places == nil {
				return name
			}
		}

		if places == nil {
			names = append(names, name)
		}
		for _, place := range places {
			names, item.Category = append(names, l.Name(place)), cmp.Or(item.Category, l.CategoryOf(place))
		}
		if len(names) > dems.MaxSeats { // checkSize rejects it
			break
		}
	}

	item.Places, item.Seats = dems.NewPlaceList(names...), cmp.Or(item.Seats, uint32(len(names)))
	return ""
}

// addCategories returns categories with those of l added, and those of the layout replaced removed. A category that is
// limited to fewer seats than it has places keeps that limit. It reports false if there are too many categories.
func (l *layout) addCategories(categories dems.Categories, replaced *layout) (dems.Categories, bool) {
	var text strings.Builder
	for name, seats := range categories.All() {
		if !l.has(name) && !replaced.has(name) {
			fmt.Fprintf(&text, "%s=%d,", name, seats)
		}
	}
	if l != nil && !l.has("") {
		for _, c := range l.Categories() {
			fmt.Fprintf(&text, "%s=%d,", c.Name, c.Limited(categories.All(), replaced.plan()))
		}
	}
	return dems.ParseCategories(text.String())
}

// plan returns l.Plan, or nil if l is nil.
func (l *layout) plan() *seating.Plan {
	if l == nil {
		return nil
	}
	return l.Plan
}

func joinPlaces(a, b dems.PlaceList) dems.PlaceList {
	if a == "" || b == "" {
		return a + b
	}
	return a + "," + b
}

// placesAgree reports whether row is empty, or lists the same places as has, in any order.
func placesAgree(row, has dems.PlaceList) bool {
	return row == "" || slices.Equal(slices.Sorted(row.All()), slices.Sorted(has.All()))
}

// namePlaces returns a sentence that lists places, to append to an error's detail. It returns "" if there are none.
func namePlaces(places dems.PlaceList) string {
	if places == "" {
		return ""
	}
	return fmt.Sprintf(" This concerns %.200s.", places)
}
