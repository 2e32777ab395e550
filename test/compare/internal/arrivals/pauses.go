package arrivals

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"dems/test/internal/visit"
)

// The console reacts to a slow server in ways that a recording cannot show. These values are from connection.js, time.js,
// action.js and polling.js in frontend/console/common.
const (
	// probeAfter is how long a request waits, with nothing else arriving, before the page asks for /livez.
	probeAfter = 2 * time.Second
	// A poll that takes longer than usualResponse delays the next one by backOff times the excess. The interval grows
	// to at most backOff times its usual length, which is no more than the console allows.
	usualResponse, backOff = 700 * time.Millisecond, 4
	// probeTimeout is how long the page waits for /livez before it tries another connection.
	probeTimeout = 2 * time.Second
	// calmTime is how long there is no further probe after one that has found the server alive.
	calmTime = 10 * time.Second
	// requestTimeout is how long the page waits for any other response before it sends the request again.
	requestTimeout = 15 * time.Second
	// The pause before a retry doubles from retryInterval up to slowestRetry.
	retryInterval, slowestRetry = time.Second, 8 * time.Second
	// For a seat map, it doubles from mapInterval up to slowestMap.
	mapInterval, slowestMap = 1900 * time.Millisecond, 15 * time.Second
	// quickRetries is how often an order is retried before its pauses grow, unless it gets 429.
	quickRetries = 5
	// longestRetryAfter is the most of a Retry-After header that the page obeys.
	longestRetryAfter = time.Minute
)

// A visitor waits for up to loadTimeout for the console's files. If they fail, the visitor reloads the page
// after one to two times reloadPause.
const loadTimeout, reloadPause = 30 * time.Second, 5 * time.Second

// pollPause returns how long the console waits after a poll that took so long, and was the last of rejections in a row.
func pollPause(poll visit.Poll, took time.Duration, rejections int) time.Duration {
	interval := time.Duration(poll.IntervalMilliseconds) * time.Millisecond
	interval = min(interval<<min(rejections, 10)+backOff*max(took-usualResponse, 0), backOff*interval)
	jitter := 0.95 + 0.1*rand.Float64()
	return time.Duration(jitter*float64(interval)) - took
}

// retryPause returns how long the console waits after f, which is the last of failures in a row.
func retryPause(f *failure, failures int) time.Duration {
	isRead := f.request.method == http.MethodGet
	if !isRead && f.status != http.StatusTooManyRequests {
		failures = max(failures-quickRetries, 0)
	}
	longest := min(retryInterval<<min(failures, 10), slowestRetry)
	if f.request.isForMap() {
		longest = min(mapInterval<<min(failures, 10), slowestMap)
	}
	jitter := longest / 2
	if isRead {
		jitter = longest / 10
	}
	return max(longest-rand.N(jitter), retryInterval, requestedPause(f))
}

func (r *request) isForMap() bool { return strings.HasSuffix(r.path, "/places") }

// requestedPause returns the Retry-After of f, and up to half as much again.
func requestedPause(f *failure) time.Duration {
	return time.Duration(float64(min(f.retryAfter, longestRetryAfter)) * (1 + rand.Float64()/2))
}
