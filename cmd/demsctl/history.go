package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

// historyCommands returns the commands that change the history.
func historyCommands(p *cli.Program) []*cobra.Command {
	command := &cobra.Command{
		Use:     "history",
		Short:   "Delete old history",
		Example: "  demsctl history trim --before 2026-01-31 --yes",
	}
	command.AddCommand(historyTrimCommand(p))
	return []*cobra.Command{command}
}

func historyTrimCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "trim --before TIME --yes",
		Short: "Permanently delete the history before a given time, on all nodes",
		Long: `Permanently delete the history before a given time, on all nodes. The history is only the record of
past operations. Deleting it does not affect your events, bookings or idempotency keys. Deleted
records disappear from "demsctl log" and the change feed, and an application that has not read them
yet gets the error history_gone. Save a backup first if you might need them later.

TIME is a date, a date and time, or an age such as 90d. If you omit the time zone, this machine's is
used. The history is stored in segments, and only whole segments are deleted, so some records from
before TIME may remain.

If a server's clock was once set too far ahead, the history may contain a record with a date in the
future. The command deletes nothing beyond such a record, and tells you when this happens. To delete
that record too, pass "--before now", which deletes the entire history.`,
		Example: `  demsctl history trim --before 2026-01-31 --yes
  demsctl history trim --before 2026-01-31T18:00:00Z --yes
  demsctl history trim --before 400d --yes`,
	}
	text := command.Flags().String("before", "", "delete the history that is older than this `TIME` (required)")
	yes := command.Flags().Bool("yes", false, "confirm that you want to delete the history permanently")

	command.RunE = func(command *cobra.Command, _ []string) error {
		if *text == "" {
			return errors.New("--before is required, for example: demsctl history trim --before 2026-01-31 --yes")
		}
		now := time.Now()
		before, err := commandline.ParseMoment(*text, now)
		if err != nil {
			return fmt.Errorf("--before %.64q: %w", *text, err)
		}

		if !*yes {
			return fmt.Errorf("nothing was deleted: pass --yes to confirm that you want to permanently delete the "+
				"history before %s",
				describeTrimTime(before))
		}
		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.Trimmed, error) {
			if before.Before(now) {
				return api.TrimHistory(ctx, before)
			}
			return trimAll(ctx, api, before)
		}, writeTrimmed)(command, nil)
	}
	return command
}

// trimAllAhead is how far in the future the cut-off of trimAll's second attempt is. It is small enough for the nodes to
// treat it as the present.
const trimAllAhead = time.Minute

// trimAll deletes the entire history, given a time before that is not in the past. If a record has a time in the
// future, the nodes can get past it only by deleting everything, which they don't do if a change has arrived since
// before. trimAll then retries with a slightly later time, which covers those changes too.
func trimAll(ctx context.Context, api *client.Client, before time.Time) (*client.Trimmed, error) {
	first, err := api.TrimHistory(ctx, before)
	if err != nil || first.Stopped == "" {
		return first, err
	}

	second, err := api.TrimHistory(ctx, time.Now().Add(trimAllAhead))
	if err != nil {
		return nil, err
	}
	second.Segments += first.Segments
	second.Records += first.Records
	second.Level1Records += first.Level1Records
	return second, nil
}

func describeTrimTime(before time.Time) string {
	text := before.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano) // the precision that the trim uses
	if before.After(time.Now()) {
		text += " (which is in the future, so this means all history)"
	}
	return text
}

func writeTrimmed(page io.Writer, trimmed *client.Trimmed) {
	before := describeTrimTime(trimmed.Before)
	if trimmed.Segments == 0 && trimmed.Level1Records == 0 {
		fmt.Fprintf(page, "Nothing was deleted: no complete history segment is older than %s\n", before)
	} else {
		fmt.Fprintf(page, "Trimmed: the history before %s\n", before)
		fmt.Fprintf(page, "SEGMENTS\t%d\nRECORDS\t%d\n", trimmed.Segments, trimmed.Records)
	}
	if trimmed.Level1Records > 0 {
		fmt.Fprintf(page, "LEVEL-1 RECORDS\t%d\n", trimmed.Level1Records)
	}

	fmt.Fprintf(page, "The history %s.\n", cluster.DescribeBeginning(trimmed.After, trimmed.Oldest))
	if trimmed.Stopped != "" {
		fmt.Fprintln(page, trimmed.Stopped)
	}
}
