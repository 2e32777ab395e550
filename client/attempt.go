package client

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dems"
	"dems/internal/network/machines"
	"dems/internal/program/version"
)

// Media types of responses.
const (
	jsonType    = "application/json"
	linesType   = "application/x-ndjson"
	streamType  = "application/octet-stream"
	problemType = "application/problem+json"
)

// userAgent includes the version, because a front end of version 0.12.0 hides custom IDs and event types from a client
// that sends none.
const userAgent = "dems-client/" + version.Release

const (
	// maxResponseBytes is the size limit for a response. It equals the most that a node sends.
	maxResponseBytes = 64 << 20
	// maxListBytes is the limit for responses that list all events of a type, or all seats of an event. Removing an
	// event with a million bookings and the longest custom IDs returns 250 MB, and more with the titles of the new
	// events.
	maxListBytes = 1 << 30
)

// maxRetryAfter caps the Retry-After header, so that a broken front end cannot make a client wait indefinitely.
const maxRetryAfter = time.Minute

// request is one logical operation as it is sent, the same at every attempt.
type request struct {
	method string
	path   string      // escaped, with the query
	body   any         // sent as JSON; nil: there is none
	file   []byte      // sent as it is, in place of a body
	accept string      // the media type of a successful response; "" means jsonType
	key    string      // idempotency key; "" sends none
	user   dems.UserID // the user to pass to Config.Token; zero if the request is not made for a user
	// condition is sent as If-Match and If-None-Match.
	condition dems.Precondition
	// harmless marks a request that changes nothing, although its method is not GET.
	harmless bool
	// personal keeps the response, which has names or addresses, out of the user log.
	personal bool
	// once forbids a retry after an attempt that may have arrived. It is for requests that an idempotency key cannot
	// make safe to retry.
	once bool
	// take, if not nil, consumes a successful response as a stream. Otherwise, the whole body is read into memory.
	take func(endpoint string, answer *http.Response) *failure
	// slow lets each front end of doStream be silent for Config.Timeout, even if there are others to try.
	slow bool
	// decode, if not nil, is called with a successful response that was read into memory. An error from it means that
	// the response was cut off.
	decode func(answer *response) error
	// inspect, if not nil, is called with every response before its body is read, and can fail the attempt.
	inspect func(answer *http.Response) *failure
	// long raises the size limit for a successful response to maxListBytes.
	long bool
	// compressed lets the front end compress the response with gzip. The size limit applies after decompression.
	compressed bool
	// quiet is how much longer than usual the front end may be silent. It is for doStream.
	quiet time.Duration
	// giveUpAt is when doStream stops retrying. It doesn't interrupt a running attempt, and is zero for other requests.
	giveUpAt time.Time
}

// mutates reports whether an attempt that got no response may have changed something.
func (r *request) mutates() bool { return r.method != http.MethodGet && !r.harmless }

// response is a successful response that was read into memory.
type response struct {
	endpoint string
	header   http.Header
	body     []byte
}

// again says whether a failed attempt is worth retrying, and where.
type again uint8

const (
	never     again = iota // the error is final
	elsewhere              // another front end may succeed
	later                  // another front end may succeed, and so may this one after a pause
)

// failure is an attempt that did not succeed.
type failure struct {
	err       *Error
	again     again
	uncertain bool // whether this attempt may have applied the request
	refused   bool // whether connecting failed for a reason other than a timeout
}

// attempt sends r to endpoint once, while onMachine watches for a server that has stopped responding.
func (c *Client) attempt(ctx context.Context, endpoint string, r *request) (answer *response, failed *failure) {
	patience := checkAfter
	if r.quiet > 0 {
		patience = checkQuietAfter
	}
	failed = c.onMachine(ctx, endpoint, patience, func(ctx context.Context) *failure {
		answer, failed = c.exchange(ctx, endpoint, r)
		return failed
	})
	return answer, failed
}

// exchange does the HTTP round trip for r, and classifies the outcome as a response or a failure.
func (c *Client) exchange(ctx context.Context, endpoint string, r *request) (*response, *failure) {
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	question, err := c.question(ctx, endpoint, r)
	if err != nil {
		return nil, &failure{err: &Error{Code: dems.Unauthenticated, Detail: "There is no token to send.", Err: err}}
	}
	if r.compressed {
		question.Header.Set("Accept-Encoding", "gzip")
	}
	answer, err := c.http.Do(question)
	if err != nil {
		// Without a connection nothing was sent. With one, anything may have happened.
		return nil, c.nameProxy(question, unreachable(endpoint, err, connected.Load()))
	}
	defer answer.Body.Close()
	expectLength(answer)
	if r.inspect != nil {
		if failed := r.inspect(answer); failed != nil {
			return nil, failed
		}
	}

	mediaType, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	success := answer.StatusCode/100 == 2 && mediaType == r.accept
	if success && r.take != nil {
		return nil, r.take(endpoint, answer)
	}

	most := maxResponseBytes
	if success && r.long {
		most = maxListBytes
	}
	var content io.Reader = answer.Body
	if r.compressed && answer.Header.Get("Content-Encoding") == "gzip" {
		if content, err = gzip.NewReader(answer.Body); err != nil {
			return nil, unreachable(endpoint, err, true)
		}
	}
	body, err := io.ReadAll(io.LimitReader(content, int64(most)+1))
	switch {
	case err != nil:
		return nil, unreachable(endpoint, err, true)
	case len(body) > most:
		return nil, &failure{err: &Error{Code: dems.Internal, Status: answer.StatusCode,
			Detail: fmt.Sprintf("The response is larger than this client's limit of %d bytes.", most)}}
	case success:
		return r.receive(&response{endpoint: endpoint, header: answer.Header, body: body})
	}
	return nil, c.judgeRefusal(endpoint, question, answer, body)
}

// receive passes answer to r.decode. It returns answer, or a failure if the body was cut off.
func (r *request) receive(answer *response) (*response, *failure) {
	if r.decode != nil {
		if err := r.decode(answer); err != nil {
			return nil, unreachable(answer.endpoint, err, true)
		}
	}
	return answer, nil
}

// judgeRefusal classifies an unsuccessful response as an error from a front end, an error that was cut off, or a
// response from something other than DEMS.
func (c *Client) judgeRefusal(endpoint string, question *http.Request, answer *http.Response, body []byte) *failure {
	mediaType, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	if answer.StatusCode/100 >= 4 && mediaType == problemType {
		if failed := judgeProblem(answer, body); failed != nil {
			return cmp.Or(c.checkEndpointPath(question.Context(), endpoint, failed.err), failed)
		}
		if err := checkJSONEnd(body); err != nil {
			return unreachable(endpoint, err, true)
		}
	}
	return c.nameProxy(question, notDEMS(endpoint, answer.StatusCode, mediaType))
}

// nameProxy rewrites the message of failed, an attempt that got no response from a front end, if the request went
// through an HTTP proxy. The usual message blames the endpoint, but the proxy may be at fault.
func (c *Client) nameProxy(question *http.Request, failed *failure) *failure {
	name := machines.ProxyOf(c.http.Transport, question)
	if name != "" {
		failed.err.Err = machines.ExplainProxy(c.http.Transport, question, failed.err.Err)
		failed.err.Detail = fmt.Sprintf("No front end can be reached through the proxy %s. "+
			"Check the proxy and the endpoints, or the variables HTTP_PROXY, HTTPS_PROXY and NO_PROXY.", name)
	}
	return failed
}

// question builds the HTTP request that sends r to endpoint, including its credentials.
func (c *Client) question(ctx context.Context, endpoint string, r *request) (*http.Request, error) {
	body := bytes.NewBuffer(r.file)
	if r.body != nil {
		err := json.MarshalWrite(body, r.body, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
		if err != nil {
			return nil, err
		}
	}
	question, err := http.NewRequestWithContext(ctx, r.method, endpoint+r.path, body)
	if err != nil {
		return nil, err
	}
	question.Header.Set("Accept", r.accept+", "+problemType)
	question.Header.Set("User-Agent", userAgent)
	if c.config.Unattended {
		question.Header.Set("Dems-Unattended", "true")
	}
	if r.body != nil {
		question.Header.Set("Content-Type", jsonType)
	}
	if r.key != "" {
		question.Header.Set("Idempotency-Key", r.key)
	}

	ifMatch, ifNoneMatch := r.condition.Headers()
	if ifMatch != "" {
		question.Header.Set("If-Match", ifMatch)
	}
	if ifNoneMatch != "" {
		question.Header.Set("If-None-Match", ifNoneMatch)
	}

	if c.config.Token != nil {
		token, err := c.config.Token(r.user)
		unprintable := func(r rune) bool { return r <= ' ' || r > '~' }
		if err == nil && (token == "" || strings.ContainsFunc(token, unprintable)) {
			err = errors.New("it is empty, or contains characters that are not allowed in a header")
		}
		question.Header.Set("Authorization", "Bearer "+token)
		return question, err
	}
	if c.user != (dems.UserID{}) {
		question.Header.Set("Dems-User", c.user.String())
	}
	return question, nil
}

// unreachable returns the failure for an attempt that got no complete response. uncertain says whether the request may
// have arrived.
func unreachable(endpoint string, err error, uncertain bool) *failure {
	late := false
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		late, err = wrapped.Timeout(), wrapped.Err // without the method and the URL, which are known
	}
	detail := "No front end can be reached. Check the endpoints, and that a front end is running there."
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		detail = "No front end responded in time. Check the cluster status, or increase the timeout."
	case errors.Is(err, io.ErrUnexpectedEOF):
		detail = "The response was cut off. Retry, and check the front ends and any proxy in front of them."
	}
	return &failure{again: later, uncertain: uncertain, refused: !uncertain && !late, err: &Error{
		Code: dems.Unavailable, Detail: detail, Err: fmt.Errorf("%s: %w", endpoint, err),
	}}
}

// notDEMS returns the failure for a response that doesn't look like a front end's. The request may still have been
// applied if status is 5xx, because a proxy that loses its front end responds with 502 to 504, or if it is 2xx.
func notDEMS(endpoint string, status int, mediaType string) *failure {
	failed := &failure{again: elsewhere, uncertain: status/100 == 2 || status/100 == 5, err: &Error{
		Code: dems.Unavailable, Status: status, Detail: "There is no DEMS front end at this address. Check the endpoints.",
		Err: fmt.Errorf("%s: the response is not from a front end: status %d, content type %q", endpoint, status, mediaType),
	}}
	if status/100 == 5 {
		failed.again = later
	}
	if status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout {
		failed.err.Detail = "The proxy at this address cannot reach a DEMS front end. Check the front ends behind it."
	}
	return failed
}

// judgeProblem converts a response whose body is a dems.Problem to a failure. It returns nil for any other body.
func judgeProblem(answer *http.Response, body []byte) *failure {
	var problem dems.Problem
	if _, err := decode(body, &problem, newNames); err != nil || problem.Code == "" {
		return nil
	}
	code, known := dems.ParseCode(problem.Code)
	unknownCode := ""
	switch {
	case !known:
		code, unknownCode = codeOfStatus(answer.StatusCode), problem.Code
		problem.Detail = cmp.Or(problem.Detail, problem.Title, "The front end did not give a reason.")
	case code == dems.OK:
		known, code = false, dems.Internal
		problem.Detail = fmt.Sprintf("The front end returned an error with the code ok (%s). Check its log.", problem.Detail)
	}
	failed := &failure{err: &Error{
		Code: code, Status: answer.StatusCode, Detail: problem.Detail, Sequence: problem.Sequence,
		RetryAfter: retryAfter(answer.Header), Body: body, Replayed: isReplayed(answer.Header),
		UnknownCode: unknownCode, RequestID: answer.Header.Get("X-Request-Id"), Item: problem.Item,
		Ticket: problem.Ticket, CheckedIn: problem.CheckedIn, By: problem.By,
		Places: problem.Places, Event: typeName(problem.EventType).key(problem.EventID), TicketTypes: problem.TicketTypes,
	}}
	if problem.Detail == "" {
		failed.err.Detail = code.Advice()
	}
	switch code {
	case dems.SeveralAccounts:
		failed.err.Accounts = accountsIn(body)
	case dems.Unavailable, dems.RateLimited:
		failed.again = later
	case dems.NoMajority, dems.Indeterminate:
		failed.again, failed.uncertain = later, true
	case dems.Internal:
		failed.again, failed.uncertain = elsewhere, known || answer.StatusCode >= http.StatusInternalServerError
	}
	return failed
}

// retryAfter returns the delay in the Retry-After header, or 0. It only parses seconds: front ends never send a date.
func retryAfter(header http.Header) time.Duration {
	seconds, err := strconv.ParseUint(strings.TrimSpace(header.Get("Retry-After")), 10, 31)
	if err != nil {
		return 0
	}
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}
