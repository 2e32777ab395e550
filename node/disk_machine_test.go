//go:build linux && machine

package node_test

import (
	"context"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/test/testcluster"
)

// TestDiskFullOfRaftLog gives the leader a disk of 1 MiB. It has to stop when the disk is full, and
// comes back when there is space. The others go on. Mounting needs root; TestDiskFullOfCityLog runs
// without.
func TestDiskFullOfRaftLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{})
		// Any node may become the leader, so all start with a small disk.
		for _, id := range c.IDs() {
			if err := os.Mkdir(c.Dir(id), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := syscall.Mount("tmpfs", c.Dir(id), "tmpfs", 0, "size=1m"); err != nil {
				if os.Getuid() == 0 {
					t.Logf("root, but mounting is not permitted: %v", err)
				}
				t.Skip("a small disk needs the right to mount")
			}
			t.Cleanup(func() {
				if err := syscall.Unmount(c.Dir(id), syscall.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
		}
		for _, id := range c.IDs() {
			c.StartNode(id)
		}
		c.WaitReady("n1")
		leader := c.WaitLeader()
		for _, id := range others(c, leader) { // these have space
			if err := syscall.Mount("", c.Dir(id), "", syscall.MS_REMOUNT, "size=64m"); err != nil {
				t.Fatal(err)
			}
		}
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10_000)))
		full := c.Node(leader)
		number := 1
		for stopped := false; !stopped; {
			number++
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, _ = c.Replica(leader).Propose(ctx, batch(number, bookings(number, cluster.MaxBatchCommands)...))
			cancel()
			select {
			case <-full.Done():
				stopped = true
			default:
				if number > 1000 { // far more than fit into 1 MiB
					t.Fatal("the disk does not become full")
				}
			}
		}
		expectFull(t, full, "") // any of its files may be the first that doesn't fit
		_ = c.DropNode(leader)
		c.Propose(batch(number, bookings(number, cluster.MaxBatchCommands)...)) // it may already be in the log
		if err := syscall.Mount("", c.Dir(leader), "", syscall.MS_REMOUNT, "size=64m"); err != nil {
			t.Fatal(err)
		}
		c.StartNode(leader)
		c.WaitReady(leader)
		c.WaitEqual()
	})
}
