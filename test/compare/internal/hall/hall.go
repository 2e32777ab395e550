// Package hall sells a hall of 40,000 places from empty to sold out, in orders of four. It speaks the REST interface of
// DEMS, and gives a peer the same places to pick. Every goroutine ends before Sell returns.
package hall

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/test/compare/internal/caller"
)

// The hall and its orders.
const (
	Places   = 40_000
	Party    = 4
	Orders   = Places / Party
	Category = "stalls"

	rowLength = 20
)

// Rows returns the lines of a plan with so many places of a category, as JSON without the brackets of the list.
func Rows(category string, places int) string {
	rows := make([]string, places/rowLength)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"section":%q,"row":"%d","category":%[1]q,"places":"1-%[3]d"}`, category, i+1, rowLength)
	}
	return strings.Join(rows, ",")
}

// PutPlan returns the request that stores a plan with some Rows.
func PutPlan(id, token string, rows ...string) caller.Request {
	return caller.NewRequest(http.MethodPut, "/v1/plans/"+id, token, `{"rows":[`+strings.Join(rows, ",")+`]}`)
}

// PicksOf returns the places of an order. Successive orders are far apart, and no two of them pick the same.
func PicksOf(order int) (places []string) {
	first := order * 7919 % Orders * Party // 7919 is prime
	for place := first; place < first+Party; place++ {
		places = append(places, fmt.Sprintf("%s/%d/%d", Category, place/rowLength+1, place%rowLength+1))
	}
	return places
}

// Choice is how an order gets its seats.
type Choice string

// The choices.
const (
	Counted Choice = "counted" // the event has no plan
	Best    Choice = "best"
	Picked  Choice = "picked"
)

// Sale is one sale of the hall. Each order has a key and a new customer, and customers take turns by city.
type Sale struct {
	URL         string
	Signer      caller.Signer
	Choice      Choice
	Connections int // 0 sends one batch stream
}

// Sell adds an event, sells it, and returns the orders a second. It fails unless the event then passes the audit.
func (s Sale) Sell(ctx context.Context) (float64, error) {
	office, token := caller.NewConn(ctx, s.URL), s.Signer.Token("TORM:hall")
	defer office.Close()

	name, seats := strings.ToLower(rand.Text()[:8]), `"plan":"TOR:hall"`
	if s.Choice == Counted {
		seats = fmt.Sprintf(`"capacity":%d,"categories":{%q:%[1]d}`, Places, Category)
	}
	path, event := "/v1/events/seminar/TOR:"+name, fmt.Sprintf(`{"date":"2050-01-01","seatsPerCustomer":%d,%s}`, Party, seats)
	for _, request := range []caller.Request{
		PutPlan("TOR:hall", token, Rows(Category, Places)), caller.NewRequest(http.MethodPut, path, token, event),
	} {
		if err := office.Ask(request, nil); err != nil {
			return 0, err
		}
	}

	took, err := s.send(ctx, s.requests(name))
	if err != nil {
		return 0, err
	}

	return Orders / took.Seconds(), s.audit(office, path, token)
}

// audit checks that the event at a path is sold out, and that each place is on its guest list once.
func (s Sale) audit(office *caller.Conn, path, token string) error {
	type guests struct {
		Event    struct{ Booked int }
		Bookings []struct{ Place string }
	}

	places := map[string]bool{}
	err := caller.Pages(office, path+"/bookings?limit=1000", token, func(page guests) error {
		if page.Event.Booked != Places {
			return fmt.Errorf("%d orders have booked %d seats", Orders, page.Event.Booked)
		}
		for _, line := range page.Bookings {
			if s.Choice != Counted && places[line.Place] {
				return fmt.Errorf("the place %q is sold twice", line.Place)
			}
			places[line.Place] = true
		}
		return nil
	})
	if err != nil {
		return err
	}

	if s.Choice != Counted && len(places) != Places {
		return fmt.Errorf("%d seats have %d different places", Places, len(places))
	}
	return nil
}

// requests returns those of all orders for the event with a name.
func (s Sale) requests(name string) (requests []caller.Request) {
	token, cities := s.Signer.Token("TORS:hall"), []string{"MTL", "OTW", "TOR"}
	var stream strings.Builder

	for n := range Orders {
		seats := fmt.Sprint(`"seats":`, Party)
		if s.Choice == Picked {
			seats = `"places":["` + strings.Join(PicksOf(n), `","`) + `"]`
		}
		items := fmt.Sprintf(`"items":[{"eventType":"seminar","eventID":"TOR:%s","category":%q,%s}]`, name, Category, seats)
		customer := fmt.Sprintf("%sC:%s-%d", cities[n%len(cities)], name, n)

		if s.Connections == 0 {
			fmt.Fprintf(&stream, `{"op":"putOrder","key":%q,"customerID":%[1]q,"orderID":"a",%s}`+"\n", customer, items)
			continue
		}
		path := "/v1/customers/" + customer + "/orders/a"
		requests = append(requests, caller.NewRequest(http.MethodPut, path, token, "{"+items+"}", "Idempotency-Key: "+customer))
	}

	if s.Connections == 0 {
		return []caller.Request{caller.Batch(token, stream.String())}
	}
	return requests
}

// send returns how long it takes until all requests have succeeded.
func (s Sale) send(ctx context.Context, requests []caller.Request) (time.Duration, error) {
	group, ctx := errgroup.WithContext(ctx)
	var sent atomic.Int64
	began := time.Now()

	for range max(s.Connections, 1) {
		group.Go(func() error {
			conn := caller.NewConn(ctx, s.URL)
			defer conn.Close()

			for n := sent.Add(1); n <= int64(len(requests)); n = sent.Add(1) {
				if err := conn.Ask(requests[n-1], nil); err != nil {
					return err
				}
			}
			return nil
		})
	}

	err := group.Wait()
	return time.Since(began), err
}
