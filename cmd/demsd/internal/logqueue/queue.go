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
	// groupBytes is how much of short lines is written at once. A pipe keeps so many bytes together, so the lines of
	// several processes do not mix.
	groupBytes = 4096
	// gatherPause is how long the writer waits for more lines before it ends. So a busy log needs few system calls.
	gatherPause = 2 * time.Millisecond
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

// next takes the oldest line, and those after it that fit into groupBytes. If there is none, the goroutine has to end.
func (q *Queue) next() (group []byte, lines int, isLast bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.lines) == 0 {
		close(q.drained)
		q.lines, q.drained = nil, nil
		return nil, 0, true
	}

	for size := 0; lines < len(q.lines); lines++ {
		if size += len(q.lines[lines]); lines > 0 && size > groupBytes {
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
