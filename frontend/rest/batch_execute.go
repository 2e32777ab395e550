package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"dems"
	"dems/frontend"
	"dems/internal/wait"
)

// browsePause is how long a line waits for a newer page of events. Nodes make four a second.
const browsePause = 50 * time.Millisecond

// lineExecutor has the lines in the inbox executed in their order, and puts the answers into the outbox.
type lineExecutor struct {
	*batchStream
	answers  answerEncoder
	answered int    // number of the last line
	sequence uint64 // a log index at which all answered lines have been executed
}

func newLineExecutor(s *batchStream) *lineExecutor {
	return &lineExecutor{batchStream: s, answers: answerEncoder{advise: s.handler.adviceFor}}
}

// endsStream reports whether an error is the last answer of its stream. The line may be sent again,
// so later ones must not get ahead of it.
func endsStream(err error) bool {
	if err == nil {
		return false
	}
	status := statusOf(dems.CodeOf(err))
	return status == http.StatusUnauthorized || status == http.StatusTooManyRequests ||
		status >= http.StatusInternalServerError
}

// run answers lines until the last, or until one ends the stream.
func (e *lineExecutor) run() {
	defer e.outbox.close()
	defer e.end(nil)
	defer e.send()

	var taken lines
	for isOver := false; e.alive.Err() == nil; {
		e.send()
		taken, isOver = e.inbox.take(e.open, taken)
		if isOver {
			return
		}
		if len(taken.all) == 0 {
			e.refuse(e.answered+1, context.Cause(e.open))
			return
		}

		if !e.execute(taken) {
			return
		}
	}
}

// execute answers some lines. It reports false if one ends the stream.
func (e *lineExecutor) execute(taken lines) bool {
	var (
		replies frontend.Replies // of the next commands
		failure error            // of the command after them
	)
	commands := taken.commands
	for i, l := range taken.all {
		switch {
		case l.err != nil:
		case l.browse != nil:
			l.err = e.browse(l)
		default:
			if len(replies.Results) == 0 && failure == nil {
				replies, failure = e.do(commands[:commandsBeforeBrowse(taken.all[i:])])
			}
			if len(replies.Results) > 0 {
				e.answers.result(l.number, &commands[0], &replies)
				replies.Results = replies.Results[1:]
			} else {
				l.err, failure = failure, nil
			}
			commands = commands[1:]
		}

		e.answered = l.number
		if l.err != nil {
			e.refuse(l.number, l.err)
		}
		if endsStream(l.err) {
			return false
		}
		if len(e.answers.output) >= pieceBytes {
			e.send()
		}
	}
	return true
}

// commandsBeforeBrowse counts the commands of the lines before the first that browses.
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

// begin prepares a call to the cluster. It returns an error if the stream has ended.
func (e *lineExecutor) begin() (context.Context, context.CancelFunc, error) {
	e.send()
	e.checkToken()
	e.progress.Add(1)

	// A call that has begun is completed, so that its lines get a definite answer.
	ctx, cancel := context.WithTimeout(e.alive, e.handler.config.Deadline)
	return ctx, cancel, context.Cause(e.open)
}

// do executes the first commands, as frontend.Streamer does.
func (e *lineExecutor) do(commands []dems.Command) (frontend.Replies, error) {
	ctx, cancel, err := e.begin()
	defer cancel()
	if err != nil {
		return frontend.Replies{}, err
	}

	isLarge := func(command dems.Command) bool { return command.Op.Describe().Large }
	streamer, streams := e.handler.cluster.(frontend.Streamer)
	switch {
	case isLarge(commands[0]):
		large := &slot{slots: e.handler.large, tenant: e.exchange.slot.tenant}
		if err := large.take(ctx); err != nil {
			return frontend.Replies{}, err
		}
		defer large.leave()
		commands = commands[:1]
	case !streams:
		commands = commands[:1]
	}
	if at := slices.IndexFunc(commands, isLarge); at > 0 {
		commands = commands[:at]
	}

	now := e.handler.config.Now().UTC().Truncate(time.Millisecond)
	for i := range commands {
		commands[i].Time = now
	}

	var replies frontend.Replies
	if streams {
		replies, err = streamer.DoSome(ctx, commands)
	} else {
		replies, err = frontend.DoOne(ctx, e.handler.cluster, commands[0])
	}
	e.sequence = max(e.sequence, replies.Sequence)
	return replies, err
}

// browse answers a line with a page of events that shows the lines before it.
func (e *lineExecutor) browse(l line) error {
	ctx, cancel, err := e.begin()
	defer cancel()
	if err != nil {
		return err
	}

	for {
		reply, err := e.handler.cluster.Browse(ctx, *l.browse)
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

// refuse answers a line with an error. The text of one without a code goes to the log, not to the
// client.
func (e *lineExecutor) refuse(number int, err error) {
	failure, ok := errors.AsType[*dems.Error](err)
	switch {
	case e.alive.Err() != nil:
		return
	case !ok && errors.Is(err, context.DeadlineExceeded):
		failure = &dems.Error{Code: dems.Indeterminate}
	case !ok || statusOf(failure.Code) == http.StatusInternalServerError:
		e.handler.config.Logger.Error("a line of a batch failed", "line", number, "error", err)
		failure = &dems.Error{Code: dems.Internal}
	}

	if endsStream(failure) { // for the metrics and the audit trail
		e.exchange.code, e.exchange.failure = failure.Code, err
	}
	e.answers.problem(number, failure.Code, cmp.Or(e.handler.detailOf(failure), failure.Code.Advice()))
}

// send moves the answers to the outbox.
func (e *lineExecutor) send() {
	e.handler.batches.lines.Add(float64(e.answers.count))
	e.outbox.put(e.alive, e.answers.output)
	e.answers.reset()
}
