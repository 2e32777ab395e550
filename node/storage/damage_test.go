package storage

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/node/election"

	"github.com/hashicorp/raft"
)

// TestDamagedLog flips bits in raft.db and cuts it. Either the directory is refused with an error that names the file,
// or no used byte was hit and every entry is there.
func TestDamagedLog(t *testing.T) {
	const last, pageBytes = 60, 4096
	original := t.TempDir()
	folder := mustOpen(t, config(original))
	for first := uint64(1); first < last; first += 6 { // several transactions, so that the file also has unused pages
		fill(t, folder, first, min(first+5, last))
	}
	mustClose(t, folder)
	data, err := os.ReadFile(filepath.Join(original, logFile))
	if err != nil {
		t.Fatal(err)
	}
	marker, err := os.ReadFile(filepath.Join(original, markerFile))
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(3, 4))
	refused := 0
	for round := range 150 {
		dir := t.TempDir()
		write(t, filepath.Join(dir, markerFile), string(marker))
		damaged := append([]byte(nil), data...)
		switch {
		case round < 100: // a flipped bit
			damaged[random.IntN(len(damaged))] ^= 1 << random.IntN(8)
		case round < 125: // a truncated file
			damaged = damaged[:1+random.IntN(len(damaged)-1)]
		default: // a page that was never written
			page := random.IntN(len(damaged) / pageBytes)
			clear(damaged[page*pageBytes : (page+1)*pageBytes])
		}
		write(t, filepath.Join(dir, logFile), string(damaged))
		folder, err := Open(t.Context(), config(dir))
		if err != nil {
			refused++
			if !strings.Contains(err.Error(), filepath.Join(dir, logFile)) {
				t.Fatalf("round %d: %v", round, err)
			}
			continue
		}
		if folder.Extent.Last != last || folder.Extent.First != 1 || folder.Extent.Term != 2 || !folder.Extent.voted {
			t.Fatalf("round %d: opened with %+v", round, folder.Extent)
		}
		for index := uint64(2); index <= last; index++ {
			var entry raft.Log
			if err := folder.Log.GetLog(index, &entry); err != nil || string(entry.Data) != string(command(index).Data) {
				t.Fatalf("round %d, index %d: %v", round, index, err)
			}
		}
		mustClose(t, folder)
	}
	// Much of the file is unused, so not all damage matters. This loose bound only shows that the test hits something.
	if refused < 40 {
		t.Fatalf("only %d damaged files were refused", refused)
	}
}

// TestCommandThatCannotBeDecoded has an entry whose checksum is right and whose content is not.
func TestCommandThatCannotBeDecoded(t *testing.T) {
	dir := t.TempDir()
	folder := mustOpen(t, config(dir))
	fill(t, folder, 1, 3)
	nonsense := &raft.Log{Index: 4, Term: 2, Type: raft.LogCommand, Data: []byte("nonsense")}
	nonsense.Extensions = checksum(nonsense)
	if err := folder.Log.bolt.StoreLog(nonsense); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	expectOpenError(t, config(dir), "corrupt at index 4")
}

func TestEntryDamagedInMemoryIsNotStored(t *testing.T) {
	var reported error
	settings := config(t.TempDir())
	settings.Fail = func(err error) { reported = err }
	folder := mustOpen(t, settings)
	fill(t, folder, 1, 3)

	damaged := command(5)
	damaged.Data[20] ^= 1
	err := folder.Log.StoreLogs([]*raft.Log{command(4), damaged})
	if !errors.Is(err, ErrDamagedInMemory) || reported != err || errors.Is(err, ErrReplace) {
		t.Errorf("returned %v and reported %v, want ErrDamagedInMemory without ErrReplace", err, reported)
	}
	mustClose(t, folder)

	folder = mustOpen(t, settings)
	defer mustClose(t, folder)
	if folder.Extent.Last != 3 {
		t.Errorf("the log ends at %d, want 3", folder.Extent.Last)
	}
}

func TestConfigurationIsComparedWithItsStoredCopy(t *testing.T) {
	folder := mustOpen(t, config(t.TempDir()))
	defer mustClose(t, folder)
	fill(t, folder, 1, 1)

	var configuration raft.Log
	if err := errors.Join(folder.Log.GetLog(1, &configuration), folder.Log.CheckInMemory(&configuration)); err != nil {
		t.Fatal(err)
	}
	configuration.Data[len(configuration.Data)-1] ^= 1
	if err := folder.Log.CheckInMemory(&configuration); !errors.Is(err, ErrDamagedInMemory) {
		t.Errorf("got %v, want ErrDamagedInMemory", err)
	}
}

func TestFailedWritesAreReported(t *testing.T) {
	for name, do := range map[string]func(*Log) error{
		"StoreLog":    func(l *Log) error { return l.StoreLog(command(9)) },
		"StoreLogs":   func(l *Log) error { return l.StoreLogs([]*raft.Log{command(9)}) },
		"DeleteRange": func(l *Log) error { return l.DeleteRange(1, 2) },
		"Set":         func(l *Log) error { return l.Set([]byte(election.KeyVote), []byte("n2")) },
		"SetUint64":   func(l *Log) error { return l.SetUint64([]byte(election.KeyTerm), 9) },
		"GetLog":      func(l *Log) error { return l.GetLog(1, &raft.Log{}) },
	} {
		t.Run(name, func(t *testing.T) {
			var reported failures
			broken := config(t.TempDir())
			broken.Fail = reported.fail
			folder := mustOpen(t, broken)
			fill(t, folder, 1, 3)
			mustClose(t, folder) // every access fails from now on
			err := do(folder.Log)
			if len(reported.all) != 1 || !errors.Is(err, reported.all[0]) || !strings.Contains(err.Error(), broken.Dir) {
				t.Fatalf("returned %v, reported %v", err, reported.all)
			}
		})
	}
}

func TestEntryDamagedLater(t *testing.T) {
	var reported failures
	broken := config(t.TempDir())
	broken.Fail = reported.fail
	folder := mustOpen(t, broken)
	fill(t, folder, 1, 3)
	bad := command(2)
	bad.Extensions = []byte{1, 2, 3, 4}                   // the field that holds the checksum
	if err := folder.Log.bolt.StoreLog(bad); err != nil { // bypasses the code that adds the checksum
		t.Fatal(err)
	}
	if err := folder.Log.bolt.Set([]byte(election.KeyVote), []byte("n1 without a checksum")); err != nil {
		t.Fatal(err)
	}
	if err := folder.Log.GetLog(2, &raft.Log{}); err == nil {
		t.Error("a damaged entry was read")
	}
	if _, err := folder.Log.Get([]byte(election.KeyVote)); err == nil {
		t.Error("a damaged vote was read")
	}
	if len(reported.all) != 2 || !strings.Contains(reported.all[0].Error(), "corrupt at index 2") ||
		!strings.Contains(reported.all[1].Error(), "corrupt") {
		t.Fatalf("reported %v", reported.all)
	}
	mustClose(t, folder)
}

func TestSnapshotWritesThatFail(t *testing.T) {
	var reported failures
	broken := config(t.TempDir())
	broken.Fail = reported.fail
	folder := mustOpen(t, broken)
	fill(t, folder, 1, 3)
	const index, term, configurationIndex = 3, 2, 1
	_, transport := raft.NewInmemTransport("n1")
	sink, err := folder.Snapshots.Create(raft.SnapshotVersionMax, index, term, raft.Configuration{}, configurationIndex, transport)
	if err != nil {
		t.Fatal(err)
	}
	remove(t, filepath.Join(broken.Dir, snapshotFolder))
	if err := sink.Close(); err == nil {
		t.Fatal("a snapshot without a folder was kept")
	}
	write(t, filepath.Join(broken.Dir, snapshotFolder), "")
	if _, err := folder.Snapshots.Create(raft.SnapshotVersionMax, index, term, raft.Configuration{}, configurationIndex, transport); err == nil {
		t.Fatal("a snapshot in a file")
	}
	// The deleted directory does not stop the node: its memory may be the last copy of what the snapshots held.
	if len(reported.all) != 1 || !strings.Contains(reported.all[0].Error(), "write snapshot") {
		t.Fatalf("reported %v", reported.all)
	}
	mustClose(t, folder)
}

func TestWriteErrorAdvises(t *testing.T) {
	full := WriteError("raft log", "/data", &os.PathError{Op: "write", Path: "/data/raft.db", Err: syscall.ENOSPC})
	if full.Error() != "write raft log: no space left on device (/data): free some space and start the node again" {
		t.Error(full)
	}
	if other := WriteError("raft log", "/data", errors.New("broken")); other.Error() !=
		"write raft log: broken (/data): check the disk and start the node again" {
		t.Error(other)
	}
}
