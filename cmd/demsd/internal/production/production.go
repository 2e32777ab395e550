// Package production gives a new cluster the settings that suit a real box office. demsd setup and demsd dev --city
// share it, so that a shop is developed under the rules that it will meet in production.
//
// It changes nothing in any other cluster, and starts no goroutine.
package production

import (
	"context"
	"fmt"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/program/quote"
	"dems/node/storage"
)

// IsPending reports whether the cluster with the data directories dirs is new, and still needs the production settings.
// Call it before the nodes start, and store the result until Prepare has succeeded. wasPending is the stored result,
// by which a later run completes an interrupted one.
//
// The cluster's own state cannot tell: the sample cities have a zone from the start, and an operator may have chosen
// settings that equal the defaults.
func IsPending(wasPending bool, dirs ...string) bool {
	hasData := false
	for _, dir := range dirs {
		// The stored result may be about a cluster that a backup has replaced since. A node reports its damaged
		// directory itself.
		if backup, _ := storage.StoredBackup(dir); backup != (cluster.BackupID{}) {
			return false
		}
		if cities, err := storage.StoredCities(dir); cities != "" || err != nil {
			hasData = true
		}
	}
	return wasPending || !hasData
}

// Prepare applies the production settings if isPending, which is the result of IsPending.
//
// It returns a note for each way in which the cluster still differs from city and zone. api needs the operator role.
func Prepare(ctx context.Context, api *client.Client, city dems.NamedCity, zone string, isPending bool) (notes []string, err error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return nil, err
	}

	catalogue := dems.Catalogue{Zones: registry.Zones}
	switch current := catalogue.Zone(city.City); {
	case isPending:
		if err := apply(ctx, api, city.City, zone); err != nil {
			return nil, err
		}
	case current == "":
		notes = append(notes, fmt.Sprintf("This cluster is not new, so it keeps its settings, and %[1]s has no zone. "+
			"To set it: demsctl city add %[1]s --zone %[2]s", city.City, zone))
	case current != zone:
		notes = append(notes, fmt.Sprintf("The zone stays %q. To change it: demsctl city add %s --zone %s", current, city.City, zone))
	}

	if i := registry.Cities.Index(city.City); i >= 0 && registry.Cities[i].Name != city.Name {
		notes = append(notes, fmt.Sprintf("The city's name stays %q. To change it: demsctl city add %s %s",
			registry.Cities[i].Name, city.City, quote.Shell(city.Name)))
	}
	return notes, nil
}

// apply turns off the monthly limit unless an operator has chosen one, sets the zone, and turns on closeWhenOver and
// closeAtEnd.
func apply(ctx context.Context, api *client.Client, city dems.City, zone string) error {
	settings, err := api.Settings(ctx)
	if err != nil {
		return err
	}

	if limit := settings.MonthlyLimit; limit != nil && *limit == *dems.DefaultSettings().MonthlyLimit {
		if _, err := api.PutSettings(ctx, dems.Settings{}); err != nil {
			return err
		}
	}
	if settings.CloseWhenOver != nil { // the cluster's feature level has this setting
		if _, err := api.PutCloseWhenOver(ctx, true); err != nil {
			return err
		}
	}

	// A sample city begins with another zone, by which no sales may close.
	if _, err = api.PutCityZone(ctx, city, "", zone); err == nil && settings.CloseAtEnd != nil {
		_, err = api.PutCloseAtEnd(ctx, true)
	}
	return err
}
