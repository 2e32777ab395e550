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

// followedHall is a single server with a continuous backup, and one full backup from before any sale.
type followedHall struct {
	*hall
	backups, log string
	follower     *launch.Process
}

func newFollowedHall(b *testing.B) *followedHall {
	b.Setenv("DEMSD_NODES", "1")
	h := &followedHall{hall: newHall(b), backups: b.TempDir(), log: b.TempDir()}
	harness.MustSucceed(b, exec.Command(harness.Demsctl(), "--endpoint", h.url, "snapshot", "rotate", h.backups).Run())

	command := exec.Command(harness.Demsctl(), "--endpoint", h.url, "snapshot", "follow", h.log)
	var err error
	h.follower, err = launch.Logged(command, filepath.Join(b.TempDir(), "log"))
	harness.MustSucceed(b, err)
	b.Cleanup(h.follower.Kill)
	return h
}

// awaitSaved waits until the archive has a new entry, and so all earlier ones. It returns the archive's size in bytes.
func (h *followedHall) awaitSaved() (bytes int64) {
	h.addEvent("last", 1)
	view, err := h.api.BackupLog(h.b.Context(), 0)
	harness.MustSucceed(h.b, err)

	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		paths, _ := filepath.Glob(filepath.Join(h.log, "*", "*"))
		bytes = 0
		for _, path := range paths {
			info, err := os.Stat(path)
			harness.MustSucceed(h.b, err)
			bytes += info.Size()
			if name, _ := logfile.ParseName(info.Name()); name.Last >= view.Newest {
				return bytes
			}
		}
	}
	h.b.Fatalf("entry %d was not saved", view.Newest)
	return 0
}

// recoverAll replays the whole log, which fails if that has a gap. It returns the processor time and the peak memory.
func (h *followedHall) recoverAll(tickets int) (used time.Duration, mebibytes float64) {
	dir := h.b.TempDir()
	command := exec.Command(harness.Demsd(), "recover", "--backups", h.backups, "--log", h.log, "--to", filepath.Join(dir, "backup"))
	recovery, err := launch.Logged(command, filepath.Join(dir, "log"))
	harness.MustSucceed(h.b, err)

	// The peak that the kernel reports after the exit would include the memory of this process.
	for ; !recovery.HasEnded(); time.Sleep(10 * time.Millisecond) {
		mebibytes = max(mebibytes, peakMiB(recovery))
	}
	said := harness.Tail(filepath.Join(dir, "log"))
	if recovery.Status != nil || !strings.Contains(said, fmt.Sprintf("bookings: %d\n", tickets)) {
		h.b.Fatalf("%v, want %d bookings: %s", recovery.Status, tickets, said)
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
	h := newFollowedHall(b)
	event := h.addEvent("sold", 100)
	count := func(signal syscall.Signal) float64 {
		harness.MustSucceed(b, h.follower.Command.Process.Signal(syscall.SIGCONT))
		h.awaitSaved()
		harness.MustSucceed(b, h.follower.Command.Process.Signal(signal))
		return float64(len(h.timeBookings(event, 2*time.Second, nil)))
	}

	var shares []float64
	for b.Loop() {
		shares = append(shares, count(syscall.SIGCONT)/count(syscall.SIGSTOP))
	}
	slices.Sort(shares)
	b.Logf("%.2f", shares)
	b.ReportMetric(shares[len(shares)/2], "median-share")
}

// BenchmarkFollowRush has 8,000 clients send 400,000 orders over their own connections, enough for the node to
// compact its log. It fails unless every order can be recovered.
func BenchmarkFollowRush(b *testing.B) {
	for b.Loop() {
		h := newFollowedHall(b)
		body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"%s","seats":1}]}`, h.addEvent("rush", dems.MaxCapacity).ID)
		var (
			orders  atomic.Int64
			clients sync.WaitGroup
		)
		for range 8000 {
			clients.Go(func() {
				web := &http.Client{Transport: new(http.Transport), Timeout: time.Minute}
				defer web.CloseIdleConnections()
				for orders.Load() < 400_000 && !b.Failed() {
					h.orderUntilBooked(web, fmt.Sprint("TORC:visitor-", orders.Add(1)), body)
				}
			})
		}
		clients.Wait()

		b.ReportMetric(float64(h.awaitSaved())/float64(orders.Load()), "bytes/order")
		if oldest, err := h.api.BackupLog(b.Context(), 0); err != nil || oldest.After == 0 {
			b.Errorf("the node has not compacted its log: %v", err)
		}
		h.recoverAll(int(orders.Load()))
		b.ReportMetric(float64(orders.Load()), "orders")
		b.ReportMetric(peakMiB(h.follower), "follow-MiB")
	}
}

func (h *hall) orderUntilBooked(web *http.Client, customer, body string) {
	for range 120 {
		request, _ := http.NewRequest(http.MethodPut, h.url+"/v1/customers/"+customer+"/orders/cart", strings.NewReader(body))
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
	h.b.Errorf("%s has no seat", customer)
}

// BenchmarkFollowReplay sells tickets in orders of four through a batch stream, and measures demsd recover for them.
// That includes writing and verifying the backup.
func BenchmarkFollowReplay(b *testing.B) {
	for _, tickets := range []int{100_000, 300_000, 1_000_000} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			h := newFollowedHall(b)
			h.store(tickets)
			h.awaitSaved()

			var used time.Duration
			var memory float64
			for b.Loop() {
				used, memory = h.recoverAll(tickets)
			}
			b.ReportMetric(used.Seconds(), "processor-s")
			b.ReportMetric(memory, "recover-MiB")
			b.ReportMetric(peakMiB(h.follower), "follow-MiB")
		})
	}
}
