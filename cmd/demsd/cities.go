package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dems"
	"dems/internal/program/input"
	"dems/internal/program/zone"
	"dems/node/storage"
)

// fixedOffsetZones are names that people use for a place's time all year, and that the tz database takes literally.
var fixedOffsetZones = map[string]string{"GMT": "Europe/London", "EST": "America/New_York", "MST": "America/Denver"}

// parseCityAndZone parses the values of --city and --zone. It returns the zone as the tz database spells it.
func parseCityAndZone(cityText, zoneText string) (dems.NamedCity, string, error) {
	if len(input.List(cityText)) > 1 || strings.Count(cityText, "=") > 1 {
		return dems.NamedCity{}, "", errors.New("--city: specify one city, without a comma; add others later with demsctl city add")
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

	// Cities without commas make one name, which is soon too long.
	if cause := checkCommas(text); cause != nil {
		return nil, cause
	}
	return nil, err
}

// checkCommas refuses a list of NAME=VALUE in which one value has swallowed the next item. Such a value
// is a valid name of a city, and a cluster that has one keeps it. So only new folders are checked.
func checkCommas(list string) error {
	for _, item := range input.List(list) {
		if strings.Count(item, "=") > 1 {
			return fmt.Errorf("%q is more than one item: put a comma between them", item)
		}
	}
	return nil
}

// checkNewCities checks the cities of a node whose folder has none yet.
func (f *nodeFlags) checkNewCities() error {
	stored, err := storage.StoredCities(f.DataDir)
	if f.literalCities || stored != "" || err != nil { // opening the folder reports the error
		return nil
	}

	if err := checkCommas(f.cities); err != nil {
		return fmt.Errorf("--cities: %w (to join a cluster that has a city of this name, add --literal-cities)", err)
	}
	return nil
}

// storedCities returns the cities of the data folder, "" if it is new. Marked are those of dev.json.
// Nodes that were restored from a backup overrule it, unless one node agrees with it.
func (d *dev) storedCities(marked string) string {
	var found []string
	for i := range d.nodes {
		// A node reports its damaged folder itself, and the others serve without it.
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
