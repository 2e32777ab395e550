package naive

import (
	"cmp"
	"slices"

	"dems"
)

// Hall is the places of one event.
type Hall struct {
	Plan
	Taken, Blocked []string
	Ushers         bool // it follows the rules of level 5
}

func (h Hall) isFree(name string) bool {
	return !slices.Contains(h.Taken, name) && !slices.Contains(h.Blocked, name)
}

// State returns a character for each seat: '.' if it is free, 'x' if it is taken, and '#' if it is blocked.
func (h Hall) State() string {
	var letters []byte
	for _, place := range h.Plan {
		switch {
		case h.isFree(place.Name):
			letters = append(letters, '.')
		case slices.Contains(h.Taken, place.Name):
			letters = append(letters, 'x')
		default:
			letters = append(letters, '#')
		}
	}
	return string(letters)
}

// Seats returns how many places of a category are taken or free. The others are blocked.
func (h Hall) Seats(category string) (count int) {
	for _, place := range h.Plan {
		isKeptBack := slices.Contains(h.Blocked, place.Name) && !slices.Contains(h.Taken, place.Name)
		if place.Category == category && !isKeptBack {
			count++
		}
	}
	return count
}

// gaps returns the runs of adjacent free seats in category, the best first.
func (h Hall) gaps(category string) [][]Place {
	fromMiddle := func(gap []Place) int { return slices.MinFunc(gap, nearer).fromMiddle() }

	gaps := h.runs(func(place Place) bool { return place.Category == category && h.isFree(place.Name) })
	slices.SortStableFunc(gaps, func(a, b []Place) int {
		return cmp.Or(cmp.Compare(a[0].rank, b[0].rank), a[0].row-b[0].row, fromMiddle(a)-fromMiddle(b))
	})
	return gaps
}

// nearer orders places by their distance from the middle of their rows.
func nearer(a, b Place) int { return cmp.Or(a.fromMiddle()-b.fromMiddle(), inOrder(a, b)) }

func inOrder(a, b Place) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), a.row-b.row, a.offset-b.offset)
}

func namesOf(places []Place) (names []string) {
	for _, place := range places {
		names = append(names, place.Name)
	}
	return names
}

// part returns count adjacent seats of gap. They are centred on offset if that leaves at least enough seats on each
// side. Otherwise they are at the end that is nearer to offset.
func part(gap []Place, count, offset, enough int) []Place {
	for first := enough; first+count+enough <= len(gap); first++ {
		if middle := middleOf(gap[first : first+count]); middle == offset || middle == offset-1 {
			return gap[first : first+count]
		}
	}
	if offset > middleOf(gap) {
		return gap[len(gap)-count:]
	}
	return gap[:count]
}

func middleOf(run []Place) int { return (run[0].offset + run[len(run)-1].offset) / 2 }

// inner returns the count seats of gap that a party gets. From level 5 on, they are in the middle of the row if that
// leaves 6 on each side. Otherwise they are at the end nearer the middle.
func (h Hall) inner(gap []Place, count int) []string {
	if h.Ushers {
		return namesOf(part(gap, count, 0, 6))
	}
	return namesOf(part(gap, count, 0, len(gap)))
}

// Best returns the best places for a party, or nil.
func (h Hall) Best(category string, size int, apart bool) (names []string) {
	gaps := h.gaps(category)
	// A gap that would be left with a single free seat is the second choice.
	for _, mayStrand := range []bool{false, true} {
		for _, gap := range gaps {
			if len(gap) >= size && mayStrand == (len(gap) == size+1) {
				return h.inner(gap, size)
			}
		}
	}

	slices.SortStableFunc(gaps, func(a, b []Place) int { return len(b) - len(a) })
	for _, gap := range gaps {
		names = append(names, h.inner(gap, min(len(gap), size-len(names)))...)
	}
	if !apart || len(names) < size {
		return nil
	}
	if h.Ushers {
		return h.divided(category, size)
	}
	return names
}

// beside returns more places next to some taken ones, or nil. A party grows towards the middle.
func (h Hall) beside(own []string, more int) []string {
	party := slices.DeleteFunc(slices.Clone(h.Plan), func(p Place) bool { return !slices.Contains(own, p.Name) })
	for range more {
		neighbours := slices.DeleteFunc(slices.Clone(h.Plan), func(p Place) bool {
			touches := slices.ContainsFunc(party, func(other Place) bool { return p.isLeftOf(other) || other.isLeftOf(p) })
			return !touches || p.Category != party[0].Category || !h.isFree(p.Name) || slices.Contains(party, p)
		})
		if len(neighbours) == 0 {
			return nil
		}
		party = append(party, slices.MinFunc(neighbours, nearer))
	}
	return namesOf(slices.SortedFunc(slices.Values(party[len(own):]), inOrder))
}

// Want is a request for seats of one category.
type Want struct {
	dems.Item
	By     dems.UserID
	Own    []string // the places that the item has so far
	Booked int      // how many of those, from the first, have tickets
	Holds  bool     // the request only holds
}

// except returns the names that are not among some others.
func except(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// Seat returns the seats for w, or an error code and the seats that caused it. For a booked item that shrinks, it
// returns all of w.Own, because the caller decides which tickets stay.
func (h Hall) Seat(w Want) (dems.Code, []string) {
	h.Taken = slices.Concat(h.Taken, w.Own)
	picked := Names(w.Places)
	if w.By.IsManager() {
		h.Blocked = except(h.Blocked, picked)
	}

	isNumbered := h.Numbers(w.Category)
	switch {
	case isNumbered && int(w.Seats) > len(slices.Concat(h.gaps(w.Category)...))+len(w.Own):
		return dems.EventFull, nil
	case picked != nil:
		return h.pick(w, picked)
	case !isNumbered:
		return dems.OK, nil
	}

	switch chosen := h.choose(w); {
	case !w.Holds && len(chosen) < len(w.Own) && len(except(chosen, w.Own)) > 0: // it confirms a part
		return dems.OK, w.Own[:w.Seats]
	case chosen != nil:
		return dems.OK, chosen
	case w.Apart:
		return dems.EventFull, nil
	}
	return dems.NotTogether, nil
}

func (h Hall) pick(w Want, picked []string) (dems.Code, []string) {
	unknown := slices.DeleteFunc(slices.Clone(picked), func(name string) bool { return h.has(name, w.Category) })
	if len(unknown) > 0 {
		return dems.UnknownPlace, unknown
	}
	if taken := slices.DeleteFunc(except(picked, w.Own), h.isFree); len(taken) > 0 {
		return dems.PlaceTaken, taken
	}
	return dems.OK, picked
}

func (h Hall) choose(w Want) []string {
	more := int(w.Seats) - len(w.Own)
	switch {
	case more == 0, w.Booked >= int(w.Seats):
		return w.Own
	case h.Ushers && more < 0:
		return h.fewer(w)

	case w.Booked > 0:
		for _, added := range [][]string{h.beside(w.Own, more), h.nearOwn(w), h.Best(w.Category, more, w.Apart)} {
			if added != nil {
				return slices.Concat(w.Own, added)
			}
		}
		return nil
	}

	h.Taken = except(h.Taken, w.Own)
	best := h.Best(w.Category, int(w.Seats), w.Apart)
	if best == nil && more < 0 {
		return w.Own[:w.Seats]
	}
	return best
}

// Assign orders places to match an item's tickets. kept is the previous seats of the tickets that remain. Each of those
// tickets keeps its seat if places includes it.
func Assign(kept, places []string) (assigned []string) {
	left := except(places, kept)
	for _, place := range kept {
		if !slices.Contains(places, place) {
			place, left = left[0], left[1:]
		}
		assigned = append(assigned, place)
	}
	return append(assigned, left...)
}
