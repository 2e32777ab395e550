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
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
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
		quiet := h.countBookings(other, 30*time.Second)

		var repeating sync.WaitGroup
		repeating.Go(func() {
			for began := time.Now(); time.Since(began) < time.Minute; {
				ctx, cancel := context.WithTimeout(b.Context(), 100*time.Millisecond) // it ignores Retry-After
				_, _ = h.api.As(failing.By).Do(ctx, failing)
				<-ctx.Done()
				cancel()
			}
		})
		disturbed := h.countBookings(other, time.Minute)
		repeating.Wait()

		b.ReportMetric(100*disturbed/(quiet+h.countBookings(other, 30*time.Second)), "%")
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

// countBookings returns how many bookings and cancellations 16 clients make in some time.
func (h *hall) countBookings(event dems.EventKey, length time.Duration) float64 {
	var count atomic.Int64
	var clients sync.WaitGroup
	for number := range uint16(16) {
		customer := dems.UserID{City: h.city, Role: dems.Customer, Number: number}
		clients.Go(func() {
			for began := time.Now(); time.Since(began) < length; count.Add(2) {
				for _, op := range []dems.Op{dems.BookEvent, dems.CancelEvent} {
					if _, err := h.api.As(customer).Do(h.b.Context(), dems.Command{Op: op, Customer: customer, Event: event}); err != nil {
						h.b.Error(err)
						return
					}
				}
			}
		})
	}
	clients.Wait()
	return float64(count.Load())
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
