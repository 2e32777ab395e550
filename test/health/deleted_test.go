package health_test

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/memberfile"
	"dems/node"
	"dems/node/offline"
	"dems/test/internal/story"
)

// adviceFor returns the detail of the problem data_deleted of the node id, or "".
func (h *harness) adviceFor(id cluster.NodeID) string {
	var status struct {
		Nodes []struct {
			ID       cluster.NodeID
			Problems []cluster.Problem
		}
	}
	_, body := get(h.handler, "/v1/cluster")
	h.must(json.Unmarshal([]byte(body), &status))

	for _, n := range status.Nodes {
		for _, problem := range n.Problems {
			if n.ID == id && problem.Code == cluster.DataDeleted {
				return problem.Detail
			}
		}
	}
	return ""
}

func (h *harness) wantNoWrite() {
	h.t.Helper()
	by, _ := dems.ParseUserID("TORM0001")
	event, _ := dems.ParseEventID("TORM110530")
	_, err := story.Ask(h.core, 3*time.Second, dems.Command{
		Op: dems.AddEvent, Time: time.Now(), By: by, Capacity: 1, Event: dems.EventKey{Type: dems.Seminar, ID: event},
	})
	if err == nil {
		h.t.Error("a write was acknowledged")
	}
}

// wantIncarnations checks the incarnations of n1, n2 and n3. Incarnation 1 means that a node was never replaced.
func (h *harness) wantIncarnations(want ...uint64) {
	h.t.Helper()
	for i, id := range h.IDs() {
		if got := h.Status(id).Incarnation; got != want[i] {
			h.t.Errorf("%s runs as incarnation %d, want %d", id, got, want[i])
		}
	}
}

// A node whose files are deleted still has the state in memory, which may be the last copy. It must remain available
// for a backup.
func TestNothingIsAcknowledgedOrEmptiedWithoutAnIntactMajority(t *testing.T) {
	for name, deleted := range map[string][]cluster.NodeID{
		"both followers": {"n2", "n3"}, "the leader and a follower": {"n1", "n2"}, "all": {"n1", "n2", "n3"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(h *harness) {
				h.start()
				for _, id := range deleted {
					h.must(os.RemoveAll(h.Dir(id)))
				}

				h.wantNoWrite()              // the first one, before any node has looked at its files
				time.Sleep(20 * time.Second) // twice the 10 s after which a node with deleted files is normally replaced
				h.wantNoWrite()
				if err := h.core.Replace(h.t.Context(), "n2"); err == nil {
					t.Error("an operator can replace a node")
				}

				h.wantIncarnations(1, 1, 1)
				for _, id := range deleted {
					if advice := h.adviceFor(id); !strings.HasPrefix(advice, "Do not restart") ||
						!strings.HasSuffix(advice, "disaster-recovery.md.") { // shows that the message wasn't truncated
						t.Errorf("the advice for %s is %q", id, advice)
					}
				}
				h.must(h.core.Backup(h.t.Context(), func(frontend.Backup) (io.Writer, error) { return io.Discard, nil }))
			})
		})
	}
}

func TestNodeWithADeletedLogWaitsForAnIntactMajority(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.StopNode("n3")
		h.must(os.Remove(filepath.Join(h.Dir("n2"), "raft.db")))
		h.wantNoWrite()

		time.Sleep(20 * time.Second) // twice the 10 s after which a node with deleted files is normally replaced
		if advice := h.adviceFor("n2"); !strings.HasPrefix(advice, "Do not restart") || h.Status("n2").Incarnation != 1 {
			t.Errorf("n2 runs as incarnation %d, with the advice %q", h.Status("n2").Incarnation, advice)
		}

		h.StartNode("n3")
		time.Sleep(6 * time.Second) // n3 is back, but the 10 s aren't over yet
		h.write(1)
		if advice := h.adviceFor("n2"); advice == "" || strings.HasPrefix(advice, "Do not restart") {
			t.Errorf("with an intact majority, the advice is %q", advice)
		}

		time.Sleep(10 * time.Second) // now they are
		h.awaitStates(allHealthy)
		h.wantIncarnations(1, 2, 1)
	})
}

func TestNodeFindsOutThatItCouldNotStartAgain(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		h.StartNode("n1")
		h.awaitStates("healthy")

		path := filepath.Join(h.Dir("n1"), "node.json")
		h.write(1)
		h.must(os.Rename(path, path+".moved"))
		time.Sleep(time.Minute) // the node checks its files periodically
		h.wantProblemShown("n1", "cannot_restart", "node.json")
		h.write(1)

		h.must(os.Rename(path+".moved", path))
		h.awaitStates("healthy")
	})
}

// startOnlyNodeWithHistory starts a single node, and gives it sealed segments and a snapshot.
func (h *harness) startOnlyNodeWithHistory() {
	h.t.Helper()
	h.shift = -10 * cluster.SegmentSpan // start ten days ago, because each seal advances a day, and nodes reject future times
	h.StartNode("n1")
	h.awaitStates("healthy")
	for range 3 {
		h.write(3)
		h.sealSegment()
	}
	h.wantSnapshots()
	if len(h.segments("n1")) == 0 {
		h.t.Fatal("no segment is sealed")
	}
}

func TestBackupSavesDeletedDataAfterAFailedHistoryWrite(t *testing.T) {
	simulateNodes(t, 1, shortLog, func(h *harness) {
		h.startOnlyNodeWithHistory()

		// A slow rm -r reaches the history first. The dangling link keeps the node from creating the directory again.
		history := filepath.Join(h.Dir("n1"), "history")
		h.must(os.RemoveAll(history))
		h.must(os.Symlink("missing", history))
		h.sealSegment()
		time.Sleep(3 * time.Second) // writing the segment fails
		h.must(os.RemoveAll(h.Dir("n1")))
		time.Sleep(20 * time.Second) // the node must keep running

		var saved bytes.Buffer
		h.must(h.core.Backup(h.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil }))
		contents, err := offline.Restore(h.t.Context(), bytes.NewReader(saved.Bytes()), nil, h.t.TempDir())
		// The backup has the one event and all writes, but lacks the deleted history.
		if err != nil || contents.Events != 1 || contents.Head.ID.Index < uint64(h.writes) || contents.Coverage.IsWhole() {
			t.Errorf("after %d writes, the backup has %+v, %v", h.writes, contents, err)
		}
	})
}

func TestMovedDataDirectoryIsNotCreatedAgain(t *testing.T) {
	simulateNodes(t, 1, shortLog, func(h *harness) {
		h.startOnlyNodeWithHistory()
		dir := h.Dir("n1")
		h.write(1) // the city log is rendered after the move
		h.must(os.Rename(dir, dir+".old"))

		time.Sleep(5 * time.Second)
		by, _ := dems.ParseUserID("TORM0001")
		// A read makes the node write to its read log.
		_, err := story.Ask(h.core, 3*time.Second, dems.Command{
			Op: dems.ListEventAvailability, Time: time.Now(), By: by, Event: dems.EventKey{Type: dems.Seminar},
		})
		h.must(err)
		time.Sleep(time.Minute) // all background work has had its turn
		if entries, err := os.ReadDir(dir); err == nil {
			t.Fatalf("the node has created %v", entries)
		}

		h.must(os.Rename(dir+".old", dir))
		time.Sleep(5 * time.Second)
		h.write(1)
	})
}

func TestNodeFindsOutThatItsMembersFileWouldStopIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "members.json")
	simulateNodes(t, 1, func(config *node.Config) { config.MembersFile = path }, func(h *harness) {
		h.StartNode("n1")
		h.awaitStates("healthy")
		h.write(1)

		// Make the file show a later membership than the data directory has, as if the directory had been rolled back.
		record := memberfile.Read(path)
		record.Index += 100
		record.Members["n2"] = "n2:7000"
		h.must(record.Write(path))
		time.Sleep(time.Minute) // the node checks its files periodically
		h.wantProblemShown("n1", "cannot_restart", "--members-file")
	})
}

func TestBackupSavesDeletedDataFromLevel1(t *testing.T) {
	simulateNodes(t, 1, nil, func(h *harness) {
		h.level1Data().Write()
		h.StartNode("n1")
		time.Sleep(5 * time.Second)
		h.write(3)
		h.must(os.RemoveAll(h.Dir("n1")))
		h.must(os.WriteFile(h.Dir("n1"), nil, 0o600)) // the city logs cannot be written again

		var saved bytes.Buffer
		h.must(h.core.Backup(h.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil }))
		contents, err := offline.Restore(h.t.Context(), bytes.NewReader(saved.Bytes()), nil, h.t.TempDir())
		if err != nil || contents.Events != 1 || contents.Level != cluster.Floor {
			t.Errorf("the backup has %+v, %v", contents, err)
		}
	})
}
