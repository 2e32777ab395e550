package naive

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the choices that level 5 adds.

// behind returns how many rows a place is behind another, and false if they are in different sections.
func (p Plan) behind(place, other Place) (int, bool) {
	section, _, _ := strings.Cut(other.Name, "/")
	var rows []int
	for _, one := range p {
		if strings.HasPrefix(one.Name, section+"/") && !slices.Contains(rows, one.row) {
			rows = append(rows, one.row)
		}
	}
	return slices.Index(rows, place.row) - slices.Index(rows, other.row), slices.Contains(rows, place.row)
}

func sideways(a, b []Place) int {
	return max(0, a[0].offset-b[len(b)-1].offset, b[0].offset-a[len(a)-1].offset)
}

// gapsNear returns the gaps of a category in the section of a run, the nearest first.
func (h Hall) gapsNear(run []Place, category string) [][]Place {
	gaps := slices.DeleteFunc(h.gaps(category), func(gap []Place) bool {
		_, isInSection := h.behind(gap[0], run[0])
		return !isInSection
	})
	key := func(gap []Place) []int {
		rows, _ := h.behind(gap[0], run[0])
		rows = max(rows, -rows)
		return []int{sideways(gap, run) + 3*rows, rows, slices.Index(h.Plan, gap[0])}
	}
	slices.SortFunc(gaps, func(a, b []Place) int { return slices.Compare(key(a), key(b)) })
	return gaps
}

// largestFirst returns runs sorted by descending size. Sizes of enough or more count as equal.
func largestFirst(runs [][]Place, enough int) [][]Place {
	return slices.SortedStableFunc(slices.Values(runs), func(a, b []Place) int { return min(len(b), enough) - min(len(a), enough) })
}

// near returns the size free seats that are nearest to party in its section, or nil. It skips gaps with fewer seats
// than least.
func (h Hall) near(party []string, category string, size, least int) (names []string) {
	group := largestFirst(h.runsOf(party), len(party))[0]
	for _, gap := range h.gapsNear(group, category) {
		if len(gap) >= least {
			names = append(names, namesOf(part(gap, min(len(gap), size-len(names)), middleOf(group), 0))...)
		}
		if len(names) == size {
			return names
		}
	}
	return nil
}

// nearOwn returns the places by which a booked item grows in its section, or nil.
func (h Hall) nearOwn(w Want) []string {
	if !h.Ushers {
		return nil
	}

	more := int(w.Seats) - len(w.Own)
	if together := h.near(w.Own, w.Category, more, more); together != nil || !w.Apart {
		return together
	}
	return h.near(w.Own, w.Category, more, 1)
}

// fewer returns the places of an item that keeps its tickets, and only some of its held places.
func (h Hall) fewer(w Want) []string {
	booked, size := w.Own[:w.Booked], int(w.Seats)
	for _, window := range windows(h.runsOf(w.Own), size) {
		if len(booked) > 0 && len(except(booked, window)) == 0 {
			return Assign(booked, window)
		}
	}

	size -= w.Booked
	return slices.Concat(booked, shared(enough(largestFirst(h.runsOf(w.Own[w.Booked:]), size), size), size))
}

// windows returns every stretch of size adjacent seats in runs.
func windows(runs [][]Place, size int) (all [][]string) {
	for _, run := range runs {
		for ; len(run) >= size; run = run[1:] {
			all = append(all, namesOf(run[:size]))
		}
	}
	return all
}

// enough returns the shortest prefix of runs that has size seats.
func enough(runs [][]Place, size int) [][]Place {
	count := 1
	for len(slices.Concat(runs[:count]...)) < size {
		count++
	}
	return runs[:count]
}

// shares returns how many of size guests sit in each of runs, spread as evenly as the runs allow.
func shares(runs [][]Place, size int) []int {
	counts := make([]int, len(runs))
	for size > 0 {
		for i, run := range runs {
			if size > 0 && counts[i] < len(run) {
				counts[i], size = counts[i]+1, size-1
			}
		}
	}
	return counts
}

// shared seats a party in some runs. The first group leans towards the last run, and the others towards that group.
func shared(runs [][]Place, size int) (names []string) {
	last := runs[len(runs)-1]
	towards := min(max(0, last[0].offset), last[len(last)-1].offset)
	for i, count := range shares(runs, size) {
		group := part(runs[i], count, towards, 6)
		if i == 0 {
			towards = middleOf(group)
		}
		names = append(names, namesOf(group)...)
	}
	return names
}

// divided returns the places of a party that is larger than any gap. It takes the split with the fewest flaws, which
// are listed with the worst first. Its limits, and those of gathered, repeat the constants in seating/division.go.
func (h Hall) divided(category string, size int) []string {
	flaws := func(runs [][]Place, skips int) []int {
		alone, spread := 0, 0
		for i, count := range shares(runs, size) {
			spread += sideways(runs[0], runs[i])
			if count == 1 {
				alone++
			}
		}
		return []int{min(skips, 1), alone, len(runs), skips, spread}
	}

	best := enough(largestFirst(h.gaps(category), size), size)
	least, tried := flaws(best, len(h.Plan)+3), 0
	for _, first := range largestFirst(h.gaps(category), (size+len(best)-1)/len(best)) {
		runs, skips := h.gathered(first, size)
		if len(slices.Concat(runs...)) >= size && slices.Compare(flaws(runs, skips), least) < 0 {
			best, least = runs, flaws(runs, skips)
		}

		tried += len(runs)
		if tried >= 128 {
			break
		}
	}
	return shared(best, size)
}

// gathered returns a gap and those around it for a party, and how often it had to look a row further.
func (h Hall) gathered(first []Place, size int) (runs [][]Place, skips int) {
	runs, near := [][]Place{first}, h.gapsNear(first, first[0].Category)
	for front, back := -1, 1; len(slices.Concat(runs...)) < size && skips <= 2; {
		open := slices.DeleteFunc(slices.Clone(near), func(gap []Place) bool {
			rows, _ := h.behind(gap[0], first[0])
			return rows < front || rows > back || sideways(gap[:1], first) > 64 || slices.Contains(slices.Concat(runs...), gap[0])
		})
		if len(open) == 0 {
			front--
			back++
			skips++
			continue
		}

		next := largestFirst(open, max(2, size-len(slices.Concat(runs...))))[0]
		rows, _ := h.behind(next[0], first[0])
		runs = append(runs, next)
		front = min(front, rows-1)
		back = max(back, rows+1)
	}
	return runs, skips
}

// mixed returns adjacent seats, one for each element of the sorted list categories, that include kept. It returns nil
// if there are none. If kept is empty, they include the best possible seat of the smallest category that borders on
// another category.
func (h Hall) mixed(categories, kept []string) []string {
	places := Event{Plan: h.Plan}.seats()
	rarest := slices.MinFunc(categories, func(a, b string) int { return cmp.Compare(places[a], places[b]) })
	open := h.runs(func(p Place) bool { return h.isFree(p.Name) || slices.Contains(kept, p.Name) })

	fitting := slices.DeleteFunc(windows(open, len(categories)), func(window []string) bool {
		var has []string
		for _, name := range window {
			place, _ := h.find(name)
			has = append(has, place.Category)
		}
		slices.Sort(has)
		return !slices.Equal(has, categories) || len(except(kept, window)) > 0
	})

	for _, p := range slices.SortedFunc(slices.Values(h.Plan), inOrder) {
		isSeam := p.Category == rarest && slices.ContainsFunc(h.Plan, func(other Place) bool {
			return other.Category != rarest && (p.isLeftOf(other) || other.isLeftOf(p))
		})
		for _, window := range fitting {
			if isBest := isSeam && slices.Contains(window, p.Name); isBest || len(kept) > 0 {
				return window
			}
		}
	}
	return nil
}
