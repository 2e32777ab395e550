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

// layout is the plan of a hall. A nil *layout has no places.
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

// findIn returns the place with a name, if it is of a category.
func (l *layout) findIn(category, name string) (seating.Place, bool) {
	if l == nil {
		return 0, false
	}
	place, found := l.Find(name)
	return place, found && l.CategoryOf(place) == category
}

// findAll returns those of some places that the layout has.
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

// expandAll returns the places of a list with ranges, or the first of its names that a cluster would not block.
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

// expandForSeats returns the places of a name that may end with a range, or nil if find misses one. It stops at more
// than a booking can have.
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

// complete spells out the places of a row, and gives it their number and their category unless it has its own. It returns
// the first name that the layout lacks, or "". Without a layout, the cluster says what is wrong.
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
		if len(names) > dems.MaxSeats { // checkSize refuses it
			break
		}
	}

	item.Places, item.Seats = dems.NewPlaceList(names...), cmp.Or(item.Seats, uint32(len(names)))
	return ""
}

// addCategories returns some categories with those of the layout, and without those of the one that it replaces. It
// reports false if they are too many.
func (l *layout) addCategories(categories dems.Categories, replaced *layout, keepsLimits bool) (dems.Categories, bool) {
	var text strings.Builder
	for name, seats := range categories.All() {
		if !l.has(name) && !replaced.has(name) {
			fmt.Fprintf(&text, "%s=%d,", name, seats)
		}
	}
	if l != nil && !l.has("") {
		for _, c := range l.Categories() {
			if keepsLimits {
				c.Places = c.Limited(categories.All(), replaced.plan())
			}
			fmt.Fprintf(&text, "%s=%d,", c.Name, c.Places)
		}
	}
	return dems.ParseCategories(text.String())
}

// plan is for a receiver that may be nil.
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

// placesAgree reports whether a row names no places, or those that somebody has.
func placesAgree(row, has dems.PlaceList) bool {
	return row == "" || slices.Equal(slices.Sorted(row.All()), slices.Sorted(has.All()))
}

// namePlaces returns a sentence with the places of a refusal, after a space, or "".
func namePlaces(places dems.PlaceList) string {
	if places == "" {
		return ""
	}
	return fmt.Sprintf(" This concerns %.200s.", places)
}
