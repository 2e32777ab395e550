package load

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dems"
	"dems/client"
	"dems/internal/wait"
)

const (
	failurePause = 50 * time.Millisecond // after a failure, so that a dead front end is not hammered
	maxBodyBytes = 64 << 20              // of a response
)

// worker does one operation after the other over one persistent connection. Unlike http.Client it
// has no goroutines, which would take processor time from servers on the same machine, and never
// repeats a request.
type worker struct {
	*load
	random   *rand.Rand
	endpoint int      // index of the front end in use
	conn     net.Conn // nil: there is none
	buffer   *bufio.ReadWriter
	keys     string // the beginning of all idempotency keys
	sent     int
}

func newWorker(l *load, number int) *worker {
	return &worker{
		load: l, random: rand.New(rand.NewPCG(l.Seed, uint64(number)+1)), endpoint: number % len(l.Endpoints),
		keys: fmt.Sprintf("%s-%d-", client.NewKey()[:12], number),
	}
}

func (w *worker) run(ctx context.Context) {
	defer w.disconnect()
	for {
		start, counts, ok := w.next(ctx)
		if !ok {
			return
		}
		command := w.choose(w.Mix, w.random)
		if w.Shop {
			command.By = w.shop
		}

		code := w.do(ctx, &command)
		if ctx.Err() != nil {
			return // interrupted, which says nothing about the front end
		}
		w.count(command.Op, code, time.Since(start), counts)
		if isFailure(code) {
			wait.For(ctx, failurePause)
		}
	}
}

// next waits until the next operation may begin, as start does, and reports whether it counts.
func (l *load) next(ctx context.Context) (start time.Time, counts, ok bool) {
	start, ok = l.start(ctx)
	counts = !start.Before(l.counted)
	if ok && counts && l.Config.Operations > 0 {
		ok = l.begun.Add(1) <= l.Config.Operations
	}
	return start, counts, ok
}

// start waits until the next operation may begin, and returns the time from which it is measured.
// That is when the operation was due, even if no connection was free, so that waiting counts.
func (l *load) start(ctx context.Context) (time.Time, bool) {
	now := time.Now()
	if l.Rate == 0 {
		return now, now.Before(l.end) && ctx.Err() == nil
	}
	due := l.begin.Add(time.Duration(float64(l.issued.Add(1)-1) / l.Rate * float64(time.Second)))
	if !due.Before(l.end) {
		return due, false
	}
	if !due.After(now) {
		return due, ctx.Err() == nil
	}
	ok := wait.For(ctx, due.Sub(now))
	return time.Now(), ok
}

// do sends c once, and returns the result's code. That is Unavailable if it cannot connect, and Indeterminate if no
// response arrives. It is Internal if the response mentions neither the event or order nor a known code.
func (w *worker) do(ctx context.Context, c *dems.Command) dems.Code {
	request, err := w.request(c)
	if err != nil {
		return dems.Unauthenticated
	}
	if w.conn == nil {
		if err := w.dial(ctx, request.URL); err != nil {
			w.disconnect()
			return dems.Unavailable
		}
	}
	answer, body, err := w.exchange(ctx, request)
	if err != nil {
		w.disconnect()
		return dems.Indeterminate
	}
	if answer.Close {
		w.conn.Close()
		w.conn = nil
	}
	if answer.StatusCode/100 == 2 && bytes.Contains(body, []byte(cmp.Or(c.OrderID, c.Event.ID.String()))) {
		return dems.OK
	}
	_, rest, _ := bytes.Cut(body, []byte(`"code":"`))
	text, _, _ := bytes.Cut(rest, []byte(`"`))
	if code, known := dems.ParseCode(string(text)); known {
		return code
	}
	return dems.Internal
}

// request returns an operation as it is sent. It fails if there is no token.
func (w *worker) request(c *dems.Command) (*http.Request, error) {
	front := strings.TrimRight(w.Endpoints[w.endpoint], "/")
	method := http.MethodGet
	to := front + "/v1/customers/" + c.Customer.String() + "/bookings"
	body := ""
	switch c.Op {
	case dems.BookEvent:
		method, body = http.MethodPost, fmt.Sprintf(`{"eventType":%q,"eventID":%q}`, c.Event.Type, c.Event.ID)
	case dems.CancelEvent:
		method, to = http.MethodDelete, fmt.Sprintf("%s/%s?eventType=%s", to, c.Event.ID, c.Event.Type)
	case dems.GetEvent:
		to = front + "/v1/events/" + c.Event.String()
	case dems.PutOrder:
		method = http.MethodPut
		to = front + c.Target()
		body = orderBody(c)
	case dems.CancelOrder:
		method, to = http.MethodDelete, front+c.Target()
	}
	request, err := http.NewRequest(method, to, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.Op.Mutates() {
		w.sent++
		request.Header.Set("Idempotency-Key", fmt.Sprint(w.keys, w.sent))
	}
	if w.Token == nil {
		request.Header.Set("Dems-User", c.By.String())
		return request, nil
	}
	token, err := w.Token(c.By)
	request.Header.Set("Authorization", "Bearer "+token)
	return request, err
}

// disconnect closes the connection and turns to the next front end.
func (w *worker) disconnect() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
	w.endpoint = (w.endpoint + 1) % len(w.Endpoints)
}

func (w *worker) dial(ctx context.Context, to *url.URL) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if to.Scheme == "https" {
		secure := &tls.Dialer{Config: &tls.Config{RootCAs: w.RootCAs}}
		dial = secure.DialContext
	}
	// The scheme is also the name of its usual port.
	conn, err := dial(ctx, "tcp", net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), to.Scheme)))
	if err == nil {
		w.conn, w.buffer = conn, bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
	}
	return err
}

// exchange sends a request and returns the response. After an error the connection is of no use.
func (w *worker) exchange(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	conn := w.conn
	if err := conn.SetDeadline(time.Now().Add(w.Timeout)); err != nil {
		return nil, nil, err
	}
	// When ctx ends, a deadline in the past interrupts the exchange. SetDeadline fails only on a closed connection.
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })()
	if err := errors.Join(request.Write(w.buffer), w.buffer.Flush()); err != nil {
		return nil, nil, err
	}
	answer, err := http.ReadResponse(w.buffer.Reader, request)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxBodyBytes))
	return answer, body, err
}
