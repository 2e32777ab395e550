package writes

import (
	"context"
	"testing"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

func requestOf(commands ...dems.Command) *request {
	return &request{commands: commands, isStream: len(commands) > 1, done: make(chan answer, 1)}
}

func TestQueue(t *testing.T) {
	q := queue{filled: wait.NewSignal()}
	if q.take(5) != nil {
		t.Error("took something from an empty queue")
	}
	var requests []*request
	for range QueueLimit {
		r := requestOf(getEvent(1))
		requests = append(requests, r)
		if !q.add(r) {
			t.Fatalf("full after %d", len(requests))
		}
	}
	if q.add(requestOf(getEvent(1))) {
		t.Error("took more than the limit")
	}
	taken := q.take(cluster.MaxBatchCommands)
	if len(taken) != cluster.MaxBatchCommands || taken[0] != requests[0] ||
		taken[len(taken)-1] != requests[len(taken)-1] {
		t.Error("did not take the first requests")
	}
	q.putBack(taken[100:200])
	again := q.take(101) // the 100 that were put back, and the oldest that was never taken
	if again[0] != requests[100] || again[99] != requests[199] || again[100] != requests[cluster.MaxBatchCommands] {
		t.Error("requests that were put back do not come first")
	}
	gone := requests[cluster.MaxBatchCommands+1] // now the first in the queue
	q.remove(gone)
	q.remove(gone) // a second call does nothing
	if next := q.take(1); next[0] != requests[cluster.MaxBatchCommands+2] {
		t.Error("a removed request is still there")
	}
	ctx, cancel := context.WithCancel(context.Background())
	if !q.wait(ctx) {
		t.Error("waits although something is there")
	}
	q.take(QueueLimit)
	cancel()
	if q.wait(ctx) {
		t.Error("something is there although it was taken")
	}
}

// One user has thousands of requests waiting. Those of the other users are in the next batch, and
// each user's requests stay in order.
func TestUsersTakeTurns(t *testing.T) {
	q := &queue{filled: wait.NewSignal()}
	addRequests := func(user, count int) {
		for number := range count {
			by := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: uint16(user)}
			q.add(requestOf(dems.Command{By: by, Capacity: uint32(number)})) // Capacity numbers the user's requests
		}
	}
	addRequests(1, 3000)
	addRequests(2, 2)
	addRequests(3, 300)
	last := map[uint16]int{}
	for batch, want := range []map[uint16]int{
		// How many of a batch's 512 commands each user gets.
		{1: 255, 2: 2, 3: 255}, // users 1 and 3 share what user 2 leaves
		{1: 466, 3: 45, 4: 1},  // user 3 has 300 - 255 left, user 4 is new, and user 1 gets the rest
		{1: 512},
	} {
		if batch == 1 {
			addRequests(4, 1)
		}
		got := map[uint16]int{}
		for _, r := range q.take(cluster.MaxBatchCommands) {
			user := r.commands[0].By.Number
			if number := int(r.commands[0].Capacity); number != last[user] {
				t.Fatalf("request %d of user %d comes before request %d", number, user, last[user])
			}
			last[user]++
			got[user]++
		}
		equal(t, want, got)
	}
}

// Users take turns only if some requests have to wait. Otherwise the earlier request gets the last seat.
func TestRequestsThatAllFitKeepTheirOrder(t *testing.T) {
	q := &queue{filled: wait.NewSignal()}
	commands := []dems.Command{book(1, 1), book(1, 2), book(2, 2)}
	for _, command := range commands {
		q.add(requestOf(command))
	}
	equal(t, commands, commandsOf(q.take(len(commands))))
}

// A probe is alone in its batch.
func TestProbesAreTakenAlone(t *testing.T) {
	q := &queue{filled: wait.NewSignal()}
	for _, isProbe := range []bool{false, false, true, false, true, true, false} {
		q.add(&request{commands: []dems.Command{getEvent(1)}, isProbe: isProbe})
	}
	var sizes []int
	for {
		taken := q.take(cluster.MaxBatchCommands)
		if taken == nil {
			break
		}
		sizes = append(sizes, len(taken))
		for _, r := range taken {
			if r.isProbe && len(taken) > 1 {
				t.Error("a probe is not alone in its batch")
			}
		}
	}
	equal(t, []int{2, 1, 1, 1, 1, 1}, sizes) // only the first two requests have no probe between them
}

func TestCustomersOfAShopTakeTheirOwnTurns(t *testing.T) {
	toronto := dems.City{'T', 'O', 'R'}
	shop, manager := dems.UserID{City: toronto, Role: dems.Shop, Name: "web"}, dems.UserID{City: toronto, Role: dems.Manager}

	q := queue{filled: wait.NewSignal()}
	for number := range uint16(10) {
		customer := dems.UserID{City: toronto, Role: dems.Customer, Number: number}
		q.add(requestOf(dems.Command{Op: dems.BookEvent, By: manager, Customer: customer}))
		q.add(requestOf(dems.Command{Op: dems.BookEvent, By: shop, Customer: customer}))
	}

	// The first round of turns has 11 requests: one of the manager, and then one for each of the shop's 10 customers.
	for i, r := range q.take(11)[1:] {
		if by := r.commands[0].By; by != shop {
			t.Errorf("request %d is of %s", i+1, by)
		}
	}
}
