package judge

import (
	"context"
	"errors"
	"sync"

	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// lateLimit is how many requests to one node may continue after their reads were decided. It keeps work from piling up
// on a slow node.
const lateLimit = 4

// ErrDecided is the cause with which a read cancels its context once it has the majority's result.
var ErrDecided = errors.New("a majority has decided the read")

// Linger returns the context for a request to n, on behalf of the read whose context is read. It ends with read. But if
// the cause is ErrDecided, it lasts for up to members.NodeTimeout longer. Otherwise, the results of the slowest node
// would never be compared.
//
// The caller must call cancel when the request is over.
func (j *Judge) Linger(read context.Context, n *members.Node) (request context.Context, cancel func()) {
	request, end := j.workers.Bind(context.WithoutCancel(read))
	stop := context.AfterFunc(read, func() {
		defer end()
		if errors.Is(context.Cause(read), ErrDecided) && j.late.begin(n) {
			defer j.late.end(n)
			wait.For(request, members.NodeTimeout)
		}
	})
	return request, func() {
		stop()
		end()
	}
}

// lateRequests counts the requests to each node that Linger is keeping open.
type lateRequests struct {
	mu   sync.Mutex
	open map[*members.Node]int
}

// begin counts a request to n. It reports false if n has reached lateLimit.
func (l *lateRequests) begin(n *members.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open[n] == lateLimit {
		return false
	}
	l.open[n]++
	return true
}

func (l *lateRequests) end(n *members.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[n]--
	if l.open[n] == 0 {
		delete(l.open, n)
	}
}
