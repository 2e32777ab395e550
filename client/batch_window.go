package client

import (
	"io"
	"net/http"
	"sync"
)

const (
	// windowLines and windowBytes bound the unanswered lines of a batch. They are several times what
	// a front end works on at once, so that it never waits for lines.
	windowLines = 16384
	windowBytes = 4 << 20
	// pieceBytes is the request size at which no more lines are sent until the response begins. A proxy may be
	// buffering the whole request, and nginx accepts only 1 MiB by default.
	pieceBytes = 768 << 10
)

// window holds the lines of a batch that have no response yet, so that they can be sent again if the stream breaks. The
// source (the goroutine that reads the caller's input) adds lines, a batchBody sends them, and each response removes
// the first one.
type window struct {
	mu       sync.Mutex
	changed  sync.Cond // signals a new line, or a change to a flag of the window or of its batchBody
	hasRoom  sync.Cond
	lines    []batchLine
	bytes    int
	removed  int // lines before lines[0]
	last     int // number of the last line that was added
	ended    bool
	err      error // the error with which the source ended
	isClosed bool
}

func newWindow() *window {
	w := &window{}
	w.changed.L, w.hasRoom.L = &w.mu, &w.mu
	return w
}

// add waits for room and adds a line. It reports false if the window is closed.
func (w *window) add(line batchLine) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	for !w.isClosed && (len(w.lines) >= windowLines || w.bytes >= windowBytes) {
		w.hasRoom.Wait()
	}
	if w.isClosed {
		return false
	}

	w.lines = append(w.lines, line)
	w.bytes += len(line.text)
	w.last = line.number
	w.changed.Broadcast()
	return true
}

// update calls change with the mutex held, and wakes the goroutines that wait for a batchBody's flags to change.
func (w *window) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	change()
	w.changed.Broadcast()
}

// end notes that the source has no more lines.
func (w *window) end(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.ended, w.err = !w.isClosed, err // if close stopped the source, it may not have reached the end of its input
	w.changed.Broadcast()
}

// close wakes all waiting goroutines. No line is added afterwards.
func (w *window) close() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.isClosed = true
	w.changed.Broadcast()
	w.hasRoom.Broadcast()
}

// await waits until a line is unanswered, the source has ended, or the window is closed.
func (w *window) await() (pending, ended bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for len(w.lines) == 0 && !w.ended && !w.isClosed {
		w.changed.Wait()
	}
	return len(w.lines) > 0, w.ended, w.err
}

// first returns the first unanswered line. If there is none, only its number is set.
func (w *window) first() batchLine {
	w.mu.Lock()
	defer w.mu.Unlock()

	if len(w.lines) == 0 {
		return batchLine{number: w.last + 1}
	}
	return w.lines[0]
}

// batchBody is the body of one request. It begins with the first unanswered line. The window's mutex
// guards its fields.
type batchBody struct {
	window    *window
	sent      int    // the index of the next line to send, counted from the start of the batch
	rest      string // the unsent part of the current line
	bytes     int    // the total size of this request's lines so far, including the current one
	isDuplex  bool   // the response has begun, so any number of lines may follow
	isLeaving bool   // the body ends as soon as it has nothing to send
	hasEnded  bool
	isClosed  bool
}

// Read implements io.Reader. It waits for lines.
func (b *batchBody) Read(buffer []byte) (int, error) {
	w := b.window
	w.mu.Lock()
	defer w.mu.Unlock()

	for !b.isClosed {
		count := w.fillLocked(b, buffer)
		if count > 0 || len(buffer) == 0 {
			return count, nil
		}
		if b.isLeaving || w.ended && b.sent == w.removed+len(w.lines) {
			b.hasEnded = true
			return 0, io.EOF
		}
		w.changed.Wait()
	}
	return 0, http.ErrBodyReadAfterClose
}

// fillLocked copies as much as b may send now into buffer, and returns the number of bytes.
func (w *window) fillLocked(b *batchBody, buffer []byte) (count int) {
	for count < len(buffer) && !b.hasEnded {
		if b.rest == "" {
			next := b.sent - w.removed
			if next == len(w.lines) || !b.isDuplex && b.bytes >= pieceBytes {
				break
			}
			b.rest = w.lines[next].text
			b.bytes += len(b.rest)
			b.sent++
		}

		copied := copy(buffer[count:], b.rest)
		b.rest = b.rest[copied:]
		count += copied
	}
	return count
}

// Close implements io.Closer. Nothing is sent afterwards.
func (b *batchBody) Close() error {
	b.window.update(func() { b.isClosed = true })
	return nil
}

// progress returns how many lines of the batch have been sent, and how many answered.
func (b *batchBody) progress() (sent, answered int) {
	b.window.mu.Lock()
	defer b.window.mu.Unlock()
	return b.sent, b.window.removed
}

// remove removes the first line, which has been answered. It reports false if that was not sent.
func (b *batchBody) remove() (batchLine, bool) {
	w := b.window
	w.mu.Lock()
	defer w.mu.Unlock()

	if b.sent == w.removed {
		return batchLine{}, false
	}

	line := w.lines[0]
	w.lines[0] = batchLine{}
	w.lines = w.lines[1:]
	w.bytes -= len(line.text)
	w.removed++

	// Wake the source only once a quarter of the window is free, so that it adds many lines each time.
	if len(w.lines) <= windowLines*3/4 && w.bytes <= windowBytes*3/4 {
		w.hasRoom.Signal()
	}
	return line, true
}
