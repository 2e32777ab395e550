package citylog

import (
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func TestHistoryIsFetchedAndVerified(t *testing.T) {
	dir, state := t.TempDir(), newState(100)
	liar, down, behind := &source{state: state, lie: true}, &source{err: errors.New("down")}, &source{state: newState(50)}
	first := run(t, dir, state.at(0))
	first.Append(state.records(0, 10))
	if err := first.AppendReads(t.Context(), read(1)); err != nil {
		t.Fatal(err)
	}
	first.end(nil)

	// The node restarts from a snapshot with 60 records, so it lacks 10 to 59. Only the last peer can supply them.
	logs := run(t, dir, state.at(60), liar, down, behind, &source{state: state})
	logs.Append(state.records(60, 70)) // while the history is on its way
	if err := logs.AppendReads(t.Context(), read(2)); err != nil {
		t.Fatal(err)
	}
	logs.waitSynced(state.at(70))
	logs.expect(state.lines[:70])
	logs.Append(state.records(70, 100))
	logs.waitSynced(state.at(100))
	logs.expect(state.lines)
}

func TestSnapshotInstalledWhileRunning(t *testing.T) {
	state := newState(300)
	logs := run(t, t.TempDir(), state.at(0), &source{state: state})
	logs.Append(state.records(0, 5))
	logs.Restored(state.at(100))
	logs.Append(state.records(100, 120))
	logs.Restored(state.at(250)) // the gap is still open, or has only just been closed
	logs.Append(state.records(250, 260))
	logs.waitSynced(state.at(260))
	logs.expect(state.lines[:260])
}

// TestDroppedRecordsAreFetched appends more records during a gap than are kept for later.
func TestDroppedRecordsAreFetched(t *testing.T) {
	const total = 2000
	state := newState(total)
	blocked := make(chan struct{})
	config := Config{Dir: t.TempDir(), Cities: cities, State: state.at(10), Sources: []Source{&slow{source: source{state: state}, blocked: blocked}}}
	// Only about a third of the records can be held in memory until the gap is closed.
	logs := runWith(t, config, func(l *Logs) { l.heldLimit = total / 3 * len(state.lines[0]) })
	for first := 10; first < total; first += 100 {
		logs.Append(state.records(first, min(first+100, total)))
	}
	if err := logs.Sync(t.Context(), state.at(total)); !errors.Is(err, ErrGap) {
		t.Fatalf("Sync with a gap: %v", err)
	}
	close(blocked)
	logs.waitSynced(state)
	if page, err := logs.Page(mtl, uint64(total-1), total, 1); err != nil || !bytes.Equal(page.Records, state.lines[total-1]) {
		t.Fatalf("%v %s", err, page.Records)
	}
}

// slow is a peer that sends the records from number last on only once blocked is closed.
type slow struct {
	source
	last    uint64
	asked   chan struct{} // receives an element when they are asked for; may be nil
	blocked chan struct{}
}

func (s *slow) CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error) {
	page := cluster.CityLogPage{First: first, Total: uint64(len(s.state.lines))}
	end := s.last
	if first >= s.last {
		end = page.Total
		select {
		case s.asked <- struct{}{}:
		default:
		}
		select {
		case <-s.blocked:
		case <-ctx.Done():
			return cluster.CityLogPage{}, ctx.Err()
		}
	}
	for number := first; number < end && len(page.Records) < maxBytes; number++ {
		page.Records = append(page.Records, s.state.lines[number]...)
	}
	return page, nil
}

// TestLogHasNoUnprovenRecords checks the files while the last record is missing. Fetched records
// are proven only with the last one, and a crash must not leave unproven ones.
func TestLogHasNoUnprovenRecords(t *testing.T) {
	const total = checkpointRecords + 100
	dir, state := t.TempDir(), newState(total)
	first := run(t, dir, state.at(0))
	first.Append(state.records(0, 10))
	first.end(nil)
	peer := &slow{source: source{state: state}, last: total - 1, asked: make(chan struct{}, 1), blocked: make(chan struct{})}
	logs := run(t, dir, state.at(total), peer)
	<-peer.asked
	if got := readFile(t, dir, "MTL.log"); !bytes.Equal(got, bytes.Join(state.lines[:10], nil)) {
		t.Errorf("the log has %d records, 10 are proven", bytes.Count(got, []byte{'\n'}))
	}
	if checkpoints := readIndex(t, dir); len(checkpoints) != 1 { // only the one from the first run's shutdown
		t.Errorf("checkpoints %+v", checkpoints)
	}
	close(peer.blocked)
	logs.waitSynced(state)
	logs.expect(state.lines)
	if left, err := filepath.Glob(filepath.Join(dir, "*fetch*")); err != nil || len(left) > 0 {
		t.Errorf("%v, files %v are left", err, left)
	}
}

// TestSnapshotInstalledWhileFetching appends no record after the snapshot. The records that the
// snapshot counts are still fetched.
func TestSnapshotInstalledWhileFetching(t *testing.T) {
	state := newState(250)
	peer := &slow{source: source{state: state}, asked: make(chan struct{}, 1), blocked: make(chan struct{})}
	logs := run(t, t.TempDir(), state.at(100), peer)
	<-peer.asked
	logs.Restored(state.at(250))
	if err := logs.Sync(t.Context(), state); !errors.Is(err, ErrGap) { // the snapshot was seen
		t.Fatalf("Sync with a gap: %v", err)
	}
	close(peer.blocked)
	select {
	case <-peer.asked: // again
	case <-time.After(10 * time.Second):
		t.Fatal("the log stays as it was before the snapshot")
	}
	logs.waitSynced(state)
	logs.expect(state.lines)
}

// TestDamagedLogIsFetchedAnew changes a record in the part of the log that is read at the start.
func TestDamagedLogIsFetchedAnew(t *testing.T) {
	state := newState(30)
	for name, test := range map[string]struct {
		written  int // records in the log
		snapshot int // records of the state that the node starts with
		changed  int // the record that was changed
		late     int // calls that the peer does not answer
	}{
		"found at the start":                  {written: 30, snapshot: 30, changed: 3},
		"found when replay reaches it":        {written: 30, snapshot: 10, changed: 20},
		"found when replay has its end":       {written: 30, snapshot: 0, changed: 3},
		"found by comparing with a peer":      {written: 20, snapshot: 30, changed: 3},
		"found by comparing with a late peer": {written: 20, snapshot: 30, changed: 3, late: 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			logs := run(t, dir, state.at(0))
			logs.Append(state.records(0, test.written))
			logs.end(nil)
			data := readFile(t, dir, "MTL.log")
			at := bytes.Index(data, state.lines[test.changed])
			data[at+bytes.Index(data[at:], []byte("MTLM"))+5] ^= 1 // changes a digit of the user's ID, so the record stays well-formed
			writeFile(t, dir, "MTL.log", data)
			// Without an index, the whole log is read at the start.
			if err := os.Remove(filepath.Join(dir, "MTL.index")); err != nil {
				t.Fatal(err)
			}
			again := run(t, dir, state.at(test.snapshot), &source{state: state, late: test.late})
			again.Append(state.records(test.snapshot, 30))
			again.waitSynced(state.at(30))
			again.expect(state.lines)
			if got := readFile(t, dir, "MTL.log.damaged"); !bytes.Equal(got, data) {
				t.Fatal("the damaged log is gone")
			}
		})
	}
}

// TestEveryPeerIsAsked has only one peer that answers, at each place among the others.
func TestEveryPeerIsAsked(t *testing.T) {
	state := newState(20)
	for peers := 1; peers <= 4; peers++ {
		for place := range peers {
			sources := make([]Source, peers)
			for i := range sources {
				sources[i] = &source{err: errors.New("down")}
			}
			sources[place] = &source{state: state}
			logs := run(t, t.TempDir(), state, sources...)
			logs.waitSynced(state)
			logs.expect(state.lines)
		}
	}
}

// TestWrongPeerDoesNotReplaceLog has one peer be wrong while the other is down. The records that
// the node has are right and stay.
func TestWrongPeerDoesNotReplaceLog(t *testing.T) {
	dir, state := t.TempDir(), newState(40)
	first := run(t, dir, state.at(0))
	first.Append(state.records(0, 10))
	first.end(nil)
	returning := &returning{source: source{state: state}, tried: make(chan struct{}), back: make(chan struct{})}
	logs := run(t, dir, state.at(40), &source{state: state, lie: true}, returning)
	for range 4 { // the peers are asked in turn, so the wrong one is asked several times meanwhile
		select {
		case <-returning.tried:
		case <-time.After(10 * time.Second):
			t.Fatal("the other peer is not asked")
		}
	}
	if page, err := logs.Page(mtl, 0, math.MaxUint64, MaxPageBytes); err != nil || !bytes.Equal(page.Records, bytes.Join(state.lines[:10], nil)) {
		t.Fatalf("%v, %d records are left of 10", err, page.Total)
	}
	close(returning.back)
	logs.waitSynced(state)
	logs.expect(state.lines)
	if _, err := os.Stat(filepath.Join(dir, "MTL.log.damaged")); err == nil {
		t.Fatal("the log was put aside")
	}
}

// returning is a peer that is down at first, and comes back later.
type returning struct {
	source
	tried, back chan struct{}
}

func (r *returning) CityLog(ctx context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error) {
	select {
	case r.tried <- struct{}{}:
		return cluster.CityLogPage{}, errors.New("down")
	case <-r.back:
		return r.source.CityLog(ctx, city, first, maxBytes)
	case <-ctx.Done():
		return cluster.CityLogPage{}, ctx.Err()
	}
}

func TestMalformedPagesAreRefused(t *testing.T) {
	state := newState(20)
	for name, page := range map[string]cluster.CityLogPage{
		"other record": {First: 1, Total: 20, Records: state.lines[1]},
		"nothing":      {First: 0, Total: 20},
		"half a line":  {First: 0, Total: 20, Records: state.lines[0][:10]},
		"no record":    {First: 0, Total: 20, Records: []byte("{}\n")},
		"a read":       {First: 0, Total: 20, Records: line(dems.GetEvent, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			logs := run(t, t.TempDir(), state.at(20), fixed(page), &source{state: state})
			logs.waitSynced(state)
			logs.expect(state.lines)
		})
	}
}

// fixed is a peer that always returns the same page.
type fixed cluster.CityLogPage

func (f fixed) CityLog(context.Context, dems.City, uint64, int) (cluster.CityLogPage, error) {
	return cluster.CityLogPage(f), nil
}

func TestGapStaysWhileNobodyHasTheRecords(t *testing.T) {
	state := newState(20)
	dir := t.TempDir()
	logs := run(t, dir, state.at(20), &source{err: errors.New("down")})
	if err := logs.Sync(t.Context(), state); !errors.Is(err, ErrGap) {
		t.Fatalf("Sync: %v", err)
	}
	logs.end(nil)
	if checkpoints := readIndex(t, dir); len(checkpoints) > 0 {
		t.Fatalf("checkpoints %+v", checkpoints)
	}
}
