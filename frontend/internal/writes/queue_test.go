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
	var waiters []*request
	for range QueueLimit {
		waiter := requestOf(getEvent(1))
		waiters = append(waiters, waiter)
		if !q.add(waiter) {
			t.Fatalf("full after %d", len(waiters))
		}
	}
	if q.add(requestOf(getEvent(1))) {
		t.Error("took more than the limit")
	}
	taken := q.take(cluster.MaxBatchCommands)
	if len(taken) != cluster.MaxBatchCommands || taken[0] != waiters[0] ||
		taken[len(taken)-1] != waiters[len(taken)-1] {
		t.Error("did not take the first requests")
	}
	q.putBack(taken[100:200])
	again := q.take(101)
	if again[0] != waiters[100] || again[99] != waiters[199] || again[100] != waiters[cluster.MaxBatchCommands] {
		t.Error("requests that were put back do not come first")
	}
	gone := waiters[cluster.MaxBatchCommands+1]
	q.remove(gone)
	q.remove(gone)
	if next := q.take(1); next[0] != waiters[cluster.MaxBatchCommands+2] {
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
	ask := func(user, count int) {
		for number := range count {
			by := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: uint16(user)}
			q.add(requestOf(dems.Command{By: by, Capacity: uint32(number)}))
		}
	}
	ask(1, 3000)
	ask(2, 2)
	ask(3, 300)
	last := map[uint16]int{}
	for batch, want := range []map[uint16]int{
		{1: 255, 2: 2, 3: 255}, {1: 466, 3: 45, 4: 1}, {1: 512},
	} {
		if batch == 1 {
			ask(4, 1)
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

// A recheck is alone in its batch.
func TestRechecksAreTakenAlone(t *testing.T) {
	q := &queue{filled: wait.NewSignal()}
	for _, recheck := range []bool{false, false, true, false, true, true, false} {
		q.add(&request{commands: []dems.Command{getEvent(1)}, recheck: recheck})
	}
	var sizes []int
	for {
		taken := q.take(cluster.MaxBatchCommands)
		if taken == nil {
			break
		}
		sizes = append(sizes, len(taken))
		for _, waiter := range taken {
			if waiter.recheck && len(taken) > 1 {
				t.Error("a recheck is not alone in its batch")
			}
		}
	}
	equal(t, []int{2, 1, 1, 1, 1, 1}, sizes)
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

	for i, r := range q.take(11)[1:] {
		if by := r.commands[0].By; by != shop {
			t.Errorf("request %d is of %s", i+1, by)
		}
	}
}
