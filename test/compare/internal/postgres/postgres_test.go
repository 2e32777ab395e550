package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// TestPostgres needs PostgreSQL's server, so only make reliability runs it. The subtests share one database, so they
// tell their events apart by the first letter of the name.
func TestPostgres(t *testing.T) {
	const connections = 16
	c, err := Start(t.Context(), os.TempDir(), connections) // may run as the user "nobody", who can't enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(c.dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the folder is left: %v", err)
		}
	}()

	t.Run("rules", func(t *testing.T) { testRules(t, open(t, c)) })
	t.Run("keys and codes", func(t *testing.T) { testKeysAndCodes(t, open(t, c)) })
	t.Run("places", func(t *testing.T) { testPlaces(t, open(t, c)) })
	t.Run("races", func(t *testing.T) { testRaces(t, c) })
	t.Run("one key for two customers", func(t *testing.T) { testSharedKey(t, c) })
	t.Run("sale", func(t *testing.T) {
		if _, err := c.Sell(t.Context(), Sale{Events: 3, Connections: 4, Duration: 100 * time.Millisecond}); err != nil {
			t.Error(err) // Sell compares the seats with the orders
		}
	})
	t.Run("standbys", func(t *testing.T) { testStandbys(t, c) })
}

func testPlaces(t *testing.T, conn *pgx.Conn) {
	addSmall(t, conn, "2050-01-01", "seated")
	if err := addPlaces(t.Context(), conn, "seated", "stalls", strings.Fields("1 2 3 4")); err != nil {
		t.Fatal(err)
	}

	// Each case has two seat numbers and the result. Seat 5 does not exist, which is reported like a taken seat.
	for i, test := range [][2]string{{"1 2", "booked"}, {"2 3", "place_taken"}, {"4 5", "place_taken"}, {"3 4", "booked"}} {
		o := newOrder(fmt.Sprint("seated-", i), fmt.Sprint("TORC:seated-", i), "seated stalls 2")
		o.picks = strings.Fields(test[0])
		if answer, err := o.put(t.Context(), conn); err != nil || !strings.Contains(answer, test[1]) {
			t.Errorf("places %s: %s, %v; want %s", test[0], answer, err, test[1])
		}
	}
}

func open(t *testing.T, c *Cluster) *pgx.Conn {
	t.Helper()
	conn, err := c.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// addSmall adds events in Toronto with six seats, at most four in a category and three for a customer.
func addSmall(t *testing.T, conn *pgx.Conn, month string, names ...string) {
	t.Helper()
	for _, name := range names {
		e := event{name: name, city: "TOR", month: month, capacity: 6, categorySeats: 4, seatsPerCustomer: 3}
		if err := addEvents(t.Context(), conn, e); err != nil {
			t.Fatal(err)
		}
	}
}

// newOrder returns an order whose key is its ID. An item is written as "hamlet stalls 2".
func newOrder(id, customer string, items ...string) *order {
	o := &order{key: id, id: id, customer: customer}
	for _, item := range items {
		var event, category string
		var seats int32
		if _, err := fmt.Sscan(item, &event, &category, &seats); err != nil {
			panic(err)
		}
		o.events, o.categories, o.seats = append(o.events, event), append(o.categories, category), append(o.seats, seats)
	}
	return o
}

type answer struct {
	Outcome, Code string
	Items         []struct{ Tickets []struct{ Code string } }
}

func send(t *testing.T, conn *pgx.Conn, o *order) (a answer) {
	t.Helper()
	text, err := o.put(t.Context(), conn)
	if err == nil {
		err = json.Unmarshal([]byte(text), &a)
	}
	if err != nil {
		t.Errorf("%+v: %v", o, err)
	}
	return a
}

// wantSeats checks the orders of the events whose names begin with prefix. Their tickets, and the seats that the events
// and the categories count as taken, must all equal seats.
func wantSeats(t *testing.T, conn *pgx.Conn, prefix string, orders, seats int) {
	t.Helper()
	if got, err := count(t.Context(), conn, prefix); err != nil || got != (totals{orders, seats, seats, seats}) {
		t.Errorf("%s: got %+v, %v; want %d orders of %d seats", prefix, got, err, orders, seats)
	}
}

func testRules(t *testing.T, conn *pgx.Conn) {
	addSmall(t, conn, "2050-01-01", "r1", "r2", "r3", "r4", "r5", "rclosed")
	addSmall(t, conn, "2050-02-01", "rlater")
	if _, err := conn.Exec(t.Context(), "UPDATE events SET on_sale = '(,2000-01-01)' WHERE name = 'rclosed'"); err != nil {
		t.Fatal(err)
	}

	orders, seats := 0, 0
	for i, step := range []struct {
		customer string
		items    []string
		want     string
	}{
		{"TORC:a", []string{"r1 stalls 1", "missing stalls 1"}, "event_not_found"},
		{"TORC:a", []string{"r1 stalls 1", "r2 box 1"}, "unknown_category"},
		{"TORC:a", []string{"r1 stalls 1", "rclosed stalls 1"}, "sales_closed"},
		{"TORC:a", []string{"r1 stalls 2", "r1 balcony 2"}, "too_many_seats"},
		{"TORC:a", []string{"r5 stalls 3"}, "booked"},
		{"TORC:a", []string{"r5 balcony 1"}, "too_many_seats"},
		{"TORC:b", []string{"r1 stalls 1", "r5 stalls 2"}, "event_full"}, // the category has 1 seat left
		{"TORC:b", []string{"r5 stalls 1", "r5 balcony 2"}, "booked"},
		{"TORC:c", []string{"r1 stalls 1", "r5 balcony 1"}, "event_full"}, // all 6 seats of r5 are taken

		// A customer from another city can book only three events a month.
		{"MTLC:d", []string{"r1 stalls 1", "r2 stalls 1", "r3 stalls 1", "r4 stalls 1"}, "monthly_limit"},
		{"TORC:d", []string{"r1 stalls 1", "r2 stalls 1", "r3 stalls 1", "r4 stalls 1"}, "booked"},
		{"MTLC:d", []string{"r1 stalls 2", "r2 stalls 1", "r3 stalls 1"}, "booked"},
		{"MTLC:d", []string{"r4 stalls 1"}, "monthly_limit"},
		{"MTLC:d", []string{"r2 balcony 1", "rlater stalls 1"}, "booked"},
	} {
		o := newOrder(fmt.Sprint("rule", i), step.customer, step.items...)
		if got := send(t, conn, o); got.Outcome+got.Code != step.want {
			t.Errorf("%+v: got %+v", step, got)
		}

		if step.want == "booked" {
			orders++
			for _, count := range o.seats {
				seats += int(count)
			}
		}
		wantSeats(t, conn, "r", orders, seats)
	}
}

func testKeysAndCodes(t *testing.T, conn *pgx.Conn) {
	addSmall(t, conn, "2050-01-01", "k")

	o := newOrder("key", "TORC:k", "k stalls 2")
	first, again := send(t, conn, o), send(t, conn, o)
	if first.Outcome != "booked" || fmt.Sprint(first) != fmt.Sprint(again) {
		t.Fatalf("%+v, and then %+v", first, again)
	}
	// A ticket code must be at least as long as in DEMS, where it has 26 characters.
	if tickets := first.Items[0].Tickets; len(tickets) != 2 || tickets[0] == tickets[1] || len(tickets[0].Code) < 26 {
		t.Errorf("tickets %+v", tickets)
	}

	o.seats[0] = 1
	if got := send(t, conn, o); got.Code != "idempotency_key_reused" {
		t.Errorf("another request with the key: %+v", got)
	}
	o.key = "another"
	if got := send(t, conn, o); got.Code != "order_exists" {
		t.Errorf("the order with another key: %+v", got)
	}

	// A retry must get the stored rejection, although the event exists by then.
	early := newOrder("early", "TORC:k", "klater stalls 1")
	send(t, conn, early)
	addSmall(t, conn, "2050-01-01", "klater")
	if got := send(t, conn, early); got.Code != "event_not_found" {
		t.Errorf("a refusal was not stored: %+v", got)
	}
	wantSeats(t, conn, "k", 1, 2)
}

// testRaces sends orders at the same moment, each over its own connection.
func testRaces(t *testing.T, c *Cluster) {
	var conns []*pgx.Conn
	for range 8 {
		conns = append(conns, open(t, c))
	}
	addSmall(t, conns[0], "2050-01-01", "x0", "x1", "y", "z0", "z1", "z2", "z3", "z4", "z5", "z6", "z7")

	race := func(want map[string]int, of func(i int) *order) {
		answers := make([]answer, len(conns))
		var running sync.WaitGroup
		for i, conn := range conns {
			running.Go(func() { answers[i] = send(t, conn, of(i)) })
		}
		running.Wait()

		got := make(map[string]int)
		for _, a := range answers {
			got[a.Outcome+a.Code]++
		}
		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}

	// Eight customers want the 4 stalls seats of two events. They list the events in different orders, which must not
	// deadlock.
	race(map[string]int{"booked": 4, "event_full": 4}, func(i int) *order {
		return newOrder(fmt.Sprint("x", i), fmt.Sprint("TORC:x", i),
			fmt.Sprintf("x%d stalls 1", i%2), fmt.Sprintf("x%d stalls 1", 1-i%2))
	})
	wantSeats(t, conns[0], "x", 4, 8)

	// All eight requests have the same idempotency key, so they book one seat.
	race(map[string]int{"booked": 8}, func(int) *order { return newOrder("y", "TORC:y", "y stalls 1") })
	wantSeats(t, conns[0], "y", 1, 1)

	// A customer from another city wants eight events in one month, and may have three.
	race(map[string]int{"booked": 3, "monthly_limit": 5}, func(i int) *order {
		return newOrder(fmt.Sprint("z", i), "MTLC:z", fmt.Sprintf("z%d stalls 1", i))
	})
	wantSeats(t, conns[0], "z", 3, 3)
}

// testSharedKey sends an order while another customer's with the same key is not yet committed.
func testSharedKey(t *testing.T, c *Cluster) {
	first, second := open(t, c), open(t, c)
	addSmall(t, first, "2050-01-01", "t")

	for _, item := range []string{"t stalls 1", "missing stalls 1"} {
		tx, err := first.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		send(t, first, newOrder(item, "TORC:t1", "t stalls 1"))

		answered := make(chan answer)
		go func() { answered <- send(t, second, newOrder(item, "TORC:t2", item)) }()
		waited := c.await(t.Context(), "SELECT count(*) = 1 FROM pg_locks WHERE NOT granted")
		if err := errors.Join(waited, tx.Commit(t.Context())); err != nil {
			t.Error(err)
		}
		if got := <-answered; got.Code != "idempotency_key_reused" {
			t.Errorf("%s: got %+v", item, got)
		}
	}
	wantSeats(t, first, "t", 2, 2)
}

// testStandbys shows that an order needs one standby, and no more. It stops both standbys, servers 1 and 2, so it must
// run last.
func testStandbys(t *testing.T, c *Cluster) {
	conn := open(t, c)
	addSmall(t, conn, "2050-01-01", "s")

	_ = c.servers[1].process.End(syscall.SIGQUIT)
	if got := send(t, conn, newOrder("s1", "TORC:s", "s stalls 1")); got.Outcome != "booked" {
		t.Errorf("with one standby: %+v", got)
	}
	_, err := c.Sell(t.Context(), Sale{Events: 1, Connections: 1, Duration: 100 * time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "dropped out") {
		t.Errorf("a sale with one standby: %v", err)
	}

	_ = c.servers[2].process.End(syscall.SIGQUIT)
	c.servers = c.servers[:1] // leaves only the primary for Stop
	waiting, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	answered := make(chan error)
	go func() {
		_, err := newOrder("s2", "TORC:s", "s stalls 1").put(waiting, conn)
		answered <- err
	}()

	if err := c.await(waiting, "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"); err != nil {
		t.Errorf("no order waits for a standby: %v", err)
	}
	cancel()
	if err := <-answered; err == nil {
		t.Error("an order was acknowledged without a standby")
	}
}
