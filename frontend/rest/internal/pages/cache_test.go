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

// atHand returns the page that Join gives without waiting, or nil.
func (p *Cache) atHand(key Key) *Page {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	page, _ := p.Join(ctx, key)
	return page
}

var hot, browse = Key{Query: "hot"}, dems.Browse{Limit: 1}

func TestRefusalForTheLevelIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, want := range map[dems.Code]uint64{dems.Unavailable: 1, dems.UpgradeRequired: 2} {
			cache, s := newCache(func(context.Context) error { return &dems.Error{Code: code} })
			for range 2 {
				if _, err := cache.Get(t.Context(), hot, browse); dems.CodeOf(err) != code || cache.atHand(hot) != nil {
					t.Errorf("%v, want %s", err, code)
				}
			}

			if s.asked.Load() != want {
				t.Errorf("after %s the cluster was asked %d times", code, s.asked.Load())
			}
		}
	})
}

func TestPageIsShownWhileItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay time.Duration
		cache, _ := newCache(func(context.Context) error { time.Sleep(delay); return nil })
		first, _ := cache.Get(t.Context(), hot, browse)
		if cache.atHand(hot) != first {
			t.Error("a new page is not at hand")
		}

		time.Sleep(renewalAge)
		if cache.atHand(hot) != nil {
			t.Error("nobody is made to renew the page")
		}

		delay = time.Second
		renewed := make(chan *Page)
		go func() {
			page, _ := cache.Get(t.Context(), hot, browse)
			renewed <- page
		}()

		time.Sleep(maxAge - renewalAge - time.Nanosecond)
		if cache.atHand(hot) != first {
			t.Error("others wait for the renewal")
		}
		time.Sleep(time.Nanosecond)
		if cache.atHand(hot) != nil {
			t.Error("a page is shown for too long")
		}

		joined, _ := cache.Join(t.Context(), hot)
		if second := <-renewed; joined != second || second.Sequence[0] != "2" || second.Tag[0] != first.Tag[0] {
			t.Errorf("the same events have the sequence %s and the tag %s, after %s", second.Sequence, second.Tag, first.Tag)
		}
	})
}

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
			if _, err := cache.Get(ctx, hot, browse); errors.Is(err, cost.ErrLong) != (step < 2) {
				t.Errorf("request %d: %v", step, err)
			}
		}
		if s.asked.Load() != 2 {
			t.Errorf("the cluster was asked %d times", s.asked.Load())
		}
	})
}

func TestEverNewQueriesDisplaceNoCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, _ := newCache(func(context.Context) error { return nil })
		flood := func(prefix string) {
			for i := range 2 * maxPages {
				_, _ = cache.Get(t.Context(), Key{Query: prefix + strconv.Itoa(i)}, browse)
			}
		}

		flood("before")
		page, _ := cache.Get(t.Context(), hot, browse)
		shared := cache.atHand(hot)
		flood("after")

		if shared != page || cache.atHand(hot) != page || len(cache.held) > maxPages {
			t.Errorf("the page is not shared, or %d are kept", len(cache.held))
		}
	})
}

func TestThoseWhoOutlastAPageShareTheNext(t *testing.T) {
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
				outlasted := cache.AwaitExpiry(t.Context(), hot)
				page, err := cache.Get(t.Context(), hot, browse)
				if err := errors.Join(outlasted, err); err != nil {
					t.Error(err)
				} else if number, _ := strconv.ParseUint(page.Sequence[0], 10, 64); number <= before {
					t.Errorf("page %d was asked for before the request", number)
				}
			})
		}
		crowd.Wait()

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
		old, _ := cache.Get(t.Context(), hot, browse)
		awaited := cache.held[hot]

		time.Sleep(renewalAge / 2)
		go func() { _, _ = cache.Get(t.Context(), hot, browse) }()
		synctest.Wait()
		if cache.atHand(hot) != old {
			t.Fatal("the old page is not served during its renewal")
		}

		cache.forget(hot, awaited) // the last step of AwaitExpiry
		if page, err := cache.Join(t.Context(), hot); page == nil || page == old {
			t.Errorf("Join returns %v, %v, want the new page", page, err)
		}
	})
}
