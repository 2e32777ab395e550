package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/wait"

	"github.com/quic-go/quic-go"
)

var errClosed = errors.New("closed")

// connection is a connection to a node, or the attempt to make one. Its other fields may be read
// once done is closed.
type connection struct {
	done  chan struct{}
	quic  *quic.Conn
	node  cluster.NodeID // from the certificate
	level cluster.Level  // the highest that both ends know
	err   error          // why there is none
	// shown is the certificate with which this server dialled.
	shown *identification
	idle  chan *quic.Stream // kept for further calls

	isDoubted atomic.Bool // see doubt
}

// finish records the outcome of the dial.
func (c *connection) finish(dialled *quic.Conn, err error) {
	c.quic, c.err = dialled, err
	if err == nil {
		_, name, err := identity(dialled.ConnectionState().TLS.PeerCertificates[0])
		c.node, c.err = cluster.NodeID(name), err
		c.level = protocolOf(dialled)
	}
	close(c.done)
}

// isMade reports whether the dial has succeeded.
func (c *connection) isMade() bool {
	select {
	case <-c.done:
		return c.err == nil
	default:
		return false
	}
}

// maxIdleStreams is how many streams a connection keeps between calls.
const maxIdleStreams = 4

// keep keeps a stream whose call has succeeded, or ends it if enough are kept.
func (c *connection) keep(stream *quic.Stream) {
	select {
	case c.idle <- stream:
	default:
		resetStream(stream)
	}
}

// dead reports whether a connection is of no use any more.
func (c *connection) dead() bool {
	select {
	case <-c.done:
		return c.err != nil || c.quic.Context().Err() != nil
	default:
		return false
	}
}

// connector holds one connection to one node. It dials when a connection is asked for and there is
// no open one; all callers wait for the same dial.
type connector struct {
	endpoint *Endpoint
	node     cluster.NodeID // "" = any node
	address  func() ([]string, error)
	ctx      context.Context // the connection ends with it
	cancel   context.CancelFunc
	isVisit  bool // see Endpoint.Visit

	mu      sync.Mutex
	current *connection
}

func newConnector(
	ctx context.Context, endpoint *Endpoint, node cluster.NodeID, address func() ([]string, error),
) *connector {
	c := &connector{endpoint: endpoint, node: node, address: address}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

func (c *connector) newConnection() *connection {
	return &connection{
		done: make(chan struct{}), idle: make(chan *quic.Stream, maxIdleStreams),
		shown: c.endpoint.config.Credentials.current.Load(),
	}
}

// get returns a connection that is open as far as is known, and dials if there is none.
func (c *connector) get(ctx context.Context) (*connection, error) {
	if c.ctx.Err() != nil {
		return nil, errClosed
	}
	c.mu.Lock()
	if c.current == nil || c.current.dead() {
		next, hasFailed := c.newConnection(), c.current != nil && c.current.err != nil
		if !c.endpoint.start(func() { c.dial(next, hasFailed) }) {
			c.mu.Unlock()
			return nil, errClosed
		}
		c.current = next
	}
	current := c.current
	c.mu.Unlock()
	select {
	case <-current.done:
		return current, current.err
	case <-ctx.Done():
		return nil, fmt.Errorf("not yet connected: %w", ctx.Err())
	}
}

// takeStream returns a stream for a call: one that was kept, or else a new one.
func (c *connector) takeStream(ctx context.Context) (*quic.Stream, *connection, error) {
	connection, err := c.get(ctx)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, nil, err
	}

	select {
	case stream := <-connection.idle:
		if stream.Context().Err() == nil {
			return stream, connection, nil
		}
		resetStream(stream)
	default:
	}
	return c.openStream(ctx)
}

// openStream opens a stream, on a new connection if the one at hand turns out to be dead.
func (c *connector) openStream(ctx context.Context) (*quic.Stream, *connection, error) {
	for attempt := 0; ; attempt++ {
		connection, err := c.get(ctx)
		if err != nil {
			return nil, nil, err
		}
		stream, err := connection.quic.OpenStreamSync(ctx)
		if err == nil {
			return stream, connection, nil
		}
		if ctx.Err() != nil || attempt > 0 {
			return nil, nil, err
		}
		closeConnection(connection.quic)
	}
}

// dial makes a connection and holds it. After a dial that has failed, it also tries a detour.
func (c *connector) dial(next *connection, hasFailed bool) {
	switch {
	case c.isVisit:
		next.finish(c.attempt(c.ctx, c.endpoint.transport))
	case hasFailed:
		next.finish(c.connectOrDetour())
	default:
		next.finish(c.connect(c.ctx))
	}
	c.hold(next)
}

// hold keeps a connection alive until it, or the connector, ends.
func (c *connector) hold(next *connection) {
	if next.err == nil {
		c.keepAlive(next.quic)
	}
	if next.quic != nil {
		closeConnection(next.quic)
	}
}

const (
	// dialAgain is the time without an answer after which the node is dialled once more, beside the
	// attempts under way. QUIC doubles the time after which it sends a packet again, so a single
	// attempt notices late that the network has healed.
	dialAgain = 250 * time.Millisecond
	// maxAttempts is how many attempts are made at once: enough for the standard DialTimeout.
	maxAttempts = 8
)

// connect dials, and dials again while no answer comes. The first attempt that ends decides.
func (c *connector) connect(ctx context.Context) (*quic.Conn, error) {
	type outcome struct {
		connection *quic.Conn
		err        error
	}
	ctx, cancel := context.WithTimeout(ctx, c.endpoint.config.DialTimeout)
	var attempts sync.WaitGroup
	defer attempts.Wait()
	defer cancel()
	first, decided := make(chan outcome), make(chan struct{})
	defer close(decided)
	ticker := time.NewTicker(dialAgain)
	defer ticker.Stop()
	for number := 1; ; number++ {
		if number == maxAttempts {
			ticker.Stop()
		}
		attempts.Go(func() {
			connection, err := c.attempt(ctx, c.endpoint.transport)
			select {
			case first <- outcome{connection, err}:
			case <-decided:
				if err == nil {
					closeConnection(connection)
				}
			}
		})
		select {
		case got := <-first:
			return got.connection, got.err
		case <-ticker.C:
		}
	}
}

// attempt dials the node. With TLS 1.3 it is done before the node has looked at this server's
// certificate: the first call, or Raft stream, finds out if the node refuses it.
func (c *connector) attempt(ctx context.Context, via *quic.Transport) (*quic.Conn, error) {
	config := &c.endpoint.config
	addresses, err := c.address()
	if err != nil {
		return nil, err
	}
	address := strings.Join(addresses, " or ")
	remotes, err := resolveAny(ctx, config.PacketConn, addresses)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	dialled, err := c.open(ctx, via, remotes)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	return dialled, nil
}

// open returns a connection to one of some servers, which the endpoint has checked and will close.
func (c *connector) open(ctx context.Context, via *quic.Transport, remotes []net.Addr) (*quic.Conn, error) {
	dialled, err := c.dialAny(ctx, via, remotes)
	if err != nil {
		return nil, err
	}
	if c.endpoint.track(dialled, caller{}) != nil {
		closeConnection(dialled)
		return nil, errClosed
	}
	if c.isVisit { // the handshake has shown that the authority has certified it
		return dialled, nil
	}
	if err := c.endpoint.check(dialled, connectionClosed); err != nil {
		return nil, err
	}
	return dialled, nil
}

// resolveAny returns all that a node's addresses stand for. It fails only if none can be looked up.
func resolveAny(ctx context.Context, socket net.PacketConn, addresses []string) (all []net.Addr, err error) {
	for _, address := range addresses {
		var found []net.Addr
		found, err = resolveAll(ctx, socket, address)
		all = append(all, found...)
	}

	if len(all) > 0 {
		return all, nil
	}
	return nil, err
}

// dialAny returns a connection to the first of a node's addresses that answers. It dials all at
// once, because a UDP address where nobody listens is silent until the timeout.
func (c *connector) dialAny(ctx context.Context, via *quic.Transport, remotes []net.Addr) (*quic.Conn, error) {
	if len(remotes) == 1 {
		return c.dialOne(ctx, via, remotes[0])
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var first atomic.Pointer[quic.Conn]
	var dialling sync.WaitGroup
	failures := make([]error, len(remotes))
	for i, remote := range remotes {
		dialling.Go(func() {
			dialled, err := c.dialOne(ctx, via, remote)
			switch {
			case err != nil:
				failures[i] = fmt.Errorf("%s: %w", remote, err)
			case first.CompareAndSwap(nil, dialled):
				cancel()
			default:
				closeConnection(dialled)
			}
		})
	}
	dialling.Wait()

	if first.Load() != nil {
		return first.Load(), nil
	}
	err := failures[0]
	for _, next := range failures[1:] {
		err = fmt.Errorf("%w; %w", err, next) // errors.Join would take several lines
	}
	return nil, err
}

func (c *connector) dialOne(ctx context.Context, via *quic.Transport, remote net.Addr) (*quic.Conn, error) {
	config := &c.endpoint.config
	dialled, err := via.Dial(ctx, remote, config.Credentials.clientTLS(c.node), config.quicConfig(true))
	// A peer that does not answer is net.ErrClosed, too.
	if via == c.endpoint.transport && errors.Is(err, quic.ErrTransportClosed) {
		c.endpoint.fail(err)
	}

	failure, ok := errors.AsType[net.Error](err)
	if ok && failure.Timeout() {
		return nil, fmt.Errorf("no response within %v", config.DialTimeout)
	}
	return dialled, err
}

// keepAliveBytes makes a keep-alive large enough for a stateless reset to answer it. QUIC's own
// ping is too small: its sender would not learn that the node was restarted.
const keepAliveBytes = 32

// keepAlive sends an empty datagram now and then, which the other end acknowledges and drops.
func (c *connector) keepAlive(connection *quic.Conn) {
	defer context.AfterFunc(c.ctx, func() { closeConnection(connection) })()
	for wait.For(connection.Context(), c.endpoint.config.IdleTimeout/3) {
		if err := connection.SendDatagram(make([]byte, keepAliveBytes)); err != nil {
			return
		}
	}
}
