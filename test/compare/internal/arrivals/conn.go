package arrivals

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"dems/internal/network/delay"
)

const (
	// patience is how long a connection lasts at most. It is above the front end's wait for a turn.
	patience = 2 * time.Minute
	// windowBytes is more than all answers on one connection, so the window never has to be opened again.
	windowBytes = 1 << 30
	// mostStreams is how many requests a connection sends together. Servers allow at least so many.
	mostStreams = 100
)

// browserTLS offers Go's key exchanges, which are those of browsers. Checking the chain would only cost the load time.
var browserTLS = &tls.Config{InsecureSkipVerify: true, ServerName: "localhost", NextProtos: []string{http2.NextProtoTLS}}

// lateConn connects at its first write. So a client makes its keys before the measurement, as if on its own machine.
type lateConn struct {
	net.Conn
	dial func() (net.Conn, error)
}

func (c *lateConn) Write(data []byte) (_ int, err error) {
	if c.Conn == nil {
		if c.Conn, err = c.dial(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(data)
}

// farConn is a connection over a distance. It delays each write by the whole round trip.
type farConn struct {
	net.Conn
	roundTrip time.Duration
	line      *delay.Line
}

func (c *farConn) Write(data []byte) (int, error) {
	data = bytes.Clone(data)
	c.line.Add(c.roundTrip, 0, func() { _, _ = c.Conn.Write(data) }) // the next read notices a failure
	return len(data), nil
}

// deafConn never reads an answer.
type deafConn struct{ net.Conn }

var errDeaf = errors.New("it does not read")

func (deafConn) Read([]byte) (int, error) { return 0, errDeaf }

// stall opens a connection that sends a ClientHello, and then nothing.
func stall(ctx context.Context, address string) error {
	plain, err := dial(ctx, address)
	if err != nil {
		return err
	}
	if err := tls.Client(deafConn{plain}, browserTLS).Handshake(); !errors.Is(err, errDeaf) {
		return err
	}
	return nil
}

// dial returns a connection that ends with ctx.
func dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: patience, KeepAlive: -1}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() {
		_ = conn.(*net.TCPConn).SetLinger(0) // the next round needs the port
		_ = conn.Close()
	})
	return conn, conn.SetDeadline(time.Now().Add(patience))
}

// conn speaks HTTP/2 over TLS, without a goroutine. It repeats nothing.
type conn struct {
	secure  *tls.Conn
	frames  *http2.Framer // writes into output, which does not fail
	output  bytes.Buffer
	encoder *hpack.Encoder // writes into head
	head    bytes.Buffer
	next    uint32 // the ID of the next stream
}

// connect shakes hands. It calls await when it is ready to send its first bytes.
func connect(ctx context.Context, address string, roundTrip time.Duration, await func()) (*conn, error) {
	c := &conn{next: 1, secure: tls.Client(&lateConn{dial: func() (net.Conn, error) {
		await()
		if roundTrip == 0 {
			return dial(ctx, address)
		}
		time.Sleep(roundTrip) // for the handshake of TCP
		near, err := dial(ctx, address)
		return &farConn{near, roundTrip, delay.NewLine(0)}, err
	}}, browserTLS)}
	if err := c.secure.Handshake(); err != nil {
		return nil, err
	}

	c.frames, c.encoder = http2.NewFramer(&c.output, c.secure), hpack.NewEncoder(&c.head)
	c.frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.output.WriteString(http2.ClientPreface)
	window := http2.Setting{ID: http2.SettingInitialWindowSize, Val: windowBytes}
	return c, errors.Join(c.frames.WriteSettings(window), c.frames.WriteWindowUpdate(0, windowBytes))
}

// ask returns the body of a success. Any other answer is an error.
func (c *conn) ask(method, path, token, body string) ([]byte, error) {
	fields := [][2]string{{"authorization", "Bearer " + token}}
	if body != "" {
		fields = append(fields, [][2]string{
			{"content-type", "application/json"}, {"content-length", strconv.Itoa(len(body))},
			{"idempotency-key", fmt.Sprint(c.next)},
		}...)
	}
	c.queue(method, path, fields, body)

	var answer bytes.Buffer
	err := c.exchange(1, &answer)
	return answer.Bytes(), err
}

// fetch gets the paths of each round together, as a browser does. It discards the content of the answers.
func (c *conn) fetch(rounds [][]string, fields [][2]string) error {
	for _, round := range rounds {
		for paths := range slices.Chunk(round, mostStreams) {
			for _, path := range paths {
				c.queue(http.MethodGet, path, fields, "")
			}
			if err := c.exchange(len(paths), io.Discard); err != nil {
				return fmt.Errorf("one of %s: %w", paths, err)
			}
		}
	}
	return nil
}

// queue prepares a request for the next exchange.
func (c *conn) queue(method, path string, fields [][2]string, body string) {
	target := [][2]string{{":method", method}, {":scheme", "https"}, {":authority", "localhost"}, {":path", path}}
	c.head.Reset()
	for _, field := range append(target, fields...) {
		_ = c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}

	_ = c.frames.WriteHeaders(http2.HeadersFrameParam{
		StreamID: c.next, BlockFragment: c.head.Bytes(), EndHeaders: true, EndStream: body == "",
	})
	if body != "" {
		_ = c.frames.WriteData(c.next, true, []byte(body))
	}
	c.next += 2
}

// exchange sends the queued requests, and copies the bodies of their answers to content. It fails unless all succeed.
func (c *conn) exchange(requests int, content io.Writer) error {
	if _, err := c.output.WriteTo(c.secure); err != nil {
		return err
	}

	var failure struct { // the first answer that is no success
		stream uint32
		status string
		body   []byte
	}
	for requests > 0 {
		frame, err := c.frames.ReadFrame()
		if err != nil {
			return err
		}

		hasEnded := false
		switch frame := frame.(type) {
		case *http2.MetaHeadersFrame:
			hasEnded = frame.StreamEnded()
			if status := frame.PseudoValue("status"); failure.stream == 0 && status != "200" && status != "201" {
				failure.stream = frame.StreamID
				failure.status = status
			}
		case *http2.DataFrame:
			hasEnded = frame.StreamEnded()
			_, _ = content.Write(frame.Data()) // it is in memory
			if frame.StreamID == failure.stream {
				failure.body = append(failure.body, frame.Data()...)
			}
		case *http2.SettingsFrame:
			if !frame.IsAck() {
				_ = c.frames.WriteSettingsAck() // goes with the next request
			}
		case *http2.RSTStreamFrame:
			return fmt.Errorf("the request was reset: %v", frame.ErrCode)
		}
		if hasEnded {
			requests--
		}
	}

	if failure.stream != 0 {
		return fmt.Errorf("status %s: %s", failure.status, failure.body)
	}
	return nil
}
