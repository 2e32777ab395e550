package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/internal/wait"
)

const (
	// duplexTimeout is how long the request body stays open if no response has begun. A front end sends its headers
	// immediately, so a longer delay suggests a proxy that waits for the whole request. Ending the body unblocks it.
	duplexTimeout = 250 * time.Millisecond
	// bufferedTimeout replaces duplexTimeout if the previous request was delayed in that way.
	bufferedTimeout = 10 * time.Millisecond
	// batchIdleTimeout is how long a request stays open with every line answered.
	batchIdleTimeout = 5 * time.Second
	// watchInterval is how often a request is checked for progress.
	watchInterval = 100 * time.Millisecond
)

// batchAttempt is one request of a batch.
type batchAttempt struct {
	*batch
	endpoint string
	body     *batchBody
	yielding atomic.Bool // the caller is handling a response; that time doesn't count towards the timeout
	left     bool        // the caller has left the loop over the responses
}

// attempt sends lines to endpoint, starting with the first unanswered one, and yields the responses. patience is the
// timeout for the first response. The failure is nil if every line that was sent got a response.
func (b *batch) attempt(ctx context.Context, endpoint string, patience time.Duration) (_ *failure, left bool) {
	a := &batchAttempt{batch: b, endpoint: endpoint, body: &batchBody{window: b.window, sent: b.answered}}

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		defer a.body.Close() // unblocks Read, which net/http waits for even after cancellation
		cancel(a.watch(ctx, patience))
	})

	failed := b.client.onMachine(ctx, endpoint, checkAfter, a.exchange)

	a.body.Close()
	if sent, _ := a.body.progress(); failed != nil && failed.uncertain {
		b.doubtful = max(b.doubtful, sent)
	}
	return failed, a.left
}

// watch polls the attempt's progress. It returns an error if a response has been due for longer than patience, and nil
// when ctx is done. If there has been nothing to send for batchIdleTimeout, it ends the request body, and the front end
// then has patience to end its response.
func (a *batchAttempt) watch(ctx context.Context, patience time.Duration) error {
	sentBefore, first := a.body.progress()
	answeredBefore, since := first, time.Now()

	for wait.For(ctx, watchInterval) {
		sent, answered := a.body.progress()
		// The initial patience may have been shortened by earlier attempts. Later responses get the full timeout.
		if answered > first {
			patience = a.client.config.Timeout
			if len(a.client.endpoints.all) > 1 {
				patience = min(patience, a.client.config.AttemptTimeout)
			}
		}

		// Restart the clock on a response, while the caller is busy, and on the first line after an idle period.
		wasIdle := sentBefore == answeredBefore
		if answered > answeredBefore || a.yielding.Load() || wasIdle && sent > answered {
			since = time.Now()
		}
		sentBefore, answeredBefore = sent, answered

		quiet, isIdle := time.Since(since), sent == answered && answered > first
		switch {
		case !isIdle && quiet >= patience, quiet >= batchIdleTimeout+patience:
			return context.DeadlineExceeded
		case isIdle && quiet >= batchIdleTimeout:
			a.window.update(func() { a.body.isLeaving = true })
		}
	}
	return nil
}

// exchange makes the request and reads its response.
func (a *batchAttempt) exchange(ctx context.Context) *failure {
	timeout := duplexTimeout
	if a.isBuffered {
		timeout = bufferedTimeout
	}

	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	r := &request{method: http.MethodPost, path: "/v1/batch", accept: linesType, user: a.client.user}
	question, err := a.client.question(ctx, a.endpoint, r)
	if err != nil {
		return &failure{err: &Error{Code: dems.Unauthenticated, Detail: "There is no token to send.", Err: err}}
	}
	question.Header.Set("Content-Type", linesType)
	question.Body = a.body
	question.GetBody = nil
	question.ContentLength = -1

	leave := time.AfterFunc(timeout, func() { a.window.update(func() { a.body.isLeaving = !a.body.isDuplex }) })
	defer leave.Stop()
	answer, err := a.client.http.Do(question)
	if err != nil {
		return a.client.nameProxy(question, unreachable(a.endpoint, cmp.Or(context.Cause(ctx), err), connected.Load()))
	}
	defer answer.Body.Close()
	defer a.body.Close() // runs first, because closing the response waits for the request body

	mediaType, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	if answer.StatusCode != http.StatusOK || mediaType != linesType {
		problem, _ := io.ReadAll(io.LimitReader(answer.Body, maxLineBytes)) // judgeRefusal detects truncation
		return a.client.judgeRefusal(a.endpoint, question, answer, problem)
	}

	a.window.update(func() {
		a.isBuffered = a.body.hasEnded
		a.body.isDuplex = true
		a.body.isLeaving = false
	})
	return a.readAnswers(ctx, answer.Body)
}

// answerLine is a line of a response.
type answerLine struct {
	Line     int            `json:"line"`
	Status   int            `json:"status"`
	Sequence uint64         `json:"sequence"`
	Votes    string         `json:"votes"`
	Replayed bool           `json:"replayed"`
	Body     jsontext.Value `json:"body"`
}

// readAnswers yields a BatchAnswer for each line of response.
func (a *batchAttempt) readAnswers(ctx context.Context, response io.Reader) *failure {
	lines := bufio.NewScanner(response)
	lines.Buffer(make([]byte, 64<<10), maxListBytes)

	line, count := new(answerLine), 0
	for !a.left && lines.Scan() {
		*line = answerLine{}
		err := json.Unmarshal(lines.Bytes(), line, jsontext.AllowDuplicateNames(true))
		if err != nil || line.Line != count+1 {
			err = cmp.Or(context.Cause(ctx), lines.Err(), err, fmt.Errorf("response %d is missing", count+1))
			return unreachable(a.endpoint, err, true)
		}
		if failed := a.take(line); failed != nil {
			return failed
		}
		count++
	}

	a.body.Close()
	if sent, answered := a.body.progress(); sent == answered && count > 0 {
		return nil
	}
	return unreachable(a.endpoint, cmp.Or(context.Cause(ctx), lines.Err(), io.ErrUnexpectedEOF), true)
}

// take yields the response in line, and removes its request line from the window. For an error that is not final for
// that line, such as status 401, 429 or 5xx, it returns a failure instead, and the line stays in the window.
func (a *batchAttempt) take(line *answerLine) *failure {
	answer := BatchAnswer{Status: line.Status, Reply: Reply{
		Sequence: line.Sequence, Replayed: line.Replayed, Endpoint: a.endpoint, Body: line.Body,
	}}
	agreeing, asked, _ := strings.Cut(line.Votes, "/")
	if asked != "" {
		answer.Agreeing, _ = strconv.Atoi(agreeing)
		answer.Asked, _ = strconv.Atoi(asked)
	}

	if line.Status/100 != 2 {
		failed := judgeProblem(&http.Response{StatusCode: line.Status}, line.Body)
		switch {
		case failed == nil:
			return unreachable(a.endpoint, fmt.Errorf("response %d is neither a result nor an error", line.Line), true)
		case line.Status == http.StatusUnauthorized:
			failed.again = later // Config.Token may return a new token
			return failed
		case line.Status == http.StatusTooManyRequests || line.Status >= http.StatusInternalServerError:
			return failed
		}
		answer.Err = failed.err
	}

	asks, wasSent := a.body.remove()
	if !wasSent {
		return unreachable(a.endpoint, errors.New("there are more responses than request lines"), true)
	}
	answer.Line, answer.Key = asks.number, asks.key
	a.answered++
	if answer.Err != nil {
		answer.Err.Key = asks.key
		answer.Err.Endpoint = a.endpoint
		answer.Err.Replayed = line.Replayed
		a.refused++
	}

	a.yielding.Store(true)
	a.left = !a.yield(answer, nil)
	a.yielding.Store(false)
	return nil
}
