package handshakes

import (
	"container/list"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// backlogPause delays the freeing of turns while requests are piling up. It is a fixed delay, so some new connections
// are admitted even if the backlog never clears.
const backlogPause = 200 * time.Millisecond

// staleAfter is the wait after which a page starts to doubt its connection, and soon opens another.
const staleAfter = 2 * time.Second

var errNoTurn = errors.New("no turn for a handshake")

// turns limits the number of handshakes that the server computes concurrently. A turn is the permission to compute one.
//
// A turn ends as soon as the server has computed its reply to the ClientHello. It never waits for the client, which may
// be far away or stalled. But new customers must not be admitted faster than the server can serve the earlier ones. So
// an ended turn isn't freed directly. Instead, end writes a byte to an OS pipe, and recycle frees the turn when it
// reads that byte. Go handles pipes and sockets in the order in which they became ready, so this happens only after
// everything that clients and nodes had already sent has been read.
type turns struct {
	config  *Config
	waiting *atomic.Int64
	// ended is the writing end of the pipe, and returned is its reading end.
	ended    io.WriteCloser
	returned io.ReadCloser

	mu    sync.Mutex
	taken int
	queue list.List // of *waiter, the oldest first; empty unless all turns are taken
}

type waiter struct {
	since   time.Time
	hasTurn chan struct{} // closed under turns.mu
}

// newPipe is replaced in tests that run in virtual time.
var newPipe = func() (io.ReadCloser, io.WriteCloser, error) { return os.Pipe() }

func newTurns(config *Config, waiting *atomic.Int64) (t *turns, err error) {
	t = &turns{config: config, waiting: waiting}
	t.returned, t.ended, err = newPipe()
	return t, err
}

// await waits for a turn. After a success, the caller has to call end.
func (t *turns) await(ctx context.Context) (err error) {
	place := t.join()
	if place == nil {
		return nil
	}
	hasTurn := place.Value.(*waiter).hasTurn

	t.waiting.Add(1)
	defer t.waiting.Add(-1)
	select {
	case <-hasTurn:
		return nil
	case <-time.After(t.config.Patience):
		err = errNoTurn
	case <-ctx.Done():
		err = ctx.Err()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-hasTurn: // it has come meanwhile, and would otherwise never be freed
		return nil
	default:
		t.queue.Remove(place)
		return err
	}
}

// join takes a turn and returns nil, or else returns a new place in the queue.
func (t *turns) join() *list.Element {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.taken < t.config.Turns {
		t.taken++
		return nil
	}
	return t.queue.PushBack(&waiter{since: time.Now(), hasTurn: make(chan struct{})})
}

func (t *turns) end() {
	_, _ = t.ended.Write([]byte{0}) // it fails only after close
}

// recycle frees the turns that have ended, until close is called.
func (t *turns) recycle() {
	defer t.returned.Close()
	ended := make([]byte, t.config.Turns)
	for {
		count, err := t.returned.Read(ended)
		if err != nil {
			return
		}
		if t.config.IsBacklogged() {
			time.AfterFunc(backlogPause, func() { t.free(count) })
		} else {
			t.free(count)
		}
	}
}

// free passes count turns on to waiting connections, normally the oldest.
//
// While the server is full, each handshake displaces a visitor who will come back, so the queue may never get shorter.
// In order of arrival, every client would then be served after it has given up. So the newest go first.
func (t *turns) free(count int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for ; count > 0 && t.queue.Len() > 0; count-- {
		next := t.queue.Front()
		if time.Since(next.Value.(*waiter).since) > staleAfter && t.config.IsFull() {
			next = t.queue.Back()
		}
		close(t.queue.Remove(next).(*waiter).hasTurn)
	}
	t.taken -= count
}

func (t *turns) close() { _ = t.ended.Close() } // a second call fails, and does no harm

// turnConn is a connection that ends its turn at the server's first write, which is the reply to the ClientHello.
type turnConn struct {
	net.Conn
	turns *turns // nil unless it has a turn; only the handshake sets it
}

func (c *turnConn) Write(data []byte) (int, error) {
	c.endTurn()
	return c.Conn.Write(data)
}

// NetConn returns the underlying connection, as tls.Conn does.
func (c *turnConn) NetConn() net.Conn { return c.Conn }

func (c *turnConn) endTurn() {
	if c.turns != nil {
		c.turns.end()
		c.turns = nil
	}
}
