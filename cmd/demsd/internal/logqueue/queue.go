// Package logqueue keeps a program from waiting for the reader of its output.
//
// It owns the lines that are not written yet, and never changes or reorders them. One goroutine writes while lines
// wait. Nothing can end a write that blocks, so that goroutine may last as long as the process.
package logqueue

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxWaiting is how many bytes may wait before lines are dropped.
	maxWaiting = 1 << 20
	// pieceBytes is how much of a long line is written at once, so that a slow reader shows progress. No line
	// counts for more, so a dump of all stacks leaves room for the lines after it.
	pieceBytes = 32 << 10
	// stallTimeout is how long Flush waits for a reader that takes nothing, and flushTimeout for a slow one.
	stallTimeout = 2 * time.Second
	flushTimeout = 10 * time.Second
)

var errFull = errors.New("the log is not read fast enough")

// Queue is a writer that never waits. Each write is one line. Its methods are safe for concurrent use.
type Queue struct {
	to      io.Writer
	dropped func()
	pieces  atomic.Uint64 // that were written

	mu      sync.Mutex
	lines   [][]byte
	waiting int           // the weight of the lines
	drained chan struct{} // closed when the goroutine ends; nil while none runs
}

// New returns a queue in front of a writer. It calls dropped for each line that finds no room, or whose write fails.
func New(to io.Writer, dropped func()) *Queue { return &Queue{to: to, dropped: dropped} }

// Write adds a line even if the queue is full. It is for a few messages, such as the reason for an exit.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.addLocked(line)
	return len(line), nil
}

// Lossy returns the writer for a log. While the queue is full, it drops lines and returns an error.
func (q *Queue) Lossy() io.Writer { return lossy{q} }

type lossy struct{ queue *Queue }

func (l lossy) Write(line []byte) (int, error) { return l.queue.offer(line) }

func (q *Queue) offer(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.waiting >= maxWaiting {
		q.dropped()
		return 0, errFull
	}
	q.addLocked(line)
	return len(line), nil
}

func weight(line []byte) int { return min(len(line), pieceBytes) }

func (q *Queue) addLocked(line []byte) {
	q.lines = append(q.lines, bytes.Clone(line))
	q.waiting += weight(line)

	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
}

func (q *Queue) drain() {
	for line, found := q.next(); found; line, found = q.next() {
		for piece := range slices.Chunk(line, pieceBytes) {
			if _, err := q.to.Write(piece); err != nil {
				q.dropped()
				break
			}
			q.pieces.Add(1)
		}
	}
}

// next takes the oldest line. If there is none, the goroutine has to end.
func (q *Queue) next() (line []byte, found bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.lines) == 0 {
		close(q.drained)
		q.lines, q.drained = nil, nil
		return nil, false
	}

	line, q.lines[0] = q.lines[0], nil
	q.lines = q.lines[1:]
	q.waiting -= weight(line)
	return line, true
}

// Flush waits until all lines are written, unless the reader stalls or takes too long.
func (q *Queue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}

	for range flushTimeout / stallTimeout {
		before := q.pieces.Load()
		select {
		case <-drained:
			return
		case <-time.After(stallTimeout):
		}
		if q.pieces.Load() == before {
			return
		}
	}
}
