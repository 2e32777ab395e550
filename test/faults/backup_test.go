//go:build linux

package faults

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestBackupOfAWrongNode takes a backup while a node's state is wrong: the backup comes from
// another node and has the correct state.
func TestBackupOfAWrongNode(t *testing.T) {
	t.Parallel()
	points := harness.Failpoints{Dir: t.TempDir()}
	c := harness.StartProcesses(t, 3, "DEMSD_FAILPOINTS="+points.Dir)
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 2})
	points.Arm(t, "remove") // pauses the replacement before the node is removed, so it stays wrong during the backups
	wrong := c.Follower()
	c.Fault(wrong, "wrong-state")
	for _, capacity := range []int{3, 4, 5, 6} {
		c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORA100519", "eventType": "seminar", "capacity": capacity})
		saved := c.SaveBackup(filepath.Join(t.TempDir(), "tonight.backup"))
		if saved.Votes != "2/3" {
			t.Errorf("got %+v, want a backup on which only the two correct nodes agree", saved)
		}
	}
	points.Disarm(t)
	saved := c.SaveBackup(filepath.Join(t.TempDir(), "tonight.backup"))

	folder := filepath.Join(t.TempDir(), "dev")
	saved.Restore(t, "--data-dir", filepath.Join(folder, "n1"))
	restored := harness.StartDevOf(t, 1, folder)
	restored.Must("MTLC0001", conformance.Operation{"op": "bookEvent", "customerID": "MTLC0001", "eventID": "TORA100519", "eventType": "seminar"})
	event := restored.Must("TORM0001", conformance.Operation{"op": "getEvent", "eventID": "TORA100519", "eventType": "seminar"})
	if got, _ := event["event"].(map[string]any); got["capacity"] != json.Number("6") || got["booked"] != json.Number("1") {
		t.Errorf("got %v, want the last capacity, 6, and the one booking", event)
	}
}

// TestBackupOfLostHistory follows an operator whose only node has lost its first segment.
func TestBackupOfLostHistory(t *testing.T) {
	t.Parallel()
	old := harness.StartDevOf(t, 1, t.TempDir())
	old.Demsctl("bench", "--batch", "--operations", "9000", "--events", "5", "--warmup", "0s") // enough to fill a segment

	var segments []string
	harness.Eventually(t, harness.ReadyDeadline, "a sealed segment", func() error {
		segments, _ = filepath.Glob(filepath.Join(old.DataDir, "n1", "history", "*.zst"))
		if len(segments) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	harness.MustSucceed(t, os.Remove(segments[0]))

	saved := filepath.Join(t.TempDir(), "tonight.backup")
	got := old.Try("snapshot", "save", saved)
	if got.Status != exitUsage || !strings.Contains(got.Stderr, "the backup is missing 1 of") {
		t.Fatal(got)
	}
	if got := old.Try("snapshot", "save", "--no-history", saved+".small"); got.Status != 0 || got.Stderr != "" {
		t.Error(got)
	}

	// Once the lost segment has been trimmed, it no longer counts as missing.
	if got := old.Try("history", "trim", "--before", "now", "--yes"); !strings.HasPrefix(got.Stdout, "Trimmed") {
		t.Error(got)
	}
	old.SaveBackup(saved + ".trimmed") // fails the test on a warning

	// The incomplete backup can be restored, without the beginning of the history.
	folder := filepath.Join(t.TempDir(), "dev")
	got = harness.RunProgram(t, harness.Demsd(), "restore", "--from", saved, "--data-dir", filepath.Join(folder, "n1"))
	if got.Status != 0 || !strings.Contains(got.Stdout, "the history of the restored cluster begins after position") {
		t.Fatal(got)
	}

	restored := harness.StartDevOf(t, 1, folder)
	harness.ExpectRefusal(t, restored.Try("changes", "--after", "0"), exitFailed, "history_gone")
	restored.Demsctl("log", "MTL") // the rest of the history can still be read
}
