package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// takeBackup returns the ID and the content of a backup of the node id, at minIndex or later.
func takeBackup(t *testing.T, from *testcluster.Cluster, id cluster.NodeID, minIndex uint64) (cluster.BackupID, []byte) {
	t.Helper()
	var saved cluster.BackupID
	var data bytes.Buffer
	err := from.Replica(id).Backup(t.Context(), minIndex, func(part cluster.BackupPart) error {
		if saved == (cluster.BackupID{}) {
			saved = part.ID
		}
		data.Write(part.Data)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return saved, data.Bytes()
}

// TestAllNodesGiveTheSameBackup takes a backup of the same state of level 1 from every node, before the raise.
func TestAllNodesGiveTheSameBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{Change: new(testcluster.RaiseGate).Configure})
		old := c.OldData(cluster.Level1)
		for number := range 20 {
			for _, command := range append([]dems.Command{addEvent("MTL", 400), addEvent("TOR", 7)}, bookings(number, 10)...) {
				old.Do(command)
			}
		}
		old.Write()
		c.StartAll()
		time.Sleep(time.Second) // the nodes apply the log

		taken := make(map[cluster.NodeID][]byte)
		var first cluster.BackupID
		c.Eventually("backups of one index", func(context.Context) error { // nodes may still be registering
			for _, id := range c.IDs() {
				saved, data := takeBackup(t, c, id, 0)
				if taken[id] = data; id == "n1" {
					first = saved
				} else if saved.Index != first.Index {
					return fmt.Errorf("of %d and %d", first.Index, saved.Index)
				}
			}
			return nil
		})
		for _, id := range c.IDs() {
			// A backup of level 1 contains the city logs themselves, rather than the parts of a history.
			head, _, err := backup.Verify(bytes.NewReader(taken[id]))
			if err != nil || head.ID != first || head.Logs[0].Records == 0 || head.Parts {
				t.Fatalf("%s: %+v, not %v: %v", id, head, first, err)
			}
			if !bytes.Equal(taken[id], taken["n1"]) {
				t.Errorf("%s gives another backup than n1", id)
			}
			for _, log := range head.Logs {
				records, err := testcluster.CityLog(t.Context(), c.Replica(id), log.City)
				if err != nil || uint64(bytes.Count(records, []byte{'\n'})) != log.Records || !bytes.Contains(taken[id], firstLineOf(records)) {
					t.Errorf("%s: the log of %s, of which the backup says %+v: %v", id, log.City, log, err)
				}
			}
		}
	})
}

func firstLineOf(text []byte) []byte { return text[:bytes.IndexByte(text, '\n')+1] }

// TestBackupUnderLoad takes backups while batches are proposed. Each contains everything that was
// acknowledged before.
func TestBackupUnderLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.Network.SetAll(faultnet.Link{Delay: 5 * time.Millisecond}) // without a delay, constant load would stop virtual time
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 100_000)))
		var acknowledged, number uint64 = 0, 1
		var mu sync.Mutex
		ctx, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		load.Go(func() {
			for ctx.Err() == nil {
				number++
				reply := c.Propose(batch(int(number), bookings(int(number), 100)...))
				mu.Lock()
				acknowledged = reply.Vote.Index
				mu.Unlock()
			}
		})
		defer load.Wait()
		defer stop()
		for round := range 6 {
			mu.Lock()
			least := acknowledged
			mu.Unlock()
			id := c.IDs()[round%3]
			saved, data := takeBackup(t, c, id, least)
			if head, _, err := backup.Verify(bytes.NewReader(data)); err != nil || head.ID != saved || saved.Index < least {
				t.Errorf("%s: %v, at least %d, %v", id, saved, least, err)
			}
			for _, other := range c.IDs() {
				c.Eventually("every node had that state", func(ctx context.Context) error {
					digest, err := c.Replica(other).StateAt(ctx, saved.Index)
					if err == nil && digest != saved.Digest {
						t.Fatalf("%s had %s at index %d, %s gives a backup of %s", other, digest, saved.Index, id, saved.Digest)
					}
					return err
				})
			}
		}
	})
}

func TestRefusedBackups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) { config.AuditInterval = time.Hour }})
		c.OpenSession(session)
		expectRefused := func(id cluster.NodeID, minIndex uint64, want string) {
			t.Helper()
			parts := 0
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			err := c.Node(id).Backup(ctx, minIndex, func(part cluster.BackupPart) error {
				if len(part.Data) > 0 {
					parts++
				}
				return nil
			})
			if err == nil || kind(t, err) != cluster.NotReady || !strings.Contains(err.Error(), want) || parts > 0 {
				t.Errorf("%s: %v after %d pieces, want an error with %q", id, err, parts, want)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := c.Node("n1").Backup(ctx, 1<<40, func(cluster.BackupPart) error { return nil }); kind(t, err) != cluster.NotReady {
			t.Errorf("of an index that is not there yet: %v", err)
		}
		errReaderLeft := errors.New("enough")
		if err := c.Node("n1").Backup(t.Context(), 0, func(cluster.BackupPart) error { return errReaderLeft }); !errors.Is(err, errReaderLeft) {
			t.Errorf("for a reader that leaves: %v", err)
		}
		c.Node("n2").Damage()
		expectRefused("n2", 0, "its records give") // the records no longer match the state's digest

		// A node sends at most two backups at a time (archive.MaxBackups), so a third one has to be rejected.
		started, finish := make(chan struct{}), make(chan struct{})
		var busy sync.WaitGroup
		for range 2 {
			busy.Go(func() {
				first := true
				err := c.Node("n3").Backup(t.Context(), 0, func(cluster.BackupPart) error {
					if first {
						first = false
						started <- struct{}{}
						<-finish
					}
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		<-started
		<-started
		expectRefused("n3", 0, "too many")
		close(finish)
		busy.Wait()
		takeBackup(t, c, "n3", 0) // there is room again
	})
}

// TestStoppingNodeEndsBackups stops the node while a backup is read.
func TestStoppingNodeEndsBackups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		n := c.Node("n2")
		err := n.Backup(t.Context(), 0, func(part cluster.BackupPart) error {
			if len(part.Data) == 0 { // the first part, which has only the backup's ID
				c.StopNode("n2")
			}
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "stopping") && !strings.Contains(err.Error(), "closed") {
			t.Errorf("%v", err)
		}
	})
}

// backupFile writes a backup into a file, and opens it for reading.
func backupFile(t *testing.T, data []byte) *os.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	opened, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { opened.Close() })
	return opened
}

// TestNoBackupBeforeTheFirstEntry asks a node of a new cluster that has no leader yet.
func TestNoBackupBeforeTheFirstEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// With this timeout, no election begins during the test.
		c := testcluster.New(t, testcluster.Config{Change: func(config *node.Config) { config.HeartbeatTimeout = time.Hour }})
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		c.Eventually("n1 answers", func(ctx context.Context) error {
			_, err := c.Node("n1").Query(ctx, cluster.QueryBatch{})
			return err
		})
		err := c.Replica("n1").Backup(t.Context(), 0, func(cluster.BackupPart) error { return nil })
		if kind(t, err) != cluster.NotReady {
			t.Error(err)
		}
	})
}
