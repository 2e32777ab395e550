package feed

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/internal/program/crash"
	"dems/internal/stored/segment"
	"dems/internal/wait"
)

const (
	// streamedBytes bounds the sealed segments that a front end keeps, with their changes, for consumers that read on.
	// Each needs two, and would fetch them again and again if they were dropped.
	streamedBytes = 64 << 20
	// visitedBytes bounds those in which somebody has only looked something up, such as one customer's news.
	visitedBytes = 6 << 20
	// mentionsBytes bounds the mentions of segments. That is several times what one filtered request looks at.
	mentionsBytes = 4 << 20
	// maxSegmentLoads is how many old segments are fetched at once. More wait, so consumers that catch up
	// cannot take all processors or the connections to the nodes.
	maxSegmentLoads = 4
	// maxPrefetchBytes is the largest segment that is fetched before a consumer asks for it. Only an entry with very
	// many facts makes a larger one.
	maxPrefetchBytes = 2 * cluster.SegmentBytes
	// fetchTimeout bounds fetching one segment, or one part of an export, from all nodes together.
	fetchTimeout = 8 * time.Second
	// fetchPatience is how long a node may take for it until the next one is asked, too.
	fetchPatience = 250 * time.Millisecond
)

// segmentCache fetches sealed segments and keeps those that were used last. Consumers share each fetch.
type segmentCache struct {
	members   *members.Tracker
	workers   *work.Group
	logger    *slog.Logger
	sources   sources
	loads     chan struct{}                 // holds one for each fetch, up to maxSegmentLoads
	open      atomic.Uint64                 // number of the open segment
	failures  condition.Set[uint64]         // to fetch a segment, by its number
	incorrect condition.Set[cluster.NodeID] // copies of segments

	mu           sync.Mutex
	held         map[uint64]*cachedSegment // by number
	pools        [poolCount]segmentPool
	mentions     map[cluster.Digest]*mentions // they outlast their segments
	mentionBytes int
	// spare is the memory for changes of a segment that was dropped. Fresh memory for each segment would take a quarter
	// of the time of a consumer that catches up.
	spare []dems.Change
}

// pool says why a segment is kept. Segments compete only with those of their pool.
type pool uint8

const (
	visited pool = iota
	streamed
	poolCount
)

// segmentPool is some loaded segments.
type segmentPool struct {
	used            list.List // of their numbers, the longest unused first
	bytes, maxBytes int
}

// cachedSegment is a segment that has its contents, or an error, once ready is closed.
type cachedSegment struct {
	ready   chan struct{}
	digest  cluster.Digest // after a history has gone back, a number can mean another segment
	facts   []byte
	changes []dems.Change
	// mentions searches the changes once, for all who have asked meanwhile.
	mentions func() *mentions
	size     int // about how much memory facts and changes take
	err      error
	use      *list.Element // nil until it is loaded; the cache's lock guards it
	pool     pool          // the last in their order for which somebody has asked; likewise
	readers  int           // that have got it and not released it; likewise
}

// decode fills in the changes and the size. It reuses the memory of the changes if that fits. Keys, names and texts
// take as much memory as their facts.
func (s *cachedSegment) decode(records uint64) error {
	if room := uint64(cap(s.changes)); room < records || room > 2*records {
		s.changes = make([]dems.Change, 0, records+records/16) // the next segment may have a few more
	}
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

	clear(s.changes[len(s.changes):cap(s.changes)]) // former changes would keep what they point to
	s.mentions = sync.OnceValue(func() *mentions { return mentionsOf(s.changes) })
	return nil
}

// attachedBytes returns the memory to which a change points, apart from text. An element of a list takes
// many times as much as its encoding.
func attachedBytes(change *dems.Change) int {
	size := bytesOf(change.Affected) + bytesOf(change.Effects) + bytesOf(change.Holders)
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
	return size
}

func bytesOf[T any](list []T) int { return cap(list) * int(unsafe.Sizeof(list[0])) }

func newSegmentCache(tracker *members.Tracker, group *work.Group, logger *slog.Logger) *segmentCache {
	return &segmentCache{
		members: tracker, workers: group, logger: logger, loads: make(chan struct{}, maxSegmentLoads),
		held: map[uint64]*cachedSegment{}, mentions: map[cluster.Digest]*mentions{},
		pools: [...]segmentPool{visited: {maxBytes: visitedBytes}, streamed: {maxBytes: streamedBytes}},
	}
}

// get returns the segment that a majority has described. Its changes stay valid until the caller releases it.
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

// mentionsOf returns the mentions of a segment. It gets the segment only if they are not known.
func (c *segmentCache) mentionsOf(ctx context.Context, described *cluster.Segment) (*mentions, error) {
	const entryBytes = 128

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
		if c.mentionBytes += size; c.mentionBytes > mentionsBytes { // most are of segments that nobody looks at any more
			c.mentions, c.mentionBytes = map[cluster.Digest]*mentions{}, size
		}
		c.mentions[described.Digest] = known
	}
	return known, nil
}

// prefetch begins to load the next segment while a consumer reads the current one. It does nothing if it sees that old
// segments are being fetched, or if one of the two is so large that it could push the other out of the cache.
func (c *segmentCache) prefetch(current, next *cluster.Segment) {
	if len(c.loads) == 0 && max(current.Bytes, next.Bytes) <= maxPrefetchBytes {
		c.release(c.find(next, streamed))
	}
}

// release says that the caller of get reads the changes no more. Copies of them stay valid. Without the call, their
// memory is only not reused.
func (c *segmentCache) release(cached *cachedSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached.readers--
}

// find returns the entry of a segment. It has a new one loaded, also if the caller leaves.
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
	if cached != nil && cached.use != nil {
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

// keep adds a segment that was loaded. A failure is not kept.
func (c *segmentCache) keep(number uint64, cached *cachedSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.held[number] != cached { // another has taken its number meanwhile
		return
	}
	if cached.err != nil {
		delete(c.held, number)
		return
	}
	c.addToPoolLocked(number, cached)
}

// addToPoolLocked makes a segment the newest of its pool, and drops others until it fits.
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

// load takes a segment from any node whose copy has the confirmed digest.
func (c *segmentCache) load(ctx context.Context, described *cluster.Segment, into *cachedSegment) (err error) {
	// Live consumers need the segments that were just sealed, and must not wait behind those that catch up.
	if described.Number+maxSegmentLoads < c.open.Load() {
		select {
		case c.loads <- struct{}{}:
			defer func() { <-c.loads }()
		case <-ctx.Done():
			return errStopping()
		}
	}

	question := func(ctx context.Context, n *members.Node) ([]byte, error) { return c.ask(ctx, n, described) }
	into.facts, err = c.sources.fetch(ctx, c.members.View().Voters, question)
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

// ask returns the facts of one node's copy of a segment, if they are the described ones.
func (c *segmentCache) ask(ctx context.Context, n *members.Node, described *cluster.Segment) ([]byte, error) {
	packed, err := n.Replica.Segment(ctx, described.Number)
	if err != nil {
		return nil, err
	}

	facts, err := segment.Unpack(packed, *described)
	if err != nil {
		c.incorrect.Of(n.Name()).Occur(c.logger, slog.LevelWarn, "a node returned an incorrect history segment",
			"node", n.Name(), "segment", described.Number, "error", err)
	}
	return facts, err
}

// sources fetches data that one node is enough for, because a majority has confirmed its digest.
type sources struct {
	last atomic.Pointer[members.Node] // has given the last data
}

// fetch returns the first data that a node gives without an error. It begins with the node that gave the last
// data, and asks the next one when one fails or is slow.
func (s *sources) fetch(
	ctx context.Context, nodes []*members.Node, question func(context.Context, *members.Node) ([]byte, error),
) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	first := max(0, slices.Index(nodes, s.last.Load()))
	nodes = slices.Concat(nodes[first:], nodes[:first])
	failed := make([]wait.Signal, len(nodes))
	for i := range failed {
		failed[i] = wait.NewSignal()
	}

	inTurn := func(ctx context.Context, n *members.Node) members.Answer[[]byte] {
		turn := slices.Index(nodes, n)
		if turn > 0 && !failed[turn-1].Wait(ctx, time.Duration(turn)*fetchPatience) {
			return members.Answer[[]byte]{Err: ctx.Err()}
		}

		data, err := question(ctx, n)
		if err != nil {
			failed[turn].Set()
		}
		return members.Answer[[]byte]{Value: data, Err: err}
	}

	failures := errors.New("no node can provide it")
	for n, got := range ask.All(ctx, nodes, inTurn) {
		if got.Err == nil {
			s.last.Store(n)
			return got.Value, nil
		}
		failures = fmt.Errorf("%w; %s: %w", failures, n.Name(), got.Err)
	}
	return nil, failures
}
