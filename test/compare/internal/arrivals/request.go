package arrivals

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"dems/test/compare/internal/caller"
)

var (
	errGivenUp     = errors.New("the client gave up waiting")
	errUnprocessed = errors.New("the server did not accept the stream")
)

// request is what conn sends.
type request struct {
	method, path, body string
	fields             [][2]string // with lowercase names
	keepsBody          bool        // otherwise only the body of an error is kept
}

func bearer(token string) [2]string { return [2]string{"authorization", "Bearer " + token} }

// response is what the load needs to know of one.
type response struct {
	err            error // why there is no complete response; the other fields are then empty
	status         int
	etag, bookmark string
	retryAfter     time.Duration
	body           []byte
}

func (r *response) hasFailed() bool { return r.err != nil || r.status >= 400 }

// isOutage reports whether a retry may succeed.
func (r *response) isOutage() bool { return r.err != nil || caller.TurnedAway(r.status) }

// failure is a request that has not succeeded.
type failure struct {
	request request
	response
}

func (f *failure) Error() string {
	if f.err != nil {
		return fmt.Sprintf("%s %s: %v", f.request.method, f.request.path, f.err)
	}
	return fmt.Sprintf("%s %s: status %d: %s", f.request.method, f.request.path, f.status, f.body)
}

// tally counts the requests of many clients.
type tally struct {
	sent       atomic.Int64
	turnedAway atomic.Int64 // with a status that asks for a retry
	givenUp    atomic.Int64
	lost       atomic.Int64 // because the connection was refused or closed
}

// fetch calls l.fetch, and counts the outcomes.
func (t *tally) fetch(l *link, timeout time.Duration, silent func(*conn), requests ...request) []response {
	t.sent.Add(int64(len(requests)))
	responses := l.fetch(timeout, silent, requests...)
	for _, r := range responses {
		switch {
		case errors.Is(r.err, errGivenUp):
			t.givenUp.Add(1)
		case r.err != nil:
			t.lost.Add(1)
		case r.isOutage():
			t.turnedAway.Add(1)
		}
	}
	return responses
}
