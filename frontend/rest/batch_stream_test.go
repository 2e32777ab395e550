package rest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
)

// batchServer is a server on pipes, with a client of one version of HTTP.
type batchServer struct {
	t       *testing.T
	cluster Cluster
	handler *Handler
	client  *http.Client
}

// overBothProtocols runs a test in virtual time, over HTTP/1.1 and over HTTP/2.
func overBothProtocols(t *testing.T, cluster func() Cluster, config Config, test func(s *batchServer)) {
	for _, name := range []string{"HTTP1", "HTTP2"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				served := cluster()
				h := NewHandler(served, config)
				connect := serveHandler(t, h, config)
				transport := &http.Transport{
					Protocols:   new(http.Protocols),
					DialContext: func(context.Context, string, string) (net.Conn, error) { return connect().Conn, nil },
					HTTP2:       &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}, // small, so unread answers stay in the server
				}
				transport.Protocols.SetHTTP1(name == "HTTP1")
				transport.Protocols.SetUnencryptedHTTP2(name == "HTTP2")

				t.Cleanup(func() { time.Sleep(time.Second) }) // net/http pauses before it closes a connection
				test(&batchServer{t, served, h, &http.Client{Transport: transport}})
			})
		})
	}
}

func plainFake() Cluster { return &restFake{} }

// dialogue is a stream that is open in both directions.
type dialogue struct {
	t        *testing.T
	response *http.Response
	lines    *io.PipeWriter
	answers  *bufio.Reader
}

func (s *batchServer) open(user string) *dialogue {
	s.t.Helper()
	body, lines := io.Pipe()
	request, _ := http.NewRequest(http.MethodPost, "http://localhost"+batchPath, body)
	request.Header = http.Header{"Content-Type": {api.LinesType}, "Dems-User": {user}, "Authorization": {"Bearer t"}}

	response, err := s.client.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		lines.Close()
		response.Body.Close()
	})
	return &dialogue{s.t, response, lines, bufio.NewReader(response.Body)}
}

// ask sends a booking, and checks that its answer arrives immediately. want is "line number:status", such as "1:201".
func (d *dialogue) ask(want string) {
	d.t.Helper()
	started := time.Now()
	fmt.Fprintln(d.lines, bookLine)

	text, err := d.answers.ReadString('\n')
	if err != nil || time.Since(started) > 0 {
		d.t.Fatalf("%v after %v", err, time.Since(started))
	}
	wantAnswers(d.t, decodeAnswers(d.t, text), want)
}

// wantEnd reads the rest of the response, which must be complete and have the answers in want. If the server ends a
// stream, it sends the reason as an answer with the next line number.
func (d *dialogue) wantEnd(want string) {
	d.t.Helper()
	text, err := io.ReadAll(d.answers)
	if err != nil {
		d.t.Fatal(err)
	}
	wantAnswers(d.t, decodeAnswers(d.t, string(text)), want)
}

func TestStreamOutlivesTimeoutsUntilItIsIdle(t *testing.T) {
	overBothProtocols(t, plainFake, Config{}, func(s *batchServer) {
		d := s.open("TORM0001")
		for line := 1; line <= 3; line++ {
			d.ask(fmt.Sprint(line, ":201"))
			time.Sleep(batch.IdleTimeout - 5*time.Second)
		}

		started := time.Now()
		d.wantEnd("4:503")
		if waited := time.Since(started); waited > 10*time.Second { // 5 s of the idle timeout were left
			s.t.Errorf("the end took %v", waited)
		}
	})
}

func TestStreamEndsAtShutdown(t *testing.T) {
	overBothProtocols(t, plainFake, Config{}, func(s *batchServer) {
		d := s.open("TORM0001")
		d.ask("1:201")
		s.handler.stop()
		d.wantEnd("2:503")
	})
}

func TestStreamEndsWithItsToken(t *testing.T) {
	var isRevoked atomic.Bool
	config := Config{Verify: func(string) (access.Identity, error) {
		if isRevoked.Load() {
			return access.Identity{}, &dems.Error{Code: dems.Unauthenticated}
		}
		return userIdentity("TORM0001"), nil
	}}

	overBothProtocols(t, plainFake, config, func(s *batchServer) {
		isRevoked.Store(false)
		busy, idle := s.open("TORM0001"), s.open("TORM0001")
		busy.ask("1:201")

		isRevoked.Store(true)
		busy.ask("2:401")
		busy.wantEnd("")
		idle.wantEnd("1:401")
	})
}

func TestStreamsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newRESTTest(&restFake{})
		connect := serveHandler(t, h, Config{})
		t.Cleanup(func() { time.Sleep(time.Second) }) // net/http pauses before it closes a connection
		open := func(user, want int) *rawClient {
			w := connect()
			head := batchHead("1.1", "Transfer-Encoding: chunked")
			w.write(strings.Replace(head, "0001", fmt.Sprintf("%04d", user), 1)) // the number in the user ID TORM0001
			if response, err := http.ReadResponse(w.reader, nil); err != nil || response.StatusCode != want {
				t.Fatalf("user %d: got %+v and %v, want %d", user, response, err, want)
			}
			return w
		}

		// Each user opens as many streams as one caller may have, until the front end's total is reached.
		var last *rawClient
		for user := range admission.Limits[admission.Streams].All / admission.Limits[admission.Streams].One {
			for range admission.Limits[admission.Streams].One {
				last = open(user, http.StatusOK)
			}
			open(user, http.StatusTooManyRequests)
		}
		const newUser = 99
		open(newUser, http.StatusTooManyRequests)

		single := validCalls["bookEvent"]
		single.user = "TORM0001"
		if response, body := send(t, h, single); response.StatusCode != http.StatusCreated {
			t.Errorf("a single request beside the streams of its user: %s", body)
		}

		last.Close()
		time.Sleep(time.Second) // for the server to notice
		open(newUser, http.StatusOK)
	})
}

// largeEventsFake returns events of about 32 KiB, so that few lines fill the server's buffer for answers.
func largeEventsFake() Cluster {
	return &restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
		reply := agreed(command)
		reply.Result.Event.Details = &dems.Details{Description: strings.Repeat("x", 32<<10)}
		return reply, nil
	}}
}

// The stream pauses when batch.MaxAnswerBytes of answers are waiting, and is cut off after batch.IdleTimeout.
func TestStreamOfAClientThatDoesNotRead(t *testing.T) {
	const line = `{"op":"getEvent","eventID":"TORM100519","eventType":"seminar"}` + "\n"

	overBothProtocols(t, largeEventsFake, Config{}, func(s *batchServer) {
		d := s.open("TORM0001")
		go io.WriteString(d.lines, strings.Repeat(line, 20_000))
		time.Sleep(time.Minute) // less than batch.IdleTimeout

		// This is an estimate: it counts only the descriptions, and includes answers that are in the connection's
		// buffers.
		answered := len(s.cluster.(*restFake).calledMethods()) * (32 << 10)
		if answered < batch.MaxAnswerBytes*9/10 || answered > batch.MaxAnswerBytes+256<<10 {
			s.t.Errorf("%d bytes of answers wait", answered)
		}

		time.Sleep(batch.IdleTimeout)
		if open := s.handler.gate.Gauge(admission.Streams)(); open != 0 {
			s.t.Errorf("%v streams are open", open)
		}
		if _, err := io.Copy(io.Discard, d.answers); err == nil {
			s.t.Error("the response looks complete")
		}
	})
}

func TestStalledStreamsLetOtherRequestsPass(t *testing.T) {
	const line = `{"op":"getEvent","eventID":"TORM100519","eventType":"seminar"}` + "\n"
	// The answers to the first 600 lines exceed batch.MaxAnswerBytes (16 MiB), so the stream stalls. The remaining 6 MB
	// then fill its HTTP/2 flow-control window.
	lines := strings.Repeat(line, 600) + strings.Repeat(bookLine+strings.Repeat(" ", 60_000)+"\n", 100)

	overBothProtocols(t, largeEventsFake, Config{}, func(s *batchServer) {
		for range 2 { // more than net/http's default flow-control window for a connection
			go io.WriteString(s.open("TORM0001").lines, lines)
		}
		time.Sleep(time.Second) // until both have stalled
		s.open("TORM0001").ask("1:201")
	})
}

func TestClientSendsAllBeforeItReads(t *testing.T) {
	overBothProtocols(t, func() Cluster { return &streamFake{} }, Config{}, func(s *batchServer) {
		const lines = 10_000 // what streamWindowBytes is sized for
		d := s.open("TORM0001")
		if _, err := io.Copy(d.lines, bookLines(lines)); err != nil {
			s.t.Fatal(err)
		}
		d.lines.Close()

		text, err := io.ReadAll(d.answers)
		if got := strings.Count(string(text), `"status":201`); got != lines || err != nil {
			s.t.Errorf("%d answers and %v", got, err)
		}
	})
}

func TestBatchOverHTTP2WithTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config, server.EnableHTTP2 = NewServer(newRESTTest(&restFake{}), Config{}), true
	server.StartTLS()
	defer server.Close()

	request, _ := http.NewRequest(http.MethodPost, server.URL+batchPath, bookLines(2))
	request.Header = http.Header{"Content-Type": {api.LinesType}, "Dems-User": {"TORM0001"}}
	response, err := server.Client().Do(request)
	if err != nil || response.ProtoMajor != 2 {
		t.Fatalf("got %+v and %v", response, err)
	}
	defer response.Body.Close()

	(&dialogue{t: t, answers: bufio.NewReader(response.Body)}).wantEnd("1:201 2:201")
}

func batchHead(version, header string) string {
	return "POST /v1/batch HTTP/" + version + "\r\nHost: localhost\r\nDems-User: TORM0001\r\n" +
		"Content-Type: application/x-ndjson\r\n" + header + "\r\n\r\n"
}

// The response is delayed until a possible proxy has sent its whole request. But a client that waits for answers before
// it sends more must still get them.
func TestResponseWaitsForARequestOfKnownLength(t *testing.T) {
	const secondLineAfter = 300 * time.Millisecond
	length := fmt.Sprint("Content-Length: ", 2*len(bookLine)+1) // two lines, and the break between them
	for _, test := range []struct {
		version, secondLine, want string
		held                      time.Duration // how long the server waits for a second line that never comes
	}{
		{version: "1.0", secondLine: bookLine, want: "1:201 2:201"},
		{version: "1.1", secondLine: bookLine, want: "1:201 2:201"},
		{version: "1.0", want: "1:201 2:503", held: batch.ProxyTimeout},
		{version: "1.1", want: "1:201 2:503", held: 500 * time.Millisecond}, // see holdTimeout in package batch
	} {
		synctest.Test(t, func(t *testing.T) {
			w, started := serve(t, &restFake{}, Config{})(), time.Now()
			t.Cleanup(func() { time.Sleep(time.Second) }) // net/http pauses before it closes a connection
			w.write(batchHead(test.version, length) + bookLine + "\n")
			time.AfterFunc(secondLineAfter, func() { w.write(test.secondLine) })

			_, _ = w.reader.Peek(1) // waits for the response to begin
			if held := time.Since(started); held != max(test.held, secondLineAfter) {
				t.Errorf("%+v: the response began after %v", test, held)
			}
			_, _, body := w.read(http.MethodPost)
			wantAnswers(t, decodeAnswers(t, body), test.want)
			w.expectClosed()
		})
	}
}
