package sheet

import (
	"fmt"
	"strings"

	"dems"
	"dems/internal/program/input"
)

// CityNamed returns the one of cities that is called name, as people write it.
func CityNamed(cities dems.Cities, name string) (dems.City, error) {
	var found dems.Cities
	for _, city := range cities {
		if strings.EqualFold(input.Letters(city.Name), input.Letters(name)) {
			found = append(found, city)
		}
	}

	switch len(found) {
	case 0:
		return dems.City{}, fmt.Errorf("%q is not a city: use the three-letter prefix or the name of one of %s",
			name, cities)
	case 1:
		return found[0].City, nil
	}
	return dems.City{}, fmt.Errorf("%q matches several cities: use the three-letter prefix of one of %s", name, found)
}

// CityFinder returns a caching CityNamed, because a long table has the same name in every row.
func CityFinder(cities dems.Cities) func(name string) (dems.City, error) {
	known := make(map[string]dems.City)

	return func(name string) (dems.City, error) {
		if city, ok := known[name]; ok {
			return city, nil
		}

		city, err := CityNamed(cities, name)
		if err == nil && len(known) < 4*dems.MaxCities {
			known[name] = city
		}
		return city, err
	}
}
