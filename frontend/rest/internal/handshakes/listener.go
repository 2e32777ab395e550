// Package handshakes lets new TLS connections in, in the order of their arrival.
//
// A handshake costs more than an order. If a crowd's handshakes all advanced together, the first buyer would wait as long
// as the last, and requests on open connections would wait behind all of them. So a connection waits for a turn between
// its ClientHello and the answer to it. The package never reads a request.
//
// One goroutine accepts, one frees turns, and each handshake has one. That ends before the server's begins, so the large stack that
// cryptography needs does not stay with the connection.
package handshakes

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/network/connlimit"

	"github.com/pires/go-proxyproto"
)

// crowdFactor lengthens Config.Timeout in a crowd, whose packets are lost and sent again more often.
const crowdFactor = 4

// isProxyHeader reports whether first, the first bytes of a connection, begin either version of the PROXY protocol.
func isProxyHeader(first []byte) bool {
	return bytes.HasPrefix(proxyproto.SIGV1, first) || bytes.HasPrefix(proxyproto.SIGV2, first)
}

// Config configures a listener. All fields are required.
type Config struct {
	TLS *tls.Config
	// Turns is how many handshakes the server computes at once, and Patience how long a connection waits for that.
	Turns    int
	Patience time.Duration
	// Waiting counts the connections that wait for a turn.
	Waiting *atomic.Int64
	// IsBacklogged reports whether requests pile up. Then turns last longer.
	IsBacklogged func() bool
	// Timeout is how long a client may take for its ClientHello, and again for the rest of its handshake.
	Timeout time.Duration
	// Note is the server's ConnState. It learns of a connection when it arrives, and as active while it waits for its turn.
	Note func(net.Conn, http.ConnState)
	// NoTurn and TooSlow are called for each connection that is closed for that reason.
	NoTurn, TooSlow func()
	Logger          *slog.Logger
}

type listener struct {
	net.Listener
	config   Config
	secure   *tls.Config
	turns    *turns
	warnings *connlimit.Warnings
	results  chan result
	pending  atomic.Int64 // connections that have not finished their handshake

	open    context.Context
	close   context.CancelFunc
	running sync.WaitGroup
}

// result is what Accept returns.
type result struct {
	conn net.Conn
	err  error
}

// arrival is one connection during its handshake. It is in the handshake's context.
type arrival struct {
	conn  *tls.Conn
	plain *turnConn // under conn
}

type arrivalKey struct{}

// healthCheckConn is a connection that may be a load balancer's health check. That needs no turn: if it waited behind a crowd, the
// balancer would drop all servers.
type healthCheckConn interface{ IsCheck() bool }

// Listen returns a listener whose connections are of type *tls.Conn, and past their handshake.
func Listen(inner net.Listener, config Config) (_ net.Listener, err error) {
	l := &listener{Listener: inner, config: config, secure: config.TLS.Clone(), results: make(chan result)}
	if l.turns, err = newTurns(&l.config); err != nil {
		return nil, err
	}

	l.warnings = &connlimit.Warnings{Logger: config.Logger}
	l.secure.GetConfigForClient = l.awaitTurn
	l.open, l.close = context.WithCancel(context.Background())
	l.running.Go(l.acceptAll)
	l.running.Go(l.turns.recycle)
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case next := <-l.results:
		return next.conn, next.err
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Close also ends the handshakes. None of their requests has been read.
func (l *listener) Close() error {
	defer l.running.Wait()
	l.close()
	l.turns.close()
	return l.Listener.Close()
}

func (l *listener) acceptAll() {
	for l.open.Err() == nil {
		plain, err := l.Listener.Accept()
		if err != nil {
			l.deliver(result{err: err}) // the server pauses, or closes the listener
			continue
		}

		a := &arrival{plain: &turnConn{Conn: plain}}
		a.conn = tls.Server(a.plain, l.secure)
		l.config.Note(a.conn, http.StateNew)
		l.pending.Add(1)
		l.running.Go(func() { l.admit(a) })
	}
}

// deliver reports whether Accept has taken next.
func (l *listener) deliver(next result) bool {
	select {
	case l.results <- next:
		return true
	case <-l.open.Done():
		return false
	}
}

// admit shakes hands, and then passes the connection to the server or closes it.
func (l *listener) admit(a *arrival) {
	defer l.pending.Add(-1)
	conn, err := a.conn, l.handshake(a)
	a.plain.endTurn() // if it has failed before its answer

	record, isNoTLS := errors.AsType[tls.RecordHeaderError](err) // the server tells a client that speaks plain HTTP
	if isNoTLS && isProxyHeader(record.RecordHeader[:]) {
		l.warnings.Log(time.Hour, "a PROXY header was rejected; if it comes from your load balancer, list its address "+
			"in --proxy-protocol", "address", conn.RemoteAddr())
	}
	switch {
	case err == nil, isNoTLS:
		_ = conn.SetDeadline(time.Time{}) // the server notices if it is closed
		if l.deliver(result{conn: conn}) {
			return
		}
	case errors.Is(err, errNoTurn):
		l.config.NoTurn()
	case errors.Is(err, os.ErrDeadlineExceeded):
		l.config.TooSlow()
	}
	_ = conn.NetConn().Close() // it may be closed already
	l.config.Logger.Debug("a TLS handshake has failed", "address", conn.RemoteAddr(), "error", err)
	l.config.Note(conn, http.StateClosed)
}

// handshake does the handshake. As in net/http, a panic ends only its connection.
func (l *listener) handshake(a *arrival) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			l.config.Logger.Error("a TLS handshake failed because of a bug", "panic", cause, "stack", string(debug.Stack()))
			err = errors.New("the handshake failed because of a bug")
		}
	}()
	l.startTimeout(a.conn)
	return a.conn.HandshakeContext(context.WithValue(l.open, arrivalKey{}, a))
}

// awaitTurn is a tls.Config.GetConfigForClient. That is called with a whole ClientHello, before any costly work. So a
// client that sends nothing, or only a part, never has a turn.
func (l *listener) awaitTurn(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	a := hello.Context().Value(arrivalKey{}).(*arrival)
	l.config.Note(a.conn, http.StateActive)

	var err error
	if balancer, ok := a.plain.Conn.(healthCheckConn); !ok || !balancer.IsCheck() {
		if err = l.turns.await(l.open); err == nil {
			a.plain.turns = l.turns
		}
	}
	l.startTimeout(a.conn)
	l.config.Note(a.conn, http.StateNew) // if it stalls now, it can give way at the limit

	if own := l.config.TLS.GetConfigForClient; own != nil && err == nil {
		return own(hello)
	}
	return nil, err
}

func (l *listener) startTimeout(conn net.Conn) {
	timeout := l.config.Timeout
	if l.pending.Load() > int64(l.config.Turns) {
		timeout *= crowdFactor
	}
	_ = conn.SetDeadline(time.Now().Add(timeout)) // the handshake notices if it is closed
}
