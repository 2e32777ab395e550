//go:build linux

package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// savedBackup is the output of demsctl snapshot save.
type savedBackup struct {
	File     string
	Sequence uint64
	Digest   string
	Bytes    int64
	Votes    string
	Records  map[string]int
}

// SaveBackup saves a backup of a cluster with demsctl.
func (c *Cluster) SaveBackup(path string) savedBackup {
	c.T.Helper()
	var saved savedBackup
	got := RunDemsctl(c.T, c.TokenKey(), "--endpoint", c.URL, "-o", "json", "snapshot", "save", path)
	if got.Status != 0 || got.Stderr != "" {
		c.T.Fatal(got)
	}
	MustSucceed(c.T, json.Unmarshal([]byte(got.Stdout), &saved))
	return saved
}

// Restore makes a data folder from a backup with demsctl.
func (saved *savedBackup) Restore(t *testing.T, args ...string) {
	t.Helper()
	got := RunProgram(t, Demsd(), append([]string{"restore", "--from", saved.File}, args...)...)
	if want := fmt.Sprintf("restored: index %d, digest %s, into ", saved.Sequence, saved.Digest); got.Status != 0 || !strings.HasPrefix(got.Stdout, want) {
		t.Fatal(got)
	}
}

// FirstRecords returns the first lines of a log.
func FirstRecords(log []byte, count int) []byte {
	lines := bytes.SplitAfter(log, []byte{'\n'})
	return bytes.Join(lines[:min(count, len(lines))], nil)
}

// Rewind resets every writer's model to a sequence, and compares answers with what the cluster
// remembers: it repeats the answers to the last writes before the sequence, and does not know the
// first write after it. Rewind returns how many writes there were before and after.
func (tr *Traffic) Rewind(sequence uint64) (before, after int) {
	tr.T.Helper()
	const asked = 20 // writes that each writer repeats
	for _, w := range tr.Writers {
		writes, model := w.writes, newModel(tr.T)
		w.model, w.writes = model, nil
		known := 0
		for ; known < len(writes) && writes[known].answer.Sequence <= sequence; known++ {
			if _, err := model.Do(context.Background(), writes[known].as, writes[known].operation); err != nil {
				tr.T.Fatal(err)
			}
		}
		for _, old := range writes[max(0, known-asked):known] {
			again, err := w.answer(old.as, old.operation)
			if err != nil || !isReplayOf(old.answer, again) {
				tr.T.Errorf("%v by %s got %+v, and now %+v, %v", old.operation, old.as, old.answer, again, err)
			}
		}
		if known < len(writes) {
			expected, err := model.Do(context.Background(), writes[known].as, writes[known].operation)
			MustSucceed(tr.T, err)
			got, err := w.answer(writes[known].as, writes[known].operation)
			if problem := compare(expected, got); err != nil || problem != "" || got.Replayed {
				tr.T.Errorf("%v by %s, which came after the backup: %+v, %v: %s", writes[known].operation, writes[known].as, got, err, problem)
			}
		}
		before, after = before+known, after+len(writes)-known
	}
	return before, after
}

// ExpectRestored checks a data folder that was made from a backup: the state has the backup's
// digest.
func (c *Cluster) ExpectRestored(name string, saved *savedBackup) {
	c.T.Helper()
	pattern := filepath.Join(c.DataDir, name, "snapshots", fmt.Sprintf("1-%d-*", saved.Sequence), "state.bin")
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) != 1 {
		c.T.Fatalf("%s: %v, %v", pattern, found, err)
	}
	state, err := os.ReadFile(found[0])
	MustSucceed(c.T, err)
	const trailerBytes, digestBytes = 33, 16 // the trailer is a byte, the digest and a checksum
	if digest := fmt.Sprintf("%x", state[len(state)-trailerBytes+1:][:digestBytes]); digest != saved.Digest {
		c.T.Errorf("%s has a state with digest %s, and the backup %s", name, digest, saved.Digest)
	}
}
