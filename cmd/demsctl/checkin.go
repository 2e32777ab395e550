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
	"dems/cmd/internal/cli"
)

func checkInCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.CheckIn, "check-in EVENT [CODE]", "Check guests in or out at the door, or undo a "+
		"check-in", `
  demsctl --user TORD:gate-1 check-in play/TOR:gala K7QF2M4XWJ5TZB3HNC6RDYVPGA
  demsctl --user TORD:gate-1 check-in play/TOR:gala
  demsctl --user TORD:gate-1 check-in play/TOR:gala --undo 3
  demsctl --user TORM2345 check-in play/TOR:gala --ticket 3 --out
  demsctl --user TORM2345 check-in play/TOR:gala --out --all`, func(c *dems.Command, arguments []string) error {
		return readCheckIn(c, arguments, command)
	})
	command.Long = `Check in a ticket at the door. You need the door or manager role in the event's city. If the same
ticket is scanned more than once, even at different doors, exactly one scan succeeds. Ticket codes
are not case-sensitive, and may contain spaces and hyphens.

Use --out when a guest leaves, so that they can be checked in again later. A ticket that has been
checked out still counts as used. If you checked a ticket in by mistake, use --undo instead.
Managers can pass a ticket number (--ticket) instead of a code, and can check everyone out at the
end of the day with --out --all.

If you omit CODE, the command reads one code per line from standard input, which suits a handheld
scanner. For each code, it prints a line that starts with one of these words:

  ADMIT    The guest was checked in.
  OUT      The guest was checked out.
  REFUSE   The scan was rejected. The reason follows.
  RESCAN   The cluster was unavailable, and the ticket is unchanged. Scan it again.
  UNKNOWN  You interrupted the command before it knew the outcome of the scan.

If the outcome of a scan is unknown, the command keeps retrying with the same idempotency key until
it finds out. With -o json, each line contains the server's response or error as JSON.

The command stops early only if it gets an error that is not about the ticket, such as
event_not_found. When it reads from a file or a pipe, its exit status is that of the first
unsuccessful scan. When it reads from a terminal, unsuccessful scans do not affect the exit status.`
	command.Flags().String("undo", "", "undo the check-in of the ticket with this `number`")
	command.Flags().String("ticket", "",
		"use the ticket with this `number` when the guest cannot show a code (managers only)")
	out := command.Flags().Bool("out", false, "check the guest out instead of in")
	command.Flags().Bool("all", false, "with --out: check out everyone who is inside (managers only)")

	// The usual error for too many arguments quotes them, which would reveal a secret ticket code.
	command.Args = func(command *cobra.Command, arguments []string) error {
		if len(arguments) == 0 {
			return fmt.Errorf("EVENT is missing; usage: %s", command.UseLine())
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
			return errors.New("CODE is missing: inside the shell, codes cannot be read from standard input")
		case command.Flags().Changed("idempotency-key"):
			return errors.New("--idempotency-key applies to a single scan, so CODE is required")
		}
		return scanAll(p, command.Context(), event, *out)
	}
	return command
}

// countGuests returns how many of CODE, --undo, --ticket and --all were passed. Each is a way to select the guests.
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
		return errors.New("--undo takes a ticket number, not a ticket code")
	case countGuests(flags, words) > 1:
		return errors.New("pass only one of CODE, --ticket, --undo and --all")
	case undo && out:
		return errors.New("--undo and --out cannot be combined: use --undo to correct a mistake, or --out when a " +
			"guest leaves")
	case c.All && !out:
		return errors.New("--all can only check guests out, so it requires --out")
	case c.All:
	case byNumber:
		c.Ticket, err = parseTicket(number)
	case undo:
		c.Op = dems.UndoCheckIn
		c.Ticket, err = parseTicket(ticket)
	case code == "":
		return errors.New("CODE is empty: pass a ticket code, or omit it to read codes from standard input")
	default:
		c.Code = dems.ScannedCode(code)
	}
	return err
}

// splitScan splits arguments into the event and the words of the ticket code. It makes sure that a code is never
// mistaken for an event type, because types appear in errors and logs.
func splitScan(arguments []string) (event dems.EventKey, code []string, err error) {
	isCode := func(word string) bool {
		_, valid := dems.ParseTicketCode(word)
		return valid
	}

	// Join a code that was typed with spaces. Otherwise, its first group could be read as a type that follows the ID.
	afterID := slices.IndexFunc(arguments, cli.IsEventID) + 1
	if joined := strings.Join(arguments[afterID:], ""); isCode(joined) {
		arguments = append(slices.Clone(arguments[:afterID]), joined)
	}

	codes := slices.DeleteFunc(slices.Clone(arguments), func(word string) bool { return !isCode(word) })
	others := slices.DeleteFunc(slices.Clone(arguments), isCode)
	if len(codes) > 1 {
		return event, nil, errors.New("that is more than one code: to scan several, pass one per line on standard input")
	}

	err = errors.New("EVENT is missing: put the event, such as play/TOR:gala, before the code")
	for count := 1; count <= len(others); count++ {
		event, err = cli.ParseWholeEvent(others[:count]...)
		if err == nil || strings.Contains(others[count-1], "/") {
			return event, append(codes, others[count:]...), err
		}
	}
	return event, nil, err
}

// describeEarlierScan says when and by whom a rejected ticket was checked in, or returns "".
func describeEarlierScan(refusal *client.Error) string {
	if refusal.CheckedIn.IsZero() {
		return ""
	}
	return fmt.Sprintf("ticket %d was checked in at %s%s", refusal.Ticket, cli.Instant(refusal.CheckedIn),
		cli.Prefixed(" by ", refusal.By.String()))
}
