package main

import (
	"context"
	"errors"
	"fmt"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/demsd/internal/production"
	"dems/internal/feature"
)

// This file has what demsd dev does for --city and --zone.

// checkCity parses --city and --zone, which replace the default cities of a new cluster.
func (d *dev) checkCity() (err error) {
	switch {
	case !d.cityGiven:
		return nil
	case d.cityText == "" || d.zone == "":
		return errors.New("--city and --zone must be used together, as in --city BRS=Bristol --zone Europe/London")
	case d.citiesGiven:
		return errors.New("--city and --cities cannot be combined; to add more cities later, use demsctl city add")
	case !feature.Has(cluster.Level(d.foundingLevel), feature.Catalogue):
		return fmt.Errorf("--city and --zone need --level %d or higher", feature.Catalogue.Level())
	}

	d.city, d.zone, err = parseCityAndZone(d.cityText, d.zone)
	d.cities = dems.Cities{d.city}.String()
	return err
}

// settleCity checks --city and --zone against the data directory. marked is the content of dev.json, and cities are
// those that the data has now.
//
// Without the flags, it takes their values from marked, so that any restart completes an interrupted first start.
func (d *dev) settleCity(marked devMarker, cities string) error {
	// dev.json describes the data, unless the directory is new or a backup with other cities was restored into it.
	isDescribed := marked.Cities == cities

	if !d.cityGiven {
		if isDescribed {
			d.city.City, d.zone = marked.City, marked.Zone
		}
		return nil
	}

	const advice = "nothing was changed. Start without --city and --zone, or pass another --data-dir for a new cluster"
	stored, err := dems.ParseCities(cities)
	switch {
	case err != nil:
		return fmt.Errorf("the cities of %s: %w", d.dataDir, err)
	case isDescribed && marked.Zone == "":
		// Applying the settings now would change the booking rules for data that was created under other ones.
		return fmt.Errorf("%s was created without --city and --zone; %s", d.dataDir, advice)
	case !stored.Has(d.city.City):
		return fmt.Errorf("%s was created for %s, not for %s; %s", d.dataDir, cities, d.city.City, advice)
	}
	return nil
}

// prepareCity gives the cluster the settings of demsd setup, if it was created with --city and --zone and does not have
// them yet. It prints where an existing cluster differs from these flags.
func (s *startup) prepareCity(ctx context.Context, level cluster.Level) error {
	d := s.dev
	if d.zone == "" {
		return nil
	}
	if !feature.Has(level, feature.Catalogue) { // a restored backup, which has to be running before it can be upgraded
		_, err := fmt.Fprintf(d.stderr, "The settings for --city and --zone need feature level %d. "+
			"Upgrade the cluster, then restart demsd dev.\n", feature.Catalogue.Level())
		return err
	}

	api, err := client.New(s.clientConfig(readyTimeout))
	if err != nil {
		return err
	}
	defer api.Close()

	notes, err := production.Prepare(ctx, api, d.city, d.zone, d.isPending)
	if err != nil {
		return fmt.Errorf("apply the settings for --city and --zone: %w; start demsd dev again to retry", err)
	}
	if d.isPending {
		d.isPending = false
		if err := d.writeMarker(); err != nil {
			return err
		}
	}
	if !d.cityGiven { // there are no flags to differ from
		return nil
	}
	for _, note := range notes {
		if _, err := fmt.Fprintln(d.stderr, note); err != nil {
			return err
		}
	}
	return nil
}
