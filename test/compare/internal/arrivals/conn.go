package arrivals

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"dems/internal/network/delay"
	"dems/test/compare/internal/caller"
)

// windowBytes is more than all responses on one connection, so the window never has to be opened again.
const windowBytes = 1 << 30

// request is what conn sends.
type request struct {
	method, path, body string
	fields             [][2]string // with lowercase names
	keepsBody          bool        // otherwise only the body of an error is kept
}

// response is what the load needs to know of one.
type response struct {
	status         int
	etag, bookmark string
	body           []byte
}

// exchange is requests that were sent together. Its other fields may be read once done is closed.
type exchange struct {
	requests  []request
	responses []response
	err       error // of the connection, or of a stream that was reset
	missing   int   // how many responses are not complete
	done      chan struct{}
}

// failure returns an error unless all requests have succeeded.
func (x *exchange) failure() error {
	if x.err != nil {
		return x.err
	}
	for i, r := range x.responses {
		if r.status >= 400 {
			return &statusError{x.requests[i], r}
		}
	}
	return nil
}

// failedRequests returns the requests whose response is an error.
func (x *exchange) failedRequests() (failed []request) {
	for i, r := range x.responses {
		if r.status >= 400 {
			failed = append(failed, x.requests[i])
		}
	}
	return failed
}

// statusError is a response with a status from 400 on.
type statusError struct {
	request  request
	response response
}

func (e *statusError) Error() string {
	return fmt.Sprintf("%s %s: status %d: %s", e.request.method, e.request.path, e.response.status, e.response.body)
}

// isTurnedAway reports whether err asks the client to retry.
func isTurnedAway(err error) bool {
	var failure *statusError
	return errors.As(err, &failure) && caller.TurnedAway(failure.response.status)
}

// stream is one request of an exchange.
type stream struct {
	exchange *exchange
	index    int
}

// conn speaks HTTP/2 over TLS with less processor time than net/http needs.
type conn struct {
	secure *tls.Conn
	frames *http2.Framer // reads from secure; writes into output, which does not fail

	mu      sync.Mutex
	output  bytes.Buffer
	encoder *hpack.Encoder // writes into head
	head    bytes.Buffer
	next    uint32 // the ID of the next stream
	streams map[uint32]stream
	heardAt time.Time // when the last response began
	err     error     // why the connection no longer works
}

// connect shakes hands, and starts a goroutine in readers that ends with ctx. It calls await when it is ready to send its
// first bytes.
func connect(ctx context.Context, readers *sync.WaitGroup, address string, roundTrip time.Duration, await func()) (*conn, error) {
	c := &conn{next: 1, streams: map[uint32]stream{}}
	c.secure = tls.Client(&lateConn{dial: func() (net.Conn, error) {
		await()
		if roundTrip == 0 {
			return dial(ctx, address)
		}
		time.Sleep(roundTrip) // for the handshake of TCP
		near, err := dial(ctx, address)
		return &farConn{near, roundTrip, delay.NewLine(0)}, err
	}}, browserTLS)
	if err := c.secure.Handshake(); err != nil {
		return nil, err
	}

	c.frames = http2.NewFramer(&c.output, c.secure)
	c.frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.encoder = hpack.NewEncoder(&c.head)
	c.output.WriteString(http2.ClientPreface)
	window := http2.Setting{ID: http2.SettingInitialWindowSize, Val: windowBytes}
	if err := errors.Join(c.frames.WriteSettings(window), c.frames.WriteWindowUpdate(0, windowBytes)); err != nil {
		return nil, err
	}

	readers.Go(c.read)
	return c, nil
}

// ask sends one request with a token, and returns the body of its response. It retries a request that is turned away, as
// the console does. Any other status from 400 on is an error.
func (c *conn) ask(method, path, token, body string) ([]byte, error) {
	fields := [][2]string{{"authorization", "Bearer " + token}}
	if body != "" {
		fields = append(fields, [2]string{"content-type", "application/json"}, [2]string{"idempotency-key", rand.Text()})
	}

	for giveUpAt := time.Now().Add(retryTimeout); ; time.Sleep(retryInterval) {
		x := c.send(request{method: method, path: path, body: body, fields: fields, keepsBody: true})
		<-x.done
		if err := x.failure(); !isTurnedAway(err) || time.Now().After(giveUpAt) {
			return x.responses[0].body, err
		}
	}
}

// send writes requests in one piece, and does not wait for their responses.
func (c *conn) send(requests ...request) *exchange {
	x := &exchange{requests: requests, responses: make([]response, len(requests)), missing: len(requests), done: make(chan struct{})}

	c.mu.Lock()
	defer c.mu.Unlock()
	for index, r := range requests {
		c.streams[c.next] = stream{x, index}
		c.queueLocked(r)
	}
	if c.err == nil {
		_, c.err = c.output.WriteTo(c.secure)
	}
	if c.err != nil {
		c.failLocked(c.err)
	}
	return x
}

// queueLocked adds the frames of r to the output.
func (c *conn) queueLocked(r request) {
	fields := [][2]string{{":method", r.method}, {":scheme", "https"}, {":authority", "localhost"}, {":path", r.path}}
	fields = append(fields, r.fields...)
	if r.body != "" {
		fields = append(fields, [2]string{"content-length", strconv.Itoa(len(r.body))})
	}
	c.head.Reset()
	for _, field := range fields {
		_ = c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}

	_ = c.frames.WriteHeaders(http2.HeadersFrameParam{
		StreamID: c.next, BlockFragment: c.head.Bytes(), EndHeaders: true, EndStream: r.body == "",
	})
	if r.body != "" {
		_ = c.frames.WriteData(c.next, true, []byte(r.body))
	}
	c.next += 2
}

// lastHeard returns when the last response began to arrive.
func (c *conn) lastHeard() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heardAt
}

// read receives frames until the connection is closed.
func (c *conn) read() {
	for {
		frame, err := c.frames.ReadFrame()
		c.mu.Lock()
		if err != nil {
			c.failLocked(err)
			c.mu.Unlock()
			return
		}
		c.receiveLocked(frame)
		c.mu.Unlock()
	}
}

func (c *conn) receiveLocked(frame http2.Frame) {
	if settings, ok := frame.(*http2.SettingsFrame); ok && !settings.IsAck() {
		_ = c.frames.WriteSettingsAck() // goes with the next request
	}
	id := frame.Header().StreamID
	s, isOpen := c.streams[id]
	if !isOpen {
		return
	}

	r := &s.exchange.responses[s.index]
	hasEnded := false
	switch frame := frame.(type) {
	case *http2.MetaHeadersFrame:
		c.heardAt = time.Now()
		r.noteHeaders(frame)
		hasEnded = frame.StreamEnded()
	case *http2.DataFrame:
		if s.exchange.requests[s.index].keepsBody || r.status >= 400 {
			r.body = append(r.body, frame.Data()...)
		}
		hasEnded = frame.StreamEnded()
	case *http2.RSTStreamFrame:
		s.exchange.err = fmt.Errorf("the request was reset: %v", frame.ErrCode)
		hasEnded = true
	}
	if hasEnded {
		c.endLocked(id)
	}
}

func (r *response) noteHeaders(frame *http2.MetaHeadersFrame) {
	for _, field := range frame.Fields {
		switch field.Name {
		case ":status":
			r.status, _ = strconv.Atoi(field.Value) // servers send a number
		case "etag":
			r.etag = field.Value
		case "dems-bookmark":
			r.bookmark = field.Value
		}
	}
}

// endLocked forgets a stream, and completes its exchange if that has no other.
func (c *conn) endLocked(id uint32) {
	x := c.streams[id].exchange
	delete(c.streams, id)
	x.missing--
	if x.missing == 0 {
		close(x.done)
	}
}

// failLocked makes all open and later exchanges fail.
func (c *conn) failLocked(err error) {
	c.err = err
	for id, s := range c.streams {
		s.exchange.err = err
		c.endLocked(id)
	}
}
