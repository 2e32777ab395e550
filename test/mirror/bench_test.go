//go:build linux

package mirror

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	_ "modernc.org/sqlite" // the driver "sqlite"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
	"dems/test/internal/launch"
	"dems/test/internal/season"
	"dems/test/testpostgres"
)

// BenchmarkMirror makes a new copy of a year of sales from a cluster of three nodes, including the check that ends a first run.
// It then looks up orders, and measures how long demsmirror --follow needs to catch up after a rush. Run it with -benchtime 1x.
func BenchmarkMirror(b *testing.B) {
	for _, tickets := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			const nodes = 3
			url := startYear(b, tickets, nodes)
			b.Run("sqlite", func(b *testing.B) {
				target := filepath.Join(b.TempDir(), "sales.db")
				measure(b, url, target, "sqlite", target)
			})
			b.Run("postgres", func(b *testing.B) {
				server := testpostgres.Start(b)
				defer server.Close()
				target := server.NewDatabase(b)
				measure(b, url, target, "pgx", target+"?search_path=dems")
			})
		})
	}
}

// measure copies the cluster at url into the database target. driver and source are the arguments of sql.Open for that
// database.
func measure(b *testing.B, url, target, driver, source string) {
	program := harness.Demsmirror(b)
	if b.N > 1 {
		b.Fatal("a database can be filled only once; pass -benchtime 1x")
	}

	log := filepath.Join(b.TempDir(), "log")
	b.ResetTimer()
	follower, err := launch.Logged(exec.Command(program, "--endpoint", url, "--follow", target), log)
	harness.MustSucceed(b, err)
	defer follower.Kill()
	for !strings.Contains(harness.Tail(log), "up to date") {
		select {
		case <-follower.Ended:
			b.Fatal(harness.Tail(log))
		case <-time.After(50 * time.Millisecond):
		}
	}
	b.StopTimer()

	db, err := sql.Open(driver, source)
	harness.MustSucceed(b, err)
	defer db.Close()
	b.ReportMetric(lookUpTime(b, db).Seconds()*1000, "ms/order")
	b.ReportMetric(lagAfterRush(b, url, db).Seconds(), "s-behind")
	b.ReportMetric(peakMiB(b, follower.Command.Process.Pid), "peak-MiB")
}

// peakMiB returns the peak resident memory (VmHWM) of a running process. The figure that is reported when a child exits
// would include the memory of this process at the time of the fork.
func peakMiB(b *testing.B, pid int) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	harness.MustSucceed(b, err)

	var kiB float64
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(line, &kiB)
	harness.MustSucceed(b, err)
	return kiB / 1024
}

// lookUpTime runs the manual's query for 100 orders from all over the table, and returns the 99th percentile of its time.
func lookUpTime(b *testing.B, db *sql.DB) time.Duration {
	page, err := os.ReadFile("../../docs/coding/sql.md")
	harness.MustSucceed(b, err)
	_, query, _ := strings.Cut(string(page), "```sql\n")
	query, _, _ = strings.Cut(query, "```")

	var times []time.Duration
	for n := range 100 {
		var id string
		harness.MustSucceed(b, db.QueryRow("select order_id from orders where id = 1 + (select max(id) from orders) / 100 * $1", n).Scan(&id))

		began := time.Now()
		rows, err := db.Query(strings.Replace(query, "1042", id, 1)) // the order ID in the manual's example
		harness.MustSucceed(b, err)
		found := 0
		for rows.Next() {
			found++
		}
		times = append(times, time.Since(began))
		if found < 2 { // one row per ticket, and every order has at least two
			b.Fatalf("the order %s has %d rows: %v", id, found, rows.Err())
		}
	}
	slices.Sort(times)
	return times[len(times)-2] // the 99th of 100
}

// lagAfterRush sells 20,000 seats as fast as 256 clients can hold and book them. It returns the time from the last booking until
// the copy has all of them.
func lagAfterRush(b *testing.B, url string, db *sql.DB) time.Duration {
	const seats, party = 20_000, 2
	const holdSeconds, bookNow = 60, 0
	api, err := client.New(client.Config{Endpoints: []string{url}, User: season.Manager, Timeout: time.Minute})
	harness.MustSucceed(b, err)
	defer api.Close()

	var last int
	harness.MustSucceed(b, db.QueryRow("select max(number) from tickets").Scan(&last))
	event := dems.KeyOf("seminar", dems.EventID{City: season.City, Name: fmt.Sprint("rush-", last)})
	details := dems.Details{Date: dems.Date{Year: 99, Month: 1, Day: 1}, SeatsPerCustomer: party} // 2099
	_, err = api.Do(b.Context(), dems.Command{Op: dems.AddEvent, Event: event, Capacity: seats, Patch: dems.NewPatch(details)})
	harness.MustSucceed(b, err)

	var clients errgroup.Group
	var customers atomic.Int64
	for range 256 {
		clients.Go(func() (err error) {
			for n := customers.Add(1); err == nil && n <= seats/party; n = customers.Add(1) {
				customer, id, items := season.Customer(int(n)), fmt.Sprint(event.ID.Name, "-", n), []dems.Item{{Event: event, Seats: party}}
				if _, err = api.PutOrder(b.Context(), customer, id, items, holdSeconds); err == nil {
					_, err = api.PutOrder(b.Context(), customer, id, items, bookNow)
				}
			}
			return err
		})
	}
	harness.MustSucceed(b, clients.Wait())

	soldOut := time.Now()
	for want := last + seats; last < want; time.Sleep(10 * time.Millisecond) {
		harness.MustSucceed(b, db.QueryRow("select max(number) from tickets").Scan(&last))
		if time.Since(soldOut) > time.Minute {
			b.Fatalf("the copy has %d of %d tickets", last, want)
		}
	}
	return time.Since(soldOut)
}
