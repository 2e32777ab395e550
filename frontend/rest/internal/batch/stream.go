package batch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
	"dems/internal/wait"
)

const (
	// superviseInterval is how often a stream's token and progress are checked. holdInterval replaces it while the
	// start of the response is being delayed (see holdTimeout).
	superviseInterval = time.Second
	holdInterval      = 50 * time.Millisecond
	// lingerTimeout is how long a stream that has ended early waits for more of the request body to arrive, and
	// maxLingering limits the total time. See linger.
	lingerTimeout = 250 * time.Millisecond
	maxLingering  = 5 * time.Second
)

var errStalled = harmless.Mark(errors.New("the client neither sends lines nor reads responses"))

// stream is one batch request. Three goroutines process its lines as a pipeline:
//
//	request ─► lineReader ─► inbox ─► lineExecutor ─► outbox ─► stream.write ─► response
//
// Each stage waits while the queue after it is full, so a client that doesn't read stalls only its own stream. The
// handler's goroutine supervises the stages.
type stream struct {
	config     *Config
	lines      prometheus.Counter // counts the answered lines
	request    Request
	outcome    Outcome // the writer sets Sent, and the executor the rest
	connection *http.ResponseController
	inbox      *inbox
	outbox     *outbox

	// alive is cancelled, by abort, when nothing more can be written to the client. Its cause says why.
	alive context.Context
	abort context.CancelCauseFunc
	// open is cancelled, by end or with alive, when no more lines may be executed. Its cause becomes the answer to the
	// next line.
	open context.Context
	end  context.CancelCauseFunc

	answered atomic.Int64 // number of the last line that has its answer
	advanced wait.Signal  // set whenever answered increases

	mayRespond wait.Signal  // set when the response may begin; see holdTimeout
	progress   atomic.Int64 // increases with every line read, call to the cluster and write to the client
	reads      atomic.Int64 // the number of completed reads from the request body
	isReading  atomic.Bool  // the reader waits for the client
}

func newStream(ctx context.Context, config *Config, lines prometheus.Counter, request Request) *stream {
	s := &stream{
		config: config, lines: lines, request: request,
		connection: http.NewResponseController(request.Writer), mayRespond: wait.NewSignal(),
		advanced: wait.NewSignal(),
	}
	s.inbox, s.outbox = newInbox(), newOutbox(s.mayRespond)

	// Ignore the cancellation of ctx. net/http also cancels it when a client closes only its sending side, and still
	// wants the answers. If the client is really gone, a write fails.
	s.alive, s.abort = context.WithCancelCause(context.WithoutCancel(ctx))
	s.open, s.end = context.WithCancelCause(s.alive)
	return s
}

// serve answers the lines of the request. It returns an error if the response is not complete.
func (s *stream) serve() error {
	_ = s.connection.EnableFullDuplex() // HTTP/2 is always full duplex
	_ = s.connection.SetWriteDeadline(time.Time{})
	if expectsContinue(s.request.HTTP) {
		s.request.Writer.WriteHeader(http.StatusContinue)
	}
	header := s.request.Writer.Header()
	header.Set("Content-Type", api.LinesType)
	header.Set("Cache-Control", "no-store")
	header.Set("X-Accel-Buffering", "no") // tells nginx to forward each answer immediately

	var workers sync.WaitGroup
	read := s.start(&workers, newLineReader(s).run)
	s.start(&workers, newLineExecutor(s).run)
	written := s.start(&workers, s.write)

	s.supervise(written)
	s.linger(read)

	// Stop the goroutines. Deadlines in the past interrupt any write or read that is blocked on the client.
	err := context.Cause(s.alive)
	s.abort(nil)
	if err != nil {
		_ = s.connection.SetWriteDeadline(time.Unix(1, 0))
	}
	if s.connection.SetReadDeadline(time.Unix(1, 0)) != nil {
		_ = s.request.HTTP.Body.Close()
	}
	workers.Wait()
	return err
}

// start runs work in a goroutine, and returns a signal that is closed when it exits. A panic aborts the stream.
func (s *stream) start(workers *sync.WaitGroup, work func()) (done wait.Signal) {
	done = wait.NewSignal()
	workers.Go(func() {
		defer close(done)
		defer func() {
			if cause := recover(); cause != nil {
				s.config.Logger.Error("a batch stream hit a bug in the front end (panic); other requests continue",
					"cause", cause, "stack", string(debug.Stack()))
				s.abort(fmt.Errorf("panic: %v", cause))
			}
		}()
		work()
	})
	return done
}

// supervise ends the stream if the front end shuts down, the token becomes invalid, or the stream is idle for too long.
// It also lets the response begin once holdTimeout has passed. It returns when all answers have been written or the
// stream is aborted.
func (s *stream) supervise(written wait.Signal) {
	hold := holdTimeout(s.request.HTTP)
	stopping := s.config.Running.Done()
	progress, quietSince := s.progress.Load(), time.Now()

	ticker := time.NewTicker(holdInterval)
	defer ticker.Stop()
	for {
		if hold <= 0 {
			s.mayRespond.Set()
			ticker.Reset(superviseInterval)
		}

		select {
		case <-written:
			return
		case <-s.alive.Done():
			return
		case <-stopping:
			s.end(dems.Errorf(dems.Unavailable, "The front end is shutting down. Resend this line and all the lines after it."))
			stopping = nil
		case <-ticker.C:
		}

		if s.isReading.Load() {
			hold -= holdInterval
		}
		s.checkToken()

		if now := s.progress.Load(); now != progress {
			progress, quietSince = now, time.Now()
		}
		s.checkProgress(time.Since(quietSince))
	}
}

// checkProgress ends the stream if quiet, the time since its last progress, is too long. If the client doesn't read the
// resulting error either, it aborts the stream.
func (s *stream) checkProgress(quiet time.Duration) {
	switch {
	case quiet >= IdleTimeout+2*superviseInterval:
		s.abort(errStalled)
	case quiet >= IdleTimeout:
		s.end(harmless.Mark(dems.Errorf(dems.Unavailable,
			"The stream was idle for %v. Resend this line and all the lines after it in a new stream.", IdleTimeout)))
	case quiet >= ProxyTimeout && s.isReading.Load() && !s.request.HTTP.ProtoAtLeast(1, 1):
		s.end(harmless.Mark(dems.Errorf(dems.Unavailable,
			"The rest of the request has not arrived. Some proxies stop sending a request once the response begins. "+
				"Resend this line and all the lines after it, or configure the proxy to use HTTP/2.")))
	}
}

// checkToken ends the stream if its token has expired or has been revoked.
func (s *stream) checkToken() {
	if verify := s.config.Verify; verify != nil {
		if _, err := verify(s.request.Token); err != nil {
			s.end(err)
		}
	}
}

// write sends the answers in the outbox, until that is closed and empty.
func (s *stream) write() {
	select {
	case <-s.mayRespond:
	case <-s.alive.Done():
		return
	}

	s.request.Writer.WriteHeader(http.StatusOK)
	flush := func() error {
		if err := s.connection.Flush(); !errors.Is(err, http.ErrNotSupported) {
			return err
		}
		return nil
	}
	send := func(piece []byte) error {
		count, err := s.request.Writer.Write(piece)
		s.outcome.Sent += int64(count)
		s.progress.Add(1)
		return err
	}

	if err := s.outbox.drain(s.alive, send, flush); err != nil {
		s.abort(harmless.Mark(fmt.Errorf("the client is not reading the response: %w", err)))
	}
}

// Read reads the request's body.
func (s *stream) Read(buffer []byte) (int, error) {
	s.isReading.Store(true)
	defer s.isReading.Store(false)
	defer s.reads.Add(1)
	return s.request.HTTP.Body.Read(buffer)
}

// linger is called after the last answer has been written. It waits until the reader has finished, which closes read,
// for as long as more of the request keeps arriving. Closing a TCP connection with unread data resets it, and the
// client could then lose the last answers.
func (s *stream) linger(read wait.Signal) {
	for range maxLingering / lingerTimeout {
		before := s.reads.Load()
		if !read.Wait(s.alive, lingerTimeout) || s.reads.Load() == before {
			return
		}
	}
}

// holdTimeout returns how long the start of the response may be delayed. Only time spent waiting for more of the
// request counts. Zero means that the response begins immediately.
//
// HTTP/1 proxies such as nginx stop sending a request as soon as its response begins. So if request may come from such
// a proxy, the response is delayed until the whole request has arrived. It begins earlier only if the outbox is full,
// or if this timeout passes, which suggests that the client is waiting for answers before it sends more.
func holdTimeout(request *http.Request) time.Duration {
	isForwarded := slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-For", "X-Real-Ip"},
		func(name string) bool { return request.Header[name] != nil })

	switch {
	case request.ProtoMajor > 1:
		return 0
	case request.ProtoMinor == 0: // in practice, HTTP/1.0 comes only from a proxy that has buffered the whole request
		return ProxyTimeout
	case request.ContentLength >= 0 || request.Close || isForwarded:
		return 500 * time.Millisecond
	}
	return 0
}

// expectsContinue reports whether a client waits for permission to send its body.
func expectsContinue(request *http.Request) bool {
	return request.ProtoAtLeast(1, 1) && strings.EqualFold(request.Header.Get("Expect"), "100-continue")
}
