package lifecycle

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/node/offline"
	"dems/node/storage"
	"dems/test/internal/story"

	"github.com/hashicorp/raft"
)

func (s *scenario) takeBackup() []byte {
	s.t.Helper()
	var saved bytes.Buffer
	if err := s.core.Backup(s.t.Context(), func(frontend.Backup) (io.Writer, error) { return &saved, nil }); err != nil {
		s.t.Fatal(err)
	}
	return saved.Bytes()
}

// restore stops the cluster, starts another one with the given number of nodes from the backup saved, and books one
// seat there. The new nodes are configured with the default cities and level. They take no Raft snapshots, so a node
// that is added later receives the backup's state, which still lists the old members.
func (s *scenario) restore(saved []byte, nodes int) *scenario {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.StopNode(id)
	}

	next := &scenario{t: s.t, booked: s.booked}
	next.Cluster = story.New(s.t, nodes, withoutSnapshots)
	next.Restore(saved)
	for _, id := range next.IDs() {
		next.StartNode(id)
	}

	next.WaitLeader()
	next.core = next.Core("fe1")
	next.book(next.core)
	next.awaitHealth()
	return next
}

func TestRestoreAtTheHighestLevel(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		van := s.addCity(vancouver)
		// A cluster never reuses a removed ID, but a restored cluster can: n1 for an initial node, and n3 for an added
		// one.
		s.remove("n1")
		s.remove("n3")
		former := s.core.Status(s.t.Context()).ID

		s = s.restore(s.takeBackup(), 2)
		status := s.core.Status(s.t.Context())
		if status.Level != cluster.MaxLevel || status.ID.IsZero() || status.ID == former {
			s.t.Errorf("%+v, restored from %s", status, former)
		}

		stop := s.keepBooking()
		defer stop()
		cal := s.addCity(calgary)
		s.add("n3")
		s.corruptAndAwaitReplacement("n1")
		s.awaitCityLogs(van, cal)
		stop()

		s.restartAll()
		s.awaitCityLogs(van, cal)
		if id := s.core.Status(s.t.Context()).ID; id != status.ID {
			s.t.Errorf("the ID was %s before the restart, and is %s", status.ID, id)
		}
		s.restore(s.takeBackup(), 1).awaitCityLogs(van, cal)
	})
}

func TestRestoreFromLevel1(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		s, old := newOld(t, 1, cluster.Level1, nil)
		s = s.restore(old.Backup(), 3)
		id := s.expectLevel(cluster.Floor)
		s.restartAll()
		s.book(s.core)
		if again := s.expectLevel(cluster.Floor); again != id {
			s.t.Errorf("the ID was %s before the restart, and is %s", id, again)
		}

		van := s.addCity(vancouver)
		s.add("n4")
		s.awaitCityLogs(van)
	})
}

func TestRecoverAtTheHighestLevel(t *testing.T) {
	for name, change := range map[string]func(*node.Config){"with snapshots": nil, "without": withoutSnapshots} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, change, func(s *scenario) {
				van := s.addCity(vancouver)
				s.bookAt(van, 50)       // more than snapshotThreshold
				time.Sleep(time.Second) // snapshots are due
				s.add("n4")
				cal := s.addCity(calgary)
				s.awaitCityLogs(van, cal)

				s.remove("n1")
				if err := s.Node(s.WaitLeader()).Replace(s.t.Context(), "n2"); err != nil {
					s.t.Fatal(err)
				}
				s.awaitNode("n2", "is replaced", func(n cluster.NodeView) bool { return n.Incarnation == 2 })
				s.KillNode("n4")

				var saved bytes.Buffer
				// Recover from a crashed node, from the data that a replaced node has moved aside, and from a removed
				// node. Only the last one gets a note, which says that it was removed.
				for _, dir := range []string{s.Dir("n4"), filepath.Join(s.Dir("n2"), storage.ReplacedFolder), s.Dir("n1")} {
					saved.Reset()
					got, err := offline.Recover(s.t.Context(), dir, 0, &saved)
					if err != nil || got.Level != cluster.MaxLevel || got.Bookings != van.booked+cal.booked || (got.Notes != nil) != (dir == s.Dir("n1")) {
						s.t.Fatalf("%s: %+v, %v", dir, got, err)
					}
				}
				s.restore(saved.Bytes(), 1).awaitCityLogs(van, cal)
			})
		})
	}
}

// A Raft snapshot from a future version must be reported as that, and not as damage.
func TestNewerSnapshotIsCalledNewer(t *testing.T) {
	runWithNodes(t, 1, withoutSnapshots, func(s *scenario) {
		status := s.Status("n1")
		s.StopNode("n1")

		const retain, raftVersion, configurationIndex = 1, 1, 1
		store, err := raft.NewFileSnapshotStore(s.Dir("n1"), retain, io.Discard)
		if err != nil {
			s.t.Fatal(err)
		}
		sink, err := store.Create(raftVersion, status.Applied, status.Term, raft.Configuration{}, configurationIndex, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		// A snapshot begins with a magic string and its format, which is the level plus one. This is the next level's.
		_, err = sink.Write(append([]byte("DEMSSNAP"), byte(cluster.MaxLevel+2)))
		if err := errors.Join(err, sink.Close()); err != nil {
			s.t.Fatal(err)
		}

		_, starting := s.TryStartNode("n1")
		_, recovering := offline.Recover(s.t.Context(), s.Dir("n1"), 0, io.Discard)
		for _, err := range []error{starting, recovering} {
			if !errors.Is(err, cluster.ErrNewer) || errors.Is(err, storage.ErrReplace) ||
				strings.Contains(err.Error(), "damaged") {
				s.t.Error(err)
			}
		}
	})
}

// The advice for a damaged topology.json is to delete it, and start the node with all members in --peers. The rebuilt
// file must list all three nodes as joined.
func TestTopologyFileIsRebuilt(t *testing.T) {
	runWithNodes(t, 1, withoutSnapshots, func(s *scenario) {
		s.add("n2")
		s.add("n3")
		for _, id := range []cluster.NodeID{"n1", "n3"} { // the initial node, and an added one
			s.StopNode(id)
			path := filepath.Join(s.Dir(id), "topology.json")
			if err := os.Remove(path); err != nil {
				s.t.Fatal(err)
			}

			s.Reconfigure(id)
			s.StartNode(id)
			s.book(s.core)
			s.WaitEqual()
			s.awaitHealth()
			if text, err := os.ReadFile(path); bytes.Count(text, []byte(cluster.Joined)) != 3 {
				s.t.Errorf("%s: %s, %v", id, text, err)
			}
		}
	})
}
