package seating

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func rowsOf(count int, places string) []Line {
	lines := make([]Line, count)
	for i := range lines {
		lines[i] = Line{Row: fmt.Sprint(i + 1), Places: places}
	}
	return lines
}

func TestBestInATheatre(t *testing.T) {
	plan := theatre(t)
	hall := NewHall(plan)
	for _, party := range []struct {
		size      int
		want, why string
	}{
		{3, "9 7 5", "the middle block would keep a single place"},
		{2, "3 1", "the middle block keeps two"},
		{5, "12 13 14 15 16", "that end of row B is nearer its middle"},
		{10, "2 3 4 5 6 7 8 9 10 11", "no other gap is large enough"},
		{4, "6 8 10 2", "these are the largest gaps"},
		{4, "", "three places are left"},
	} {
		places := hall.Best("stalls", party.size, true)
		if got := labelsOf(plan, places); got != party.want {
			t.Fatalf("%d get %q, want %q: %s", party.size, got, party.want, party.why)
		}
		hall.Take(places...)
	}
}

// partySize draws a party of one to six. A twentieth are singles.
func partySize(random *rand.Rand) int {
	return [...]int{1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 4, 4, 4, 4, 5, 5, 6}[random.IntN(20)]
}

func TestPartiesFillTheHouse(t *testing.T) {
	for name, lines := range map[string][]Line{
		"studio":  rowsOf(60, "1-8"),
		"theatre": rowsOf(24, "1-5 | 6-19 | 20-24"),
		"arena":   rowsOf(200, "1-17 | 18-40"),
	} {
		plan := compiled(t, lines...)
		hall, random := NewHall(plan), rand.New(rand.NewPCG(1, 0))
		for demand := 0; demand < plan.Len(); {
			size := min(partySize(random), plan.Len()-demand)
			hall.Take(hall.Best("", size, false)...)
			demand += size
		}

		t.Logf("%s: %d of %d places are unsold", name, hall.Free(""), plan.Len())
		if hall.Free("")*100 > plan.Len()*3 {
			t.Errorf("%s is less than 97 %% full", name)
		}
	}
}

// BenchmarkSellOut chooses and takes the places of one party, from the first sale until a party finds no gap.
func BenchmarkSellOut(b *testing.B) {
	for _, shape := range []struct{ rows, width int }{{100, 40}, {1_000, 40}, {1, 10_000}, {1, 100_000}} {
		for _, scattered := range []int{0, 30} {
			b.Run(fmt.Sprintf("%dx%d/picked=%d%%", shape.rows, shape.width, scattered), func(b *testing.B) {
				plan := compiled(b, rowsOf(shape.rows, fmt.Sprint("1-", shape.width))...)
				start, random := NewHall(plan), rand.New(rand.NewPCG(1, 0))
				for _, place := range random.Perm(plan.Len())[:plan.Len()*scattered/100] {
					start.Take(Place(place))
				}

				hall := start.Clone()
				for b.Loop() {
					places := hall.Best("", partySize(random), false)
					if places == nil {
						hall = start.Clone()
					}
					hall.Take(places...)
				}
			})
		}
	}
}

func BenchmarkClone(b *testing.B) {
	for _, places := range []int{2_000, 40_000} {
		b.Run(fmt.Sprint(places), func(b *testing.B) {
			hall := NewHall(compiled(b, rowsOf(places/40, "1-40")...))
			b.ReportAllocs()
			for b.Loop() {
				hall = hall.Clone()
			}
		})
	}
}
