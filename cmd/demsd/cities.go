package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dems"
	"dems/cmd/demsd/internal/production"
	"dems/internal/program/input"
	"dems/internal/program/zone"
	"dems/node/storage"
)

// fixedOffsetZones maps names that people often use for their local time to the zone that they probably mean. In the tz
// database, these names are fixed offsets without summer time.
var fixedOffsetZones = map[string]string{"GMT": "Europe/London", "EST": "America/New_York", "MST": "America/Denver"}

// parseCitiesAndZones parses all values of --city and --zone. There is one zone for all cities, or one for each.
func parseCitiesAndZones(cityTexts, zoneTexts []string) (cities production.Cities, err error) {
	if len(cityTexts) == 1 { // as with other flags, a script can override its default
		zoneTexts = zoneTexts[len(zoneTexts)-1:]
	}
	if len(zoneTexts) == 1 {
		zoneTexts = slices.Repeat(zoneTexts, len(cityTexts))
	}
	if len(zoneTexts) != len(cityTexts) {
		return nil, errors.New("--zone: pass it once for all cities, or once for each --city, in the same order")
	}

	for i, text := range cityTexts {
		var city production.City
		if city.NamedCity, city.Zone, err = parseCityAndZone(text, zoneTexts[i]); err != nil {
			return nil, err
		}
		isOverridden := func(earlier production.City) bool { return earlier.City == city.City }
		cities = append(slices.DeleteFunc(cities, isOverridden), city)
	}

	if _, err := dems.ParseCities(cities.String()); err != nil { // there may be too many
		return nil, fmt.Errorf("--city: %w", err)
	}
	return cities, nil
}

// parseCityAndZone parses one value each of --city and --zone. It returns the zone as the tz database spells it.
func parseCityAndZone(cityText, zoneText string) (dems.NamedCity, string, error) {
	if len(input.List(cityText)) > 1 || strings.Count(cityText, "=") > 1 {
		return dems.NamedCity{}, "", errors.New("--city: specify one city, without a comma; repeat --city for each additional one")
	}
	cities, err := parseCities(cityText)
	if err != nil {
		return dems.NamedCity{}, "", fmt.Errorf("--city: %w", err)
	}

	name, ok := zone.Parse(zoneText)
	if !ok {
		return dems.NamedCity{}, "", fmt.Errorf("--zone %q: specify a time zone from the tz database, such as Europe/London; "+
			"timedatectl list-timezones lists them all", zoneText)
	}
	if meant, isFixed := fixedOffsetZones[name]; isFixed {
		return dems.NamedCity{}, "", fmt.Errorf("--zone %s has no summer time: specify a location, such as %s", name, meant)
	}
	return cities[0], name, nil
}

// parseCities parses the value of --cities.
func parseCities(text string) (dems.Cities, error) {
	cities, err := dems.ParseCities(strings.Join(input.List(text), ","))
	if err == nil {
		return cities, nil
	}

	// If the commas are missing, everything after the first = is parsed as one name, which is often too long. Report
	// the missing comma instead of the length.
	if cause := checkCommas(text); cause != nil {
		return nil, cause
	}
	return nil, err
}

// checkCommas rejects a list of NAME=VALUE items in which an item contains a second =, which usually means that a comma
// is missing. Such a value is still a valid city name, and an existing cluster may have one. Callers therefore reject
// such cities only for a new data directory.
func checkCommas(list string) error {
	for _, item := range input.List(list) {
		if strings.Count(item, "=") > 1 {
			return fmt.Errorf("%q is more than one item: put a comma between them", item)
		}
	}
	return nil
}

// checkNewCities checks --cities for missing commas, if the node's data directory is new.
func (f *nodeFlags) checkNewCities() error {
	stored, err := storage.StoredCities(f.DataDir)
	if f.literalCities || stored != "" || err != nil { // node.Open reports err later
		return nil
	}

	if err := checkCommas(f.cities); err != nil {
		return fmt.Errorf("--cities: %w (to join a cluster that has a city of this name, add --literal-cities)", err)
	}
	return nil
}

// storedCities returns the cities that the data directory was created or restored with, or "" if it is new. marked is
// the list of cities in dev.json. If the nodes' directories have cities and none of them agrees with marked, a backup
// with other cities was restored, and the nodes' cities are returned.
func (d *dev) storedCities(marked string) string {
	var found []string
	for i := range d.nodes {
		// Ignore a damaged directory. Its node reports the damage when it starts, and the others can serve without it.
		cities, err := storage.StoredCities(filepath.Join(d.dataDir, d.nodeID(i)))
		if err == nil && cities != "" {
			found = append(found, cities)
		}
	}

	if len(found) == 0 || slices.Contains(found, marked) {
		return marked
	}
	return found[0]
}
