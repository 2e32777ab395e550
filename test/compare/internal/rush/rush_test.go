package rush

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dems/test/compare/internal/caller"
)

// This server sends the same response to everything, so the event has no seat counts. The audit at the end of the run
// must notice that.
func TestRushEndsWithTheAudit(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"code":"event_full"}`)
	}))
	defer server.Close()

	r := Rush{Shape: Shape{Clients: 1, Shop: true}, URL: server.URL}
	r.Signer = caller.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	r.Observe = func(sale func()) error { sale(); return nil }
	if _, err := r.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "the event counts") {
		t.Errorf("got %v, want a finding of the audit", err)
	}
}

// A client retries after 429 and 503, and counts as locked out once it has had LockOut of them in a row.
func TestBuyerIsLockedOut(t *testing.T) {
	for _, refusals := range []int{0, LockOut - 1, LockOut} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if n := int(requests.Add(1)); n <= refusals {
				w.WriteHeader([]int{http.StatusTooManyRequests, http.StatusServiceUnavailable}[n%2])
			}
		}))
		c := client{phase: new(atomic.Int32), conn: caller.NewConn(t.Context(), server.URL)}
		c.phase.Store(open) // the sale is running

		status, _, err := c.insist(caller.Get("/", ""))
		if err != nil || status != http.StatusOK || len(c.latencies) != 1 {
			t.Errorf("%d refusals: got status %d, %d latencies, %v", refusals, status, len(c.latencies), err)
		}
		// One attempt was answered, and the others were turned away.
		if c.attempts != (Count{1, refusals}) || c.lockedOut != (refusals == LockOut) {
			t.Errorf("%d refusals: counted %+v, locked out: %v", refusals, c.attempts, c.lockedOut)
		}
		c.conn.Close()
		server.Close()
	}
}

// The server holds seats until none is left, and confirms each order with as many tickets as it asks for.
func TestSaleEndsWhenSoldOut(t *testing.T) {
	const lastSeats = 30
	var left, holds atomic.Int64
	left.Store(lastSeats)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			Items       [1]struct{ Seats int }
			HoldSeconds int
		}
		if json.NewDecoder(r.Body).Decode(&asked) != nil {
			return // a poll
		}

		switch seats := asked.Items[0].Seats; {
		case asked.HoldSeconds == 0:
			fmt.Fprintf(w, `{"outcome":"booked","order":{"items":[{"tickets":[{}%s]}]}}`, strings.Repeat(",{}", seats-1))
		case int64(seats) > left.Load():
			fmt.Fprint(w, `{"code":"event_full"}`)
		default:
			left.Add(-int64(seats))
			holds.Add(1)
			fmt.Fprint(w, `{"outcome":"held"}`)
		}
	}))
	defer server.Close()

	r := Rush{Shape: Shape{Clients: 1, Shop: true}, URL: server.URL, Duration: time.Minute, soldOut: make(chan struct{})}
	r.Signer = caller.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	r.Observe = func(sale func()) error { sale(); return nil }
	r.take(Seats - lastSeats) // counts all other seats as sold

	clients := r.newClients()
	elapsed, err := r.sell(t.Context(), clients)
	if err != nil || elapsed >= r.Duration || left.Load() != 0 {
		t.Fatalf("the sale has ended after %v with %d seats left: %v", elapsed, left.Load(), err)
	}
	// Each hold is an order. There are more writes than that, because confirmations are writes too.
	if got, _ := sumUp(clients); got.Orders != int(holds.Load()) || got.Writes.Answered <= got.Orders {
		t.Errorf("%d holds count as %d orders among %d writes", holds.Load(), got.Orders, got.Writes.Answered)
	}
}
