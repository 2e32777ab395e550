package citylog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	mtl    = dems.City{'M', 'T', 'L'}
	cities = dems.Cities{{City: mtl, Name: "Montreal"}}
)

// line returns the city log's record of a write or a read. number makes it unique, and appears in its user's ID, as in
// MTLM0003. Its key has characters that JSON must escape.
func line(op dems.Op, number int) []byte {
	by, _ := dems.ParseUserID(fmt.Sprintf("MTLM%04d", number%10000))
	event, _ := dems.ParseEventID("MTLA100519")
	command := dems.Command{
		Op: op, Time: time.UnixMilli(int64(number)).UTC(), By: by, Customer: by, Key: `quote"\`,
		Event: dems.EventKey{Type: dems.Seminar, ID: event},
	}
	result := dems.Result{Sequence: uint64(number)}
	if op.Mutates() {
		result.Code = dems.EventFull
	}
	return fsm.AppendRecord(nil, &command, &result)
}

// state is a fake replicated state. It knows all records of a test in advance, and reports the number and the running
// hash of those that it has reached so far.
type state struct {
	mu     sync.Mutex
	lines  [][]byte
	chains []cluster.Digest // after 0, 1, … records
	shown  int              // how many records the state has at the moment
}

func newState(records int) *state {
	s := &state{chains: make([]cluster.Digest, 1), shown: records}
	for number := range records {
		s.lines = append(s.lines, line(dems.BookEvent, number))
		s.chains = append(s.chains, fsm.ChainRecord(s.chains[number], s.lines[number]))
	}
	return s
}

func (s *state) CityLog(dems.City) (uint64, cluster.Digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(s.shown), s.chains[s.shown]
}

// at sets how many records the state has reached, and returns s.
func (s *state) at(records int) *state {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shown = records
	return s
}

// records returns the records from one number up to another.
func (s *state) records(first, end int) []fsm.Record {
	var records []fsm.Record
	for number := first; number < end; number++ {
		records = append(records, fsm.Record{City: mtl, Number: uint64(number), Line: s.lines[number]})
	}
	return records
}

// source is a peer with the records of a state. Its calls can fail or return a wrong record.
type source struct {
	state *state
	err   error
	lie   bool // the record in the middle of the log is wrong
	late  int  // how many calls fail first
	calls int
}

func (s *source) CityLog(_ context.Context, _ dems.City, first uint64, _ int) (cluster.CityLogPage, error) {
	s.calls++
	if s.err != nil {
		return cluster.CityLogPage{}, s.err
	}
	if s.calls <= s.late {
		return cluster.CityLogPage{}, errors.New("starting")
	}
	page := cluster.CityLogPage{First: first, Total: uint64(len(s.state.lines))}
	const pageRecords = 7 // few, so that a fetch needs several pages
	for number := first; number < page.Total && number < first+pageRecords; number++ {
		page.Records = append(page.Records, s.state.lines[number]...)
		if s.lie && number == page.Total/2 {
			page.Records = append(page.Records[:len(page.Records)-len(s.state.lines[number])], line(dems.CancelEvent, 0)...)
		}
	}
	return page, nil
}

// running is Logs whose Run is running.
type running struct {
	*Logs
	t    *testing.T
	stop context.CancelCauseFunc
	done chan error
}

// run opens the logs in dir, and runs them until the test ends. They fetch missing records from sources.
func run(t *testing.T, dir string, state State, sources ...Source) *running {
	t.Helper()
	return runWith(t, Config{Dir: dir, Cities: cities, State: state, Sources: sources}, func(*Logs) {})
}

func runWith(t *testing.T, config Config, change func(*Logs)) *running {
	t.Helper()
	config.Logger = slog.New(slog.DiscardHandler)
	logs, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	change(logs)
	ctx, cancel := context.WithCancelCause(t.Context())
	r := &running{Logs: logs, t: t, stop: cancel, done: make(chan error, 1)}
	go func() { r.done <- logs.Run(ctx) }()
	t.Cleanup(func() { r.end(nil) })
	return r
}

// end ends Run. The cause ErrAbandoned stands for a crash.
func (r *running) end(cause error) {
	r.t.Helper()
	r.stop(cause)
	if err := <-r.done; err != nil {
		r.t.Errorf("Run: %v", err)
	}
	r.done <- nil // for the next call, from the test's cleanup
}

// waitSynced waits until all records are durable and there is no gap.
func (r *running) waitSynced(state State) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	for {
		err := r.Sync(ctx, state)
		if err == nil {
			return
		}
		if !errors.Is(err, ErrGap) {
			r.t.Fatal(err)
		}
		select {
		case <-ctx.Done():
			r.t.Fatal("the gap stays")
		case <-time.After(time.Millisecond):
		}
	}
}

// expect checks that the log has exactly the records want.
func (r *running) expect(want [][]byte) {
	r.t.Helper()
	// Each page is read from the checkpoint before it, so a long log is not read in small pages.
	const smallPage, pagesOfLongLog = 1000, 10
	whole := bytes.Join(want, nil)
	pageBytes := smallPage
	if len(want) > checkpointRecords {
		pageBytes = len(whole) / pagesOfLongLog
	}

	var got []byte
	for first := uint64(0); ; {
		page, err := r.Page(mtl, first, math.MaxUint64, pageBytes)
		if err != nil {
			r.t.Fatal(err)
		}
		if page.Total != uint64(len(want)) || page.First != first {
			r.t.Fatalf("page %d of %d, want %d of %d", page.First, page.Total, first, len(want))
		}
		if len(page.Records) == 0 {
			break
		}
		got = append(got, page.Records...)
		first += uint64(bytes.Count(page.Records, []byte{'\n'}))
	}
	if !bytes.Equal(got, whole) {
		r.t.Fatalf("the ordered records differ: got\n%s\nwant\n%s", got, whole)
	}
}

// read returns the record of one read, for AppendReads.
func read(number int) []Read { return []Read{{mtl, line(dems.GetBookingSchedule, number)}} }

// TestReadsAreBounded records far more reads than two files hold. The city log has none of them.
func TestReadsAreBounded(t *testing.T) {
	dir, state := t.TempDir(), newState(40)
	logs := run(t, dir, state.at(0))
	reads := make([]Read, 4000)
	for i := range reads {
		reads[i] = Read{mtl, line(dems.GetBookingSchedule, i)}
	}
	size := len(reads) * len(reads[0].Line)
	for written := 0; written < 3*readsBytes; written += size {
		if err := logs.AppendReads(t.Context(), reads); err != nil {
			t.Fatal(err)
		}
	}
	logs.Append(state.records(0, 40))
	logs.waitSynced(state.at(40))
	logs.expect(state.lines)
	if want := bytes.Join(state.lines, nil); !bytes.Equal(readFile(t, dir, "MTL.log"), want) || logs.Size(mtl) != int64(len(want)) {
		t.Error("the city log has more than its records")
	}
	logs.end(nil)
	if err := logs.AppendReads(t.Context(), read(1)); !errors.Is(err, errStopped) {
		t.Errorf("after the end: %v", err)
	}
	for _, name := range []string{"MTL.reads.log", "MTL.reads.log.old"} {
		data := readFile(t, dir, name)
		// Each file is within the limit, and ends with a whole record.
		if len(data) == 0 || len(data) > readsBytes || !valid(data[bytes.LastIndexByte(data[:len(data)-1], '\n')+1:]) {
			t.Errorf("%s has %d bytes", name, len(data))
		}
	}
	if _, err := logs.Page(dems.City{'X', 'X', 'X'}, 0, 1, 1); err == nil {
		t.Fatal("a page of a city that does not exist")
	}
}

// TestLogWorksWithoutReads has a directory in the place of the file for reads.
func TestLogWorksWithoutReads(t *testing.T) {
	dir, state := t.TempDir(), newState(4)
	if err := os.Mkdir(filepath.Join(dir, "MTL.reads.log"), 0o700); err != nil {
		t.Fatal(err)
	}
	logs := run(t, dir, state.at(0))
	for number := range 4 {
		if err := logs.AppendReads(t.Context(), read(number)); err != nil {
			t.Fatal(err)
		}
		logs.Append(state.records(number, number+1))
	}
	logs.waitSynced(state.at(4))
	logs.expect(state.lines)
}

func TestReadsLeaveALowDiskAlone(t *testing.T) {
	dir := t.TempDir()
	logs := run(t, dir, newState(0))
	logs.config.IsDiskLow = func() bool { return true }
	if err := logs.AppendReads(t.Context(), read(1)); err != nil {
		t.Fatal(err)
	}

	logs.end(nil)
	if _, err := os.Stat(filepath.Join(dir, "MTL.reads.log")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the read is recorded: %v", err)
	}
}

// A page has as many of the records from first to before end as fit into maxBytes, but at least one if there is one.
func TestPage(t *testing.T) {
	state := newState(10)
	logs := run(t, t.TempDir(), state.at(0))
	logs.Append(state.records(0, 10))
	logs.waitSynced(state.at(10))
	for _, test := range []struct {
		first, end  uint64
		maxBytes    int
		wantRecords int
	}{
		{first: 0, end: 99, maxBytes: 0, wantRecords: 1},
		{first: 0, end: 99, maxBytes: -5, wantRecords: 1},
		{first: 3, end: 99, maxBytes: 1, wantRecords: 1},
		{first: 3, end: 99, maxBytes: 2 * len(state.lines[3]), wantRecords: 2},
		{first: 0, end: 99, maxBytes: 1 << 30, wantRecords: 10},
		{first: 9, end: 99, maxBytes: 1 << 30, wantRecords: 1},
		{first: 10, end: 99, maxBytes: 1 << 30, wantRecords: 0},
		{first: 1 << 60, end: math.MaxUint64, maxBytes: 1 << 30, wantRecords: 0},
		{first: 2, end: 5, maxBytes: 1 << 30, wantRecords: 3},
		{first: 5, end: 5, maxBytes: 1 << 30, wantRecords: 0},
	} {
		page, err := logs.Page(mtl, test.first, test.end, test.maxBytes)
		if err != nil {
			t.Fatal(err)
		}
		if got := bytes.Count(page.Records, []byte{'\n'}); got != test.wantRecords || page.Total != 10 {
			t.Errorf("first %d, %d bytes: %d records of %d, want %d", test.first, test.maxBytes, got, page.Total, test.wantRecords)
		}
	}
}

func TestCheckpointsAreUsed(t *testing.T) {
	records := 2*checkpointRecords + 100
	dir, state := t.TempDir(), newState(records)
	logs := run(t, dir, state.at(0))
	logs.Append(state.records(0, records))
	logs.end(nil)
	checkpoints := readIndex(t, dir) // one after every checkpointRecords, and one from the shutdown
	if len(checkpoints) != 3 || checkpoints[1].records != 2*checkpointRecords || checkpoints[2].records != uint64(records) {
		t.Fatalf("checkpoints %+v", checkpoints)
	}
	if checkpoints[2].chain != state.chains[records] {
		t.Fatalf("checkpoint %+v", checkpoints[2])
	}
	again := run(t, dir, state.at(records))
	for _, first := range []int{0, checkpointRecords - 1, checkpointRecords, 2*checkpointRecords + 1} {
		page, err := again.Page(mtl, uint64(first), math.MaxUint64, 1)
		if err != nil || !bytes.Equal(page.Records, state.lines[first]) {
			t.Errorf("record %d: %v, got %s", first, err, page.Records)
		}
	}
}

func readIndex(t *testing.T, dir string) []checkpoint {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "MTL.index"))
	if err != nil {
		t.Fatal(err)
	}
	checkpoints, size := parseIndex(data, mtl)
	if size != len(data) {
		t.Fatalf("%d of %d bytes of the index are valid", size, len(data))
	}
	return checkpoints
}
