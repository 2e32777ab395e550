package writes

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// batchTime is how long a batch takes in these tests.
const batchTime = 4 * time.Millisecond

// formBatches forms and answers some batches as a session does. It returns their sizes, and how long each was delayed.
func formBatches(ctx context.Context, q *queue, count int) (sizes []int, held []time.Duration) {
	var filler fillWait
	for len(sizes) < count && q.wait(ctx) {
		start := time.Now()
		filler.wait(ctx, q)
		requests := q.take(cluster.MaxBatchCommands)
		sizes, held = append(sizes, len(requests)), append(held, time.Since(start))

		time.Sleep(batchTime)
		filler.answering(len(requests), q.length(), batchTime)
		for _, r := range requests {
			r.answer(answer{})
		}
	}
	return sizes, held
}

func enqueue(q *queue) *request {
	r := &request{commands: make([]dems.Command, 1), done: make(chan answer, 1)}
	q.add(r)
	return r
}

// startClients starts clients that each send a request a moment after their last answer. The moments differ by 50 µs,
// so even the 64th client is back within batchTime.
func startClients(ctx context.Context, q *queue, count int) {
	for i := range count {
		go func() {
			for wait.For(ctx, time.Duration(i+1)*50*time.Microsecond) {
				select {
				case <-enqueue(q).done:
				case <-ctx.Done():
				}
			}
		}()
	}
}

// fillWait delays a batch briefly for the clients that were just answered. A single client is never delayed.
func TestClientsThatComeBackShareOneBatch(t *testing.T) {
	for _, clients := range []int{1, 2, 64} {
		synctest.Test(t, func(t *testing.T) {
			q := &queue{filled: wait.NewSignal()}
			startClients(t.Context(), q, clients)

			sizes, held := formBatches(t.Context(), q, 20)
			for i := 1; i < len(sizes); i++ { // the first batch has no earlier clients to wait for
				if sizes[i] != clients || held[i] >= batchTime || clients == 1 && held[i] > 0 {
					t.Fatalf("%d clients: sizes %v, held back for %v", clients, sizes, held)
				}
			}
		})
	}
}

// Waiting is useless if requests arrive independently of the answers, so fillWait has to stop doing it most of the
// time. The intervals yield about 36, 4 and 1 requests per batch, and none of them divides batchTime.
func TestRequestsAtTheirOwnPaceSeldomWait(t *testing.T) {
	for _, interval := range []time.Duration{110 * time.Microsecond, 900 * time.Microsecond, 3100 * time.Microsecond} {
		synctest.Test(t, func(t *testing.T) {
			q := &queue{filled: wait.NewSignal()}
			go func() {
				for wait.For(t.Context(), interval) {
					enqueue(q)
				}
			}()

			const batches = 1000
			_, held := formBatches(t.Context(), q, batches)
			var total time.Duration
			for _, one := range held {
				if one > 2*batchTime { // the limit that fillWait sets itself
					t.Fatalf("a batch was held back for %v", one)
				}
				total += one
			}
			if mean := total / batches; mean > batchTime/10 {
				t.Errorf("a request every %v: batches were held back for %v on average", interval, mean)
			}
		})
	}
}
