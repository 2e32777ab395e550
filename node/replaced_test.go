package node_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/testcluster"
)

// replacedCluster is a cluster whose node n2 has been replaced. Its former data is in the directory replaced/. n2
// deletes that after a day, or earlier if its disk is nearly full, but only once the data is certainly not needed.
type replacedCluster struct {
	*testcluster.Cluster
	t       *testing.T
	shortOf atomic.Value // what n2 is short of
}

// replaceN2 starts a cluster that began at level 1, and has n2 replaced. failpoint, if not nil, is called at each step of
// a replacement.
func replaceN2(t *testing.T, failpoint func(step string)) *replacedCluster {
	f := &replacedCluster{t: t}
	f.shortOf.Store("")
	f.Cluster = testcluster.New(t, testcluster.Config{Change: func(config *node.Config) {
		config.Failpoint = failpoint
		if config.ID == "n2" {
			config.ShortOf = func() string { return f.shortOf.Load().(string) }
		}
	}})

	old := f.OldData(cluster.Level1)
	old.Do(addEvent("MTL", 5))
	old.Write()
	f.StartAll()
	f.OpenSession(session)
	f.Propose(batch(1, book("MTL", 1)))
	f.WaitEqual()
	f.Eventually("n2 is replaced", requestReplacement(f.Cluster, "n2"))
	f.expect(isKept, "after the replacement")
	return f
}

const isKept, isDeleted = true, false

// expect checks whether the former data is there. It first waits for 15 seconds, which is enough for a replacement and
// for several of n2's checks whether to delete the data.
func (f *replacedCluster) expect(kept bool, when string) {
	f.t.Helper()
	time.Sleep(15 * time.Second)
	if _, found := storage.ReplacedAt(f.Dir("n2")); found != kept {
		f.t.Fatalf("%s: kept is %v", when, found)
	}
}

// At a second replacement, replaced/ is still occupied, so the node discards its data. It only moves the city logs to
// replaced.tmp, and deletes them once it runs again.
func TestDiscardedHistoryIsDeletedInTheBackground(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var watched atomic.Value // the directory, from the second replacement on
		var discarded atomic.Int64
		f := replaceN2(t, func(step string) {
			if dir, isSet := watched.Load().(string); isSet && step == "empty-done" {
				files, _ := filepath.Glob(filepath.Join(dir, "replaced.tmp", "logs", "*.log"))
				discarded.Store(int64(len(files)))
			}
		})

		watched.Store(f.Dir("n2"))
		f.Eventually("n2 is replaced again", requestReplacement(f.Cluster, "n2"))
		f.expect(isKept, "after the second replacement")
		_, err := os.Stat(filepath.Join(f.Dir("n2"), "replaced.tmp"))
		if discarded.Load() == 0 || !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%d city logs were set aside; their folder: %v", discarded.Load(), err)
		}
	})
}

func TestFormerDataIsDeletedAfterADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceN2(t, nil)
		f.shortOf.Store("memory") // deleting would not help
		f.StopNode("n2")
		// Backdate the directory, so that it expires between the two checks below, which are after 15 and 30 seconds.
		at := time.Now().Add(20*time.Second - storage.ReplacedLifetime)
		if err := os.Chtimes(filepath.Join(f.Dir("n2"), storage.ReplacedFolder), at, at); err != nil {
			t.Fatal(err)
		}

		f.StartNode("n2")
		f.expect(isKept, "before the day has ended")
		f.expect(isDeleted, "after the day")
	})
}

func TestFormerDataWaitsForTheVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admitted := make(chan struct{})
		f := replaceN2(t, func(step string) {
			if step == "add-voter" {
				select {
				case <-admitted:
				case <-t.Context().Done():
				}
			}
		})

		f.shortOf.Store("disk")
		f.expect(isKept, "as a nonvoter")
		close(admitted)
		f.expect(isDeleted, "as a voter")
	})
}

func TestFormerDataWaitsForAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceN2(t, nil)
		f.KillNode("n1")
		f.KillNode("n3")

		f.shortOf.Store("disk")
		f.expect(isKept, "alone")
		f.StartNode("n1")
		f.expect(isDeleted, "with a peer")
	})
}

// TestFormerDataWaitsForCityLogs damages a city log of level 1 on every node, so the former data has the only intact copy.
func TestFormerDataWaitsForCityLogs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceN2(t, nil)
		for _, id := range f.IDs() {
			file, err := os.OpenFile(filepath.Join(f.Dir(id), storage.Level1Folder, "MTL.log"), os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, err = file.WriteString("damage")
			if err := errors.Join(err, file.Close()); err != nil {
				t.Fatal(err)
			}
		}

		f.shortOf.Store("disk")
		f.expect(isKept, "with the last whole city log")
	})
}
