package feed

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// These are the values of the parameter hasCustomID.
const customID, shortID = true, false

func customerNumbered(number int, hasCustomID bool) dems.UserID {
	customer := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer}
	if hasCustomID {
		customer.Name = fmt.Sprintf("%036d", number) // as long as a UUID
	} else {
		customer.Number = uint16(number % 10_000) // a short ID has four digits
	}
	return customer
}

// factOf returns the fact of a successful operation op that affects the given number of customers, such as a removal or
// a change of venue. The time is arbitrary.
func factOf(op dems.Op, customers int, hasCustomID bool) *cluster.Fact {
	event, _ := dems.ParseEventID("TORM100531")
	customer := customerNumbered(0, hasCustomID)
	fact := &cluster.Fact{Command: dems.Command{
		Op: op, Time: time.Unix(1<<31, 0), By: customer, Customer: customer, Event: dems.KeyOf("seminar", event),
	}}

	if op == dems.AddEvent {
		fact.Command.Patch, fact.Before = dems.NewPatch(dems.Details{Venue: "Hall"}), new(dems.Details)
	}
	for number := range customers {
		if op == dems.AddEvent {
			fact.Holders = append(fact.Holders, customerNumbered(number, hasCustomID))
		} else {
			cancelled := dems.Affected{Customer: customerNumbered(number, hasCustomID), Outcome: dems.Cancelled}
			fact.Result.Affected = append(fact.Result.Affected, cancelled)
		}
	}
	return fact
}

// segmentOf returns a decoded segment that consists of copies of fact, and its memory in bytes: the encoded facts, plus
// what decoding them has allocated.
func segmentOf(t *testing.T, fact *cluster.Fact) (cached *cachedSegment, allocated int) {
	cached = new(cachedSegment)
	records := uint64(0)
	for ; len(cached.facts) < cluster.SegmentBytes; records++ {
		cached.facts = cluster.AppendFact(cached.facts, fact)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := cached.decode(records); err != nil || uint64(len(cached.changes)) != records {
		t.Fatalf("%d of %d changes: %v", len(cached.changes), records, err)
	}
	runtime.ReadMemStats(&after)
	return cached, len(cached.facts) + int(after.TotalAlloc-before.TotalAlloc)
}

// The cache estimates the memory of a segment. Even if its facts list thousands of customers, the estimate has to be
// within a factor of 1.5 of what was allocated.
func TestCacheCountsTheMemoryOfLists(t *testing.T) {
	for _, hasCustomID := range []bool{false, true} {
		for _, op := range []dems.Op{dems.AddEvent, dems.RemoveEvent} {
			cached, allocated := segmentOf(t, factOf(op, 5000, hasCustomID))
			if cached.size < allocated*2/3 || cached.size > allocated*3/2 {
				t.Errorf("%s, custom IDs %t: counted %d of %d bytes", op, hasCustomID, cached.size, allocated)
			}
		}
	}
}

// The same holds for Fact.Regrouped, another list with an element for each customer.
func TestCacheCountsRegroupedParties(t *testing.T) {
	fact := factOf(dems.AddEvent, 0, shortID)
	for number := range 5000 {
		fact.Regrouped = append(fact.Regrouped, dems.Regrouped{Customer: customerNumbered(number, shortID), Party: dems.Party{Seats: 2}})
	}
	if cached, allocated := segmentOf(t, fact); cached.size < allocated*2/3 || cached.size > allocated*3/2 {
		t.Errorf("counted %d of %d bytes", cached.size, allocated)
	}
}

// The mentions of a segment are an index of the customers and events in it, by which a filtered request skips segments.
// A request scans up to maxScanned facts. Their mentions take at least a byte each, and must fit the cache four times.
func TestCacheHoldsTheMentionsThatAFilteredRequestLooksAt(t *testing.T) {
	changes := make([]dems.Change, maxScanned)
	for i := range changes {
		changes[i].Customer, changes[i].Event = customerNumbered(i, customID), dems.KeyOf("seminar", dems.EventID{Name: fmt.Sprint(i)})
	}
	if size := bytesOf(mentionsOf(changes).terms); size < maxScanned || size > mentionsBytes/4 {
		t.Errorf("the mentions of %d customers and events take %d bytes", maxScanned, size)
	}
}

func TestMentionsRuleOutOnlyWhatCannotMatch(t *testing.T) {
	tor, mtl := dems.City{'T', 'O', 'R'}, dems.City{'M', 'T', 'L'}
	anna, play := customerNumbered(1, customID), dems.KeyOf("play", dems.EventID{City: tor, Name: "hamlet"})
	ofAnna, ofPlay := dems.ChangeFilter{Customer: anna}, dems.ChangeFilter{City: tor, ID: play.ID, Type: play.Type, TypeName: "play"}

	for name, test := range map[string]struct {
		change dems.Change
		filter dems.ChangeFilter
	}{
		"customer": {dems.Change{Command: dems.Command{Customer: anna}}, ofAnna},
		"holder":   {dems.Change{Holders: []dems.UserID{customerNumbered(2, shortID), anna}}, ofAnna},
		"affected": {dems.Change{Affected: []dems.Affected{{Customer: anna}}}, ofAnna},
		"replaced": {dems.Change{Replaced: &dems.Ticket{Customer: anna}}, ofAnna},
		"effect":   {dems.Change{Effects: []dems.SeatEffect{{Event: play}}}, ofPlay},
		"item":     {dems.Change{Command: dems.Command{Op: dems.PutOrder, Items: &[]dems.Item{{Event: play}}}}, ofPlay},
		"op":       {dems.Change{Command: dems.Command{Op: dems.RemoveEvent}}, dems.ChangeFilter{Op: dems.RemoveEvent}},
		"plan":     {dems.Change{Command: dems.Command{Plan: &dems.Plan{ID: "MTL:main"}}}, dems.ChangeFilter{City: mtl}},
		"type": {
			dems.Change{Command: dems.Command{Op: dems.AddType, Event: play.WithID(dems.EventID{})}},
			dems.ChangeFilter{City: mtl, Type: play.Type, TypeName: "play"},
		},
	} {
		m := mentionsOf([]dems.Change{{}, test.change})
		if !test.filter.Matches(&test.change) || !m.mayMatch(&test.filter) {
			t.Errorf("%s: the change is not found", name)
		}
		for _, other := range []dems.ChangeFilter{{Customer: customerNumbered(3, customID)}, {Type: dems.Seminar}, {Op: dems.CheckIn}} {
			if m.mayMatch(&other) {
				t.Errorf("%s: %+v is not ruled out", name, other)
			}
		}
	}
}

// The cache has separate pools for segments that are read in sequence (streamed), and for those that are needed only
// for a lookup (visited). Two of this test's segments fill the visited pool.
func TestVisitsDisplaceNoSegmentOfAStream(t *testing.T) {
	c := newSegmentCache(nil, nil, nil, nil)
	load := func(number uint64, in pool) {
		c.held[number] = &cachedSegment{size: visitedBytes / 2, pool: in}
		c.keep(number, c.held[number])
	}

	load(1, streamed)
	load(2, visited)
	c.find(&cluster.Segment{Number: 2}, streamed) // moves it to the streamed pool
	c.find(&cluster.Segment{Number: 1}, visited)  // leaves it in the streamed pool
	for number := range uint64(100) {
		load(3+number, visited)
	}
	// Both streamed segments remain, and the last two of the visited segments 3 to 102.
	if kept := slices.Sorted(maps.Keys(c.held)); !slices.Equal(kept, []uint64{1, 2, 101, 102}) {
		t.Errorf("the cache has the segments %v", kept)
	}
}
