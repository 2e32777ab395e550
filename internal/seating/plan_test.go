package seating

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func compiled(tb testing.TB, lines ...Line) *Plan {
	tb.Helper()
	plan, err := Compile(lines)
	if err != nil {
		tb.Fatal(err)
	}
	return plan
}

func theatre(t *testing.T) *Plan {
	t.Helper()
	return compiled(t,
		Line{Section: "Stalls", Row: "A", Category: "stalls", Places: "9,7,5 | 3,1,2,4 | 6,8,10"},
		Line{Section: "Stalls", Row: "B", Category: "stalls", Places: "1-16 |"},
		Line{Section: "Balcony", Row: "A", Category: "balcony", Places: "18-1", Rank: 2},
		Line{Section: " Stalls ", Row: "B", Category: "stalls", Places: "17"},
		Line{Section: "Stalls", Row: "B", Category: "wheelchair", Places: "W1,W2"},
	)
}

func labelsOf(plan *Plan, places []Place) string {
	var labels []string
	for i, place := range places {
		if i > 0 && plan.AisleBefore(place) {
			labels = append(labels, "|")
		}
		labels = append(labels, plan.Label(place))
	}
	return strings.Join(labels, " ")
}

func TestLabels(t *testing.T) {
	for places, want := range map[string]string{
		"1-3 | 6 - 4":           "1 2 3 | 6 5 4",
		"1,2,|,3||4,":           "1 2 | 3 | 4",
		"08-10, 003-002, 1–2":   "08 09 10 003 002 1 2",
		"10-9, W9-W11, C-A":     "10 9 W9 W10 W11 C B A",
		"12-bis,A-1,-3,T1-4,七号": "12-bis A-1 -3 T1-4 七号",
	} {
		plan := compiled(t, Line{Places: places})
		if got := labelsOf(plan, plan.Rows()[0].Places); got != want {
			t.Errorf("%q gives %q, want %q", places, got, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	var manyCategories []Line
	for i := range MaxCategories + 1 {
		manyCategories = append(manyCategories, Line{Category: fmt.Sprint("c", i), Places: fmt.Sprint(i)})
	}

	for want, lines := range map[string][]Line{
		"a plan needs at least one row":                nil,
		"lines 1 and 3: the seat /A/4 occurs twice":    {{Row: "A", Places: "1-4"}, {Places: "4"}, {Row: "A", Places: "5,4"}},
		"line 1: the seat //2 occurs twice":            {{Places: "1-3|2"}},
		"line 1: it has no seats":                      {{Places: " | "}},
		"line 1: a label is missing":                   {{Places: "1,,2"}},
		`line 1: the range "1-" needs`:                 {{Places: "1-"}},
		`line 1: the range "1-99999999999999999999"`:   {{Places: "1-99999999999999999999"}},
		"line 1: a plan can have at most 100000 seats": {{Places: "0-9223372036854775807"}},
		"line 2: a plan can have at most 100000 seats": {{Places: "1-100000"}, {Places: "x"}},
		"line 33: a plan has at most 32 categories":    manyCategories,
		"lines 1 and 2: either all lines must have":    {{Places: "1"}, {Category: "a", Places: "2"}},
		"lines 1 and 2: within a row, the rank":        {{Places: "1"}, {Places: "2", Rank: 2}},
		`line 1: the section "a/b" has a "/"`:          {{Section: "a/b", Places: "1"}},
		"line 1: the row has more than 32 characters":  {{Row: strings.Repeat("排", 33), Places: "1"}},
		"line 1: the label has a control character":    {{Places: "\x1b[2J"}},
		"line 1: the label is not UTF-8":               {{Places: "\xff"}},
	} {
		_, err := Compile(lines)
		if refusal, ok := errors.AsType[*Error](err); !ok || !strings.HasPrefix(refusal.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestNames(t *testing.T) {
	for typed, want := range map[string]string{"7": "//7", "A/7": "/A/7", " Box 1 / A /1-4 ": "Box 1/A/1-4"} {
		if got := CanonicalName(typed); got != want || !ValidName(got) || ValidName(typed) {
			t.Errorf("%q becomes %q, want %q, which alone is valid", typed, got, want)
		}
	}
	for _, name := range []string{"", "//", "a/b/c/d", "//1,2", "//1|", "/\n/1", "//" + strings.Repeat("x", 33)} {
		if ValidName(CanonicalName(name)) {
			t.Errorf("%q is valid", name)
		}
	}
}

func TestExpandAndTogether(t *testing.T) {
	plan := theatre(t)
	for name, together := range map[string]bool{
		"Stalls/A/1-4": true, "Stalls/A/7": true, "Stalls/B/W2-W1": true,
		"Stalls/A/2-3": false, "Stalls/A/1-5": false, "Stalls/B/16-17": false,
	} {
		if places, ok := plan.Expand(name); !ok || plan.Together(places) != together {
			t.Errorf("%s is %v, %v; want together = %v", name, places, ok, together)
		}
	}
	for _, name := range []string{"Stalls/A/9-11", "Stalls/C/1", "Stalls/A", "Stalls/A/01", "Stalls/A/1-999999999"} {
		if places, ok := plan.Expand(name); ok {
			t.Errorf("%s is %v", name, places)
		}
	}
}

func TestCategories(t *testing.T) {
	plan := theatre(t)
	want := []Category{{"balcony", 18, 18}, {"stalls", 27, 16}, {"wheelchair", 2, 2}}
	if got := plan.Categories(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got, ok := plan.Category("stalls"); !ok || got != want[1] {
		t.Errorf("got %v, want %v", got, want[1])
	}
}

// FuzzCompile checks that each place of an accepted plan has a valid name that leads back to it alone.
func FuzzCompile(f *testing.F) {
	f.Add("Stalls", "9,7 | 1-4", "| W01-W12, a-c", uint32(2))
	f.Add("内野", "1–2–3,a–1-a–2", "12 bis,-1,1 1-1 2", uint32(0))
	f.Fuzz(func(t *testing.T, section, first, second string, rank uint32) {
		plan, err := Compile([]Line{{Section: section, Places: first}, {Section: "Stalls", Places: second, Rank: rank}})
		if err != nil {
			return
		}

		hall := NewHall(plan)
		for range min(plan.Len(), 200) {
			best := hall.Best("", 1, false)
			name := plan.Name(best[0])
			if found, _ := plan.Expand(name); !ValidName(name) || !slices.Equal(found, best) || !hall.Take(best...) {
				t.Fatalf("place %v is named %q, which stands for %v", best, name, found)
			}
		}
	})
}

func BenchmarkCompile(b *testing.B) {
	for _, rows := range []int{1, 2_500, 25_000} {
		b.Run(fmt.Sprint("rows=", rows), func(b *testing.B) {
			lines := rowsOf(rows, fmt.Sprint("1-", MaxPlaces/rows))
			b.ReportAllocs()
			for b.Loop() {
				compiled(b, lines...)
			}
		})
	}
}

func TestFindTakesNoLabelForItsNumber(t *testing.T) {
	plan := compiled(t, Line{Row: "A", Places: "2,3,01,10"}, Line{Row: "B", Places: "1-3"})
	for name, want := range map[string]bool{
		"/A/2": true, "/A/3": true, "/A/01": true, "/A/10": true, "/B/1": true, "/B/3": true,
		"/A/1": false, "/A/4": false, "/B/01": false, "/B/0": false, "/B/4": false, "/B/": false,
	} {
		if place, found := plan.Find(name); found != want || found && plan.Name(place) != name {
			t.Errorf("%s: place %d, found: %v", name, place, found)
		}
	}
}
