//go:build linux

package mirror

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// sale counts the tickets that customers were told they have bought and cancelled.
type sale struct{ sold, cancelled atomic.Int64 }

// buy lets one customer after the other hold and book two seats, until done is closed. Every third one cancels again.
func (s *sale) buy(ctx context.Context, api *client.Client, event dems.EventKey, prefix string, done <-chan struct{}) error {
	const holdSeconds, bookNow = 3600, 0
	for n := 0; ; n++ {
		select {
		case <-done:
			return nil
		case <-time.After(10 * time.Millisecond): // a faster sale would only take longer to compare
		}

		customer, items := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: fmt.Sprint(prefix, n)}, []dems.Item{{Event: event, Seats: 2}}
		if _, err := api.PutOrder(ctx, customer, "order", items, holdSeconds); err != nil {
			return err
		}
		if _, err := api.PutOrder(ctx, customer, "order", items, bookNow); err != nil {
			return err
		}
		s.sold.Add(2)

		if n%3 == 0 {
			if _, err := api.CancelOrder(ctx, customer, "order"); err != nil {
				return err
			}
			s.cancelled.Add(2)
		}
	}
}

// TestKillsDuringASale kills the mirror, the database and the leader while customers are buying. Two mirrors follow, so that
// they also compete to write each page of the change feed.
func TestKillsDuringASale(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		c := harness.StartProcesses(t, 3, harness.DefaultElectionTimeout)
		m.use(&c.Cluster)
		sell(&c.Cluster, customerRange{first: 1, last: 0}) // nobody: this only adds the event

		shop, _ := dems.ParseUserID("TORS:shop")
		api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: shop, Token: c.Tokens(), Timeout: time.Minute})
		harness.MustSucceed(t, err)
		defer api.Close()

		var s sale
		var customers errgroup.Group
		done, event := make(chan struct{}), dems.KeyOf("seminar", dems.EventID{City: shop.City, Name: "sky"})
		for _, prefix := range []string{"a", "b", "c"} {
			customers.Go(func() error { return s.buy(t.Context(), api, event, prefix, done) })
		}
		// awaitNewSales waits until the copy has a ticket that is yet to be sold. 20 is more than the three buyers can
		// have in flight.
		awaitNewSales := func() {
			t.Helper()
			m.await(fmt.Sprintf("select count(*) from tickets where number = %d", s.sold.Load()+20), "1")
		}

		// Alone, each new mirror has to continue where a killed one has left off. The first ones are killed while they
		// create or verify the copy.
		for round := range testscale.Of(6, 60) {
			killed := m.follow()
			if round >= 3 {
				awaitNewSales()
			}
			time.Sleep(time.Duration(round%6) * 17 * time.Millisecond) // 0 to 85 ms, so that the kills hit different steps
			killed.Kill()
		}

		followers := []follower{m.follow(), m.follow()}
		awaitNewSales()
		if m.postgres != nil {
			m.postgres.Kill()
			for _, f := range followers {
				m.awaitLog(f, "keeps trying")
			}
			m.postgres.Restart(t)
			awaitNewSales()
		}

		c.Kill(c.Leader())
		awaitNewSales()
		c.Restart("fe1")
		awaitNewSales()
		m.run(exitOK, "--verify")

		close(done)
		harness.MustSucceed(t, customers.Wait())
		m.await("select sum(sold), sum(cancelled) from daily_sales", fmt.Sprint(s.sold.Load(), s.cancelled.Load()))

		undisturbed := m.withNewDatabase()
		undisturbed.run(exitOK)
		if got, want := m.dump(), undisturbed.dump(); got != want {
			t.Errorf("the copy has\n%s\nand one without crashes has\n%s", got, want)
		}
		for _, f := range followers {
			harness.MustSucceed(t, f.Command.Process.Signal(syscall.SIGTERM)) // this fails if it has exited
			<-f.Ended
			harness.MustSucceed(t, f.Status)
		}
	})
}

// TestFullDisk checks that a full disk leaves the copy unchanged, and that demsmirror continues once there is space.
func TestFullDisk(t *testing.T) {
	eachDatabase(t, func(t *testing.T, m *mirror) {
		disk := smallDisk(t)
		m.target = filepath.Join(disk, "sales.db")
		if m.postgres != nil {
			space := filepath.Join(disk, "tablespace")
			harness.RunTool(t, "", "install", "--directory", "--owner=nobody", space) // the user that runs PostgreSQL
			m.postgres.Administer(t, "create tablespace small owner shop location '"+space+"'")
			m.target = m.postgres.NewDatabase(t, "tablespace small")
		}

		c := harness.StartDevOf(t, 1, t.TempDir())
		m.use(&c.Cluster)
		sell(&c.Cluster, customerRange{first: 1, last: 2})
		m.run(exitOK)
		before := m.dump()

		filler := filepath.Join(disk, "filler")
		if err := os.WriteFile(filler, make([]byte, smallDiskBytes), 0o600); err == nil {
			t.Fatal("the disk is not full")
		}
		sell(&c.Cluster, customerRange{first: 3, last: 300}) // enough that the database has to grow
		if failed := m.run(exitDatabaseError); !strings.Contains(failed.Stderr, "full") && !strings.Contains(failed.Stderr, "space") {
			t.Errorf("the error does not name the cause: %v", failed)
		}
		harness.MustSucceed(t, os.Truncate(filler, 0))
		if after := m.dump(); after != before {
			t.Errorf("the copy had\n%s\nand has\n%s", before, after)
		}

		// A follower waits until there is space again.
		_ = os.WriteFile(filler, make([]byte, smallDiskBytes), 0o600) // it fails as above
		m.awaitLog(m.follow(), "keeps trying")
		harness.MustSucceed(t, os.Remove(filler))
		m.await("select sum(sold) from daily_sales", "300")
		m.run(exitOK, "--verify")
	})
}

const smallDiskBytes = 16 << 20

// smallDisk mounts a file system that PostgreSQL's user can enter, too.
func smallDisk(t *testing.T) string {
	directory, err := os.MkdirTemp("", "dems-disk-")
	harness.MustSucceed(t, err)
	harness.MustSucceed(t, syscall.Mount("tmpfs", directory, "tmpfs", 0, fmt.Sprint("size=", smallDiskBytes)))
	t.Cleanup(func() {
		harness.MustSucceed(t, syscall.Unmount(directory, syscall.MNT_DETACH))
		harness.MustSucceed(t, os.Remove(directory))
	})
	return directory
}
