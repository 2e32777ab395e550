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

func ballots(session uint64, first, last, size int) []Ballot {
	var all []Ballot
	for number := first; number <= last; number++ {
		vote := cluster.Vote{Index: uint64(number), Session: session, Batch: uint64(number)}
		all = append(all, Ballot{Vote: vote, Results: make([]byte, size)})
	}
	return all
}

func TestOldVotesOutlastTheirResults(t *testing.T) {
	const count, size = maxRecentBallots + 10, 2 * softLimitBytes / keptResults
	r, results := NewRecent(), make([]byte, size)
	for _, b := range ballots(1, 1, count, 0) {
		b.Results = results
		r.Publish([]Ballot{b})
	}

	if b, found := r.Find(1, count-keptResults+1); !found || len(b.Results) != size || r.Size() != keptResults*size {
		t.Errorf("%v, %d bytes", found, r.Size())
	}
	if _, found := r.Find(1, count-keptResults); found {
		t.Error("a ballot without its results is found")
	}
	if votes, _, _, _ := r.after(0, true, func(*cluster.Vote) bool { return true }); len(votes) != maxRecentBallots {
		t.Errorf("%d votes", len(votes))
	}
}

func TestRecentVotesForgetTheOldest(t *testing.T) {
	r := NewRecent()
	r.Publish(ballots(1, 1, maxRecentBallots+10, 1))
	if _, found := r.Find(1, 10); found || r.Size() != maxRecentBallots {
		t.Fatalf("batch 10 is still there, %d bytes", r.Size())
	}
	if b, found := r.Find(1, 11); !found || b.Vote.Index != 11 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	again := ballots(1, 11, 11, 1)
	again[0].Vote.Index = 9999 // the same batch, proposed twice
	r.Publish(again)
	if b, found := r.Find(1, 11); !found || b.Vote.Index != 9999 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	r.Publish(ballots(2, 1, 3, maxRecentBytes/2))
	if b, found := r.Find(2, 3); !found || len(b.Results) != maxRecentBytes/2 || r.Size() > maxRecentBytes {
		t.Fatalf("%v, %d bytes", found, r.Size())
	}
	if _, found := r.Find(2, 1); found || len(r.ballots) != 2 {
		t.Fatalf("%d ballots", len(r.ballots))
	}
	r.Publish(ballots(3, 1, 1, maxRecentBytes+1)) // more than fits, so it is kept alone
	if _, found := r.Find(3, 1); !found || len(r.ballots) != 1 {
		t.Fatal("the largest results are not kept")
	}
	r.Publish(ballots(4, 1, 100, 1000))
	if _, found := r.Find(3, 1); !found {
		t.Fatal("the next batches have pushed the largest results out")
	}
}

func TestStreamReplaysThenFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecent()
		r.Publish(ballots(1, 1, 3, 1))
		r.Publish(ballots(2, 4, 5, 1))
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
		r.Publish(ballots(2, 6, 6, 1))
		r.Publish(ballots(1, 7, 7, 1))
		r.Publish(ballots(0, 8, 8, 1)) // no batch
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
		r.Publish(ballots(1, 1, 1, 1))
		synctest.Wait()
		for first := 2; first < 2+maxRecentBallots; first += 1024 {
			r.Publish(ballots(1, first, first+1023, 1))
		}
		r.Publish(ballots(1, 1, 1, 1))
		close(blocked)
		if err := <-done; !errors.Is(err, errTooSlow) {
			t.Fatal(err)
		}
	})
}

// TestNewReadersAreNotSlow starts streams while votes are published that drop the oldest ones.
func TestNewReadersAreNotSlow(t *testing.T) {
	r := NewRecent()
	largest := ballots(1, 1, 1, maxRecentBytes)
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
	r.Publish(ballots(1, 1, 1, 1))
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

func TestVotesForManagersAreGathered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecent()
		messages := make(chan int, 10)
		go r.Stream(t.Context(), nil, 0, func(votes []cluster.Vote) error {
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

		r.Publish(ballots(1, 1, 1, 1))
		synctest.Wait()
		r.Publish(ballots(1, 2, 2, 1))
		expect(2, gatherTime)

		r.Publish(ballots(1, 3, 3, 1))
		synctest.Wait()
		r.Hurry()
		expect(1, 0)
		r.Publish(ballots(1, 4, 4, 1))
		expect(1, 0)

		time.Sleep(hurryTime)
		r.Publish(ballots(1, 5, 5, 1))
		expect(1, gatherTime)
	})
}

func TestAwaitedResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, stopped := NewRecent(), make(chan struct{})
		time.AfterFunc(time.Second, func() { r.Publish(ballots(2, 7, 7, 1)) })
		time.AfterFunc(2*time.Second, func() { r.Publish(ballots(1, 6, 8, 3)) })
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
