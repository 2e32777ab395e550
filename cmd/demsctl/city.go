package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func cityCommand(p *cli.Program) *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the cities with their time zones",
		Example: "  demsctl city list",
		RunE:    func(command *cobra.Command, _ []string) error { return listCities(p, command) },
	}

	add := &cobra.Command{
		Use:   "add CITY NAME",
		Short: "Add a city, rename it, or set its time zone",
		Long: `Add a city, rename it, or set its time zone. CITY is the three-letter prefix of the city's user IDs
and event IDs. NAME can be several words. To set only the time zone of an existing city, pass --zone
and omit NAME. A city cannot be removed.

The time zone tells DEMS when events end, and how a closing time moves with its event. It is included
in calendar files, and "demsctl import" uses it to convert UTC times.`,
		Example: `  demsctl city add VAN Vancouver --zone America/Vancouver
  demsctl city add QUE Quebec City
  demsctl city add MTL --zone America/Montreal`,
		Args: cobra.ArbitraryArgs,
		RunE: func(command *cobra.Command, arguments []string) error { return addCity(p, command, arguments) },
	}
	add.Flags().String("zone", "", "the city's time `zone` from the tz database, such as America/Vancouver")

	command := &cobra.Command{Use: "city", Short: "List, add and rename cities", Example: list.Example}
	command.AddCommand(list, add)
	return command
}

func listCities(p *cli.Program, command *cobra.Command) error {
	api, err := p.Connect()
	if err != nil {
		return err
	}
	registry, err := api.Registry(command.Context())
	if err != nil {
		return err
	}

	list := map[string][]zonedCity{"cities": zonedCities(registry)}
	return p.EmitValue(list, func(page io.Writer) { writeCities(page, registry) })
}

// zonedCity is a city as the registry has it in JSON.
type zonedCity struct {
	dems.NamedCity
	Zone string `json:"zone,omitzero"`
}

func zonedCities(registry *client.RegistryView) []zonedCity {
	catalogue := dems.Catalogue{Zones: registry.Zones}

	cities := make([]zonedCity, len(registry.Cities))
	for i, named := range registry.Cities {
		cities[i] = zonedCity{named, catalogue.Zone(named.City)}
	}
	return cities
}

// writeCities prints the cities, with a column for zones if any has one.
func writeCities(page io.Writer, registry *client.RegistryView) {
	if len(registry.Zones) > 0 {
		fmt.Fprintln(page, "CITY\tNAME\tZONE")
	} else {
		fmt.Fprintln(page, "CITY\tNAME")
	}

	for _, city := range zonedCities(registry) {
		fmt.Fprintf(page, "%s\t%s\t%s\n", city.City, city.Name, city.Zone)
	}
}

func addCity(p *cli.Program, command *cobra.Command, arguments []string) error {
	zone, hasZone := given(command.Flags(), "zone")
	if hasZone && zone == "" {
		return errors.New("--zone is empty: specify a time zone, such as America/Vancouver, or omit the flag")
	}
	if len(arguments) == 0 || len(arguments) == 1 && !hasZone {
		return fmt.Errorf("a city needs a three-letter prefix and a name, "+
			"for example: %s VAN Vancouver", command.CommandPath())
	}

	city, ok := dems.ParseCity(arguments[0])
	if !ok {
		return fmt.Errorf("%.40q is not a city: specify three letters followed by "+
			"the name, such as VAN Vancouver", arguments[0])
	}

	return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.CityChange, error) {
		name := strings.Join(arguments[1:], " ")
		if hasZone {
			return api.PutCityZone(ctx, city, name, zone)
		}
		return api.PutCity(ctx, city, name)
	}, func(page io.Writer, changed *client.CityChange) {
		done := "Updated"
		if changed.Outcome == "created" {
			done = "Added"
		}
		line := strings.TrimSpace(fmt.Sprintf("%s: %s %s", done, changed.City, changed.Name))
		if hasZone {
			line += ", zone " + cmp.Or(changed.Zone, zone)
		}
		fmt.Fprintln(page, line)
	})(command, nil)
}
