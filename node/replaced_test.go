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

// formerData is a cluster whose node n2 is replaced.
type formerData struct {
	*testcluster.Cluster
	t     *testing.T
	short atomic.Value // what n2 is short of
}

func replaceSecond(t *testing.T, failpoint func(step string)) *formerData {
	return replaceSecondAt(t, cluster.MaxLevel, failpoint)
}

func replaceSecondAt(t *testing.T, level cluster.Level, failpoint func(step string)) *formerData {
	f := &formerData{t: t}
	f.short.Store("")
	f.Cluster = testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
		config.Level, config.Failpoint = level, failpoint
		if config.ID == "n2" {
			config.ShortOf = func() string { return f.short.Load().(string) }
		}
	}})

	f.OpenSession(session)
	f.Propose(batch(1, addEvent("MTL", 5), book("MTL", 1)))
	f.WaitEqual()
	f.Eventually("n2 is replaced", asked(f.Cluster, "n2"))
	f.expect(true, "after the replacement")
	return f
}

// expect lets 15 seconds pass, and checks whether the former data is there.
func (f *formerData) expect(kept bool, when string) {
	f.t.Helper()
	time.Sleep(15 * time.Second)
	if _, found := storage.ReplacedAt(f.Dir("n2")); found != kept {
		f.t.Fatalf("%s: kept is %v", when, found)
	}
}

func TestDiscardedHistoryIsDeletedInTheBackground(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var watched atomic.Value // the directory, from the second replacement on
		var discarded atomic.Int64
		f := replaceSecond(t, func(step string) {
			if dir, isSet := watched.Load().(string); isSet && step == "empty-done" {
				files, _ := filepath.Glob(filepath.Join(dir, "replaced.tmp", "logs", "*.log"))
				discarded.Store(int64(len(files)))
			}
		})

		watched.Store(f.Dir("n2"))
		f.Eventually("n2 is replaced again", asked(f.Cluster, "n2"))
		f.expect(true, "after the second replacement")
		_, err := os.Stat(filepath.Join(f.Dir("n2"), "replaced.tmp"))
		if discarded.Load() == 0 || !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%d city logs were set aside; their folder: %v", discarded.Load(), err)
		}
	})
}

func TestFormerDataIsDeletedAfterADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceSecond(t, nil)
		f.short.Store("memory") // deleting would not help
		f.StopNode("n2")
		at := time.Now().Add(20*time.Second - storage.ReplacedLifetime)
		if err := os.Chtimes(filepath.Join(f.Dir("n2"), storage.ReplacedFolder), at, at); err != nil {
			t.Fatal(err)
		}

		f.StartNode("n2")
		f.expect(true, "before the day has ended")
		f.expect(false, "after the day")
	})
}

func TestFormerDataWaitsForTheVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		admitted := make(chan struct{})
		f := replaceSecond(t, func(step string) {
			if step == "add-voter" {
				select {
				case <-admitted:
				case <-t.Context().Done():
				}
			}
		})

		f.short.Store("disk")
		f.expect(true, "as a nonvoter")
		close(admitted)
		f.expect(false, "as a voter")
	})
}

func TestFormerDataWaitsForAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceSecond(t, nil)
		f.KillNode("n1")
		f.KillNode("n3")

		f.short.Store("disk")
		f.expect(true, "alone")
		f.StartNode("n1")
		f.expect(false, "with a peer")
	})
}

func TestFormerDataWaitsForCityLogs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := replaceSecondAt(t, cluster.Level1, nil)
		for _, id := range f.IDs() {
			file, err := os.OpenFile(filepath.Join(f.Dir(id), storage.CityLogFolder, "MTL.log"), os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, err = file.WriteString("damage")
			if err := errors.Join(err, file.Close()); err != nil {
				t.Fatal(err)
			}
		}

		f.short.Store("disk")
		f.expect(true, "with the last whole city log")
	})
}
