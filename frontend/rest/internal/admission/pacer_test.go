package admission

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A caller sends many expensive requests at once. While others are writing, each request delays the next by its cost
// plus a rest of restRatio times that cost. Other callers are not throttled.
func TestConcurrentRequestsAreEachThrottled(t *testing.T) {
	const cost = 2 * time.Millisecond
	for name, c := range map[string]struct {
		isBusy   bool
		requests int
		want     time.Duration // until the last request may proceed
	}{
		"nobody writes":       {requests: 64},
		"others write":        {isBusy: true, requests: 64, want: 64 * (1 + restRatio) * cost},
		"the delay is capped": {isBusy: true, requests: 2000, want: restRatio * maxCharge},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pacer, began := newPacer(func() bool { return c.isBusy }), time.Now()
				var requests sync.WaitGroup
				for range c.requests {
					requests.Go(func() {
						if err := pacer.throttle(t.Context(), "caller", cost); err != nil { // waits until the request may proceed
							t.Error(err)
						}
					})
				}
				synctest.Wait()
				if rest := pacer.restOf("another"); rest > 0 {
					t.Errorf("another caller rests for %v", rest)
				}

				requests.Wait()
				if took := time.Since(began); took != c.want {
					t.Errorf("the last request went on after %v, want %v", took, c.want)
				}
			})
		})
	}
}
