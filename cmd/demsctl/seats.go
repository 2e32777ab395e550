package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/cmd/demsctl/internal/cli"
)

// seatsOperation is operation for one that takes --category and, if it has that parameter, --seats.
func seatsOperation(p *cli.Program, op dems.Op, use, short, example string,
	read func(c *dems.Command, arguments []string) error) *cobra.Command {
	var command *cobra.Command
	command = operation(p, op, use, short, example, func(c *dems.Command, arguments []string) (err error) {
		c.Party, err = readParty(command.Flags())
		if err != nil {
			return err
		}
		return read(c, arguments)
	})

	command.Flags().String("category", "", "the `category` of the seats, if the event has categories")
	if op.Parameters().Has(dems.ParamSeats) {
		command.Flags().String("seats", "", "how many `seats`, from 1 to 100 (default 1)")
	}
	return command
}

// readParty parses --seats and --category. A flag that is absent leaves its field zero.
func readParty(flags *pflag.FlagSet) (party dems.Party, err error) {
	if flags.Changed("seats") {
		text, _ := given(flags, "seats")
		party.Seats, err = parseSeats(text)
		if err != nil {
			return party, fmt.Errorf("--seats %q: %w", text, err)
		}
	}

	if text, _ := given(flags, "category"); text != "" {
		party.Category, err = parseCategory(text)
		if err != nil {
			return party, fmt.Errorf("--category %q: %w", text, err)
		}
	}
	return party, nil
}

func parseSeats(text string) (uint32, error) { return parseNumber(text, "seats", 1, dems.MaxSeats) }

func parseCategory(text string) (string, error) {
	name := strings.ToLower(text)
	if !dems.ValidCategory(name) {
		return "", errors.New("write a category in 1 to 64 of a-z 0-9 . _ - as in stalls")
	}
	return name, nil
}
