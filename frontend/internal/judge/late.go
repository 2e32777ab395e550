package judge

import (
	"context"
	"errors"
	"sync"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
)

// lateLimit is how many requests to one node may continue after their reads were decided. It keeps work from piling up
// on a slow node. It applies to each kind of read, because frequent reads would otherwise hide the results of rare ones.
const lateLimit = 4

// ErrDecided is the cause with which a read cancels its context once it has the majority's result.
var ErrDecided = errors.New("a majority has decided the read")

// Linger returns the context for a request to n, on behalf of read. It ends with ctx, the context of read. But if the
// cause is ErrDecided, it lasts for up to members.NodeTimeout longer. Otherwise, the results of the slowest node would
// never be compared. Only the fields of read that identify its kind are needed.
//
// The caller must call cancel when the request is over.
func (j *Judge) Linger(ctx context.Context, n *members.Node, read cluster.Read) (request context.Context, cancel func()) {
	kind := kindOf(n.Name(), &read)
	request, end := j.workers.Bind(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		defer end()
		if errors.Is(context.Cause(ctx), ErrDecided) && j.late.begin(kind) {
			defer j.late.end(kind)
			wait.For(request, members.NodeTimeout)
		}
	})
	return request, func() {
		stop()
		end()
	}
}

// lateRequests counts the requests of each kind that Linger is keeping open.
type lateRequests struct {
	mu   sync.Mutex
	open map[kindOfRead]int
}

// begin counts a request. It reports false if its kind has reached lateLimit.
func (l *lateRequests) begin(kind kindOfRead) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open[kind] == lateLimit {
		return false
	}
	l.open[kind]++
	return true
}

func (l *lateRequests) end(kind kindOfRead) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[kind]--
	if l.open[kind] == 0 {
		delete(l.open, kind)
	}
}
