package lookups

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a read that takes some time, and returns its own number.
type counter struct {
	takes time.Duration
	reads atomic.Int64
}

func (c *counter) read(ctx context.Context) (int64, error) {
	number := c.reads.Add(1)
	select {
	case <-time.After(c.takes):
		return number, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// A value that was read to explain the rejection at one log index (sequence) also serves earlier ones, but no later
// one.
func TestLaterRefusalGetsANewRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, source := new(Lookups), &counter{takes: time.Millisecond}
		for _, step := range []struct {
			key      string
			sequence uint64
			wantRead int64
		}{
			{key: "a", sequence: 7, wantRead: 1},
			{key: "a", sequence: 7, wantRead: 1},
			{key: "a", sequence: 6, wantRead: 1},
			{key: "a", sequence: 8, wantRead: 2},
			{key: "b", sequence: 8, wantRead: 3},
		} {
			if got, _ := Get(t.Context(), l, step.key, step.sequence, source.read); got != step.wantRead {
				t.Errorf("%s at %d has read %d, want %d", step.key, step.sequence, got, step.wantRead)
			}
		}

		time.Sleep(2 * maxAge)
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.newest)+len(l.known) != 0 {
			t.Errorf("it keeps %v and %v", l.newest, l.known)
		}
	})
}

func TestRushSharesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds, perSecond = 5, 2000
		l, source := new(Lookups), &counter{takes: 2 * time.Millisecond}

		var requests sync.WaitGroup
		var withoutValue atomic.Int64
		for sequence := range uint64(seconds * perSecond) {
			requests.Go(func() {
				if _, found := Get(t.Context(), l, "gala", sequence, source.read); !found {
					withoutValue.Add(1)
				}
			})
			time.Sleep(time.Second / perSecond)
		}
		requests.Wait()

		// The budget allows a burst of 200 reads (see credit), one that overdraws it, and 20 a second (see leastCost).
		if reads := source.reads.Load(); reads > 201+20*seconds || withoutValue.Load() > 0 {
			t.Errorf("%d reads, and %d refusals without a value", reads, withoutValue.Load())
		}
	})
}

// Each line of a batch stream is rejected, and needs its own lookup. The budget is spent after three timeouts at most,
// and the remaining lines don't wait.
func TestReadsThatHangHardlyDelayAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, source, began := new(Lookups), &counter{takes: time.Hour}, time.Now()
		for line := range uint64(1000) {
			if _, found := Get(t.Context(), l, line, line, source.read); found {
				t.Fatal("a read that failed has a value")
			}
		}
		if took := time.Since(began); took > 3*timeout {
			t.Errorf("the stream took %v", took)
		}

		time.Sleep(credit) // the budget recovers
		source.takes = 0
		if _, found := Get(t.Context(), l, "gala", 1, source.read); !found {
			t.Error("it does not read again")
		}
	})
}
