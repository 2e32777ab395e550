package main

import (
	"context"
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/client"
)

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
