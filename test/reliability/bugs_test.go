//go:build linux

package reliability

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/planted"
)

// BenchmarkFailedCommand has an order panic on every node, while a customer books and cancels without a pause. It
// reports the slowest of those requests, and the most memory of a node before and meanwhile.
//
//	go test ./test/reliability -run '^$' -bench FailedCommand -benchtime 3x
func BenchmarkFailedCommand(b *testing.B) {
	for _, tickets := range []int{100_000, 1_000_000, 10_000_000} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			h := newHall(b)
			failing := h.plantBug(tickets)
			other := h.addEvent("other", 1)
			before := h.takePeakMemory()

			var pause time.Duration
			for b.Loop() {
				stop := h.keepBooking(other)
				failing.Customer.Number++ // so that nobody is held back
				failing.Items = &[]dems.Item{{Event: h.addEvent(fmt.Sprint("wanted-", failing.Customer.Number), 1), Seats: 1}}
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

// BenchmarkEndlessLoop has an order loop on every node, and reports how long the others wait: until all nodes have
// noticed it, and until they have loaded their state again and refused the order.
func BenchmarkEndlessLoop(b *testing.B) {
	const head = "result.New = former == nil"
	demsd := harness.DemsdWith(b, planted.Edit{File: "fsm/order_rules.go", Old: head, New: head + `; for command.OrderID == "loop" {}`})

	for _, size := range []struct{ nodes, tickets int }{{1, 100_000}, {3, 100_000}, {5, 100_000}, {3, 2_000_000}} {
		b.Run(fmt.Sprintf("nodes=%d/tickets=%d", size.nodes, size.tickets), func(b *testing.B) {
			b.Setenv("DEMSD_NODES", fmt.Sprint(size.nodes))
			for b.Loop() {
				h := newHallWith(b, demsd)
				h.store(size.tickets)
				event := h.addEvent("wanted", 2)

				stop, began := h.keepBooking(event), time.Now()
				buyer := dems.UserID{City: h.city, Role: dems.Customer, Number: 999}
				refused := make(chan error, 1)
				go func() {
					_, err := h.api.PutOrder(b.Context(), buyer, "loop", []dems.Item{{Event: event, Seats: 1}}, 0)
					refused <- err
				}()

				for !h.hasNoticedHang(size.nodes) && len(refused) == 0 {
					time.Sleep(50 * time.Millisecond)
				}
				b.ReportMetric(time.Since(began).Seconds(), "noticed-s")
				if err := <-refused; dems.CodeOf(err) != dems.CommandFailed {
					b.Error(err)
				}
				b.ReportMetric(stop().Seconds(), "pause-s")
			}
		})
	}
}

// hasNoticedHang reports whether so many nodes have recorded a hang.
func (h *hall) hasNoticedHang(nodes int) bool {
	return !slices.ContainsFunc(harness.NodeNames(nodes), func(id string) bool {
		record, _ := os.ReadFile(filepath.Join(h.folder, id, "failures.json"))
		return !strings.Contains(string(record), "hangs")
	})
}

// BenchmarkShopWithABug has every tenth buyer of a shop meet a bug at one event. It reports the rate of the other
// orders, as a share of that while those buyers order without a bug, before and after.
func BenchmarkShopWithABug(b *testing.B) {
	for b.Loop() {
		h := newHall(b)
		h.plantBug(100_000)
		before := h.runShop("before", "cart", 10*time.Second)
		disturbed := h.runShop("during", cluster.BugOrderID, 20*time.Second)
		after := h.runShop("after", "cart", 10*time.Second)
		b.ReportMetric(100*float64(disturbed)/float64(before+after), "%")
	}
}

// runShop orders over 64 connections, without retries. Every tenth order has tenthID, and is for an event of its own.
// It returns the number of the others, all of which have to succeed.
func (h *hall) runShop(name, tenthID string, length time.Duration) int64 {
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	defer web.CloseIdleConnections()
	order := func(buyer int64, id string, event dems.EventKey) (status int) {
		body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"%s","seats":1}]}`, event.ID)
		url := fmt.Sprintf("%s/v1/customers/TORC:%s-%d/orders/%s", h.url, name, buyer, id)
		request, _ := http.NewRequestWithContext(h.b.Context(), http.MethodPut, url, strings.NewReader(body))
		request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORS:web"}}
		response, err := web.Do(request)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body) // so the connection is used again
		return response.StatusCode
	}

	most, tenth := h.addEvent(name, dems.MaxCapacity), h.addEvent(name+"-tenth", dems.MaxCapacity)
	var buyers atomic.Int64
	var connections sync.WaitGroup
	for range 64 {
		connections.Go(func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				if buyer := buyers.Add(1); buyer%10 == 0 {
					order(buyer, tenthID, tenth)
				} else if status := order(buyer, "cart", most); status != http.StatusCreated {
					h.b.Errorf("a sound order got %d", status)
					return
				}
			}
		})
	}
	connections.Wait()
	return buyers.Load() - buyers.Load()/10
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

// store sells so many tickets in orders of four.
func (h *hall) store(tickets int) {
	for left := tickets; left > 0; left -= dems.MaxCapacity {
		h.sell(h.addEvent(fmt.Sprint("sold-", left), dems.MaxCapacity), min(left, dems.MaxCapacity)/4, 4)
	}
}

// plantBug stores some tickets, and returns an order that then panics on every node.
func (h *hall) plantBug(tickets int) dems.Command {
	h.store(tickets)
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
