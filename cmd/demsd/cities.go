package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dems"
	"dems/internal/program/input"
	"dems/node/storage"
)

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
