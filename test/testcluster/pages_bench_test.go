package testcluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dems"
)

// BenchmarkBookingsBesidePages books and cancels seats of one event over 64 connections, in turns
// alone and beside 2,000 pages of events a second. Each iteration is one turn of both. It reports
// the processor time of a booking and of a page, too, which other work on the machine hardly
// changes. Both include the client.
func BenchmarkBookingsBesidePages(b *testing.B) {
	const (
		connections    = 64   // that book and cancel
		browsers       = 16   // connections that read pages
		pagesPerSecond = 2000 // of all browsers together
		turn           = 2 * time.Second
	)
	c := Start(b, Config{})
	server := c.FrontEnd()
	address := server.Listener.Addr().String()
	manager, largeEvent := newConnection(b, address), `{"capacity":1000000}`
	for day := range 1000 {
		date := time.Date(2020, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("020106") // ddmmyy, as in a short event ID
		manager.ask("PUT", "/v1/events/seminar/TORM"+date, "TORM0001", largeEvent)
	}
	var booked, browsed atomic.Int64
	inBackground := func(work func(ctx context.Context)) (stop func()) {
		ctx, cancel := context.WithCancel(b.Context())
		var group sync.WaitGroup
		group.Go(func() { work(ctx) })
		return func() { cancel(); group.Wait() }
	}
	for i := range connections {
		connection := newConnection(b, address)
		customer := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: uint16(i)}.String()
		defer inBackground(func(ctx context.Context) {
			for ctx.Err() == nil {
				connection.ask("POST", "/v1/customers/"+customer+"/bookings", customer, `{"eventType":"seminar","eventID":"TORM010120"}`)
				connection.ask("DELETE", "/v1/customers/"+customer+"/bookings/TORM010120", customer, "")
				booked.Add(2) // the cancellation counts as a booking too
			}
		})()
	}
	pages := make([]*connection, browsers)
	for i := range pages {
		pages[i] = newConnection(b, address)
	}
	measure := func(total *usage) {
		bookings, pages, cpu, start := booked.Load(), browsed.Load(), processorTime(b), time.Now()
		time.Sleep(turn)
		total.bookings += float64(booked.Load() - bookings)
		total.pages += float64(browsed.Load() - pages)
		total.cpu += processorTime(b) - cpu
		total.seconds += time.Since(start).Seconds()
	}
	var alone, beside usage
	for b.Loop() {
		measure(&alone)
		var stops []func()
		for _, connection := range pages {
			stops = append(stops, inBackground(func(ctx context.Context) {
				ticker := time.NewTicker(browsers * time.Second / pagesPerSecond)
				defer ticker.Stop()
				for ctx.Err() == nil {
					connection.ask("GET", "/v1/events?limit=100", "TORC0001", "")
					browsed.Add(1)
					<-ticker.C
				}
			}))
		}
		measure(&beside)
		for _, stop := range stops {
			stop()
		}
	}
	cpuPerBooking := alone.cpu / alone.bookings
	b.ReportMetric(alone.bookings/alone.seconds, "alone/s")
	b.ReportMetric(beside.bookings/beside.seconds, "beside/s")
	b.ReportMetric(beside.pages/beside.seconds, "pages/s")
	b.ReportMetric(cpuPerBooking*1e6, "µs/booking")
	// The pages account for the processor time that the bookings do not explain.
	b.ReportMetric((beside.cpu-cpuPerBooking*beside.bookings)/beside.pages*1e6, "µs/page")
}

// usage is the work of a period, and the processor time in seconds that it took.
type usage struct{ bookings, pages, cpu, seconds float64 }

// processorTime returns the seconds of processor time that this process has used.
func processorTime(b *testing.B) float64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}

// connection is an HTTP client that needs little processor time.
type connection struct {
	b      *testing.B
	socket net.Conn
	reader *bufio.Reader
}

func newConnection(b *testing.B, address string) *connection {
	socket, err := net.Dial("tcp", address)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { socket.Close() })
	return &connection{b, socket, bufio.NewReaderSize(socket, 64<<10)}
}

// ask sends a request, checks that it succeeds, and discards the response.
func (c *connection) ask(method, path, user, body string) {
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\nDems-User: %s\r\n", method, path, user)
	if body != "" {
		head += fmt.Sprintf("Content-Type: application/json\r\nContent-Length: %d\r\n", len(body))
	}
	if _, err := io.Copy(c.socket, strings.NewReader(head+"\r\n"+body)); err != nil {
		c.b.Error(err)
		return
	}
	answer, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		c.b.Error(err)
		return
	}
	if _, err = io.Copy(io.Discard, answer.Body); err != nil || answer.StatusCode/100 != 2 {
		c.b.Errorf("%s %s: %s, %v", method, path, answer.Status, err)
	}
}
