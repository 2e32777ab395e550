package delay

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestPacketsComeWhenDue adds packets with random delays. Those that are due together come in the
// order in which they were added.
func TestPacketsComeWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 1000
		line, random, begin := NewLine(count), rand.New(rand.NewPCG(1, 0)), time.Now()
		type packet struct {
			delay time.Duration
			order int
		}
		var got, want []packet
		for i := range count {
			p := packet{time.Duration(random.IntN(50)) * time.Millisecond, i}
			want = append(want, p)
			line.Add(p.delay, 1, func() {
				if late := time.Since(begin); late != p.delay {
					t.Errorf("packet %d came after %v, want %v", p.order, late, p.delay)
				}
				got = append(got, p)
			})
		}
		time.Sleep(time.Second)
		synctest.Wait()
		slices.SortStableFunc(want, func(a, b packet) int { return int(a.delay - b.delay) })
		if !slices.Equal(got, want) {
			t.Errorf("%d packets came, or not in their order", len(got))
		}
	})
}

func TestFullLineDropsPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line, delivered := NewLine(10), 0
		for range 2 {
			for size, fits := range map[int]bool{11: false, 10: true} {
				if line.Add(time.Second, size, func() { delivered++ }) != fits {
					t.Errorf("%d bytes: want %t", size, fits)
				}
			}
			if line.Add(time.Second, 1, func() {}) {
				t.Error("a full line took a packet")
			}
			time.Sleep(time.Second)
			synctest.Wait()
		}
		if delivered != 2 {
			t.Errorf("%d packets came", delivered)
		}
	})
}

func TestCloseDeliversRemainingPackets(t *testing.T) {
	line, got := NewLine(10), ""
	line.Add(2*time.Hour, 1, func() { got += "b" })
	line.Add(time.Hour, 1, func() { got += "a" })
	line.Close()
	if line.Close(); got != "ab" || line.Add(0, 0, func() {}) {
		t.Errorf("%q came, or a closed line took a packet", got)
	}
}
