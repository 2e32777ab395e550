package feed

import (
	"container/list"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/hedge"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/program/condition"
	"dems/internal/program/crash"
	"dems/internal/stored/segment"
)

const (
	// streamedBytes limits the memory of the streamed pool. Each consumer that is catching up needs two segments, the
	// current and the next, and would fetch them repeatedly if they were evicted.
	streamedBytes = 64 << 20
	// visitedBytes limits the memory of the visited pool.
	visitedBytes = 6 << 20
	// mentionsBytes limits the memory for the segments' indexes of customers and events (see mentions). It is enough for
	// several times as many segments as one filtered request scans.
	mentionsBytes = 4 << 20
	// maxSegmentLoads is how many old segments are fetched at the same time. Other fetches wait, so that consumers that
	// are catching up cannot occupy all processors, or the connections to the nodes.
	maxSegmentLoads = 4
	// maxPrefetchBytes is the largest segment that is fetched before a consumer asks for it. Only an entry with very
	// many facts makes a larger one.
	maxPrefetchBytes = 2 * cluster.SegmentBytes
	// fetchTimeout bounds fetching one segment, or one part of an export, from all nodes together.
	fetchTimeout = 8 * time.Second
)

// segmentCache fetches sealed segments, and keeps the most recently used ones. Consumers that need the same segment
// share one fetch.
type segmentCache struct {
	members   *members.Tracker
	judge     Judge
	workers   *work.Group
	logger    *slog.Logger
	sources   hedge.Sources
	loads     chan struct{}                 // semaphore for maxSegmentLoads
	open      atomic.Uint64                 // number of the open segment
	failures  condition.Set[uint64]         // logs segments that cannot be fetched, by number
	incorrect condition.Set[cluster.NodeID] // logs nodes that return incorrect segments

	mu           sync.Mutex
	held         map[uint64]*cachedSegment // by number; includes those that are being loaded
	pools        [poolCount]segmentPool
	mentions     map[cluster.Digest]*mentions // by the segment's digest; kept after the segment is evicted
	mentionBytes int                          // the approximate size of mentions
	// spare is the changes slice of an evicted segment, which the next segment reuses. Allocating a new one for each
	// segment would take a quarter of the time of a consumer that is catching up.
	spare []dems.Change
}

// pool says why a segment is cached. Each pool has its own memory limit, and a segment evicts only others of its pool.
type pool uint8

const (
	visited  pool = iota // needed only for a lookup, such as one customer's changes
	frugal               // read with Query.Frugal; it has no room, so it keeps only the latest segment
	streamed             // read in sequence, by a consumer of the feed or of a city log
	poolCount
)

// segmentPool is the LRU list of the loaded segments in one pool.
type segmentPool struct {
	used            list.List // segment numbers, the least recently used first
	bytes, maxBytes int
}

// cachedSegment is an entry of the cache. Its contents, or err, are set once ready is closed.
type cachedSegment struct {
	ready   chan struct{}
	digest  cluster.Digest // after a rollback, the same number can belong to a different segment
	facts   []byte
	changes []dems.Change
	// mentions computes the segment's mentions on the first call, and shares them with all later callers.
	mentions func() *mentions
	size     int // about how much memory facts and changes take
	err      error
	use      *list.Element // its element in segmentPool.used; nil until it is loaded; segmentCache.mu guards it
	pool     pool          // streamed once any caller has asked for that pool; segmentCache.mu guards it
	readers  int           // callers of get that have not called release; segmentCache.mu guards it
}

// decode fills in s.changes and s.size from s.facts. records is the number of facts. It reuses the memory of s.changes
// if that is neither too small nor much too large.
func (s *cachedSegment) decode(records uint64) error {
	if room := uint64(cap(s.changes)); room < records || room > 2*records {
		s.changes = make([]dems.Change, 0, records+records/16) // the next segment may have a few more
	}
	// The facts count twice, because the strings in the decoded changes take about as much memory as the facts do.
	s.size = 2*len(s.facts) + bytesOf(s.changes)

	for fact, err := range cluster.Facts(s.facts) {
		if err != nil {
			return err
		}
		if change, changed := fact.Change(); changed {
			s.changes = append(s.changes, change)
			s.size += attachedBytes(&change)
		}
	}

	clear(s.changes[len(s.changes):cap(s.changes)]) // leftovers in reused memory would keep their data from being freed
	s.mentions = sync.OnceValue(func() *mentions { return mentionsOf(s.changes) })
	return nil
}

// attachedBytes estimates the memory that change points to, apart from strings. The size of the facts does not cover
// it, because a decoded element of a list takes many times as much memory as its encoding.
func attachedBytes(change *dems.Change) int {
	size := bytesOf(change.Affected) + bytesOf(change.Effects) + bytesOf(change.Holders) + bytesOf(change.Waitlist)
	size += bytesOf(change.OrderItems()) + bytesOf(change.Orders) + bytesOf(change.Dropped) + bytesOf(change.Regrouped)
	for _, order := range change.Orders {
		size += bytesOf(order.Items)
		for _, item := range order.Items {
			size += bytesOf(item.Tickets)
		}
	}

	if change.Archived != nil {
		size += bytesOf(change.Archived.Orders)
	}
	if change.Patch != nil {
		size += int(unsafe.Sizeof(*change.Patch))
	}
	if change.Before != nil {
		size += int(unsafe.Sizeof(*change.Before))
	}
	if change.RemovedDetails != nil {
		size += int(unsafe.Sizeof(*change.RemovedDetails))
	}
	return size
}

func bytesOf[T any](list []T) int { return cap(list) * int(unsafe.Sizeof(list[0])) }

func newSegmentCache(tracker *members.Tracker, answers Judge, group *work.Group, logger *slog.Logger) *segmentCache {
	return &segmentCache{
		members: tracker, judge: answers, workers: group, logger: logger, loads: make(chan struct{}, maxSegmentLoads),
		sources: hedge.Sources{Workers: group, Judge: answers, Kind: cluster.SegmentRead},
		held:    map[uint64]*cachedSegment{}, mentions: map[cluster.Digest]*mentions{},
		pools: [...]segmentPool{visited: {maxBytes: visitedBytes}, streamed: {maxBytes: streamedBytes}},
	}
}

// get returns the contents of a sealed segment, and caches them. described is the segment's description, which a
// majority has confirmed, and in selects the pool. The changes stay valid until the caller calls release.
func (c *segmentCache) get(ctx context.Context, described *cluster.Segment, in pool) (*cachedSegment, error) {
	cached := c.find(described, in)
	select {
	case <-cached.ready:
		return cached, cached.err
	case <-ctx.Done():
		return nil, c.members.Unavailable()
	case <-c.workers.Done():
		return nil, errStopping()
	}
}

// mentionsOf returns the mentions of the segment that described refers to. It loads the segment only if they are not
// cached.
func (c *segmentCache) mentionsOf(ctx context.Context, described *cluster.Segment) (*mentions, error) {
	const entryBytes = 128 // the approximate overhead of one entry in c.mentions

	c.mu.Lock()
	known := c.mentions[described.Digest]
	c.mu.Unlock()
	if known != nil {
		return known, nil
	}

	cached, err := c.get(ctx, described, visited)
	if err != nil {
		return nil, err
	}
	known = cached.mentions()
	c.release(cached)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mentions[described.Digest] == nil {
		size := entryBytes + bytesOf(known.terms)
		// When the limit is reached, all mentions are dropped. Most of them belong to segments that are no longer
		// requested.
		c.mentionBytes += size
		if c.mentionBytes > mentionsBytes {
			c.mentions, c.mentionBytes = map[cluster.Digest]*mentions{}, size
		}
		c.mentions[described.Digest] = known
	}
	return known, nil
}

// prefetch begins to load next while a consumer reads current. It does nothing while other old segments are being
// fetched, or if one of the two is so large that it could evict the other.
func (c *segmentCache) prefetch(current, next *cluster.Segment) {
	if len(c.loads) == 0 && max(current.Bytes, next.Bytes) <= maxPrefetchBytes {
		c.release(c.find(next, streamed))
	}
}

// release tells the cache that a caller of get no longer reads cached.changes. Copies of the changes stay valid.
// Omitting the call is harmless, except that the slice is then never reused as spare.
func (c *segmentCache) release(cached *cachedSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached.readers--
}

// find returns the cache entry for the segment that described refers to, and counts the caller as a reader. If there is
// no entry, it adds one and starts to load it. The load continues even if the caller gives up.
func (c *segmentCache) find(described *cluster.Segment, in pool) *cachedSegment {
	c.mu.Lock()
	defer c.mu.Unlock()

	cached := c.held[described.Number]
	if cached != nil && cached.digest == described.Digest {
		cached.readers++
		isLoaded := cached.use != nil
		if isLoaded {
			c.removeFromPoolLocked(cached)
		}
		cached.pool = max(cached.pool, in)
		if isLoaded {
			c.addToPoolLocked(described.Number, cached)
		}
		return cached
	}
	if cached != nil && cached.use != nil { // the entry is from before a rollback
		c.dropLocked(described.Number)
	}

	cached = &cachedSegment{ready: make(chan struct{}), digest: described.Digest, changes: c.spare[:0], pool: in, readers: 1}
	c.spare = nil
	c.held[described.Number] = cached
	c.workers.Start(func(ctx context.Context) {
		cached.err = crash.Catch(c.logger, "a segment of the history", func() error { return c.load(ctx, described, cached) })
		c.keep(described.Number, cached)
		close(cached.ready)
	})
	return cached
}

// keep adds cached, whose load has finished, to its pool. If the load has failed, it removes the entry, so that the
// next caller tries again.
func (c *segmentCache) keep(number uint64, cached *cachedSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.held[number] != cached { // a rollback has replaced the entry meanwhile
		return
	}
	if cached.err != nil {
		delete(c.held, number)
		return
	}
	c.addToPoolLocked(number, cached)
}

// addToPoolLocked makes cached the most recently used segment of its pool, and evicts others until it fits.
func (c *segmentCache) addToPoolLocked(number uint64, cached *cachedSegment) {
	p := &c.pools[cached.pool]
	c.shrinkLocked(p, p.maxBytes-cached.size)
	cached.use = p.used.PushBack(number)
	p.bytes += cached.size
}

func (c *segmentCache) removeFromPoolLocked(cached *cachedSegment) {
	p := &c.pools[cached.pool]
	p.used.Remove(cached.use)
	p.bytes -= cached.size
}

// clear drops all segments that are loaded.
func (c *segmentCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.pools {
		c.shrinkLocked(&c.pools[i], 0)
	}
	c.spare = nil
}

func (c *segmentCache) shrinkLocked(p *segmentPool, bytes int) {
	for p.bytes > bytes && p.used.Len() > 0 {
		c.dropLocked(p.used.Front().Value.(uint64))
	}
}

func (c *segmentCache) dropLocked(number uint64) {
	dropped := c.held[number]
	c.removeFromPoolLocked(dropped)
	delete(c.held, number)

	if dropped.readers == 0 {
		c.spare = dropped.changes
	}
}

// load fetches the segment that described refers to, from any node whose copy has the confirmed digest. into is the
// cache entry that receives the decoded contents.
func (c *segmentCache) load(ctx context.Context, described *cluster.Segment, into *cachedSegment) (err error) {
	// The limit on concurrent loads applies only to old segments. Consumers that are up to date need the segments that
	// were just sealed, and must not wait behind those that are catching up.
	if described.Number+maxSegmentLoads < c.open.Load() {
		select {
		case c.loads <- struct{}{}:
			defer func() { <-c.loads }()
		case <-ctx.Done():
			return errStopping()
		}
	}

	question := func(ctx context.Context, n *members.Node) ([]byte, error) { return c.ask(ctx, n, described) }
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	into.facts, err = hedge.Fetch(ctx, &c.sources, c.sources.Order(c.members.View().Voters), question)
	if err != nil {
		c.failures.Of(described.Number).Report(c.logger, slog.LevelWarn,
			"no node could provide a history segment, so consumers of the change feed cannot get past it",
			"segment", described.Number, "error", err)
		return dems.Errorf(dems.Unavailable, "No node can provide the history from %s to %s right now. Try again later. "+
			"If GET /v1/cluster reports history_lost, an operator has to restore a copy of the missing history or trim it. "+
			"To continue without these changes, start again from GET /v1/export.", described.First, described.Last)
	}

	c.failures.Of(described.Number).Clear(c.logger, "the history segment is available again", "segment", described.Number)
	if err := into.decode(described.Records); err != nil {
		c.logger.Error("a history segment that a majority confirmed cannot be decoded", "segment", described.Number, "error", err)
		return &dems.Error{Code: dems.Internal}
	}
	return nil
}

// ask fetches a segment from n, and returns its facts. It fails if they do not match described.
func (c *segmentCache) ask(ctx context.Context, n *members.Node, described *cluster.Segment) ([]byte, error) {
	packed, err := n.Replica.Segment(ctx, described.Number)
	if err != nil {
		return nil, err
	}

	facts, err := segment.Unpack(packed, *described)
	if err != nil {
		c.incorrect.Of(n.Name()).Occur(c.logger, slog.LevelWarn, "a node returned an incorrect history segment",
			"node", n.Name(), "segment", described.Number, "error", err)
		c.judge.WrongRead(n.Incarnation(), cluster.Read{Kind: cluster.SegmentRead, Segment: *described}, otherThan("segment"))
	}
	return facts, err
}
