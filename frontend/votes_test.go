package frontend

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/writes"
)

// A watcher, which is a caller of Core.Votes, gets the nodes' votes on four requests a second, and on every request
// that a node has answered wrongly.
func TestVotes(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(0, 100), immediately)
		if h.core.sampler.watch.Newest() != nil {
			t.Error("a batch is kept although nobody watches")
		}
		ctx, stopWatching := context.WithCancel(context.Background())
		var shown []Votes
		watchErr := make(chan error, 1)
		go func() {
			watchErr <- h.core.Votes(ctx, func(votes Votes) error {
				shown = append(shown, votes)
				return nil
			})
		}()
		synctest.Wait()
		for customer := range 20 { // in a second
			h.mustSucceed(book(customer, 0), immediately)
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(samplePeriod + writes.VoteTimeout) // until the last sample has been sent
		synctest.Wait()
		if len(shown) < 3 || len(shown) > 5 { // four, give or take one
			t.Errorf("%d samples in a second", len(shown))
		}
		for _, votes := range shown {
			if votes.Op != dems.BookEvent || votes.Answer != "Booked" || votes.Sequence == 0 || len(votes.Nodes) != 3 ||
				votes.Nodes["n1"] != votes.Nodes["n3"] || votes.Nodes["n2"].Answer != "Booked" {
				t.Errorf("%+v", votes)
			}
		}

		shown = nil
		h.fake.setLies(h.node(3), lies{results: func(_ int, result *dems.Result) { *result = dems.Result{Code: dems.EventFull} }})
		for customer := range 5 { // within one samplePeriod; customers from 100 on have not booked yet
			h.mustSucceed(book(100+customer, 0), immediately)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		different := 0
		for _, votes := range shown {
			if votes.Answer == "Booked" && votes.Nodes["n1"].Answer == "Booked" && votes.Nodes["n3"].Answer == "Event full" &&
				votes.Nodes["n1"].Results != votes.Nodes["n3"].Results && votes.By == testCustomer(100+different) {
				different++
			}
		}
		if different != 5 || len(shown) != 5 {
			t.Errorf("%d of %d are different, want 5: %+v", different, len(shown), shown)
		}
		stopWatching()
		if err := <-watchErr; err != nil || h.core.sampler.watch.IsWatched() || h.core.sampler.watch.Newest() != nil {
			t.Errorf("%v; after the last watcher has left, batches are kept", err)
		}
	})
}

// Different states are shown. The stream ends when the watcher returns an error.
func TestVotesOfDifferentStates(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(2), lies{vote: stateLie})
		errOfWatcher := errors.New("gone")
		watchErr := make(chan error, 1)
		go func() {
			watchErr <- h.core.Votes(context.Background(), func(votes Votes) error {
				if votes.Nodes["n2"].State == votes.Nodes["n1"].State || votes.Nodes["n2"].State == (cluster.Digest{}) {
					t.Errorf("%+v", votes)
				}
				return errOfWatcher
			})
		}()
		synctest.Wait()
		h.mustSucceed(addEvent(0, 1), immediately)
		if err := <-watchErr; !errors.Is(err, errOfWatcher) {
			t.Error(err)
		}
	})
}

// A watcher gets a wrong result, even if the node no longer returns it when the sample is taken.
func TestVotesOutlastTheWrongNode(t *testing.T) {
	for want, alterReply := range map[string]func(*cluster.BatchReply){
		"Event full":     nil,
		"Unknown result": func(reply *cluster.BatchReply) { reply.Results = nil }, // only the vote arrives
	} {
		withReadyFrontEnd(t, 3, func(h *harness) {
			h.mustSucceed(addEvent(0, 1), immediately)
			shown := make(chan Votes, 1)
			go func() {
				_ = h.core.Votes(context.Background(), func(votes Votes) error {
					shown <- votes
					return errors.New("one is enough")
				})
			}()
			synctest.Wait()

			full := func(_ int, result *dems.Result) { *result = dems.Result{Code: dems.EventFull} }
			h.fake.setLies(h.node(3), lies{results: full, bytes: alterReply})
			h.mustSucceed(book(0, 0), immediately)
			time.Sleep(writes.VoteTimeout / 2)
			h.fake.setLies(h.node(3), lies{bytes: func(reply *cluster.BatchReply) { *reply = cluster.BatchReply{} }})

			nodes := (<-shown).Nodes
			if nodes["n1"].Answer != "Booked" || nodes["n3"].Answer != want || nodes["n3"].State == (cluster.Digest{}) {
				t.Errorf("got %+v, want %q from n3", nodes, want)
			}
		})
	}
}

// A wrong vote that arrives after its batch has been sampled makes the batch appear again.
func TestLateWrongVoteIsShown(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(0, 1), immediately)
		var shown []string // the results of n3
		ctx, stop := context.WithCancel(h.t.Context())
		var watching sync.WaitGroup
		watching.Go(func() {
			_ = h.core.Votes(ctx, func(votes Votes) error {
				shown = append(shown, votes.Nodes["n3"].Answer)
				return nil
			})
		})
		synctest.Wait()

		full := func(_ int, result *dems.Result) { *result = dems.Result{Code: dems.EventFull} }
		h.fake.setLies(h.node(3), lies{results: full})
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(book(0, 0), immediately)
		time.Sleep(4 * samplePeriod)
		h.fake.setLagging(h.node(3), false)
		time.Sleep(4 * samplePeriod)
		stop()
		watching.Wait()

		equal(t, []string{"", dems.EventFull.Title()}, shown)
	})
}
