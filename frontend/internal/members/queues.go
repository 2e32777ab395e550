package members

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"dems/frontend/internal/work"
)

// Queues holds what waits to be sent to each node. A node gets one request at a time, and no
// node waits for another. A goroutine for a node runs only while something waits for it.
type Queues[T any] struct {
	Workers *work.Group
	Limit   int // items that may wait for one node
	// Evict makes room in a full queue. Without it, a full queue takes nothing.
	Evict func(waiting []T, item T) []T
	// Next splits a queue into the next request, which is empty if nothing is worth sending, and
	// the rest.
	Next func(waiting []T) (request, rest []T)
	Send func(ctx context.Context, n *Node, request []T)

	mu     sync.Mutex
	queues map[*Node]*nodeQueue[T]
}

type nodeQueue[T any] struct {
	waiting []T
	sending bool // a goroutine sends what waits
}

// Add has an item sent to a node. It reports false if too many wait.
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

// drain sends what waits for a node until nothing does.
func (q *Queues[T]) drain(ctx context.Context, n *Node, queue *nodeQueue[T]) {
	for {
		runtime.Gosched() // goroutines that are about to add something go first, so requests are fewer and fuller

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

// Waiting returns what waits for a node, the oldest first.
func (q *Queues[T]) Waiting(n *Node) []T {
	q.mu.Lock()
	defer q.mu.Unlock()

	if queue := q.queues[n]; queue != nil {
		return slices.Clone(queue.waiting)
	}
	return nil
}
