package boxoffice

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/node"
	"dems/test/faultnet"
	"dems/test/testcluster"
	"dems/test/testscale"
)

// sale is a cluster whose nodes lag behind each other. One front end books, and another one serves REST.
type sale struct {
	*testcluster.Cluster
	t       *testing.T
	seller  *frontend.Core
	handler http.Handler

	sold       atomic.Int64 // bookings that were acknowledged
	readsInLog atomic.Int64 // users' reads that went through the Raft log, counted on n1
}

func runSale(t *testing.T, test func(*sale)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &sale{t: t}
		s.Cluster = testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			if config.ID == "n1" {
				config.Applied = s.countReadsInLog
			}
		}})
		s.seller, s.handler = s.Core("fe1"), rest.NewHandler(s.Core("fe2"), rest.Config{})
		s.Network.SetAll(faultnet.Link{Delay: time.Millisecond, Jitter: 2 * time.Millisecond})
		test(s)
	})
}

func (s *sale) countReadsInLog(applied node.AppliedEntry) {
	entry, _ := cluster.DecodeEntry(applied.Data) // a configuration has no commands
	for _, command := range entry.Batch.Commands {
		if command.Op == dems.GetBookingSchedule || command.Op == dems.GetEvent {
			s.readsInLog.Add(1)
		}
	}
}

// do executes commands in as many batches as it takes. It checks the first result of each batch.
func (s *sale) do(commands ...dems.Command) {
	for len(commands) > 0 {
		commands[0].Time = time.Now()
		replies, err := s.seller.DoSome(s.t.Context(), commands)
		if err != nil || replies.Results[0].Code != dems.OK {
			s.t.Errorf("%s: %v %v", commands[0].Op, replies.Results, err)
			return
		}
		commands = commands[len(replies.Results):]
	}
}

// sell sends the bookings from two goroutines, until stop is called or all are sent.
func (s *sale) sell(bookings []dems.Command) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var buyers sync.WaitGroup
	var taken atomic.Int64
	for range 2 {
		buyers.Go(func() {
			for next := taken.Add(1); ctx.Err() == nil && next <= int64(len(bookings)); next = taken.Add(1) {
				s.do(bookings[next-1])
				s.sold.Add(1)
			}
		})
	}
	return func() {
		cancel()
		buyers.Wait()
	}
}

func (s *sale) get(target string, body any) {
	request, response := httptest.NewRequest("GET", "http://localhost"+target, nil), httptest.NewRecorder()
	request.Header.Set("Dems-User", manager.String())
	s.handler.ServeHTTP(response, request)
	if err := json.Unmarshal(response.Body.Bytes(), body); err != nil || response.Code != http.StatusOK {
		s.t.Errorf("%s: %d %.200s", target, response.Code, response.Body)
	}
}

// A customer's schedule keeps growing while it is read. Every read must show all acknowledged bookings, without falling
// back to the Raft log, as a short read does if the nodes respond with different versions.
func TestLongScheduleDuringASale(t *testing.T) {
	runSale(t, func(s *sale) {
		// The schedule starts longer than the largest page (dems.MaxPage), and 400 bookings are left for the sale.
		const bookedBefore, events = 1100, 1500
		var additions, bookings []dems.Command
		for i := range events {
			booking := byCustomer(1, dems.BookEvent)
			// Give each event its own date, with 12 months of 25 days in each year from 2031.
			booking.Event.ID.Date = dems.Date{Year: uint8(31 + i/300), Month: uint8(1 + i%12), Day: uint8(1 + i%300/12)}
			additions = append(additions, dems.Command{Op: dems.AddEvent, By: manager, Event: booking.Event, Capacity: 1})
			bookings = append(bookings, booking)
		}
		s.do(append(additions, bookings[:bookedBefore]...)...)

		var schedule struct {
			Bookings []struct{ EventID string }
			Next     string
		}
		const target = "/v1/customers/MTLC0001/bookings"
		stop, shown := s.sell(bookings[bookedBefore:]), 0
		for range 8 {
			least := max(shown, bookedBefore+int(s.sold.Load()))
			s.get(target, &schedule)
			if shown = len(schedule.Bookings); shown < least {
				s.t.Errorf("the schedule has %d bookings, after %d were acknowledged or shown", shown, least)
			}
		}
		if shown == events && testscale.Full { // the jitter decides how far the sale has come
			s.t.Error("the sale was over before the last read")
		}
		stop()

		// Reading it in several pages has to give the same number of bookings.
		paged := map[string]int{}
		for query := "?limit=400"; query != ""; {
			schedule.Next = ""
			s.get(target+query, &schedule)
			for _, booking := range schedule.Bookings {
				paged[booking.EventID]++
			}
			if query = ""; schedule.Next != "" {
				query = "?limit=400&after=" + url.QueryEscape(schedule.Next)
			}
		}
		if want := bookedBefore + int(s.sold.Load()); len(paged) != want || s.readsInLog.Load() > 0 {
			s.t.Errorf("the pages have %d of %d bookings, and %d reads were ordered", len(paged), want, s.readsInLog.Load())
		}
	})
}

// Concurrent requests for an event that keeps changing share their reads. Each response must still show all
// acknowledged bookings, and each request must be recorded in the city's read log.
func TestHotEventDuringASale(t *testing.T) {
	runSale(t, func(s *sale) {
		const pollers, polls, seats = 8, 20, 5000
		s.do(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: seats})
		var bookings []dems.Command
		for customer := range uint16(seats) {
			bookings = append(bookings, byCustomer(customer, dems.BookEvent))
		}
		stop := s.sell(bookings)

		var polling sync.WaitGroup
		for range pollers {
			polling.Go(func() {
				for range polls {
					var body struct{ Event struct{ Booked int64 } }
					least := s.sold.Load()
					if s.get("/v1/events/"+event.String(), &body); body.Event.Booked < least {
						s.t.Errorf("%d seats are booked, after %d were acknowledged", body.Event.Booked, least)
					}
				}
			})
		}
		polling.Wait()
		stop()

		// Pollers that arrive during a read share the next one. They thus form two groups that take turns, and each
		// round of polls needs about two reads, instead of one for each poller.
		if ordered := s.readsInLog.Load(); ordered > 2*polls+1 {
			s.t.Errorf("%d of %d polls were ordered", ordered, pollers*polls)
		}
		s.Eventually("every poll has a record", func(context.Context) error {
			log, err := os.ReadFile(filepath.Join(s.Dir("n1"), "logs", "MTL.reads.log"))
			if records := strings.Count(string(log), `"op":"getEvent"`); records != pollers*polls {
				return fmt.Errorf("%d records: %v", records, err)
			}
			return nil
		})
	})
}
