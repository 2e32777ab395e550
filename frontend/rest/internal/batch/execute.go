package batch

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/failurecount"
	"dems/internal/harmless"
	"dems/internal/wait"
)

// browsePause is how long to wait before requesting a page of events again if it was too old. The nodes refresh their
// view for browsing four times a second.
const browsePause = 50 * time.Millisecond

// lineExecutor executes the lines from the inbox in order, and puts their answers into the outbox.
type lineExecutor struct {
	stream   *stream
	answers  answerEncoder
	answered int    // the number of the last line that has been answered
	sequence uint64 // a log index at which all answered lines have been executed

	caller dems.UserID
	began  time.Time // when the last call to the cluster began

	ration api.Ration     // limits the expensive commands in each call to the cluster
	pass   admission.Pass // closed by each send, so that encoding the answers counts as work
}

func newLineExecutor(s *stream) *lineExecutor {
	advise := func(command *dems.Command, refusal *dems.Result) string {
		return s.config.Adviser.AdviceFor(s.alive, command, refusal)
	}
	caller, _ := dems.ParseUserID(s.request.By) // package rest has already validated it
	return &lineExecutor{stream: s, answers: answerEncoder{advise: advise}, caller: caller, pass: s.request.Pass.ForLines()}
}

// endsStream reports whether a line that fails with err must be the last one answered. After these errors, the client
// may send the line again, so later lines must not be executed before it.
func endsStream(err error) bool {
	if err == nil {
		return false
	}
	status := api.StatusOf(dems.CodeOf(err))
	return status == http.StatusUnauthorized || status == http.StatusTooManyRequests ||
		status >= http.StatusInternalServerError
}

// run answers lines until there are no more, or the stream is ended early.
func (e *lineExecutor) run() {
	defer e.stream.outbox.close()
	defer e.stream.end(nil)
	defer e.send()

	var taken lines
	for isOver := false; e.stream.alive.Err() == nil; {
		e.send()
		taken, isOver = e.stream.inbox.take(e.stream.open, taken)
		if isOver {
			return
		}
		// The stream was ended while no line was waiting. Report the reason as the answer to the next line, which tells
		// the client where to resume.
		if len(taken.all) == 0 {
			e.count(nil, e.refuse(e.answered+1, context.Cause(e.stream.open)))
			return
		}

		if !e.execute(taken) {
			return
		}
		e.stream.answered.Store(int64(e.answered))
		e.stream.advanced.Set()
	}
}

// execute executes and answers the lines in taken. It returns false if one of them ends the stream.
func (e *lineExecutor) execute(taken lines) bool {
	var (
		replies frontend.Replies // results from the last call of do that haven't been answered yet
		failure error            // that call's error, which belongs to the command after those results
	)
	commands := taken.commands
	for i, l := range taken.all {
		var command *dems.Command // nil unless the line has one
		var response failurecount.Response
		switch {
		case l.err != nil:
		case l.browse != nil:
			l.err = e.browse(l)
		default:
			if len(replies.Results) == 0 && failure == nil {
				replies, failure = e.do(commands[:commandsBeforeBrowse(taken.all[i:])])
			}
			command = &commands[0]
			if len(replies.Results) > 0 {
				response = failurecount.Response{Code: replies.Results[0].Code, IsReplay: replies.Results[0].Replayed}
				l.err = e.answer(l.number, command, &replies)
				replies.Results = replies.Results[1:]
			} else {
				l.err, failure = failure, nil
			}
			commands = commands[1:]
		}

		e.answered = l.number
		if l.err != nil {
			refusal := e.refuse(l.number, l.err)
			// Count the refusal, unless the nodes have returned an error code. In particular, they return RateLimited
			// only for commands that keep triggering a bug. refusal has a Cause, so the alarm would mistake it for an
			// ordinary load limit.
			if response.Code == dems.OK {
				response = refusal
			}
		}
		e.count(command, response)
		if endsStream(l.err) {
			return false
		}
		if len(e.answers.output) >= api.PieceBytes {
			e.send()
		}
	}
	return true
}

// count counts the response to a line for the alarm. command is nil unless the line has one.
func (e *lineExecutor) count(command *dems.Command, response failurecount.Response) {
	e.stream.request.Failures.Note(response, func() string {
		return failurecount.UserOf(cmp.Or(command, &dems.Command{By: e.caller}))
	})
}

// answer adds the answer to line number, whose result is replies.Results[0]. It returns an error instead if the result
// is RateLimited, which has to end the stream.
func (e *lineExecutor) answer(number int, command *dems.Command, replies *frontend.Replies) error {
	if result := &replies.Results[0]; result.Code == dems.RateLimited {
		return &dems.Error{Code: result.Code, Detail: e.answers.advise(command, result)}
	}

	e.answers.result(number, command, replies)
	return nil
}

// commandsBeforeBrowse returns the number of commands in all that precede the first browseEvents line.
func commandsBeforeBrowse(all []line) (count int) {
	for i := range all {
		switch {
		case all[i].err != nil:
		case all[i].browse != nil:
			return count
		default:
			count++
		}
	}
	return count
}

// begin prepares a call to the cluster: it sends the pending answers, checks the token, and returns the context for the
// call. It returns an error if no more lines may be executed.
func (e *lineExecutor) begin() (context.Context, context.CancelFunc, error) {
	e.send()
	e.stream.checkToken()
	e.stream.progress.Add(1)
	e.began = time.Now()

	// The context derives from stream.alive, which lasts as long as answers can be written, and not from stream.open.
	// So a call still completes if the stream is ended meanwhile, and its lines get a definite answer.
	ctx, cancel := context.WithTimeout(e.stream.alive, e.stream.config.Deadline)
	return ctx, cancel, context.Cause(e.stream.open)
}

// do executes a prefix of commands, and returns the results and the error like frontend.Core.DoSome.
func (e *lineExecutor) do(commands []dems.Command) (frontend.Replies, error) {
	ctx, cancel, err := e.begin()
	defer cancel()
	if err != nil {
		return frontend.Replies{}, err
	}

	// An operation with a large result has to wait for the load limit admission.Large, so it is executed on its own.
	if commands[0].Op.Describe().Large {
		commands = commands[:1]
	}
	if at := slices.IndexFunc(commands, func(c dems.Command) bool { return c.Op.Describe().Large }); at > 0 {
		commands = commands[:at]
	}
	commands = e.ration.Cut(commands)

	now := e.stream.config.Now().UTC().Truncate(time.Millisecond)
	for i := range commands {
		commands[i].Time = now
	}

	var replies frontend.Replies
	err = e.pass.Do(ctx, commands, func(ctx context.Context) (wasLong bool, err error) {
		replies, err = e.stream.config.Cluster.DoSome(ctx, commands)
		return e.ration.Learn(commands, replies.Results), err
	})
	e.sequence = max(e.sequence, replies.Sequence)
	return replies, err
}

// browse answers l with a page of events. Pages can be slightly out of date, so it retries until the page reflects all
// earlier lines of the stream.
func (e *lineExecutor) browse(l line) error {
	ctx, cancel, err := e.begin()
	defer cancel()
	if err != nil {
		return err
	}

	browse := func(ctx context.Context) (frontend.Reply, error) {
		return e.stream.config.Cluster.Browse(ctx, *l.browse)
	}
	for {
		reply, err := admission.Read(ctx, &e.pass, browse)
		if err != nil {
			return err
		}
		if reply.Sequence >= e.sequence {
			e.answers.page(l.number, &reply, l.browse.Limit)
			return nil
		}
		if !wait.For(ctx, browsePause) {
			return &dems.Error{Code: dems.Unavailable}
		}
	}
}

// refuse answers line number with err. If err has no dems.Code, its text is logged, and the client gets Internal. The
// result describes the answer, for counting failures.
func (e *lineExecutor) refuse(number int, err error) failurecount.Response {
	failure, ok := errors.AsType[*dems.Error](err)
	switch {
	case e.stream.alive.Err() != nil: // the stream was aborted; package rest counts that once, for the whole request
		return failurecount.Response{Code: dems.Unavailable, Cause: harmless.Mark(e.stream.alive.Err())}
	case !ok && errors.Is(err, context.DeadlineExceeded):
		failure = &dems.Error{Code: dems.Indeterminate}
	case !ok || api.StatusOf(failure.Code) == http.StatusInternalServerError:
		e.stream.config.Logger.Error("a line of a batch failed with an internal error", "line", number, "error", err)
		failure = &dems.Error{Code: dems.Internal}
	}

	if endsStream(failure) { // for the metrics and the audit trail
		e.stream.outcome.Code, e.stream.outcome.Failure = failure.Code, err
	}
	e.answers.problem(number, failure, cmp.Or(e.stream.config.Adviser.DetailOf(failure), failure.Code.Advice()))
	return failurecount.Response{Code: failure.Code, Cause: err, Waited: time.Since(e.began)}
}

// send moves the answers to the outbox.
func (e *lineExecutor) send() {
	e.pass.Close()
	e.stream.lines.Add(float64(e.answers.count))
	e.stream.outbox.put(e.stream.alive, e.answers.output)
	e.answers.reset()
}
