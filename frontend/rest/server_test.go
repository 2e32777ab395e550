package rest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
)

// pipeListener is a listener whose connections are pipes in memory, so that servers work under
// synctest.
type pipeListener struct {
	accepted chan net.Conn
	once     sync.Once
	closed   chan struct{}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case connection := <-l.accepted:
		return connection, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "unix"} }

// rawClient is a client's end of a connection to a server.
type rawClient struct {
	t *testing.T
	net.Conn
	reader *bufio.Reader
}

// serve starts a server on pipes and returns a function that connects to it.
func serve(t *testing.T, fake *restFake, config Config) (connect func() *rawClient) {
	t.Helper()
	return serveHandler(t, NewHandler(fake, config), config)
}

func serveHandler(t *testing.T, handler http.Handler, config Config) (connect func() *rawClient) {
	t.Helper()
	listener := &pipeListener{accepted: make(chan net.Conn), closed: make(chan struct{})}
	server := NewServer(handler, config)
	done := make(chan error, 1)
	go func() { done <- server.Serve(listener) }()
	t.Cleanup(func() {
		_ = server.Close()
		if err := <-done; !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("the server ended with %v", err)
		}
	})
	return func() *rawClient {
		near, far := net.Pipe()
		listener.accepted <- far
		t.Cleanup(func() { _ = near.Close() })
		return &rawClient{t, near, bufio.NewReader(near)}
	}
}

// write sends text in the background, because a pipe has no buffer and the server may answer before
// it has read everything.
func (w *rawClient) write(text string) {
	go func() { _, _ = io.WriteString(w, text) }()
}

// read reads one response to a request with the method.
func (w *rawClient) read(method string) (status int, header http.Header, body string) {
	w.t.Helper()
	response, err := http.ReadResponse(w.reader, &http.Request{Method: method})
	if err != nil {
		w.t.Fatalf("no response: %v", err)
	}
	data, err := io.ReadAll(response.Body)
	if err != nil {
		w.t.Fatalf("no body: %v", err)
	}
	if response.Close { // ReadResponse has taken the header out
		response.Header.Set("Connection", "close")
	}
	return response.StatusCode, response.Header, string(data)
}

// expectClosed checks that the server has ended the connection.
func (w *rawClient) expectClosed() {
	w.t.Helper()
	if rest, err := io.ReadAll(w.reader); err != nil || len(rest) > 0 {
		w.t.Errorf("%q and %v where the connection should have ended", rest, err)
	}
}

const bookBody = `{"eventType":"seminar","eventID":"TORM100519"}`

// bookHead returns the request line and headers of a booking, with additional headers.
func bookHead(headers string) string {
	return "POST /v1/customers/MTLC0001/bookings HTTP/1.1\r\nHost: localhost\r\nDems-User: MTLC0001\r\nContent-Type: application/json\r\n" + headers + "\r\n"
}

// bookText returns a complete request for a booking.
func bookText() string {
	return bookHead(fmt.Sprintf("Content-Length: %d\r\n", len(bookBody))) + bookBody
}

func TestPipelining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, new(restFake), Config{})()
		bad := strings.Replace(bookText(), `"seminar"`, `"party"  `, 1) // the spaces keep Content-Length right
		w.write(bookText() + bad + "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n" + bookText())
		for i, want := range []string{`{"outcome":"booked"`, `"code":"invalid_event_type"`, "ok", `{"outcome":"booked"`} {
			if _, _, body := w.read("POST"); !strings.Contains(body, want) {
				t.Errorf("response %d is %s, want %s", i, body, want)
			}
		}
	})
}

// A body may have 65,536 bytes (api.MaxBodyBytes). The size of a chunk is hexadecimal, so each one here has 16 KiB.
func TestOversizeBodies(t *testing.T) {
	for name, text := range map[string]string{
		"announced": bookHead("Content-Length: 65537\r\n") + strings.Repeat("x", 65537),
		"gigantic":  bookHead("Content-Length: 9223372036854775807\r\n") + "x",
		"chunked":   bookHead("Transfer-Encoding: chunked\r\n") + strings.Repeat("4000\r\n"+strings.Repeat(" ", 0x4000)+"\r\n", 100) + "0\r\n\r\n",
		"expecting": bookHead("Content-Length: 100000\r\nExpect: 100-continue\r\n"),
		"on a GET":  "GET /livez HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n" + strings.Repeat("4000\r\n"+strings.Repeat(" ", 0x4000)+"\r\n", 100),
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := new(restFake)
			w := serve(t, fake, Config{})()
			w.write(text)
			status, header, body := w.read("POST")
			want := `"code":"payload_too_large"`
			if name == "on a GET" {
				want = `"code":"malformed_request"`
			}
			if !strings.Contains(body, want) || header.Get("Connection") != "close" || len(fake.calledMethods()) != 0 {
				t.Errorf("%s: %d %v %s", name, status, header, body)
			}
			w.expectClosed()
		})
	}
}

func TestChunkedBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, new(restFake), Config{})()
		chunked := bookHead("Transfer-Encoding: chunked\r\n")
		for i := range bookBody {
			chunked += "1\r\n" + bookBody[i:i+1] + "\r\n"
		}
		w.write(chunked + "0\r\n\r\n" + bookText())
		for range 2 {
			if status, _, body := w.read("POST"); status != 201 {
				t.Errorf("%d %s", status, body)
			}
		}
		w.write(bookHead("Transfer-Encoding: chunked\r\n") + "zz\r\n") // not a valid chunk size
		if status, _, body := w.read("POST"); status != 400 || !strings.Contains(body, "The body ended early") {
			t.Errorf("%d %s", status, body)
		}
		w.expectClosed()
	})
}

func TestExpectContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, new(restFake), Config{})()
		w.write(bookHead(fmt.Sprintf("Content-Length: %d\r\nExpect: 100-continue\r\n", len(bookBody))))
		if line, err := w.reader.ReadString('\n'); err != nil || !strings.Contains(line, "100 Continue") {
			t.Fatalf("%q, %v", line, err)
		}
		_, _ = w.reader.ReadString('\n') // the empty line that ends the interim response
		w.write(bookBody)
		if status, _, body := w.read("POST"); status != 201 {
			t.Errorf("%d %s", status, body)
		}
		w.write(bookHead("Content-Length: 2\r\nExpect: a-miracle\r\n"))
		if status, _, _ := w.read("POST"); status != http.StatusExpectationFailed {
			t.Errorf("an unknown expectation is answered %d", status)
		}
	})
}

// TestSlowClients shows that connections of clients that send too slowly end in bounded time.
func TestSlowClients(t *testing.T) {
	for name, test := range map[string]struct {
		text  string
		after time.Duration // when the connection is closed: headerTimeout, readTimeout or idleTimeout
		want  string        // a part of the response, or "" if there is none
	}{
		"nothing":       {"", 5 * time.Second, ""},
		"half a head":   {"POST /v1/customers/MTLC0001/bookings HTTP/1.1\r\nHost: x", 5 * time.Second, ""},
		"half a body":   {bookHead("Content-Length: 50\r\n") + `{"event`, 10 * time.Second, "The body did not arrive in time."},
		"half chunks":   {bookHead("Transfer-Encoding: chunked\r\n") + "5\r\n{\"eve", 10 * time.Second, "The body did not arrive in time."},
		"idle for long": {bookText(), 2 * time.Minute, `{"outcome":"booked"`},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			w := serve(t, new(restFake), Config{})()
			w.write(test.text)
			if test.want != "" {
				if _, _, body := w.read("POST"); !strings.Contains(body, test.want) {
					t.Errorf("%s: %s", name, body)
				}
			}
			w.expectClosed()
			if took := time.Since(start); took < test.after || took > test.after+time.Second {
				t.Errorf("%s: the connection ended after %v, want %v", name, took, test.after)
			}
		})
	}
}

// TestSlowReader shows that the connection of a client that does not read its response ends.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, new(restFake), Config{})()
		w.write("GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n")
		if _, err := w.reader.ReadByte(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(41 * time.Second) // the server's WriteTimeout is 40 s
		if rest, _ := io.ReadAll(w.reader); len(rest) >= len(openAPIDocument) {
			t.Errorf("after all that time %d bytes came", len(rest))
		}
	})
}

// TestDeadline shows that a request waits for the cluster until its deadline, even if that is
// longer than the timeout for reading requests.
func TestDeadline(t *testing.T) {
	for text, want := range map[string]string{
		bookText(): `"code":"indeterminate"`,
		"GET /v1/customers/MTLC0001/bookings HTTP/1.1\r\nHost: localhost\r\nDems-User: MTLC0001\r\n\r\n": `"code":"unavailable"`,
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := &restFake{answer: func(ctx context.Context, _ dems.Command) (frontend.Reply, error) {
				<-ctx.Done()
				return frontend.Reply{}, ctx.Err()
			}}
			w := serve(t, fake, Config{Deadline: 30 * time.Second})()
			start := time.Now()
			w.write(text)
			if _, _, body := w.read("POST"); !strings.Contains(body, want) {
				t.Errorf("%.4s: %s", text, body)
			}
			if took := time.Since(start); took != 30*time.Second {
				t.Errorf("%.4s: answered after %v", text, took)
			}
		})
	}
}

// TestClientGone shows that a request is cancelled when its client closes the connection.
func TestClientGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started, ended := make(chan struct{}), make(chan error, 1)
		fake := &restFake{answer: func(ctx context.Context, _ dems.Command) (frontend.Reply, error) {
			close(started)
			<-ctx.Done()
			ended <- ctx.Err()
			return frontend.Reply{}, ctx.Err()
		}}
		start := time.Now()
		w := serve(t, fake, Config{})()
		w.write(bookText())
		<-started
		_ = w.Close()
		if err := <-ended; !errors.Is(err, context.Canceled) || time.Since(start) > time.Second {
			t.Errorf("the request ended with %v after %v", err, time.Since(start))
		}
	})
}

// TestPanic shows that a panic in a handler becomes a problem and affects no other request.
func TestPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		fake := &restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
			if command.Op == dems.BookEvent {
				panic("secret")
			}
			if command.Op == dems.GetBookingSchedule {
				panic(http.ErrAbortHandler) // closes the connection, and is not logged
			}
			return agreed(command), nil
		}}
		h := newRESTTest(fake, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		// Leave room for only one request from a customer, beside what is reserved for the higher ranks. If the first
		// panic didn't release it, the second booking would get 429.
		occupy(h, admission.Requests, requestLimit.All-int(admission.Operator)*requestLimit.Reserved-1)
		w := serveHandler(t, h, Config{})()
		for range 2 {
			w.write(bookText())
			if status, _, body := w.read("POST"); status != 500 || !strings.Contains(body, `"code":"internal"`) || strings.Contains(body, "secret") {
				t.Errorf("%d %s", status, body)
			}
		}
		w.write("GET /v1/events/seminar HTTP/1.1\r\nHost: localhost\r\nDems-User: TORM0001\r\n\r\n")
		if status, _, body := w.read("GET"); status != 200 {
			t.Errorf("%d %s", status, body)
		}
		w.write("GET /v1/customers/MTLC0001/bookings HTTP/1.1\r\nHost: localhost\r\nDems-User: MTLC0001\r\n\r\n")
		w.expectClosed()
		// Each of the two bookings has logged a stack.
		if text := log.String(); strings.Count(text, "stack=") != 2 || !strings.Contains(text, "cause=secret") || !strings.Contains(text, "goroutine") {
			t.Errorf("logged: %s", text)
		}
	})
}

// TestHead shows that HEAD answers like GET, without the body.
func TestHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := serve(t, new(restFake), Config{Now: func() time.Time { return restTime }})()
		for _, target := range []string{"/v1/events/seminar", "/v1/events/party", "/openapi.json", "/livez", "/nothing", "/v1/registry"} {
			const rest = " HTTP/1.1\r\nHost: localhost\r\nDems-User: TORM0001\r\nX-Request-Id: 1\r\n\r\n"
			w.write("GET " + target + rest)
			status, header, body := w.read("GET")
			w.write("HEAD " + target + rest)
			headStatus, headHeader, headBody := w.read("HEAD")
			if headStatus != status || headBody != "" || fmt.Sprint(headHeader) != fmt.Sprint(header) || header.Get("Content-Length") != fmt.Sprint(len(body)) {
				t.Errorf("%s: %d %v, HEAD %d %v %q", target, status, header, headStatus, headHeader, headBody)
			}
		}
	})
}

// TestUnusualRequests maps each request to the wanted status and a part of the body. Where there is only a status,
// net/http rejects the request before it reaches the handler.
func TestUnusualRequests(t *testing.T) {
	for text, want := range map[string]string{
		"OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n":                                            "404 not_found",
		"CONNECT x:80 HTTP/1.1\r\nHost: x:80\r\n\r\n":                                              "404 not_found",
		"GET http://127.0.0.2/livez HTTP/1.1\r\nHost: localhost\r\n\r\n":                           "200 ok",
		"GET /livez HTTP/1.0\r\n\r\n":                                                              "200 ok",
		"GET //livez HTTP/1.1\r\nHost: localhost\r\n\r\n":                                          "404 not_found",
		"GET /v1/identity?%zz HTTP/1.1\r\nHost: localhost\r\n\r\n":                                 "400 malformed_request",
		"GET /%zz HTTP/1.1\r\nHost: localhost\r\n\r\n":                                             "400 ",
		"GET /livez HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 30_000) + "\r\n\r\n": "431 ",
		"nonsense\r\n\r\n": "400 ",
		"GET /livez HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n": "400 ",
		// A body that is announced as chunked but isn't, and one that isn't announced at all.
		strings.Replace(bookText(), "Content-Length", "Transfer-Encoding: chunked\r\nX-Length", 1): "400 malformed_request",
		bookHead("") + bookBody: "400 malformed_request",
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := new(restFake)
			w := serve(t, fake, Config{})()
			w.write(text)
			status, _, body := w.read("GET")
			wantStatus, wantPart, _ := strings.Cut(want, " ")
			if got := fmt.Sprint(status, " ", body); !strings.Contains(got, wantPart) || !strings.HasPrefix(got, wantStatus+" ") || len(fake.calledMethods()) != 0 {
				t.Errorf("%.80q: %s, want %s", text, got, want)
			}
			synctest.Sleep(time.Second) // net/http waits before it closes a connection with an unread body
		})
	}
}

// TestRealConnection goes through the loopback interface once, with several clients at the same
// time.
func TestRealConnection(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := NewServer(NewHandler(new(restFake), Config{}), Config{})
	done := make(chan error, 1)
	go func() { done <- server.Serve(listener) }()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for range 50 {
				request, _ := http.NewRequest("POST", "http://"+listener.Addr().String()+"/v1/customers/MTLC0001/bookings", strings.NewReader(bookBody))
				request.Header.Set("Dems-User", "MTLC0001")
				request.Header.Set("Content-Type", "application/json")
				response, err := client.Do(request)
				if err != nil {
					t.Error(err)
					return
				}
				body, _ := io.ReadAll(response.Body)
				_ = response.Body.Close()
				if response.StatusCode != 201 || !strings.Contains(string(body), `"booked"`) {
					t.Errorf("%d %s", response.StatusCode, body)
				}
			}
		})
	}
	clients.Wait()
	client.CloseIdleConnections()
	if err := server.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	<-done
}
