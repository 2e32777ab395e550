//go:build linux

package test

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
)

var toronto = dems.City{'T', 'O', 'R'}

// fillSegments orders enough operations in Toronto to seal a segment.
func (c *members) fillSegments() {
	c.t.Helper()
	by, _ := dems.ParseUserID("TORM0001")
	api, err := client.New(client.Config{Endpoints: []string{c.url}, User: by, Token: c.tokens()})
	mustSucceed(c.t, err)
	defer api.Close()

	id, _ := dems.ParseEventID("TORM311299")
	commands := func(yield func(dems.Command) bool) {
		for number := range cluster.SegmentBytes / 100 {
			command := dems.Command{
				Op: dems.AddEvent, Event: dems.EventKey{Type: dems.Seminar, ID: id}, Capacity: 1,
				Key: fmt.Sprintf("%080d-%d", number, time.Now().UnixNano()),
			}
			if !yield(command) {
				return
			}
		}
	}

	for answer, err := range api.Batch(c.t.Context(), commands) {
		mustSucceed(c.t, err)
		_, err = answer.Result()
		mustSucceed(c.t, err)
	}
}

// segments returns the files of a node's sealed segments.
func (c *members) segments(node string) []string {
	paths, err := filepath.Glob(filepath.Join(c.dataDir, node, "history", "*.zst"))
	mustSucceed(c.t, err)
	return paths
}

// expectEqualSegments waits until all nodes have the same segments as the first, which has some or none.
func (c *members) expectEqualSegments(some bool) {
	c.t.Helper()
	read := func(node string) (all []byte) {
		for _, path := range c.segments(node) {
			data, _ := os.ReadFile(path) // it may have been trimmed just now
			all = append(all, data...)
		}
		return all
	}

	eventually(c.t, stepDeadline, "equal segments", func() error {
		for _, node := range c.nodes {
			if own := read(node); !bytes.Equal(own, read(c.nodes[0])) || len(own) > 0 != some {
				return fmt.Errorf("%s has %v", node, c.segments(node))
			}
		}
		return nil
	})
}

// expectLogsOfTheHistory waits until every node's file of Toronto is what the front end renders.
func (c *members) expectLogsOfTheHistory() {
	c.t.Helper()
	eventually(c.t, stepDeadline, "the logs have the history", func() error {
		var want []byte
		for more := true; more; {
			status, page, err := c.get(fmt.Sprint("/v1/logs/TOR?from=", bytes.Count(want, []byte{'\n'})))
			if status != http.StatusOK {
				return errors.Join(err, fmt.Errorf("status %d: %s", status, page))
			}
			want, more = append(want, page...), len(page) > 0
		}

		for _, node := range c.nodes {
			if got := c.orderedRecords(node, toronto); !bytes.Equal(got, want) {
				return fmt.Errorf("%s has %d bytes of %d; they differ from byte %d on", node, len(got), len(want),
					commonPrefix(got, want))
			}
		}
		return nil
	})
}

func (c *members) expectNoProblem() {
	c.t.Helper()
	eventually(c.t, stepDeadline, "no node has a problem", func() error {
		var status cluster.Status
		err := c.decode("/v1/cluster", &status)
		for _, node := range status.Nodes {
			if node.Problems != (cluster.Problems{}) {
				err = errors.Join(err, fmt.Errorf("%s: %s", node.ID, node.Problems))
			}
		}
		return err
	})
}

// TestHistoryOverALifetime takes one cluster from level 1 through a crash at the raise, an altered
// segment, a replacement, rotations under load and a trim.
func TestHistoryOverALifetime(t *testing.T) {
	t.Parallel()
	c := &processCluster{members: newCluster(t, t.TempDir(), 3), nodeFlags: []string{"--level", "1"}}
	c.startAll()
	tr := newTraffic(t, 3, c.rest())
	tr.every = 5 * time.Millisecond
	tr.start()
	tr.waitFor(20)

	c.demsctl("cluster", "upgrade", "--yes")
	c.crash()
	c.expectLevel(highestLevel)
	c.fillSegments()
	c.expectEqualSegments(true)

	altered := c.segments("n2")[0]
	data, err := os.ReadFile(altered)
	mustSucceed(t, err)
	data[len(data)/2]++
	mustSucceed(t, os.WriteFile(altered, data, 0o600))
	c.expectEqualSegments(true)

	c.demsctl("cluster", "replace", "n3")
	tr.finish()
	c.expectEqualSegments(true)
	c.expectLogsOfTheHistory()

	tr.start()
	c.rotateLogs(func() { tr.waitFor(10) })
	tr.finish()
	tr.verify()
	tr.wrong.expectNone(t, "wrong answers")
	c.expectNoProblem()
	c.saveBackup(filepath.Join(t.TempDir(), "backup"))

	c.demsctl("history", "trim", "--before", time.Now().UTC().Format(time.RFC3339Nano), "--yes")
	c.expectEqualSegments(false)
	c.expectNoProblem()
}

// rotateLogs renames, truncates and deletes the city logs of all nodes. Each time, new records have to
// arrive in the file of the old name.
func (c *members) rotateLogs(write func()) {
	c.t.Helper()
	for _, rotate := range []func(path string) error{
		func(path string) error { return os.Rename(path, path+".1") },
		func(path string) error { return os.Truncate(path, 0) },
		func(path string) error { return os.Rename(filepath.Dir(path), filepath.Dir(path)+".deleted") },
	} {
		for _, node := range c.nodes {
			mustSucceed(c.t, rotate(filepath.Join(c.dataDir, node, "logs", "TOR.log")))
		}

		for _, node := range c.nodes {
			eventually(c.t, stepDeadline, "new records on "+node, func() error {
				write()
				log, err := os.ReadFile(filepath.Join(c.dataDir, node, "logs", "TOR.log"))
				if err == nil && (len(log) == 0 || strings.Contains(string(log), "TORM311299")) {
					err = fmt.Errorf("the log has %d bytes", len(log))
				}
				return err
			})
		}
	}
}
