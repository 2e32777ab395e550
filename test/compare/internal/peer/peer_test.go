package peer_test

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"dems/test/compare/internal/caller"
	"dems/test/compare/internal/peer"
	"dems/test/compare/internal/postgres"
	"dems/test/compare/internal/redis"
	"dems/test/compare/internal/rush"
)

// These tests need the servers of PostgreSQL and Redis, so only make reliability runs them.

func TestPostgres(t *testing.T) {
	c, err := postgres.Start(t.Context(), os.TempDir(), postgres.StoreConnections) // may run as the user "nobody", who can't enter t.TempDir
	must(t, err)
	defer func() { must(t, c.Stop()) }()
	store, err := postgres.Open(t.Context(), c.Address())
	must(t, err)
	testStore(t, store)
}

func TestRedis(t *testing.T) {
	c, err := redis.Start(t.Context(), t.TempDir())
	must(t, err)
	defer func() { must(t, c.Stop()) }()
	store, err := redis.Open(t.Context(), c.Address())
	must(t, err)
	testStore(t, store)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testStore puts a store behind the handler that imitates DEMS's API, and checks the booking rules and a short sale.
func testStore(t *testing.T, store peer.Store) {
	defer store.Close()
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	server := httptest.NewServer(peer.NewHandler(store, public))
	defer server.Close()
	signer := caller.Signer{Key: private}

	t.Run("rules", func(t *testing.T) { testRules(t, server.URL, signer) })
	t.Run("rush", func(t *testing.T) {
		r := rush.Rush{Shape: rush.Shape{Clients: 32, Shop: true}, URL: server.URL, Signer: signer, Duration: 2 * time.Second}
		r.Observe = func(sale func()) error { sale(); return nil }
		if got, err := r.Run(t.Context()); err != nil || got.Booked+got.Held == 0 {
			t.Errorf("%d seats are booked and %d held: %v", got.Booked, got.Held, err)
		}
	})
}

func testRules(t *testing.T, url string, signer caller.Signer) {
	conn := caller.NewConn(t.Context(), url)
	defer conn.Close()
	manager, shop := signer.Token("TORM:a"), signer.Token("TORS:a")
	const event = "/v1/events/play/TOR:small"
	must(t, conn.Ask(caller.NewRequest(http.MethodPut, event, manager,
		`{"date":"2050-01-02","capacity":6,"seatsPerCustomer":3,"categories":{"box":4,"floor":4}}`), nil))

	// put returns a request with an idempotency key for an order, written as "CUSTOMER/ORDER". If holdSeconds is 0, it
	// books the seats.
	put := func(token, key, order, category string, seats, holdSeconds int) caller.Request {
		customer, id, _ := strings.Cut(order, "/")
		return caller.NewRequest(http.MethodPut, "/v1/customers/TORC:"+customer+"/orders/"+id, token,
			fmt.Sprintf(`{"items":[{"eventID":"TOR:small","category":%q,"seats":%d}],"holdSeconds":%d}`, category, seats, holdSeconds),
			"Idempotency-Key: "+key)
	}
	const hold, book = 600, 0 // values of holdSeconds
	for i, step := range []struct {
		request caller.Request
		want    string
	}{
		{put(shop+"A", "0", "a/1", "box", 3, hold), "unauthenticated"}, // a damaged signature
		{put(signer.Token("TORC:b"), "0", "a/1", "box", 3, hold), "forbidden_customer"},
		{put(shop, "1", "a/1", "box", 3, hold), `"outcome":"held"`},
		{put(shop, "1", "a/1", "box", 2, hold), "idempotency_key_reused"},
		{put(shop, "2", "a/2", "floor", 1, hold), "too_many_seats"},
		{put(shop, "3", "b/1", "box", 2, hold), "event_full"}, // held seats count
		{put(shop, "4", "b/1", "roof", 1, hold), "unknown_category"},
		{put(shop, "5", "a/1", "box", 3, book), `"ticket":3`},       // confirms the hold, with tickets 1 to 3
		{put(shop, "5", "a/1", "box", 3, book), `"ticket":3`},       // a retry gets the stored result
		{put(shop, "1", "a/1", "box", 3, hold), `"outcome":"held"`}, // even if that is out of date
		{put(shop, "6", "a/1", "box", 3, book), "order_exists"},
		{put(shop, "7", "b/1", "floor", 2, hold), `"outcome":"held"`},
		{put(shop, "8", "c/1", "floor", 2, book), "event_full"}, // the category has room, but 5 of the event's 6 seats are taken
		{caller.Get("/v1/events", shop), `{"available":1,"byCategory":{"box":{"available":1},"floor":{"available":2}}}`},
		{caller.Get(event+"/bookings", manager), `"available":1,"booked":3,"held":2,`},
	} {
		if _, body, err := conn.Do(step.request); err != nil || !strings.Contains(string(body), step.want) {
			t.Errorf("step %d: got %s, %v; want %s", i, body, err, step.want)
		}
	}
}
