package redis

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"dems/test/compare/internal/peer"
)

//go:embed order.lua
var script string

const (
	// poolSize is large, because WAIT blocks a connection, and orders that arrive together share a sync.
	poolSize = 256
	// replicaTimeout is how long an order waits for a replica.
	replicaTimeout = 5 * time.Second
)

var errNoReplica = errors.New("no replica has confirmed the order")

// store has two pools, so that polls do not wait behind orders.
type store struct {
	orders, reads *goredis.Client
	script        string // its digest
}

// Open returns the store at an Address.
func Open(ctx context.Context, address string) (peer.Store, error) {
	options, err := goredis.ParseURL(address)
	if err != nil {
		return nil, err
	}
	options.PoolSize = poolSize
	options.PoolTimeout = time.Minute
	options.ReadTimeout = 2 * replicaTimeout
	same := *options

	s := &store{orders: goredis.NewClient(options), reads: goredis.NewClient(&same)}
	if s.script, err = s.orders.ScriptLoad(ctx, script).Result(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *store) Close() {
	_ = s.orders.Close() // nothing is left to send
	_ = s.reads.Close()
}

func (s *store) AddEvent(ctx context.Context, id string, e peer.Event) error {
	fields := map[string]any{"seatsPerCustomer": e.SeatsPerCustomer, "capacity/": e.Capacity, "taken/": 0}
	for category, capacity := range e.Categories {
		fields["capacity/"+category], fields["taken/"+category] = capacity, 0
	}
	return s.orders.HSet(ctx, "event/"+id, fields).Err()
}

// Put sends the script and WAIT in one round trip.
func (s *store) Put(ctx context.Context, o peer.Order) (string, error) {
	keys := []string{"answer/" + o.Sender + "/" + o.Key, "event/" + o.EventID, "orders/" + o.EventID, "customers/" + o.EventID}
	pipeline := s.orders.Pipeline()
	answer := pipeline.EvalSha(ctx, s.script, keys, o.Customer, o.ID, o.Category, o.Seats, o.HoldSeconds, rand.Text())
	replicas := pipeline.Do(ctx, "WAIT", 1, replicaTimeout.Milliseconds())
	if _, err := pipeline.Exec(ctx); err != nil {
		return "", err
	}

	if replicas.Val() == int64(0) {
		return "", errNoReplica
	}
	return answer.Text()
}

func (s *store) Stock(ctx context.Context, event string) (map[string]peer.Stock, error) {
	fields, err := s.reads.HGetAll(ctx, "event/"+event).Result()
	stocks := map[string]peer.Stock{}
	for name, value := range fields {
		if category, ok := strings.CutPrefix(name, "capacity/"); ok {
			capacity, badCapacity := strconv.Atoi(value)
			taken, badTaken := strconv.Atoi(fields["taken/"+category])
			stocks[category], err = peer.Stock{Capacity: capacity, Taken: taken}, errors.Join(err, badCapacity, badTaken)
		}
	}
	return stocks, err
}

func (s *store) Seats(ctx context.Context, event string) (seats []peer.Seat, err error) {
	orders, err := s.reads.HVals(ctx, "orders/"+event).Result()
	if err != nil {
		return nil, err
	}

	for _, text := range orders {
		var order struct {
			Customer, ID, Category string
			Seats, FirstTicket     int
		}
		if err := json.Unmarshal([]byte(text), &order); err != nil {
			return nil, err
		}

		for i := range order.Seats {
			seat := peer.Seat{CustomerID: order.Customer, OrderID: order.ID, Category: order.Category}
			if order.FirstTicket != 0 {
				seat.Ticket = order.FirstTicket + i
			}
			seats = append(seats, seat)
		}
	}
	return seats, nil
}
