// Package logqueue buffers a program's output, so that a slow or stalled reader never blocks the program.
//
// It owns the lines that have not been written yet, and never changes or reorders them. One goroutine runs while lines
// are queued, and writes them. A blocked write cannot be cancelled, so that goroutine may last as long as the process.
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
	// pieceBytes is the largest single write. A longer line is written in pieces, so that Flush can see a slow reader
	// make progress. It is also the most that one line counts towards maxWaiting, so that a dump of all goroutines'
	// stacks does not cause the following lines to be dropped.
	pieceBytes = 32 << 10
	// groupBytes is the size up to which short lines are combined into one write. Writes of this size to a pipe are
	// atomic (PIPE_BUF), so the lines of several processes do not mix.
	groupBytes = 4096
	// gatherPause is how long the goroutine waits for more lines when the queue is empty, before it exits. The lines
	// that arrive meanwhile are written together, so a busy log needs few system calls.
	gatherPause = 2 * time.Millisecond
	// stallTimeout is how long Flush waits for a reader that makes no progress, and flushTimeout is how long it waits
	// in total.
	stallTimeout = 2 * time.Second
	flushTimeout = 10 * time.Second
)

var errFull = errors.New("the log is not read fast enough")

// Queue is a writer that never blocks. It treats each write as one line. Its methods are safe for concurrent use.
type Queue struct {
	to      io.Writer
	dropped func()
	pieces  atomic.Uint64 // the number of successful writes, by which Flush detects progress

	mu      sync.Mutex
	lines   [][]byte
	waiting int           // the sum of weight(line) over lines
	drained chan struct{} // closed when drain returns; nil while drain is not running
}

// New returns a queue that passes its lines on to the given writer. It calls dropped for each line that is lost because
// the queue is full or a write fails.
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

// weight returns how many bytes line counts towards maxWaiting.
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
	for {
		group, lines, isLast := q.next()
		if lines == 0 {
			return
		}
		if !q.write(group) {
			for range lines {
				q.dropped()
			}
		}
		if isLast {
			time.Sleep(gatherPause)
		}
	}
}

// write reports whether it has written group.
func (q *Queue) write(group []byte) bool {
	for piece := range slices.Chunk(group, pieceBytes) {
		if _, err := q.to.Write(piece); err != nil {
			return false
		}
		q.pieces.Add(1)
	}
	return true
}

// next removes the oldest line from the queue, and as many following lines as fit into groupBytes, and returns them as
// group. isLast reports whether the queue is now empty. If it was empty already, next closes q.drained and returns no
// lines, and drain must then return.
func (q *Queue) next() (group []byte, lines int, isLast bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.lines) == 0 {
		close(q.drained)
		q.lines, q.drained = nil, nil
		return nil, 0, true
	}

	for size := 0; lines < len(q.lines); lines++ {
		size += len(q.lines[lines])
		if lines > 0 && size > groupBytes {
			break
		}
		q.waiting -= weight(q.lines[lines])
	}
	group = bytes.Join(q.lines[:lines], nil)
	clear(q.lines[:lines])
	q.lines = q.lines[lines:]
	return group, lines, len(q.lines) == 0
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
