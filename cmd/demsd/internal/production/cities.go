package production

import (
	"slices"
	"strings"

	"dems"
)

// City is a city with its time zone.
type City struct {
	dems.NamedCity
	Zone string
}

// Cities are the values of --city and --zone, in the operator's order.
type Cities []City

// String returns the value for a node's --cities, sorted as the node stores it.
func (c Cities) String() string {
	var named dems.Cities
	for _, city := range c {
		named = append(named, city.NamedCity)
	}
	slices.SortFunc(named, func(a, b dems.NamedCity) int { return strings.Compare(a.City.String(), b.City.String()) })
	return named.String()
}

// Zones lists the different time zones, for people.
func (c Cities) Zones() string {
	var zones []string
	for _, city := range c {
		if !slices.Contains(zones, city.Zone) {
			zones = append(zones, city.Zone)
		}
	}
	return strings.Join(zones, " and ")
}

// Overlap reports whether others has any of c.
func (c Cities) Overlap(others dems.Cities) bool {
	return slices.ContainsFunc(c, func(city City) bool { return others.Has(city.City) })
}
