//go:build linux

package reliability

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestOneCustomerOnManyConnections sends requests of one customer all the time on 600 connections:
// no request of another client is refused, and their answers are hardly slower.
func TestOneCustomerOnManyConnections(t *testing.T) {
	const connections, otherClients = 600, 8
	c := harness.StartProcesses(t, 3)
	stopPolling := c.ExpectNoAlarm()
	defer stopPolling()
	tr := harness.NewTraffic(t, otherClients, c.REST())
	tr.Every = 20 * time.Millisecond
	tr.Start()
	quiet := measureNext(tr, testscale.Of[int64](1000, 10_000))
	greedy := c.NewUserClient("OTWC0001", connections)
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	var answers, refused atomic.Int64
	for range connections {
		group.Go(func() {
			for ctx.Err() == nil {
				switch greedy.Ask(ctx, http.MethodGet, c.URL+"/v1/customers/OTWC0001/bookings", "") {
				case http.StatusOK:
					answers.Add(1)
				case http.StatusTooManyRequests:
					refused.Add(1)
				}
			}
		})
	}
	defer group.Wait()
	defer cancel()
	busy := measureNext(tr, testscale.Of[int64](1000, 10_000))
	cancel()
	group.Wait()
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	t.Logf("alone: %v", quiet)
	t.Logf("beside a customer who got %d answers and %d refusals: %v", answers.Load(), refused.Load(), busy)
	if answers.Load() == 0 {
		t.Error("the customer got no answer")
	}
	harness.ExpectHardlySlower(t, busy, quiet)
}

// measureNext waits for that many more responses of tr, and returns their latencies.
func measureNext(tr *harness.Traffic, answers int64) harness.Figures {
	begin := time.Now()
	tr.WaitFor(answers)
	return tr.Between(begin, time.Now())
}
