package members

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"dems/frontend/internal/work"
)

// Queues keeps a queue of items for each node, and sends them in groups. Each node gets one request at a time, and a
// slow node does not delay the others. A node's goroutine runs only while its queue has items.
type Queues[T any] struct {
	Workers *work.Group
	Limit   int // items that may wait for one node
	// Evict returns waiting, a full queue, with room for item. If Evict is nil, a full queue rejects new items.
	Evict func(waiting []T, item T) []T
	// Next splits waiting into the items of the next request, and those that stay in the queue. request is empty if
	// nothing is worth sending.
	Next func(waiting []T) (request, rest []T)
	// Send sends request to n, and returns when the call is over.
	Send func(ctx context.Context, n *Node, request []T)

	mu     sync.Mutex
	queues map[*Node]*nodeQueue[T]
}

type nodeQueue[T any] struct {
	waiting []T
	sending bool // a goroutine is running drain for this queue
}

// Add queues item for n. It reports false if the queue is full and item was rejected.
func (q *Queues[T]) Add(n *Node, item T) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.queues[n]
	if queue == nil {
		if q.queues == nil {
			q.queues = map[*Node]*nodeQueue[T]{}
		}
		queue = &nodeQueue[T]{}
		q.queues[n] = queue
	}
	if len(queue.waiting) >= q.Limit {
		if q.Evict == nil {
			return false
		}
		queue.waiting = q.Evict(queue.waiting, item)
	}
	queue.waiting = append(queue.waiting, item)
	if !queue.sending {
		queue.sending = q.Workers.Start(func(ctx context.Context) { q.drain(ctx, n, queue) })
	}
	return true
}

// drain sends the items in queue to n until none are left.
func (q *Queues[T]) drain(ctx context.Context, n *Node, queue *nodeQueue[T]) {
	for {
		runtime.Gosched() // lets other goroutines add their items first, so that requests are fewer and fuller

		q.mu.Lock()
		request, rest := q.Next(queue.waiting)
		queue.waiting = rest
		queue.sending = len(request) > 0 && ctx.Err() == nil
		sending := queue.sending
		q.mu.Unlock()
		if !sending {
			return
		}
		q.Send(ctx, n, request)
	}
}

// Waiting returns the items that are queued for n, the oldest first.
func (q *Queues[T]) Waiting(n *Node) []T {
	q.mu.Lock()
	defer q.mu.Unlock()

	if queue := q.queues[n]; queue != nil {
		return slices.Clone(queue.waiting)
	}
	return nil
}
