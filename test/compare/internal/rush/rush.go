// Package rush is the load of a sale, and the audit of its seats. It speaks the REST interface of DEMS,
// and knows nothing else of the servers. Each client is a goroutine, which ends before Run returns.
package rush

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"dems/test/compare/internal/caller"
	"dems/test/compare/internal/hall"
)

const (
	// Seats is the capacity of the event.
	Seats = 20_000
	// LockOut is how often in a row an order is turned away before its buyer counts as locked out.
	LockOut = 20

	// leastCustomers share the clients among them, so that few clients meet no more limits than many.
	leastCustomers   = 8000
	seatsPerCustomer = 10
	mostSeatsOfOrder = 4
	requestsPerWrite = 10
	// arrivals is how many clients connect at a time. More could overflow the queue of the server's socket.
	arrivals = 64

	eventType, eventID = "concert", "TOR:rush"
	eventPath          = "/v1/events/" + eventType + "/" + eventID
	pagePath           = "/v1/events?eventType=" + eventType
	manager, shop      = "TORM:rush", "TORS:rush"
)

// Buyers choose each category equally often, so the small ones sell out early and orders are refused.
var (
	categories = []string{"box", "floor", "balcony", "stalls"}
	capacities = map[string]int{"box": 500, "floor": 3500, "balcony": 6000, "stalls": 10_000}
)

// Shape is who takes part in a rush.
type Shape struct {
	Clients int
	// Shop gives all clients one shop's token, and has them poll the event itself. Otherwise each customer has a
	// token, and polls a page of events.
	Shop bool
	// Map gives the event a plan. Customers poll its map as a browser does, and take the best places, together or not.
	Map bool
}

// Rush is one sale at a server that does not have its event yet.
type Rush struct {
	Shape
	URL    string
	Signer caller.Signer
	// WarmUp is how long all clients poll before the sale opens, and Duration how long it is open, unless the
	// house is sold earlier.
	WarmUp, Duration time.Duration
	// Observe calls sale, which returns when the sale has closed.
	Observe func(sale func()) error

	phase   atomic.Int32
	sold    atomic.Int64
	soldOut chan struct{} // closed when all seats are held or booked
}

// The phases of a rush. Only answers that arrive while it is open are counted.
const (
	waiting int32 = iota
	open
	closed
)

// Count is what has become of the requests of one kind. Each attempt is a request.
type Count struct{ Answered, TurnedAway int }

func (c *Count) add(other Count) {
	c.Answered += other.Answered
	c.TurnedAway += other.TurnedAway
}

// Result is what the clients have seen.
type Result struct {
	Elapsed time.Duration
	// A write is a hold, a confirmation or a refusal. An order is a write that takes seats.
	Polls, Writes Count
	Orders        int
	LockedOut     int
	// Latencies are those of all writes, from the first attempt to the answer, in ascending order.
	Latencies []time.Duration
	// Booked and Held are the seats at the end, and Refused the writes that the rules have refused.
	Booked, Held, Refused int
}

// Run adds the event, sells it and audits its seats.
func (r *Rush) Run(ctx context.Context) (Result, error) {
	office, token := caller.NewConn(ctx, r.URL), r.Signer.Token(manager)
	defer office.Close()
	if err := r.addEvent(office, token); err != nil {
		return Result{}, err
	}
	office.Close() // it would be idle for long

	r.soldOut = make(chan struct{})
	clients := r.newClients()
	elapsed, err := r.sell(ctx, clients)
	if err != nil {
		return Result{}, err
	}

	result, told := sumUp(clients)
	result.Elapsed = elapsed
	stored, err := readBooks(office, token)
	if err != nil {
		return Result{}, err
	}
	result.Booked, result.Held = stored.event.Booked, stored.event.Held
	if taken := result.Booked + result.Held; r.Map && len(stored.places) != taken {
		return Result{}, fmt.Errorf("%d seats have %d different places", taken, len(stored.places))
	}
	return result, audit(told, stored)
}

func (r *Rush) addEvent(office *caller.Conn, token string) error {
	if err := office.Ask(caller.NewRequest(http.MethodPut, "/v1/types/"+eventType, token, ""), nil); err != nil {
		return err
	}

	fields := map[string]any{
		"title": "The Rush", "date": time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		"capacity": Seats, "categories": capacities, "seatsPerCustomer": seatsPerCustomer,
	}
	if r.Map {
		var rows []string
		for _, category := range categories {
			rows = append(rows, hall.Rows(category, capacities[category]))
		}
		if err := office.Ask(hall.PutPlan(eventID, token, rows...), nil); err != nil {
			return err
		}
		fields["plan"] = eventID
	}

	event, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return office.Ask(caller.NewRequest(http.MethodPut, eventPath, token, string(event)), nil)
}

func (r *Rush) newClients() []*client {
	clients := make([]*client, r.Clients)
	for i := range clients {
		clients[i] = &client{seesMap: r.Map, phase: &r.phase, take: r.take, random: rand.New(rand.NewPCG(uint64(i), 0))}
	}

	shopToken := r.Signer.Token(shop)
	shopPoll := caller.Get(eventPath, shopToken)
	for i := range max(leastCustomers, r.Clients) {
		buyer := customer{id: fmt.Sprint("TORC:", i), token: shopToken, poll: shopPoll}
		if !r.Shop {
			buyer.token = r.Signer.Token(buyer.id)
			buyer.poll = caller.Get(pagePath, buyer.token)
		}
		if r.Map {
			buyer.poll = caller.Get(eventPath+"/places", buyer.token)
		}

		c := clients[i%len(clients)]
		c.customers = append(c.customers, buyer)
	}
	return clients
}

// sell takes the clients through the phases, and returns how long the sale was open.
func (r *Rush) sell(ctx context.Context, clients []*client) (elapsed time.Duration, err error) {
	group, ctx := errgroup.WithContext(ctx)
	door, start := make(chan struct{}, arrivals), make(chan struct{})
	var arrived sync.WaitGroup
	arrived.Add(len(clients))

	for _, c := range clients {
		group.Go(func() error {
			c.conn = caller.NewConn(ctx, r.URL)
			defer c.conn.Close()

			door <- struct{}{}
			err := c.arrive(r.Shop)
			<-door
			arrived.Done()
			if err != nil {
				return err
			}

			<-start
			return c.run()
		})
	}

	group.Go(func() error {
		defer r.phase.Store(closed)
		arrived.Wait()
		close(start)
		r.sleep(ctx, r.WarmUp)

		return r.Observe(func() {
			opened := time.Now()
			r.phase.Store(open)
			r.sleep(ctx, r.Duration)
			r.phase.Store(closed)
			elapsed = time.Since(opened)
		})
	})
	err = group.Wait()
	return elapsed, err
}

func (r *Rush) take(seats int) {
	if r.sold.Add(int64(seats)) == Seats {
		close(r.soldOut)
	}
}

func (r *Rush) sleep(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-r.soldOut:
	case <-time.After(duration):
	}
}

func sumUp(clients []*client) (result Result, told []order) {
	for _, c := range clients {
		result.Polls.add(c.polls)
		result.Writes.add(c.attempts)
		result.Orders += c.taken
		result.Latencies = append(result.Latencies, c.latencies...)
		if c.lockedOut {
			result.LockedOut++
		}
		told = append(told, c.orders...)
	}

	for _, o := range told {
		if o.refusal != "" {
			result.Refused++
		}
	}
	slices.Sort(result.Latencies)
	return result, told
}
