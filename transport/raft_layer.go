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

// raftTarget is the incarnation of a node for which a Raft stream is meant. Another incarnation
// refuses the stream. Otherwise a leader that does not know yet that a node was emptied would take
// what the new incarnation stores for the promise of the old one. Clusters that were restored from
// different backups, or from none, have different entries with the same index and term.
type raftTarget struct {
	incarnation uint64
	backup      cluster.BackupID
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

// Close implements net.Listener. It also ends every stream and every connection dialled.
func (l *raftLayer) Close() error {
	l.cancel()
	return nil
}

// Dial implements raft.StreamLayer. The address is a node's ID and, after a point, the incarnation
// that is meant: n2.1.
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

// acceptRaft hands a peer's stream to the Raft layer that it is meant for, or refuses it. A
// certificate is not enough, because Raft streams can change the log: the node has to be one of
// the cluster's as well.
func (e *Endpoint) acceptRaft(
	who caller, called *call, connection *quic.Conn, stream *quic.Stream, request *cluster.Codec,
) {
	var target raftTarget
	raftTargetFields(request, &target)
	e.mu.Lock()
	layer := e.raft
	e.mu.Unlock()
	_, unlisted := e.resolve(cluster.NodeID(who.name))
	if who.role != RoleNode || unlisted != nil || request.Finish() != nil || layer == nil || layer.ctx.Err() != nil ||
		layer.self != target || e.admit(who, called) != nil {
		stream.CancelRead(streamRefused)
		stream.CancelWrite(streamRefused)
		return
	}
	adopted := layer.adopt(stream, connection)
	select {
	case layer.incoming <- adopted:
	case <-connection.Context().Done():
		adopted.Close()
	case <-layer.ctx.Done(): // which ends the stream, too
	}
}

// adopt makes a net.Conn of a stream, which ends with the layer.
func (l *raftLayer) adopt(stream *quic.Stream, connection *quic.Conn) *raftStream {
	adopted := &raftStream{Stream: stream, connection: connection}
	adopted.release = context.AfterFunc(l.ctx, adopted.end)
	return adopted
}

// nodeAddr is a node's ID as a net.Addr.
type nodeAddr string

func (nodeAddr) Network() string  { return "dems" }
func (a nodeAddr) String() string { return string(a) }

// raftStream is a stream as a net.Conn. Deadlines are the stream's own.
type raftStream struct {
	*quic.Stream
	connection *quic.Conn
	release    func() bool // forgets that the stream ends with its layer
	onRefusal  func()      // nil if the stream was accepted
	closing    sync.Once
	mu         sync.Mutex // held during a Write: a stream must not be finished meanwhile
}

// Read implements net.Conn. A peer that closed the stream or its endpoint is the end of the stream.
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

// noteRefusal returns the error that it is given. A peer that refuses the stream may be a stranger
// with the node's name, at an address that has changed hands.
func (s *raftStream) noteRefusal(err error) error {
	if _, isRefusal := errors.AsType[refusedError](err); isRefusal && s.onRefusal != nil {
		s.onRefusal()
	}
	return err
}

// Close implements net.Conn. Written data still arrives, and nothing more is read. A Write under
// way is aborted.
func (s *raftStream) Close() error {
	s.release()
	s.end()
	return nil
}

// end must not use release: it can run before adopt has set it.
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

// streamError turns orderly ends into the errors that users of a net.Conn look for.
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

// refusedError is the end of a stream that acceptRaft has refused.
type refusedError struct{ reset error }

func (refusedError) Error() string {
	return "the peer rejects Raft messages: it is empty, starting or stopping, was replaced, or does not consider " +
		"this node a member of its cluster"
}

func (e refusedError) Unwrap() error { return e.reset }

// explainRefusal puts words to the code of a refused stream. It returns other errors as they are.
func explainRefusal(err error) error {
	reset, ok := errors.AsType[*quic.StreamError](err)
	if ok && reset.Remote && reset.ErrorCode == streamRefused {
		return refusedError{err}
	}
	return err
}
