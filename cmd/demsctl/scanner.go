package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/input"
	"dems/internal/wait"
)

// rescanPause is the pause between retries of a scan whose outcome is unknown.
const rescanPause = 200 * time.Millisecond

// scanner checks guests in or out with the ticket codes that a handheld scanner writes to standard input.
type scanner struct {
	*cli.Program
	api    *client.Client
	labels labels
	event  dems.EventKey
	direction
}

// direction is the way in which guests pass a door.
type direction struct {
	op      dems.Op
	verdict string // the word printed for a successful scan
	done    string
}

var (
	inwards  = direction{op: dems.CheckIn, verdict: "ADMIT", done: "checked in"}
	outwards = direction{op: dems.CheckOut, verdict: "OUT", done: "checked out"}
)

// scanAll checks in the code on each line of standard input, or checks it out if out is set. It stops at the end of the
// input, or when ctx is done.
func scanAll(p *cli.Program, ctx context.Context, event dems.EventKey, out bool) error {
	api, err := p.ConnectUser(ctx)
	if err != nil {
		return err
	}
	defer api.Close()

	if cli.IsTerminal(p.Stdin) {
		fmt.Fprintf(p.Stderr, "demsctl: scan the tickets for %s; press Ctrl-D to finish\n", event)
	}

	s := &scanner{Program: p, api: api, labels: newLabels(api), event: event, direction: inwards}
	if out {
		s.direction = outwards
	}
	err = s.run(ctx, input.NewLines(p.Stdin, maxLineBytes))
	if _, printed := errors.AsType[*cli.LineError](err); printed && cli.IsTerminal(p.Stdin) {
		return nil
	}
	return err
}

// run processes lines. At the end of the input, it returns the first unsuccessful scan's error as a *cli.LineError.
func (s *scanner) run(ctx context.Context, lines *input.Lines) (first error) {
	for {
		var number int
		code, err := readUntil(ctx, func() (string, error) {
			line, at, err := lines.Next()
			number = at
			return string(line), err
		})
		switch {
		case errors.Is(err, io.EOF):
			return first
		case err != nil:
			return fmt.Errorf("the input cannot be read: %w", err)
		}

		s.Place = fmt.Sprintf("line %d: ", number)
		result, err := s.settle(ctx, dems.ScannedCode(code))
		if err == nil {
			s.labels.apply(ctx, s.Program, &dems.Command{Event: s.event}, &result.ResultBody)
		}
		if stop := s.report(number, result, err); stop != nil {
			return stop
		}
		if err != nil && first == nil {
			first = &cli.LineError{Err: err}
		}
	}
}

// settle sends a scan. If the outcome is unknown, it retries with the same idempotency key until it is known or ctx is
// done. With a new key, a first attempt that had succeeded would get the guest rejected as already checked in.
func (s *scanner) settle(ctx context.Context, code dems.TicketCode) (*client.Result, error) {
	command := dems.Command{Op: s.op, Event: s.event, Code: code, Key: client.NewKey()}

	result, err := s.api.Do(ctx, command)
	if !mayBeApplied(err) {
		return result, err
	}

	fmt.Fprintf(s.Stderr, "demsctl: %splease wait, the outcome is not known yet; retrying\n", s.Place)
	for wait.For(ctx, rescanPause) {
		result, err = s.api.Do(ctx, command)
		if settles(err) {
			return result, err
		}
	}

	return nil, &client.Error{
		Code: dems.Indeterminate, Key: command.Key, Err: err,
		Detail: "The ticket may have been " + s.done + "; to find out, run check-in again with its code as an argument.",
	}
}

func mayBeApplied(err error) bool {
	return cli.ExitStatus(err) == cli.ExitIndeterminate || errors.Is(err, dems.NoMajority)
}

// settles reports whether err, the result of a retry, is also the outcome of the earlier attempts. Unauthenticated is
// not, because the token may have expired in between.
func settles(err error) bool {
	failed, answered := errors.AsType[*client.Error](err)
	if !answered {
		return err == nil
	}
	return !mayBeApplied(err) && cli.ExitStatus(err) != cli.ExitUnavailable && failed.Code != dems.Unauthenticated
}

// report prints the outcome of a scan. It returns an error if no further scan should be read.
func (s *scanner) report(number int, result *client.Result, err error) (stop error) {
	if err == nil {
		return s.printScan(number, result.Body, s.verdict, describeTicket(result))
	}

	failed, answered := errors.AsType[*client.Error](err)
	if !answered {
		return err
	}

	problem := problemDocument(failed)
	switch {
	case failed.Code == dems.UnknownTicket, failed.Code == dems.WrongEvent, failed.Code == dems.AlreadyCheckedIn,
		failed.Code == dems.NotInside, failed.Code == client.Refused && failed.Sequence != 0:
		reason := cmp.Or(describeEarlierScan(failed), failed.Detail)
		return s.printScan(number, problem, "REFUSE", failed.CodeName()+": "+reason)
	case mayBeApplied(err):
		return errors.Join(err, s.printScan(number, problem, "UNKNOWN", "the ticket may have been "+s.done))
	case cli.ExitStatus(err) == cli.ExitUnavailable:
		return s.printScan(number, problem, "RESCAN", "not "+s.done+": "+failed.Error())
	}
	return err
}

func (s *scanner) printScan(number int, body []byte, verdict, text string) error {
	return s.EmitText(body, func(page io.Writer) { fmt.Fprintf(page, "%4d  %-7s  %s\n", number, verdict, text) })
}
