package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/demsd/internal/production"
	"dems/frontend"
)

// This file implements the flags --city and --zone of demsd dev. They give a new cluster the same settings as demsd
// setup does; see package production. Without these flags, a new cluster gets only offlineDoors, which changes no booking
// rule. The settings can only be applied once the cluster is running. Until then they are pending, which dev.json records
// in case the start is interrupted.

// checkCity parses --city and --zone, which replace the default cities of a new cluster.
func (d *dev) checkCity() (err error) {
	switch {
	case !d.cityGiven:
		return nil
	case d.cityFlag.String() == "" || d.zone == "":
		return errors.New("--city and --zone must be used together, as in --city BRS=Bristol --zone Europe/London")
	case d.citiesGiven:
		return errors.New("--city and --cities cannot be combined; for more cities, repeat --city")
	}

	if d.ownCities, err = parseCitiesAndZones(d.cityFlag.Values, []string{d.zone}); err != nil {
		return err
	}
	d.city = d.ownCities[0].City
	d.zone = d.ownCities[0].Zone
	d.cities = d.ownCities.String()
	return nil
}

// reconcileCity checks --city and --zone against the data directory. marked is the content of dev.json, and cities
// lists the cities that the nodes' data was created or restored with.
//
// If the flags were omitted, it takes their values from marked, so that any restart completes an interrupted first
// start.
func (d *dev) reconcileCity(marked devMarker, cities string) error {
	// dev.json describes the nodes' data, unless the directory is new or a backup with other cities was restored into
	// it.
	isDescribed := marked.Cities == cities
	stored, err := dems.ParseCities(cities)

	if !d.cityGiven {
		if isDescribed {
			d.city, d.zone = marked.City, marked.Zone
			for _, city := range stored {
				d.ownCities = append(d.ownCities, production.City{NamedCity: city, Zone: d.zone})
			}
		}
		return nil
	}

	const advice = "nothing was changed. Start without --city and --zone, or pass another --data-dir for a new cluster"
	switch {
	case err != nil:
		return fmt.Errorf("the cities of %s: %w", d.dataDir, err)
	case isDescribed && marked.Zone == "":
		// Applying the settings now would change the booking rules for data that was created under other ones.
		return fmt.Errorf("%s was created without --city and --zone; %s", d.dataDir, advice)
	case !d.ownCities.Overlap(stored):
		return fmt.Errorf("%s was created for %s, not for %s; %s", d.dataDir, cities, d.city, advice)
	}
	return nil
}

// decidePending decides whether this start applies the settings of demsd setup. marked is the content of dev.json.
func (d *dev) decidePending(marked devMarker) {
	var dirs []string
	topology := d.storedTopology()
	for _, id := range topology.Nodes(cluster.Joining, cluster.Joined, cluster.Leaving) {
		dirs = append(dirs, d.nodeDir(id))
	}

	d.isPending = production.IsPending(marked.IsPending, dirs...)
}

// pendingMarkerVariable is the environment variable in which dev passes the path of dev.json to its front ends. It is
// set only if the cluster still needs the settings of demsd setup.
const pendingMarkerVariable = "DEMSD_PENDING_MARKER"

// pendingMarker is the value of pendingMarkerVariable, or "".
type pendingMarker string

// checks returns a failing check for /readyz until dev has applied the settings. A client that waits for /readyz would
// otherwise send its first requests while the default booking rules still apply.
func (path pendingMarker) checks() []frontend.Check {
	if path == "" {
		return nil
	}

	// dev replaces the file atomically. If it is missing or damaged, dev will not write it again, so waiting cannot help.
	var marker devMarker
	data, err := os.ReadFile(string(path))
	if err != nil || json.Unmarshal(data, &marker) != nil || !marker.IsPending {
		return nil
	}
	return []frontend.Check{{Name: "settings", Err: errors.New("demsd dev has not applied the settings of a new cluster yet")}}
}

// prepareCity applies the settings of a new cluster, if they are pending. If an existing cluster differs from --city and
// --zone, it prints a note on each difference.
func (s *startup) prepareCity(ctx context.Context) error {
	d := s.dev
	if d.zone == "" && !d.isPending {
		return nil
	}

	api, err := client.New(s.clientConfig(readyTimeout))
	if err != nil {
		return err
	}
	defer api.Close()

	var notes []string
	if d.zone == "" {
		_, err = api.PutOfflineDoors(ctx, true)
	} else {
		notes, err = production.Prepare(ctx, api, d.ownCities, d.isPending)
	}
	if err != nil {
		return fmt.Errorf("apply the settings of a new cluster: %w; start demsd dev again to retry", err)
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
