package postgres

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"dems/test/compare/internal/hall"
)

// These are as in demsctl bench --mix sale.
const (
	capacity     = 1_000_000
	seatsOfItem  = 2
	seatsOfOrder = 2 * seatsOfItem
)

var cities = []string{"MTL", "OTW", "TOR"}

// Sale is the load of demsctl bench --mix sale: each order is a new customer's, for four seats of one event, two in
// each category. Customers take turns by city.
type Sale struct {
	Events           int
	Connections      int // each with one order at a time
	WarmUp, Duration time.Duration
	// Picked makes each order pick four places of package hall, for one event. The sale ends early if few are left.
	Picked bool
}

// Measured is the orders that were answered after the warm-up.
type Measured struct {
	Latencies []time.Duration // ascending
	Rate      float64         // a second, from the end of the warm-up to the last answer
}

// selling is a Sale in progress.
type selling struct {
	prefix       string // of events, customers and keys; no other sale has it
	events       []event
	counted, end time.Time
	orders       atomic.Int64
	picked       bool
}

// Sell makes events and measures a sale. It fails if an order is refused, if the seats booked are not those of the
// orders, or if a standby has dropped out.
func (c *Cluster) Sell(ctx context.Context, sale Sale) (Measured, error) {
	conns := make([]*pgx.Conn, sale.Connections)
	for i := range conns {
		conn, err := c.connect(ctx)
		if err != nil {
			return Measured{}, err
		}
		defer conn.Close(ctx)
		conns[i] = conn
	}

	s := newSelling(sale.Events)
	s.picked = sale.Picked
	if err := s.prepare(ctx, conns); err != nil {
		return Measured{}, err
	}

	s.counted = time.Now().Add(sale.WarmUp)
	s.end = s.counted.Add(sale.Duration)
	measured, err := s.run(ctx, conns)
	if err != nil {
		return Measured{}, err
	}
	return measured, s.check(ctx, conns[0])
}

func newSelling(events int) *selling {
	s := &selling{prefix: cryptorand.Text()[:8] + "-"}
	for i := range events {
		s.events = append(s.events, event{
			name: s.prefix + strconv.Itoa(i), city: cities[i%len(cities)], month: "2050-01-01",
			capacity: capacity, categorySeats: capacity, seatsPerCustomer: seatsOfOrder,
		})
	}
	return s
}

// prepare makes the events. Each connection then sends a visitor's order, so that its statements are planned before
// the warm-up, as they are in a server that has run for a while.
func (s *selling) prepare(ctx context.Context, conns []*pgx.Conn) error {
	if err := addEvents(ctx, conns[0], s.events...); err != nil {
		return err
	}

	if s.picked {
		var places []string
		for order := range hall.Orders {
			places = append(places, hall.PicksOf(order)...)
		}
		slices.Sort(places)
		if err := addPlaces(ctx, conns[0], s.events[0].name, hall.Category, places); err != nil {
			return err
		}
	}

	for _, conn := range conns {
		if err := s.book(ctx, conn, &s.events[0], cities[1]); err != nil {
			return err
		}
	}
	return nil
}

func (s *selling) run(ctx context.Context, conns []*pgx.Conn) (Measured, error) {
	latencies := make([][]time.Duration, len(conns))
	group, ctx := errgroup.WithContext(ctx)
	for i, conn := range conns {
		group.Go(func() error {
			for turn, start := i, time.Now(); start.Before(s.end); turn, start = turn+1, time.Now() {
				if s.picked && int(s.orders.Load())+len(conns) > hall.Orders {
					break
				}
				if err := s.book(ctx, conn, &s.events[rand.IntN(len(s.events))], cities[turn%len(cities)]); err != nil {
					return err
				}
				if time.Now().After(s.counted) { // counting by start would leave out the queue at a hot event
					latencies[i] = append(latencies[i], time.Since(start))
				}
			}
			return nil
		})
	}
	err := group.Wait()

	elapsed, all := time.Since(s.counted), slices.Concat(latencies...)
	slices.Sort(all)
	return Measured{Latencies: all, Rate: float64(len(all)) / elapsed.Seconds()}, err
}

// book sends the order of a new customer from a city.
func (s *selling) book(ctx context.Context, conn *pgx.Conn, e *event, city string) error {
	count := int(s.orders.Add(1))
	number := strconv.Itoa(count)
	o := order{
		key: s.prefix + number, customer: city + "C:" + s.prefix + number, id: "order-" + number,
		events: []string{e.name, e.name}, categories: categories, seats: []int32{seatsOfItem, seatsOfItem},
	}
	if s.picked {
		o.events = o.events[:1]
		o.categories = []string{hall.Category}
		o.seats = []int32{hall.Party}
		o.picks = hall.PicksOf(count)
	}

	answer, err := o.put(ctx, conn)
	if err == nil && !strings.Contains(answer, `"booked"`) {
		err = fmt.Errorf("an order was refused: %s", answer)
	}
	return err
}

func (s *selling) check(ctx context.Context, conn *pgx.Conn) error {
	got, err := count(ctx, conn, s.prefix)
	if err != nil {
		return err
	}
	orders := int(s.orders.Load())
	if seats := orders * seatsOfOrder; got != (totals{orders, seats, seats, seats}) {
		return fmt.Errorf("%d orders were acknowledged, but the tables have %+v", orders, got)
	}

	var streaming bool
	if err := conn.QueryRow(ctx, bothStandbysStream).Scan(&streaming); err != nil {
		return err
	}
	if !streaming {
		return errors.New("a standby has dropped out")
	}
	return nil
}
