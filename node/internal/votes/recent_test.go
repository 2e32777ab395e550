package votes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// batches describes the batches of a session with the numbers from first to last.
type batches struct {
	session     uint64
	first, last int
	resultBytes int // of each
}

// ballots returns a vote with its results for each of b. Its log index is the number of the batch.
func ballots(b batches) []Ballot {
	var all []Ballot
	for number := b.first; number <= b.last; number++ {
		vote := cluster.Vote{Index: uint64(number), Session: b.session, Batch: uint64(number)}
		all = append(all, Ballot{Vote: vote, Results: make([]byte, b.resultBytes)})
	}
	return all
}

// Beyond softLimitBytes, only the newest keptResults ballots keep their results. Here, those alone are twice that
// limit.
func TestOldVotesOutlastTheirResults(t *testing.T) {
	const count, size = maxRecentBallots + 10, 2 * softLimitBytes / keptResults
	r, results := NewRecent(), make([]byte, size)
	for _, b := range ballots(batches{session: 1, first: 1, last: count, resultBytes: 0}) {
		b.Results = results // shared, to save memory
		r.Publish([]Ballot{b})
	}

	if b, found := r.Find(1, count-keptResults+1); !found || len(b.Results) != size || r.Size() != keptResults*size {
		t.Errorf("%v, %d bytes", found, r.Size())
	}
	if _, found := r.Find(1, count-keptResults); found {
		t.Error("a ballot without its results is found")
	}
	// This is what a new stream would get: all votes, from the oldest on.
	if votes, _, _, _ := r.after(0, true, func(*cluster.Vote) bool { return true }); len(votes) != maxRecentBallots {
		t.Errorf("%d votes", len(votes))
	}
}

func TestRecentVotesForgetTheOldest(t *testing.T) {
	r := NewRecent()
	r.Publish(ballots(batches{session: 1, first: 1, last: maxRecentBallots + 10, resultBytes: 1}))
	if _, found := r.Find(1, 10); found || r.Size() != maxRecentBallots {
		t.Fatalf("batch 10 is still there, %d bytes", r.Size())
	}
	if b, found := r.Find(1, 11); !found || b.Vote.Index != 11 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	again := ballots(batches{session: 1, first: 11, last: 11, resultBytes: 1})
	again[0].Vote.Index = 9999 // the same batch, proposed twice
	r.Publish(again)
	if b, found := r.Find(1, 11); !found || b.Vote.Index != 9999 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	// Only two of these fit.
	r.Publish(ballots(batches{session: 2, first: 1, last: 3, resultBytes: maxRecentBytes / 2}))
	if b, found := r.Find(2, 3); !found || len(b.Results) != maxRecentBytes/2 || r.Size() > maxRecentBytes {
		t.Fatalf("%v, %d bytes", found, r.Size())
	}
	if _, found := r.Find(2, 1); found || len(r.ballots) != 2 {
		t.Fatalf("%d ballots", len(r.ballots))
	}
	r.Publish(ballots(batches{session: 3, first: 1, last: 1, resultBytes: maxRecentBytes + 1})) // more than fits, so it is kept alone
	if _, found := r.Find(3, 1); !found || len(r.ballots) != 1 {
		t.Fatal("the largest results are not kept")
	}
	// Huge results count as only about half of the limit, so they leave room for small ones.
	r.Publish(ballots(batches{session: 4, first: 1, last: 100, resultBytes: 1000}))
	if _, found := r.Find(3, 1); !found {
		t.Fatal("the next batches have pushed the largest results out")
	}
}

// A stream for session 1 gets that session's earlier votes (1 to 3), and then the new ones for that session (7) or for
// none (8). It gets none of session 2.
func TestStreamReplaysThenFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecent()
		r.Publish(ballots(batches{session: 1, first: 1, last: 3, resultBytes: 1}))
		r.Publish(ballots(batches{session: 2, first: 4, last: 5, resultBytes: 1}))
		ctx, cancel := context.WithCancel(t.Context())
		var got []uint64
		done := make(chan error, 1)
		go func() {
			done <- r.Stream(ctx, nil, 1, func(votes []cluster.Vote) error {
				for _, vote := range votes {
					got = append(got, vote.Index)
				}
				return nil
			})
		}()
		synctest.Wait()
		r.Publish(ballots(batches{session: 2, first: 6, last: 6, resultBytes: 1}))
		r.Publish(ballots(batches{session: 1, first: 7, last: 7, resultBytes: 1}))
		r.Publish(ballots(batches{session: 0, first: 8, last: 8, resultBytes: 1})) // an entry that belongs to no session
		synctest.Wait()
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) || fmt.Sprint(got) != "[1 2 3 7 8]" || len(r.readers) != 0 {
			t.Fatalf("%v, got %v, %d readers", err, got, len(r.readers))
		}
	})
}

func TestSlowReadersAreCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecent()
		blocked := make(chan struct{})
		done := make(chan error, 1)
		go func() {
			done <- r.Stream(t.Context(), nil, 1, func([]cluster.Vote) error {
				<-blocked
				return nil
			})
		}()
		synctest.Wait()
		r.Publish(ballots(batches{session: 1, first: 1, last: 1, resultBytes: 1}))
		synctest.Wait()
		// While the reader is blocked, one vote more is published than is kept.
		for first := 2; first < 2+maxRecentBallots; first += 1024 {
			r.Publish(ballots(batches{session: 1, first: first, last: first + 1023, resultBytes: 1}))
		}
		r.Publish(ballots(batches{session: 1, first: 1, last: 1, resultBytes: 1}))
		close(blocked)
		if err := <-done; !errors.Is(err, errTooSlow) {
			t.Fatal(err)
		}
	})
}

// TestNewReadersAreNotSlow starts streams while votes are published that drop the oldest ones.
func TestNewReadersAreNotSlow(t *testing.T) {
	r := NewRecent()
	largest := ballots(batches{session: 1, first: 1, last: 1, resultBytes: maxRecentBytes})
	r.Publish(largest)
	stop := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				r.Publish(largest)
			}
		}
	})
	enough := errors.New("enough")
	for range 100_000 {
		if err := r.Stream(t.Context(), nil, 1, func([]cluster.Vote) error { return enough }); !errors.Is(err, enough) {
			t.Error(err)
			break
		}
	}
	close(stop)
	group.Wait()
}

func TestStreamsEnd(t *testing.T) {
	r := NewRecent()
	stopped := make(chan struct{})
	close(stopped)
	for range 20 { // repeated, because select chooses at random between ready channels
		err := r.Stream(t.Context(), stopped, 5, nil)
		if !errors.Is(err, cluster.ErrStopping) {
			t.Fatal(err)
		}
	}
	r.Publish(ballots(batches{session: 1, first: 1, last: 1, resultBytes: 1}))
	failing := errors.New("the reader is gone")
	if err := r.Stream(t.Context(), nil, 1, func([]cluster.Vote) error { return failing }); !errors.Is(err, failing) {
		t.Fatal(err)
	}
	for range maxReaders {
		r.readers <- struct{}{}
	}
	if err := r.Stream(t.Context(), nil, 1, nil); !errors.Is(err, cluster.ErrBusy) {
		t.Fatal(err)
	}
}

// The repair managers of other nodes stream the votes of all sessions. Those are collected for gatherTime and sent
// together, except during hurryTime after a call of Hurry.
func TestVotesForManagersAreGathered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const allSessions = 0
		r := NewRecent()
		messages := make(chan int, 10)
		go r.Stream(t.Context(), nil, allSessions, func(votes []cluster.Vote) error {
			messages <- len(votes)
			return nil
		})
		synctest.Wait()

		expect := func(votes int, after time.Duration) {
			t.Helper()
			start := time.Now()
			if got := <-messages; got != votes || time.Since(start) != after {
				t.Fatalf("%d votes after %v, want %d after %v", got, time.Since(start), votes, after)
			}
		}

		r.Publish(ballots(batches{session: 1, first: 1, last: 1, resultBytes: 1}))
		synctest.Wait()
		r.Publish(ballots(batches{session: 1, first: 2, last: 2, resultBytes: 1}))
		expect(2, gatherTime)

		r.Publish(ballots(batches{session: 1, first: 3, last: 3, resultBytes: 1}))
		synctest.Wait()
		r.Hurry()
		expect(1, 0)
		r.Publish(ballots(batches{session: 1, first: 4, last: 4, resultBytes: 1}))
		expect(1, 0)

		time.Sleep(hurryTime)
		r.Publish(ballots(batches{session: 1, first: 5, last: 5, resultBytes: 1}))
		expect(1, gatherTime)
	})
}

// TestAwaitedResults waits for batch 7 of session 1. Another session's batch 7, with results of another size, comes
// first.
func TestAwaitedResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, stopped := NewRecent(), make(chan struct{})
		time.AfterFunc(time.Second, func() { r.Publish(ballots(batches{session: 2, first: 7, last: 7, resultBytes: 1})) })
		time.AfterFunc(2*time.Second, func() { r.Publish(ballots(batches{session: 1, first: 6, last: 8, resultBytes: 3})) })
		for range 2 { // before it is published, and afterwards
			if b, err := r.Await(t.Context(), stopped, 1, 7); err != nil || b.Vote.Batch != 7 || len(b.Results) != 3 {
				t.Errorf("got %+v, %v", b, err)
			}
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Await(ctx, stopped, 1, 9); cluster.KindOf(err) != cluster.NotReady {
			t.Errorf("a batch that never comes: %v", err)
		}
		close(stopped)
		if _, err := r.Await(t.Context(), stopped, 1, 9); cluster.KindOf(err) != cluster.NotReady {
			t.Errorf("a node that stops: %v", err)
		}
	})
}
