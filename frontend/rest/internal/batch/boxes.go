package batch

import (
	"context"
	"sync"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/wait"
)

// line is a line of a batch that has been read. It stands for the next command, unless a field says
// otherwise.
type line struct {
	number int
	err    error // its answer
	browse *dems.Browse
}

// lines are consecutive lines of a batch. Their commands lie side by side, so a line that is refused
// does not divide a batch.
type lines struct {
	all      []line
	commands []dems.Command
	bytes    int // of their text
}

// inbox passes lines from one goroutine to another, all that wait at once.
type inbox struct {
	filled, emptied wait.Signal

	mu       sync.Mutex
	waiting  lines
	isClosed bool
}

func newInbox() *inbox { return &inbox{filled: wait.NewSignal(), emptied: wait.NewSignal()} }

// put adds a line of some bytes, and its command unless that is nil. Then it waits until there is room
// for another, or ctx ends.
func (b *inbox) put(ctx context.Context, l line, command *dems.Command, bytes int) {
	b.mu.Lock()
	b.waiting.all = append(b.waiting.all, l)
	if command != nil {
		b.waiting.commands = append(b.waiting.commands, *command)
	}
	b.waiting.bytes += bytes
	isFirst, isFull := len(b.waiting.all) == 1, b.isFullLocked()
	b.mu.Unlock()

	if isFirst {
		b.filled.Set()
	}
	for isFull && await(ctx, b.emptied) {
		b.mu.Lock()
		isFull = b.isFullLocked()
		b.mu.Unlock()
	}
}

func (b *inbox) isFullLocked() bool {
	return len(b.waiting.all) >= maxWaitingLines || b.waiting.bytes >= maxWaitingBytes
}

// close notes that no more lines come.
func (b *inbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.isClosed = true
	b.filled.Set()
}

// take waits for lines and exchanges them for used ones, whose memory it fills next. It returns no
// lines after the last, and then reports that, or if ctx ends.
func (b *inbox) take(ctx context.Context, used lines) (taken lines, isOver bool) {
	clear(used.all)
	clear(used.commands)
	taken = lines{all: used.all[:0], commands: used.commands[:0]}

	for {
		b.mu.Lock()
		taken, b.waiting = b.waiting, taken
		isClosed := b.isClosed
		b.mu.Unlock()

		if len(taken.all) > 0 {
			b.emptied.Set()
			return taken, false
		}
		if isClosed || !await(ctx, b.filled) {
			return taken, isClosed
		}
	}
}

// await waits for a signal. It reports false if ctx ends first.
func await(ctx context.Context, signal wait.Signal) bool {
	select {
	case <-signal:
		return true
	case <-ctx.Done():
		return false
	}
}

// answerPieces are the memory of all outboxes.
var answerPieces = sync.Pool{New: func() any { return new([api.PieceBytes]byte) }}

// outbox passes at most MaxAnswerBytes from one goroutine to another. It takes memory only for the
// bytes that wait.
type outbox struct {
	filled, emptied wait.Signal
	full            wait.Signal // set whenever put has to wait

	mu       sync.Mutex
	pieces   [][]byte // of answerPieces
	isClosed bool
}

func newOutbox(full wait.Signal) *outbox {
	return &outbox{filled: wait.NewSignal(), emptied: wait.NewSignal(), full: full}
}

// put adds bytes, and waits for room as needed. It gives up when ctx ends.
func (b *outbox) put(ctx context.Context, data []byte) {
	for len(data) > 0 {
		data = data[b.copyIn(data):]
		b.filled.Set()
		if len(data) == 0 {
			return
		}

		b.full.Set()
		if !await(ctx, b.emptied) {
			return
		}
	}
}

// copyIn adds as many bytes as there is room for.
func (b *outbox) copyIn(data []byte) (count int) {
	b.mu.Lock()
	defer b.mu.Unlock()

	const maxPieces = MaxAnswerBytes/api.PieceBytes - 1 // another is being sent
	for count < len(data) {
		if n := len(b.pieces); n == 0 || len(b.pieces[n-1]) == api.PieceBytes {
			if n == maxPieces {
				break
			}
			b.pieces = append(b.pieces, answerPieces.Get().(*[api.PieceBytes]byte)[:0])
		}

		last := &b.pieces[len(b.pieces)-1]
		copied := copy((*last)[len(*last):api.PieceBytes], data[count:])
		*last = (*last)[:len(*last)+copied]
		count += copied
	}
	return count
}

// close notes that no more bytes come.
func (b *outbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.isClosed = true
	b.filled.Set()
}

// drain sends pieces until the outbox is closed and empty. It calls flush whenever none is left.
func (b *outbox) drain(ctx context.Context, send func([]byte) error, flush func() error) error {
	for {
		piece, isClosed := b.next()
		if piece != nil {
			if err := send(piece); err != nil {
				return err
			}
			answerPieces.Put((*[api.PieceBytes]byte)(piece[:api.PieceBytes]))
			continue
		}

		if err := flush(); err != nil || isClosed {
			return err
		}
		if !await(ctx, b.filled) {
			return ctx.Err()
		}
	}
}

// next removes the first piece, if there is one.
func (b *outbox) next() (piece []byte, isClosed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if len(b.pieces) > 0 {
		piece = b.pieces[0]
		b.pieces[0] = nil
		b.pieces = b.pieces[1:]
		b.emptied.Set()
	}
	return piece, b.isClosed
}
