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

// connection is an outgoing connection to a node, which may still be being dialled. quic, node, level and err may be
// read once done is closed.
type connection struct {
	done  chan struct{}
	quic  *quic.Conn
	node  cluster.NodeID // from the certificate
	level cluster.Level  // the highest feature level that both ends support
	err   error          // why the dial failed
	// credentials holds the credentials that this server had when it dialled.
	credentials *loadedCredentials
	idle        chan *quic.Stream // streams that can be reused for later calls

	isDoubted atomic.Bool // set while the other end is suspected to be the wrong server; see connector.doubt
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

// isConnected reports whether the dial has succeeded.
func (c *connection) isConnected() bool {
	select {
	case <-c.done:
		return c.err == nil
	default:
		return false
	}
}

// maxIdleStreams is how many streams a connection keeps between calls.
const maxIdleStreams = 4

// keep stores stream, whose call has succeeded, for reuse. If maxIdleStreams are stored already, it resets the stream
// instead.
func (c *connection) keep(stream *quic.Stream) {
	select {
	case c.idle <- stream:
	default:
		resetStream(stream)
	}
}

// dead reports whether the dial has failed or the connection has been closed.
func (c *connection) dead() bool {
	select {
	case <-c.done:
		return c.err != nil || c.quic.Context().Err() != nil
	default:
		return false
	}
}

// connector maintains one connection to one node. It dials on demand, when a caller needs a connection and none is
// open. Concurrent callers wait for the same dial.
type connector struct {
	endpoint  *Endpoint
	node      cluster.NodeID // the node that must be at the other end; "" accepts any node
	address   func() ([]string, error)
	ctx       context.Context // cancelling it closes the connection
	cancel    context.CancelFunc
	isVisit   bool // accept revoked and outdated nodes, and dial only once; see Endpoint.Visit
	isControl bool // dial a control connection, which has its own port; see impair.go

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
		credentials: c.endpoint.config.Credentials.current.Load(),
	}
}

// get returns the current connection, and dials if there is none or it is known to be dead.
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

// takeStream returns a stream for a call. It reuses an idle stream if possible, and otherwise opens a new one.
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

// openStream opens a new stream. If the current connection turns out to be dead, it dials again, once.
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

// dial establishes next, and then keeps it alive until it ends. hasFailed says that the previous dial failed. In that
// case, dial also tries from a new local port (see detour.go).
func (c *connector) dial(next *connection, hasFailed bool) {
	switch {
	case c.isVisit:
		next.finish(c.attempt(c.ctx, c.endpoint.transport))
	case c.isControl:
		next.finish(c.dialFromNewPort(c.ctx))
	case hasFailed:
		next.finish(c.connectOrDetour())
	default:
		next.finish(c.connect(c.ctx))
	}
	c.hold(next)
}

// hold sends keep-alives on next until the connection or the connector is closed.
func (c *connector) hold(next *connection) {
	if next.err == nil {
		c.keepAlive(next.quic)
	}
	if next.quic != nil {
		closeConnection(next.quic)
	}
}

const (
	// dialInterval is how long connect waits for a response before it starts another attempt, in parallel with the
	// earlier ones. QUIC doubles the interval between retransmissions, so a single attempt would be slow to notice that
	// the network works again.
	dialInterval = 250 * time.Millisecond
	// maxAttempts is the maximum number of parallel attempts. It is enough to fill the default DialTimeout.
	maxAttempts = 8
)

// connect dials the node, and starts an additional attempt after every dialInterval without a response. It returns the
// outcome of the first attempt that finishes, even if that is an error.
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
	ticker := time.NewTicker(dialInterval)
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

// attempt dials the node once, from the socket of via. In TLS 1.3, the client finishes the handshake before the server
// has verified the client's certificate. So if the node rejects that certificate, attempt usually succeeds, and the
// first call or Raft stream fails instead.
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

// open connects to one of remotes, and registers the connection with the endpoint, so that Endpoint.Close closes it. It
// fails if the node's certificate is revoked or its version is too old.
func (c *connector) open(ctx context.Context, via *quic.Transport, remotes []net.Addr) (*quic.Conn, error) {
	dialled, err := c.dialAny(ctx, via, remotes)
	if err != nil {
		return nil, err
	}
	if c.endpoint.track(dialled, caller{}) != nil {
		closeConnection(dialled)
		return nil, errClosed
	}
	// Endpoint.Visit also accepts revoked and outdated nodes. The handshake has still verified that the certificate is
	// from the cluster CA.
	if c.isVisit {
		return dialled, nil
	}
	if err := c.endpoint.check(dialled, connectionClosed); err != nil {
		return nil, err
	}
	return dialled, nil
}

// resolveAny resolves each of addresses, and returns all the results. It fails only if none of them can be resolved.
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

// dialAny returns a connection to the first of remotes that responds. It dials them in parallel, because dialling a UDP
// address where nothing listens fails only after the timeout.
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
		err = fmt.Errorf("%w; %w", err, next) // errors.Join would put line breaks in the message
	}
	return nil, err
}

func (c *connector) dialOne(ctx context.Context, via *quic.Transport, remote net.Addr) (*quic.Conn, error) {
	config := &c.endpoint.config
	dialled, err := via.Dial(ctx, remote, config.Credentials.clientTLS(c.node), config.quicConfig(true))
	// ErrTransportClosed means that the endpoint's socket has failed. Testing for net.ErrClosed would be wrong, because
	// the error for a peer that does not respond matches that too.
	if via == c.endpoint.transport && errors.Is(err, quic.ErrTransportClosed) {
		c.endpoint.fail(err)
	}

	if lacksCommonProtocol(err) {
		return nil, fmt.Errorf("%w (%w)", ErrOutdated, err)
	}
	failure, ok := errors.AsType[net.Error](err)
	if ok && failure.Timeout() {
		return nil, fmt.Errorf("no response within %v", config.DialTimeout)
	}
	return dialled, err
}

// keepAliveBytes is the payload size of a keep-alive. A node that has restarted responds to a packet of an old
// connection with a stateless reset, which tells the sender immediately that the connection is dead. But it does so
// only if the packet is large enough, and QUIC's own ping is too small.
const keepAliveBytes = 32

// keepAlive periodically sends a datagram of zeros, which the other end acknowledges and discards. It returns when
// connection is closed, and closes it when the connector is.
func (c *connector) keepAlive(connection *quic.Conn) {
	defer context.AfterFunc(c.ctx, func() { closeConnection(connection) })()
	for wait.For(connection.Context(), c.endpoint.config.IdleTimeout/3) {
		if err := connection.SendDatagram(make([]byte, keepAliveBytes)); err != nil {
			return
		}
	}
}
