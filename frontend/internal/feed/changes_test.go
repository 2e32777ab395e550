package feed

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/work"
)

// loadedSegment returns a segment with some changes, as the cache holds it. The pool "streamed" is the part of the
// cache for segments that are read in sequence, and holds up to streamedBytes.
func loadedSegment(changes []dems.Change) *cachedSegment {
	cached := &cachedSegment{ready: make(chan struct{}), changes: changes, pool: streamed}
	cached.mentions = func() *mentions { return mentionsOf(changes) }
	close(cached.ready)
	return cached
}

// drawFollower returns a follower with a random history, and all changes of that history. Every segment that has
// changes is already in its cache. Each segment claims to have a quarter of maxScanned facts.
func drawFollower(t *rapid.T) (f *Follower, all []dems.Change) {
	f = NewFollower(nil, nil, nil, nil, work.NewGroup(), nil)
	history := new(knownHistory)

	// 300 exceeds ChangesAtOnce.
	counts := rapid.SliceOfN(rapid.SampledFrom([]int{0, 1, 7, 300}), 1, 12).Draw(t, "changes by segment")
	for number, count := range counts {
		first := len(all)
		for range count {
			history.end = dems.Position{Index: uint64(1 + len(all)/3), Offset: uint32(len(all) % 3)} // three changes per log entry
			all = append(all, dems.Change{ID: history.end})
			// Every 100th is a conference, the rest are seminars.
			all[len(all)-1].Event.Type = dems.EventTypes[min(len(all)%100, 1)]
		}

		if number == len(counts)-1 { // the last segment is the open one
			history.changes = all[first:]
			break
		}

		described := cluster.Segment{Number: uint64(number), Records: maxScanned / 4, LastChange: history.end}
		described.Digest[0] = byte(number)
		history.sealed = append(history.sealed, described)
		if count > 0 {
			f.segments.held[described.Number] = loadedSegment(all[first:])
			f.segments.held[described.Number].digest = described.Digest
		}
	}

	f.known.Store(history)
	return f, all
}

func TestPagesHaveEachChangeOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f, all := drawFollower(t)
		filter := dems.ChangeFilter{Type: dems.EventType(rapid.IntRange(0, 3).Draw(t, "type"))} // 0: no filter
		limit := rapid.SampledFrom([]int{7, ChangesAtOnce, ChangesAtOnce + 1, 1000}).Draw(t, "limit")

		var got, want []dems.Position
		for i := range all {
			if filter.Matches(&all[i]) {
				want = append(want, all[i].ID)
			}
		}

		history, at := f.known.Load(), dems.Position{}
		for more := true; more; {
			found := &scan{filter: filter, limit: limit, bounded: !filter.IsZero(), at: at}
			if err := f.scan(t.Context(), history, found); err != nil {
				t.Fatal(err)
			}
			if found.count > limit || len(found.first) > ChangesAtOnce || found.bounded && found.scanned > maxScanned {
				t.Fatalf("%d changes, %d in memory, after %d facts", found.count, len(found.first), found.scanned)
			}

			for change, err := range f.changesOf(t.Context(), found) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, change.ID)
			}

			more = found.stopsShort(history)
			// Every page has to advance, and only a filtered one may stop below its limit.
			if more && (found.at == at || filter.IsZero() && found.count < limit) {
				t.Fatalf("the page after %v ends early at %v, with %d changes", at, found.at, found.count)
			}
			at = found.at
		}

		if !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	})
}

func TestCacheDropsTheSegmentThatWasUsedLongestAgo(t *testing.T) {
	cache := newSegmentCache(nil, nil, work.NewGroup(), nil)
	add := func(number uint64) {
		cache.held[number] = loadedSegment(nil)
		cache.held[number].size = streamedBytes / 4
		cache.keep(number, cache.held[number])
	}

	for number := range uint64(4) {
		add(number)
	}
	cache.find(&cluster.Segment{Number: 0}, streamed) // uses segment 0, so that 1 is the oldest
	add(4)
	if len(cache.held) != 4 || cache.held[1] != nil {
		t.Errorf("the cache has %d segments; segment 1: %v", len(cache.held), cache.held[1] != nil)
	}

	cache.clear()
	if len(cache.held) != 0 || cache.pools[streamed].bytes != 0 {
		t.Errorf("a cleared cache has %d segments and %d bytes", len(cache.held), cache.pools[streamed].bytes)
	}
}

// Each segment fills the pool, so the second evicts the first. The cache keeps the evicted slice for reuse (spare), but
// only if its reader has released it.
func TestChangesThatAreBeingReadAreNotOverwritten(t *testing.T) {
	for _, isReleased := range []bool{false, true} {
		cache := newSegmentCache(nil, nil, work.NewGroup(), nil)
		for number := range uint64(2) {
			cache.held[number] = loadedSegment(make([]dems.Change, 1))
			cache.held[number].size = streamedBytes
			cache.keep(number, cache.held[number])

			cached, err := cache.get(t.Context(), &cluster.Segment{Number: number}, streamed)
			if err == nil && isReleased {
				cache.release(cached)
			}
		}

		if isReused := cache.spare != nil; isReused != isReleased || len(cache.held) != 1 {
			t.Errorf("released: %v, reused: %v, %d segments", isReleased, isReused, len(cache.held))
		}
	}
}

// Both segments are cached already, and segment 0 was used last. So a prefetch shows only in that segment 1 moves to
// the back of the list of used segments. It must not leave a reader behind.
func TestNextSegmentIsFetchedAheadOnlyIfThatIsCheap(t *testing.T) {
	for name, c := range map[string]struct {
		bytes    uint64
		loads    int // other fetches in progress
		wantLoad bool
	}{
		"usual segments":      {bytes: cluster.SegmentBytes, wantLoad: true},
		"a very large one":    {bytes: maxPrefetchBytes + 1},
		"other loads run now": {bytes: cluster.SegmentBytes, loads: 1},
	} {
		cache := newSegmentCache(nil, nil, work.NewGroup(), nil)
		for number := range uint64(2) {
			cache.held[number] = loadedSegment(nil)
			cache.keep(number, cache.held[number])
		}
		for range c.loads {
			cache.loads <- struct{}{}
		}
		cache.find(&cluster.Segment{Number: 0}, streamed)

		cache.prefetch(&cluster.Segment{Number: 0}, &cluster.Segment{Number: 1, Bytes: c.bytes})
		if isWanted := cache.pools[streamed].used.Back().Value == uint64(1); isWanted != c.wantLoad || cache.held[1].readers != 0 {
			t.Errorf("%s: the next segment was asked for: %v, and has %d readers", name, isWanted, cache.held[1].readers)
		}
	}
}
