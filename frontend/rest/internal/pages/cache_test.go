package pages

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/internal/cost"
)

// source counts how often it is asked. Its pages have that count as their sequence.
type source struct {
	asked  atomic.Uint64
	answer func(ctx context.Context) error
}

func (s *source) Browse(ctx context.Context, _ dems.Browse) (frontend.Reply, error) {
	number := s.asked.Add(1)
	return frontend.Reply{Result: dems.Result{Sequence: number}, Sequence: number}, s.answer(ctx)
}

func newCache(answer func(context.Context) error) (*Cache, *source) {
	s := &source{answer: answer}
	return NewCache(s, time.Minute), s
}

// cachedPage returns the page that Join gives without waiting, or nil.
func (p *Cache) cachedPage(key Key) *Page {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	page, _ := p.Join(ctx, key)
	return page
}

var popular, browse = Key{Query: "hot"}, dems.Browse{Limit: 1}

// An error is cached like a page, so two requests cause one fetch. UpgradeRequired isn't, because the feature level may
// just have been raised.
func TestRefusalForTheLevelIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, wantFetches := range map[dems.Code]uint64{dems.Unavailable: 1, dems.UpgradeRequired: 2} {
			cache, s := newCache(func(context.Context) error { return &dems.Error{Code: code} })
			for range 2 {
				if _, err := cache.Get(t.Context(), popular, browse); dems.CodeOf(err) != code || cache.cachedPage(popular) != nil {
					t.Errorf("%v, want %s", err, code)
				}
			}

			if s.asked.Load() != wantFetches {
				t.Errorf("after %s the cluster was asked %d times", code, s.asked.Load())
			}
		}
	})
}

func TestPageIsShownWhileItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay time.Duration
		cache, _ := newCache(func(context.Context) error { time.Sleep(delay); return nil })
		first, _ := cache.Get(t.Context(), popular, browse)
		if cache.cachedPage(popular) != first {
			t.Error("a new page is not at hand")
		}

		time.Sleep(renewalAge)
		if cache.cachedPage(popular) != nil {
			t.Error("nobody is made to renew the page")
		}

		delay = time.Second
		renewed := make(chan *Page)
		go func() {
			page, _ := cache.Get(t.Context(), popular, browse)
			renewed <- page
		}()

		time.Sleep(maxAge - renewalAge - time.Nanosecond)
		if cache.cachedPage(popular) != first {
			t.Error("others wait for the renewal")
		}
		time.Sleep(time.Nanosecond)
		if cache.cachedPage(popular) != nil {
			t.Error("a page is shown for too long")
		}

		joined, _ := cache.Join(t.Context(), popular)
		// The renewed page comes from the second fetch. Its events are the same, so its ETag is too.
		if second := <-renewed; joined != second || second.Sequence[0] != "2" || second.Tag[0] != first.Tag[0] {
			t.Errorf("the same events have the sequence %s and the tag %s, after %s", second.Sequence, second.Tag, first.Tag)
		}
	})
}

// The source declines an expensive page to requests with a small budget (cost.Briefly). The first two requests share
// that error. The third has no such limit and fetches the page, which the fourth then shares.
func TestLongPageIsSharedOnceItIsMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, s := newCache(func(ctx context.Context) error {
			if cost.IsBrief(ctx) {
				return cost.ErrLong
			}
			return nil
		})

		brief := cost.Briefly(t.Context())
		for step, ctx := range []context.Context{brief, brief, t.Context(), brief} {
			if _, err := cache.Get(ctx, popular, browse); errors.Is(err, cost.ErrLong) != (step < 2) {
				t.Errorf("request %d: %v", step, err)
			}
		}
		if s.asked.Load() != 2 {
			t.Errorf("the cluster was asked %d times", s.asked.Load())
		}
	})
}

// A flood of queries that are each sent once doesn't evict a page that several requests have used.
func TestEverNewQueriesDisplaceNoCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, _ := newCache(func(context.Context) error { return nil })
		flood := func(prefix string) {
			for i := range 2 * maxPages {
				_, _ = cache.Get(t.Context(), Key{Query: prefix + strconv.Itoa(i)}, browse)
			}
		}

		flood("before")
		page, _ := cache.Get(t.Context(), popular, browse)
		shared := cache.cachedPage(popular)
		flood("after")

		if shared != page || cache.cachedPage(popular) != page || len(cache.held) > maxPages {
			t.Errorf("the page is not shared, or %d are kept", len(cache.held))
		}
	})
}

func TestRequestsThatAwaitExpiryShareTheNextPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, s := newCache(func(context.Context) error {
			time.Sleep(time.Millisecond)
			return nil
		})

		var crowd sync.WaitGroup
		for range 1000 { // within 100 ms
			time.Sleep(100 * time.Microsecond)
			crowd.Go(func() {
				before := s.asked.Load()
				awaitErr := cache.AwaitExpiry(t.Context(), popular)
				page, err := cache.Get(t.Context(), popular, browse)
				if err := errors.Join(awaitErr, err); err != nil {
					t.Error(err)
				} else if number, _ := strconv.ParseUint(page.Sequence[0], 10, 64); number <= before {
					t.Errorf("page %d was asked for before the request", number)
				}
			})
		}
		crowd.Wait()

		// A fetch takes 1 ms, so there is one every costRatio ms during the 100 ms, and at most one more at each end.
		if asked := s.asked.Load(); asked > 2+100/costRatio {
			t.Errorf("the cluster was asked %d times", asked)
		}
	})
}

// A page can be renewed while a request awaits its expiry. Join must not give that request the old page.
func TestJoinAfterExpiryGetsNoOlderPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, _ := newCache(func(context.Context) error {
			time.Sleep(renewalAge / 2)
			return nil
		})
		old, _ := cache.Get(t.Context(), popular, browse)
		awaited := cache.held[popular]

		time.Sleep(renewalAge / 2) // with the time of its fetch, the page has reached renewalAge
		go func() { _, _ = cache.Get(t.Context(), popular, browse) }()
		synctest.Wait()
		if cache.cachedPage(popular) != old {
			t.Fatal("the old page is not served during its renewal")
		}

		cache.forget(popular, awaited) // the last step of AwaitExpiry
		if page, err := cache.Join(t.Context(), popular); page == nil || page == old {
			t.Errorf("Join returns %v, %v, want the new page", page, err)
		}
	})
}
