package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
)

// response is an http.ResponseWriter that keeps what is written up to api.PieceBytes. So an error until
// then, even a panic, can still become a problem. More is sent while it is being made.
type response struct {
	writer   http.ResponseWriter
	alive    context.Context // ends when the client is gone
	header   http.Header
	status   int
	code     dems.Code
	output   []byte // not sent yet
	begun    bool   // the header is sent
	sent     int64  // bytes
	pass     admission.Pass
	takeSlot func() error // takes the slot; nil: none is needed
}

// encode makes a value the response, as JSON.
func (r *response) encode(value any) error {
	r.header.Set("Content-Type", jsonType)
	return json.MarshalWrite(r, value, jsontext.AllowInvalidUTF8(true))
}

// showShared makes some JSON the whole response. It neither copies nor changes it, so requests can share it.
func (r *response) showShared(body []byte) {
	r.header["Content-Type"], r.output = jsonTypes, slices.Clip(body)
}

// setLength says how long a body of lines is. Proxies may drop Content-Length, and end an answer that broke off
// as if it were whole. They pass Dems-Length on.
func (r *response) setLength(bytes int64) {
	length := strconv.FormatInt(bytes, 10)
	r.header.Set("Content-Length", length)
	r.header.Set("Dems-Length", length)
}

// Header implements http.ResponseWriter.
func (r *response) Header() http.Header { return r.header }

// WriteHeader implements http.ResponseWriter.
func (r *response) WriteHeader(status int) { r.status = status }

// Write implements http.ResponseWriter.
func (r *response) Write(data []byte) (int, error) {
	r.output = append(r.output, data...)
	if len(r.output) <= api.PieceBytes {
		return len(data), nil
	}
	if r.takeSlot != nil {
		if err := r.takeSlot(); err != nil {
			return 0, err
		}
	}
	return len(data), r.sendAndThrottle()
}

// sendAndThrottle is send for an answer that goes on. It returns when the caller has rested.
func (r *response) sendAndThrottle() error {
	if err := r.send(); err != nil {
		return err
	}
	return r.pass.Resume(r.alive)
}

// send sends what has been written.
func (r *response) send() error {
	r.pass.Pause()
	if !r.begun {
		r.begun = true
		r.writer.WriteHeader(r.status)
	}
	for piece := range slices.Chunk(r.output, api.PieceBytes) {
		if err := r.sendPiece(piece); err != nil {
			return wrapWriteError(err)
		}
	}
	r.output = r.output[:0]
	return nil
}

// wrapWriteError explains err, the result of writing to the client. It returns nil if err is nil.
func wrapWriteError(err error) error {
	if err == nil {
		return nil
	}
	return harmless.Mark(fmt.Errorf("the client is not reading the response: %w", err))
}

// sendPiece sends a piece. Those of a large answer each have their own time to be read.
func (r *response) sendPiece(piece []byte) error {
	if r.pass.HasSlot() {
		connection := http.NewResponseController(r.writer)
		_ = connection.SetWriteDeadline(time.Now().Add(writeTimeout)) // where it fails, nothing cuts the answer off
		stop := r.pass.Watch(connection)
		defer stop()
	}
	count, err := r.writer.Write(piece)
	r.sent += int64(count)
	return err
}

// flush sends what has been written so far to a client that waits for more.
func (r *response) flush() error { return r.flushUntil(context.Background()) }

// flushAndThrottle is flushUntil for an answer that goes on. It returns when the caller has rested.
func (r *response) flushAndThrottle(ctx context.Context) error {
	err := r.flushUntil(ctx)
	_ = r.pass.Resume(ctx) // if ctx has ended, the next page or flush fails
	return err
}

// flushUntil is flush for a stream that ends with a context. From then on, a client that does not read has
// only admission.StallTimeout left.
func (r *response) flushUntil(ctx context.Context) error {
	// Where deadlines fail, nothing cuts the answer off. None may stay: HTTP/2 would end a quiet stream.
	connection := http.NewResponseController(r.writer)
	_ = connection.SetWriteDeadline(time.Now().Add(writeTimeout))

	hurried := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(hurried)
		_ = connection.SetWriteDeadline(time.Now().Add(admission.StallTimeout))
	})

	err := r.send()
	if err == nil {
		err = wrapWriteError(connection.Flush())
	}

	if !stop() {
		<-hurried
	}
	if err == nil {
		_ = connection.SetWriteDeadline(time.Time{})
	}
	return err
}
