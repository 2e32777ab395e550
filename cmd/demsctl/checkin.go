package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
)

func checkInCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.CheckIn, "check-in EVENT [CODE]", "Check tickets in or out at the door, or undo that", `
  demsctl --user TORD:gate-1 check-in play/TOR:gala K7QF2M4XWJ5TZB3HNC6RDYVPGA
  demsctl --user TORD:gate-1 check-in play/TOR:gala
  demsctl --user TORD:gate-1 check-in play/TOR:gala --undo 3
  demsctl --user TORM2345 check-in play/TOR:gala --ticket 3 --out
  demsctl --user TORM2345 check-in play/TOR:gala --out --all`, func(c *dems.Command, arguments []string) error {
		return readCheckIn(c, arguments, command)
	})
	command.Long = `Check a ticket in, as a door or a manager of the event's city. Of all scans of a ticket, at any
doors, exactly one succeeds. A code may have small letters, spaces and hyphens.

--out checks a guest out, who can then be checked in again. The ticket still counts as used; --undo is
for mistakes. A manager can give --ticket in place of a code, and --out --all at the end of a day.

Without CODE it reads codes from standard input, a line each, as a hand scanner types them. It prints a
line for each: ADMIT or OUT, REFUSE with the reason, or RESCAN if the cluster could not be asked and the
ticket is as it was. A scan whose outcome is not known is repeated under its key until it is known; if
you interrupt that, the line says UNKNOWN. With -o json a line is the answer or the problem.

It stops at a refusal that is not about the ticket, such as event_not_found. Otherwise the exit status
is that of the first scan that was not admitted, or 0 if the input is a terminal.`
	command.Flags().String("undo", "", "undo the check-in of the ticket with this `number`")
	command.Flags().String("ticket", "", "the `number` of a ticket whose code cannot be shown; for managers")
	out := command.Flags().Bool("out", false, "check out instead of in")
	command.Flags().Bool("all", false, "with --out: everybody who is inside; for managers")

	// The usual error about too many arguments would repeat a code.
	command.Args = func(command *cobra.Command, arguments []string) error {
		if len(arguments) == 0 {
			return fmt.Errorf("EVENT is missing: write %s", command.UseLine())
		}
		return nil
	}

	single := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		event, code, err := splitScan(arguments)
		switch {
		case err != nil || countGuests(command.Flags(), code) > 0:
			return single(command, arguments)
		case p.Shared != nil:
			return errors.New("CODE is missing: only outside a shell are codes read from standard input")
		case command.Flags().Changed("idempotency-key"):
			return errors.New("--idempotency-key is for one scan: write its CODE, too")
		}
		return scanAll(p, command.Context(), event, *out)
	}
	return command
}

// countGuests returns in how many ways a command line says whom it is about.
func countGuests(flags *pflag.FlagSet, code []string) (count int) {
	all, _ := flags.GetBool("all") // the flag exists
	for _, isGiven := range []bool{len(code) > 0, flags.Changed("undo"), flags.Changed("ticket"), all} {
		if isGiven {
			count++
		}
	}
	return count
}

// readCheckIn parses the arguments of a single check-in or check-out, or of --undo.
func readCheckIn(c *dems.Command, arguments []string, command *cobra.Command) error {
	event, words, err := splitScan(arguments)
	if err != nil {
		return err
	}
	c.Event = event

	flags := command.Flags()
	out, _ := flags.GetBool("out")
	if out {
		c.Op = dems.CheckOut
	}
	c.All, _ = flags.GetBool("all")

	ticket, undo := given(flags, "undo")
	number, byNumber := given(flags, "ticket")
	code := strings.Join(words, "")
	switch {
	case undo && len(words) > 0:
		return errors.New("--undo takes the number of a ticket, and no code")
	case countGuests(flags, words) > 1:
		return errors.New("give only one of CODE, --ticket, --undo and --all")
	case undo && out:
		return errors.New("--undo is for a mistake, and --out for a guest who leaves: leave one out")
	case c.All && !out:
		return errors.New("--all only checks out: write --out, too")
	case c.All:
	case byNumber:
		c.Ticket, err = parseTicket(number)
	case undo:
		c.Op = dems.UndoCheckIn
		c.Ticket, err = parseTicket(ticket)
	case code == "":
		return errors.New("CODE is empty: write one, or leave it out to read codes from standard input")
	default:
		c.Code = dems.ScannedCode(code)
	}
	return err
}

// splitScan returns the event that arguments begin with, and the words of the code. It keeps a code from being
// taken for a type, which errors and logs would show.
func splitScan(arguments []string) (event dems.EventKey, code []string, err error) {
	isCode := func(word string) bool {
		_, valid := dems.ParseTicketCode(word)
		return valid
	}

	// The first group of a code that has spaces would pass for a type after the ID.
	afterID := slices.IndexFunc(arguments, cli.IsEventID) + 1
	if joined := strings.Join(arguments[afterID:], ""); isCode(joined) {
		arguments = append(slices.Clone(arguments[:afterID]), joined)
	}

	codes := slices.DeleteFunc(slices.Clone(arguments), func(word string) bool { return !isCode(word) })
	others := slices.DeleteFunc(slices.Clone(arguments), isCode)
	if len(codes) > 1 {
		return event, nil, errors.New("that is more than one code: give several on standard input, a line each")
	}

	err = errors.New("EVENT is missing: write it before the code, as in play/TOR:gala")
	for count := 1; count <= len(others); count++ {
		event, err = cli.ParseWholeEvent(others[:count]...)
		if err == nil || strings.Contains(others[count-1], "/") {
			return event, append(codes, others[count:]...), err
		}
	}
	return event, nil, err
}

// describeEarlierScan says when and by whom a refused ticket was checked in, or returns "".
func describeEarlierScan(refusal *client.Error) string {
	if refusal.CheckedIn.IsZero() {
		return ""
	}
	return fmt.Sprintf("ticket %d was checked in at %s%s", refusal.Ticket, cli.Instant(refusal.CheckedIn),
		cli.Prefixed(" by ", refusal.By.String()))
}
