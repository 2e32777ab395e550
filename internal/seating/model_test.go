package seating

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A model is a hall without any index. It is made together with the lines of a plan, so it shares neither
// the parser nor the layout with the code under test.
type model struct {
	lines []Line
	seats []*seat // in the plan's order
	rows  [][]*seat

	choices int // how often a party could grow to both sides
}

type seat struct {
	place                 Place
	name, category        string
	row, column           int
	rank                  uint32
	aisle, taken, blocked bool // the aisle is on the left
}

func (s *seat) free() bool { return !s.taken && !s.blocked }

func randomModel(random *rand.Rand) *model {
	m := &model{}
	categories := [][]string{{""}, {"a"}, {"b", "a", "c"}}[random.IntN(3)]
	longest := []int{3, 12, 70, 400}[random.IntN(4)]
	for range 1 + random.IntN(25) {
		row := len(m.rows)
		if row > 0 && random.IntN(2) == 0 {
			row = random.IntN(row)
		} else {
			m.rows = append(m.rows, nil)
		}
		m.addLine(random, row, categories[random.IntN(len(categories))], longest)
	}
	return m
}

func (m *model) addLine(random *rand.Rand, row int, category string, longest int) {
	line := Line{Section: fmt.Sprint("S", row%3), Row: fmt.Sprint(99 - row/3), Category: category}
	aisle := random.IntN(3) == 0
	if aisle || len(m.rows[row]) == 0 {
		line.Rank = random.Uint32N(3)
	}
	rank := cmp.Or(line.Rank, 1)
	if before := m.rows[row]; line.Rank == 0 && len(before) > 0 {
		rank = before[len(before)-1].rank
	}

	for range 1 + random.IntN(2) {
		if aisle {
			line.Places += " | "
		}
		count := 1 + random.IntN(longest)
		highest := len(m.rows[row]) + count
		line.Places += fmt.Sprintf("%d-%d", highest, highest-count+1)
		for i := range count {
			s := &seat{
				place: Place(len(m.seats)), name: fmt.Sprintf("%s/%s/%d", line.Section, line.Row, highest-i),
				category: category, row: row, column: len(m.rows[row]), rank: rank, aisle: aisle && i == 0,
			}
			m.seats, m.rows[row] = append(m.seats, s), append(m.rows[row], s)
		}
		aisle = true
	}
	m.lines = append(m.lines, line)
}

func adjoin(left, right *seat) bool {
	return left.row == right.row && left.column+1 == right.column && !right.aisle && left.category == right.category
}

func (m *model) fromMiddle(s *seat) int {
	toTheRight := len(m.rows[s.row]) - 1 - s.column
	return max(s.column-toTheRight, toTheRight-s.column)
}

// gaps returns the gaps of a category, best first.
func (m *model) gaps(category string) [][]*seat {
	var gaps [][]*seat
	for _, row := range m.rows {
		for i, s := range row {
			if !s.free() || s.category != category {
				continue
			}
			if i > 0 && row[i-1].free() && adjoin(row[i-1], s) {
				gaps[len(gaps)-1] = row[gaps[len(gaps)-1][0].column : i+1]
			} else {
				gaps = append(gaps, row[i:i+1])
			}
		}
	}

	distance := func(gap []*seat) int {
		return m.fromMiddle(slices.MinFunc(gap, func(a, b *seat) int { return m.fromMiddle(a) - m.fromMiddle(b) }))
	}
	slices.SortStableFunc(gaps, func(a, b []*seat) int {
		if order := cmp.Or(cmp.Compare(a[0].rank, b[0].rank), a[0].row-b[0].row); order != 0 {
			return order
		}
		return distance(a) - distance(b)
	})
	return gaps
}

func (m *model) sit(gap []*seat, size int) []Place {
	if m.fromMiddle(gap[len(gap)-1]) < m.fromMiddle(gap[0]) {
		return placesOf(gap[len(gap)-size:])
	}
	return placesOf(gap[:size])
}

func placesOf(seats []*seat) (places []Place) {
	for _, s := range seats {
		places = append(places, s.place)
	}
	return places
}

func (m *model) best(category string, size int) (party []Place, together bool) {
	gaps := m.gaps(category)
	for _, gap := range gaps {
		if len(gap) == size || len(gap) >= size+2 {
			return m.sit(gap, size), true
		}
	}
	for _, gap := range gaps {
		if len(gap) >= size {
			return m.sit(gap, size), true
		}
	}

	slices.SortStableFunc(gaps, func(a, b []*seat) int { return len(b) - len(a) })
	for _, gap := range gaps {
		party = append(party, m.sit(gap, min(len(gap), size-len(party)))...)
	}
	if len(party) < size {
		return nil, false
	}
	return party, false
}

// beside grows a party that sits together.
func (m *model) beside(own []Place, more int) []Place {
	first := m.seats[own[0]]
	row, left, right := m.rows[first.row], first.column, first.column+len(own)-1
	for range more {
		toLeft := left > 0 && row[left-1].free() && adjoin(row[left-1], row[left])
		toRight := right+1 < len(row) && row[right+1].free() && adjoin(row[right], row[right+1])
		if toLeft && toRight {
			toLeft = m.fromMiddle(row[left-1]) <= m.fromMiddle(row[right+1])
			m.choices++
		}
		switch {
		case toLeft:
			left--
		case toRight:
			right++
		default:
			return nil
		}
	}
	return placesOf(slices.Concat(row[left:first.column], row[first.column+len(own):right+1]))
}

// disturb takes, releases or blocks random places in both the model and the hall.
func (m *model) disturb(t *testing.T, random *rand.Rand, hall *Hall) {
	t.Helper()
	var picked []*seat
	for range 1 << random.IntN(8) {
		picked = append(picked, m.seats[random.IntN(len(m.seats))])
	}

	switch random.IntN(8) {
	case 0:
		hall.SetBlocked(placesOf(picked))
		for _, s := range m.seats {
			s.blocked = false
		}
		for _, s := range picked {
			s.blocked = true
		}
	case 1, 2:
		hall.Release(placesOf(picked)...)
		m.mark(placesOf(picked), false)
	default:
		want := true
		for i, s := range picked {
			want = want && !s.taken && !slices.Contains(picked[:i], s)
		}
		if got := hall.Take(placesOf(picked)...); got != want {
			t.Fatalf("Take(%v) = %v", placesOf(picked), got)
		}
		if want {
			m.mark(placesOf(picked), true)
		}
	}
}

func (m *model) mark(places []Place, taken bool) {
	for _, place := range places {
		m.seats[place].taken = taken
	}
}

// sell compares the choice for a random party, and takes its places.
func (m *model) sell(t *testing.T, random *rand.Rand, hall *Hall) {
	t.Helper()
	category := m.seats[random.IntN(len(m.seats))].category
	size := 1 + random.IntN([]int{3, 8, MaxParty}[random.IntN(3)])
	want, together := m.best(category, size)
	if got := hall.Best(category, size, true); !slices.Equal(got, want) {
		t.Fatalf("%d of %q get %v, want %v", size, category, got, want)
	}
	var wantTogether []Place
	if together {
		wantTogether = want
	}
	if got := hall.Best(category, size, false); !slices.Equal(got, wantTogether) || hall.HasGap(category, size) != together {
		t.Fatalf("%d of %q together get %v, want %v", size, category, got, wantTogether)
	}
	if want != nil && hall.Plan().Together(want) != together {
		t.Fatalf("Together(%v) is not %v", want, together)
	}

	hall.Take(want...)
	m.mark(want, true)
	if more := 1 + random.IntN(5); together && !slices.Equal(hall.Beside(want, more), m.beside(want, more)) {
		t.Fatalf("%v grow by %v, want %v", want, hall.Beside(want, more), m.beside(want, more))
	}

	// The best places are at the end of a gap. A picked one can have free neighbours on both sides.
	picked, more := []Place{Place(random.IntN(len(m.seats)))}, 1+random.IntN(5)
	if hall.Take(picked...) {
		m.mark(picked, true)
		if got, want := hall.Beside(picked, more), m.beside(picked, more); !slices.Equal(got, want) {
			t.Fatalf("%v grows by %v, want %v", picked, got, want)
		}
	}
}

// compare checks the hall against the model, and against a hall that has the same places and no history.
func (m *model) compare(t *testing.T, hall *Hall) {
	t.Helper()
	var taken, blocked []Place
	state, free := []byte(strings.Repeat(".", len(m.seats))), map[string]int{}
	for _, s := range m.seats {
		if s.blocked {
			blocked, state[s.place] = append(blocked, s.place), '#'
		}
		if s.taken {
			taken, state[s.place] = append(taken, s.place), 'x'
		}
		if s.free() {
			free[s.category]++
		}
		if hall.IsTaken(s.place) != s.taken || hall.IsBlocked(s.place) != s.blocked {
			t.Fatalf("the hall differs from %+v", s)
		}
	}
	if got := hall.AppendState(nil); !slices.Equal(got, state) {
		t.Fatalf("state\n%s, want\n%s", got, state)
	}
	for _, category := range []string{"", "a", "b", "c"} {
		if got := hall.Free(category); got != free[category] {
			t.Fatalf("%d of %q are free, want %d", got, category, free[category])
		}
	}

	fresh := NewHall(hall.Plan())
	if fresh.Equal(hall) != (len(taken)+len(blocked) == 0) {
		t.Fatal("Equal is wrong about the empty hall")
	}
	fresh.Take(taken...)
	fresh.SetBlocked(blocked)
	if !fresh.Equal(hall) {
		t.Fatal("the index depends on the hall's history")
	}
}

func TestAgainstNaiveSearch(t *testing.T) {
	choices := 0
	for seed := range uint64(100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			m := randomModel(random)
			plan := compiled(t, m.lines...)
			for _, s := range m.seats {
				if place, ok := plan.Find(s.name); !ok || place != s.place || plan.CategoryOf(place) != s.category {
					t.Fatalf("Find gives %d, %v for %+v", place, ok, s)
				}
			}

			hall := NewHall(plan)
			for range 15 {
				for range 10 {
					m.sell(t, random, hall)
					m.disturb(t, random, hall)
				}
				m.compare(t, hall)
			}
			choices += m.choices
		})
	}
	if choices == 0 {
		t.Error("no party could grow to both sides")
	}
}
