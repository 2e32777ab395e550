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
			c := newBenchCluster(b)
			failing := c.plantBug(tickets)
			other := c.addEvent("other", 1)
			before := c.takePeakMemory()

			var pause time.Duration
			for b.Loop() {
				stop := c.keepBooking(other)
				// Repeated failures would get a customer or an event blocked, so each round uses new ones.
				failing.Customer.Number++
				failing.Items = &[]dems.Item{{Event: c.addEvent(fmt.Sprint("wanted-", failing.Customer.Number), 1), Seats: 1}}
				if _, err := c.api.As(failing.By).Do(b.Context(), failing); dems.CodeOf(err) != dems.CommandFailed {
					b.Error(err)
				}
				time.Sleep(time.Second) // for the nodes that were not in the majority
				pause = max(pause, stop())
			}
			b.ReportMetric(pause.Seconds()*1000, "pause-ms")
			b.ReportMetric(before, "MiB-before")
			b.ReportMetric(c.takePeakMemory(), "MiB")
		})
	}
}

// BenchmarkRepeatedBug has one user repeat a failing order under new keys for a minute. It reports the rate of 16 other
// clients meanwhile, as a share of that in the half minutes before and after.
func BenchmarkRepeatedBug(b *testing.B) {
	for b.Loop() {
		c := newBenchCluster(b)
		failing := c.plantBug(100_000)
		other := c.addEvent("other", 100)
		before := c.timeBookings(other, 30*time.Second, nil)

		var repeating sync.WaitGroup
		repeating.Go(func() {
			for began := time.Now(); time.Since(began) < time.Minute; {
				ctx, cancel := context.WithTimeout(b.Context(), 100*time.Millisecond) // ten attempts a second, whatever Retry-After says
				_, _ = c.api.As(failing.By).Do(ctx, failing)
				<-ctx.Done()
				cancel()
			}
		})
		disturbed := c.timeBookings(other, time.Minute, nil)
		repeating.Wait()

		after := c.timeBookings(other, 30*time.Second, nil)
		b.ReportMetric(100*float64(len(disturbed))/float64(len(before)+len(after)), "%")
		b.ReportMetric(slices.Max(disturbed).Seconds()*1000, "pause-ms")
	}
}

// BenchmarkEndlessLoop has an order loop on every node, and reports how long the others wait: until all nodes have
// noticed it, and until they have loaded their state again and refused the order.
func BenchmarkEndlessLoop(b *testing.B) {
	const anchor = "result.New = former == nil"
	demsd := harness.DemsdWith(b, planted.Edit{File: "fsm/order_rules.go", Old: anchor, New: anchor + `; for command.OrderID == "loop" {}`})

	for _, size := range []struct{ nodes, tickets int }{
		{nodes: 1, tickets: 100_000}, {nodes: 3, tickets: 100_000}, {nodes: 5, tickets: 100_000}, {nodes: 3, tickets: 2_000_000},
	} {
		b.Run(fmt.Sprintf("nodes=%d/tickets=%d", size.nodes, size.tickets), func(b *testing.B) {
			b.Setenv("DEMSD_NODES", fmt.Sprint(size.nodes))
			for b.Loop() {
				c := newBenchClusterWith(b, demsd)
				c.store(size.tickets)
				event := c.addEvent("wanted", 2)

				stop, began := c.keepBooking(event), time.Now()
				buyer := dems.UserID{City: c.city, Role: dems.Customer, Number: 999}
				refused := make(chan error, 1)
				go func() {
					_, err := c.api.PutOrder(b.Context(), buyer, "loop", []dems.Item{{Event: event, Seats: 1}}, 0)
					refused <- err
				}()

				for !c.hasNoticedHang(size.nodes) && len(refused) == 0 {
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
func (c *benchCluster) hasNoticedHang(nodes int) bool {
	return !slices.ContainsFunc(harness.NodeNames(nodes), func(id string) bool {
		record, _ := os.ReadFile(filepath.Join(c.folder, id, "failures.json"))
		return !strings.Contains(string(record), "hangs")
	})
}

// BenchmarkShopWithABug has every tenth buyer of a shop meet a bug at one event. It reports the rate of the other
// orders, as a share of that while those buyers order without a bug, before and after.
func BenchmarkShopWithABug(b *testing.B) {
	for b.Loop() {
		c := newBenchCluster(b)
		c.plantBug(100_000)
		before := c.runShop("before", "cart", 10*time.Second)
		disturbed := c.runShop("during", cluster.BugOrderID, 20*time.Second)
		after := c.runShop("after", "cart", 10*time.Second)
		b.ReportMetric(100*float64(disturbed)/float64(before+after), "%")
	}
}

// runShop orders over 64 connections, without retries. Every tenth order has tenthID, and is for an event of its own.
// It returns the number of the others, all of which have to succeed.
func (c *benchCluster) runShop(name, tenthID string, length time.Duration) int64 {
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	defer web.CloseIdleConnections()
	order := func(buyer int64, id string, event dems.EventKey) (status int) {
		body := fmt.Sprintf(`{"items":[{"eventType":"seminar","eventID":"%s","seats":1}]}`, event.ID)
		url := fmt.Sprintf("%s/v1/customers/TORC:%s-%d/orders/%s", c.url, name, buyer, id)
		request, _ := http.NewRequestWithContext(c.b.Context(), http.MethodPut, url, strings.NewReader(body))
		request.Header = http.Header{"Content-Type": {"application/json"}, "Dems-User": {"TORS:web"}}
		response, err := web.Do(request)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body) // so the connection is used again
		return response.StatusCode
	}

	most, tenth := c.addEvent(name, dems.MaxCapacity), c.addEvent(name+"-tenth", dems.MaxCapacity)
	var buyers atomic.Int64
	var connections sync.WaitGroup
	for range 64 {
		connections.Go(func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				if buyer := buyers.Add(1); buyer%10 == 0 {
					order(buyer, tenthID, tenth)
				} else if status := order(buyer, "cart", most); status != http.StatusCreated {
					c.b.Errorf("a sound order got %d", status)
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
	const anchor = "CheckInvariants(pause func()) error {"
	unchecked := harness.DemsdWith(b, planted.Edit{File: "fsm/snapshot_check.go", Old: anchor, New: anchor + "return nil;"})
	b.Setenv("DEMSD_SNAPSHOT_INTERVAL", "1s")
	b.Setenv("DEMSD_SNAPSHOT_THRESHOLD", "2000")

	for _, demsd := range []string{harness.Demsd(), unchecked} {
		b.Run(fmt.Sprint("checked=", demsd != unchecked), func(b *testing.B) {
			c := newBenchClusterWith(b, demsd)
			const tickets, seatsPerOrder = 1_000_000, 4
			c.sell(c.addEvent("sold", tickets), tickets/seatsPerOrder, seatsPerOrder)
			other := c.addEvent("other", 100)
			isSnapshotRunning := func() bool {
				unfinished, _ := filepath.Glob(filepath.Join(c.folder, "n2", "snapshots", "*.tmp"))
				return len(unfinished) > 0
			}

			var times []time.Duration
			for b.Loop() {
				times = append(times, c.timeBookings(other, 40*time.Second, isSnapshotRunning)...)
			}
			if slices.Sort(times); len(times) < 1000 {
				b.Fatalf("only %d requests ran during a snapshot, too few for a p99", len(times))
			}
			b.ReportMetric(times[len(times)*99/100].Seconds()*1000, "p99-ms")
			b.ReportMetric(c.takePeakMemory(), "MiB")
		})
	}
}

// store sells so many tickets in orders of four.
func (c *benchCluster) store(tickets int) {
	for left := tickets; left > 0; left -= dems.MaxCapacity {
		c.sell(c.addEvent(fmt.Sprint("sold-", left), dems.MaxCapacity), min(left, dems.MaxCapacity)/4, 4)
	}
}

// plantBug stores some tickets, and returns an order that then panics on every node.
func (c *benchCluster) plantBug(tickets int) dems.Command {
	c.store(tickets)
	for _, id := range harness.NodeNames(3) {
		if _, err := c.api.InjectFault(c.b.Context(), cluster.NodeID(id), cluster.Fault{Kind: cluster.Bug}); err != nil {
			c.b.Fatal(err)
		}
	}

	return dems.Command{
		Op: dems.PutOrder, By: dems.UserID{City: c.city, Role: dems.Manager, Number: 2},
		Customer: dems.UserID{City: c.city, Role: dems.Customer, Number: 999}, Party: dems.Party{OrderID: cluster.BugOrderID},
		Items: &[]dems.Item{{Event: c.addEvent("wanted", 1), Seats: 1}},
	}
}

// timeBookings has 16 clients book and cancel for some time, and returns how long each request took. If include is not
// nil, it is called after each request, and decides whether that one is included.
func (c *benchCluster) timeBookings(event dems.EventKey, length time.Duration, include func() bool) []time.Duration {
	var times [16][]time.Duration
	var clients sync.WaitGroup
	for number := range uint16(len(times)) {
		customer := dems.UserID{City: c.city, Role: dems.Customer, Number: number}
		clients.Go(func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				for _, op := range []dems.Op{dems.BookEvent, dems.CancelEvent} {
					began := time.Now()
					if _, err := c.api.As(customer).Do(c.b.Context(), dems.Command{Op: op, Customer: customer, Event: event}); err != nil {
						c.b.Error(err)
						return
					}
					if took := time.Since(began); include == nil || include() {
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
func (c *benchCluster) takePeakMemory() (most float64) {
	for _, id := range harness.NodeNames(3) {
		pid, _ := os.ReadFile(filepath.Join(c.folder, id, "pid"))
		process := filepath.Join("/proc", strings.TrimSpace(string(pid)))
		status, _ := os.ReadFile(filepath.Join(process, "status"))

		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		text, _, _ := strings.Cut(rest, "kB")
		kib, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err == nil {
			err = os.WriteFile(filepath.Join(process, "clear_refs"), []byte("5"), 0) // 5 resets the peak; see proc(5)
		}
		if err != nil {
			c.b.Fatal(err)
		}
		most = max(most, kib/1024)
	}
	return most
}
