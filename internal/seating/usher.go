package seating

import "slices"

// A Chooser finds free places, and does not take them. Hall implements the rules of feature level 4, and Usher those of
// later levels.
type Chooser interface {
	Best(category string, size int, apart bool) []Place
	BestInstead(held []Place, category string, size int, apart, confirms bool) []Place
	Added(own []Place, category string, more int, apart bool) []Place
}

// An Usher chooses places in a hall so that parties sit in the middle, and close to each other.
type Usher struct{ Hall *Hall }

// Chooser returns an Usher for h if ushers is true, and otherwise h itself.
func (h *Hall) Chooser(ushers bool) Chooser {
	if ushers {
		return Usher{h}
	}
	return h
}

// margin is the least number of places that a party leaves free on each side, unless it sits at the end of a gap. Most
// later parties fit into that many. Always seating a party in the middle of a gap would leave more single seats, which
// are hard to sell.
const margin = 6

// Best returns the best free places for a party of 1 to MaxParty, or nil. The party gets the gap of Hall.Best, and sits
// in the middle of the row if that leaves the margin. Without such a gap, and with apart, it is divided.
func (u Usher) Best(category string, size int, apart bool) []Place {
	h, z := u.Hall, u.Hall.zoneFor(category, size)
	switch {
	case z == nil:
	case h.root(z).meets(atLeast(size)):
		for g := range h.gapsFor(z, size) {
			return slices.Clone(h.plan.partOf(h.plan.runOf(z, g), size, 0, margin))
		}
	case apart:
		return u.divide(z, size)
	}
	return nil
}

// partOf returns count adjacent seats of run. They are centred on offset if that leaves at least enough seats on each
// side. Otherwise they are at the end that is nearer to offset. Ties go to the left.
func (p *Plan) partOf(run []Place, count, offset, enough int) []Place {
	whole := p.extentOf(run)
	before := (offset - whole.left - (count - 1)) >> 1
	switch after := len(run) - count - before; {
	case min(before, after) >= enough:
		return run[before : before+count]
	case offset > whole.middle():
		return run[len(run)-count:]
	}
	return run[:count]
}

// BestInstead is Best for a party whose hold changes its size. One that grows is seated anew, and its places count as
// free. One that shrinks keeps some of held, adjacent ones if possible.
func (u Usher) BestInstead(held []Place, category string, size int, apart, _ bool) []Place {
	if size > len(held) {
		defer u.Hall.Take(u.Hall.vacate(held)...)
		return u.Best(category, size, apart)
	}

	return u.Hall.plan.among(held, size)
}

// among chooses size of places, in as few groups as possible.
func (p *Plan) among(places []Place, size int) []Place {
	runs := p.Runs(places)
	slices.SortStableFunc(runs, func(a, b []Place) int { return min(len(b), size) - min(len(a), size) })

	var kept division
	for kept.places < size {
		kept.add(runs[len(kept.runs)])
	}
	return kept.seat(p, size)
}

// Joining chooses more of the held seats for a party that has booked own. They form one run with own if possible, or
// else as few groups as possible.
func (p *Plan) Joining(own, held []Place, more int) []Place {
	isOwn := func(place Place) bool { return slices.Contains(own, place) }
	for _, run := range p.Runs(slices.Concat(own, held)) {
		for ; len(run) >= len(own)+more; run = run[1:] {
			if added := slices.DeleteFunc(slices.Clone(run[:len(own)+more]), isOwn); len(added) == more {
				return added
			}
		}
	}
	return p.among(held, more)
}

// Added returns more places for a booked party, or nil: beside its own, or else near them, or else the best.
func (u Usher) Added(own []Place, category string, more int, apart bool) []Place {
	added := u.Hall.Beside(own, more)
	if added == nil {
		added = u.Near(own, category, more, more)
	}
	if added == nil && apart {
		added = u.Near(own, category, more, 1)
	}
	if added == nil {
		added = u.Best(category, more, apart)
	}
	return added
}

// Near returns the size free seats that are nearest to the largest group of party, in the same section, or nil. It
// skips gaps with fewer seats than least.
func (u Usher) Near(party []Place, category string, size, least int) (places []Place) {
	p, z := u.Hall.plan, u.Hall.zoneFor(category, size)
	if z == nil || !u.Hall.root(z).meets(atLeast(least)) {
		return nil
	}

	group := slices.MaxFunc(p.Runs(party), func(a, b []Place) int { return len(a) - len(b) })
	around := vicinity{hall: u.Hall, zone: z, wanted: atLeast(least), reach: MaxPlaces}
	around.begin(group)
	for rows := 1; len(places) < size; {
		nearest := around.largest(1)
		if len(around.gaps) == 0 {
			rows = around.skipFullRows(rows)
		}

		// The rows that are not searched yet are at least rows*rowDistance away. Widen the search while one of them
		// could have a nearer gap.
		if len(around.gaps) == 0 || around.gaps[nearest].distance() > rows*rowDistance {
			if inFront, behind := around.look(-rows), around.look(rows); inFront || behind {
				rows++
				continue
			}
		}
		if len(around.gaps) == 0 {
			return nil
		}

		run := around.take(nearest).run
		places = append(places, p.partOf(run, min(len(run), size-len(places)), around.middle(), 0)...)
	}
	return places
}

// Mixed returns adjacent seats for a party of several categories, such as a wheelchair user and a companion, or nil.
// categories has the category of each seat. The result includes all of kept, and its other seats are free.
func (u Usher) Mixed(categories []string, kept []Place) []Place {
	h, p := u.Hall, u.Hall.plan
	var wanted [MaxCategories]int
	var rarest *zone
	for _, name := range categories {
		at, found := p.findCategory(name)
		if !found {
			return nil
		}

		wanted[at]++
		if z := &p.zones[at]; rarest == nil || len(z.slots) < len(rarest.slots) {
			rarest = z
		}
	}

	// The result must contain a seam of each category, so it is enough to search around those of the smallest one.
	pivots := rarest.seams
	if len(kept) > 0 {
		pivots = kept[:1]
	}

	isOpen := func(place Place) bool {
		isFree := !h.IsTaken(place) && !h.IsBlocked(place)
		return isFree || slices.Contains(kept, place)
	}
	for _, pivot := range pivots {
		if !isOpen(pivot) {
			continue
		}
		if found := p.partWith(p.runAround(pivot, len(categories)-1, isOpen), len(categories), &wanted, kept); found != nil {
			return slices.Clone(found)
		}
	}
	return nil
}

// partWith returns the first size adjacent seats of run that include places and have the wanted count of each category,
// or nil.
func (p *Plan) partWith(run []Place, size int, wanted *[MaxCategories]int, places []Place) []Place {
	var counts [MaxCategories]int
	for last, place := range run {
		counts[p.lineOf(place).category]++
		if last+1 < size {
			continue
		}

		part := run[last+1-size : last+1]
		isMissing := func(place Place) bool { return !slices.Contains(part, place) }
		if counts == *wanted && !slices.ContainsFunc(places, isMissing) {
			return part
		}
		counts[p.lineOf(part[0]).category]--
	}
	return nil
}
