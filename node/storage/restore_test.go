package storage

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
	"dems/node/election"
	"dems/quorum"
	"dems/test/removed"

	"github.com/hashicorp/raft"
)

// testBackup is arbitrary. In hexadecimal, its digest begins with 0100, which some tests replace to damage it.
var testBackup = cluster.BackupID{Index: 812, Digest: cluster.Digest{1, 15: 2}}

// beginRestoration begins to restore a backup into a directory and writes its state.
func beginRestoration(t *testing.T, dir string) *Restoration {
	t.Helper()
	r, err := BeginRestore(t.Context(), dir, testBackup, dems.DefaultCities())
	if err == nil {
		err = r.State(func(w io.Writer) error {
			_, err := io.WriteString(w, "the state at index 812")
			return err
		})
	}
	for _, lines := range []string{"rec", "ords"} { // in two pieces, which must be joined
		err = errors.Join(err, r.Records(dems.City{'T', 'O', 'R'}, []byte(lines)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// restoredFolder returns a directory into which a backup was restored.
func restoredFolder(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new", "n1")
	if err := beginRestoration(t, dir).Finish(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func threeVoters() raft.Configuration {
	var all raft.Configuration
	for _, id := range removed.Nodes() {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(id + ".1"), Address: raft.ServerAddress(id)})
	}
	return all
}

// expectRestored opens a directory that was restored and not used since, and returns it.
func expectRestored(t *testing.T, dir string) *Folder {
	t.Helper()
	folder := mustOpen(t, config(dir))
	term, err := folder.Log.GetUint64([]byte(election.KeyTerm))
	if err != nil || term != restoredTerm || !folder.Fresh() || folder.Marker.Backup != testBackup || folder.Marker.ID != "n1" ||
		folder.Newest == nil || folder.Newest.Index != testBackup.Index || folder.Newest.Term != restoredTerm {
		t.Errorf("term %d, %v, %+v, newest %+v", term, err, folder.Marker, folder.Newest)
	}
	if text := content(t, dir)["logs/TOR.log"]; text != "records" {
		t.Errorf("the city log has %q", text)
	}
	if _, err := os.Stat(filepath.Join(dir, restoredFile)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%s is still there: %v", restoredFile, err)
	}
	return folder
}

// TestRestoredFolderBelongsToFirstNode shows that a restored directory belongs to the first node that opens it.
func TestRestoredFolderBelongsToFirstNode(t *testing.T) {
	dir := restoredFolder(t)
	mustClose(t, expectRestored(t, dir))
	mustClose(t, expectRestored(t, dir))
	other := config(dir)
	other.ID = "n2"
	expectOpenError(t, other, "belongs to node n1")
}

// TestStartFromBackup begins the log of a restored cluster and opens it again.
func TestStartFromBackup(t *testing.T) {
	dir := restoredFolder(t)
	folder := expectRestored(t, dir)
	if err := folder.StartFromBackup(threeVoters()); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	for range 2 {
		folder = mustOpen(t, config(dir))
		extent := folder.Extent
		// The backup ends at 812. Entry 813 records the restore, and 814 is the new configuration.
		if folder.Fresh() || extent.First != 813 || extent.Last != 814 || extent.LastCommand != 813 || extent.ConfigurationIndex != 814 ||
			len(extent.Configuration.Servers) != 3 || extent.Term != restoredTerm || folder.Marker.Backup != testBackup {
			t.Errorf("%+v", extent)
		}
		if meta := folder.Newest; meta.ConfigurationIndex != 1 || len(meta.Configuration.Servers) != 3 || meta.Index != testBackup.Index {
			t.Errorf("%+v", meta)
		}
		var first raft.Log
		if err := folder.Log.GetLog(813, &first); err != nil {
			t.Fatal(err)
		}
		if entry, err := cluster.DecodeEntry(first.Data); err != nil || entry.Kind != cluster.RestoreEntry || entry.Backup != testBackup {
			t.Errorf("the log begins with %+v, %v", entry, err)
		}
		if err := folder.StartFromBackup(threeVoters()); err == nil || !strings.Contains(err.Error(), "used since") {
			t.Errorf("once more: %v", err)
		}
		mustClose(t, folder)
	}
	_, reader, err := mustReopen(t, dir).Snapshots.Open(folder.Newest.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if state, err := io.ReadAll(reader); err != nil || string(state) != "the state at index 812" {
		t.Errorf("%q, %v", state, err)
	}
}

// mustReopen opens a directory that is closed when the test ends.
func mustReopen(t *testing.T, dir string) *Folder {
	t.Helper()
	folder := mustOpen(t, config(dir))
	t.Cleanup(func() { folder.Close() })
	return folder
}

// TestStartFromBackupNeedsRestoredFolder tries to start from a backup in an empty and in a used directory.
func TestStartFromBackupNeedsRestoredFolder(t *testing.T) {
	empty := mustReopen(t, t.TempDir())
	used := mustReopen(t, usedFolder(t, 1))
	for name, folder := range map[string]*Folder{"empty": empty, "used": used} {
		if err := folder.StartFromBackup(threeVoters()); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestCrashWhileTheLogBegins leaves the configuration in the snapshot and no log. The next start
// may then have other --peers.
func TestCrashWhileTheLogBegins(t *testing.T) {
	dir := restoredFolder(t)
	folder := expectRestored(t, dir)
	if err := folder.Snapshots.configure(folder.Newest.ID, threeVoters()); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	folder = expectRestored(t, dir)
	one := raft.Configuration{Servers: threeVoters().Servers[:1]}
	if err := folder.StartFromBackup(one); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	if again := mustReopen(t, dir); len(again.Newest.Configuration.Servers) != 1 || len(again.Extent.Configuration.Servers) != 1 {
		t.Errorf("%+v and %+v", again.Newest, again.Extent)
	}
}

// TestCrashWhileARestoredFolderIsTakenOver simulates a crash after each step of the first start in a restored
// directory.
func TestCrashWhileARestoredFolderIsTakenOver(t *testing.T) {
	before := restoredFolder(t)
	after := restoredFolder(t)
	mustClose(t, expectRestored(t, after))
	for name, prepare := range map[string]func(t *testing.T, dir string){
		"an empty raft.db": func(t *testing.T, dir string) { write(t, filepath.Join(dir, logFile), "") },
		"raft.db without a term": func(t *testing.T, dir string) {
			bolt, err := openBolt(filepath.Join(dir, logFile))
			if err = errors.Join(err, bolt.Close()); err != nil {
				t.Fatal(err)
			}
		},
		"raft.db with its term": func(t *testing.T, dir string) { copyFile(t, after, dir, logFile) },
		"node.json": func(t *testing.T, dir string) {
			copyFile(t, after, dir, logFile)
			copyFile(t, after, dir, markerFile)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "n1")
			if err := os.CopyFS(dir, os.DirFS(before)); err != nil {
				t.Fatal(err)
			}
			prepare(t, dir)
			mustClose(t, expectRestored(t, dir))
		})
	}
}

func copyFile(t *testing.T, from, to, name string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(from, name))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(to, name), string(data))
}

// TestRestorationIsWholeOrNothing interrupts a restoration everywhere.
func TestRestorationIsWholeOrNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	r := beginRestoration(t, dir)
	if err := r.lock.Close(); err != nil { // as the end of the process does
		t.Fatal(err)
	}
	expectOpenError(t, config(dir), "was interrupted: "+restoreAgain)
	write(t, filepath.Join(dir, CityLogFolder, "OTW.log"), "half of it")
	if err := os.Mkdir(filepath.Join(dir, HistoryFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, HistoryFolder, "1.zst"), "half of it")
	write(t, filepath.Join(dir, restoringFile+".tmp"), "half")
	write(t, filepath.Join(dir, probePrefix+"1"), "") // left by the check that the directory is writable
	if err := beginRestoration(t, dir).Finish(); err != nil {
		t.Fatal(err)
	}
	if left := content(t, dir); left["logs/OTW.log"] != "" || left["history/1.zst"] != "" {
		t.Error("something is left of the first try")
	}
	mustClose(t, expectRestored(t, dir))
}

// TestRestorationInterruptedAtItsBeginning leaves the files of a restoration that was interrupted while it marked the
// directory.
func TestRestorationInterruptedAtItsBeginning(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, restoringFile+".tmp"), "half")
	write(t, filepath.Join(dir, probePrefix+"1"), "")
	if err := beginRestoration(t, dir).Finish(); err != nil {
		t.Fatal(err)
	}
	if _, found := content(t, dir)[restoringFile+".tmp"]; found {
		t.Error("something is left of the first try")
	}
	mustClose(t, expectRestored(t, dir))
}

func TestAbortedRestorationLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := beginRestoration(t, dir).Abort(); err != nil {
		t.Fatal(err)
	}
	if left := content(t, dir); len(left) > 0 {
		t.Errorf("left: %v", slices.Collect(maps.Keys(left)))
	}
	r, err := BeginRestore(t.Context(), dir, testBackup, dems.DefaultCities())
	if err != nil {
		t.Fatal(err)
	}
	broken := errors.New("the backup cannot be read")
	err = r.State(func(w io.Writer) error {
		_, err := io.WriteString(w, "half")
		return errors.Join(err, broken)
	})
	if !errors.Is(err, broken) {
		t.Error(err)
	}
	if err := r.Abort(); err != nil {
		t.Fatal(err)
	}
	if left := content(t, dir); len(left) > 0 {
		t.Errorf("left of half a state: %v", slices.Collect(maps.Keys(left)))
	}
}

// TestRestoringIntoAUsedFolder expects a refusal that changes nothing.
func TestRestoringIntoAUsedFolder(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T) string{
		"a node's folder":   func(t *testing.T) string { return usedFolder(t, 1) },
		"a restored folder": restoredFolder,
		"a file of somebody": func(t *testing.T) string {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "notes"), "stays")
			return dir
		},
		"snapshots of nobody": func(t *testing.T) string {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, snapshotFolder), 0o700); err != nil {
				t.Fatal(err)
			}
			return dir
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := prepare(t)
			before := content(t, dir)
			_, err := BeginRestore(t.Context(), dir, testBackup, dems.DefaultCities())
			if err == nil || !strings.Contains(err.Error(), "is not empty") {
				t.Errorf("%v", err)
			}
			if after := content(t, dir); !maps.Equal(after, before) {
				t.Errorf("the folder was changed")
			}
		})
	}
	dir := filepath.Join(t.TempDir(), "n1")
	r := beginRestoration(t, dir)
	if _, err := BeginRestore(t.Context(), dir, testBackup, dems.DefaultCities()); !errors.Is(err, ErrInUse) {
		t.Errorf("while another one goes on: %v", err)
	}
	if err := r.Abort(); err != nil {
		t.Fatal(err)
	}
}

// TestRestoredFolderThatCannotBeUsed has a restored directory with something missing or damaged.
func TestRestoredFolderThatCannotBeUsed(t *testing.T) {
	text := content(t, restoredFolder(t))[restoredFile]
	taken := restoredFolder(t)
	mustClose(t, expectRestored(t, taken))
	for name, test := range map[string]struct {
		change func(t *testing.T, dir string)
		want   string
	}{
		"no snapshot": {func(t *testing.T, dir string) { remove(t, filepath.Join(dir, snapshotFolder)) }, "does not hold"},
		"a damaged snapshot": {func(t *testing.T, dir string) {
			found, err := filepath.Glob(filepath.Join(dir, snapshotFolder, "*", "state.bin"))
			if err != nil || len(found) != 1 {
				t.Fatal(found, err)
			}
			write(t, found[0], "another state at index")
		}, "is damaged"},
		"no JSON":           {func(t *testing.T, dir string) { write(t, filepath.Join(dir, restoredFile), "{") }, "is damaged"},
		"another format":    {func(t *testing.T, dir string) { replaceIn(t, dir, text, `"format": 1`, `"format": 99`) }, "newer than this binary"},
		"other indentation": {func(t *testing.T, dir string) { replaceIn(t, dir, text, "  ", "\t") }, "is damaged"},
		"another index":     {func(t *testing.T, dir string) { replaceIn(t, dir, text, "812", "813") }, "does not hold"},
		"an index of 0":     {func(t *testing.T, dir string) { replaceIn(t, dir, text, "812", "0") }, "is damaged"},
		"half a digest":     {func(t *testing.T, dir string) { replaceIn(t, dir, text, "0100", "01") }, "is damaged"},
		"other cities":      {func(t *testing.T, dir string) { replaceIn(t, dir, text, "Toronto", "York") }, "was created for the cities"},
		"without its mark":  {func(t *testing.T, dir string) { remove(t, filepath.Join(dir, restoredFile)) }, restoreAgain},
		"another's log": {func(t *testing.T, dir string) {
			other := t.TempDir()
			folder := mustOpen(t, config(other))
			fill(t, folder, 1, 3)
			mustClose(t, folder)
			copyFile(t, other, dir, logFile)
		}, "but no node.json"},
		"another's mark": {func(t *testing.T, dir string) {
			copyFile(t, taken, dir, logFile)
			copyFile(t, taken, dir, markerFile)
			replaceIn(t, dir, text, "0100", "0900")
		}, "says that it was restored from"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := restoredFolder(t)
			test.change(t, dir)
			expectOpenError(t, config(dir), test.want)
		})
	}
}

// replaceIn writes text as the restored.json of dir, with old replaced by new.
func replaceIn(t *testing.T, dir, text, old, new string) {
	t.Helper()
	write(t, filepath.Join(dir, restoredFile), strings.ReplaceAll(text, old, new))
}

// TestRestoredLogThatIsLost has a node with an empty log, whose term is beyond restoredTerm. It has taken part in
// elections, so it must have had entries.
func TestRestoredLogThatIsLost(t *testing.T) {
	dir := restoredFolder(t)
	folder := expectRestored(t, dir)
	if err := folder.Log.SetUint64([]byte(election.KeyTerm), 2); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	expectOpenError(t, config(dir), "its log is lost")
}

// TestCompactedRestoredLog has a later snapshot take the place of the whole log.
func TestCompactedRestoredLog(t *testing.T) {
	dir := restoredFolder(t)
	folder := expectRestored(t, dir)
	if err := errors.Join(folder.StartFromBackup(threeVoters()), folder.Log.SetUint64([]byte(election.KeyTerm), 2)); err != nil {
		t.Fatal(err)
	}
	snapshotAt(t, folder, 900)
	if err := folder.Log.DeleteRange(813, 814); err != nil { // the two entries of StartFromBackup
		t.Fatal(err)
	}
	mustClose(t, folder)
	if again := mustReopen(t, dir); again.Fresh() || again.Newest.Index != 900 {
		t.Errorf("%+v", again)
	}
}

// fromBackup is like removed.Statuses, for a cluster that was restored from backup.
func fromBackup(backup cluster.BackupID, next uint64, by ...cluster.NodeID) map[cluster.NodeID]cluster.NodeStatus {
	all := removed.Statuses(next, by...)
	for id, status := range all {
		status.Backup = backup
		all[id] = status
	}
	return all
}

// TestNextIncarnationBelongsToTheSameCluster empties used and unused directories. Afterwards, each belongs to the
// cluster that removed the node.
func TestNextIncarnationBelongsToTheSameCluster(t *testing.T) {
	removal, err := quorum.ProveRemoval("n1", 1, removed.Nodes(), fromBackup(testBackup, 2, "n2", "n3"))
	if err != nil {
		t.Fatal(err)
	}
	member := restoredFolder(t)
	folder := expectRestored(t, member)
	if err := folder.StartFromBackup(threeVoters()); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	started := t.TempDir()
	mustClose(t, mustOpen(t, config(started)))
	for name, dir := range map[string]string{"of a member": member, "without a past": t.TempDir(), "started, but without a past": started} {
		for _, step := range append([]string{""}, Steps...) {
			copied := filepath.Join(t.TempDir(), "n1")
			if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			if at, err := runUntilFailpoint(func() error { return Empty(t.Context(), config(copied), removal, stopAt(step)) }); at != step || err != nil {
				t.Fatalf("%s: stopped at %q, %v", name, at, err)
			}
			expectNew(t, copied, 2)
			if folder := mustReopen(t, copied); folder.Marker.Backup != testBackup {
				t.Errorf("%s, stopped at %q: it belongs to %s", name, step, folder.Marker.Backup)
			}
		}
	}
}

// TestAnotherClusterEmptiesNothing presents a proof of removal from another cluster with the same node IDs, which was
// restored from a different backup or from none.
func TestAnotherClusterEmptiesNothing(t *testing.T) {
	other := cluster.BackupID{Index: 812, Digest: cluster.Digest{9}}
	dirs := map[string]string{"restored, never started": restoredFolder(t), "restored": restoredFolder(t), "a member": restoredFolder(t), "never restored": usedFolder(t, 1)}
	mustClose(t, expectRestored(t, dirs["restored"]))
	folder := expectRestored(t, dirs["a member"])
	if err := folder.StartFromBackup(threeVoters()); err != nil {
		t.Fatal(err)
	}
	mustClose(t, folder)
	for name, dir := range dirs {
		removal, err := quorum.ProveRemoval("n1", 1, removed.Nodes(), fromBackup(other, 2, "n2", "n3"))
		if err != nil {
			t.Fatal(err)
		}
		before := content(t, dir)
		if err := Empty(t.Context(), config(dir), removal, nil); err == nil || !strings.Contains(err.Error(), "nothing is deleted") {
			t.Errorf("%s: %v", name, err)
		}
		if after := content(t, dir); !maps.Equal(after, before) {
			t.Errorf("%s: the folder was changed", name)
		}
	}
}

// TestPeersOfDifferentClustersProveNothing has peers from different backups confirm a removal.
func TestPeersOfDifferentClustersProveNothing(t *testing.T) {
	mixed := fromBackup(testBackup, 2, "n2")
	maps.Copy(mixed, removed.Statuses(2, "n3"))
	if removal, err := quorum.ProveRemoval("n1", 1, removed.Nodes(), mixed); err == nil {
		t.Errorf("%+v", removal)
	}
	// A proof's backup also survives in removal.json.
	claimed := forged("n1", 1, 2, removed.Nodes()[1:])
	claimed.Backup = testBackup
	data := encodeRemoval(claimed)
	if removal, err := decodeRemoval(data); err != nil || removal.Backup != testBackup {
		t.Errorf("%+v, %v, from\n%s", removal, err, data)
	}
}

// TestRestoredFileBytes pins the form that docs/internals/formats.md shows.
func TestRestoredFileBytes(t *testing.T) {
	digest, _ := cluster.ParseDigest("00112233445566778899aabbccddeeff")
	id := cluster.BackupID{Index: 812, Digest: digest}
	got := encodeJSON(restoration{Format: restorationFormat, Backup: id, Cities: dems.DefaultCities().String()})
	want := `{
  "format": 1,
  "backup": {
    "index": 812,
    "digest": "00112233445566778899aabbccddeeff"
  },
  "cities": "MTL=Montreal,OTW=Ottawa,TOR=Toronto"
}
`
	if string(got) != want {
		t.Errorf("%s", got)
	}
}

// FuzzRestoration shows that every restored.json that is accepted is exactly what would be written.
func FuzzRestoration(f *testing.F) {
	f.Add(encodeJSON(restoration{Format: restorationFormat, Backup: testBackup, Cities: dems.DefaultCities().String()}))
	f.Add(encodeJSON(restoration{Format: 2, Backup: testBackup, Cities: "TOR=Toronto", Lacks: &Lacks{KeepFrom: 4, Logs: []dems.City{{'T', 'O', 'R'}}}}))
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		dir := t.TempDir()
		write(t, filepath.Join(dir, restoredFile), string(data))
		r, err := readRestoration(dir)
		if err != nil {
			return
		}
		if again := encodeJSON(r); string(again) != string(data) || r.Backup.Index == 0 {
			t.Fatalf("%s\nbecame\n%s", data, again)
		}
	})
}
