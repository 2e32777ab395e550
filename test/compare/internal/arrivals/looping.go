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
	// loopsPerConnection is the number of concurrent streams that RFC 9113 recommends every server to allow.
	loopsPerConnection = 100
	// reconnectPause keeps a loop without a connection from taking a whole processor from the servers.
	reconnectPause = 100 * time.Millisecond
)

// whileLooping runs one customer's script during work, and counts its requests in count. Each of c.Loops loops reads the
// programme or the seat map without a pause, and ignores Retry-After.
func (c *Crowd) whileLooping(ctx context.Context, count *tally, work func()) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	fields := append([][2]string{bearer(c.Signer.Token("TORC:script"))}, apiFields...)
	paths := []string{"/v1/events?limit=100", visit.SalePath + "/places"}
	for first := 0; first < c.Loops; first += loopsPerConnection {
		l := newLink(ctx, &running, c.Addresses[0], c.Distance).inCrowd()
		for loop := range min(loopsPerConnection, c.Loops-first) {
			poll := request{method: http.MethodGet, path: paths[loop%len(paths)], fields: fields}
			running.Go(func() {
				for ctx.Err() == nil {
					if count.fetch(l, requestTimeout, nil, poll)[0].err != nil {
						wait.For(ctx, reconnectPause)
					}
				}
			})
		}
	}
	work()
}
