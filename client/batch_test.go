package client_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/test/fakecluster"
)

// turns returns commands that make an event with one seat, which customers then book and cancel in
// turns. All succeed only if each has its effect once and in order.
func turns(t *testing.T, count int, taken *atomic.Int64) iter.Seq[dems.Command] {
	event, customer := eventKey(t, dems.Seminar, "TORM100519"), userID(t, "TORC0000")
	return func(yield func(dems.Command) bool) {
		command := dems.Command{Op: dems.AddEvent, Event: event, Capacity: 1}
		for i := 0; i < count && yield(command); i++ {
			taken.Add(1)
			op := []dems.Op{dems.BookEvent, dems.CancelEvent}[i%2]
			command = dems.Command{Op: op, Customer: customer, Event: event}
			command.Customer.Number = uint16(i / 2 % 10_000)
		}
	}
}

func wantSuccesses(t *testing.T, answers iter.Seq2[client.BatchAnswer, error], count int) {
	t.Helper()
	var last client.BatchAnswer
	for answer, err := range answers {
		if err != nil || answer.Err != nil || answer.Line != last.Line+1 || answer.Sequence <= last.Sequence {
			t.Fatalf("after line %d: %+v, %v", last.Line, answer, err)
		}
		last = answer
	}
	if last.Line != count {
		t.Fatalf("%d answers, want %d", last.Line, count)
	}
}

func TestBatchResumes(t *testing.T) {
	faults := []fakecluster.Fault{
		fakecluster.CutBefore, fakecluster.CutAfter, fakecluster.CutInside, fakecluster.Hang, fakecluster.HangAfter,
		fakecluster.BadGateway, fakecluster.None,
	}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := start(t, "TORM0001", 2, func(c *client.Config) { c.Timeout = time.Minute })
		for range 3 {
			s.frontEnds[0].Fault(faults[random.IntN(len(faults))])
			s.frontEnds[1].Fault(faults[random.IntN(len(faults))])
			s.cluster.Fail(make([]dems.Code, random.IntN(40))...)
			s.cluster.Fail([]dems.Code{dems.Unavailable, dems.Indeterminate, dems.RateLimited}[random.IntN(3)])
		}

		s.inBubble(t, func(t *testing.T) {
			defer time.Sleep(time.Minute) // the front ends end their streams
			wantSuccesses(t, s.Batch(t.Context(), turns(t, 101, new(atomic.Int64))), 101)
		})
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func TestBatchGivesUp(t *testing.T) {
	for first, want := range map[dems.Code]dems.Code{
		dems.Unavailable: dems.Unavailable, dems.Indeterminate: dems.Indeterminate,
	} {
		s := start(t, "TORM0001", 1, func(c *client.Config) { c.Timeout = client.DefaultConfig().Timeout })
		s.cluster.Fail(dems.OK, dems.OK, first)
		s.cluster.Fail(slices.Repeat([]dems.Code{dems.Unavailable}, 100)...)

		s.inBubble(t, func(t *testing.T) {
			defer time.Sleep(time.Minute)
			var last client.BatchAnswer
			var failure error
			for last, failure = range s.Batch(t.Context(), turns(t, 10, new(atomic.Int64))) {
			}
			if failed := wantError(t, failure, want); last.Line != 3 || failed.Key == "" || failed.Key != last.Key {
				t.Errorf("got %+v and %+v", last, failed)
			}
		})
	}
}

func TestBatchLines(t *testing.T) {
	const booking = `{"op":"bookEvent","customerID":"TORC0001","eventID":"TORM100519","eventType":"seminar"`
	text := "\ufeff" + `{"op":"addEvent","eventID":"TORM100519","eventType":"seminar","capacity":2,"key":"own"}` +
		"\r\n\r\n" + booking + " } \r\n" + booking + "}\n{}\n\xff\xfe\n" + strings.Repeat("x", 100_000) + "\n" +
		booking + `,"key":"own"}` + "\n" + booking
	broken := errors.New("broken disk")

	s := start(t, "TORM0001", 1, nil)
	s.frontEnds[0].Fault(fakecluster.CutAfter)

	var got []string
	source := io.MultiReader(strings.NewReader(text), iotest.ErrReader(broken))
	for answer, err := range s.BatchLines(t.Context(), source) {
		got = append(got, fmt.Sprint(answer.Line, answer.Status, answer.Replayed, errors.Is(err, broken)))
		if answer.Line == 1 {
			result, err := answer.Result()
			if err != nil || result.Event.Capacity != 2 || result.Key != "own" || result.Agreeing != 3 {
				t.Errorf("got %+v and %v", result, err)
			}
		}
	}
	check(t, nil, []string{
		"1 201 true false", "3 201 true false", "4 409 true false", "5 400 false false", "6 400 false false",
		"7 413 false false", "8 422 false false", "9 0 false true",
	}, got)
}

// A source may wait for each answer, and for longer than a request stays open.
func TestBatchAsADialogue(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	s.inBubble(t, func(t *testing.T) {
		defer time.Sleep(time.Minute)
		answered := make(chan bool)
		commands := func(yield func(dems.Command) bool) {
			pauses := []time.Duration{0, time.Second, time.Hour, 0}
			for command := range turns(t, len(pauses), new(atomic.Int64)) {
				time.Sleep(pauses[0])
				pauses = pauses[1:]

				started := time.Now()
				if !yield(command) || !<-answered || time.Since(started) > 0 {
					t.Errorf("the answer took %v", time.Since(started))
				}
			}
		}

		for answer, err := range s.Batch(t.Context(), commands) {
			answered <- err == nil && answer.Err == nil
		}
		check(t, nil, 2, len(s.frontEnds[0].Requests()))
	})
}

// bufferingProxy passes on only whole requests of at most 1 MiB, as nginx does by default.
type bufferingProxy struct{ http.RoundTripper }

func (p bufferingProxy) RoundTrip(request *http.Request) (*http.Response, error) {
	defer request.Body.Close()
	body, err := io.ReadAll(request.Body)
	if err != nil || len(body) > 1<<20 {
		return &http.Response{StatusCode: http.StatusRequestEntityTooLarge, Body: http.NoBody}, nil
	}

	whole := request.Clone(request.Context())
	whole.Body, whole.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return p.RoundTripper.RoundTrip(whole)
}

func TestBatchBehindABufferingProxy(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	s.inBubble(t, func(t *testing.T) {
		defer time.Sleep(time.Minute)
		s.config.RoundTripper = bufferingProxy{s.config.RoundTripper}

		var text strings.Builder
		for command := range turns(t, 60, new(atomic.Int64)) {
			members := command.AppendMembers(nil, command.Op.Parameters())
			fmt.Fprintf(&text, "{\"op\":%q%50000s}\n", command.Op, members)
		}
		wantSuccesses(t, newClient(t, s.config).BatchLines(t.Context(), strings.NewReader(text.String())), 60)
	})
}

// A caller that takes no answers stops the source, and one that leaves ends it.
func TestBatchTakesFewCommandsAhead(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	s.cluster.Fail(dems.OK, dems.Unavailable)
	s.inBubble(t, func(t *testing.T) {
		defer time.Sleep(time.Minute)
		var taken atomic.Int64
		for range s.Batch(t.Context(), turns(t, 1_000_000, &taken)) {
			synctest.Wait()
			break
		}
		if got := taken.Load(); got < 16_000 || got > 16_385 {
			t.Errorf("%d commands were taken", got)
		}
	})
}
