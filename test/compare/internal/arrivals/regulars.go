package arrivals

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"dems/internal/wait"
)

const (
	tonightPath  = "/v1/events/seminar/TOR:tonight"
	tonightOrder = `{"items":[{"eventType":"seminar","eventID":"TOR:tonight","seats":1}]}`
)

var ticketCode = regexp.MustCompile(`"code":"\w+"`)

// regulars are an online shop and a door scanner, which work for another event. Their orders keep the log growing, so
// every poll of a waiting page also has to read that customer's changes.
type regulars struct {
	shop, door regular
	// areNew says that both connect again for each guest, and that the shop also reads the programme.
	areNew bool
}

type regular struct {
	link  *link
	token string
}

// Service is what a shop and a door have experienced.
type Service struct{ Orders, Reads, Scans Calls }

// Calls are requests of one kind.
type Calls struct {
	Took    []time.Duration // sorted, and with retries
	Failed  int             // how many did not succeed at the first attempt
	Failure error           // of one of those
}

// during sells and scans one ticket after another while work runs. pause is the time between two guests.
func (r *regulars) during(ctx context.Context, pause time.Duration, work func()) (s Service) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.serveGuest(ctx, &s)
		for wait.For(ctx, pause) {
			r.serveGuest(ctx, &s)
		}
	}()

	work()
	cancel()
	<-done
	slices.Sort(s.Orders.Took)
	slices.Sort(s.Reads.Took)
	slices.Sort(s.Scans.Took)
	return s
}

func (r *regulars) serveGuest(ctx context.Context, s *Service) {
	if r.areNew {
		defer r.shop.link.disconnect()
		defer r.door.link.disconnect()
	}

	sold := r.shop.ask(ctx, &s.Orders, http.MethodPut, fmt.Sprintf("/v1/customers/TORC:guest-%s/orders/1", rand.Text()), tonightOrder)
	code := ticketCode.Find(sold)
	if code == nil {
		return // the failure has been counted
	}
	r.door.ask(ctx, &s.Scans, http.MethodPost, tonightPath+"/check-ins", fmt.Sprintf("{%s}", code))
	if r.areNew {
		r.shop.ask(ctx, &s.Reads, http.MethodGet, "/v1/events?limit=10", "")
	}
}

// ask notes a request in calls, and returns the body of its last response. It retries an outage until ctx ends.
func (r regular) ask(ctx context.Context, calls *Calls, method, path, body string) []byte {
	asked := request{method: method, path: path, body: body, fields: [][2]string{bearer(r.token)}, keepsBody: true}
	if body != "" {
		asked.fields = append(asked.fields, [2]string{"content-type", "application/json"}, [2]string{"idempotency-key", rand.Text()})
	}

	began := time.Now()
	got := r.link.fetch(requestTimeout, nil, asked)[0]
	if got.hasFailed() {
		calls.Failed++
		calls.Failure = &failure{asked, got}
	}
	for got.isOutage() && wait.For(ctx, retryInterval) {
		got = r.link.fetch(requestTimeout, nil, asked)[0]
	}
	calls.Took = append(calls.Took, time.Since(began))
	return got.body
}
