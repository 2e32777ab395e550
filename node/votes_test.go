package node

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

func ballots(session uint64, first, last, size int) []ballot {
	var all []ballot
	for number := first; number <= last; number++ {
		vote := cluster.Vote{Index: uint64(number), Session: session, Batch: uint64(number)}
		all = append(all, ballot{vote: vote, results: make([]byte, size)})
	}
	return all
}

func TestRecentVotesForgetTheOldest(t *testing.T) {
	r := newRecentVotes()
	r.publish(ballots(1, 1, maxRecentBallots+10, 1))
	if _, found := r.find(1, 10); found || r.size() != maxRecentBallots {
		t.Fatalf("batch 10 is still there, %d bytes", r.size())
	}
	if b, found := r.find(1, 11); !found || b.vote.Index != 11 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	again := ballots(1, 11, 11, 1)
	again[0].vote.Index = 9999 // the same batch, proposed twice
	r.publish(again)
	if b, found := r.find(1, 11); !found || b.vote.Index != 9999 {
		t.Fatalf("batch 11: %+v %v", b, found)
	}
	r.publish(ballots(2, 1, 3, maxRecentBytes/2))
	if b, found := r.find(2, 3); !found || len(b.results) != maxRecentBytes/2 || r.size() > maxRecentBytes {
		t.Fatalf("%v, %d bytes", found, r.size())
	}
	if _, found := r.find(2, 1); found || len(r.ballots) != 2 {
		t.Fatalf("%d ballots", len(r.ballots))
	}
	r.publish(ballots(3, 1, 1, maxRecentBytes+1)) // more than fits, so it is kept alone
	if _, found := r.find(3, 1); !found || len(r.ballots) != 1 {
		t.Fatal("the largest results are not kept")
	}
}

func TestStreamReplaysThenFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecentVotes()
		r.publish(ballots(1, 1, 3, 1))
		r.publish(ballots(2, 4, 5, 1))
		ctx, cancel := context.WithCancel(t.Context())
		var got []uint64
		done := make(chan error, 1)
		go func() {
			done <- r.stream(ctx, nil, 1, func(votes []cluster.Vote) error {
				for _, vote := range votes {
					got = append(got, vote.Index)
				}
				return nil
			})
		}()
		synctest.Wait()
		r.publish(ballots(2, 6, 6, 1))
		r.publish(ballots(1, 7, 7, 1))
		r.publish(ballots(0, 8, 8, 1)) // no batch
		synctest.Wait()
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) || fmt.Sprint(got) != "[1 2 3 7 8]" || len(r.readers) != 0 {
			t.Fatalf("%v, got %v, %d readers", err, got, len(r.readers))
		}
	})
}

func TestSlowReadersAreCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecentVotes()
		blocked := make(chan struct{})
		done := make(chan error, 1)
		go func() {
			done <- r.stream(t.Context(), nil, 1, func([]cluster.Vote) error {
				<-blocked
				return nil
			})
		}()
		synctest.Wait()
		r.publish(ballots(1, 1, 1, 1))
		synctest.Wait()
		for first := 2; first < 2+maxRecentBallots; first += 1024 {
			r.publish(ballots(1, first, first+1023, 1))
		}
		r.publish(ballots(1, 1, 1, 1))
		close(blocked)
		if err := <-done; !errors.Is(err, errTooSlow) {
			t.Fatal(err)
		}
	})
}

// TestNewReadersAreNotSlow starts streams while votes are published that drop the oldest ones.
func TestNewReadersAreNotSlow(t *testing.T) {
	r := newRecentVotes()
	largest := ballots(1, 1, 1, maxRecentBytes)
	r.publish(largest)
	stop := make(chan struct{})
	var group sync.WaitGroup
	group.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				r.publish(largest)
			}
		}
	})
	enough := errors.New("enough")
	for range 100_000 {
		if err := r.stream(t.Context(), nil, 1, func([]cluster.Vote) error { return enough }); !errors.Is(err, enough) {
			t.Error(err)
			break
		}
	}
	close(stop)
	group.Wait()
}

func TestStreamsEnd(t *testing.T) {
	r := newRecentVotes()
	stopped := make(chan struct{})
	close(stopped)
	for range 20 { // whichever is seen first
		err := r.stream(t.Context(), stopped, 5, nil)
		if !errors.Is(err, cluster.ErrStopping) {
			t.Fatal(err)
		}
	}
	r.publish(ballots(1, 1, 1, 1))
	failing := errors.New("the reader is gone")
	if err := r.stream(t.Context(), nil, 1, func([]cluster.Vote) error { return failing }); !errors.Is(err, failing) {
		t.Fatal(err)
	}
	for range maxReaders {
		r.readers <- struct{}{}
	}
	if err := r.stream(t.Context(), nil, 1, nil); !errors.Is(err, cluster.ErrBusy) {
		t.Fatal(err)
	}
}

func TestVotesForManagersAreGathered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecentVotes()
		messages := make(chan int, 10)
		go r.stream(t.Context(), nil, 0, func(votes []cluster.Vote) error {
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

		r.publish(ballots(1, 1, 1, 1))
		synctest.Wait()
		r.publish(ballots(1, 2, 2, 1))
		expect(2, gatherTime)

		r.publish(ballots(1, 3, 3, 1))
		synctest.Wait()
		r.hurry()
		expect(1, 0)
		r.publish(ballots(1, 4, 4, 1))
		expect(1, 0)

		time.Sleep(hurryTime)
		r.publish(ballots(1, 5, 5, 1))
		expect(1, gatherTime)
	})
}
