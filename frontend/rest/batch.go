package rest

import (
	"context"
	"mime"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/internal/wait"
)

const batchPath = "/v1/batch"

const (
	// maxBatches is how many batch streams may be open. Each may hold maxAnswerBytes.
	maxBatches = 64
	// maxBatchesOfOne is how many of them may be of one identity.
	maxBatchesOfOne = 8
	// maxLineBytes is the longest line of a batch, in bytes, without its end.
	maxLineBytes = maxBodyBytes
	// maxAnswerBytes is how many bytes of answers may wait for the client. Then the stream stops
	// reading. They are the answers to about 90,000 bookings.
	maxAnswerBytes = 16 << 20
	// maxWaitingLines and maxWaitingBytes bound the lines that are read while earlier ones are
	// executed. They fill the largest batch.
	maxWaitingLines = 2048
	maxWaitingBytes = 512 << 10
	// batchIdleTimeout is how long a stream may go without a line that arrives or an answer that leaves.
	batchIdleTimeout = 2 * time.Minute
	// proxyTimeout is how long a proxy that has the whole request may take to send more of it.
	proxyTimeout = 5 * time.Second
)

// batchRoutes returns the route of batch streams.
func batchRoutes() []route {
	return []route{{method: http.MethodPost, path: batchPath, may: people, stream: true, serve: (*Handler).batch}}
}

// batches counts the open batch streams and their lines.
type batches struct {
	lines prometheus.Counter

	mu   sync.Mutex
	open int
	of   map[dems.UserID]int
}

func newBatches(registry *prometheus.Registry) *batches {
	b, with := &batches{of: map[dems.UserID]int{}}, promauto.With(registry)
	b.lines = with.NewCounter(prometheus.CounterOpts{
		Name: "dems_frontend_stream_lines_total", Help: "Lines of batch streams that were answered.",
	})
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "dems_frontend_streams", Help: "Batch streams in progress."}, b.count)
	return b
}

// enter counts a new stream of a user, unless there are too many.
func (b *batches) enter(user dems.UserID) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.open == maxBatches || b.of[user] == maxBatchesOfOne {
		return dems.Errorf(dems.RateLimited,
			"A front end serves %d batch streams at once, %d of one user; end one, or send this one again later.",
			maxBatches, maxBatchesOfOne)
	}
	b.open++
	b.of[user]++
	return nil
}

func (b *batches) leave(user dems.UserID) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.open--
	b.of[user]--
	if b.of[user] == 0 {
		delete(b.of, user)
	}
}

func (b *batches) count() float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return float64(b.open)
}

// batch serves a stream of operations. An error before the first line is the response, as for any
// other request.
func (h *Handler) batch(ctx context.Context, x *exchange) error {
	x.slot.leave() // a stream must not keep its user's single requests from being served

	if x.request.ProtoMajor == 1 { // if the stream ends early, the rest of its body must not pass for a request
		x.header.Set("Connection", "close")
	}
	if x.by == "" {
		x.header.Set("Www-Authenticate", `Dems-User realm="dems"`)
		return &dems.Error{Code: dems.Unauthenticated}
	}
	if err := checkLinesType(x.request.Header); err != nil {
		return err
	}

	timely, cancel := context.WithTimeout(ctx, h.config.Deadline)
	defer cancel()
	user, valid := dems.ParseUserID(x.by)
	cities, err := h.cities(timely, user.City)
	if err != nil {
		return err
	}
	if !valid || !cities.Has(user.City) {
		_, err := cities.Parse(dems.Request{Op: dems.BookEvent.String(), By: x.by}) // it explains the user
		return err
	}

	if err := h.batches.enter(user); err != nil {
		wait.For(ctx, refusalPause)
		return err
	}
	defer h.batches.leave(user)
	return newBatchStream(ctx, h, x).serve(cities)
}

// checkLinesType refuses a body that is not uncompressed NDJSON in an encoding of Unicode.
func checkLinesType(header http.Header) error {
	mediaType, parameters, err := mime.ParseMediaType(header.Get("Content-Type"))
	if err != nil || mediaType != linesType || len(header["Content-Type"]) != 1 {
		return dems.Errorf(dems.UnsupportedMediaType, "Send a batch as %s, one JSON object a line.", linesType)
	}

	asJSON := http.Header{
		"Content-Type":     {mime.FormatMediaType(jsonType, parameters)},
		"Content-Encoding": header["Content-Encoding"],
	}
	if _, err := checkMediaType(asJSON); err != nil {
		return dems.Errorf(dems.UnsupportedMediaType,
			"Send a batch uncompressed and in UTF-8, as %s with no parameter but charset.", linesType)
	}
	return nil
}

// holdTimeout returns how long the response to a batch is held back while the front end waits for
// more of the request; 0 if it begins at once.
//
// Proxies that speak HTTP/1, such as nginx, stop sending a request when its response begins. So if
// a request may come from one, the response waits for the end of the request. It begins earlier only
// if no more answers can be buffered, or if the client seems to wait for them.
func holdTimeout(request *http.Request) time.Duration {
	isForwarded := slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-For", "X-Real-Ip"},
		func(name string) bool { return request.Header[name] != nil })

	switch {
	case request.ProtoMajor > 1:
		return 0
	case request.ProtoMinor == 0: // only a proxy that has the whole request speaks HTTP/1.0
		return proxyTimeout
	case request.ContentLength >= 0 || request.Close || isForwarded:
		return 500 * time.Millisecond
	}
	return 0
}

// expectsContinue reports whether a client waits for permission to send its body.
func expectsContinue(request *http.Request) bool {
	return request.ProtoAtLeast(1, 1) && strings.EqualFold(request.Header.Get("Expect"), "100-continue")
}
