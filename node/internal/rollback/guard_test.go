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

// known is the lineage of a node that has applied testLog up to index 6.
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
		if i == 0 || i == 3 {
			entry.Type = raft.LogNoop
		}
		must(t, log.StoreLog(entry))
	}
	return log
}

func applied(t *testing.T, dir string) *Committed {
	c := OpenCommitted(dir, 1, testLog(t), nil)
	c.Add(3, 2)
	c.Add(5, 4)
	c.Add(6, 4)
	c.Add(2, 2)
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
		"all":                      {1, testLog(t), nil, false, known},
		"a torn file":              {1, testLog(t), nil, true, nil},
		"another incarnation":      {2, testLog(t), nil, false, nil},
		"a log from before":        {1, shortened, nil, false, nil},
		"a snapshot from later on": {1, shortened, snapshot, false, append(known[:2:2], lineage.Span{Term: 5, First: 9, Last: 9})},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, CommittedFile)
		c := applied(t, dir)
		must(t, os.WriteFile(path, make([]byte, 100), 0o600)) // a longer, earlier version of the file
		must(t, c.write())
		c.close()
		if data, _ := os.ReadFile(path); test.isTorn {
			data[9]++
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
		Dir: dir, Self: cluster.Incarnation{Node: "n1", Number: 1}, Committed: applied(t, dir), Node: others,
		Logger: slog.New(slog.DiscardHandler), Work: t.Context(), Fail: func(err error) { t.Error(err) },
	})
}

func TestWhichEntriesAreRefused(t *testing.T) {
	for name, test := range map[string]struct {
		entry     raft.Log
		after     uint64 // the term of the previous entry
		applied   uint64
		isRefused bool
	}{
		"the next one":                 {raft.Log{Index: 7, Term: 4}, 4, 6, false},
		"a committed one again":        {raft.Log{Index: 5, Term: 4}, 4, 6, false},
		"over an uncommitted one":      {raft.Log{Index: 7, Term: 5}, 4, 6, false},
		"over a committed one":         {raft.Log{Index: 6, Term: 5}, 4, 6, true},
		"over one that only Raft sees": {raft.Log{Index: 7, Term: 5}, 4, 7, true},
		"after another committed one":  {raft.Log{Index: 7, Term: 5}, 5, 6, true},
		"after a term that is over":    {raft.Log{Index: 20, Term: 5}, 3, 6, true},
		"other data in the same term":  {raft.Log{Index: 5, Term: 4, Data: []byte{1}}, 4, 6, true},
		"the same term again":          {raft.Log{Index: 4, Term: 4, Type: raft.LogNoop, AppendedAt: time.Unix(9, 0)}, 2, 6, true},
	} {
		g := newTestGuard(t, nil)
		err := g.CheckEntries(&raft.AppendEntriesRequest{
			Term: 5, PrevLogEntry: test.entry.Index - 1, PrevLogTerm: test.after, Entries: []*raft.Log{&test.entry},
		}, test.applied)

		_, isNoted := ReadNote(g.config.Dir)
		if (err != nil) != test.isRefused || isNoted != test.isRefused || g.Apart() != nil {
			t.Errorf("%s: %v, noted: %t, %v", name, err, isNoted, g.Apart())
		}
	}
}

func TestOnlyAMajoritySetsANodeApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := lineage.Lineage{{Term: 3, First: 4, Last: 50}}
		nodes := trio{"n2": other, "n3": known}
		g := newTestGuard(t, nodes)
		expect := func(when string, wantsApart, wantsNote bool) {
			t.Helper()
			c := g.ask(t.Context(), leadership{})
			g.act(t.Context(), &c)
			if _, isNoted := ReadNote(g.config.Dir); (g.Apart() != nil) != wantsApart || isNoted != wantsNote {
				t.Errorf("%s: %v, noted: %t", when, g.Apart(), isNoted)
			}
		}

		expect("one contradicts", false, false)
		nodes["n3"] = other
		expect("two contradict", true, true)
		nodes["n2"], nodes["n3"] = known, known
		expect("their present folders are back", false, true)
		g.config.Committed.Add(7, 4)
		expect("they go on together", false, false)
	})
}

func TestSnapshotOfAnotherHistoryIsRefused(t *testing.T) {
	for began, isRefused := range map[uint64]bool{4000: false, 4001: true} {
		g := newTestGuard(t, trio{"n2": {{Term: 4, First: 4, Last: 90, Began: began}}})
		err := g.CheckSnapshot(&raft.InstallSnapshotRequest{
			RPCHeader: raft.RPCHeader{Addr: []byte("n2")}, Term: 4, LastLogIndex: 80, LastLogTerm: 4,
		}, 6)
		if (err != nil) != isRefused {
			t.Errorf("a term that began at %d: %v", began, err)
		}
	}
}

func TestNodeComparesBeforeItIsEmptied(t *testing.T) {
	for term, wantsNote := range map[uint64]bool{4: false, 5: true} {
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
		if c := g.ask(t.Context(), leadership{"n2", 7}); c.contradicted != test.isContradicted || c.agreed == c.contradicted {
			t.Errorf("%s: %+v", name, c)
		}
	}
}
