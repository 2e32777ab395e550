package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/citylog"
	"dems/node/internal/history"
)

// maxLineBytes is more than the length of any line in these tests. A file is rotated when it would exceed half of
// Config.MaxBytes, so a rotated one is less than a line short of that.
const maxLineBytes = 300

var toronto = dems.City{'T', 'O', 'R'}

// fakeHistory is a fake History and Level1 for one city. lines is what its log should contain.
type fakeHistory struct {
	state  cluster.History
	sealed map[uint64][]byte
	errors map[uint64]error // what reading a segment returns, by its number; 0 stands for level 1
	reads  int              // how many segments were read
	lines  [][]byte
	level1 int // how many of lines are level-1 records
	gaps   []citylog.Gap
}

// newFakeHistory returns a history that begins with the given number of records from feature level 1.
func newFakeHistory(level1 int) *fakeHistory {
	p := &fakeHistory{sealed: make(map[uint64][]byte), errors: make(map[uint64]error), level1: level1}
	for number := range level1 {
		// There are two records for each log entry, padded to a realistic length.
		p.lines = append(p.lines, fmt.Appendf(nil, `{"time":"then","seq":%d,"op":"%0150d"}`+"\n", 1+number/2, number))
	}

	raised := uint64(level1 + 1)
	p.state = cluster.History{Raised: raised, Version: raised, Open: cluster.Segment{Number: 1}}
	if level1 > 0 {
		p.state.Level1 = []cluster.Level1Log{{City: toronto, Records: uint64(level1)}}
	}
	return p
}

// addEntry adds a log entry with the given number of facts.
func (p *fakeHistory) addEntry(facts int) {
	event, _ := dems.ParseEventID("TORM100530")
	by, _ := dems.ParseUserID("TORM0001")
	open := &p.state.Open

	p.state.Version++
	for position := range facts {
		fact := cluster.Fact{
			ID:     dems.Position{Index: p.state.Version, Offset: uint32(position)},
			Result: dems.Result{Sequence: p.state.Version, Code: dems.EventFull},
			Command: dems.Command{
				Op: dems.AddEvent, Time: time.UnixMilli(1).UTC(), By: by, Capacity: uint32(len(p.lines) + 1), // makes each line unique
				Event: dems.EventKey{Type: dems.Seminar, ID: event},
			},
		}
		if open.Records == 0 {
			open.First = fact.ID
		}

		open.Last, open.Records = fact.ID, open.Records+1
		p.state.Tail = cluster.AppendFact(p.state.Tail, &fact)
		p.lines = append(p.lines, cluster.AppendCityRecord(nil, &fact))
	}
	open.Cities = []cluster.CityRecords{{City: toronto, Records: open.Records}}
}

func (p *fakeHistory) seal() {
	if open := p.state.Open; open.Records > 0 {
		p.sealed[open.Number], p.state.Sealed = p.state.Tail, append(p.state.Sealed, open)
		p.state.Open, p.state.Tail = cluster.Segment{Number: open.Number + 1}, nil
	}
}

func (p *fakeHistory) View() history.View { return history.View{History: p.state} }

func (p *fakeHistory) Changed() wait.Signal { return nil }

func (p *fakeHistory) Facts(_ context.Context, of cluster.Segment) ([]byte, error) {
	p.reads++
	if err := p.errors[of.Number]; err != nil {
		return nil, err
	}
	return p.sealed[of.Number], nil
}

func (p *fakeHistory) Moved() bool { return true }

func (p *fakeHistory) Gaps() []citylog.Gap { return p.gaps }

// Page returns up to three level-1 records. An injected error spares the first page, so it interrupts a copy midway.
func (p *fakeHistory) Page(_ dems.City, first, end uint64, _ int) (cluster.CityLogPage, error) {
	if err := p.errors[0]; err != nil && first > 0 {
		return cluster.CityLogPage{}, err
	}
	return cluster.CityLogPage{First: first, Records: bytes.Join(p.lines[first:min(end, first+3)], nil)}, nil
}

// node is a Renderer that a test can restart.
type node struct {
	*Renderer
	t    *testing.T
	path string
}

func newNode(t *testing.T, p *fakeHistory, maxBytes int64) *node {
	dir := t.TempDir()
	r := New(Config{
		Dir: filepath.Join(dir, "logs"), Cursor: filepath.Join(dir, "history", "cursor"), MaxBytes: maxBytes,
		History: p, Level1: p, Cities: func() dems.Cities { return dems.Cities{{City: toronto}} },
		Ready: func() bool { return true }, Logger: slog.New(slog.DiscardHandler),
	})
	return &node{r, t, r.Path(toronto)}
}

func (n *node) restart() { n.Renderer = New(n.config) }

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// catchUp renders all of the history. It first waits until anything that has failed may be retried.
func (n *node) catchUp() {
	n.t.Helper()
	time.Sleep(retryPause)
	if !n.round(n.t.Context()) {
		n.t.Fatal("the round is not complete")
	}
}

func read(path string) []byte {
	data, _ := os.ReadFile(path) // a missing file has no lines
	return data
}

func (n *node) expectLog(lines ...[]byte) {
	n.t.Helper()
	if got := read(n.path); !bytes.Equal(got, bytes.Join(lines, nil)) {
		n.t.Fatalf("the log has\n%s\nwant\n%s", got, bytes.Join(lines, nil))
	}
}

// grow adds random entries to p.
func grow(p *fakeHistory, random *rand.Rand) {
	for range 1 + random.IntN(3) {
		p.addEntry(1 + random.IntN(12))
		if random.IntN(3) == 0 {
			p.seal()
		}
	}
}

func forSeeds(t *testing.T, body func(t *testing.T, random *rand.Rand)) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { body(t, rand.New(rand.NewPCG(seed, 22))) })
		})
	}
}

// The lines that an operator has rotated away and the current file must together contain every record exactly once.
func TestRotationsAndCrashesLeaveEveryRecordOnce(t *testing.T) {
	forSeeds(t, func(t *testing.T, random *rand.Rand) {
		p := newFakeHistory(random.IntN(10))
		n := newNode(t, p, 1<<30)

		var taken []byte
		for range 40 {
			cursor, before := read(n.config.Cursor), len(read(n.path)) // the cursor file records how far the log is rendered
			grow(p, random)
			n.catchUp()

			log := read(n.path)
			if !bytes.Equal(slices.Concat(taken, log), bytes.Join(p.lines, nil)) {
				t.Fatalf("taken away\n%s\nleft\n%s", taken, log)
			}

			switch action := random.IntN(7); { // 6 leaves the files alone
			case action < 3: // an operator rotates the log away, in one of three ways
				n.must([]func() error{
					func() error { return os.Rename(n.path, n.path+".1") },
					func() error { return os.Truncate(n.path, 0) },
					func() error { return os.RemoveAll(n.config.Dir) },
				}[action]())
				taken = append(taken, log...)
			case action == 3 && before > 0: // killed while writing
				n.must(os.Truncate(n.path, int64(before+random.IntN(len(log)-before+1))))
				n.must(os.WriteFile(n.config.Cursor, cursor, 0o600))
				n.restart()
			case action == 4 && before > 0: // the power fails, and only the cursor has reached the disk
				n.must(os.Truncate(n.path, int64(before)))
				n.restart()
			case action == 5: // the cursor file is torn
				n.must(os.WriteFile(n.config.Cursor, cursor[:len(cursor)/2], 0o600))
				n.restart()
				n.catchUp()
			}
			if random.IntN(2) == 0 {
				n.restart()
			}
		}
	})
}

// A node that keeps running and one that restarts after every entry must write the same files, even if a rotation falls
// in the middle of an entry.
func TestFilesAreBoundedAndEqual(t *testing.T) {
	forSeeds(t, func(t *testing.T, random *rand.Rand) {
		p, limit := newFakeHistory(random.IntN(10)), 6000+random.Int64N(6000) // a few dozen lines, so rotations are frequent
		steady, restarted := newNode(t, p, limit), newNode(t, p, limit)

		for range 30 {
			p.addEntry(1 + random.IntN(25))
			if random.IntN(2) == 0 {
				p.seal()
			}
			steady.catchUp()
			restarted.restart()
			restarted.catchUp()

			old, log, all := read(steady.path+oldSuffix), read(steady.path), bytes.Join(p.lines, nil)
			both := slices.Concat(old, log)
			if !bytes.HasSuffix(all, both) || len(both) > int(limit) || len(both) < min(len(all), int(limit/2)-maxLineBytes) {
				t.Fatalf("with a limit of %d the files are\n%s\nand\n%s", limit, old, log)
			}

			restarted.expectLog(log)
			if !bytes.Equal(read(restarted.path+oldSuffix), old) {
				t.Fatal("the older files differ")
			}
		}
	})
}

func TestHistoryThatDoesNotFitIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFakeHistory(100)
		p.errors[0] = errors.New("level 1 was read")
		for range 500 {
			p.addEntry(10)
			p.seal()
		}

		// At most 79 records of minLineBytes fit. They fill 8 segments, and one more is allowed for.
		const maxBytes, maxReads = 10_000, 9
		n := newNode(t, p, maxBytes)
		n.catchUp()

		both := slices.Concat(read(n.path+oldSuffix), read(n.path))
		if p.reads > maxReads || len(both) < maxBytes/2-maxLineBytes || !bytes.HasSuffix(bytes.Join(p.lines, nil), both) {
			t.Errorf("%d segments were read for\n%s", p.reads, both)
		}
		if shortest := len(p.lines[100]); shortest < minLineBytes { // the first fact has the smallest numbers
			t.Errorf("a line has %d bytes", shortest)
		}
	})
}

// Lines 0 to 4 are from level 1, and lines 5, 6 and 7 are in segments 1, 2 and 3. Missing history may still come from a
// peer. Lost history never will, so it is skipped.
func TestLogWaitsForMissingHistoryButNotForLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFakeHistory(5)
		for range 3 {
			p.addEntry(1)
			p.seal()
		}
		n := newNode(t, p, 1<<20)
		expectIncomplete := func(lines ...[]byte) {
			t.Helper()
			time.Sleep(retryPause)
			if n.round(t.Context()) || n.Rendered() != 0 {
				t.Fatal("the round is complete")
			}
			n.expectLog(lines...)
		}

		p.gaps = []citylog.Gap{{File: "TOR.log", Lasting: true}}
		expectIncomplete()

		p.gaps, p.errors[0] = nil, errors.New("garbled")
		expectIncomplete()
		n.must(os.WriteFile(n.path, p.lines[0], 0o600)) // as a crash in the middle of the copy leaves it
		n.restart()

		p.errors = map[uint64]error{2: errors.New("no answer")}
		expectIncomplete(p.lines[:6]...)

		p.errors[2] = history.ErrLost
		n.catchUp()
		n.expectLog(slices.Concat(p.lines[:6], p.lines[7:])...)

		p.errors, p.gaps = nil, []citylog.Gap{{File: "TOR.log", Lasting: true, Lost: true}}
		n = newNode(t, p, 1<<20)
		n.catchUp()
		n.expectLog(p.lines[5:]...)
	})
}

func TestForeignContentHoldsNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFakeHistory(0)
		n := newNode(t, p, 1<<20)
		p.addEntry(2)
		n.catchUp()

		// Somebody cuts the file within a line.
		n.must(os.Truncate(n.path, 10))
		p.addEntry(1)
		n.catchUp()
		n.expectLog(p.lines[0][:10], []byte("\n"), p.lines[2])

		// The file comes from another cluster, whose log has reached a higher index.
		foreign := []byte(`{"time":"x","seq":9999,"op":"addEvent"}` + "\na note\n")
		n.must(os.WriteFile(n.path, foreign, 0o600))
		n.restart()
		p.addEntry(1)
		n.catchUp()
		n.expectLog(foreign, p.lines[3])

		// The log's path is temporarily not writable.
		n.must(errors.Join(os.Remove(n.path), os.Mkdir(n.path, 0o700)))
		p.addEntry(2)
		if n.round(t.Context()) {
			t.Fatal("the round is complete")
		}
		n.must(os.Remove(n.path))
		n.catchUp()
		n.expectLog(p.lines[4:]...)
	})
}

// FuzzParseEnding checks that parseEnding splits the end of any file after its last whole line, and counts no more
// lines than there are.
func FuzzParseEnding(f *testing.F) {
	f.Add(append(bytes.Join(newFakeHistory(3).lines, nil), "torn"...))

	f.Fuzz(func(t *testing.T, data []byte) {
		found := parseEnding(data)
		whole, rest := data[:found.size], data[found.size:]
		if found.lines > bytes.Count(whole, []byte{'\n'}) || bytes.Contains(rest, []byte{'\n'}) {
			t.Fatalf("%+v", found)
		}
	})
}

func TestLogsWaitWhileTheDiskIsLow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFakeHistory(0)
		for range 3 {
			p.addEntry(2)
			p.seal()
		}

		n := newNode(t, p, 1<<20)
		// The disk is low as soon as the first segment, with its two lines, is written.
		n.config.IsDiskLow = func() bool { return len(read(n.path)) > 0 }
		for range 2 {
			n.round(t.Context())
			n.expectLog(p.lines[:2]...)
		}

		n.config.IsDiskLow = nil
		n.catchUp()
		n.expectLog(p.lines...)
	})
}
