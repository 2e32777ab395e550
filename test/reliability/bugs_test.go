//go:build linux

package reliability

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/planted"
)

// Removing a large event on a tenth of a processor is no hang, nor is a pause of a minute in the middle of it.
func TestLongWorkEndsNoNode(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	h := hallAt(t, c.URL)
	remove := dems.Command{Op: dems.RemoveEvent, Event: h.addEvent("removed", 100_000), To: h.addEvent("target", 100_000)}
	h.sell(remove.Event, 100_000, 1)

	before, nodes := c.Running(), []int{c.PID("n1"), c.PID("n2"), c.PID("n3")}
	pause := func(length time.Duration) {
		for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
			for _, pid := range nodes {
				_ = syscall.Kill(pid, signal) // a node that has ended is found below
			}
			time.Sleep(length)
			length = 10 * time.Millisecond
		}
	}

	removed := make(chan error, 1)
	go func() {
		_, err := h.api.Do(t.Context(), remove)
		removed <- err
	}()
	for slice := 0; len(removed) == 0; slice++ {
		pause(90 * time.Millisecond)
		if slice == 10 {
			pause(time.Minute)
		}
	}

	harness.MustSucceed(t, <-removed)
	c.WaitEqual(harness.ReadyDeadline)
	if after := c.Running(); !slices.Equal(before, after) || c.Logged(c.Nodes, "work hangs") > 0 {
		t.Errorf("the processes were %v, and are %v", before, after)
	}
}

// BenchmarkFailedCommand has an order panic on every node, while a customer books and cancels without a pause. It
// reports the slowest of those requests, and the most memory of a node before and meanwhile.
//
//	go test ./test/reliability -run '^$' -bench FailedCommand -benchtime 3x
func BenchmarkFailedCommand(b *testing.B) {
	for _, tickets := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			h := newHall(b)
			failing := h.plantBug(tickets)
			other := h.addEvent("other", 1)
			before := h.takePeakMemory()

			var pause time.Duration
			for b.Loop() {
				stop := h.keepBooking(other)
				failing.By.Number++ // so that nobody is held back
				if _, err := h.api.As(failing.By).Do(b.Context(), failing); dems.CodeOf(err) != dems.CommandFailed {
					b.Error(err)
				}
				time.Sleep(time.Second)
				pause = max(pause, stop())
			}
			b.ReportMetric(pause.Seconds()*1000, "pause-ms")
			b.ReportMetric(before, "MiB-before")
			b.ReportMetric(h.takePeakMemory(), "MiB")
		})
	}
}

// BenchmarkRepeatedBug has one user repeat a failing order under new keys for a minute. It reports the rate of 16 other
// clients meanwhile, as a share of that in the half minutes before and after.
func BenchmarkRepeatedBug(b *testing.B) {
	for b.Loop() {
		h := newHall(b)
		failing := h.plantBug(100_000)
		other := h.addEvent("other", 100)
		before := h.timeBookings(other, 30*time.Second, nil)

		var repeating sync.WaitGroup
		repeating.Go(func() {
			for began := time.Now(); time.Since(began) < time.Minute; {
				ctx, cancel := context.WithTimeout(b.Context(), 100*time.Millisecond) // it ignores Retry-After
				_, _ = h.api.As(failing.By).Do(ctx, failing)
				<-ctx.Done()
				cancel()
			}
		})
		disturbed := h.timeBookings(other, time.Minute, nil)
		repeating.Wait()

		after := h.timeBookings(other, 30*time.Second, nil)
		b.ReportMetric(100*float64(len(disturbed))/float64(len(before)+len(after)), "%")
		b.ReportMetric(slices.Max(disturbed).Seconds()*1000, "pause-ms")
	}
}

// BenchmarkCheckedSnapshots stores a million tickets, with and without the check of the invariants. It reports the p99
// of 16 clients while a node takes a snapshot, and the most memory of a node.
func BenchmarkCheckedSnapshots(b *testing.B) {
	const head = "CheckInvariants(pause func()) error {"
	unchecked := harness.DemsdWith(b, planted.Edit{File: "fsm/snapshot_check.go", Old: head, New: head + "return nil;"})
	b.Setenv("DEMSD_SNAPSHOT_INTERVAL", "1s")
	b.Setenv("DEMSD_SNAPSHOT_THRESHOLD", "2000")

	for _, demsd := range []string{harness.Demsd(), unchecked} {
		b.Run(fmt.Sprint("checked=", demsd != unchecked), func(b *testing.B) {
			h := newHallWith(b, demsd)
			h.sell(h.addEvent("sold", 1_000_000), 250_000, 4)
			other := h.addEvent("other", 100)
			isTaken := func() bool {
				unfinished, _ := filepath.Glob(filepath.Join(h.folder, "n2", "snapshots", "*.tmp"))
				return len(unfinished) > 0
			}

			var times []time.Duration
			for b.Loop() {
				times = append(times, h.timeBookings(other, 40*time.Second, isTaken)...)
			}
			if slices.Sort(times); len(times) < 1000 {
				b.Fatalf("%d requests have met a snapshot", len(times))
			}
			b.ReportMetric(times[len(times)*99/100].Seconds()*1000, "p99-ms")
			b.ReportMetric(h.takePeakMemory(), "MiB")
		})
	}
}

// plantBug sells some tickets in orders of four, and returns an order that then panics on every node.
func (h *hall) plantBug(tickets int) dems.Command {
	h.sell(h.addEvent("sold", uint32(tickets)), tickets/4, 4)
	for _, id := range harness.NodeNames(3) {
		if _, err := h.api.InjectFault(h.b.Context(), cluster.NodeID(id), cluster.Fault{Kind: cluster.Bug}); err != nil {
			h.b.Fatal(err)
		}
	}

	return dems.Command{
		Op: dems.PutOrder, By: dems.UserID{City: h.city, Role: dems.Manager, Number: 2},
		Customer: dems.UserID{City: h.city, Role: dems.Customer, Number: 999}, Party: dems.Party{OrderID: cluster.BugOrderID},
		Items: &[]dems.Item{{Event: h.addEvent("wanted", 1), Seats: 1}},
	}
}

// timeBookings has 16 clients book and cancel for some time, and returns how long each request took. With a function,
// only those count at whose end it reports true.
func (h *hall) timeBookings(event dems.EventKey, length time.Duration, counts func() bool) []time.Duration {
	var times [16][]time.Duration
	var clients sync.WaitGroup
	for number := range uint16(len(times)) {
		customer := dems.UserID{City: h.city, Role: dems.Customer, Number: number}
		clients.Go(func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				for _, op := range []dems.Op{dems.BookEvent, dems.CancelEvent} {
					began := time.Now()
					if _, err := h.api.As(customer).Do(h.b.Context(), dems.Command{Op: op, Customer: customer, Event: event}); err != nil {
						h.b.Error(err)
						return
					}
					if took := time.Since(began); counts == nil || counts() {
						times[number] = append(times[number], took)
					}
				}
			}
		})
	}
	clients.Wait()
	return slices.Concat(times[:]...)
}

// takePeakMemory returns the highest resident size of a node since the last call, in MiB.
func (h *hall) takePeakMemory() (most float64) {
	for _, id := range harness.NodeNames(3) {
		pid, _ := os.ReadFile(filepath.Join(h.folder, id, "pid"))
		process := filepath.Join("/proc", strings.TrimSpace(string(pid)))
		status, _ := os.ReadFile(filepath.Join(process, "status"))

		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		text, _, _ := strings.Cut(rest, "kB")
		kib, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err == nil {
			err = os.WriteFile(filepath.Join(process, "clear_refs"), []byte("5"), 0)
		}
		if err != nil {
			h.b.Fatal(err)
		}
		most = max(most, kib/1024)
	}
	return most
}
