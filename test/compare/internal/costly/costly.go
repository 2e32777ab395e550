// Package costly measures what one caller costs the others: it asks as fast as it may, while a shop orders and a
// customer browses at a fixed pace. The package speaks REST. Its goroutines end before their function returns.
package costly

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/test/compare/internal/caller"
)

const (
	orderInterval = 10 * time.Millisecond
	pageInterval  = 50 * time.Millisecond
	// pacedConnections is how many requests of a paced load can be under way. Later ones wait, and that time counts.
	pacedConnections = 64
)

// Target is a cluster that lets strangers browse.
type Target struct {
	URL    string
	Signer caller.Signer
	// WarmUp is how long the caller asks before the others begin, and Duration how long they go on.
	WarmUp, Duration time.Duration

	numbers atomic.Int64
}

func (t *Target) number() int { return int(t.numbers.Add(1)) }

// Paced is what a load with a fixed pace has seen.
type Paced struct {
	// Latencies are in ascending order. They include those of failed requests.
	Latencies []time.Duration
	Failed    int
}

// Result is what the others have seen, and how many of the caller's requests were answered and turned away.
type Result struct {
	Orders, Pages        Paced
	Answered, TurnedAway int
}

// Measure has a role send requests of one case over some connections, until the last of the others has its answer.
func (t *Target) Measure(ctx context.Context, role Role, c Case, connections int) (Result, error) {
	token := ""
	if role.subject != "" {
		token = t.Signer.Token(role.subject)
	}
	group, ctx := errgroup.WithContext(ctx)
	asking, stop := context.WithCancel(ctx)
	defer stop()

	var answered, turnedAway atomic.Int64
	for range connections {
		group.Go(func() error {
			conn := caller.NewConn(asking, t.URL)
			defer conn.Close()

			for {
				request := c.request(token, t.number())
				status, err := conn.Skim(request)
				switch {
				case asking.Err() != nil:
					return nil
				case err != nil:
					return err
				case caller.TurnedAway(status):
					turnedAway.Add(1)
				case status/100 == 2, isScan(request) && status == http.StatusNotFound:
					answered.Add(1)
				default:
					return fmt.Errorf("%s: status %d", request, status)
				}
			}
		})
	}

	var result Result
	group.Go(func() (err error) {
		defer stop()
		result.Orders, result.Pages, err = t.others(ctx)
		return err
	})
	err := group.Wait()
	result.Answered, result.TurnedAway = int(answered.Load()), int(turnedAway.Load())
	return result, err
}

// others orders for new customers, and asks for pages that no cache has.
func (t *Target) others(ctx context.Context) (orders, pages Paced, err error) {
	seller, reader := t.Signer.Token("TORS:other"), t.Signer.Token("TORC:other")
	select {
	case <-ctx.Done():
	case <-time.After(t.WarmUp):
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		orders, err = t.pace(ctx, orderInterval, func(n int) caller.Request {
			return caller.NewRequest(http.MethodPut, fmt.Sprintf("/v1/customers/TORC:other-%d/orders/a", n), seller,
				`{"items":[{`+conference("sale")+`}]}`, fmt.Sprint("Idempotency-Key: ", n))
		})
		return err
	})
	group.Go(func() (err error) {
		pages, err = t.pace(ctx, pageInterval, func(n int) caller.Request {
			return caller.Get("/v1/events?limit=20&from="+day(n), reader)
		})
		return err
	})
	err = group.Wait()
	return orders, pages, err
}

// pace begins a request at each interval, whether or not earlier ones have their answers. A load that waited for them
// would send least when the servers stall, and its median would hide that.
func (t *Target) pace(ctx context.Context, interval time.Duration, request func(n int) caller.Request) (Paced, error) {
	group, ctx := errgroup.WithContext(ctx)
	idle := make(chan *caller.Conn, pacedConnections)
	for range pacedConnections {
		conn := caller.NewConn(ctx, t.URL)
		defer conn.Close()
		idle <- conn
	}

	var mu sync.Mutex
	var seen Paced
	began := time.Now()
	for due := time.Duration(0); due < t.Duration && ctx.Err() == nil; due += interval {
		time.Sleep(due - time.Since(began))
		sent := time.Now()
		group.Go(func() error {
			conn, request := <-idle, request(t.number())
			defer func() { idle <- conn }()
			status, body, err := conn.Do(request)
			if err == nil && status/100 != 2 && !caller.TurnedAway(status) {
				err = fmt.Errorf("%s: status %d: %s", request, status, body)
			}

			mu.Lock()
			defer mu.Unlock()
			seen.Latencies = append(seen.Latencies, time.Since(sent))
			if caller.TurnedAway(status) {
				seen.Failed++
			}
			return err
		})
	}

	err := group.Wait()
	slices.Sort(seen.Latencies)
	return seen, err
}
