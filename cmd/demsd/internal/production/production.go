// Package production applies the production settings to a new cluster: the city's time zone, no monthly limit,
// sales that stop when an event ends, and doors that work offline. demsd setup and demsd dev --city share it, so that an
// online shop is developed under the same rules as in production.
//
// It never changes the settings of an existing or restored cluster, and starts no goroutine.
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
// Call it before the nodes start, and store the result until Prepare has succeeded. wasPending is the result that an
// earlier run has stored, which lets this run complete an interrupted one.
//
// The answer cannot be derived from the cluster's state. The sample cities have a time zone from the start, and an
// operator may have deliberately chosen settings that equal the defaults.
func IsPending(wasPending bool, dirs ...string) bool {
	hasData := false
	for _, dir := range dirs {
		// A restored cluster keeps the settings of its backup, even if wasPending is left over from the cluster that it
		// replaced. The error is ignored because a node reports a damaged directory when it starts.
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

// apply turns off the monthly limit on a customer's events outside their home city, unless an operator has changed it
// from the default. It then sets the zone, and turns on every on/off setting that the cluster's feature level has; see
// dems.Settings.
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
	if err := AllowOfflineDoors(ctx, api); err != nil {
		return err
	}

	// Set the zone before turning on closeAtEnd. A sample city starts with its own default zone, and sales must not
	// close according to that zone's time.
	if _, err = api.PutCityZone(ctx, city, "", zone); err == nil && settings.CloseAtEnd != nil {
		_, err = api.PutCloseAtEnd(ctx, true)
	}
	return err
}

// AllowOfflineDoors turns on the setting offlineDoors, if the cluster's feature level has it.
func AllowOfflineDoors(ctx context.Context, api *client.Client) error {
	settings, err := api.Settings(ctx)
	if err == nil && settings.OfflineDoors != nil {
		_, err = api.PutOfflineDoors(ctx, true)
	}
	return err
}
