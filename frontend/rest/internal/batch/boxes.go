package batch

import (
	"context"
	"sync"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/wait"
)

// line is a line that has been read and parsed. If both err and browse are nil, it is an operation, and its command is
// the next one in lines.commands.
type line struct {
	number int
	err    error // the error with which the line is answered
	browse *dems.Browse
}

// lines are consecutive lines of a stream. Their commands are stored in a separate slice without gaps, so the commands
// before and after an invalid line can still be sent to the cluster together.
type lines struct {
	all      []line
	commands []dems.Command
	bytes    int // the total size of the commands' lines
}

// inbox is the bounded queue from the lineReader to the lineExecutor, which takes all waiting lines each time.
type inbox struct {
	filled, emptied wait.Signal

	mu       sync.Mutex
	waiting  lines
	isClosed bool
}

func newInbox() *inbox { return &inbox{filled: wait.NewSignal(), emptied: wait.NewSignal()} }

// put adds l, and command unless that is nil. bytes counts towards maxWaitingBytes. put then waits until there is room
// for another line, or ctx is done.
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

// close records that no more lines will be added.
func (b *inbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.isClosed = true
	b.filled.Set()
}

// take waits for lines, and returns all that are queued. used is the result of the previous call, whose memory the
// inbox reuses. take returns no lines if the inbox is closed and empty, in which case isOver is true, or if ctx is
// done.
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

// answerPieces is the pool of buffers that all outboxes share.
var answerPieces = sync.Pool{New: func() any { return new([api.PieceBytes]byte) }}

// outbox is the queue of encoded answers from the lineExecutor to stream.write. It holds at most MaxAnswerBytes, and
// allocates buffers only for the bytes that are waiting.
type outbox struct {
	filled, emptied wait.Signal
	full            wait.Signal // set whenever put has to wait

	mu       sync.Mutex
	pieces   [][]byte // buffers from answerPieces
	isClosed bool
}

func newOutbox(full wait.Signal) *outbox {
	return &outbox{filled: wait.NewSignal(), emptied: wait.NewSignal(), full: full}
}

// put adds data, and waits for room as needed. If ctx is done first, it drops the remaining data.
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

// copyIn adds as much of data as fits, and returns the number of bytes added.
func (b *outbox) copyIn(data []byte) (count int) {
	b.mu.Lock()
	defer b.mu.Unlock()

	const maxPieces = MaxAnswerBytes/api.PieceBytes - 1 // drain may hold one more while sending it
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

// close records that no more bytes will be added.
func (b *outbox) close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.isClosed = true
	b.filled.Set()
}

// drain calls send for each piece, until the outbox is closed and empty. It calls flush whenever the outbox is empty.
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
