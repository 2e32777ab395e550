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
	"dems/cmd/internal/cli"
)

// noLimit is the word for "no monthly limit", in --monthly-limit and in the output.
const noLimit = "none"

func settingsCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "settings",
		Short: "Show or change the cluster's settings",
		Long: `Show the cluster's settings, or change them by passing flags. Only operators can change settings.
Any setting that you omit keeps its value.

The monthly limit applies to events outside a customer's home city. It sets how many of these events
the customer can book or hold per calendar month. The limit is checked only when a customer takes a
seat, so lowering it does not affect existing seats.

An event counts as over from 12:00 UTC on the day after its last date. If it has a custom ID, its
sales then close: only managers can sell its seats, and customers on its waiting list no longer
receive any. That is the setting --close-custom-when-over, which is on by default from feature level
11 on. With --close-when-over, the same applies to events with short IDs. If you turn these settings
off, available seats immediately go to the waiting customers, even for past events, unless
--close-at-end still closes their sales.

With --close-at-end, the same happens as soon as an event ends in its city's time zone. Check the
zones with "demsctl registry" first, because a wrong zone would stop sales before the show. An event
with its own closing time is exempt, and so is a city without a zone. If you turn this setting off,
sales reopen, unless another setting still closes them.

With --offline-doors, door scanners keep a list of their events' tickets, and continue to admit
guests when they cannot reach the server. Two doors that are offline can then both admit the same
ticket.`,
		Example: `  demsctl settings
  demsctl settings --monthly-limit 5
  demsctl settings --monthly-limit none
  demsctl settings --close-when-over
  demsctl settings --close-when-over=false
  demsctl settings --close-at-end
  demsctl settings --offline-doors`,
	}
	flags := command.Flags()
	flags.String("monthly-limit", "", "set the monthly limit to a `number` from 0 to 1000, or to none for no limit")
	closes := flags.Bool("close-when-over", false, "stop sales for events that are over")
	closesCustom := flags.Bool("close-custom-when-over", false, "stop sales for events with custom IDs that are over")
	closesAtEnd := flags.Bool("close-at-end", false, "stop sales when an event ends")
	offlineDoors := flags.Bool("offline-doors", false, "let door scanners admit guests without a network")

	command.RunE = func(command *cobra.Command, arguments []string) (err error) {
		var settings dems.Settings
		if flags.Changed("close-when-over") {
			settings.CloseWhenOver = closes
		}
		if flags.Changed("close-custom-when-over") {
			settings.CloseCustomWhenOver = closesCustom
		}
		if flags.Changed("close-at-end") {
			settings.CloseAtEnd = closesAtEnd
		}
		if flags.Changed("offline-doors") {
			settings.OfflineDoors = offlineDoors
		}

		text, setsLimit := given(flags, "monthly-limit")
		if setsLimit {
			if settings.MonthlyLimit, err = parseMonthlyLimit(text); err != nil {
				return fmt.Errorf("--monthly-limit %q: %w, or %s", text, err, noLimit)
			}
		}

		return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.SettingsView, error) {
			if setsLimit {
				return api.PutSettings(ctx, settings)
			}
			return putSwitches(ctx, api, settings)
		}, writeSettings)(command, arguments)
	}
	return command
}

// putSwitches changes the on/off settings that are not nil, and returns all settings.
func putSwitches(ctx context.Context, api *client.Client, settings dems.Settings) (view *client.SettingsView, err error) {
	switches := []struct {
		value *bool
		put   func(context.Context, bool) (*client.SettingsView, error)
	}{
		// This one needs the highest level. It goes first, so that its rejection leaves all settings unchanged.
		{settings.CloseCustomWhenOver, api.PutCloseCustomWhenOver},
		{settings.OfflineDoors, api.PutOfflineDoors},
		{settings.CloseAtEnd, api.PutCloseAtEnd},
		{settings.CloseWhenOver, api.PutCloseWhenOver},
	}
	for _, s := range switches {
		if s.value == nil {
			continue
		}
		if view, err = s.put(ctx, *s.value); err != nil {
			return nil, err
		}
	}

	if view == nil {
		return api.Settings(ctx)
	}
	return view, nil
}

// parseMonthlyLimit parses --monthly-limit. It returns nil, meaning no limit, for "none" and "null".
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

	writeSwitch(page, "Close when over", view.ClosesWhenOver())
	writeSwitch(page, "Close at end", view.ClosesAtEnd())
	writeSwitch(page, "Offline doors", view.AllowsOfflineDoors())
	if view.CloseCustomWhenOver != nil { // the cluster's level has the setting
		writeSwitch(page, "Close custom IDs when over", view.ClosesCustomWhenOver())
	}
}

// writeSwitch prints an on/off setting.
func writeSwitch(page io.Writer, name string, isOn bool) {
	value := "no"
	if isOn {
		value = "yes"
	}
	fmt.Fprintf(page, "%s: %s\n", name, value)
}
