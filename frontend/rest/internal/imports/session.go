package imports

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/internal/importing/importer"
)

// session gives the importer access to the cluster, with the permissions of one manager. It implements importer.Cluster
// and importer.Sender.
type session struct {
	ration  api.Ration // limits the expensive commands in each call to the cluster
	config  *Config
	user    dems.UserID
	verify  func(context.Context) error
	checker *batch.Checker
	audit   func(verb string, customer dems.UserID)

	keyPrefix  string // of the idempotency keys
	hasChanged bool   // a command may have had an effect
}

// answer is the result of a command, with the detail that a single request would get for a refusal.
type answer struct {
	result dems.Result
	detail string
}

func (s *session) now() time.Time { return s.config.Now().UTC().Truncate(time.Millisecond) }

// AddType implements importer.Sender.
func (s *session) AddType(ctx context.Context, added dems.NamedType) error {
	command := dems.Command{Op: dems.AddType, Event: dems.KeyOf(added.Name, dems.EventID{}), Label: added.Label}

	for answer, err := range s.execute(ctx, slices.Values([]dems.Command{command})) {
		if err != nil {
			return err
		}
		if answer.result.Code != dems.OK {
			return dems.Errorf(dems.PreconditionFailed, "The type %s cannot be added. %s", added.Name, answer.detail)
		}
	}
	return nil
}

// Send implements importer.Sender.
func (s *session) Send(ctx context.Context, commands iter.Seq[dems.Command]) iter.Seq2[importer.Reply, error] {
	return func(yield func(importer.Reply, error) bool) {
		for answer, err := range s.execute(ctx, commands) {
			r := &answer.result
			reply := importer.Reply{
				Outcome: r.Outcome, Replayed: r.Replayed,
				Code: r.Code, CodeName: r.Code.String(), Detail: answer.detail, Item: r.Item, Places: r.Party.Places,
			}
			if r.Code == dems.UnknownTicketType {
				reply.Detail = dems.Problem{}.With(r).Detail
			}
			if !yield(reply, err) {
				return
			}
		}
	}
}

// execute validates and executes commands in order, like the lines of a batch stream, and yields an answer for each. A
// rejection is an ordinary answer. Any other error is the last item.
func (s *session) execute(ctx context.Context, commands iter.Seq[dems.Command]) iter.Seq2[answer, error] {
	return func(yield func(answer, error) bool) {
		var waiting []dems.Command
		flush := func() bool {
			goesOn := s.executeAll(ctx, waiting, yield)
			waiting = nil // don't reuse the slice: after an error, the cluster may still be using it
			return goesOn
		}

		for command := range commands {
			checked, err := s.checker.Check(ctx, &command)
			if err != nil {
				if !flush() || !s.yieldError(err, yield) {
					return
				}
				continue
			}

			// Don't wait for more commands after addType, because checking the next one may need the new type. Don't
			// wait after a seating plan or an event's removal either, because the plan or the removal's result may be
			// large.
			waiting = append(waiting, checked)
			isDue := len(waiting) == commandsAtOnce || checked.Op == dems.AddType || checked.Op == dems.PutPlan || checked.Op == dems.RemoveEvent
			if isDue && !flush() {
				return
			}
		}
		flush()
	}
}

// executeAll executes commands, which have been validated, and yields their answers. It reports whether the import may
// continue.
func (s *session) executeAll(ctx context.Context, commands []dems.Command, yield func(answer, error) bool) bool {
	for len(commands) > 0 {
		results, err := s.executeSome(ctx, commands)
		for i, result := range results {
			done := answer{result: result}
			if result.Code != dems.OK {
				done.detail = s.config.Adviser.AdviceFor(ctx, &commands[i], &results[i])
			}
			if !yield(done, nil) {
				return false
			}
		}
		commands = commands[len(results):]

		if err != nil {
			if !s.yieldError(err, yield) {
				return false
			}
			commands = commands[1:]
		}
	}
	return true
}

// executeSome executes a prefix of commands, and returns its results. An error belongs to the command after that
// prefix.
func (s *session) executeSome(ctx context.Context, commands []dems.Command) ([]dems.Result, error) {
	if err := cmp.Or(ctx.Err(), s.verify(ctx)); err != nil {
		return nil, err
	}

	// Once the call has begun, let it complete even if ctx is cancelled, so that its commands get a definite answer.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.config.Deadline)
	defer cancel()

	now := s.now()
	for i := range commands {
		commands[i].Time = now
	}
	replies, err := s.config.Cluster.DoSome(ctx, s.ration.Cut(commands))
	s.ration.Learn(commands, replies.Results)

	hasSucceeded := slices.ContainsFunc(replies.Results, func(r dems.Result) bool { return r.Code == dems.OK })
	isInDoubt := err != nil && !batch.IsRefusal(err) && dems.CodeOf(err) != dems.Unavailable
	if commands[0].Op.Mutates() && (hasSucceeded || isInDoubt) {
		s.hasChanged = true
	}
	return replies.Results, err
}

// yieldError yields err, the error of one command: as an answer if it is a rejection, and otherwise as an error. It
// reports whether the import may continue.
func (s *session) yieldError(err error, yield func(answer, error) bool) bool {
	refusal, isCoded := errors.AsType[*dems.Error](err)
	if !isCoded || !batch.IsRefusal(err) {
		yield(answer{}, err)
		return false
	}

	detail := cmp.Or(s.config.Adviser.DetailOf(refusal), refusal.Code.Advice())
	return yield(answer{dems.Result{Code: refusal.Code, Item: refusal.Item}, detail}, nil)
}
