package fsm

import (
	"bytes"
	"go/ast"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func trimOf(before time.Time) cluster.Change {
	return cluster.Change{Kind: cluster.TrimHistory, Before: before, By: "alice", Time: testTime}
}

// historyModel is a model of the history. It collects the facts and segments that Apply returns, as a node does, and
// compares them with Machine.History.
type historyModel struct {
	t       testing.TB
	machine *Machine
	sealed  []cluster.Segment
	tail    []byte          // the encoded facts of the open segment
	open    cluster.Segment // as it was when it had no facts
	floor   dems.Position   // the change feed is unavailable up to here
}

func newHistoryModel(t testing.TB, m *Machine) *historyModel {
	return &historyModel{t: t, machine: m, open: m.History().Open, floor: m.History().Floor}
}

// describe returns the description that the open segment would have if data were its encoded facts.
func (a *historyModel) describe(data []byte) cluster.Segment {
	s := a.open
	s.Cities, s.Bytes = slices.Clone(s.Cities), uint64(len(data))
	for i, fact := range factsOf(a.t, data) {
		if i == 0 {
			s.First, s.Began = fact.ID, fact.Command.Time
		}
		if fact.Result.Code == dems.OK {
			s.LastChange = fact.ID
		}

		s.Last = fact.ID
		s.Records++
		s.Latest = later(s.Latest, fact.Command.Time)
		for j := range s.Cities {
			if fact.InCity(s.Cities[j].City) {
				s.Cities[j].Records++
			}
		}
	}
	return s
}

// seal seals the first size bytes of the tail.
func (a *historyModel) seal(size int) cluster.SealedSegment {
	sealed := cluster.SealedSegment{Segment: a.describe(a.tail[:size]), Facts: a.tail[:size]}
	sealed.Digest = cluster.DigestOf(sealed.Facts)
	a.sealed, a.tail = append(a.sealed, sealed.Segment), a.tail[size:]

	a.open = cluster.Segment{Number: sealed.Number + 1, LastChange: sealed.LastChange}
	for _, r := range sealed.Cities {
		a.open.Cities = append(a.open.Cities, cluster.CityRecords{City: r.City, First: r.First + r.Records})
	}
	return sealed
}

func (a *historyModel) add(applied Applied) {
	a.t.Helper()
	a.tail = append(a.tail, applied.Facts...)
	for _, got := range applied.Sealed {
		if want := a.seal(len(got.Facts)); !reflect.DeepEqual(got, want) {
			a.t.Fatalf("%+v is sealed, want %+v", got.Segment, want.Segment)
		}
	}
	a.compare()
}

func (a *historyModel) trim(before time.Time) {
	a.t.Helper()
	for len(a.sealed) > 0 && a.sealed[0].Latest.Before(before) {
		a.floor, a.sealed = a.sealed[0].LastChange, a.sealed[1:]
	}
	if len(a.sealed) == 0 && len(a.tail) > 0 && a.describe(a.tail).Latest.Before(before) {
		a.floor, a.sealed = a.seal(len(a.tail)).LastChange, nil
	}
	a.compare()
}

func (a *historyModel) compare() {
	a.t.Helper()
	h := a.machine.History()
	same := func(a, b cluster.Segment) bool { return a.Number == b.Number && a.Digest == b.Digest }

	switch {
	case !slices.EqualFunc(h.Sealed, a.sealed, same) || h.Floor != a.floor:
		a.t.Fatalf("%d segments are kept after %s, want %d after %s", len(h.Sealed), h.Floor, len(a.sealed), a.floor)
	case !bytes.Equal(h.Tail, a.tail) || len(h.Tail) >= a.machine.limits.segmentBytes:
		a.t.Fatalf("the tail has %d bytes, want %d", len(h.Tail), len(a.tail))
	case !reflect.DeepEqual(h.Open, a.describe(a.tail)):
		a.t.Fatalf("the open segment is %+v, want %+v", h.Open, a.describe(a.tail))
	}
}

// agedHarness returns a cluster with records from level 1: two in TOR and one in MTL. The three entries after its raise
// are bookings in TOR, 1, 2 and 3 days after testTime. A segment spans a day, so they are in the sealed segments 1 and
// 2, and in the open segment 3.
func agedHarness(t *testing.T) *harness {
	h := newHarness(t)
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	h.want(dems.OK, book("MTLC0001", "seminar", "TORM100519"))
	h.change(raiseToLevel(cluster.Level2))

	for _, customer := range []string{"TORC0001", "TORC0002", "TORC0003"} {
		h.now = h.now.Add(day)
		h.want(dems.OK, book(customer, "seminar", "TORM100519"))
	}
	return h
}

// goneLogs returns the cities whose level-1 logs were dropped, as in "MTLTOR".
func goneLogs(h cluster.History) (cities string) {
	for _, log := range h.Level1 {
		if log.Gone {
			cities += log.City.String()
		}
	}
	return cities
}

func TestHistoryBeginsAtTheRaise(t *testing.T) {
	if founded := level2Harness(t).machine.History(); !founded.Floor.IsZero() || len(founded.Level1) != 0 {
		t.Errorf("a cluster that begins at level 2 has %+v", founded)
	}

	h := agedHarness(t)
	history, toronto := h.machine.History(), user("TORC0001").City
	if history.Floor != (dems.Position{Index: history.Raised}) || len(history.Level1) != 2 || len(h.last.Records) != 0 {
		t.Errorf("a raised cluster has %+v, and %d records in its last entry", history, len(h.last.Records))
	}

	// Four records of TOR precede the open segment: two from level 1, and one in each sealed segment.
	frozen, _ := h.machine.CityLog(toronto)
	if open := history.Open.City(toronto); frozen != 2 || open.First != 4 || open.Records != 1 {
		t.Errorf("%d records of level 1, and %+v in the open segment", frozen, open)
	}
	if len(history.Sealed) != 2 || len(h.last.Sealed) != 1 || h.last.Sealed[0].Last.Index == h.index {
		t.Errorf("a fact a day later does not begin a segment: %+v", history.Sealed)
	}
}

func TestTrim(t *testing.T) {
	for name, c := range map[string]struct {
		before time.Duration // what is older than testTime plus this is trimmed
		kept   uint64        // number of the first segment that remains
		gone   string        // see goneLogs
	}{
		"nothing":               {before: 0, kept: 1, gone: ""},
		"level 1":               {before: day, kept: 1, gone: "MTLTOR"},
		"a segment":             {before: day + time.Millisecond, kept: 2, gone: "MTLTOR"},
		"all sealed segments":   {before: 3 * day, kept: 3, gone: "MTLTOR"},
		"the open segment, too": {before: 4 * day, kept: 4, gone: "MTLTOR"},
	} {
		t.Run(name, func(t *testing.T) {
			h := agedHarness(t)
			before := h.machine.History()
			h.change(trimOf(testTime.Add(c.before)))

			after := restoredFrom(t, h.machine).History()
			floor := dems.Position{Index: before.Raised + c.kept - 1} // the booking in the last trimmed segment, or the raise
			if after.FirstKept() != c.kept || goneLogs(after) != c.gone || after.Floor != floor {
				t.Errorf("%+v", after)
			}
			if goneLogs(before) != "" || before.Sealed[0].Number != 1 || after.LastChange() != before.LastChange() {
				t.Errorf("the history from before the trim is %+v", before)
			}

			h.change(trimOf(testTime.Add(c.before)))
			if h.machine.History().Version != after.Version || len(h.last.Incidents) != 0 {
				t.Error("the same trim again has an effect")
			}
		})
	}
}

// A rejected request is in the history, but not in the change feed. Trimming it must not invalidate the bookmark of a
// consumer that has seen the last change.
func TestTrimmedRefusalsCostNoConsumerItsPlace(t *testing.T) {
	h := agedHarness(t)
	seen := h.machine.History().Open.Last
	h.want(dems.AlreadyBooked, book("TORC0001", "seminar", "TORM100519"))
	h.change(trimOf(h.now.Add(day)))

	if floor := h.machine.History().Floor; floor != seen {
		t.Errorf("the floor is %s, and the last change was %s", floor, seen)
	}
}

func TestRestoredClusterDeclaresHistoryGone(t *testing.T) {
	h := agedHarness(t)
	whole := h.machine.History()
	raise := raiseToLevel(cluster.Level2)
	// The raise declares all sealed segments lost (99 is beyond the last), and two level-1 logs. OTW has none to lose.
	raise.KeepFrom, raise.LostLogs = 99, []dems.City{user("TORC0001").City, user("OTWC0001").City}

	h.change(raise) // no effect, because only the raise that assigns the cluster's ID can drop history
	h.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: h.machine.BackupID()})
	if got := h.machine.History(); !reflect.DeepEqual(got, whole) {
		t.Fatalf("the restored history is %+v, want %+v", got, whole)
	}

	h.change(raise)
	got := h.machine.History()
	if len(got.Sealed) != 0 || got.Floor != whole.Sealed[1].Last || goneLogs(got) != "TOR" {
		t.Errorf("%+v", got)
	}
	if !bytes.Equal(got.Tail, whole.Tail) || got.Raised != whole.Raised {
		t.Error("the open segment has not stayed")
	}
}

func TestAddedCityHasRecords(t *testing.T) {
	h := raisedHarness(t)
	earlier := h.machine.Snapshot()
	h.change(cityChange("AAA", "First"))
	h.want(dems.OK, book("AAAC0001", "seminar", "CALM100519"))

	// CAL has the event and the booking of raisedHarness, and this booking.
	open := h.machine.History().Open
	if open.City(user("AAAC0001").City).Records != 1 || open.City(user("CALC0001").City).Records != 3 {
		t.Errorf("got %+v, want 1 record for AAA and 3 for CAL", open.Cities)
	}
	if earlier.Recompute() != earlier.Digest() || len(earlier.History().Open.Cities) != 4 { // CAL, MTL, OTW and TOR
		t.Error("an earlier snapshot has changed")
	}
}

func TestFactsOfOneEntryAreBounded(t *testing.T) {
	h := level2Harness(t)
	h.machine.limits.resultBytes = 100
	// The first command's fact contains its key, and so reaches the limit alone.
	long := withKey(book("TORC0001", "seminar", "TORM100519"), strings.Repeat("k", 100))

	results := h.do(long, book("TORC0002", "seminar", "TORM100519"))
	if results[1].Code != dems.Unavailable || len(factsOf(t, h.last.Facts)) != 1 {
		t.Errorf("got %+v, want the second result to be Unavailable, and only one fact", results)
	}
}

// TestRewordingChangesNoDigest shows that messages for people can be reworded without changing the state. In this
// package, only AppendRecord uses a function that produces them, and the machine doesn't call it. The city logs of
// level 1 have their own fixed wording.
func TestRewordingChangesNoDigest(t *testing.T) {
	worded := []string{
		"(*dems.Result).Text", "(*dems.Result).AppendText", "(dems.Code).Advice", "(*dems.Command).Advice",
		"dems/cluster.AppendCityRecord", "dems/cluster.AppendOperationRecord", "dems/fsm.AppendRecord",
	}

	var users []string
	positions, files, info := typeCheckedSource(t)
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			name, _ := node.(*ast.Ident)
			function, ok := info.Uses[name].(interface{ FullName() string })
			if ok && slices.Contains(worded, function.FullName()) {
				users = append(users, positions.Position(name.Pos()).Filename+" "+name.Name)
			}
			return true
		})
	}
	if !slices.Equal(users, []string{"record.go AppendOperationRecord"}) {
		t.Errorf("sentences are used by %q", users)
	}

	h := level2Harness(t)
	h.want(dems.EventNotFound, withKey(book("TORC0001", "seminar", "TORM100519"), "k"))
	sentence := []byte(dems.EventNotFound.Advice())
	line := cluster.AppendCityRecord(nil, &factsOf(t, h.last.Facts)[0])
	if !bytes.Contains(line, sentence) || bytes.Contains(snapshotBytes(t, h.machine.Snapshot()), sentence) {
		t.Errorf("the sentence is in the state, or not in %s", line)
	}
}
