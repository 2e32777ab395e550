package rush

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"dems/test/compare/internal/caller"
)

// A server whose event has no counts fails the whole run.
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

func TestBuyerIsLockedOut(t *testing.T) {
	for _, refusals := range []int{0, LockOut - 1, LockOut} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if n := int(requests.Add(1)); n <= refusals {
				w.WriteHeader([]int{http.StatusTooManyRequests, http.StatusServiceUnavailable}[n%2])
			}
		}))
		c := client{phase: new(atomic.Int32), conn: caller.NewConn(t.Context(), server.URL)}
		c.phase.Store(open)

		status, _, err := c.insist(caller.Get("/", ""))
		if err != nil || status != http.StatusOK || len(c.latencies) != 1 {
			t.Errorf("%d refusals: got status %d, %d latencies, %v", refusals, status, len(c.latencies), err)
		}
		if c.attempts != (Count{1, refusals}) || c.lockedOut != (refusals == LockOut) {
			t.Errorf("%d refusals: counted %+v, locked out: %v", refusals, c.attempts, c.lockedOut)
		}
		c.conn.Close()
		server.Close()
	}
}
