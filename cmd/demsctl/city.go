package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/client"
)

func (p *program) cityCommand() *cobra.Command {
	command := &cobra.Command{Use: "city", Short: "List, add and rename cities", Example: "  demsctl city list"}
	command.AddCommand(&cobra.Command{
		Use:     "list",
		Short:   "List the cities",
		Example: "  demsctl city list",
		RunE:    p.listCities,
	}, &cobra.Command{
		Use:   "add CITY NAME",
		Short: "Add a city, or rename it",
		Long: `Add a city, or rename it. CITY is the three letters with which the IDs of its users and events
begin. NAME may be several words. A city cannot be removed.`,
		Example: `  demsctl city add VAN Vancouver
  demsctl city add QUE Quebec City`,
		Args: cobra.ArbitraryArgs,
		RunE: p.addCity,
	})
	return command
}

func (p *program) listCities(command *cobra.Command, _ []string) error {
	api, err := p.connect()
	if err != nil {
		return err
	}
	registry, err := api.Registry(command.Context())
	if err != nil {
		return err
	}

	list := map[string]dems.Cities{"cities": registry.Cities}
	return p.emitValue(list, func(page io.Writer) { writeCities(page, registry.Cities) })
}

func writeCities(page io.Writer, cities dems.Cities) {
	fmt.Fprintln(page, "CITY\tNAME")
	for _, city := range cities {
		fmt.Fprintf(page, "%s\t%s\n", city.City, city.Name)
	}
}

func (p *program) addCity(command *cobra.Command, arguments []string) error {
	if len(arguments) < 2 {
		return fmt.Errorf("a city has three letters and a name: write %s VAN Vancouver", command.CommandPath())
	}
	city, ok := dems.ParseCity(arguments[0])
	if !ok {
		return fmt.Errorf("%.40q is not a city: write three letters, then the name, as in VAN Vancouver", arguments[0])
	}

	return show(p, func(api *client.Client, ctx context.Context) (*client.CityChange, error) {
		return api.PutCity(ctx, city, strings.Join(arguments[1:], " "))
	}, func(page io.Writer, changed *client.CityChange) {
		done := "Updated"
		if changed.Outcome == "created" {
			done = "Added"
		}
		fmt.Fprintf(page, "%s: %s %s\n", done, changed.City, changed.Name)
	})(command, nil)
}

// findCity returns the city with these three letters, or with this name in the cluster's registry.
func findCity(ctx context.Context, api *client.Client, text string) (dems.City, error) {
	if city, ok := dems.ParseCity(text); ok {
		return city, nil
	}

	registry, err := api.Registry(ctx)
	if err != nil {
		return dems.City{}, err
	}
	return cityNamed(registry.Cities, text)
}

func cityNamed(cities dems.Cities, name string) (dems.City, error) {
	var found dems.Cities
	for _, city := range cities {
		if strings.EqualFold(letters(city.Name), letters(name)) {
			found = append(found, city)
		}
	}

	switch len(found) {
	case 0:
		return dems.City{}, fmt.Errorf("%q is not a city: write the three letters or the name of one of %s",
			name, cities)
	case 1:
		return found[0].City, nil
	}
	return dems.City{}, fmt.Errorf("%q names several cities: write the three letters of one of %s", name, found)
}

// letters returns a name without accents, spaces and punctuation.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, norm.NFD.String(name))
}
