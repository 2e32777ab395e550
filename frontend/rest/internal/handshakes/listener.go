// Package handshakes provides a TLS listener that computes only a few handshakes at a time, in order of arrival.
//
// A handshake costs more than an order. If thousands ran concurrently, the first customer would wait as long as the
// last, and requests on open connections would be delayed by all of them. So after its ClientHello, a connection waits
// for a turn: the permission to have the server compute its reply. The package never reads an HTTP request.
//
// One goroutine accepts connections, two free turns, and each handshake runs in its own. The handshake's goroutine
// exits instead of serving the connection, so the large stack that cryptography needs isn't kept for the connection's
// lifetime.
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

// crowdFactor multiplies Config.Timeout while there are more pending handshakes than turns. Under such load, packets
// are lost and retransmitted more often.
const crowdFactor = 4

// isProxyHeader reports whether first, the first bytes of a connection, begin either version of the PROXY protocol.
func isProxyHeader(first []byte) bool {
	return bytes.HasPrefix(proxyproto.SIGV1, first) || bytes.HasPrefix(proxyproto.SIGV2, first)
}

// Config configures a listener. All fields are required.
type Config struct {
	TLS *tls.Config
	// Turns is how many handshakes the server computes concurrently. Patience is how long a connection waits for a turn
	// before it is closed.
	Turns    int
	Patience time.Duration
	// Waiting and UrgentWaiting count the connections in the two queues.
	Waiting, UrgentWaiting *atomic.Int64
	// IsBacklogged reports whether requests are piling up. Turns are then freed later, which slows down new
	// connections.
	IsBacklogged func() bool
	// IsFull reports whether new connections displace others for lack of memory.
	IsFull func() bool
	// NoRoom is called for each connection that is closed because of IsFull.
	NoRoom func()
	// IsUrgent reports whether a connection goes into a second queue, which has its own turns. It can't simply skip the
	// first, because behind a proxy, the whole crowd may look urgent.
	IsUrgent func(net.Conn) bool
	// Timeout is how long a client may take for its ClientHello, and again for the rest of its handshake.
	Timeout time.Duration
	// Note is the server's ConnState hook, which enforces the connection limits. The listener reports each connection
	// when it arrives. It reports it as active while it waits for a turn, so that it isn't evicted as idle.
	Note func(net.Conn, http.ConnState)
	// NoTurn is called for each connection that is closed after Patience, and TooSlow for each that exceeds Timeout.
	NoTurn, TooSlow func()
	Logger          *slog.Logger
}

type listener struct {
	net.Listener
	config                 Config
	secure                 *tls.Config
	limiter, urgentLimiter *limiter
	warnings               *connlimit.Warnings
	results                chan result
	pending                atomic.Int64 // connections that have not finished their handshake

	open    context.Context
	close   context.CancelFunc
	running sync.WaitGroup
}

// result is what Accept returns.
type result struct {
	conn net.Conn
	err  error
}

// arrival is a connection during its handshake. It is stored in the handshake's context, so that awaitTurn can find it.
type arrival struct {
	conn   *tls.Conn
	plain  *turnConn // the connection underneath TLS
	finish func()    // from limiter.admit, or nil
}

type arrivalKey struct{}

// healthCheckConn is a connection that knows whether it is a load balancer's health check. A health check skips the
// queue. If it waited behind a crowd, it would time out, and the balancer would consider all servers dead.
type healthCheckConn interface{ IsCheck() bool }

// Listen returns a listener whose Accept returns a *tls.Conn after its handshake.
func Listen(inner net.Listener, config Config) (_ net.Listener, err error) {
	l := &listener{Listener: inner, config: config, secure: config.TLS.Clone(), results: make(chan result)}
	if l.limiter, err = newLimiter(&l.config, config.Waiting); err != nil {
		return nil, err
	}
	l.running.Go(l.limiter.recycle)
	if l.urgentLimiter, err = newLimiter(&l.config, config.UrgentWaiting); err != nil {
		l.limiter.close()
		return nil, err
	}

	l.warnings = &connlimit.Warnings{Logger: config.Logger}
	l.secure.GetConfigForClient = l.awaitTurn
	l.open, l.close = context.WithCancel(context.Background())
	l.running.Go(l.urgentLimiter.recycle)
	l.running.Go(l.acceptAll)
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

// Close closes the listener and aborts all pending handshakes. No request has been read from those connections.
func (l *listener) Close() error {
	defer l.running.Wait()
	l.close()
	l.limiter.close()
	l.urgentLimiter.close()
	return l.Listener.Close()
}

func (l *listener) acceptAll() {
	for l.open.Err() == nil {
		plain, err := l.Listener.Accept()
		if err != nil {
			l.deliver(result{err: err}) // http.Server then either retries after a pause or closes the listener
			continue
		}

		a := &arrival{plain: &turnConn{Conn: plain}}
		a.conn = tls.Server(a.plain, l.secure)
		l.config.Note(a.conn, http.StateNew)
		// This saves reading the ClientHello. Behind a balancer, it isn't known yet whose connection this is.
		if _, isRelayed := plain.(connlimit.Relayed); !isRelayed && l.limiterOf(a).rejects() {
			if plain.Close() == nil { // otherwise Note has closed and counted it
				l.config.NoRoom()
			}
			l.config.Note(a.conn, http.StateClosed)
			continue
		}
		l.pending.Add(1)
		l.running.Go(func() { l.admit(a) })
	}
}

// deliver passes next to Accept. It returns false if the listener is closed first.
func (l *listener) deliver(next result) bool {
	select {
	case l.results <- next:
		return true
	case <-l.open.Done():
		return false
	}
}

// admit performs the handshake, and then passes the connection to the server or closes it.
func (l *listener) admit(a *arrival) {
	defer l.pending.Add(-1)
	conn, err := a.conn, l.handshake(a)
	a.plain.endTurn() // in case the handshake failed before the server wrote its reply
	if a.finish != nil {
		a.finish()
	}

	// If the client doesn't speak TLS, the connection is still passed on, so that net/http can tell it to use HTTPS.
	record, isNoTLS := errors.AsType[tls.RecordHeaderError](err)
	if isNoTLS && isProxyHeader(record.RecordHeader[:]) {
		l.warnings.Log(time.Hour, "a PROXY header was rejected; if it comes from your load balancer, list its address "+
			"in --proxy-protocol", "address", conn.RemoteAddr())
	}
	switch {
	case err == nil, isNoTLS:
		_ = conn.SetDeadline(time.Time{}) // if the connection is closed, the server notices that
		if l.deliver(result{conn: conn}) {
			return
		}
	case errors.Is(err, errFull):
		l.config.NoRoom()
	case errors.Is(err, errNoTurn):
		l.config.NoTurn()
	case errors.Is(err, os.ErrDeadlineExceeded):
		l.config.TooSlow()
	}
	_ = conn.NetConn().Close() // it may be closed already
	l.config.Logger.Debug("a TLS handshake has failed", "address", conn.RemoteAddr(), "error", err)
	l.config.Note(conn, http.StateClosed)
}

// handshake performs the TLS handshake of a. As in net/http, a panic closes only this connection.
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

// awaitTurn waits for a turn. It is installed as tls.Config.GetConfigForClient, which is called after the whole
// ClientHello has arrived and before any expensive work. A client that sends nothing, or only part of a ClientHello,
// therefore never takes a turn.
func (l *listener) awaitTurn(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	a := hello.Context().Value(arrivalKey{}).(*arrival)
	l.config.Note(a.conn, http.StateActive)

	if balancer, ok := a.plain.Conn.(healthCheckConn); !ok || !balancer.IsCheck() {
		if err := l.queueUp(a); err != nil {
			return nil, err
		}
	}
	l.startTimeout(a.conn)
	l.config.Note(a.conn, http.StateNew) // if the client stalls from now on, it can be evicted at the connection limit

	if own := l.config.TLS.GetConfigForClient; own != nil {
		return own(hello)
	}
	return nil, nil
}

func (l *listener) limiterOf(a *arrival) *limiter {
	if l.config.IsUrgent(a.conn) {
		return l.urgentLimiter
	}
	return l.limiter
}

// queueUp returns when a has a turn.
func (l *listener) queueUp(a *arrival) (err error) {
	queue := l.limiterOf(a)
	if a.finish, err = queue.admit(); err != nil {
		_ = a.plain.Close() // before TLS sends an alert, which a browser would show as a security problem
		return err
	}
	if err := queue.await(l.open); err != nil {
		return err
	}
	a.plain.limiter = queue
	time.AfterFunc(stalledAfter, a.finish)
	return nil
}

func (l *listener) startTimeout(conn net.Conn) {
	timeout := l.config.Timeout
	if l.pending.Load() > int64(l.config.Turns) {
		timeout *= crowdFactor
	}
	_ = conn.SetDeadline(time.Now().Add(timeout)) // if conn is closed, the handshake notices that
}
