package seating_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/internal/oracle/naive"
	"dems/internal/seating"
	"dems/test/testscale"
)

func hallOf(t *testing.T, rows []dems.PlanRow) *seating.Hall {
	t.Helper()
	plan, err := seating.Compile(rows)
	if err != nil {
		t.Fatal(err)
	}
	return seating.NewHall(plan)
}

// TestUsherDividesParties draws halls: spaces part rows, and slashes sections. The party gets the places o.
func TestUsherDividesParties(t *testing.T) {
	for why, drawing := range map[string]string{
		"six remain on each side":      "......oo......",
		"five would remain":            "oo...........",
		"equal groups, one behind":     "oooo.. ooo... ......",
		"neighbouring rows come first": "....x / xooox xooox",
		"a full row divides":           "...x xxxx ...x xxxx oooo ooxx",
		"one section, at least":        "...x / ooox xxxx ooox",
		"nobody alone":                 "....x xxx.x / ooox ooxx",
		"nobody alone, far apart":      "ooo. / . / oo",
		"the nearer of two gaps":       "xxxxooo ..xxxoo",
	} {
		var rows []dems.PlanRow
		for section, text := range strings.Split(drawing, "/") {
			for i, row := range strings.Fields(text) {
				rows = append(rows, dems.PlanRow{Section: fmt.Sprint(section), Row: fmt.Sprint(i), Places: fmt.Sprint("1-", len(row))})
			}
		}

		marked := map[rune][]seating.Place{}
		for place, letter := range strings.NewReplacer(" ", "", "/", "").Replace(drawing) {
			marked[letter] = append(marked[letter], seating.Place(place))
		}
		hall := hallOf(t, rows)
		hall.Take(marked['x']...)

		got := seating.Usher{Hall: hall}.Best("", len(marked['o']), true)
		if slices.Sort(got); !slices.Equal(got, marked['o']) {
			t.Errorf("%s: the party gets %v in %q", why, got, drawing)
		}
	}
}

// randomRows returns sections whose rows alternate, and have aisles, ranks and two categories.
func randomRows(random *rand.Rand) (rows []dems.PlanRow) {
	count, width := 3+random.IntN(14), 8
	if random.IntN(4) == 0 {
		count, width = 3, 50
	}

	for i := range count {
		row := dems.PlanRow{Section: fmt.Sprint(random.IntN(4) / 3), Row: fmt.Sprint(i), Rank: 1 + random.Uint32N(4)/3}
		for part := range 1 + random.IntN(2) {
			row.Category = []string{"a", "a", "a", "b"}[random.IntN(4)]
			row.Places = fmt.Sprint(100*part, "-", 100*part+1+random.IntN(width), []string{"", " |"}[random.IntN(2)])
			rows = append(rows, row)
		}
	}
	return rows
}

func TestUsherAgainstNaiveRules(t *testing.T) {
	happened := map[string]int{}
	for seed := range testscale.Of[uint64](150, 3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		rows := randomRows(random)
		hall, model := hallOf(t, rows), naive.Hall{Plan: naive.Parse(rows), Ushers: true}
		plan, usher := hall.Plan(), seating.Usher{Hall: hall}
		names := func(places []seating.Place) (all []string) {
			for _, place := range places {
				all = append(all, plan.Name(place))
			}
			return all
		}

		var own []seating.Place
		for _, at := range random.Perm(plan.Len())[:random.IntN(plan.Len())] {
			hall.Take(seating.Place(at))
			model.Taken = append(model.Taken, model.Plan[at].Name)
			if model.Plan[at].Category == "a" && len(own) <= int(seed%9) {
				own = append(own, seating.Place(at))
			}
		}

		size, apart := 1+random.IntN(1+random.IntN(25)), random.IntN(4) > 0
		compare := func(what string, got []seating.Place, want naive.Want, seats int) {
			want.Item, want.Holds = dems.Item{Category: "a", Seats: uint32(seats), Apart: apart}, true
			if _, places := model.Seat(want); !slices.Equal(names(got), places[min(want.Booked, len(places)):]) {
				t.Fatalf("seed %d: %s %v that wants %d gets %v, want %v", seed, what, want.Own, seats, names(got), places)
			}
			if plan.SideBySide(got) == model.AreApart(names(got)) {
				t.Fatalf("seed %d: it is wrong about whether %v are neighbours", seed, names(got))
			}
			happened[what+[]string{" gets nothing", " sits together", " is divided"}[min(len(plan.Runs(got)), 2)]]++
		}

		compare("a new party", usher.Best("a", size, apart), naive.Want{}, size)
		if len(own) > 0 && len(own) != size {
			compare("the held party", usher.BestInstead(own, "a", size, apart, false), naive.Want{Own: names(own)}, size)
			compare("the booked party", usher.Added(own, "a", size, apart), naive.Want{Own: names(own), Booked: len(own)}, len(own)+size)
		}
	}

	if parties, outcomes := 3, 3; len(happened) < parties*outcomes {
		t.Errorf("only these happened: %v", happened)
	}
}
