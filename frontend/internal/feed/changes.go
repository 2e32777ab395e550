package feed

import (
	"context"
	"iter"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/feature"
	"dems/internal/stored/bookmark"
)

const (
	// maxScanned is how many facts a filtered request looks at, give or take a segment.
	maxScanned = 100_000
	// ChangesAtOnce is how many changes a page holds in memory at most. A longer page is read twice: once to find
	// its end, and once while its consumer takes it.
	ChangesAtOnce = 256
	// unfilteredAtOnce takes its place in a page without a filter. To read that twice costs less than the memory for
	// more changes.
	unfilteredAtOnce = 16
)

// Changes is frontend.Feed.Changes.
func (f *Follower) Changes(ctx context.Context, query Query) (Page, error) {
	deadline := time.Now().Add(query.Wait)
	id, err := f.clusterID(ctx)
	if err != nil {
		return Page{}, err
	}

	clusterID := id.String()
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

	found := &scan{filter: query.Filter, limit: max(query.Limit, 1), bounded: !query.Filter.IsZero(), at: after}
	for {
		err = f.scan(ctx, history, found)
		if dems.CodeOf(err) == dems.Unavailable && found.count > 0 {
			break // the page ends before the segment that no node gives, and the next one gets the error
		}
		if err != nil {
			return Page{Cluster: id}, err
		}
		if found.count > 0 || found.stopsShort(history) || !time.Now().Before(deadline) {
			break
		}

		history, err = f.later(ctx)
		if err == nil && found.at != history.end { // the history may have gone back meanwhile
			_, err = f.verify(ctx, history, clusterID, found.at, found.check(clusterID, afterCheck))
		}
		if err != nil {
			return Page{Cluster: id}, err
		}
	}

	// A consumer that takes long pages is catching up, and soon needs the segment after the one in which it stands.
	if ahead := history.sealedAfter(found.at); found.count > ChangesAtOnce && len(ahead) > 1 {
		f.segments.prefetch(&ahead[0], &ahead[1])
	}

	return Page{
		Cluster: id, After: after, End: found.at, Count: found.count, More: found.stopsShort(history),
		AfterCheck: afterCheck, EndCheck: found.check(clusterID, afterCheck),
		Changes: f.changesOf(ctx, found),
	}, nil
}

// clusterID returns the ID of the cluster, or UpgradeRequired at level 1.
func (f *Follower) clusterID(ctx context.Context) (cluster.ID, error) {
	if id := f.members.View().Configuration.Topology.Cluster; !id.IsZero() {
		return id, nil
	}

	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	if err := f.require(ctx, feature.History); err != nil {
		return cluster.ID{}, err
	}

	// A restored cluster has no ID until its first leader has chosen one.
	view, ok := f.members.Await(ctx, func(v *members.View) bool { return v.Configuration.Topology.HasID() })
	if !ok {
		return cluster.ID{}, f.members.Unavailable()
	}
	return view.Configuration.Topology.Cluster, nil
}

// begin returns the history for a query, and the position after which its page begins.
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

// reach returns a history whose cluster has ordered a position, or HistoryGone if it has not. A position that
// any front end has given out was confirmed by a majority, so a fresh history has it.
func (f *Follower) reach(ctx context.Context, history *knownHistory, at dems.Position) (*knownHistory, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	for at.Index > max(history.end.Index, history.applied) {
		if at.Index > history.appliedAtMost {
			return nil, dems.Errorf(dems.HistoryGone, "The position %s does not exist in this cluster, whose history ends at %s. "+
				"If the cluster was restored or rolled back, start again from GET /v1/export.", at, history.end)
		}

		var err error
		history, err = f.later(ctx) // only some nodes say that they have applied it
		if err != nil {
			return nil, err
		}
	}
	return history, nil
}

// beforeRecent returns the position after which the newest changes follow that match, so many if there are.
// It goes back no further than a scan from there reaches.
func (f *Follower) beforeRecent(
	ctx context.Context, history *knownHistory, filter *dems.ChangeFilter, wanted int,
) (dems.Position, error) {
	if wanted <= 0 {
		return history.end, nil
	}

	// after returns the position before the wanted changes, if they begin after the first of changes.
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

		_, err := f.visit(ctx, segment, filter, func(changes []dems.Change) { at, found = after(changes) })
		if err != nil {
			return dems.Position{}, err
		}
	}
	if !found {
		return history.floor(), nil
	}
	return at, nil
}

// visit calls look with the changes of a sealed segment. If none can match filter, it returns their mentions instead.
func (f *Follower) visit(
	ctx context.Context, segment *cluster.Segment, filter *dems.ChangeFilter, consume func([]dems.Change),
) (skipped *mentions, err error) {
	if !filter.IsZero() {
		known, err := f.segments.mentionsOf(ctx, segment)
		if err != nil || !known.mayMatch(filter) {
			return known, err
		}
	}

	in := streamed
	if filter.Customer != (dems.UserID{}) { // visitors are many, and each wants a few changes of other segments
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

// scan is a search for the changes of a page.
type scan struct {
	filter  dems.ChangeFilter
	limit   int
	bounded bool // it stops after maxScanned facts

	at      dems.Position // it has looked at everything up to here
	atTime  time.Time     // of the change there
	moved   bool          // it has looked at a change
	scanned uint64        // facts in sealed segments
	count   int           // changes that match
	first   []dems.Change // of them, up to maxHeld; copies, so that a consumer keeps no segment in memory
}

// scan goes on with a search, until it stops or reaches the end of a history.
func (f *Follower) scan(ctx context.Context, history *knownHistory, s *scan) error {
	if err := history.checkKept(s.at); err != nil {
		return err
	}

	// Each step passes the segments that have only refusals.
	for sealed := history.sealedAfter(s.at); len(sealed) > 0; sealed = history.sealedAfter(s.at) {
		if s.isOver() {
			return nil
		}

		skipped, err := f.visit(ctx, &sealed[0], &s.filter, s.consume)
		if err != nil {
			return f.whyMissing(ctx, s.at, err)
		}

		s.scanned += sealed[0].Records
		if skipped != nil {
			s.at, s.atTime, s.moved = skipped.last, skipped.lastTime, true
		}
	}

	s.consume(history.changes)
	return nil
}

// check returns the check for the position that the search has reached, given that for its beginning.
func (s *scan) check(clusterID, initial string) string {
	if !s.moved {
		return initial
	}
	return bookmark.OfChange(clusterID, s.at, s.atTime)
}

// isOver reports whether the page is full, or the search has done enough work for one request.
func (s *scan) isOver() bool { return s.count == s.limit || s.bounded && s.scanned >= maxScanned }

// stopsShort reports whether a history has changes at which the search has not looked.
func (s *scan) stopsShort(history *knownHistory) bool { return s.at.Compare(history.end) < 0 }

// maxHeld returns how many changes the search holds.
func (s *scan) maxHeld() int {
	if s.filter.IsZero() {
		return unfilteredAtOnce
	}
	return ChangesAtOnce
}

// look takes the changes of one segment that are new and match, until the page is full.
func (s *scan) consume(changes []dems.Change) {
	changes = changesAfter(changes, s.at)
	maxHeld, examined := s.maxHeld(), 0

	if s.filter.IsZero() { // all match, so most need no look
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
		s.at, s.atTime, s.moved = changes[examined-1].ID, changes[examined-1].Time, true
	}
}

// whyMissing returns HistoryGone if a segment could not be fetched because it was trimmed meanwhile, and else
// the failure.
func (f *Follower) whyMissing(ctx context.Context, after dems.Position, failure error) error {
	history, err := f.fresh(ctx)
	if err == nil && history.checkKept(after) != nil {
		return history.checkKept(after)
	}
	return failure
}

// changesOf yields the changes that a search has counted.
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

			next := &scan{filter: found.filter, at: some[len(some)-1].ID, first: buffer[:0]}
			next.limit = min(left, next.maxHeld())
			err := f.scan(ctx, f.known.Load(), next)
			if err == nil && next.count < next.limit {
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
