package redis

import (
	"errors"
	"syscall"
	"testing"

	"dems/test/compare/internal/peer"
)

// TestOrderWaitsForOneReplica needs redis-server, so only make reliability runs it.
func TestOrderWaitsForOneReplica(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := Start(t.Context(), t.TempDir())
	must(err)
	defer func() { must(c.Stop()) }()
	store, err := Open(t.Context(), c.Address())
	must(err)
	defer store.Close()

	put := func(id string) error {
		_, err := store.Put(t.Context(), peer.Order{Key: id, ID: id, Item: peer.Item{EventID: "e", Category: "c", Seats: 1}})
		return err
	}
	must(store.AddEvent(t.Context(), "e", peer.Event{Capacity: 9, SeatsPerCustomer: 9, Categories: map[string]int{"c": 9}}))
	// Server 0 is the primary. With one of its two replicas frozen, an order still succeeds.
	must(c.servers[1].Command.Process.Signal(syscall.SIGSTOP))
	must(put("a"))

	// With both frozen, the order fails, although the primary has stored it next to order "a".
	must(c.servers[2].Command.Process.Signal(syscall.SIGSTOP))
	for _, attempt := range []string{"first", "repeated"} {
		if err := put("b"); !errors.Is(err, errNoReplica) {
			t.Errorf("the %s order without a replica: %v", attempt, err)
		}
	}
	if seats, err := store.Seats(t.Context(), "e"); len(seats) != 2 {
		t.Errorf("reads should see the order that no replica has: %v, %v", seats, err)
	}
}
