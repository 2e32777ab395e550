package seating

import (
	"fmt"
	"math/rand/v2"
	"runtime"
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
		"wide":    rowsOf(30, "1-30"),
		"arena":   rowsOf(200, "1-17 | 18-40"),
	} {
		plan := compiled(t, lines...)
		hall, random := NewHall(plan), rand.New(rand.NewPCG(1, 0))
		for demand := 0; demand < plan.Len(); {
			size := min(partySize(random), plan.Len()-demand)
			hall.Take(Usher{hall}.Best("", size, false)...)
			demand += size
		}

		t.Logf("%s: %d of %d places are unsold", name, hall.Free(""), plan.Len())
		if hall.Free("")*100 > plan.Len()*3 {
			t.Errorf("%s is less than 97 %% full", name)
		}
	}
}

func TestResizingNeitherCopiesNorChangesTheHall(t *testing.T) {
	hall := NewHall(compiled(t, rowsOf(1000, "1-100")...))
	held := hall.Best("", 2, false)
	hall.Take(held...)
	former := hall.Clone()

	for _, ushers := range []bool{false, true} {
		const runs = 100
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range runs {
			if got := hall.Chooser(ushers).BestInstead(held, "", 3, false, false); len(got) != 3 || !hall.Equal(former) {
				t.Fatalf("the party gets %v; the hall is the same: %v", got, hall.Equal(former))
			}
		}
		runtime.ReadMemStats(&after)
		if bytes := (after.TotalAlloc - before.TotalAlloc) / runs; bytes > MaxPlaces/8 {
			t.Errorf("a choice takes %d bytes, more than a bit for each place", bytes)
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
					places := Usher{hall}.Best("", partySize(random), false)
					if places == nil {
						hall = start.Clone()
					}
					hall.Take(places...)
				}
			})
		}
	}
}

// BenchmarkDivide chooses places for a party that fits no gap. Its cost depends on where the gaps are, so it goes
// through many halls.
func BenchmarkDivide(b *testing.B) {
	for _, party := range []struct{ size, picked int }{{45, 0}, {12, 80}, {25, 80}, {7, 97}} {
		for _, rows := range []int{100, 1_000} {
			b.Run(fmt.Sprintf("party=%d/picked=%d%%/%dx40", party.size, party.picked, rows), func(b *testing.B) {
				plan, random := compiled(b, rowsOf(rows, "1-40")...), rand.New(rand.NewPCG(1, 0))
				var halls [16]*Hall
				for i := range halls {
					halls[i] = NewHall(plan)
					for _, place := range random.Perm(plan.Len())[:plan.Len()*party.picked/100] {
						halls[i].Take(Place(place))
					}
				}

				for i := 0; b.Loop(); i++ {
					Usher{halls[i%len(halls)]}.Best("", party.size, true)
				}
			})
		}
	}
}

// BenchmarkDivideAmongSmallGaps seats one party after another in a hall whose gaps are all too small.
func BenchmarkDivideAmongSmallGaps(b *testing.B) {
	for _, party := range []struct{ size, gap int }{{2, 1}, {3, 1}, {3, 2}, {10, 1}, {MaxParty, 1}} {
		b.Run(fmt.Sprintf("party=%d/gap=%d", party.size, party.gap), func(b *testing.B) {
			start := NewHall(compiled(b, rowsOf(200, "1-300")...))
			for place := 0; place < start.Plan().Len(); place += party.gap + 1 {
				start.Take(Place(place))
			}

			hall := start.Clone()
			for b.Loop() {
				if hall.Free("") < party.size {
					hall = start.Clone()
				}
				hall.Take(Usher{hall}.Best("", party.size, true)...)
			}
		})
	}
}

// BenchmarkGrow finds two more places for a guest in the first row of a section that is sold up to its last rows.
func BenchmarkGrow(b *testing.B) {
	for _, rows := range []int{100, 1_000} {
		b.Run(fmt.Sprint(rows, "x40"), func(b *testing.B) {
			hall := NewHall(compiled(b, rowsOf(rows, "1-40")...))
			for place := range Place(rows * 32) {
				hall.Take(place)
			}
			for b.Loop() {
				Usher{hall}.Added([]Place{7}, "", 2, false)
			}
		})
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
