package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
)

// noLimit is how people write and read that there is no monthly limit.
const noLimit = "none"

func settingsCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "settings",
		Short: "Show the settings; operators change them",
		Long: `Show the settings of the cluster or, with flags, change them. Changes are for operators, and keep the
settings that they do not name.

A customer may have seats in only so many events outside the home city in one calendar month: that is
the monthly limit. It is checked when a seat is taken, so a lower limit takes no seat away.

An event is over from 12:00 UTC on the day after its last date. With --close-when-over, only managers can
then sell its seats, and its waiting list gets none. Turning the setting off gives free seats to those
waiting lists at once, also for past events.`,
		Example: `  demsctl settings
  demsctl settings --monthly-limit 5
  demsctl settings --monthly-limit none
  demsctl settings --close-when-over
  demsctl settings --close-when-over=false`,
	}
	flags := command.Flags()
	flags.String("monthly-limit", "", "set the monthly limit to a `number` from 0 to 1000, or to none")
	closes := flags.Bool("close-when-over", false, "end the sales of events that are over")

	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		var settings dems.Settings
		if flags.Changed("close-when-over") {
			settings.CloseWhenOver = closes
		}

		text, setsLimit := given(flags, "monthly-limit")
		if setsLimit {
			if settings.MonthlyLimit, err = parseMonthlyLimit(text); err != nil {
				return fmt.Errorf("--monthly-limit %q: %w, or %s", text, err, noLimit)
			}
		}

		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.SettingsView, error) {
			switch {
			case setsLimit:
				return api.PutSettings(ctx, settings)
			case settings.CloseWhenOver != nil:
				return api.PutCloseWhenOver(ctx, *closes)
			}
			return api.Settings(ctx)
		}, writeSettings)(command, arguments)
	}
	return command
}

// parseMonthlyLimit returns nil for no limit. It takes JSON's word for that, too.
func parseMonthlyLimit(text string) (*int, error) {
	if strings.EqualFold(text, noLimit) || strings.EqualFold(text, "null") {
		return nil, nil
	}

	limit, err := parseNumber(text, "events", 0, dems.MaxMonthlyLimit)
	return new(int(limit)), err
}

func writeSettings(page io.Writer, view *client.SettingsView) {
	limit := noLimit
	if view.MonthlyLimit != nil {
		limit = strconv.Itoa(*view.MonthlyLimit)
	}
	fmt.Fprintf(page, "Monthly limit: %s\n", limit)

	switch {
	case view.ClosesWhenOver():
		fmt.Fprintln(page, "Close when over: yes")
	case view.CloseWhenOver != nil:
		fmt.Fprintln(page, "Close when over: no")
	}
}
