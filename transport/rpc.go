package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"dems/access"
	"dems/cluster"

	"github.com/quic-go/quic-go"
)

// This file implements remote procedure calls. Each call has exclusive use of a QUIC stream. The client sends one
// frame, the request. The node responds with any number of frames, and then closes the stream. To cancel a call, the
// client resets the stream.
//
// Opening and closing a stream takes more packets than a small call does. So streams are reused for procedures with a
// single reply: the client leaves its side open, and after a successful call, the node waits for the next request on
// the same stream.
//
//	request  length, header (type call), the procedure's request
//	reply    length, kind (1 byte), the procedure's reply or the node's error
//
// The length has 4 bytes, little endian, and counts the bytes that follow it. A Raft stream also begins with a request,
// and then carries the messages of hashicorp/raft without frames.

// The kinds of reply.
const (
	replyFrame   = 0
	failureFrame = 1 // carries the error of a failed call, and is always its last frame
)

const lengthBytes = 4

// A procedure describes one kind of call, with requests of type Q and replies of type A.
type procedure[Q, A any] struct {
	name         string
	request      func(*cluster.Codec, *Q)
	reply        func(*cluster.Codec, *A)
	carriesToken bool // calls carry the token of their context
	isUnary      bool // a success has exactly one reply
}

// withToken declares that calls of p carry the user's token from their context. Other procedures omit the token,
// because a compromised node could use it to impersonate the user.
func (p *procedure[Q, A]) withToken() *procedure[Q, A] {
	p.carriesToken = true
	return p
}

// procedures maps the name of each procedure to the function that serves it on a node. The function decodes the request
// from message, calls handler, and passes each encoded reply to send.
var procedures = make(map[string]func(
	ctx context.Context, handler Handler, message *cluster.Codec, send func(frame *cluster.Codec) error) error)

// unaries is the set of procedures that have exactly one reply.
var unaries = make(map[string]bool)

// streaming declares a procedure with any number of replies, and registers it in procedures. request and reply define
// the encodings, and handle is the node's implementation.
func streaming[Q, A any](
	name string, request func(*cluster.Codec, *Q), reply func(*cluster.Codec, *A),
	handle func(handler Handler, ctx context.Context, request Q, send func(A) error) error,
) *procedure[Q, A] {
	procedures[name] = func(
		ctx context.Context, handler Handler, message *cluster.Codec, send func(*cluster.Codec) error,
	) error {
		var asked Q
		request(message, &asked)
		if err := message.Finish(); err != nil {
			return badRequest("%s: %w", name, err)
		}
		return handle(handler, ctx, asked, func(answer A) error {
			frame := newFrame(replyFrame)
			frame.Protocol = message.Protocol
			reply(frame, &answer)
			return send(frame)
		})
	}
	return &procedure[Q, A]{name: name, request: request, reply: reply}
}

// unary declares a procedure with one reply.
func unary[Q, A any](
	name string, request func(*cluster.Codec, *Q), reply func(*cluster.Codec, *A),
	method func(handler Handler, ctx context.Context, request Q) (A, error),
) *procedure[Q, A] {
	handle := func(handler Handler, ctx context.Context, request Q, send func(A) error) error {
		reply, err := method(handler, ctx, request)
		if err != nil {
			return err
		}
		return send(reply)
	}

	p := streaming(name, request, reply, handle)
	p.isUnary, unaries[name] = true, true
	return p
}

// command declares a procedure whose reply has no fields, so it only succeeds or fails.
func command[Q any](
	name string, request func(*cluster.Codec, *Q), method func(Handler, context.Context, Q) error,
) *procedure[Q, nothing] {
	do := func(handler Handler, ctx context.Context, request Q) (nothing, error) {
		return nothing{}, method(handler, ctx, request)
	}
	return unary(name, request, nothingFields, do)
}

// servedByEndpoint is the set of procedures that the endpoint serves itself, without the handler. They therefore work
// even before Serve is called.
var servedByEndpoint = make(map[string]bool)

// betweenNodes declares a procedure with one reply that only nodes may call. The endpoint serves it with answer,
// without involving the handler.
func betweenNodes[Q, A any](
	name string, request func(*cluster.Codec, *Q), reply func(*cluster.Codec, *A),
	answer func(ctx context.Context, who caller, request Q) (A, error),
) *procedure[Q, A] {
	servedByEndpoint[name] = true
	return unary(name, request, reply, func(_ Handler, ctx context.Context, request Q) (none A, err error) {
		who, _ := ctx.Value(callerKey{}).(caller)
		if who.role != RoleNode {
			return none, badRequest("%s: only a node may ask", name)
		}
		return answer(ctx, who, request)
	})
}

// newFrame returns a writer for a frame whose content begins with start. It reserves space for the length.
func newFrame(start ...byte) *cluster.Codec {
	return cluster.NewWriter(append(make([]byte, lengthBytes, 256), start...))
}

// finishFrame fills in the length of a frame from newFrame, and returns its bytes. It fails if the content exceeds
// limit.
func finishFrame(c *cluster.Codec, limit int) ([]byte, error) {
	data := c.Data()
	size := len(data) - lengthBytes
	c.Check(size <= limit, "too large to send")
	binary.LittleEndian.PutUint32(data, uint32(size))
	return data, c.Finish()
}

// readFrame reads one frame of at most limit bytes, and returns its content. It returns io.EOF if the stream ends
// before the frame begins.
func readFrame(stream io.Reader, limit int) ([]byte, error) {
	var length [lengthBytes]byte
	if _, err := io.ReadFull(stream, length[:]); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(length[:])
	if uint64(size) > uint64(limit) {
		return nil, fmt.Errorf("%d bytes are too large, at most %d", size, limit)
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(stream, frame)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return frame, err
}

// serve handles the streams of an incoming connection, each in its own goroutine, until the connection ends.
func (e *Endpoint) serve(connection *quic.Conn, who caller) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		stream, err := connection.AcceptStream(e.ctx)
		if err != nil {
			return
		}
		calls.Go(func() { e.answer(who, connection, stream) })
	}
}

// answer handles the calls on stream one after another, or passes the stream to Raft.
func (e *Endpoint) answer(who caller, connection *quic.Conn, stream *quic.Stream) {
	called, request, err := readRequest(stream, who)
	if called.procedure == raftProcedure {
		e.acceptRaft(who, &called, connection, stream, request)
		return
	}

	defer stream.Close()
	defer stream.CancelRead(streamClosed)
	for e.answerCall(who, stream, called, request, err) && unaries[called.procedure] {
		called, request, err = readRequest(stream, who)
		if err == io.EOF {
			return
		}
	}
}

// readRequest reads the next request from stream. It returns the decoded header, and a reader for the fields that
// follow it.
func readRequest(stream io.Reader, who caller) (called call, request *cluster.Codec, err error) {
	frame, err := readFrame(stream, maxRequestBytes)
	request = cluster.NewReader(frame)
	request.Protocol = who.level
	callFields(request, &called)
	return called, request, err
}

// answerCall carries out one request and sends its replies. err is the error from readRequest; if it is not nil, the
// call fails with BadRequest. answerCall reports whether the call succeeded.
func (e *Endpoint) answerCall(who caller, stream *quic.Stream, called call, request *cluster.Codec, err error) bool {
	send := func(reply *cluster.Codec) error {
		frame, err := finishFrame(reply, maxReplyBytes)
		if err != nil {
			return err
		}
		stream.SetWriteDeadline(time.Now().Add(e.config.PartTimeout))
		if _, err = stream.Write(frame); err != nil {
			stream.CancelWrite(streamClosed) // a reset, so that the client cannot take a partial reply as complete
		}
		return err
	}
	if err != nil {
		err = badRequest("request: %w", err)
	} else {
		err = e.admit(who, &called)
	}
	if err == nil {
		who.called = e
		who.procedure = called.procedure
		ctx := context.WithValue(stream.Context(), callerKey{}, who)
		err = e.perform(access.WithBearer(ctx, called.bearer), called, request, send)
	}
	if err != nil {
		failure, ok := errors.AsType[*cluster.ReplicaError](err)
		if !ok {
			failure = cluster.NewReplicaError(cluster.UnknownOutcome, err)
		}
		reply := newFrame(failureFrame)
		failureFields(reply, failure)
		send(reply)
	}
	return err == nil
}

// perform looks up the called procedure and runs it. A panic is logged and returned as an error.
func (e *Endpoint) perform(
	ctx context.Context, called call, request *cluster.Codec, send func(*cluster.Codec) error,
) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			e.config.Logger.Error("a call from another server failed because of a bug in DEMS",
				slog.String("procedure", called.procedure), slog.Any("panic", cause), slog.String("stack", string(debug.Stack())))
			err = errors.New("the node had an internal error; see its log for details")
		}
	}()
	procedure := procedures[called.procedure]
	if procedure == nil {
		// Servers of version 0.12.0 search for this wording.
		return badRequest("this version knows no procedure %.64q", called.procedure)
	}
	handler := e.handler.Load()
	if servedByEndpoint[called.procedure] {
		handler = &service{}
	}
	if handler == nil {
		return cluster.NewReplicaError(cluster.NotReady, cluster.ErrStarting)
	}
	if called.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, called.timeout)
		defer cancel()
	}
	if handler.gate != nil {
		if err := handler.gate.Admit(ctx, nameForGate(called.procedure)); err != nil {
			return err
		}
	}
	return procedure(ctx, handler.server, request, send)
}

func newRequest[Q any](called call, request Q, fields func(*cluster.Codec, *Q)) ([]byte, error) {
	message := newFrame()
	callFields(message, &called)
	fields(message, &request)
	return finishFrame(message, maxRequestBytes)
}

// ask calls a procedure that has one reply. A context without a deadline gets callTimeout.
func (p *procedure[Q, A]) ask(ctx context.Context, r *Replica, request Q) (A, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	var answer A
	replies := 0
	err := p.call(ctx, r, request, func(reply A) error {
		answer = reply
		replies++
		return nil
	})
	if err == nil && replies != 1 {
		err = malformedReply("%d replies to one question", replies)
	}
	return answer, err
}

// call calls p on the node r, and passes each reply to receive, until the node has sent all of them or receive fails.
func (p *procedure[Q, A]) call(ctx context.Context, r *Replica, request Q, receive func(A) error) error {
	timeout := time.Duration(0)
	if deadline, ok := ctx.Deadline(); ok {
		// The request carries whole milliseconds. Adding one ensures that the node's deadline is not earlier than the
		// client's.
		timeout = max(time.Until(deadline), 0) + time.Millisecond
	}
	called := call{procedure: p.name, timeout: min(timeout, maxTimeout), cluster: r.clusterID(), padding: r.mark}
	if p.carriesToken {
		called.bearer = access.Bearer(ctx)
	}
	if len(called.bearer) > maxBearerBytes {
		return cluster.NewReplicaError(cluster.Unauthenticated, fmt.Errorf(
			"the token has %d bytes, but nodes accept at most %d; create a shorter one with `demsd pki token`",
			len(called.bearer), maxBearerBytes))
	}
	frame, err := newRequest(called, request, p.request)
	if err != nil {
		return badRequest("%w", err)
	}

	stream, connection, err := r.connector.takeStream(ctx)
	if err != nil {
		// A rejection of this server's certificate can arrive before the stream opens. callError handles a later one.
		return cluster.NewReplicaError(cluster.NotApplied, markRejection(err))
	}

	stop := context.AfterFunc(ctx, func() { resetStream(stream) })
	err = p.exchange(ctx, r, connection, stream, frame, receive)

	// stop returns false if ctx has ended, in which case the stream is being reset and cannot be reused.
	switch isIntact := stop(); {
	case !p.isUnary:
		stream.CancelRead(streamClosed)
	case err == nil && isIntact:
		connection.keep(stream)
	default:
		resetStream(stream)
	}
	return err
}

// exchange sends request on stream, and passes the replies to receive. The stream of a unary procedure is reused, so
// exchange leaves it open and reads only one reply.
func (p *procedure[Q, A]) exchange(
	ctx context.Context, r *Replica, connection *connection, stream *quic.Stream, request []byte,
	receive func(A) error,
) error {
	if _, err := stream.Write(request); err != nil {
		stream.CancelWrite(streamClosed)
		// The node cannot carry out a request that it has not received completely.
		return callError(ctx, cluster.NotApplied, err)
	}
	if !p.isUnary {
		stream.Close()
	}

	replyFields := func(c *cluster.Codec, reply *A) {
		c.Protocol = connection.level
		p.reply(c, reply)
	}
	for {
		frame, err := readFrame(stream, maxReplyBytes)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return callError(ctx, cluster.UnknownOutcome, err)
		}

		var reply A
		if err := readReply(frame, connection.node, &reply, replyFields); err != nil {
			if connection.credentials != r.endpoint.config.Credentials.current.Load() {
				// The credentials have been reloaded since this connection was dialled. The node may have rejected the
				// call because the old certificate is revoked, so make the next call reconnect with the new one.
				closeConnection(connection.quic)
			}
			if cluster.KindOf(err) == cluster.OtherCluster {
				r.connector.doubt(connection)
			}
			return err
		}
		if err := receive(reply); err != nil || p.isUnary {
			return err
		}
	}
}

// resetStream aborts both directions of stream.
func resetStream(stream *quic.Stream) {
	stream.CancelRead(streamClosed)
	stream.CancelWrite(streamClosed)
}

// callError returns the error for a call that failed with err before the node had replied. It has the given kind,
// unless the node rejected the connection, in which case the call was certainly not applied.
func callError(ctx context.Context, kind cluster.ReplicaErrorKind, err error) error {
	if refused(err) {
		kind = cluster.NotApplied
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return cluster.NewReplicaError(kind, markRejection(err))
}

// readReply decodes frame into reply. from is the node that sent it. If the frame carries the node's error instead,
// readReply returns that error.
func readReply[A any](frame []byte, from cluster.NodeID, reply *A, fields func(*cluster.Codec, *A)) error {
	message := cluster.NewReader(frame)
	message.Sender = from
	kind, failure := uint8(failureFrame), new(cluster.ReplicaError)
	cluster.Byte(message, &kind)
	if kind == replyFrame {
		fields(message, reply)
	} else {
		message.Check(kind == failureFrame, "a frame of an unknown kind")
		failureFields(message, failure)
	}
	if err := message.Finish(); err != nil {
		return malformedReply("%w", err)
	}
	if kind == failureFrame {
		return failure
	}
	return nil
}

func badRequest(format string, arguments ...any) error {
	return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf(format, arguments...))
}

// malformedReply returns the error for an invalid reply. The node may have carried out the call, so the outcome is
// unknown.
func malformedReply(format string, arguments ...any) error {
	return cluster.NewReplicaError(cluster.UnknownOutcome,
		fmt.Errorf("malformed reply: %w", fmt.Errorf(format, arguments...)))
}
