// Package caller sends REST requests at little cost, because a load shares the processors with the servers. A request
// is bytes that can be sent many times, and a connection has no goroutine. The package also signs tokens.
package caller

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// answerTimeout is far above the deadlines of a front end.
const answerTimeout = 2 * time.Minute

// Request is a request as it is sent.
type Request []byte

// Get returns a GET request. An empty token is a stranger's.
func Get(path, token string) Request { return NewRequest(http.MethodGet, path, token, "") }

// NewRequest returns a request. Each header is a line without its end. A body is JSON unless a header says otherwise.
func NewRequest(method, path, token, body string, headers ...string) Request {
	r := fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: localhost\r\n", method, path)
	if token != "" {
		r = fmt.Appendf(r, "Authorization: Bearer %s\r\n", token)
	}

	typed := false
	for _, header := range headers {
		typed = typed || strings.HasPrefix(header, "Content-Type:")
		r = fmt.Appendf(r, "%s\r\n", header)
	}
	if body != "" && !typed {
		r = append(r, "Content-Type: application/json\r\n"...)
	}
	if body != "" {
		r = fmt.Appendf(r, "Content-Length: %d\r\n", len(body))
	}
	return append(append(r, "\r\n"...), body...)
}

// Batch returns the request of a batch stream with some lines.
func Batch(token, lines string) Request {
	return NewRequest(http.MethodPost, "/v1/batch", token, lines, "Content-Type: application/x-ndjson")
}

// String returns method and path.
func (r Request) String() string {
	line, _, _ := bytes.Cut(r, []byte(" HTTP/"))
	return string(line)
}

// Broken is the status of a request whose connection broke before the answer was whole.
const Broken = 0

// TurnedAway reports whether a status asks the client to send the request again.
func TurnedAway(status int) bool {
	switch status {
	case Broken, http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// Conn is one HTTP/1.1 connection, which is opened when it is needed. It is not safe for concurrent use.
type Conn struct {
	ctx     context.Context
	address string

	conn   net.Conn // nil: closed
	unbind func() bool
	reader *bufio.Reader
	body   bytes.Buffer

	header http.Header // of the last answer
	tag    string      // of the last answer to Revalidate
}

// NewConn returns a connection to the server at an http URL. The end of ctx interrupts its requests.
func NewConn(ctx context.Context, url string) *Conn {
	return &Conn{ctx: ctx, address: strings.TrimPrefix(url, "http://")}
}

// Do returns the answer to a request. Its body is valid until the next request. Do fails if the server cannot be
// reached or the context has ended.
func (c *Conn) Do(request Request) (status int, body []byte, err error) {
	c.body.Reset()
	status, err = c.exchange(request, &c.body)
	return status, c.body.Bytes(), err
}

// Revalidate is Do for a GET that is repeated. As a browser does, it names the ETag that it got last.
func (c *Conn) Revalidate(request Request) (status int, body []byte, err error) {
	if c.tag != "" {
		request = fmt.Appendf(nil, "%sIf-None-Match: %s\r\n\r\n", bytes.TrimSuffix(request, []byte("\r\n")), c.tag)
	}

	status, body, err = c.Do(request)
	if status == http.StatusOK {
		c.tag = c.header.Get("ETag")
	}
	return status, body, err
}

// Skim is Do for an answer whose body is read, but not kept.
func (c *Conn) Skim(request Request) (status int, err error) { return c.exchange(request, io.Discard) }

// Ask decodes a successful answer, unless answer is nil. Any other answer is an error.
func (c *Conn) Ask(request Request, answer any) error {
	status, body, err := c.Do(request)
	switch {
	case err != nil:
		return err
	case status/100 != 2:
		return fmt.Errorf("%s: status %d: %s", request, status, body)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(body, answer)
}

func (c *Conn) exchange(request Request, body io.Writer) (status int, err error) {
	if err := c.open(); err != nil {
		return Broken, err
	}

	response, err := c.roundTrip(request, body)
	if err != nil {
		c.Close()
		return Broken, c.ctx.Err()
	}
	c.header = response.Header
	if response.Close {
		c.Close()
	}
	return response.StatusCode, nil
}

func (c *Conn) roundTrip(request Request, body io.Writer) (*http.Response, error) {
	if err := c.conn.SetDeadline(time.Now().Add(answerTimeout)); err != nil {
		return nil, err
	}
	if _, err := c.conn.Write(request); err != nil {
		return nil, err
	}

	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(body, response.Body)
	return response, err
}

func (c *Conn) open() error {
	if c.conn != nil {
		return nil
	}

	conn, err := new(net.Dialer).DialContext(c.ctx, "tcp", c.address)
	if err != nil {
		return err
	}
	c.conn, c.reader = conn, bufio.NewReader(conn)
	c.unbind = context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	return nil
}

// Close closes the connection. A later request opens a new one.
func (c *Conn) Close() {
	if c.conn != nil {
		c.unbind()
		_ = c.conn.Close() // nothing is left to send
		c.conn = nil
	}
}
