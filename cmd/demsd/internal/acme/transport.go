package acme

import (
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"dems/internal/oneline"
)

const (
	maxAnswerBytes = 1 << 20
	// maxErrorBytes leaves room for the rest of a problem in the status.
	maxErrorBytes = 800
	// longestRetryAfter is that of Let's Encrypt's weekly limits.
	longestRetryAfter = 7 * 24 * time.Hour
)

// transport bounds the authority's answers, and notes its Retry-After, which acmez drops with a refusal.
type transport struct {
	*http.Transport
	retryAfter atomic.Int64 // a time.Duration, of the last refusal that had one
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}

	if pause, ok := retryAfter(response.Header); ok && response.StatusCode >= http.StatusBadRequest {
		t.retryAfter.Store(int64(pause))
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(response.Body, maxAnswerBytes), response.Body}
	return response, nil
}

// retryAfter reads the header Retry-After, which has seconds or a date.
func retryAfter(header http.Header) (time.Duration, bool) {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, longestRetryAfter), true
	}
	date, err := http.ParseTime(text)
	return min(max(time.Until(date), 0), longestRetryAfter), err == nil
}

// shortError is an error that may quote a whole page of the authority or of a proxy. Its text is one short line.
type shortError struct{ error }

func (e shortError) Error() string { return oneline.Of(e.error.Error(), maxErrorBytes) }
func (e shortError) Unwrap() error { return e.error }
