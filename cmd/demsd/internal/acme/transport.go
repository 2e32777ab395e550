package acme

import (
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"dems/internal/program/safetext"
)

const (
	maxAnswerBytes = 1 << 20
	// maxErrorBytes limits the text of a shortError, so that it fits into a problem in the cluster status together with
	// the surrounding sentence.
	maxErrorBytes = 800
	// longestRetryAfter caps the Retry-After header. It is a week because Let's Encrypt has weekly rate limits.
	longestRetryAfter = 7 * 24 * time.Hour
)

// transport limits the size of the CA's responses. It also records the Retry-After header of error responses, which
// acmez does not pass on.
type transport struct {
	*http.Transport
	retryAfter atomic.Int64 // a time.Duration, from the last error response that had the header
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

// shortError shortens the message of an error to one line of at most maxErrorBytes. The original may quote a whole
// error page from the CA or a proxy.
type shortError struct{ error }

func (e shortError) Error() string { return safetext.OneLine(e.error.Error(), maxErrorBytes) }
func (e shortError) Unwrap() error { return e.error }
