package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

// seatsOperation is like operation, but adds --category and --apart, as well as --seats and --places if op takes them.
func seatsOperation(p *cli.Program, op dems.Op, use, short, example string,
	read func(c *dems.Command, arguments []string) error) *cobra.Command {
	var command *cobra.Command
	command = operation(p, op, use, short, example, func(c *dems.Command, arguments []string) (err error) {
		c.Party, err = readParty(command.Flags())
		if err != nil {
			return err
		}
		if err := countPlaces(&c.Seats, c.Places); err != nil {
			return err
		}
		if command.Flags().Changed("ticket-types") {
			text, _ := given(command.Flags(), "ticket-types")
			listed, _ := dems.ParseTicketTypes(text) // dealTypes reports an invalid list
			c.Seats = cmp.Or(c.Seats, uint32(listed.Len()))
			seats := []dems.Item{{Seats: c.Seats}}
			if err := dealTypes(seats, text); err != nil {
				return fmt.Errorf("--ticket-types %.200q: %w", text, err)
			}
			c.TicketTypes = seats[0].TicketTypes
		}
		return read(c, arguments)
	})

	command.Flags().String("category", "", "seat `category`, if the event has categories")
	if op.Parameters().Has(dems.ParamSeats) {
		command.Flags().String("seats", "", "number of `seats`, from 1 to 100 (default 1)")
	}
	if op.Parameters().Has(dems.ParamPlaces) {
		command.Flags().Var(&commandline.RepeatedFlag{Kind: "list"}, "places",
			"seat `numbers`, such as Stalls/A/7,Stalls/A/5 (default: the best available seats)")
	}
	if op.Parameters().Has(dems.ParamSeatTypes) {
		command.Flags().Var(&commandline.RepeatedFlag{Kind: "list"}, "ticket-types", "ticket `types` for the seats, such as Adult,Child")
	}
	addApart(command.Flags())
	return command
}

func addApart(flags *pflag.FlagSet) {
	flags.Bool("apart", false, "accept seats that are not next to each other if no adjacent seats are available")
}

// readParty parses --seats, --category, --places and --apart. A flag that is absent leaves its field zero.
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

	if flags.Changed("places") { // an empty value must fail, not select the best available seats
		text, _ := given(flags, "places")
		party.Places, err = parsePlaces(text)
		if err != nil {
			return party, fmt.Errorf("--places %.200q: %w", text, err)
		}
	}
	party.Apart, _ = flags.GetBool("apart") // the flag exists
	return party, nil
}

func parsePlaces(text string) (dems.PlaceList, error) {
	places, valid := dems.ParsePlaceList(text)
	if !valid || places == "" {
		return "", errors.New("specify the section, row and number of each seat, such as Stalls/A/7,Stalls/A/5")
	}
	return places, nil
}

// countPlaces sets *seats to the length of places, unless that is empty. It fails if *seats is already set to a
// different number.
func countPlaces(seats *uint32, places dems.PlaceList) error {
	count := uint32(places.Len())
	if count != 0 && *seats != 0 && *seats != count {
		return fmt.Errorf("the seat count is %d, but the list of seat numbers has %d: list every seat, or omit "+
			"the count", *seats, count)
	}

	*seats = max(*seats, count)
	return nil
}

func parseSeats(text string) (uint32, error) { return parseNumber(text, "seats", 1, dems.MaxSeats) }

func parseCategory(text string) (string, error) {
	name := strings.ToLower(text)
	if !dems.ValidCategory(name) {
		return "", errors.New("specify a category of 1 to 64 characters from a-z 0-9 . _ -, such as stalls")
	}
	return name, nil
}
