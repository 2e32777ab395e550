package handshakes

import (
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

const (
	// unfinishedPerTurn limits the unfinished handshakes of a full server. It allows for distant clients.
	unfinishedPerTurn = 16
	// stalledAfter is when a handshake that waits for its client no longer counts, so that a few can't keep all others out.
	stalledAfter = 2 * time.Second
)

var (
	errNoTurn = errors.New("no turn for a handshake")
	errFull   = errors.New("no memory for the connection")
)

// limiter limits the number of handshakes that the server computes concurrently. A turn is the permission to compute
// one.
//
// A turn ends as soon as the server has computed its reply to the ClientHello. It never waits for the client, which may
// be far away or stalled. But new customers must not be admitted faster than the server can serve the earlier ones. So
// an ended turn isn't freed directly. Instead, end writes a byte to an OS pipe, and recycle frees the turn when it
// reads that byte. Go handles pipes and sockets in the order in which they became ready, so this happens only after
// everything that clients and nodes had already sent has been read.
type limiter struct {
	config     *Config
	waiting    *atomic.Int64
	unfinished atomic.Int64  // see admit
	taken      chan struct{} // a semaphore; Go wakes blocked senders in the order of their arrival
	// ended is the writing end of the pipe, and returned is its reading end.
	ended    io.WriteCloser
	returned io.ReadCloser
}

// newPipe is replaced in tests that run in virtual time.
var newPipe = func() (io.ReadCloser, io.WriteCloser, error) { return os.Pipe() }

func newLimiter(config *Config, waiting *atomic.Int64) (l *limiter, err error) {
	l = &limiter{config: config, waiting: waiting, taken: make(chan struct{}, config.Turns)}
	l.returned, l.ended, err = newPipe()
	return l, err
}

// admit counts a handshake as unfinished until the first call of finish. It fails if the server is full, and has enough
// of those.
//
// On a full server, each handshake displaces a visitor who will come back, so a queue would never get shorter. Pages
// would wait in silence, open second connections, and be displaced before they have ordered. A closed connection costs
// little, and makes a page pause before it retries.
func (l *limiter) admit() (finish func(), err error) {
	if l.rejects() {
		return nil, errFull
	}
	l.unfinished.Add(1)
	return sync.OnceFunc(func() { l.unfinished.Add(-1) }), nil
}

func (l *limiter) rejects() bool {
	return l.unfinished.Load() >= int64(unfinishedPerTurn*l.config.Turns) && l.config.IsFull()
}

// await waits for a turn. After a success, the caller has to call end.
func (l *limiter) await(ctx context.Context) error {
	select {
	case l.taken <- struct{}{}: // the usual case needs no timer
		return nil
	default:
	}

	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	select {
	case l.taken <- struct{}{}:
		return nil
	case <-time.After(l.config.Patience):
		return errNoTurn
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *limiter) end() {
	_, _ = l.ended.Write([]byte{0}) // it fails only after close
}

// recycle frees the turns that have ended, until close is called.
func (l *limiter) recycle() {
	defer l.returned.Close()
	ended := make([]byte, cap(l.taken))
	for {
		count, err := l.returned.Read(ended)
		if err != nil {
			return
		}
		if l.config.IsBacklogged() {
			time.AfterFunc(backlogPause, func() { l.free(count) })
		} else {
			l.free(count)
		}
	}
}

func (l *limiter) free(count int) {
	for range count {
		<-l.taken
	}
}

func (l *limiter) close() { _ = l.ended.Close() } // a second call fails, and does no harm

// turnConn is a connection that ends its turn at the server's first write, which is the reply to the ClientHello.
type turnConn struct {
	net.Conn
	limiter *limiter // nil unless it has a turn; only the handshake sets it
}

func (c *turnConn) Write(data []byte) (int, error) {
	c.endTurn()
	return c.Conn.Write(data)
}

// NetConn returns the underlying connection, as tls.Conn does.
func (c *turnConn) NetConn() net.Conn { return c.Conn }

func (c *turnConn) endTurn() {
	if c.limiter != nil {
		c.limiter.end()
		c.limiter = nil
	}
}
