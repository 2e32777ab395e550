package batch

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dems"
	"dems/frontend"
	"dems/frontend/internal/cost"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/failurecount"
	"dems/test/draw"
)

// streamFake is a cluster that executes all commands at log index 3. Its pages of events lag behind: the first shows
// index 1, the second index 2, and so on.
type streamFake struct {
	sizes []int // the number of commands in each call of DoSome
	pages uint64
}

func (f *streamFake) DoSome(_ context.Context, commands []dems.Command) (frontend.Replies, error) {
	replies := frontend.Replies{Results: make([]dems.Result, len(commands)), Sequence: 3, Agreeing: 2, Asked: 3}
	for i := range commands {
		replies.Results[i] = dems.Result{Outcome: dems.Booked, Customer: commands[i].Customer, Booking: commands[i].Event}
	}
	f.sizes = append(f.sizes, len(commands))
	return replies, nil
}

func (f *streamFake) Browse(context.Context, dems.Browse) (frontend.Reply, error) {
	f.pages++
	return frontend.Reply{Sequence: f.pages}, nil
}

type plainAdviser struct{}

func (plainAdviser) AdviceFor(_ context.Context, command *dems.Command, refusal *dems.Result) string {
	return command.Advice(refusal.Code)
}
func (plainAdviser) DetailOf(failure *dems.Error) string { return failure.Detail }

func anyRoute() *failurecount.Route { return failurecount.NewCounter(time.Minute).Route("") }

func roomForOneVisitor() int { return 1 }

type answer struct {
	Line     int    `json:"line"`
	Status   int    `json:"status"`
	Sequence uint64 `json:"sequence"`
}

// A page reflects the lines before it, and none after it. An invalid line doesn't split the commands around it into two
// calls.
func TestLineBrowsesInItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := &streamFake{}
		server := NewServer(Config{
			Cluster: fake, Adviser: plainAdviser{}, Deadline: time.Minute, Now: time.Now,
		}, prometheus.NewRegistry())
		idleLogIndex := func() uint64 { return 0 }
		pass := admission.New(idleLogIndex, roomForOneVisitor).Pass(admission.Caller{})
		e := newLineExecutor(newStream(t.Context(), &server.config, server.lines, Request{Pass: &pass, Failures: anyRoute()}))
		defer e.stream.abort(nil)

		e.execute(lines{
			all: []line{
				{number: 1}, {number: 2, err: api.Malformed("No.")}, {number: 3},
				{number: 4, browse: &dems.Browse{Limit: 1}}, {number: 5},
			},
			commands: slices.Repeat([]dems.Command{draw.Example(t, dems.BookEvent)}, 3), // for lines 1, 3 and 5
		})
		e.send()

		piece, _ := e.stream.outbox.next()
		var statuses []string
		var answers []answer
		for text := range bytes.Lines(piece) {
			var got answer
			if err := json.Unmarshal(text, &got); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			answers, statuses = append(answers, got), append(statuses, fmt.Sprint(got.Line, ":", got.Status))
		}

		if want := "1:201 2:400 3:201 4:200 5:201"; strings.Join(statuses, " ") != want {
			t.Fatalf("answers %v, want [%s]", statuses, want)
		}
		// Line 4 has retried until its page showed index 3. Lines 1 and 3 have shared a call, and line 5 had its own.
		if answers[3].Sequence != 3 || !slices.Equal(fake.sizes, []int{2, 1}) {
			t.Errorf("the page is of index %d, and the batches have %v", answers[3].Sequence, fake.sizes)
		}
	})
}

// slowAnswers is a cluster with slow reads, and an adviser that slows down the encoding of their answers. Each takes a
// second.
type slowAnswers struct {
	streamFake
	plainAdviser
	began chan time.Time
}

func (f *slowAnswers) DoSome(ctx context.Context, _ []dems.Command) (frontend.Replies, error) {
	if cost.IsBrief(ctx) { // decline the first, cheap attempt, so that the read counts as expensive
		return frontend.Replies{}, cost.ErrLong
	}

	f.began <- time.Now()
	time.Sleep(time.Second)
	return frontend.Replies{Results: []dems.Result{{Code: dems.NotFound}}}, nil // a rejection, so that AdviceFor is called
}

func (f *slowAnswers) AdviceFor(context.Context, *dems.Command, *dems.Result) string {
	time.Sleep(time.Second)
	return ""
}

// While others write, a caller's second stream waits until the first has encoded its answer, and then for twice as long.
func TestStreamsOfOneCallerRestBetweenLongLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := &slowAnswers{began: make(chan time.Time, 2)}
		server := NewServer(Config{
			Cluster: fake, Adviser: fake, Deadline: time.Minute, Now: time.Now,
		}, prometheus.NewRegistry())
		began := time.Now()
		busyLogIndex := func() uint64 { return uint64(time.Since(began).Milliseconds()) } // others write 1,000 entries a second
		gate := admission.New(busyLogIndex, roomForOneVisitor)
		request := Request{By: "MTLC0001", Pass: new(gate.Pass(admission.Caller{Name: "MTLC0001"})), Failures: anyRoute()}
		schedule := draw.Example(t, dems.GetBookingSchedule)

		var streams sync.WaitGroup
		for range 2 {
			streams.Go(func() {
				e := newLineExecutor(newStream(t.Context(), &server.config, server.lines, request))
				defer e.stream.abort(nil)
				e.execute(lines{all: []line{{number: 1}}, commands: []dems.Command{schedule}})
				e.send()
			})
		}
		streams.Wait()

		// 1 s for the read, 1 s for the encoding, and a pause of 4 s.
		if first, second := <-fake.began, <-fake.began; second.Sub(first) != 6*time.Second {
			t.Errorf("the second read begins %v after the first, want 6s", second.Sub(first))
		}
	})
}
