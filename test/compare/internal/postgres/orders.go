package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// shop sends all orders.
const shop = "TORS:bench"

// event has two categories.
type event struct {
	name, city, month string
	capacity          int
	categorySeats     int // of each category
	seatsPerCustomer  int
}

var categories = []string{"balcony", "stalls"}

func addEvents(ctx context.Context, conn *pgx.Conn, events ...event) error {
	const add = `
		WITH added AS (
			INSERT INTO events (name, city, month, seats_per_customer) VALUES ($1, $2, $3, $4) RETURNING id
		), counted AS (
			INSERT INTO event_seats (event, capacity) SELECT id, $5 FROM added
		)
		INSERT INTO category_seats (event, category, capacity) SELECT id, unnest($6::text[]), $7 FROM added`

	var batch pgx.Batch
	for _, e := range events {
		batch.Queue(add, e.name, e.city, e.month, e.seatsPerCustomer, e.capacity, categories, e.categorySeats)
	}
	return conn.SendBatch(ctx, &batch).Close()
}

// addPlaces gives an event some free places of a category. The planner needs their statistics to search them by name.
func addPlaces(ctx context.Context, conn *pgx.Conn, event, category string, places []string) error {
	const add = `INSERT INTO places SELECT id, unnest($3::text[]), $2 FROM events WHERE name = $1`
	if _, err := conn.Exec(ctx, add, event, category, places); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "ANALYZE places")
	return err
}

// order is a request. Each of its items has an event, a category and a number of seats.
type order struct {
	key, customer, id  string
	events, categories []string
	seats              []int32
	picks              []string // the places of its only item, if it picks them
}

// put sends an order, in one round trip, and returns the answer as JSON.
func (o *order) put(ctx context.Context, conn *pgx.Conn) (answer string, err error) {
	err = conn.QueryRow(ctx, "SELECT put_order($1, $2, $3, $4, $5, $6, $7, 0, $8)",
		shop, o.key, o.customer, o.id, o.events, o.categories, o.seats, o.picks).Scan(&answer)
	return answer, err
}

// totals are what the tables have of some events. A taken place counts for its event and its category.
type totals struct{ orders, tickets, eventSeats, categorySeats int }

// count returns the totals of the events whose names begin with a prefix.
func count(ctx context.Context, conn *pgx.Conn, prefix string) (t totals, err error) {
	const query = `
		WITH chosen AS (SELECT id AS event FROM events WHERE starts_with(name, $1)),
			taken AS (SELECT count(ticket) FROM places JOIN chosen USING (event))
		SELECT count(DISTINCT (customer, order_id)), count(*),
			(SELECT sum(booked) FROM event_seats JOIN chosen USING (event)) + (TABLE taken),
			(SELECT sum(booked) FROM category_seats JOIN chosen USING (event)) + (TABLE taken)
		FROM tickets JOIN chosen USING (event)`

	err = conn.QueryRow(ctx, query, prefix).Scan(&t.orders, &t.tickets, &t.eventSeats, &t.categorySeats)
	return t, err
}
