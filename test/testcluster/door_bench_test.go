package testcluster

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/internal/wait"
)

var doorRound = flag.Duration("door-round", 30*time.Second, "length of each half of a round of BenchmarkDoorLists")

const (
	arenaPath    = "/v1/events/seminar/TOR:arena"
	arenaTickets = 20_000
	arenaDoors   = 50
	scanInterval = time.Minute / 25
	listInterval = 4 * time.Second // as in the console
)

// arena is an event with numbered seats and ticket types, whose guests are arriving.
type arena struct {
	b       *testing.B
	address string
	codes   chan dems.TicketCode // of the tickets that are unused, in random order
	orders  atomic.Int32

	versions   [arenaDoors]uint64 // of each door's list
	downloaded atomic.Int64       // bytes of all lists
}

// BenchmarkDoorLists lets 50 doors admit 25 guests a minute each, while ten tickets are sold a second. In turns, the doors
// do and don't update their lists of 20,000 tickets. The nodes, the front end and the doors share one process, so the
// difference in processor time includes the doors' work, too.
func BenchmarkDoorLists(b *testing.B) {
	a := newArena(b)
	// One door downloads the whole list. The others start from its version, so that only updates are measured
	// afterwards.
	a.fetchList(0)
	first := a.downloaded.Load()
	for door := 1; door < arenaDoors; door++ {
		a.versions[door] = a.versions[0]
	}
	a.downloaded.Store(0)

	const withLists, withoutLists = true, false
	var extra float64                 // seconds of processor time that the lists have cost
	var alone, beside []time.Duration // the durations of sales without and with lists
	for b.Loop() {
		extra -= a.admit(&alone, withoutLists)
		extra += a.admit(&beside, withLists)
	}

	// The updates also contain the changes of the halves without lists, so the figure is up to twice the real one.
	minutes := float64(b.N) * doorRound.Minutes()
	b.ReportMetric(float64(first)/1e3, "first-kB")
	b.ReportMetric(float64(a.downloaded.Load())/1e3/arenaDoors/minutes, "door-kB/min")
	b.ReportMetric(extra/(float64(b.N)*doorRound.Seconds()), "list-cores")
	b.ReportMetric(slices.Max(alone).Seconds()*1e3, "alone-max-ms")
	b.ReportMetric(slices.Max(beside).Seconds()*1e3, "beside-max-ms")
}

func newArena(b *testing.B) *arena {
	c := Start(b, Config{})
	a := &arena{b: b, address: c.FrontEnd().Listener.Addr().String(), codes: make(chan dems.TicketCode, arenaTickets)}

	// 150 rows of 200 seats leave 10,000 seats for the sales during the benchmark.
	var rows []string
	for row := range 150 {
		rows = append(rows, fmt.Sprintf(`{"section":"Block %d","row":"%d","category":"stalls","places":"1-200"}`, row/10, row%10))
	}
	a.send("PUT", "/v1/settings", "TORM0001", `{"offlineDoors":true}`, nil)
	a.send("PUT", "/v1/plans/TOR:arena", "TORM0001", `{"rows":[`+strings.Join(rows, ",")+`]}`, nil)
	a.send("PUT", arenaPath, "TORM0001", `{"date":"2098-01-01","plan":"TOR:arena","seatsPerCustomer":100,"ticketTypes":["Adult"]}`, nil)

	// An order can have at most 100 seats.
	var codes []dems.TicketCode
	for range arenaTickets / 100 {
		for _, ticket := range a.sell(100) {
			codes = append(codes, ticket.Code)
		}
	}
	for _, i := range rand.Perm(len(codes)) {
		a.codes <- codes[i]
	}
	return a
}

func (a *arena) sell(seats int) []dems.TicketBody {
	types := strings.Join(slices.Repeat([]string{`"Adult"`}, seats), ",")
	const item = `{"eventType":"seminar","eventID":"TOR:arena","category":"stalls","apart":true,"seats":%d,"ticketTypes":[%s]}`
	items := fmt.Sprintf(`{"items":[`+item+`]}`, seats, types)

	var sold struct {
		Order struct {
			Items [1]struct{ Tickets []dems.TicketBody }
		}
	}
	a.send("PUT", fmt.Sprint("/v1/customers/TORC:", a.orders.Add(1), "/orders/o"), "TORS:web", items, &sold)
	return sold.Order.Items[0].Tickets
}

// admit runs the doors and the sales for half a round. It appends the duration of each sale to sales, and returns the
// processor time in seconds.
func (a *arena) admit(sales *[]time.Duration, withLists bool) float64 {
	ctx, cancel := context.WithTimeout(a.b.Context(), *doorRound)
	defer cancel()

	var running sync.WaitGroup
	// every repeats work, starting at a random moment so that the doors are not in step.
	every := func(interval time.Duration, work func()) {
		running.Go(func() {
			for next := time.Now().Add(rand.N(interval)); wait.For(ctx, time.Until(next)); next = next.Add(interval) {
				work()
			}
		})
	}

	before := processorTime(a.b)
	for door := range arenaDoors {
		every(scanInterval, func() {
			a.send("POST", arenaPath+"/check-ins", fmt.Sprint("TORD:", door), fmt.Sprintf(`{"code":"%s"}`, <-a.codes), nil)
		})
		if withLists {
			every(listInterval, func() { a.fetchList(door) })
		}
	}
	every(100*time.Millisecond, func() {
		began := time.Now()
		a.sell(1)
		*sales = append(*sales, time.Since(began))
	})
	running.Wait()
	return processorTime(a.b) - before
}

func (a *arena) fetchList(door int) {
	var list struct{ Version uint64 }
	path := fmt.Sprint(arenaPath, "/door-list?since=", a.versions[door])
	a.downloaded.Add(a.send("GET", path, fmt.Sprint("TORD:", door), "", &list))
	a.versions[door] = list.Version
}

// send makes a request, and decodes its response into target unless that is nil. It returns the length of the body as it
// was transferred.
func (a *arena) send(method, path, user, body string, target any) int64 {
	request, _ := http.NewRequest(method, "http://"+a.address+path, strings.NewReader(body))
	request.Header = http.Header{"Dems-User": {user}, "Content-Type": {"application/json"}, "Accept-Encoding": {"gzip"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		a.b.Error(err)
		return 0
	}
	defer response.Body.Close()

	var content io.Reader = response.Body
	if response.Header.Get("Content-Encoding") == "gzip" {
		content, err = gzip.NewReader(content)
	}
	var text []byte
	if err == nil {
		text, err = io.ReadAll(content)
	}
	if err == nil && target != nil {
		err = json.Unmarshal(text, target)
	}
	if err != nil || response.StatusCode/100 != 2 || response.ContentLength < 0 {
		a.b.Errorf("%s %s: %s %.200s, %v", method, path, response.Status, text, err)
	}
	return response.ContentLength
}
