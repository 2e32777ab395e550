package feed

import (
	"context"
	"iter"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/stored/bookmark"
)

const (
	// maxScanned is about how many facts a filtered request scans at most. The limit is checked between segments.
	maxScanned = 100_000
	// ChangesAtOnce is the most changes that a page holds in memory. A longer page is read from the history twice: once
	// to find its end, and again while the caller iterates over it.
	ChangesAtOnce = 256
	// unfilteredAtOnce is the limit that applies instead of ChangesAtOnce to a page without a filter. Such a page needs
	// no search, so reading it twice is cheaper than holding more changes in memory.
	unfilteredAtOnce = 16
)

// Changes implements frontend.Core.Changes.
func (f *Follower) Changes(ctx context.Context, query Query) (Page, error) {
	deadline := time.Now().Add(query.Wait)
	id, err := f.clusterID(ctx)
	if err != nil {
		return Page{}, err
	}

	clusterID := id.String()
	if query.Frugal && query.Check == "" { // verify would load the previous segment to compute one
		query.Check = bookmark.OfCluster(clusterID)
	}
	if err := checkCluster(clusterID, query.After, query.Check); err != nil {
		return Page{Cluster: id}, err
	}

	history, after, err := f.begin(ctx, &query)
	if err != nil {
		return Page{Cluster: id}, err
	}
	afterCheck, err := f.verify(ctx, history, clusterID, after, query.Check)
	if err != nil {
		return Page{Cluster: id}, err
	}

	var restored dems.Position
	if query.Start == StartOldest {
		if restored, err = f.restoredAfter(ctx, after); err != nil {
			return Page{Cluster: id}, err
		}
	}

	found := &scan{filter: query.Filter, limit: max(query.Limit, 1), bounded: !query.Filter.IsZero(), at: after, pool: streamed}
	if query.Frugal {
		found.endsWithSegment, found.pool = true, frugal
	}
	for {
		err = f.scan(ctx, history, found)
		if dems.CodeOf(err) == dems.Unavailable && found.count > 0 {
			break // no node can provide a segment, so this page stops before it, and the next page gets the error
		}
		if err != nil {
			return Page{Cluster: id}, err
		}
		if found.count > 0 || found.stopsShort(history) || !time.Now().Before(deadline) {
			break
		}

		// Nothing has matched yet, and the caller is willing to wait for new changes.
		history, err = f.later(ctx)
		if err == nil && found.at != history.end { // the cluster may have been rolled back meanwhile
			_, err = f.verify(ctx, history, clusterID, found.at, found.check(clusterID, afterCheck))
		}
		if err != nil {
			return Page{Cluster: id}, err
		}
	}

	// A consumer that reads long pages is catching up, and will soon need the segment after its current one.
	if ahead := history.sealedAfter(found.at); found.count > ChangesAtOnce && len(ahead) > 1 && !query.Frugal {
		f.segments.prefetch(&ahead[0], &ahead[1])
	}

	return Page{
		Cluster: id, After: after, End: found.at, Count: found.count, More: found.stopsShort(history),
		AfterCheck: afterCheck, EndCheck: found.check(clusterID, afterCheck),
		Changes: f.changesOf(ctx, found), Restored: restored, CheckedFrom: dems.Position{Index: history.origin.CheckedFrom},
	}, nil
}

// restoredAfter returns the position at which the cluster was restored, or zero unless that is later than floor.
func (f *Follower) restoredAfter(ctx context.Context, floor dems.Position) (dems.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	var origin cluster.BackupID
	_, isConfirmed := f.members.Await(ctx, func(v *members.View) bool {
		return slices.ContainsFunc(v.Voters, func(n *members.Node) bool {
			origin = n.Peer().Status.Backup
			return v.MostReport(func(status *cluster.NodeStatus) bool { return status.Backup == origin })
		})
	})
	switch {
	case !isConfirmed:
		return dems.Position{}, f.members.Unavailable()
	case origin.Index == 0 || origin.Index < floor.Index:
		return dems.Position{}, nil
	}
	// The entry after the backup's last is the restore itself, which is no change.
	return dems.Position{Index: origin.Index + 1}, nil
}

// clusterID waits until the cluster has reached the floor, and returns its ID.
func (f *Follower) clusterID(ctx context.Context) (cluster.ID, error) {
	if err := f.level.RequireFloor(ctx); err != nil {
		return cluster.ID{}, err
	}
	if topology := &f.members.View().Configuration.Topology; topology.HasID() {
		return topology.Cluster, nil
	}

	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	// A restored cluster has no ID until its first leader has chosen one.
	view, ok := f.members.Await(ctx, func(v *members.View) bool { return v.Configuration.Topology.HasID() })
	if !ok {
		return cluster.ID{}, f.members.Unavailable()
	}
	return view.Configuration.Topology.Cluster, nil
}

// begin returns the history from which query is answered, and the position after which its page begins.
func (f *Follower) begin(ctx context.Context, query *Query) (*knownHistory, dems.Position, error) {
	if query.Continues {
		return f.known.Load(), query.After, nil
	}

	history, err := f.fresh(ctx)
	switch {
	case err != nil:
		return nil, dems.Position{}, err
	case query.Start == StartOldest:
		return history, history.floor(), nil
	case query.Start == StartRecent:
		after, err := f.beforeRecent(ctx, history, &query.Filter, query.Recent)
		return history, after, err
	}

	history, err = f.reach(ctx, history, query.After)
	return history, query.After, err
}

// reach returns a history that extends to the log index of the position at: either history itself, or a newer version.
// It returns HistoryGone if the cluster has not reached that index. history must come from fresh. Every position that
// any front end has returned was confirmed by a majority, so a valid position cannot lie beyond history.appliedAtMost.
func (f *Follower) reach(ctx context.Context, history *knownHistory, at dems.Position) (*knownHistory, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	for at.Index > max(history.end.Index, history.applied) {
		if at.Index > history.appliedAtMost {
			return nil, LostPosition{dems.Errorf(dems.HistoryGone, "The position %s does not exist in this cluster, whose history "+
				"ends at %s. If the cluster was restored or rolled back, start again from GET /v1/export.", at, history.end)}
		}

		var err error
		history, err = f.later(ctx) // only a minority reports having applied the index, so wait and ask again
		if err != nil {
			return nil, err
		}
	}
	return history, nil
}

// beforeRecent returns the position that precedes the newest changes that match filter. wanted is the number of those
// changes. If there are fewer, the position precedes all of them. It searches back through at most about maxScanned
// facts, so that one scan from the returned position reaches the end of history.
func (f *Follower) beforeRecent(
	ctx context.Context, history *knownHistory, filter *dems.ChangeFilter, wanted int,
) (dems.Position, error) {
	if wanted <= 0 {
		return history.end, nil
	}

	// after goes through changes backwards, and decrements wanted for each match. Once wanted is 0, it returns the
	// position of the next older change, if there is one in changes.
	after := func(changes []dems.Change) (_ dems.Position, found bool) {
		for i := range slices.Backward(changes) {
			if wanted == 0 {
				return changes[i].ID, true
			}
			if filter.Matches(&changes[i]) {
				wanted--
			}
		}
		return dems.Position{}, false
	}

	at, found := after(history.changes)
	scanned := uint64(0)
	for i := len(history.sealed) - 1; i >= 0 && !found; i-- {
		segment := &history.sealed[i]
		scanned += segment.Records
		if wanted == 0 || scanned >= maxScanned {
			return segment.LastChange, nil
		}

		_, err := f.visit(ctx, segment, filter, streamed, func(changes []dems.Change) { at, found = after(changes) })
		if err != nil {
			return dems.Position{}, err
		}
	}
	if !found {
		return history.floor(), nil
	}
	return at, nil
}

// visit calls consume with the changes of segment, which is sealed. It first consults the segment's mentions, an index
// of the customers and events in it. If they show that no change can match filter, visit does not call consume, and
// returns them as skipped. They include the segment's last position, so the caller can move past it.
func (f *Follower) visit(
	ctx context.Context, segment *cluster.Segment, filter *dems.ChangeFilter, in pool, consume func([]dems.Change),
) (skipped *mentions, err error) {
	if !filter.IsZero() {
		known, err := f.segments.mentionsOf(ctx, segment)
		if err != nil || !known.mayMatch(filter) {
			return known, err
		}
	}

	// There are many customers, and each needs only a few changes from a segment. Their segments go into the cache's
	// small pool (visited) instead of its large one (streamed), so that they do not evict those of consumers that read
	// the whole feed.
	if filter.Customer != (dems.UserID{}) {
		in = visited
	}
	cached, err := f.segments.get(ctx, segment, in)
	if err != nil {
		return nil, err
	}
	defer f.segments.release(cached)

	consume(cached.changes)
	return nil, nil
}

// scan is the state of a search for the changes of one page.
type scan struct {
	filter  dems.ChangeFilter
	limit   int  // the most changes that the page may have
	bounded bool // it stops after maxScanned facts

	endsWithSegment bool // it stops after one sealed segment
	pool            pool // for the segments that it reads

	at      dems.Position // the search has examined everything up to this position
	atTime  time.Time     // the time of the change at that position, if moved is set
	moved   bool          // at has advanced from where the search began
	scanned uint64        // facts in the sealed segments that it has passed
	count   int           // changes that have matched
	first   []dems.Change // the first of those, up to maxHeld; copies, so that a page keeps no segment in memory
}

// scan continues the search s until it is over, or reaches the end of history.
func (f *Follower) scan(ctx context.Context, history *knownHistory, s *scan) error {
	if err := history.checkKept(s.at); err != nil {
		return err
	}

	// sealedAfter also skips segments that have only rejected commands, and therefore no changes.
	for sealed := history.sealedAfter(s.at); len(sealed) > 0; sealed = history.sealedAfter(s.at) {
		if s.isOver() {
			return nil
		}

		skipped, err := f.visit(ctx, &sealed[0], &s.filter, s.pool, s.consume)
		if err != nil {
			return f.whyMissing(ctx, s.at, err)
		}

		s.scanned += sealed[0].Records
		if skipped != nil {
			s.at = skipped.last
			s.atTime = skipped.lastTime
			s.moved = true
		}
	}

	s.consume(history.changes)
	return nil
}

// check returns the check value for s.at, by which a later request detects a rollback (see verify). initial is the
// check value for the position at which the search began.
func (s *scan) check(clusterID, initial string) string {
	if !s.moved {
		return initial
	}
	return bookmark.OfChange(clusterID, s.at, s.atTime)
}

// isOver reports whether the page is full, or the search has done enough work for one request.
func (s *scan) isOver() bool {
	return s.count == s.limit || s.bounded && s.scanned >= maxScanned || s.endsWithSegment && s.scanned > 0
}

// stopsShort reports whether history has changes that the search has not examined.
func (s *scan) stopsShort(history *knownHistory) bool { return s.at.Compare(history.end) < 0 }

// maxHeld returns the most changes that the search keeps in s.first.
func (s *scan) maxHeld() int {
	if s.filter.IsZero() {
		return unfilteredAtOnce
	}
	return ChangesAtOnce
}

// consume examines changes, which are those of one segment, from s.at on. It counts the matches until the page is full.
func (s *scan) consume(changes []dems.Change) {
	changes = changesAfter(changes, s.at)
	maxHeld, examined := s.maxHeld(), 0

	if s.filter.IsZero() { // all changes match, so they can be counted without examining each
		examined = min(len(changes), s.limit-s.count)
		s.count += examined
		s.first = append(s.first, changes[:min(examined, maxHeld-len(s.first))]...)
	}
	for ; examined < len(changes) && s.count < s.limit; examined++ {
		if !s.filter.Matches(&changes[examined]) {
			continue
		}

		s.count++
		if len(s.first) < maxHeld {
			s.first = append(s.first, changes[examined])
		}
	}

	if examined > 0 {
		s.at = changes[examined-1].ID
		s.atTime = changes[examined-1].Time
		s.moved = true
	}
}

// whyMissing returns the error to report for failure, the error of fetching a segment. That is HistoryGone if changes
// that follow the position after have been trimmed meanwhile, and otherwise failure itself.
func (f *Follower) whyMissing(ctx context.Context, after dems.Position, failure error) error {
	history, err := f.fresh(ctx)
	if err == nil && history.checkKept(after) != nil {
		return history.checkKept(after)
	}
	return failure
}

// changesOf yields the changes that found has counted. It starts with those in found.first, and scans the history again
// for the rest, a few at a time.
func (f *Follower) changesOf(ctx context.Context, found *scan) iter.Seq2[*dems.Change, error] {
	return func(yield func(*dems.Change, error) bool) {
		some, left := found.first, found.count
		var buffer []dems.Change
		for {
			for i := range some {
				if !yield(&some[i], nil) {
					return
				}
			}

			left -= len(some)
			if left == 0 {
				return
			}

			next := &scan{filter: found.filter, pool: found.pool, at: some[len(some)-1].ID, first: buffer[:0]}
			next.limit = min(left, next.maxHeld())
			err := f.scan(ctx, f.known.Load(), next)
			if err == nil && next.count < next.limit { // changes that were counted no longer exist
				err = errRolledBack(found.at)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			some, buffer = next.first, next.first
		}
	}
}
