package arrivals

import (
	"context"
	"net/http"
	"sync"
	"time"

	"dems/internal/wait"
	"dems/test/internal/visit"
)

const (
	// loopsPerConnection is below a front end's limit of 32 streams. HTTP/2 would reset the others before DEMS sees them.
	loopsPerConnection = 25
	// reconnectPause keeps a loop without a connection from taking a whole processor from the servers.
	reconnectPause = 100 * time.Millisecond
)

// whileLooping runs one customer's script during work, and counts its requests in count. Each of c.Loops loops reads the
// programme, reads the seat map or repeats an order without a pause, and ignores Retry-After.
func (c *Crowd) whileLooping(ctx context.Context, count *tally, work func()) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	fields := append([][2]string{bearer(c.Signer.Token("TORC:script"))}, apiFields...)
	requests := []request{
		{method: http.MethodGet, path: "/v1/events?limit=100", fields: fields},
		{method: http.MethodGet, path: visit.SalePath + "/places", fields: fields},
		{
			method: http.MethodPut, path: "/v1/customers/TORC:script/orders/1", body: tonightOrder,
			fields: append([][2]string{{"content-type", "application/json"}}, fields...),
		},
	}
	for first := 0; first < c.Loops; first += loopsPerConnection {
		l := newLink(ctx, &running, c.Addresses[0], c.Distance).inCrowd()
		for loop := range min(loopsPerConnection, c.Loops-first) {
			repeated := requests[loop%len(requests)]
			running.Go(func() {
				for ctx.Err() == nil {
					if count.fetch(l, requestTimeout, nil, repeated)[0].err != nil {
						wait.For(ctx, reconnectPause)
					}
				}
			})
		}
	}
	work()
}
