package admission

import (
	"context"
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

// newIdleGate returns a gate whose cluster's log never grows, and which has memory for any number of visitors.
func newIdleGate() *Gate { return New(func() uint64 { return 0 }, func() int { return math.MaxInt }) }

// fill enters limit until a request is rejected. It checks that want requests were admitted, that the error quotes that
// number, and that everything is released afterwards.
func fill(t *testing.T, limit Limit, want int, caller func(number int) Caller) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		g, what := newIdleGate(), Limits[limit].What
		var passes []*Pass
		var err error
		for err == nil && len(passes) <= want {
			pass := g.Pass(caller(len(passes)))
			if err = pass.Enter(ctx, limit); err == nil {
				pass.Pause() // as when the response begins; otherwise, the caller's next long request would wait for this one
				passes = append(passes, &pass)
			}
		}

		isNamed := dems.CodeOf(err) == dems.RateLimited && strings.Contains(err.Error(), fmt.Sprintf("%s is %d ", what, want))
		if len(passes) != want || !isNamed {
			t.Errorf("%s: %d got in, want %d; then %v", what, len(passes), want, err)
		}

		for _, pass := range passes {
			pass.Close()
		}
		for other := range limitCount {
			if q := &g.quotas[other]; len(q.all)+len(q.shares) > 0 {
				t.Errorf("%s: %d %s of %d callers are left", what, len(q.all), q.row.What, len(q.shares))
			}
		}
	})
}

func TestRefusalsNameTheirTrueLimit(t *testing.T) {
	for limit := Requests; limit < FrameRate; limit++ { // the limits on concurrent requests
		row := Limits[limit]
		if row.One > 0 {
			fill(t, limit, row.One, func(int) Caller { return Caller{} })
			fill(t, limit, max(row.One, row.Shop), func(int) Caller { return Caller{IsShop: true} })
		}
		if row.All > 0 {
			// A caller can't use what is reserved for each of the ranks above it.
			for rank, ranksAbove := range map[Rank]int{Visitor: 3, Staff: 2, Door: 1, Operator: 0} {
				fill(t, limit, row.All-ranksAbove*row.Reserved, func(n int) Caller { return Caller{Name: strconv.Itoa(n), Rank: rank} })
			}
		}
	}
}

// A caller's first Row.One rejections in a second are immediate. Each further one is delayed by RefusalPause.
func TestRefusalsComeAtOnceUnlessTheyAreIgnored(t *testing.T) {
	for limit, ask := range map[Limit]func(context.Context, *Gate, string) error{
		Streams: func(ctx context.Context, g *Gate, who string) error {
			return new(g.Pass(Caller{Name: who})).Enter(ctx, Streams)
		},
		PublicRate: func(ctx context.Context, g *Gate, who string) error { return g.Count(ctx, PublicRate, who) },
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newIdleGate()
			expect := func(who string, refusals int, want time.Duration) {
				began := time.Now()
				for got := 0; got < refusals; {
					if ask(t.Context(), g, who) != nil {
						got++
					}
				}
				if took := time.Since(began); took != want {
					t.Errorf("%s: %d refusals of %s took %v, want %v", Limits[limit].What, refusals, who, took, want)
				}
			}

			expect("one", Limits[limit].One, 0)
			expect("one", 1, RefusalPause)
			expect("another", 1, 0)
		})
	}
}

func TestCountersForAnonymousCallersAreBounded(t *testing.T) {
	rate, now, served := &newIdleGate().quotas[PublicRate], time.Now(), 0
	for i := range maxCounted + 10 {
		if rate.count(strconv.Itoa(i), now) == nil {
			served++
		}
	}
	if served != maxCounted || len(rate.sent) != served {
		t.Errorf("%d addresses were served, and %d are kept", served, len(rate.sent))
	}
}

// The table in limits.md must match Limits. Its columns are the limit, its value for the front end, for one caller and
// for a shop, and what happens to one more request.
func TestManualHasTheTable(t *testing.T) {
	cell := func(number int) string {
		switch {
		case number == 0:
			return ""
		case number < 1000:
			return strconv.Itoa(number)
		}
		return fmt.Sprintf("%d,%03d", number/1000, number%1000)
	}

	var table strings.Builder
	for limit := Requests; limit < limitCount; limit++ {
		row := Limits[limit]
		all, more := cell(row.All), "is rejected"
		switch {
		case limit == Frames:
			all = "1 for every 4 processors"
		case limit == WaitingPolls:
			all = "the visitor capacity"
		case limit == Handshakes, limit == Polls:
			all = cell(row.All/runtime.GOMAXPROCS(0)) + " for each processor"
		case row.Reserved > 0:
			all += " (" + cell(row.All-int(Operator)*row.Reserved) + " for visitors)" // a reserve for each higher rank
		}
		switch {
		case row.Patience == UntilDeadline:
			more = "waits until its deadline"
		case row.Patience > 0:
			more = fmt.Sprintf("waits up to %.0f s", row.Patience.Seconds())
		}
		one, shop := cell(row.One), cell(max(row.One, row.Shop))
		if row.Address > 0 { // such a limit is only for visitors
			one, shop = one+" ("+cell(row.Address)+" without a token)", ""
		}
		if limit == Polls {
			more += ", and is then served"
		}
		fmt.Fprintf(&table, "| %s | %s | %s | %s | %s |\n", row.What, all, one, shop, more)
	}

	page, err := os.ReadFile("../../../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "---|\n"+table.String()+"\n") {
		t.Errorf("limits.md needs these rows:\n%s", &table)
	}
}
