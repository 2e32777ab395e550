package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems/access"
	"dems/cluster"
	"dems/internal/program/condition"
	"dems/transport/faulty"

	"github.com/hashicorp/raft"
	"github.com/quic-go/quic-go"
)

// Endpoint owns a server's UDP socket and all connections on it. Every endpoint can dial nodes, and a node's endpoint
// also accepts connections. It is safe for concurrent use.
type Endpoint struct {
	config     Config
	transport  *quic.Transport
	listener   *quic.Listener // nil for front ends, which accept no connections
	handler    atomic.Pointer[service]
	membership atomic.Pointer[membership]
	level      atomic.Uint32                     // the feature level that peers must support; see RequireLevel
	claim      atomic.Pointer[func() cluster.ID] // supplies the cluster ID until SetCluster sets one; see Claim
	network    *faulty.Network                   // nil unless Config.Faulty is set
	mark       mark                              // random; identifies this process, see Probe and Process
	introduced atomic.Pointer[introduction]      // additional addresses of peers; see Replica.Introduce
	strangers  strangers                         // nodes outside the cluster that have contacted this one

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup // every goroutine of the endpoint; Close waits for them
	closing sync.Once
	failing sync.Once
	failed  chan struct{}

	outdated   condition.Set[string] // limits how often each outdated server is logged
	belowFloor condition.Condition   // the same for those that fail the handshake, and so have no proven name

	mu          sync.Mutex
	closed      bool
	connections map[*quic.Conn]caller // the server that dialled each; the zero caller if this endpoint did
	void        map[string]time.Time  // by subject, the time before which certificates are revoked; see Revoke
	raft        *raftLayer
}

// Listen opens an endpoint. A front end's endpoint accepts nothing: it only dials.
func Listen(config Config) (*Endpoint, error) {
	config = config.withDefaults()
	socket := direct(config.PacketConn)
	e := &Endpoint{
		config:      config,
		transport:   &quic.Transport{Conn: socket, StatelessResetKey: config.Credentials.resetKey()},
		failed:      make(chan struct{}),
		connections: make(map[*quic.Conn]caller),
	}
	e.membership.Store(&membership{})
	e.strangers.alarms = make(map[string]Alarm)
	_, _ = rand.Read(e.mark[:]) // never fails
	if config.Faulty {
		e.network = faulty.New(socket)
		e.transport.Conn = e.network.Conn()
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	onReload := func() { e.start(e.checkConnections) }
	config.Credentials.changed.Store(&onReload)
	if config.Credentials.role != RoleNode {
		return e, nil
	}
	var err error
	e.listener, err = e.transport.Listen(config.Credentials.serverTLS(e.logIfBelowFloor), config.quicConfig(false))
	if err != nil {
		e.Close()
		return nil, fmt.Errorf("transport: listen on %s: %w", config.PacketConn.LocalAddr(), err)
	}
	e.start(e.accept)
	return e, nil
}

// Serve starts passing incoming calls to handler. Until then, they fail with NotReady. On a front end's endpoint, Serve
// has no effect.
func (e *Endpoint) Serve(handler Handler) { e.handler.Store(&service{server: handler}) }

// ServeGate is like Serve, but passes each call to gate.Admit first.
func (e *Endpoint) ServeGate(gate Gate) { e.handler.Store(&service{server: gate, gate: gate}) }

// service is the handler that was passed to Serve or ServeGate.
type service struct {
	server Handler
	gate   Gate // nil after Serve
}

// Addr returns the local address.
func (e *Endpoint) Addr() net.Addr { return e.config.PacketConn.LocalAddr() }

// Failed returns a channel that is closed if the socket fails. The server is then unreachable, and should stop.
func (e *Endpoint) Failed() <-chan struct{} { return e.failed }

// RaftLayer returns the network layer for hashicorp/raft, for one incarnation of this node. backup is the backup that
// the cluster was restored from, or zero. The layer rejects streams that are meant for another incarnation, or that
// come from a cluster with a different backup. Its addresses consist of a node's ID and incarnation, as in n2.1.
// RaftLayer closes the layer that it returned before, if any.
func (e *Endpoint) RaftLayer(incarnation uint64, backup cluster.BackupID) raft.StreamLayer {
	layer := newRaftLayer(e, raftTarget{incarnation, backup})
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.raft != nil {
		e.raft.Close()
	}
	e.raft = layer
	return layer
}

// Replica returns a client for whichever node is at address, which is HOST:PORT. The caller must close it.
func (e *Endpoint) Replica(address string) *Replica {
	return newReplica(e, "", func() ([]string, error) { return []string{address}, nil })
}

// Peer returns a client for the node id. The client looks up the node's addresses each time it connects (see
// Config.Resolve and SetCluster). The caller must close it.
func (e *Endpoint) Peer(id cluster.NodeID) *Replica {
	return newReplica(e, id, func() ([]string, error) { return e.resolve(id) })
}

// Close closes all connections, which cancels the contexts of running handlers. It then closes the socket, and waits
// for all of the endpoint's goroutines. Calls in flight fail with UnknownOutcome.
func (e *Endpoint) Close() error {
	e.closing.Do(func() {
		e.mu.Lock()
		e.closed = true
		open := slices.Collect(maps.Keys(e.connections))
		e.mu.Unlock()
		// Close the connections before cancelling the context, which ends the streams. A peer that sees a stream end
		// opens a new one immediately, and must not open it on a connection that is about to be closed.
		for _, connection := range open {
			closeConnection(connection)
		}
		e.cancel()
		if e.listener != nil {
			e.listener.Close()
		}
		e.transport.Close()
		e.network.Close()
		e.config.PacketConn.Close()
	})
	e.running.Wait()
	return nil
}

// closeConnection closes connection, with the code that tells the peer that this was intentional.
func closeConnection(connection *quic.Conn) { connection.CloseWithError(connectionClosed, "closing") }

// start runs f in a goroutine that Close waits for. It returns false, and runs nothing, after
// Close.
func (e *Endpoint) start(f func()) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return false
	}
	e.running.Go(f)
	return true
}

// fail records that the socket has failed. It ignores errors that are caused by Close.
func (e *Endpoint) fail(err error) {
	if e.ctx.Err() != nil {
		return
	}
	e.failing.Do(func() {
		e.config.Logger.Error("the UDP socket failed; this server can no longer be reached",
			slog.Any("address", e.Addr()), slog.Any("error", err))
		close(e.failed)
	})
}

func (e *Endpoint) accept() {
	for {
		connection, err := e.listener.Accept(e.ctx)
		if err != nil {
			e.fail(err)
			return
		}
		who := callerOf(connection)
		if err := e.track(connection, who); err != nil {
			connection.CloseWithError(connectionRefused, err.Error())
			continue
		}
		// Check only after track. Otherwise a revocation that arrives in between would be missed both here and by
		// checkConnections, which checks only tracked connections.
		if e.check(connection, connectionRefused) != nil {
			e.strangers.noteCaller(who)
			continue
		}
		if who.role == RoleNode && e.network.Evades(cluster.NodeID(who.name), connection.RemoteAddr()) {
			// The node has dialled from a new port (see detour.go). A drill's fault recognises nodes by their
			// addresses, so this connection would bypass it.
			closeConnection(connection)
			continue
		}
		e.start(func() {
			e.serve(connection, who)
			closeConnection(connection)
		})
	}
}

// Revoke sets the revoked certificates. void maps a subject, such as frontend/fe1 or node/n1, to a time, and all
// certificates that were issued to that subject before then are revoked. The endpoint closes its connections to servers
// with such a certificate, and rejects new ones until the server has a new certificate.
func (e *Endpoint) Revoke(void map[string]time.Time) {
	e.mu.Lock()
	e.void = void
	e.mu.Unlock()
	e.start(e.checkConnections)
}

// checkConnections calls check for every open connection, both dialled and accepted. It runs whenever the credentials,
// the revocations or the required feature level change.
func (e *Endpoint) checkConnections() {
	e.mu.Lock()
	open := slices.Collect(maps.Keys(e.connections))
	e.mu.Unlock()
	for _, connection := range open {
		_ = e.check(connection, connectionClosed)
	}
}

// check closes connection with code, and returns the reason, if the server at its other end is not acceptable. That is
// the case if its certificate is revoked, if its CA is no longer trusted, or if it does not support the required
// feature level.
func (e *Endpoint) check(connection *quic.Conn, code quic.ApplicationErrorCode) error {
	e.mu.Lock()
	void := e.void
	e.mu.Unlock()
	who := callerOf(connection)
	err := e.config.Credentials.trusts(connection.ConnectionState().TLS.PeerCertificates[0])
	if access.IsVoid(void, who.subject(), who.issued) {
		err = errors.New("the current one has been revoked")
	}
	if err != nil {
		err = fmt.Errorf("%s%s: %w", newCertificateAdvice, who.subject(), err)
	} else {
		err = e.checkLevel(who)
	}
	if err != nil {
		connection.CloseWithError(code, err.Error())
	}
	return err
}

// track adds connection to those that Close closes. who is the server that dialled it, or zero if this endpoint did.
// track fails once Close has begun, or if who has reached its limit of connections. The text of the error is sent to
// that server.
func (e *Endpoint) track(connection *quic.Conn, who caller) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return cluster.ErrStopping
	}

	count := 0
	for _, other := range e.connections {
		if other.role == who.role && other.name == who.name {
			count++
		}
	}
	limit := maxNodeConnections
	if who.role == RoleFrontEnd {
		limit = maxFrontEndConnections
	}
	if who.role != "" && count >= limit {
		return errors.New("too many connections")
	}

	e.connections[connection] = who
	context.AfterFunc(connection.Context(), func() {
		e.mu.Lock()
		delete(e.connections, connection)
		e.mu.Unlock()
	})
	return nil
}
