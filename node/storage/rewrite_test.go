package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"dems/cluster"
	"dems/node/election"

	"github.com/hashicorp/raft"
)

const (
	erasedIndex = 50 // of the entry with erasedText
	rewriteCut  = 100
	erasedText  = "Qzerased"
)

// folderToRewrite returns an open directory with 200 entries, and two snapshots that cover rewriteCut. A failure that would
// stop the node fails the test.
func folderToRewrite(t *testing.T, dir string) *Folder {
	t.Helper()
	settings := config(dir)
	settings.Fail = func(err error) { t.Errorf("the node would stop: %v", err) }
	folder := mustOpen(t, settings)

	fill(t, folder, 1, erasedIndex-1)
	named := command(erasedIndex)
	decoded, err := cluster.DecodeEntry(named.Data)
	must(t, err)
	decoded.Batch.Commands[0].Key = erasedText
	named.Data = cluster.AppendEntry(nil, &decoded)
	must(t, folder.Log.StoreLog(named))
	fill(t, folder, erasedIndex+1, 200)
	must(t, folder.Log.SetRefusals([]byte("refusals")))

	snapshotAt(t, folder, rewriteCut)
	snapshotAt(t, folder, rewriteCut+10)
	return folder
}

func hasErasedText(t *testing.T, dir string) bool {
	return bytes.Contains(contentOf(t, filepath.Join(dir, logFile)), []byte(erasedText))
}

// expectLog opens dir, and checks that it has the stable values, and all entries after rewriteCut up to last.
func expectLog(t *testing.T, dir string, last uint64) {
	t.Helper()
	folder := mustOpen(t, config(dir))
	defer mustClose(t, folder)

	vote, err := folder.Log.Get([]byte(election.KeyVote))
	voteTerm, termErr := folder.Log.GetUint64([]byte(election.KeyVoteTerm))
	must(t, errors.Join(err, termErr))
	if got := folder.Extent; got.Last != last || got.Term != 2 || got.Refusals != "refusals" || string(vote) != "n1" || voteTerm != 2 {
		t.Errorf("got %+v and a vote for %s in term %d, want entries up to %d", got, vote, voteTerm, last)
	}
	for index := uint64(rewriteCut + 1); index <= last; index++ {
		var entry raft.Log
		if err := folder.Log.GetLog(index, &entry); err != nil || !isSameEntry(&entry, command(index)) {
			t.Fatalf("entry %d: %+v, %v", index, entry, err)
		}
	}
	if exists(filepath.Join(dir, logFile+copySuffix)) {
		t.Error("the unfinished copy remains")
	}
}

func TestRewriteRemovesTheBytesOfDeletedEntries(t *testing.T) {
	dir := t.TempDir()
	folder := folderToRewrite(t, dir)
	must(t, folder.Log.DeleteRange(1, erasedIndex+10))
	if !hasErasedText(t, dir) {
		t.Fatal("a deletion has already removed the text, so the test shows nothing")
	}

	must(t, folder.RewriteLog(t.Context(), rewriteCut, nil))
	if first, err := folder.Log.FirstIndex(); hasErasedText(t, dir) || first != rewriteCut+1 || folder.Deletion.Check() {
		t.Errorf("the text remains: %t; the log begins at %d (%v); it counts as deleted: %t", hasErasedText(t, dir), first, err,
			folder.Deletion.Check())
	}
	must(t, folder.Log.StoreLog(command(201)))
	mustClose(t, folder)
	expectLog(t, dir, 201)
}

// A copy of the directory has what a kill would leave. TestPowerLossDuringSweep also drops the writes that weren't synced.
func TestRewriteIsKilled(t *testing.T) {
	dir := t.TempDir()
	folder := folderToRewrite(t, dir)
	defer mustClose(t, folder)

	var steps []string
	last := uint64(200)
	must(t, folder.RewriteLog(t.Context(), rewriteCut, func(step string) {
		steps = append(steps, step)
		if len(steps) <= 2 { // during the later steps, a write would wait
			last++
			must(t, folder.Log.StoreLog(command(last)))
		}

		killed := t.TempDir()
		must(t, os.CopyFS(killed, os.DirFS(dir)))
		expectLog(t, killed, last)
	}))
	if !slices.Equal(steps, RewriteSteps) {
		t.Errorf("got the steps %q, want %q", steps, RewriteSteps)
	}
}

func TestRewriteKeepsConcurrentWrites(t *testing.T) {
	dir := t.TempDir()
	folder := folderToRewrite(t, dir)

	const last = 400
	done := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		defer close(done)
		for index := uint64(201); index <= last; index++ {
			if err := errors.Join(folder.Log.StoreLog(command(index)), folder.Log.GetLog(index, new(raft.Log))); err != nil {
				t.Error(err)
			}
		}
	})
	for isDone := false; !isDone; {
		if err := folder.RewriteLog(t.Context(), rewriteCut, nil); err != nil {
			t.Error(err)
		}
		select {
		case <-done:
			isDone = true
		default:
		}
	}
	writing.Wait()
	mustClose(t, folder)
	expectLog(t, dir, last)
}

// A new leader may truncate the end of the log. If the copy kept those entries, the node would have uncommitted ones back.
func TestRewriteNoticesATruncation(t *testing.T) {
	dir := t.TempDir()
	folder := folderToRewrite(t, dir)

	attempts := 0
	must(t, folder.RewriteLog(t.Context(), rewriteCut, func(step string) {
		if step == "rewrite-copied" {
			attempts++
		}
		if step == "rewrite-copied" && attempts == 1 {
			must(t, folder.Log.DeleteRange(190, 200))
		}
	}))
	if attempts != 2 {
		t.Errorf("%d attempts, want 2", attempts)
	}
	mustClose(t, folder)
	expectLog(t, dir, 189)
}

func TestFailedRewriteKeepsTheLog(t *testing.T) {
	for name, test := range map[string]struct {
		cut     uint64
		step    string // at which disturb is called; "" for before the first
		disturb func(t *testing.T, folder *Folder, dir string)
	}{
		"only one snapshot covers the cut": {cut: rewriteCut + 1},
		"the older snapshot is damaged": {cut: rewriteCut, disturb: func(t *testing.T, folder *Folder, dir string) {
			known, _ := folder.Snapshots.List()
			write(t, filepath.Join(dir, snapshotFolder, known[1].ID, election.SnapshotStateFile), "damaged")
		}},
		"the copy is deleted": {cut: rewriteCut, step: "rewrite-verified", disturb: func(t *testing.T, _ *Folder, dir string) {
			remove(t, filepath.Join(dir, logFile+copySuffix))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := folderToRewrite(t, dir)
			failpoint := func(step string) {
				if step == test.step && test.disturb != nil {
					test.disturb(t, folder, dir)
				}
			}

			failpoint("")
			if err := folder.RewriteLog(t.Context(), test.cut, failpoint); err == nil || !hasErasedText(t, dir) {
				t.Errorf("got %v, want an error and the previous file", err)
			}
			must(t, folder.Log.StoreLog(command(201)))
			mustClose(t, folder)
			expectLog(t, dir, 201)
		})
	}
}

// The path may belong to other data by then, such as a restored backup.
func TestRewriteLeavesAReplacedLogAlone(t *testing.T) {
	dir := t.TempDir()
	folder, path := folderToRewrite(t, dir), filepath.Join(dir, logFile)
	defer mustClose(t, folder)

	err := folder.RewriteLog(t.Context(), rewriteCut, func(step string) {
		if step == "rewrite-verified" {
			remove(t, path)
			write(t, path, "other data")
		}
	})
	if !errors.Is(err, errDeleted) || string(contentOf(t, path)) != "other data" {
		t.Errorf("got %v, want %v and the other data", err, errDeleted)
	}
}

func TestRewriteFollowsASymbolicLink(t *testing.T) {
	dir, otherDisk := t.TempDir(), t.TempDir()
	mustClose(t, folderToRewrite(t, dir))
	must(t, os.Rename(filepath.Join(dir, logFile), filepath.Join(otherDisk, logFile)))
	must(t, os.Symlink(filepath.Join(otherDisk, logFile), filepath.Join(dir, logFile)))

	folder := mustOpen(t, config(dir))
	must(t, folder.RewriteLog(t.Context(), rewriteCut, nil))
	if hasErasedText(t, otherDisk) || folder.Deletion.Check() {
		t.Error("the file on the other disk was not replaced")
	}
	mustClose(t, folder)
	expectLog(t, dir, 200)
}

func TestMovedAside(t *testing.T) {
	lib := t.TempDir()
	for _, name := range []string{"dems/data", "dems/data.before-2", "dems.before-1", "dems.restore-3", "dems-frontend.before-4"} {
		must(t, os.MkdirAll(filepath.Join(lib, name), 0o700))
	}

	// The fourth has the front end's keys.
	want := []string{lib + "/dems.before-1", lib + "/dems.restore-3", lib + "/dems/data.before-2"}
	if got := MovedAside(filepath.Join(lib, "dems", "data")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
