package handshakes

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// backlogPause is how much longer turns last while requests pile up. So some connections get in whatever else goes on.
const backlogPause = 200 * time.Millisecond

var errNoTurn = errors.New("no turn for a handshake")

// turns bounds the handshakes that the server computes at once.
//
// A turn never waits for its client, who may be far away or stall. It ends when the server has computed its answer. But
// new buyers must not come in faster than the server gets through with those before them. So a turn that has ended
// returns as a byte through a pipe. Go reads pipes and sockets in the order in which they became ready, so the byte
// waits behind all that clients and nodes have sent so far.
type turns struct {
	config   *Config
	taken    chan struct{} // Go wakes its senders in the order of their arrival
	ended    io.WriteCloser
	returned io.ReadCloser
}

// newPipe is replaced in tests that run in virtual time.
var newPipe = func() (io.ReadCloser, io.WriteCloser, error) { return os.Pipe() }

func newTurns(config *Config) (t *turns, err error) {
	t = &turns{config: config, taken: make(chan struct{}, config.Turns)}
	t.returned, t.ended, err = newPipe()
	return t, err
}

// await waits for a turn. After a success, the caller has to call end.
func (t *turns) await(ctx context.Context) error {
	select {
	case t.taken <- struct{}{}: // the usual case needs no timer
		return nil
	default:
	}

	t.config.Waiting.Add(1)
	defer t.config.Waiting.Add(-1)
	select {
	case t.taken <- struct{}{}:
		return nil
	case <-time.After(t.config.Patience):
		return errNoTurn
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *turns) end() {
	_, _ = t.ended.Write([]byte{0}) // it fails only after close
}

// recycle frees the turns that have ended, until close is called.
func (t *turns) recycle() {
	defer t.returned.Close()
	ended := make([]byte, cap(t.taken))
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

func (t *turns) free(count int) {
	for range count {
		<-t.taken
	}
}

func (t *turns) close() { _ = t.ended.Close() } // a second call fails, and does no harm

// turnConn is a connection whose turn ends with the server's answer to the ClientHello.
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
