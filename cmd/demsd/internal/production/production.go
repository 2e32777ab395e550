// Package production applies the production settings to a new cluster: the cities' time zones, no monthly limit,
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
	"dems/internal/program/safetext"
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
// It returns a note for each way in which the cluster still differs from cities. api needs the operator role.
func Prepare(ctx context.Context, api *client.Client, cities Cities, isPending bool) (notes []string, err error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return nil, err
	}

	catalogue := &dems.Catalogue{Cities: registry.Cities, Zones: registry.Zones}
	var existing Cities
	for _, city := range cities {
		if !registry.Cities.Has(city.City) {
			notes = append(notes, fmt.Sprintf("This cluster was created without %[1]s. To add it: demsctl city add %[1]s %[2]s "+
				"--zone %[3]s", city.City, safetext.ShellWord(city.Name), city.Zone))
			continue
		}
		existing = append(existing, city)
		notes = append(notes, differences(catalogue, city.NamedCity, city.Zone, isPending)...)
	}

	if isPending {
		err = apply(ctx, api, existing)
	}
	return notes, err
}

// differences returns the notes of Prepare for a city that is in catalogue.
func differences(catalogue *dems.Catalogue, city dems.NamedCity, zone string, isPending bool) (notes []string) {
	switch current := catalogue.Zone(city.City); {
	case isPending: // the zone is about to be set
	case current == "":
		notes = append(notes, fmt.Sprintf("This cluster is not new, so it keeps its settings, and %[1]s has no zone. "+
			"To set it: demsctl city add %[1]s --zone %[2]s", city.City, zone))
	case current != zone:
		notes = append(notes, fmt.Sprintf("The zone stays %q. To change it: demsctl city add %s --zone %s", current, city.City, zone))
	}

	if name := catalogue.Cities[catalogue.Cities.Index(city.City)].Name; name != city.Name {
		notes = append(notes, fmt.Sprintf("The city's name stays %q. To change it: demsctl city add %s %s",
			name, city.City, safetext.ShellWord(city.Name)))
	}
	return notes
}

// apply turns off the monthly limit on a customer's events outside their home city, unless an operator has changed it
// from the default. It then sets the zones, and turns on every on/off setting; see dems.Settings.
func apply(ctx context.Context, api *client.Client, cities Cities) error {
	settings, err := api.Settings(ctx)
	if err != nil {
		return err
	}

	if limit := settings.MonthlyLimit; limit != nil && *limit == *dems.DefaultSettings().MonthlyLimit {
		if _, err := api.PutSettings(ctx, dems.Settings{}); err != nil {
			return err
		}
	}
	if _, err := api.PutCloseWhenOver(ctx, true); err != nil {
		return err
	}
	if _, err := api.PutOfflineDoors(ctx, true); err != nil {
		return err
	}

	// Set the zone before turning on closeAtEnd. A sample city starts with its own default zone, and sales must not
	// close according to that zone's time.
	for _, city := range cities {
		if _, err := api.PutCityZone(ctx, city.City, "", city.Zone); err != nil {
			return err
		}
	}
	_, err = api.PutCloseAtEnd(ctx, true)
	return err
}
