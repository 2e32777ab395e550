//go:build linux

package faults

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

var toronto = dems.City{'T', 'O', 'R'}

// fillSegments sends enough writes for the event TORM311299 to seal a segment.
func fillSegments(c *harness.Cluster) {
	c.T.Helper()
	by, _ := dems.ParseUserID("TORM0001")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: by, Token: c.Tokens()})
	harness.MustSucceed(c.T, err)
	defer api.Close()

	id, _ := dems.ParseEventID("TORM311299")
	const minFactBytes = 100 // the idempotency key alone is that long
	commands := func(yield func(dems.Command) bool) {
		for number := range cluster.SegmentBytes / minFactBytes {
			command := dems.Command{
				Op: dems.AddEvent, Event: dems.EventKey{Type: dems.Seminar, ID: id}, Capacity: 1,
				Key: fmt.Sprintf("%080d-%d", number, time.Now().UnixNano()),
			}
			if !yield(command) {
				return
			}
		}
	}

	for answer, err := range api.Batch(c.T.Context(), commands) {
		harness.MustSucceed(c.T, err)
		_, err = answer.Result()
		harness.MustSucceed(c.T, err)
	}
}

// segments returns the files of a node's sealed segments.
func segments(c *harness.Cluster, node string) []string {
	paths, err := filepath.Glob(filepath.Join(c.DataDir, node, "history", "*.zst"))
	harness.MustSucceed(c.T, err)
	return paths
}

// The values of wantAny for expectEqualSegments.
const someSegments, noSegments = true, false

// expectEqualSegments waits until all nodes have the same sealed segments.
func expectEqualSegments(c *harness.Cluster, wantAny bool) {
	c.T.Helper()
	read := func(node string) (all []byte) {
		for _, path := range segments(c, node) {
			data, _ := os.ReadFile(path) // it may have been trimmed just now
			all = append(all, data...)
		}
		return all
	}

	harness.Eventually(c.T, harness.StepDeadline, "equal segments", func() error {
		for _, node := range c.Nodes {
			if own := read(node); !bytes.Equal(own, read(c.Nodes[0])) || (len(own) > 0) != wantAny {
				return fmt.Errorf("%s has %v", node, segments(c, node))
			}
		}
		return nil
	})
}

// expectLogsOfTheHistory waits until every node's TOR.log equals the city log that the front end generates from the
// history.
func expectLogsOfTheHistory(c *harness.Cluster) {
	c.T.Helper()
	harness.Eventually(c.T, harness.StepDeadline, "the logs have the history", func() error {
		var want []byte
		for more := true; more; {
			status, page, err := c.Get(fmt.Sprint("/v1/logs/TOR?from=", bytes.Count(want, []byte{'\n'})))
			if status != http.StatusOK {
				return errors.Join(err, fmt.Errorf("status %d: %s", status, page))
			}
			want, more = append(want, page...), len(page) > 0
		}

		for _, node := range c.Nodes {
			if got := c.OrderedRecords(node, toronto); !bytes.Equal(got, want) {
				return fmt.Errorf("%s has %d bytes of %d; they differ from byte %d on", node, len(got), len(want),
					harness.CommonPrefix(got, want))
			}
		}
		return nil
	})
}

func expectNoProblem(c *harness.Cluster) {
	c.T.Helper()
	harness.Eventually(c.T, harness.StepDeadline, "no node has a problem", func() error {
		var status cluster.Status
		err := c.Decode("/v1/cluster", &status)
		for _, node := range status.Nodes {
			if node.Problems != (cluster.Problems{}) {
				err = errors.Join(err, fmt.Errorf("%s: %s", node.ID, node.Problems))
			}
		}
		return err
	})
}

// TestHistoryOverALifetime takes a cluster with data of level 1 through its raise, a crash under load, an altered
// segment, a replacement, rotations under load and a trim.
func TestHistoryOverALifetime(t *testing.T) {
	t.Parallel()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3)}
	oldBackup := harness.ReleasedFile(release.Introducing(1), "cluster.backup")
	for _, name := range c.Nodes {
		harness.RunTool(t, "", harness.Demsd(), "restore", "--from", oldBackup, "--data-dir", filepath.Join(c.DataDir, name))
	}
	c.StartAll()
	tr := harness.NewTraffic(t, 3, c.REST())
	tr.Every = 5 * time.Millisecond
	tr.Start()
	tr.WaitFor(20)

	c.Crash()
	c.ExpectLevel(int(cluster.Floor))
	fillSegments(&c.Cluster)
	expectEqualSegments(&c.Cluster, someSegments)

	// n2 must notice a damaged segment, and fetch it from another node.
	altered := segments(&c.Cluster, "n2")[0]
	data, err := os.ReadFile(altered)
	harness.MustSucceed(t, err)
	data[len(data)/2]++
	harness.MustSucceed(t, os.WriteFile(altered, data, 0o600))
	expectEqualSegments(&c.Cluster, someSegments)

	c.Demsctl("cluster", "replace", "n3")
	tr.Finish()
	expectEqualSegments(&c.Cluster, someSegments)
	expectLogsOfTheHistory(&c.Cluster)

	tr.Start()
	rotateLogs(&c.Cluster, func() { tr.WaitFor(10) })
	tr.Finish()
	tr.Verify()
	tr.Wrong.ExpectNone(t, "wrong answers")
	expectNoProblem(&c.Cluster)
	c.SaveBackup(filepath.Join(t.TempDir(), "backup"))

	c.Demsctl("history", "trim", "--before", time.Now().UTC().Format(time.RFC3339Nano), "--yes")
	expectEqualSegments(&c.Cluster, noSegments)
	expectNoProblem(&c.Cluster)
}

// TestRotationFailsWhileHistoryIsLost checks that demsctl snapshot rotate saves and copies a backup that lacks a
// segment, but fails, and marks the backup as doubtful with a hidden file.
func TestRotationFailsWhileHistoryIsLost(t *testing.T) {
	t.Parallel()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 1)}
	c.StartAll()
	fillSegments(&c.Cluster)
	expectEqualSegments(&c.Cluster, someSegments)
	harness.Damage(t, segments(&c.Cluster, "n1")[0], harness.FlipMiddle)

	dir := t.TempDir()
	got := c.Try("snapshot", "rotate", dir, "--copy", `cp "$1" "${1%/*}/copy"`) // $1 is the backup; the copy goes next to it
	if got.Status == 0 || !strings.Contains(got.Stderr, "was saved, but it lacks history") {
		t.Fatal(got)
	}
	c.Demsctl("snapshot", "verify", filepath.Join(dir, "copy"))

	marks, _ := filepath.Glob(filepath.Join(dir, ".*.doubtful"))
	if len(marks) != 1 {
		t.Fatalf("the marks are %q", marks)
	}

	// Version 0.6.0 wrote no marks. The next rotation must check such a backup, and mark it.
	harness.MustSucceed(t, os.Remove(marks[0]))

	c.Demsctl("history", "trim", "--before", "now", "--yes")
	c.Demsctl("snapshot", "rotate", dir)
	_, err := os.Stat(marks[0])
	harness.MustSucceed(t, err)
}

// rotateLogs renames Toronto's city log on all nodes, then truncates the new one, and then renames its directory. Each
// time, new records have to arrive in a file at the original path.
func rotateLogs(c *harness.Cluster, write func()) {
	c.T.Helper()
	for _, rotate := range []func(path string) error{
		func(path string) error { return os.Rename(path, path+".1") },
		func(path string) error { return os.Truncate(path, 0) },
		func(path string) error { return os.Rename(filepath.Dir(path), filepath.Dir(path)+".deleted") },
	} {
		for _, node := range c.Nodes {
			harness.MustSucceed(c.T, rotate(filepath.Join(c.DataDir, node, "logs", "TOR.log")))
		}

		for _, node := range c.Nodes {
			harness.Eventually(c.T, harness.StepDeadline, "new records on "+node, func() error {
				write()
				log, err := os.ReadFile(filepath.Join(c.DataDir, node, "logs", "TOR.log"))
				// The records of fillSegments are from before the rotation, and must not be written again.
				if err == nil && (len(log) == 0 || strings.Contains(string(log), "TORM311299")) {
					err = fmt.Errorf("the log has %d bytes", len(log))
				}
				return err
			})
		}
	}
}
