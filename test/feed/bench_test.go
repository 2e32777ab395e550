package feed

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/test/testcluster"
)

// historyChanges is how many changes the benchmarks of the history make first. They fill several times what a
// front end keeps in its cache.
const historyChanges = 1_000_000

// bench is a cluster in this process, with one event and a front end on the loopback.
type bench struct {
	*testing.B
	server *httptest.Server
}

func startBench(b *testing.B) *bench {
	s := &bench{B: b, server: testcluster.Start(b, testcluster.Config{}).FrontEnd()}
	s.server.Client().Transport.(*http.Transport).MaxIdleConnsPerHost = 128 // enough for every customer of book to keep its connection
	s.ask(b.Context(), "PUT", "/v1/events/seminar/TORM100531", strings.NewReader(`{"capacity":1000000}`),
		"Dems-User", "TORM0001", "Content-Type", "application/json")
	return s
}

// ask sends a request, discards the response's body, and returns its headers. headers alternates names and values.
func (s *bench) ask(ctx context.Context, method, target string, body io.Reader, headers ...string) http.Header {
	request, err := http.NewRequestWithContext(ctx, method, s.server.URL+target, body)
	if err != nil {
		s.Error(err)
		return nil
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}

	response, err := s.server.Client().Do(request)
	if err == nil {
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
	}

	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		s.Errorf("%s %s: %v", method, target, err)
		return nil
	case response.StatusCode/100 != 2:
		s.Errorf("%s %s: %s", method, target, response.Status)
	}
	return response.Header
}

// page reads a page of changes, and returns the response's headers.
func (s *bench) page(query string) http.Header {
	return s.ask(s.Context(), "GET", "/v1/changes?"+query, nil)
}

func customerNumber(number int) string {
	return dems.UserID{City: toronto.ID.City, Role: dems.Customer, Number: uint16(number)}.String()
}

// makeHistory sends a batch stream in which 10,000 customers take turns to book and cancel.
func (s *bench) makeHistory() {
	const scatter = 0x9e3779b97f4a7c15 // a large odd factor makes the idempotency keys look random, and keeps them unique
	var lines bytes.Buffer
	for i := range historyChanges {
		fmt.Fprintf(&lines, `{"op":%q,"customerID":%q,"eventID":"TORM100531","eventType":"seminar","key":"%032x"}`+"\n",
			[]string{"bookEvent", "cancelEvent"}[i%2], customerNumber(i/2%10_000), uint64(i)*scatter)
	}
	s.ask(s.Context(), "POST", "/v1/batch", &lines,
		"Dems-User", "TORM0001", "Content-Type", "application/x-ndjson")
}

// book has 64 customers book and cancel, one request at a time each, until stop is called.
func (s *bench) book(count *atomic.Int64) (stop func()) {
	const booking = `{"eventType":"seminar","eventID":"TORM100531"}`

	var stopped atomic.Bool
	var running sync.WaitGroup
	for number := range 64 {
		customer := customerNumber(number)
		bookings := "/v1/customers/" + customer + "/bookings"
		running.Go(func() {
			for !stopped.Load() && !s.Failed() {
				s.ask(s.Context(), "POST", bookings, strings.NewReader(booking),
					"Dems-User", customer, "Content-Type", "application/json")
				s.ask(s.Context(), "DELETE", bookings+"/TORM100531", nil, "Dems-User", customer)
				count.Add(2)
			}
		})
	}

	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// BenchmarkHistory reads a long history over REST: all of it, single pages that the front end has to fetch, and
// filtered pages without a match. CatchUp also reports how many times faster it is than single bookings, and
// the processor time of a change, with that of the client and the nodes.
func BenchmarkHistory(b *testing.B) {
	s := startBench(b)
	s.makeHistory()

	var single atomic.Int64
	stop := s.book(&single)
	time.Sleep(2 * time.Second)
	singleRate := float64(single.Load()) / 2 // per second
	stop()

	catchUp := func() (positions []string) {
		for after, more := "0", true; more && !b.Failed(); {
			header := s.page("after=" + after)
			positions = append(positions, after)
			after, more = header.Get("Dems-Position"), header.Get("Dems-More") != ""
		}
		return positions
	}
	positions := catchUp()

	b.Run("CatchUp", func(b *testing.B) {
		processor := processorSeconds(b)
		for b.Loop() {
			catchUp()
		}

		changes := float64(b.N) * float64(historyChanges+single.Load())
		rate := changes / b.Elapsed().Seconds()
		b.ReportMetric((processorSeconds(b)-processor)/changes*1e6, "µs/change")
		b.ReportMetric(rate, "changes/s")
		b.ReportMetric(rate/singleRate, "times")
	})

	// Each third has more segments than the cache holds. Advancing by five pages reaches another segment every time.
	third := len(positions) / 3
	for i, name := range []string{"PageAtTheStart", "PageInTheMiddle", "PageAtTheEnd"} {
		b.Run(name, func(b *testing.B) {
			for step := 0; b.Loop(); step += 5 {
				s.page("after=" + positions[i*third+step%third])
			}
		})
	}

	b.Run("FilteredPage", func(b *testing.B) {
		// A filtered request scans at most 100,000 changes, or 100 pages, so the next one starts beyond those. None
		// starts in the last third, where it could reach the end. Ottawa has no changes.
		for step := 0; b.Loop(); step += 110 {
			if s.page("city=OTW&after="+positions[step%(2*third)]).Get("Dems-More") == "" {
				b.Fatal("one filtered request has looked at a third of the history")
			}
		}
	})
}

// BenchmarkBookingsBesideConsumers measures how much open change streams slow down bookings. Each iteration lets 64
// customers book and cancel, first alone, and then beside 100 streams that each follow one customer, including those
// 64. The processor times include the clients, and other work on the machine hardly affects them.
func BenchmarkBookingsBesideConsumers(b *testing.B) {
	s := startBench(b)
	var booked atomic.Int64
	defer s.book(&booked)()

	type usage struct{ bookings, processor, seconds float64 }
	measure := func(total *usage) {
		time.Sleep(time.Second / 4) // streams finish opening or closing
		bookings, processor, start := booked.Load(), processorSeconds(b), time.Now()
		time.Sleep(2 * time.Second)
		total.bookings += float64(booked.Load() - bookings)
		total.processor += processorSeconds(b) - processor
		total.seconds += time.Since(start).Seconds()
	}

	var alone, beside usage
	for b.Loop() {
		measure(&alone)

		ctx, cancel := context.WithCancel(b.Context())
		var consumers sync.WaitGroup
		for number := range 100 {
			consumers.Go(func() {
				s.ask(ctx, "GET", "/v1/changes?after=now&customerID="+customerNumber(number), nil,
					"Accept", "text/event-stream")
			})
		}

		measure(&beside)
		cancel()
		consumers.Wait()
	}

	b.ReportMetric(alone.bookings/alone.seconds, "alone/s")
	b.ReportMetric(beside.bookings/beside.seconds, "beside/s")
	b.ReportMetric(alone.processor/alone.bookings*1e6, "µs/alone")
	b.ReportMetric(beside.processor/beside.bookings*1e6, "µs/beside")
}

func processorSeconds(b *testing.B) float64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}
