package rollback

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// known is the lineage of a node that has applied testLog up to index 6. A lineage lists the terms of the committed
// entries. Began is the time of a term's first entry in milliseconds, which tells apart two terms that have the same
// number because nodes were rolled back.
var known = lineage.Lineage{{Term: 2, First: 1, Last: 3, Began: 2000}, {Term: 4, First: 4, Last: 6, Began: 4000}}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testLog returns a log of three entries of term 2 and five of term 4.
func testLog(t *testing.T) *raft.InmemStore {
	log := raft.NewInmemStore()
	for i, term := range []uint64{2, 2, 2, 4, 4, 4, 4, 4} {
		entry := &raft.Log{Index: uint64(i + 1), Term: term, AppendedAt: time.Unix(int64(term), 0)}
		if i == 0 || i == 3 { // each term begins with a no-op
			entry.Type = raft.LogNoop
		}
		must(t, log.StoreLog(entry))
	}
	return log
}

// committedUpTo6 returns the Committed of incarnation 1, after it has applied testLog up to index 6.
func committedUpTo6(t *testing.T, dir string) *Committed {
	c := OpenCommitted(dir, 1, testLog(t), nil)
	c.Add(3, 2) // index and term
	c.Add(5, 4)
	c.Add(6, 4)
	c.Add(2, 2) // an older entry changes nothing
	return c
}

func TestWhatARestartedNodeKnows(t *testing.T) {
	shortened := testLog(t)
	must(t, shortened.DeleteRange(6, 8))
	snapshot := &raft.SnapshotMeta{Index: 9, Term: 5}

	for name, test := range map[string]struct {
		incarnation uint64
		log         raft.LogStore
		newest      *raft.SnapshotMeta
		isTorn      bool
		want        lineage.Lineage
	}{
		"all":                      {incarnation: 1, log: testLog(t), want: known},
		"a torn file":              {incarnation: 1, log: testLog(t), isTorn: true, want: nil},
		"another incarnation":      {incarnation: 2, log: testLog(t), want: nil},
		"a log from before":        {incarnation: 1, log: shortened, want: nil},
		"a snapshot from later on": {incarnation: 1, log: shortened, newest: snapshot, want: append(known[:2:2], lineage.Span{Term: 5, First: 9, Last: 9})},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, CommittedFile)
		c := committedUpTo6(t, dir)
		must(t, os.WriteFile(path, make([]byte, 100), 0o600)) // a longer, earlier version of the file
		must(t, c.write())
		c.close()
		if data, _ := os.ReadFile(path); test.isTorn {
			data[9]++ // any byte
			must(t, os.WriteFile(path, data, 0o600))
		}

		if got := OpenCommitted(dir, test.incarnation, test.log, test.newest).Lineage(); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

// trio is the Node for n1 in a cluster of three. It maps the other nodes to the lineages that they report.
type trio map[cluster.NodeID]lineage.Lineage

type reporting lineage.Lineage

func (r reporting) Resign(context.Context, uint64) error { return nil }
func (r reporting) Lineage(context.Context) (lineage.Report, error) {
	return lineage.Report{Committed: lineage.Lineage(r)}, nil
}

func (n trio) Voters() quorum.Voters               { return quorum.Voters{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}} }
func (n trio) Peer(id cluster.NodeID) lineage.Peer { return reporting(n[id]) }
func (n trio) Leader() cluster.NodeID              { return "" }
func (n trio) Term() uint64                        { return 0 }
func (n trio) IsConfirmed(context.Context) bool    { return true }

func newTestGuard(t *testing.T, others trio) *Guard {
	dir := t.TempDir()
	return NewGuard(Config{
		Dir: dir, Self: cluster.Incarnation{Node: "n1", Number: 1}, Committed: committedUpTo6(t, dir), Node: others,
		Logger: slog.New(slog.DiscardHandler), Work: t.Context(), Fail: func(err error) { t.Error(err) },
	})
}

// The node has committed entries up to 6, and stored 7 and 8. A leader of term 5 sends one entry. If that contradicts a
// committed one, the guard rejects it and writes a Note. One leader is not enough to set the node apart, which means
// that it stays out of Raft.
func TestWhichEntriesAreRefused(t *testing.T) {
	for name, test := range map[string]struct {
		entry        raft.Log
		previousTerm uint64
		applied      uint64 // by Raft, which also counts entries that the state machine never sees
		isRefused    bool
	}{
		"the next one":                 {entry: raft.Log{Index: 7, Term: 4}, previousTerm: 4, applied: 6, isRefused: false},
		"a committed one again":        {entry: raft.Log{Index: 5, Term: 4}, previousTerm: 4, applied: 6, isRefused: false},
		"over an uncommitted one":      {entry: raft.Log{Index: 7, Term: 5}, previousTerm: 4, applied: 6, isRefused: false},
		"over a committed one":         {entry: raft.Log{Index: 6, Term: 5}, previousTerm: 4, applied: 6, isRefused: true},
		"over one that only Raft sees": {entry: raft.Log{Index: 7, Term: 5}, previousTerm: 4, applied: 7, isRefused: true},
		"after another committed one":  {entry: raft.Log{Index: 7, Term: 5}, previousTerm: 5, applied: 6, isRefused: true},
		"after a term that is over":    {entry: raft.Log{Index: 20, Term: 5}, previousTerm: 3, applied: 6, isRefused: true},
		"other data in the same term":  {entry: raft.Log{Index: 5, Term: 4, Data: []byte{1}}, previousTerm: 4, applied: 6, isRefused: true},
		"the same term again":          {entry: raft.Log{Index: 4, Term: 4, Type: raft.LogNoop, AppendedAt: time.Unix(9, 0)}, previousTerm: 2, applied: 6, isRefused: true},
	} {
		g := newTestGuard(t, nil)
		err := g.CheckEntries(&raft.AppendEntriesRequest{
			Term: 5, PrevLogEntry: test.entry.Index - 1, PrevLogTerm: test.previousTerm, Entries: []*raft.Log{&test.entry},
		}, test.applied)

		_, isNoted := ReadNote(g.config.Dir)
		if (err != nil) != test.isRefused || isNoted != test.isRefused || g.Apart() != nil {
			t.Errorf("%s: %v, noted: %t, %v", name, err, isNoted, g.Apart())
		}
	}
}

func TestOnlyAMajoritySetsANodeApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := lineage.Lineage{{Term: 3, First: 4, Last: 50}} // this node has entries 4 to 6 in term 4
		nodes := trio{"n2": other, "n3": known}
		g := newTestGuard(t, nodes)
		type state struct{ isApart, hasNote bool }
		expect := func(when string, want state) {
			t.Helper()
			c := g.ask(t.Context(), leadership{})
			g.act(t.Context(), &c)
			if _, isNoted := ReadNote(g.config.Dir); (g.Apart() != nil) != want.isApart || isNoted != want.hasNote {
				t.Errorf("%s: %v, noted: %t", when, g.Apart(), isNoted)
			}
		}

		expect("one contradicts", state{isApart: false, hasNote: false})
		nodes["n3"] = other
		expect("two contradict", state{isApart: true, hasNote: true})
		nodes["n2"], nodes["n3"] = known, known
		expect("their current directories are back", state{isApart: false, hasNote: true})
		g.config.Committed.Add(7, 4) // the note stays until another entry is committed
		expect("they go on together", state{isApart: false, hasNote: false})
	})
}

func TestSnapshotOfAnotherHistoryIsRefused(t *testing.T) {
	for began, isRefused := range map[uint64]bool{4000: false, 4001: true} { // this node's term 4 began at 4000
		g := newTestGuard(t, trio{"n2": {{Term: 4, First: 4, Last: 90, Began: began}}})
		err := g.CheckSnapshot(&raft.InstallSnapshotRequest{
			RPCHeader: raft.RPCHeader{Addr: []byte("n2")}, Term: 4, LastLogIndex: 80, LastLogTerm: 4,
		}, known.End().Last)
		if (err != nil) != isRefused {
			t.Errorf("a term that began at %d: %v", began, err)
		}
	}
}

func TestNodeComparesBeforeItIsEmptied(t *testing.T) {
	for term, wantsNote := range map[uint64]bool{4: false, 5: true} { // this node has entries 5 and 6 in term 4
		theirs := lineage.Lineage{{Term: term, First: 5, Last: 90}}
		g := newTestGuard(t, trio{"n2": theirs, "n3": theirs})
		g.BeforeEmptying()
		if _, isNoted := ReadNote(g.config.Dir); isNoted != wantsNote {
			t.Errorf("the others have term %d: noted: %t", term, isNoted)
		}
	}
}

// BenchmarkBooking measures the work that the guard adds to each batch on a follower.
func BenchmarkBooking(b *testing.B) {
	committed := OpenCommitted(b.TempDir(), 1, raft.NewInmemStore(), nil)
	g := NewGuard(Config{Dir: b.TempDir(), Committed: committed})
	request := &raft.AppendEntriesRequest{Term: 1, PrevLogTerm: 1, Entries: []*raft.Log{{Term: 1}}}
	for b.Loop() {
		request.PrevLogEntry++
		committed.Add(request.PrevLogEntry, 1)
		if err := g.CheckEntries(request, request.PrevLogEntry); err != nil {
			b.Fatal(err)
		}
	}
}

// In TestVoterThatKnowsOnlyASnapshot, n2 contradicts the node, and n3's lineage starts after the entries that differ.
// n3 counts as a second contradiction only if it evidently shares n2's history.
func TestVoterThatKnowsOnlyASnapshot(t *testing.T) {
	other := lineage.Lineage{{Term: 3, First: 4, Last: 19}, {Term: 7, First: 20, Last: 30, Began: 7000}}

	for name, test := range map[string]struct {
		third          lineage.Span
		isContradicted bool
	}{
		"in the term of n2":            {lineage.Span{Term: 7, First: 25, Last: 28}, true},
		"in a term that n2 lacks":      {lineage.Span{Term: 8, First: 40, Last: 41}, false},
		"in that term at another time": {lineage.Span{Term: 7, First: 20, Last: 28, Began: 9000}, false},
		"behind the node":              {known[0], false},
	} {
		g := newTestGuard(t, trio{"n2": other, "n3": {test.third}})
		if c := g.ask(t.Context(), leadership{leader: "n2", term: 7}); c.contradicted != test.isContradicted || c.agreed == c.contradicted {
			t.Errorf("%s: %+v", name, c)
		}
	}
}
