package importer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/wait"
)

// A plan asks for each event that its rows are about, so a small file costs the same in a large city as in a small one.
// Only a large file has the city exported.
const (
	// maxListed is the most events that a plan requests one by one. A file with more rows than this is large.
	maxListed = 1000
	// fewEvents replaces maxListed as the most events for a large file.
	fewEvents = 32
	// readsAtOnce is how many events are requested concurrently, to hide the latency of a distant cluster.
	readsAtOnce = 8
	// pagePause is how long AwaitPage waits before it requests an outdated page again.
	pagePause = 50 * time.Millisecond
)

// Query asks for a part of the state.
type Query struct {
	// Events are of the manager's city. The value says whether their bookings are wanted, too.
	Events map[dems.EventKey]bool
	// Holds asks for the holds wherever bookings are wanted.
	Holds bool
	// Waits does the same for the waiting lists.
	Waits bool
	// AllEvents asks for every event of the manager's city, also those that Events does not list.
	AllEvents bool
	// Days asks for all events that begin on some days, in any city, without their blocked places. In the manager's
	// city, none may be missing that was acknowledged before; see AwaitPage.
	Days map[dems.City]Days
}

// Days is a range of dates that includes both ends.
type Days struct {
	From, Until dems.Date
	// Text allows a Cluster to omit the events that a search for it does not find; see dems.Browse.Query.
	Text string
}

func (d Days) contains(date dems.Date) bool {
	return date.Compare(d.From) >= 0 && date.Compare(d.Until) <= 0
}

func (d Days) with(date dems.Date) Days {
	if !d.From.Valid() || date.Compare(d.From) < 0 {
		d.From = date
	}
	if date.Compare(d.Until) > 0 {
		d.Until = date
	}
	return d
}

// AwaitPage calls ask, which fetches a page of events and returns its sequence number, until the page includes the
// change at index. Any page that is requested after MaxPageAge includes it.
func AwaitPage(ctx context.Context, index uint64, ask func() (sequence uint64, err error)) error {
	for began := time.Now(); ; wait.For(ctx, pagePause) {
		isLateEnough := time.Since(began) >= MaxPageAge
		sequence, err := ask()
		if err != nil || sequence >= index || isLateEnough {
			return err
		}
	}
}

// exportsFor reports whether exporting the city is cheaper than requesting that number of events one by one.
func (p *Plan) exportsFor(events int) bool {
	return events > maxListed || events > fewEvents && p.file.Rows > maxListed
}

// read calls cluster.Read, and stops when File.Proceed returns an error.
func (p *Plan) read(ctx context.Context, cluster Cluster, query Query, each func(dems.ExportLine) error) error {
	return cluster.Read(ctx, query, func(line dems.ExportLine) error { return cmp.Or(each(line), p.file.Proceed()) })
}

// readListed is like read, for a query that lists events. Lines of different events may be interleaved, but each is
// never called concurrently.
func (p *Plan) readListed(ctx context.Context, cluster Cluster, query Query, each func(dems.ExportLine) error) error {
	if p.exportsFor(len(query.Events)) {
		query.AllEvents = true
		return p.read(ctx, cluster, query, each)
	}

	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readsAtOnce)
	for key, bookings := range query.Events {
		one := Query{Events: map[dems.EventKey]bool{key: bookings}, Holds: query.Holds, Waits: query.Waits}
		group.Go(func() error {
			return cluster.Read(ctx, one, func(line dems.ExportLine) error {
				if line.Event.Key != key {
					return nil
				}

				mu.Lock()
				defer mu.Unlock()
				return cmp.Or(each(line), p.file.Proceed())
			})
		})
	}
	return group.Wait()
}

// eventSearch finds the events that the rows of a file may be about.
type eventSearch struct {
	*Plan
	cluster Cluster

	// named has the keys that rows specify, and stems those that ownKey generates at the first attempt. Both hold
	// hashes, to save memory. A collision only causes an extra event to be kept.
	named, stems map[uint64]bool

	// These say which events of other types matter: ids has the hashOfID of event rows, and dates those of the rest.
	ids   map[uint64]bool
	dates map[dems.Date]bool

	listed  map[dems.EventKey]bool // those to ask for, until they are too many
	unnamed []*wish                // the rows without an ID in the manager's city
	foreign map[dems.City]Days     // of the other rows without an ID
}

// readEvents asks for the events that rows name, and for those of the days of the other rows. Rows about events of
// another city are rejected, so nothing is asked for them.
func (p *Plan) readEvents(ctx context.Context, cluster Cluster) error {
	s := &eventSearch{
		Plan: p, cluster: cluster, named: make(map[uint64]bool), stems: make(map[uint64]bool),
		listed: make(map[dems.EventKey]bool), foreign: make(map[dems.City]Days),
		ids: make(map[uint64]bool), dates: make(map[dems.Date]bool),
	}
	for _, t := range p.targets {
		s.addNamed(t)
		switch {
		case p.options.Similar == Add:
		case !t.named:
			s.dates[t.date] = true
		case t.key.ID.IsOwn() || t.isDescribed: // a short ID alone is only a slot, which all types share
			s.ids[hashOfID(t.key)] = true
		}
	}
	for _, w := range p.wishes {
		switch {
		case w == nil:
		case w.named && w.books():
			s.addNamed(&w.target)
		case !w.named && (w.books() || p.manages(w.city)):
			s.addUnnamed(w)
		}
	}
	for _, w := range p.withdrawn.rows {
		if w.named {
			s.addNamed(&w.target)
		} else {
			s.addUnnamed(w.wish)
		}
	}

	if len(s.foreign) > 0 {
		if err := p.read(ctx, cluster, Query{Days: s.foreign}, s.keep); err != nil {
			return err
		}
	}
	if p.exportsFor(len(s.listed) + len(s.unnamed)) {
		return p.read(ctx, cluster, Query{AllEvents: true}, s.keep)
	}
	if err := s.readOwn(ctx); err != nil {
		return err
	}
	return s.readOtherTypes(ctx)
}

func (s *eventSearch) addNamed(t *target) {
	if !t.named || !s.canRead(t.key) {
		return
	}

	s.named[hashOf(t.key)] = true
	if len(s.listed) <= maxListed {
		s.listed[t.key] = false
	}
}

func (s *eventSearch) addUnnamed(w *wish) {
	s.days[w.day()], s.stems[hashOf(w.ownKey(1))] = nil, true
	if s.manages(w.city) {
		s.unnamed = append(s.unnamed, w)
	} else {
		s.foreign[w.city] = s.foreign[w.city].with(w.date)
	}
}

// readOwn reads the events of the manager's city one by one.
func (s *eventSearch) readOwn(ctx context.Context) error {
	ranks, err := s.listDays(ctx)
	if err != nil {
		return err
	}

	// An event that an earlier import has created from a row keeps its generated ID even if it moves to another day,
	// where listDays misses it. So request each row's generated IDs, one attempt in each round, until one is free.
	tried := make(map[dems.EventKey]int) // attempts, by stem
	for open := s.unnamed; len(open)+len(s.listed) > 0; clear(s.listed) {
		keys := make(map[*wish]dems.EventKey)
		for _, w := range open {
			if stem := w.ownKey(1); s.canRead(stem) {
				tried[stem]++
				keys[w] = w.ownKey(tried[stem])
				s.listed[keys[w]] = false
			}
		}

		maps.DeleteFunc(s.listed, func(key dems.EventKey, _ bool) bool { return s.events.get(key) != nil })
		if err := s.readListed(ctx, s.cluster, Query{Events: s.listed}, s.keep); err != nil {
			return err
		}
		maps.DeleteFunc(keys, func(_ *wish, key dems.EventKey) bool { return s.events.get(key) == nil && !s.named[hashOf(key)] })
		open = slices.Collect(maps.Keys(keys))
	}

	for _, events := range s.days {
		slices.SortStableFunc(events, func(a, b *packedEvent) int { return ranks[a.key] - ranks[b.key] })
	}
	return nil
}

// listDays lists the events on the days of the manager's rows without an ID. It returns their chronological order.
func (s *eventSearch) listDays(ctx context.Context) (ranks map[dems.EventKey]int, err error) {
	if len(s.unnamed) == 0 {
		return nil, nil
	}

	var days Days
	for _, w := range s.unnamed {
		days = days.with(w.date)
	}

	ranks = make(map[dems.EventKey]int)
	query := Query{Days: map[dems.City]Days{s.options.User.City: days}}
	return ranks, s.read(ctx, s.cluster, query, func(line dems.ExportLine) error {
		if line.Kind != dems.ExportEvent || !s.manages(line.Event.Key.ID.City) || len(ranks) > maxListed {
			return nil
		}
		if _, isOnDay := s.days[dayOf(line.Event)]; !isOnDay {
			return s.keepOtherType(line.Event)
		}
		ranks[line.Event.Key], s.listed[line.Event.Key] = len(ranks)+1, false
		return nil
	})
}

// keep keeps the event of a line if a row may be about it.
func (s *eventSearch) keep(line dems.ExportLine) error {
	if line.Kind != dems.ExportEvent {
		return nil
	}

	key, d := line.Event.Key, dayOf(line.Event)
	others, isOnDay := s.days[d]
	mayMatter := isOnDay || s.named[hashOf(key)] || s.stems[hashOf(stemOf(key))]
	if !mayMatter {
		return s.keepOtherType(line.Event)
	}
	if s.events.get(key) != nil {
		return nil
	}

	e := pack(line.Event)
	if isOnDay {
		s.days[d] = append(others, e)
	}

	if most := s.options.MaxEvents; most != 0 && len(s.events) >= most {
		return sheet.Beyond("there are too many events on the dates in the file: the limit is %d; split the file", most)
	}
	return s.keepEvent(e)
}
