package rest

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dems"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
)

// smallFrameBytes is the size of the HTTP/2 frames for visitors. Until a connection is closed, net/http keeps a buffer
// for the largest frame that it has sent, which would be 18 KiB for each open page.
const smallFrameBytes = 4 << 10

// response is an http.ResponseWriter that buffers up to api.PieceBytes. Until the buffer is first sent, an error or
// even a panic can still replace it with an error response. Longer responses are sent in pieces while they are being
// generated.
type response struct {
	writer http.ResponseWriter
	alive  context.Context // is cancelled when the client disconnects
	header http.Header
	status int
	code   dems.Code
	output []byte // not sent yet
	begun  bool   // the header is sent
	sent   int64  // bytes of the body sent so far
	// savesMemory makes send use pieces of smallFrameBytes.
	savesMemory bool

	// pass records the load limits that the request counts towards. Only a few large responses may be in progress at a
	// time, and each holds a slot. takeSlot waits for one, and is nil if no limits apply.
	pass     admission.Pass
	takeSlot func() error
}

// encode writes value to the response as JSON.
func (r *response) encode(value any) error {
	r.header.Set("Content-Type", jsonType)
	return json.MarshalWrite(r, value, jsontext.AllowInvalidUTF8(true))
}

// showShared makes body, which is JSON, the whole response. It neither copies nor modifies body, so requests can share
// it.
func (r *response) showShared(body []byte) {
	r.header["Content-Type"], r.output = jsonTypes, slices.Clip(body)
}

// setLength announces the length of a body that is not JSON, in both Content-Length and Dems-Length. A proxy may drop
// Content-Length, and then deliver a truncated response as if it were complete. Proxies do forward Dems-Length, so
// clients can still detect the truncation.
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

// sendAndThrottle is like send, for a response that has more to come. If the caller is being throttled for expensive
// work, it waits before it returns.
func (r *response) sendAndThrottle() error {
	if err := r.send(); err != nil {
		return err
	}
	return r.pass.Resume(r.alive)
}

// send sends the headers, unless they have already been sent, and the buffered output.
func (r *response) send() error {
	// Time spent waiting for the client doesn't count as the caller's work.
	r.pass.Pause()
	if !r.begun {
		r.begun = true
		r.writer.WriteHeader(r.status)
	}
	pieceBytes := api.PieceBytes
	if r.savesMemory {
		pieceBytes = smallFrameBytes
	}
	for piece := range slices.Chunk(r.output, pieceBytes) {
		if err := r.sendPiece(piece); err != nil {
			return wrapWriteError(err)
		}
	}
	r.output = r.output[:0]
	return nil
}

// wrapWriteError wraps err, an error from writing to the client, and marks it as harmless for the alarm. It returns nil
// if err is nil.
func wrapWriteError(err error) error {
	if err == nil {
		return nil
	}
	return harmless.Mark(fmt.Errorf("the client is not reading the response: %w", err))
}

// sendPiece writes piece to the client. If the request holds a slot, each piece gets a new write deadline. A client
// that stalls is disconnected sooner if other requests are waiting for a slot (see Pass.Watch).
func (r *response) sendPiece(piece []byte) error {
	if r.pass.HasSlot() {
		connection := http.NewResponseController(r.writer)
		_ = connection.SetWriteDeadline(time.Now().Add(writeTimeout)) // some writers don't support deadlines
		stop := r.pass.Watch(connection)
		defer stop()
	}
	count, err := r.writer.Write(piece)
	r.sent += int64(count)
	return err
}

// flush sends the buffered output and flushes the connection, so that the client of a stream receives it immediately.
func (r *response) flush() error { return r.flushUntil(context.Background()) }

// flushAndThrottle is like flushUntil, but if the caller is being throttled for expensive work, it waits before it
// returns.
func (r *response) flushAndThrottle(ctx context.Context) error {
	err := r.flushUntil(ctx)
	_ = r.pass.Resume(ctx) // if ctx has ended, the next page or flush fails
	return err
}

// flushUntil is like flush, for a stream that ends when ctx is done. From that moment, the client has only
// admission.StallTimeout left to read, so a stalled client can't delay a shutdown.
func (r *response) flushUntil(ctx context.Context) error {
	// Errors are ignored because some writers don't support deadlines. The deadline is removed again after a successful
	// flush. Otherwise, HTTP/2 would reset the stream when it expires, even if nothing is being written.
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
