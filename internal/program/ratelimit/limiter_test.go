package ratelimit

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiterSurvivesFloodInFixedMemory(t *testing.T) {
	l := New(2, day)
	l.Take("greedy")
	l.Take("greedy")

	names := make([]string, 4*groupCount*groupSize)
	for n := range names {
		names[n] = strconv.Itoa(n)
	}
	allocations := testing.AllocsPerRun(len(names)-1, func() { // it runs once more, to warm up
		if !l.Take(names[0]) {
			t.Fatalf("the first use by %s is rejected", names[0])
		}
		names = names[1:]
	})
	if allocations > 0 || len(l.groups) != groupCount {
		t.Errorf("each name needs %v allocations, and there are %d groups", allocations, len(l.groups))
	}
	if l.Take("greedy") {
		t.Error("the flood has freed a name that was at its limit")
	}
}

// The model keeps the tokens of an account and of its mailbox as numbers, and adds one to each per second.
func TestAllowancesFollowTheModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		bursts, tokens := [2]int{5, 8}, [2]int{5, 8}
		all := Allowances{New(bursts[0], time.Second).For("ann"), New(bursts[1], time.Second).For("ann@")}
		add := func(which, count int) { tokens[which] = min(tokens[which]+count, bursts[which]) }

		refusals, overdrafts := 0, 0
		for step := range 5000 {
			switch uses := 1 + random.IntN(3); random.IntN(5) {
			case 0, 1:
				time.Sleep(time.Duration(uses) * time.Second)
				add(0, uses)
				add(1, uses)
			case 2: // another account of the mailbox has cancelled
				all[1:].Charge(uses)
				add(1, -uses)
			default:
				want := 0
				if tokens[0] < uses {
					want = uses - tokens[0]
				} else if tokens[1] < uses {
					want = uses - tokens[1]
				}
				if got := all.Take(uses); got != time.Duration(want)*time.Second {
					t.Fatalf("step %d: %d uses with the tokens %v have to wait %v, want %d s", step, uses, tokens, got, want)
				}
				if want > 0 {
					refusals++
					continue
				}
				add(0, -uses)
				add(1, -uses)
			}

			if all.IsOverdrawn() != (tokens[1] < 0) {
				t.Fatalf("step %d: IsOverdrawn is %t with the tokens %v", step, all.IsOverdrawn(), tokens)
			}
			if tokens[1] < 0 {
				overdrafts++
			}
		}
		if refusals == 0 || overdrafts == 0 {
			t.Errorf("there were %d refusals and %d overdrafts, want both", refusals, overdrafts)
		}
	})
}

func TestDrainedLimiterNeverHasMoreRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(3, 4))
		all, some := New(3, time.Second), New(3, time.Second)
		refusals := 0
		for step := range 5000 {
			time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
			fits := all.Drain("x")
			if random.IntN(10) > 0 && !some.Take("x") {
				refusals++
				if fits {
					t.Fatalf("step %d: a use is rejected although the count of all requests allows it", step)
				}
			}
		}
		if refusals == 0 {
			t.Error("no use was rejected")
		}
	})
}
