//go:build linux

package reliability

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/internal/stored/logfile"
	"dems/test/internal/harness"
	"dems/test/internal/launch"
)

// backedUpCluster is a single server with a continuous backup, and one full backup from before any sale.
type backedUpCluster struct {
	*benchCluster
	backups, log string
	follower     *launch.Process // demsctl snapshot follow
}

func newBackedUpCluster(b *testing.B) *backedUpCluster {
	b.Setenv("DEMSD_NODES", "1")
	c := &backedUpCluster{benchCluster: newBenchCluster(b), backups: b.TempDir(), log: b.TempDir()}
	harness.MustSucceed(b, exec.Command(harness.Demsctl(), "--endpoint", c.url, "snapshot", "rotate", c.backups).Run())

	command := exec.Command(harness.Demsctl(), "--endpoint", c.url, "snapshot", "follow", c.log)
	var err error
	c.follower, err = launch.Logged(command, filepath.Join(b.TempDir(), "log"))
	harness.MustSucceed(b, err)
	b.Cleanup(c.follower.Kill)
	return c
}

// awaitSaved writes a new entry, and waits until the log archive has it, and so all earlier ones. It returns the size
// of the archive in bytes.
func (c *backedUpCluster) awaitSaved() (bytes int64) {
	c.addEvent("last", 1)
	view, err := c.api.BackupLog(c.b.Context(), 0)
	harness.MustSucceed(c.b, err)

	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		paths, _ := filepath.Glob(filepath.Join(c.log, "*", "*"))
		bytes = 0
		for _, path := range paths {
			info, err := os.Stat(path)
			harness.MustSucceed(c.b, err)
			bytes += info.Size()
			if name, _ := logfile.ParseName(info.Name()); name.Last >= view.Newest {
				return bytes
			}
		}
	}
	c.b.Fatalf("entry %d was not saved", view.Newest)
	return 0
}

// recoverAll replays the whole log, which fails if that has a gap. It returns the processor time and the peak memory.
func (c *backedUpCluster) recoverAll(tickets int) (used time.Duration, mebibytes float64) {
	dir := c.b.TempDir()
	command := exec.Command(harness.Demsd(), "recover", "--backups", c.backups, "--log", c.log, "--to", filepath.Join(dir, "backup"))
	recovery, err := launch.Logged(command, filepath.Join(dir, "log"))
	harness.MustSucceed(c.b, err)

	// The peak that the kernel reports after the exit would include the memory of this process.
	for ; !recovery.HasEnded(); time.Sleep(10 * time.Millisecond) {
		mebibytes = max(mebibytes, peakMiB(recovery))
	}
	said := harness.Tail(filepath.Join(dir, "log"))
	if recovery.Status != nil || !strings.Contains(said, fmt.Sprintf("bookings: %d\n", tickets)) {
		c.b.Fatalf("%v, want %d bookings: %s", recovery.Status, tickets, said)
	}
	return command.ProcessState.UserTime() + command.ProcessState.SystemTime(), mebibytes
}

// peakMiB returns the highest resident size of process so far, or 0 if it has exited.
func peakMiB(process *launch.Process) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Command.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, _ = fmt.Sscan(rest, &kib)
	return kib / 1024
}

// BenchmarkFollowRate reports the rate of 16 clients with a continuous backup, as a share of their rate while that is
// suspended. Each iteration is one turn of both.
func BenchmarkFollowRate(b *testing.B) {
	c := newBackedUpCluster(b)
	event := c.addEvent("sold", 100)

	// requestsAfter lets the backup catch up, sends it signal, and counts the requests of the next two seconds.
	requestsAfter := func(signal syscall.Signal) float64 {
		harness.MustSucceed(b, c.follower.Command.Process.Signal(syscall.SIGCONT))
		c.awaitSaved()
		harness.MustSucceed(b, c.follower.Command.Process.Signal(signal))
		return float64(len(c.timeBookings(event, 2*time.Second, nil)))
	}

	var shares []float64
	for b.Loop() {
		running := requestsAfter(syscall.SIGCONT)
		suspended := requestsAfter(syscall.SIGSTOP)
		shares = append(shares, running/suspended)
	}
	slices.Sort(shares)
	b.Logf("%.2f", shares)
	b.ReportMetric(shares[len(shares)/2], "median-share")
}

// BenchmarkFollowRush has 8,000 clients send 400,000 orders over their own connections, enough for the node to
// compact its log. It fails unless every order can be recovered.
func BenchmarkFollowRush(b *testing.B) {
	for b.Loop() {
		c := newBackedUpCluster(b)
		body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"%s","seats":1}]}`, c.addEvent("rush", dems.MaxCapacity).ID)
		var (
			orders  atomic.Int64
			clients sync.WaitGroup
		)
		for range 8000 {
			clients.Go(func() {
				web := &http.Client{Transport: new(http.Transport), Timeout: time.Minute}
				defer web.CloseIdleConnections()
				for orders.Load() < 400_000 && !b.Failed() {
					c.orderUntilBooked(web, fmt.Sprint("TORC:visitor-", orders.Add(1)), body)
				}
			})
		}
		clients.Wait()

		b.ReportMetric(float64(c.awaitSaved())/float64(orders.Load()), "bytes/order")
		// Asked for the log from its start, the node responds with the oldest entries that it still has.
		if oldest, err := c.api.BackupLog(b.Context(), 0); err != nil || oldest.After == 0 {
			b.Errorf("the node has not compacted its log: %v", err)
		}
		c.recoverAll(int(orders.Load()))
		b.ReportMetric(float64(orders.Load()), "orders")
		b.ReportMetric(peakMiB(c.follower), "follow-MiB")
	}
}

// orderUntilBooked sends an order, and retries every second, up to 120 times. Its idempotency key is as long as a UUID.
func (c *benchCluster) orderUntilBooked(web *http.Client, customer, body string) {
	for range 120 {
		request, _ := http.NewRequest(http.MethodPut, c.url+"/v1/customers/"+customer+"/orders/cart", strings.NewReader(body))
		request.Header = http.Header{
			"Content-Type": {"application/json"}, "Dems-User": {customer}, "Idempotency-Key": {strings.Repeat("k", 36)},
		}
		if response, err := web.Do(request); err == nil {
			_, _ = io.Copy(io.Discard, response.Body) // so the connection is used again
			response.Body.Close()
			if response.StatusCode == http.StatusCreated {
				return
			}
		}
		time.Sleep(time.Second)
	}
	c.b.Errorf("%s has no seat", customer)
}

// BenchmarkFollowReplay sells tickets in orders of four through a batch stream, and measures demsd recover for them.
// That includes writing and verifying the backup.
func BenchmarkFollowReplay(b *testing.B) {
	for _, tickets := range []int{100_000, 300_000, 1_000_000} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			c := newBackedUpCluster(b)
			c.store(tickets)
			c.awaitSaved()

			var used time.Duration
			var memory float64
			for b.Loop() {
				used, memory = c.recoverAll(tickets)
			}
			b.ReportMetric(used.Seconds(), "processor-s")
			b.ReportMetric(memory, "recover-MiB")
			b.ReportMetric(peakMiB(c.follower), "follow-MiB")
		})
	}
}
