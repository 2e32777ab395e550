package arrivals

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"strconv"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// windowBytes is more than all responses on one connection, so the window never has to be opened again.
const windowBytes = 1 << 30

// exchange is requests that were sent together. Its other fields may be read once done is closed.
type exchange struct {
	requests  []request
	responses []response
	missing   int // how many responses are not complete
	done      chan struct{}
}

// stream is one request of an exchange.
type stream struct {
	exchange *exchange
	index    int
}

// conn speaks HTTP/2 over TLS with less processor time than net/http needs.
type conn struct {
	secure  *tls.Conn
	frames  *http2.Framer // reads from secure; writes into output, which does not fail
	hangUp  func()        // closes the socket
	greeted chan struct{} // closed when the handshake has succeeded or failed

	mu        sync.Mutex
	output    bytes.Buffer
	encoder   *hpack.Encoder // writes into head
	head      bytes.Buffer
	next      uint32 // the ID of the next stream
	streams   map[uint32]stream
	dialledAt time.Time // zero while it makes its keys
	heardAt   time.Time // when the last response began
	isReady   bool      // the handshake has succeeded; until then, output is held back
	err       error     // why the connection takes no more requests
}

// newConn returns a connection that already takes requests. The caller must call run.
func newConn(secure *tls.Conn, hangUp func()) *conn {
	c := &conn{secure: secure, hangUp: hangUp, greeted: make(chan struct{}), next: 1, streams: map[uint32]stream{}}
	c.frames = http2.NewFramer(&c.output, c.secure)
	c.frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.encoder = hpack.NewEncoder(&c.head)
	c.output.WriteString(http2.ClientPreface)
	_ = c.frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: windowBytes})
	_ = c.frames.WriteWindowUpdate(0, windowBytes)
	return c
}

func (c *conn) takesRequests() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err == nil
}

// roundTrip is link.fetch on this connection.
func (c *conn) roundTrip(giveUpAt time.Time, silent func(*conn), requests ...request) []response {
	x := c.send(requests...)
	for pause := probeAfter; ; {
		select {
		case <-x.done:
			return x.responses
		case <-time.After(min(pause, time.Until(giveUpAt))):
		}

		if !time.Now().Before(giveUpAt) {
			c.giveUp(x)
			return x.responses
		}

		pause = probeAfter - c.silence()
		if pause <= 0 {
			pause = probeAfter
			if silent != nil {
				silent(c)
			}
		}
	}
}

// giveUp cancels the open requests of x, or all if x is nil.
func (c *conn) giveUp(x *exchange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, s := range c.streams {
		if x == nil || s.exchange == x {
			_ = c.frames.WriteRSTStream(id, http2.ErrCodeCancel)
			c.endLocked(id, errGivenUp)
		}
	}
	c.flushLocked()
}

// send writes requests in one piece, and does not wait for their responses.
func (c *conn) send(requests ...request) *exchange {
	x := &exchange{requests: requests, responses: make([]response, len(requests)), missing: len(requests), done: make(chan struct{})}

	c.mu.Lock()
	defer c.mu.Unlock()
	for index, r := range requests {
		c.streams[c.next] = stream{x, index}
		if c.err != nil {
			c.endLocked(c.next, errUnprocessed) // the connection was closed just after the link had chosen it
			continue
		}
		c.queueLocked(r)
	}
	c.flushLocked()
	return x
}

func (c *conn) flushLocked() {
	if c.isReady {
		_, _ = c.output.WriteTo(c.secure) // run notices a failure, after the responses that have already arrived
	}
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

func (c *conn) noteDialled() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dialledAt = time.Now()
}

// silence returns for how long the server could have responded, and has not.
func (c *conn) silence() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dialledAt.IsZero() {
		return 0
	}
	return min(time.Since(c.dialledAt), time.Since(c.heardAt))
}

// lastHeard returns when the last response began to arrive.
func (c *conn) lastHeard() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heardAt
}

// run shakes hands, and receives frames until the connection is closed.
func (c *conn) run() {
	defer c.hangUp()
	err := c.shakeHands()
	for err == nil {
		var frame http2.Frame
		if frame, err = c.frames.ReadFrame(); err == nil {
			c.receive(frame)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.failLocked(0, err)
}

func (c *conn) shakeHands() error {
	defer close(c.greeted)
	if err := c.secure.Handshake(); err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.isReady = true
	c.flushLocked()
	return c.secure.SetDeadline(time.Time{})
}

func (c *conn) receive(frame http2.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch frame := frame.(type) {
	case *http2.SettingsFrame:
		if size, isSet := frame.Value(http2.SettingHeaderTableSize); isSet {
			c.encoder.SetMaxDynamicTableSize(size)
		}
		if !frame.IsAck() {
			_ = c.frames.WriteSettingsAck() // goes with the next request
		}
	case *http2.PingFrame:
		_ = c.frames.WritePing(true, frame.Data)
		c.flushLocked()
	case *http2.GoAwayFrame:
		c.failLocked(frame.LastStreamID, errUnprocessed)
	default:
		c.continueStreamLocked(frame)
	}

	if c.err != nil && len(c.streams) == 0 {
		c.hangUp() // as a browser does after GOAWAY and the last response
	}
}

func (c *conn) continueStreamLocked(frame http2.Frame) {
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
		if frame.ErrCode == http2.ErrCodeRefusedStream {
			c.endLocked(id, errUnprocessed)
		} else {
			c.endLocked(id, fmt.Errorf("the request was reset: %v", frame.ErrCode))
		}
	}
	if hasEnded {
		c.endLocked(id, nil)
	}
}

func (r *response) noteHeaders(frame *http2.MetaHeadersFrame) {
	for _, field := range frame.Fields {
		switch field.Name {
		case ":status":
			r.status, _ = strconv.Atoi(field.Value) // servers send a number
		case "retry-after":
			seconds, _ := strconv.Atoi(field.Value) // the console ignores a date, too
			r.retryAfter = time.Duration(seconds) * time.Second
		case "etag":
			r.etag = field.Value
		case "dems-bookmark":
			r.bookmark = field.Value
		}
	}
}

// endLocked forgets a stream, and completes its exchange if that has no other. err is nil after a whole response.
func (c *conn) endLocked(id uint32, err error) {
	x := c.streams[id].exchange
	if err != nil {
		x.responses[c.streams[id].index] = response{err: err}
	}
	delete(c.streams, id)
	x.missing--
	if x.missing == 0 {
		close(x.done)
	}
}

// failLocked makes the streams with IDs above last fail, and all later ones.
func (c *conn) failLocked(last uint32, err error) {
	c.err = err
	for id := range c.streams {
		if id > last {
			c.endLocked(id, err)
		}
	}
}
