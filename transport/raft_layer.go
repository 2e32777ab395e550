package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
	"github.com/quic-go/quic-go"
)

// raftProcedure is the procedure of streams that carry Raft's own messages. Only nodes may call it.
const raftProcedure = "raft"

// raftTarget identifies the intended receiver of a Raft stream. A node rejects the stream unless both fields match its
// own.
type raftTarget struct {
	// incarnation protects against a leader that does not know yet that the node was replaced. It would count the
	// acknowledgements of the new incarnation for the old one, whose log is gone.
	incarnation uint64
	// backup keeps clusters apart that were restored from different backups, or of which only one was restored. Their
	// logs have different entries with the same index and term, which Raft cannot detect.
	backup cluster.BackupID
}

func raftTargetFields(c *cluster.Codec, target *raftTarget) {
	c.Uint(&target.incarnation)
	cluster.BackupIDFields(c, &target.backup)
}

// raftLayer implements raft.StreamLayer. It holds one connection to each node that it has dialled;
// every net.Conn is a stream on it.
type raftLayer struct {
	endpoint *Endpoint
	self     raftTarget
	incoming chan net.Conn // unbuffered
	ctx      context.Context
	cancel   context.CancelFunc

	mu         sync.Mutex
	connectors map[cluster.NodeID]*connector
}

var _ raft.StreamLayer = (*raftLayer)(nil)

func newRaftLayer(endpoint *Endpoint, self raftTarget) *raftLayer {
	layer := &raftLayer{
		endpoint: endpoint, self: self, incoming: make(chan net.Conn), connectors: make(map[cluster.NodeID]*connector),
	}
	layer.ctx, layer.cancel = context.WithCancel(endpoint.ctx)
	return layer
}

func (l *raftLayer) Accept() (net.Conn, error) {
	select {
	case stream := <-l.incoming:
		return stream, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener: the node's ID is its address.
func (l *raftLayer) Addr() net.Addr { return nodeAddr(l.endpoint.config.Credentials.name) }

// Close implements net.Listener. It also closes all of the layer's streams, and the connections that it has dialled.
func (l *raftLayer) Close() error {
	l.cancel()
	return nil
}

// Dial implements raft.StreamLayer. address is a node's ID and incarnation, as in n2.1.
func (l *raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if l.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	ctx, cancel := l.ctx, context.CancelFunc(func() {})
	if timeout > 0 {
		ctx, cancel = context.WithTimeout(l.ctx, timeout)
	}
	defer cancel()
	to, ok := cluster.ParseIncarnation(string(address))
	if !ok {
		return nil, fmt.Errorf("raft address %q is not a node's ID and an incarnation", address)
	}
	called := call{procedure: raftProcedure, cluster: l.endpoint.claimedID()}
	frame, err := newRequest(called, raftTarget{to.Number, l.self.backup}, raftTargetFields)
	if err != nil {
		return nil, err
	}
	connector := l.connector(to.Node)
	stream, connection, err := connector.openStream(ctx)
	if err == nil {
		_, err = stream.Write(frame)
	}
	if err != nil {
		return nil, fmt.Errorf("raft stream to %s: %w", address, err)
	}
	adopted := l.adopt(stream, connection.quic)
	adopted.onRefusal = func() { connector.doubt(connection) }
	return adopted, nil
}

func (l *raftLayer) connector(id cluster.NodeID) *connector {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := l.connectors[id]
	if found == nil {
		found = newConnector(l.ctx, l.endpoint, id, func() ([]string, error) { return l.endpoint.resolve(id) })
		l.connectors[id] = found
	}
	return found
}

// acceptRaft passes an incoming stream to the current Raft layer, or rejects it. Raft streams can change the log, so a
// valid certificate is not enough: the caller must also be a known node of this cluster.
func (e *Endpoint) acceptRaft(
	who caller, called *call, connection *quic.Conn, stream *quic.Stream, request *cluster.Codec,
) {
	var target raftTarget
	raftTargetFields(request, &target)
	e.mu.Lock()
	layer := e.raft
	e.mu.Unlock()

	_, resolveErr := e.resolve(cluster.NodeID(who.name))
	isKnownNode := who.role == RoleNode && resolveErr == nil
	isForCurrentLayer := layer != nil && layer.ctx.Err() == nil && layer.self == target
	if !isKnownNode || request.Finish() != nil || !isForCurrentLayer || e.admit(who, called) != nil {
		stream.CancelRead(streamRefused)
		stream.CancelWrite(streamRefused)
		return
	}
	adopted := layer.adopt(stream, connection)
	select {
	case layer.incoming <- adopted:
	case <-connection.Context().Done():
		adopted.Close()
	case <-layer.ctx.Done(): // adopt has arranged for the stream to be closed
	}
}

// adopt wraps stream as a net.Conn that is closed when the layer is.
func (l *raftLayer) adopt(stream *quic.Stream, connection *quic.Conn) *raftStream {
	adopted := &raftStream{Stream: stream, connection: connection}
	adopted.release = context.AfterFunc(l.ctx, adopted.end)
	return adopted
}

// nodeAddr is a node's ID as a net.Addr.
type nodeAddr string

func (nodeAddr) Network() string  { return "dems" }
func (a nodeAddr) String() string { return string(a) }

// raftStream adapts a QUIC stream to net.Conn. The embedded stream provides the deadlines.
type raftStream struct {
	*quic.Stream
	connection *quic.Conn
	release    func() bool // cancels the callback that closes the stream with its layer
	onRefusal  func()      // called if the peer rejects the stream; nil for incoming streams
	closing    sync.Once
	mu         sync.Mutex // held during Write, because quic-go forbids a concurrent Close
}

// Read implements net.Conn. It returns io.EOF if the peer has closed the stream or its whole endpoint.
func (s *raftStream) Read(data []byte) (int, error) {
	n, err := s.Stream.Read(data)
	if err != nil && err != io.EOF {
		err = s.noteRefusal(streamError(err))
	}
	return n, err
}

func (s *raftStream) Write(data []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	n, err := s.Stream.Write(data)
	return n, s.noteRefusal(explainRefusal(err))
}

// noteRefusal calls onRefusal if err means that the peer has rejected the stream, and returns err. The address may now
// belong to a node of another cluster that has the same name, so onRefusal looks for the right node elsewhere.
func (s *raftStream) noteRefusal(err error) error {
	if _, isRefusal := errors.AsType[refusedError](err); isRefusal && s.onRefusal != nil {
		s.onRefusal()
	}
	return err
}

// Close implements net.Conn. Data that has been written is still delivered, unless a Write is in progress, which is
// aborted. Nothing more can be read.
func (s *raftStream) Close() error {
	s.release()
	s.end()
	return nil
}

// end closes both directions of the stream. It must not use s.release, because a layer that is already closed calls end
// before adopt has set that field.
func (s *raftStream) end() {
	s.closing.Do(func() {
		s.CancelRead(streamClosed)
		if s.mu.TryLock() {
			s.Stream.Close()
			s.mu.Unlock()
		} else {
			s.CancelWrite(streamClosed)
		}
	})
}

func (s *raftStream) LocalAddr() net.Addr { return s.connection.LocalAddr() }

func (s *raftStream) RemoteAddr() net.Addr { return s.connection.RemoteAddr() }

// streamError converts the QUIC errors for an intentional close to those that users of a net.Conn expect: io.EOF if the
// peer closed the stream or connection, and net.ErrClosed if this server did.
func streamError(err error) error {
	connection, ended := errors.AsType[*quic.ApplicationError](err)
	stream, reset := errors.AsType[*quic.StreamError](err)
	switch {
	case ended && connection.ErrorCode == connectionClosed && connection.Remote,
		reset && stream.ErrorCode == streamClosed && stream.Remote:
		return io.EOF
	case ended && connection.ErrorCode == connectionClosed, reset && stream.ErrorCode == streamClosed:
		return net.ErrClosed
	}
	return explainRefusal(err)
}

// refusedError is the error of a stream that the peer's acceptRaft has rejected.
type refusedError struct{ reset error }

func (refusedError) Error() string {
	return "the peer rejects Raft messages: it is empty, starting or stopping, was replaced, or does not consider " +
		"this node a member of its cluster"
}

func (e refusedError) Unwrap() error { return e.reset }

// explainRefusal wraps err in a refusedError, which has a helpful message, if the peer has rejected the stream. It
// returns other errors unchanged.
func explainRefusal(err error) error {
	reset, ok := errors.AsType[*quic.StreamError](err)
	if ok && reset.Remote && reset.ErrorCode == streamRefused {
		return refusedError{err}
	}
	return err
}
