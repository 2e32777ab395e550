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

// archive keeps what a node is handed of the history, and compares it with the machine's descriptions.
type archive struct {
	t       testing.TB
	machine *Machine
	sealed  []cluster.Segment
	tail    []byte
	open    cluster.Segment // as it was when it had no facts
	floor   dems.Position
}

func newArchive(t testing.TB, m *Machine) *archive {
	return &archive{t: t, machine: m, open: m.History().Open, floor: m.History().Floor}
}

// describe returns the description of the open segment if it had some facts.
func (a *archive) describe(data []byte) cluster.Segment {
	s := a.open
	s.Cities, s.Bytes = slices.Clone(s.Cities), uint64(len(data))
	for i, fact := range factsOf(a.t, data) {
		if i == 0 {
			s.First, s.Began = fact.ID, fact.Command.Time
		}
		if fact.Result.Code == dems.OK {
			s.LastChange = fact.ID
		}

		s.Last, s.Records, s.Latest = fact.ID, s.Records+1, later(s.Latest, fact.Command.Time)
		for j := range s.Cities {
			if fact.InCity(s.Cities[j].City) {
				s.Cities[j].Records++
			}
		}
	}
	return s
}

// seal seals the first bytes of the tail.
func (a *archive) seal(size int) cluster.SealedSegment {
	sealed := cluster.SealedSegment{Segment: a.describe(a.tail[:size]), Facts: a.tail[:size]}
	sealed.Digest = cluster.DigestOf(sealed.Facts)
	a.sealed, a.tail = append(a.sealed, sealed.Segment), a.tail[size:]

	a.open = cluster.Segment{Number: sealed.Number + 1, LastChange: sealed.LastChange}
	for _, r := range sealed.Cities {
		a.open.Cities = append(a.open.Cities, cluster.CityRecords{City: r.City, First: r.First + r.Records})
	}
	return sealed
}

func (a *archive) add(applied Applied) {
	a.t.Helper()
	a.tail = append(a.tail, applied.Facts...)
	for _, got := range applied.Sealed {
		if want := a.seal(len(got.Facts)); !reflect.DeepEqual(got, want) {
			a.t.Fatalf("%+v is sealed, want %+v", got.Segment, want.Segment)
		}
	}
	a.compare()
}

func (a *archive) trim(before time.Time) {
	a.t.Helper()
	for len(a.sealed) > 0 && a.sealed[0].Latest.Before(before) {
		a.floor, a.sealed = a.sealed[0].LastChange, a.sealed[1:]
	}
	if len(a.sealed) == 0 && len(a.tail) > 0 && a.describe(a.tail).Latest.Before(before) {
		a.floor, a.sealed = a.seal(len(a.tail)).LastChange, nil
	}
	a.compare()
}

func (a *archive) compare() {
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

// agedHarness returns a cluster with level-1 records in two cities, and then one booking on each of
// three days.
func agedHarness(t *testing.T) *harness {
	h := newHarness(t)
	h.want(dems.OK, add("TORM0001", "seminar", "TORM100519", 5))
	h.want(dems.OK, book("MTLC0001", "seminar", "TORM100519"))
	h.change(raiseOf(""))

	for _, customer := range []string{"TORC0001", "TORC0002", "TORC0003"} {
		h.now = h.now.Add(day)
		h.want(dems.OK, book(customer, "seminar", "TORM100519"))
	}
	return h
}

func goneLogs(h cluster.History) (cities string) {
	for _, log := range h.Level1 {
		if log.Gone {
			cities += log.City.String()
		}
	}
	return cities
}

func TestHistoryBeginsAtTheRaise(t *testing.T) {
	if founded := boxOfficeHarness(t).machine.History(); !founded.Floor.IsZero() || len(founded.Level1) != 0 {
		t.Errorf("a cluster that begins at level 2 has %+v", founded)
	}

	h := agedHarness(t)
	history, toronto := h.machine.History(), user("TORC0001").City
	if history.Floor != (dems.Position{Index: history.Raised}) || len(history.Level1) != 2 || len(h.last.Records) != 0 {
		t.Errorf("a raised cluster has %+v, and %d records in its last entry", history, len(h.last.Records))
	}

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
		before time.Duration // after the level-1 records
		kept   uint64        // number of the first segment
		gone   string
	}{
		"nothing":               {0, 1, ""},
		"level 1":               {day, 1, "MTLTOR"},
		"a segment":             {day + time.Millisecond, 2, "MTLTOR"},
		"all sealed segments":   {3 * day, 3, "MTLTOR"},
		"the open segment, too": {4 * day, 4, "MTLTOR"},
	} {
		t.Run(name, func(t *testing.T) {
			h := agedHarness(t)
			before := h.machine.History()
			h.change(trimOf(testTime.Add(c.before)))

			after := restoredFrom(t, h.machine).History()
			floor := dems.Position{Index: before.Raised + c.kept - 1}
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
	raise := raiseOf("")
	raise.KeepFrom, raise.LostLogs = 99, []dems.City{user("TORC0001").City, user("OTWC0001").City}

	h.change(raise) // the cluster has its ID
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

	open := h.machine.History().Open
	if open.City(user("AAAC0001").City).Records != 1 || open.City(user("CALC0001").City).Records != 3 {
		t.Errorf("%+v", open.Cities)
	}
	if earlier.Recompute() != earlier.Digest() || len(earlier.History().Open.Cities) != 4 {
		t.Error("an earlier snapshot has changed")
	}
}

func TestFactsOfOneEntryAreBounded(t *testing.T) {
	h := boxOfficeHarness(t)
	h.machine.limits.resultBytes = 100
	long := withKey(book("TORC0001", "seminar", "TORM100519"), strings.Repeat("k", 100))

	results := h.do(long, book("TORC0002", "seminar", "TORM100519"))
	if results[1].Code != dems.Unavailable || len(factsOf(t, h.last.Facts)) != 1 {
		t.Errorf("%+v", results)
	}
}

// TestRewordingChangesNoDigest shows that no sentence of a record can reach the state. Only AppendRecord,
// which the machine does not call, uses the functions that have them, and level 1 has its own.
func TestRewordingChangesNoDigest(t *testing.T) {
	worded := []string{
		"(*dems.Result).Text", "(*dems.Result).AppendText", "(dems.Code).Advice", "(*dems.Command).Advice",
		"dems/cluster.AppendCityRecord", "dems/cluster.AppendOperationRecord", "dems/fsm.AppendRecord",
	}

	var users []string
	positions, files, info := checked(t)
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

	h := boxOfficeHarness(t)
	h.want(dems.EventNotFound, withKey(book("TORC0001", "seminar", "TORM100519"), "k"))
	sentence := []byte(dems.EventNotFound.Advice())
	line := cluster.AppendCityRecord(nil, &factsOf(t, h.last.Facts)[0])
	if !bytes.Contains(line, sentence) || bytes.Contains(snapshotBytes(t, h.machine.Snapshot()), sentence) {
		t.Errorf("the sentence is in the state, or not in %s", line)
	}
}
