package traffic

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/drill/report"
	"dems/internal/wait"
	"dems/test/testscale"
)

type forwarder = func(*http.Request) *http.Response

// newSale returns a sale with two front ends.
func newSale(t *testing.T, w *wire, customers, seats, clients int, changes ...func(*Config)) *Sale {
	t.Helper()
	var frontEnds []*client.Client
	for _, url := range []string{"http://localhost:1", "http://localhost:2"} {
		api, err := client.New(client.Config{Endpoints: []string{url}, RoundTripper: w})
		if err != nil {
			t.Fatal(err)
		}
		frontEnds = append(frontEnds, api)
	}

	config := Config{
		API: w.client(t, 5*time.Second), Recorder: history.NewRecorder(), Clients: clients, Rate: 10, Seed: 1,
	}
	for _, change := range changes {
		change(&config)
	}
	s, err := PrepareSale(t.Context(), config, customers, seats, frontEnds)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// runSale runs a sale until it is over, or for so long, and settles it. It stands in for the consumer of the
// changes, and for the leader that ends holds.
func runSale(t *testing.T, w *wire, s *Sale, limit time.Duration) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), limit)
	ended := make(chan error)
	go func() { ended <- s.Run(ctx) }()

	var position dems.Position
	follow := func() {
		for change, err := range s.traffic.API.Changes(t.Context(), client.ChangesQuery{After: new(position)}) {
			if err != nil {
				t.Error(err)
				return
			}
			position = change.ID
			s.Follow(&change)
		}
	}

	for !s.IsOver() && wait.For(ctx, 500*time.Millisecond) {
		if err := w.cluster.EndDue(); err != nil {
			t.Error(err)
		}
		follow()
	}
	stop()

	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if err := s.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	follow()
}

// broken returns the examples of all broken invariants, each after its name.
func broken(invariants []report.Invariant) (examples []string) {
	for _, invariant := range invariants {
		for _, example := range invariant.Examples {
			examples = append(examples, invariant.Name+": "+example)
		}
	}
	return examples
}

func expectBroken(t *testing.T, invariants []report.Invariant, pattern string) {
	t.Helper()
	examples := broken(invariants)
	if !slices.ContainsFunc(examples, regexp.MustCompile(pattern).MatchString) {
		t.Errorf("nothing matches %q: %q", pattern, examples)
	}
}

func TestSale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const customers, seats = 240, 121
		var mu sync.Mutex
		scansAt := make(map[string]int)

		w := newWire(t)
		w.delay = time.Millisecond
		w.planted = func(request *http.Request, forward forwarder) *http.Response {
			if isScan(request) {
				mu.Lock()
				scansAt[request.URL.Host]++
				mu.Unlock()
			}
			return forward(request)
		}
		s := newSale(t, w, customers, seats, 8)
		runSale(t, w, s, time.Minute)

		if found := broken(s.Findings()); len(found) > 0 || !s.IsOver() || len(s.Notes()) > 0 {
			t.Errorf("found %q, notes %q", found, s.Notes())
		}
		f := s.Figures()
		if f.Arrived != customers || f.Sold != seats || f.Scans != 2*seats || f.Admitted != seats {
			t.Errorf("%+v", f)
		}
		if f.Offers*f.Released*f.Expired == 0 {
			t.Errorf("nothing is offered, released or left to expire: %+v", f)
		}
		isAboutAThird := f.Confirmed*2 >= f.Orders && f.Confirmed*5 <= f.Orders*4
		if testscale.Full && !isAboutAThird {
			t.Errorf("not a third is abandoned: %+v", f)
		}
		if scansAt["localhost:1"] < seats || scansAt["localhost:2"] < seats {
			t.Errorf("scans %v", scansAt)
		}

		if err := s.Clear(t.Context()); err != nil || countEvents(t, w) != 0 {
			t.Errorf("events are left: %v", err)
		}
	})
}

func TestSmallestSales(t *testing.T) {
	for seats := 1; seats <= 3; seats++ {
		synctest.Test(t, func(t *testing.T) {
			w := newWire(t)
			s := newSale(t, w, 2*seats, seats, 2)
			runSale(t, w, s, time.Minute)

			if found := broken(s.Findings()); len(found) > 0 || s.Figures().Admitted != seats {
				t.Errorf("%+v, found %q", s.Figures(), found)
			}
		})
	}
}

func TestInterruptedSaleFindsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		s := newSale(t, w, 200, 100, 8)
		runSale(t, w, s, 1400*time.Millisecond)

		if found := broken(s.Findings()); len(found) > 0 || s.IsOver() || s.Figures().Sold == 0 {
			t.Errorf("%+v, found %q", s.Figures(), found)
		}
	})
}

func TestWishesHaveOneToSixSeats(t *testing.T) {
	s := newSale(t, newWire(t), 20, 10, 2)

	sizes, ofBoth := make(map[int]bool), 0
	for number := range 200 {
		items := s.wish(number)
		sizes[seatsOf(items)] = true
		if items[0].Event != items[len(items)-1].Event {
			ofBoth++
		}
	}
	if len(sizes) != mostSeats || !sizes[1] || !sizes[mostSeats] || ofBoth == 0 {
		t.Errorf("sizes %v, and %d orders of both events", sizes, ofBoth)
	}
}

func isScan(request *http.Request) bool { return strings.HasSuffix(request.URL.Path, "/check-ins") }

func requestBody(request *http.Request) string {
	if request.GetBody == nil {
		return ""
	}
	body, _ := request.GetBody()
	text, _ := io.ReadAll(body) // it is in memory
	return string(text)
}

// misreading is a front end that replaces a pattern in the bodies of requests.
func misreading(pattern, replacement string) func(*http.Request, forwarder) *http.Response {
	wrong := regexp.MustCompile(pattern)
	return func(request *http.Request, forward forwarder) *http.Response {
		if body := requestBody(request); wrong.MatchString(body) {
			body = wrong.ReplaceAllString(body, replacement)
			request = request.Clone(request.Context())
			request.ContentLength = int64(len(body))
			request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(body)), nil }
		}
		return forward(request)
	}
}

// undoing is a front end that undoes successful operations behind the clients' backs. path returns what to
// delete, or "".
func undoing(path func(request *http.Request, answer string) string) func(*http.Request, forwarder) *http.Response {
	var mu sync.Mutex
	return func(request *http.Request, forward forwarder) *http.Response {
		mu.Lock()
		defer mu.Unlock()

		answer := forward(request)
		body := bodyOf(answer)
		answer.Body = io.NopCloser(strings.NewReader(body))

		if undo := path(request, body); undo != "" && answer.StatusCode < 300 {
			again, _ := http.NewRequest(http.MethodDelete, "http://localhost"+undo, http.NoBody)
			again.Header.Set("Dems-User", request.Header.Get("Dems-User"))
			forward(again)
		}
		return answer
	}
}

// TestSaleFindsWrongClusters runs sales on clusters that break a promise, and whose own counts add up.
func TestSaleFindsWrongClusters(t *testing.T) {
	ticket := regexp.MustCompile(`"ticket":(\d+)`)
	for name, test := range map[string]struct {
		planted func(*http.Request, forwarder) *http.Response
		found   string
	}{
		"it ignores the capacity": {
			misreading(`"capacity":\d+`, `"capacity":1000`), `^oversold: .* of \S+ are taken, but it has only 20$`,
		},
		"it ignores a category": {
			misreading(`"student":\d+`, `"student":1000`), `^oversold: .* student are taken, but it has only 3$`,
		},
		"it drops items": {misreading(`\},\{[^\]]*\]`, `}]`), `^orders partly there: .* according to the responses`},
		"it knows no code": {
			misreading(`"code":"\w+"`, `"code":"none"`), `^tickets not admitted once: ticket \d+ was admitted 0 times`,
		},
		"it forgets check-ins": {undoing(func(request *http.Request, answer string) string {
			if number := ticket.FindStringSubmatch(answer); number != nil && isScan(request) {
				return request.URL.Path + "/" + number[1]
			}
			return ""
		}), `^tickets not admitted once: ticket \d+ was admitted 2 times`},
		"it forgets orders": {undoing(func(request *http.Request, answer string) string {
			if request.Method == http.MethodPut && ticket.MatchString(answer) {
				return request.URL.EscapedPath()
			}
			return ""
		}), `^lost: the shop has ticket`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWire(t)
				w.planted = test.planted
				s := newSale(t, w, 80, 40, 4)
				runSale(t, w, s, 20*time.Second)
				expectBroken(t, s.Findings(), test.found)
			})
		})
	}
}

// TestNoCodeIsKept has the findings quote answers that have codes, and looks for those in all that a drill keeps.
func TestNoCodeIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.planted = func(request *http.Request, forward forwarder) *http.Response {
			return rewritten(forward(request), `"state":"booked"`, `"state":"held"`)
		}
		s := newSale(t, w, 20, 10, 4)
		runSale(t, w, s, time.Minute)
		expectBroken(t, s.Findings(), `^impossible answers: .*"code":"…"`)

		var kept strings.Builder
		if err := history.Write(&kept, s.traffic.Recorder.Operations()); err != nil {
			t.Fatal(err)
		}
		kept.WriteString(history.JSON(s.Findings()))

		tickets := s.tickets()
		for _, ticket := range tickets {
			if code := ticket.Code.String(); code == "" || strings.Contains(kept.String(), code) {
				t.Errorf("the code of ticket %d is kept, or the doors had none", ticket.Number)
			}
		}
		if len(tickets) != 10 || !strings.Contains(kept.String(), `"op":"checkIn"`) {
			t.Errorf("%d tickets, or no scan in the history", len(tickets))
		}
	})
}

func TestSaleOfPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seats = 121
		w := newWire(t)
		w.delay = time.Millisecond
		s := newSale(t, w, 240, seats, 8, func(c *Config) { c.Places = true })
		runSale(t, w, s, time.Minute)
		if found := broken(s.Findings()); len(found) > 0 || !s.IsOver() || s.Figures().Sold != seats {
			t.Errorf("found %q, %+v", found, s.Figures())
		}

		for _, order := range s.audit.changes.orders {
			ticket := &order.Items[0].Tickets[0]
			if ticket.Place == "" {
				t.Errorf("ticket %d has no place", ticket.Number)
			}
			ticket.Place = "stalls/2/1"
		}
		expectBroken(t, s.Findings(), `according to the change feed, tickets \d+ and \d+ both have seat`)

		if err := s.Clear(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left, err := s.traffic.API.As(s.shop).Plans(t.Context()); err != nil || len(left.Plans) > 0 {
			t.Errorf("the plans are %+v, %v", left, err)
		}
	})
}
