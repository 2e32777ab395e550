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
	"dems/internal/peer/replica"
	"dems/internal/program/condition"
	"dems/transport/faulty"

	"github.com/hashicorp/raft"
	"github.com/quic-go/quic-go"
)

// Endpoint is a server's socket. It dials nodes, and a node's endpoint accepts connections. It has
// many fields because both kinds of connections share the socket, its limits and its end. It is
// safe for concurrent use.
type Endpoint struct {
	config     Config
	transport  *quic.Transport
	listener   *quic.Listener // nil for front ends: nobody dials them
	handler    atomic.Pointer[service]
	membership atomic.Pointer[membership]
	level      atomic.Uint32                     // that every other server has to know
	claim      atomic.Pointer[func() cluster.ID] // see Claim
	network    *faulty.Network                   // nil: it has no faults
	mark       mark
	introduced atomic.Pointer[introduction]
	strangers  strangers

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // every goroutine of the endpoint; Close waits for them
	closing sync.Once
	failing sync.Once
	failed  chan struct{}

	outdated condition.Set[string] // servers that are too old, by subject

	mu          sync.Mutex
	closed      bool
	connections map[*quic.Conn]caller // the server that dialled each; the zero caller if this endpoint did
	void        map[string]time.Time  // as access.IsVoid takes it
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
	review := func() { e.start(e.review) }
	config.Credentials.changed.Store(&review)
	if config.Credentials.role != RoleNode {
		return e, nil
	}
	var err error
	e.listener, err = e.transport.Listen(config.Credentials.serverTLS(), config.quicConfig(false))
	if err != nil {
		e.Close()
		return nil, fmt.Errorf("transport: listen on %s: %w", config.PacketConn.LocalAddr(), err)
	}
	e.start(e.accept)
	return e, nil
}

// Serve starts to answer calls with handler; before it they fail with NotReady. On a front end's
// endpoint it has no effect.
func (e *Endpoint) Serve(handler cluster.Replica) {
	gate, _ := handler.(Gate)
	e.handler.Store(&service{server: replica.Complete(handler), gate: gate})
}

// service is what answers the calls that reach an endpoint.
type service struct {
	server replica.Server
	gate   Gate // nil: every call is admitted
}

// Addr returns the local address.
func (e *Endpoint) Addr() net.Addr { return e.config.PacketConn.LocalAddr() }

// Failed is closed when the socket broke: nothing reaches this server any more, and it should stop.
func (e *Endpoint) Failed() <-chan struct{} { return e.failed }

// RaftLayer returns Raft's view of the endpoint for one incarnation of the node. The backup is the
// one that the cluster was restored from, or zero. The layer refuses streams for another
// incarnation and from clusters with another backup. Raft dials a node's ID and incarnation, as in
// n2.1. A new layer closes the one before.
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

// Replica returns a client of the node at HOST:PORT, whichever it is. The caller closes it.
func (e *Endpoint) Replica(address string) *Replica {
	return newReplica(e, "", func() ([]string, error) { return []string{address}, nil })
}

// Peer returns a client of the node with that ID. It asks Config.Resolve for the address whenever
// it connects. The caller closes it.
func (e *Endpoint) Peer(id cluster.NodeID) *Replica {
	return newReplica(e, id, func() ([]string, error) { return e.resolve(id) })
}

// Close ends every connection, and with it the contexts of handlers, closes the socket, and waits
// for every goroutine. Calls in flight fail with UnknownOutcome.
func (e *Endpoint) Close() error {
	e.closing.Do(func() {
		e.mu.Lock()
		e.closed = true
		open := slices.Collect(maps.Keys(e.connections))
		e.mu.Unlock()
		// Connections end first, then the context with the streams on them: a peer that sees a
		// stream end opens another one at once, which must not be on a connection that is about to
		// end.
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

// closeConnection tells the peer that the connection was closed on purpose.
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

// fail records that the socket is of no use any more.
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
		if e.check(connection, connectionRefused) != nil { // after track: review ends the connections that it knows
			e.strangers.noteCaller(who)
			continue
		}
		if who.role == RoleNode && e.network.Evades(cluster.NodeID(who.name), connection.RemoteAddr()) {
			closeConnection(connection) // a detour around a drill's fault
			continue
		}
		e.start(func() {
			e.serve(connection, who)
			closeConnection(connection)
		})
	}
}

// Revoke tells the endpoint which certificates are void: those that were issued to frontend/fe1 or
// node/n1 before a moment. It ends the connections with servers that have them and accepts no new
// ones, so such a server needs a new certificate to come back.
func (e *Endpoint) Revoke(void map[string]time.Time) {
	e.mu.Lock()
	e.void = void
	e.mu.Unlock()
	e.start(e.review)
}

// review ends the connections, dialled and accepted, with servers whose certificates do not count
// any more.
func (e *Endpoint) review() {
	e.mu.Lock()
	open := slices.Collect(maps.Keys(e.connections))
	e.mu.Unlock()
	for _, connection := range open {
		_ = e.check(connection, connectionClosed)
	}
}

// check ends a connection, with a code, if the certificate at its other end is void or if this
// server does not trust the authority any more that has signed it, or if the other end does not know
// the level.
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
		err = fmt.Errorf("issue a new certificate for %s: %w", who.subject(), err)
	} else {
		err = e.checkLevel(who)
	}
	if err != nil {
		connection.CloseWithError(code, err.Error())
	}
	return err
}

// track adds a connection to those that Close ends. It fails once Close has begun, and if the server
// that dialled it has as many as it may. The error is for that server.
func (e *Endpoint) track(connection *quic.Conn, who caller) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return cluster.ErrStopping
	}

	own := 0
	for _, other := range e.connections {
		if other.role == who.role && other.name == who.name {
			own++
		}
	}
	most := maxNodeConnections
	if who.role == RoleFrontEnd {
		most = maxFrontEndConnections
	}
	if who.role != "" && own >= most {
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
