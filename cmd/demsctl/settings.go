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
		Short: "Show the monthly limit; operators change it",
		Long: `Show the settings of the cluster or, with a flag, change one. Changes are for operators.

The monthly limit is in how many events of one calendar month outside the home city a customer may
have seats. It is checked when a seat is taken, so a lower limit takes no seat away.`,
		Example: `  demsctl settings
  demsctl settings --monthly-limit 5
  demsctl settings --monthly-limit none`,
	}
	command.Flags().String("monthly-limit", "", "set the monthly limit to a `number` from 0 to 1000, or to none")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		text, isGiven := given(command.Flags(), "monthly-limit")
		if !isGiven {
			return cli.Show(p, (*client.Client).Settings, writeSettings)(command, arguments)
		}

		limit, err := parseMonthlyLimit(text)
		if err != nil {
			return fmt.Errorf("--monthly-limit %q: %w, or %s", text, err, noLimit)
		}

		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.SettingsView, error) {
			return api.PutSettings(ctx, dems.Settings{MonthlyLimit: limit})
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
}
