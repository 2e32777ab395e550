package citylog

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dems"
	"dems/cluster"
)

// TestRestartAfterCrash cuts the log anywhere after its last durable record, with and without
// garbage behind the cut, and replays the records since the snapshot. Every record must then be in
// the log once.
func TestRestartAfterCrash(t *testing.T) {
	const snapshot, total = 20, 40
	state := newState(total)
	original := t.TempDir()
	logs := run(t, original, state.at(0))
	for number := range total {
		logs.Append(state.records(number, number+1))
		if err := logs.AppendReads(t.Context(), read(number)); err != nil {
			t.Fatal(err)
		}
		if number+1 == snapshot {
			logs.waitSynced(state.at(snapshot))
		}
	}
	logs.end(nil)
	data, index := readFile(t, original, "MTL.log"), readFile(t, original, "MTL.index")
	durable := readIndex(t, original)[0]
	if durable.records != snapshot {
		t.Fatalf("checkpoint %+v", durable)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 50 {
		cut := int(durable.offset) + random.IntN(len(data)-int(durable.offset)+1)
		torn := append([]byte(nil), data[:cut]...)
		var sources []Source // needed if the damage doesn't show before the replay
		switch round % 5 {   // in case 0, the log is only cut
		case 1: // blocks that were never written
			torn = append(torn, make([]byte, random.IntN(5000))...)
		case 2: // lines that are not records
			torn = append(torn, bytes.Repeat([]byte("{\"op\":\n"), 3)...)
		case 3: // a flipped bit that makes a character invalid
			if cut > int(durable.offset) {
				torn[int(durable.offset)+random.IntN(cut-int(durable.offset))] ^= 0x80
			}
		case 4: // a flipped bit that may leave the record well-formed
			if cut > int(durable.offset) {
				torn[int(durable.offset)+random.IntN(cut-int(durable.offset))] ^= 1
			}
			sources = []Source{&source{state: state}}
		}
		dir := t.TempDir()
		writeFile(t, dir, "MTL.log", torn)
		// The index keeps its header and the durable checkpoint. The next line is torn.
		lines := bytes.SplitAfter(index, []byte{'\n'})
		writeFile(t, dir, "MTL.index", append(bytes.Join(lines[:2], nil), lines[2][:random.IntN(len(lines[2]))]...))
		again := run(t, dir, state.at(snapshot), sources...)
		again.Append(state.records(snapshot, total))
		again.waitSynced(state.at(total))
		again.expect(state.lines)
		again.end(nil)
	}
}

// TestLogWithoutAnIndex opens a log as a restored backup leaves it. Nothing has to be fetched, and
// every record is found.
func TestLogWithoutAnIndex(t *testing.T) {
	const records = 3*checkpointRecords + 100
	dir, state := t.TempDir(), newState(records)
	writeFile(t, dir, "MTL.log", bytes.Join(state.lines, nil))
	from := &source{state: state}
	logs := run(t, dir, state, from)
	logs.waitSynced(state)
	for _, number := range []uint64{0, 1, checkpointRecords, 2*checkpointRecords + 5, records - 1} {
		page, err := logs.Page(mtl, number, records, 1)
		if err != nil || !bytes.Equal(page.Records, state.lines[number]) || page.Total != records {
			t.Errorf("record %d: %d in all, %q, %v", number, page.Total, page.Records, err)
		}
	}
	if found := len(logs.find(mtl).published.Load().checkpoints); from.calls > 0 || found < 3 { // one for every checkpointRecords
		t.Errorf("a peer was asked %d times, %d checkpoints", from.calls, found)
	}
}

func TestReplayRestoresAbandonedLog(t *testing.T) {
	dir, state := t.TempDir(), newState(30)
	logs := run(t, dir, state.at(0))
	logs.Append(state.records(0, 10))
	logs.waitSynced(state.at(10))
	logs.Append(state.records(10, 20))
	logs.end(ErrAbandoned)
	if err := logs.AppendReads(t.Context(), read(1)); !errors.Is(err, errStopped) {
		t.Fatalf("after the end: %v", err)
	}
	again := run(t, dir, state.at(10))
	again.Append(state.records(10, 30))
	again.waitSynced(state.at(30))
	again.expect(state.lines)
}

func TestIndexThatDoesNotFitTheLog(t *testing.T) {
	state := newState(9)
	original := t.TempDir()
	logs := run(t, original, state.at(0))
	for end := 3; end <= 9; end += 3 { // each sync adds a checkpoint to the index
		logs.Append(state.records(end-3, end))
		logs.waitSynced(state.at(end))
	}
	logs.end(nil)
	data, index := readFile(t, original, "MTL.log"), readFile(t, original, "MTL.index")
	for name, test := range map[string]struct{ log, index []byte }{
		"no index":              {data, nil},
		"not an index":          {data, []byte("something else\n")},
		"index of another city": {data, bytes.Replace(index, []byte("MTL"), []byte("TOR"), 1)},
		"flipped bit":           {data, flip(index, len(index)/2)},
		"shorter log":           {data[:len(data)/2], index},
		"no log":                {nil, index},
		"line twice":            {data, append(index, index[len(index)/2:]...)},
		"half a line":           {data, index[:len(index)-5]},
		"everything as was":     {data, index},
		"both of them empty":    {nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFile(t, dir, "MTL.log", test.log)
			writeFile(t, dir, "MTL.index", test.index)
			again := run(t, dir, state.at(0))
			again.Append(state.records(0, 9))
			again.waitSynced(state.at(9))
			again.expect(state.lines)
			again.end(nil)
			readIndex(t, dir) // checks that the index is valid again
			if got := readFile(t, dir, "MTL.log"); !bytes.Equal(got, data) {
				t.Fatalf("got\n%s\nwant\n%s", got, data)
			}
		})
	}
}

func TestFullDiskEndsRun(t *testing.T) {
	dir, state := t.TempDir(), newState(3)
	if err := os.Symlink("/dev/full", filepath.Join(dir, "MTL.log")); err != nil {
		t.Fatal(err)
	}
	logs, err := Open(Config{Dir: dir, Cities: cities, State: state.at(0), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- logs.Run(context.Background()) }()
	logs.Append(state.records(0, 3))
	if err := <-done; !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("Run: %v", err)
	}
	logs.Append(state.records(0, 3)) // does not block
	if err := logs.Sync(t.Context(), state); !errors.Is(err, errStopped) {
		t.Fatalf("Sync: %v", err)
	}
}

func TestOpenErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	if err := os.Mkdir(filepath.Join(folder, "MTL.log"), 0o700); err != nil {
		t.Fatal(err)
	}
	index := t.TempDir()
	if err := os.Mkdir(filepath.Join(index, "MTL.index"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, dir := range map[string]string{"a file": file, "a folder as a log": folder, "a folder as an index": index} {
		if _, err := Open(Config{Dir: dir, Cities: cities, State: newState(0), Logger: slog.New(slog.DiscardHandler)}); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestLines(t *testing.T) {
	booking, schedule := line(dems.BookEvent, 7), line(dems.GetBookingSchedule, 8)
	if !valid(booking) || !valid(schedule) {
		t.Fatalf("%s %s", booking, schedule)
	}
	for _, text := range []string{"", "\n", "{}\n", "{}", `{"op":"bookEvent"}`, "x" + string(booking), string(booking[1:]),
		string(booking[:len(booking)-1]), string(bytes.Repeat(booking, 2)), `{"time":1,"op":"bookEvent` + "\n",
		`{"x":"` + string(make([]byte, maxLineBytes)) + `"}` + "\n"} {
		if valid([]byte(text)) {
			t.Errorf("%.100q counts as whole", text)
		}
	}
}

// FuzzIndex shows that only lines written by writeCheckpoint count as checkpoints.
func FuzzIndex(f *testing.F) {
	header := indexHeader + "MTL\n"
	f.Add([]byte(header))
	f.Add([]byte{})
	f.Add(checkpoint{position: position{records: 5, chain: cluster.Digest{1, 2}}, offset: 900}.appendLine([]byte(header)))
	f.Fuzz(func(t *testing.T, data []byte) {
		checkpoints, size := parseIndex(data, mtl)
		if size == 0 {
			return
		}
		again := []byte(header)
		for _, c := range checkpoints {
			again = c.appendLine(again)
		}
		if !bytes.Equal(again, data[:size]) {
			t.Fatalf("read %q, which is %q", data[:size], again)
		}
	})
}

func flip(data []byte, at int) []byte {
	flipped := append([]byte(nil), data...)
	flipped[at] ^= 1
	return flipped
}

func readFile(t *testing.T, dir, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// writeFile writes data to a file. If data is nil, it creates none.
func writeFile(t *testing.T, dir, name string, data []byte) {
	t.Helper()
	if data == nil {
		return
	}
	if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
		t.Fatal(err)
	}
}
