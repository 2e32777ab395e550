package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"dems/test/compare/internal/peer"
)

const (
	// poolSize is small, because the orders of one event commit one at a time.
	poolSize = 8
	// StoreConnections is how many connections a store opens.
	StoreConnections = 3 * poolSize
)

// store has three pools, so that neither polls nor confirmations wait behind holds.
type store struct{ holds, confirmations, reads *pgxpool.Pool }

// Open returns the store at an Address, with all its connections open.
func Open(ctx context.Context, address string) (peer.Store, error) {
	s := new(store)
	for _, pool := range []**pgxpool.Pool{&s.holds, &s.confirmations, &s.reads} {
		var err error
		if *pool, err = openPool(ctx, address); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

func openPool(ctx context.Context, address string) (*pgxpool.Pool, error) {
	pool, err := pgxpool.New(ctx, fmt.Sprint(address, " pool_max_conns=", poolSize))
	if err != nil {
		return nil, err
	}

	var conns []*pgxpool.Conn
	for err == nil && len(conns) < poolSize {
		var conn *pgxpool.Conn
		if conn, err = pool.Acquire(ctx); err == nil {
			conns = append(conns, conn)
		}
	}
	for _, conn := range conns {
		conn.Release()
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

func (s *store) Close() {
	for _, pool := range []*pgxpool.Pool{s.holds, s.confirmations, s.reads} {
		if pool != nil {
			pool.Close()
		}
	}
}

func (s *store) AddEvent(ctx context.Context, id string, e peer.Event) error {
	const add = `
		WITH added AS (
			INSERT INTO events (name, city, month, seats_per_customer)
			VALUES ($1, left($1, 3), date_trunc('month', $2::date), $3) RETURNING id
		), counted AS (
			INSERT INTO event_seats (event, capacity) SELECT id, $4 FROM added
		)
		INSERT INTO category_seats (event, category, capacity)
		SELECT id, unnest($5::text[]), unnest($6::integer[]) FROM added`

	names := slices.Collect(maps.Keys(e.Categories))
	var capacities []int
	for _, name := range names {
		capacities = append(capacities, e.Categories[name])
	}
	_, err := s.holds.Exec(ctx, add, id, e.Date, e.SeatsPerCustomer, e.Capacity, names, capacities)
	return err
}

func (s *store) Put(ctx context.Context, o peer.Order) (answer string, err error) {
	pool := s.holds
	if o.HoldSeconds == 0 {
		pool = s.confirmations
	}
	err = pool.QueryRow(ctx, "SELECT put_order($1, $2, $3, $4, $5, $6, $7, $8)", o.Sender, o.Key, o.Customer, o.ID,
		[]string{o.EventID}, []string{o.Category}, []int{o.Seats}, o.HoldSeconds).Scan(&answer)
	return answer, err
}

func (s *store) Stock(ctx context.Context, event string) (map[string]peer.Stock, error) {
	const query = `
		SELECT category, capacity, booked FROM category_seats JOIN events ON id = event WHERE name = $1
		UNION ALL SELECT '', capacity, booked FROM event_seats JOIN events ON id = event WHERE name = $1`

	stocks := map[string]peer.Stock{}
	var category string
	var stock peer.Stock
	rows, _ := s.reads.Query(ctx, query, event) // rows have the error
	_, err := pgx.ForEachRow(rows, []any{&category, &stock.Capacity, &stock.Taken}, func() error {
		stocks[category] = stock
		return nil
	})
	return stocks, err
}

func (s *store) Seats(ctx context.Context, event string) ([]peer.Seat, error) {
	const query = `
		SELECT t.customer, order_id, category, CASE WHEN held_until IS NULL THEN number ELSE 0 END
		FROM tickets t JOIN orders o ON (o.customer, o.id) = (t.customer, order_id)
		WHERE event = (SELECT id FROM events WHERE name = $1)`

	rows, _ := s.reads.Query(ctx, query, event) // rows have the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[peer.Seat])
}
