// Package production gives a new cluster the settings that suit a real box office. demsd setup and demsd dev --city
// share it, so that a shop is developed under the rules that it will meet in production.
//
// It changes nothing in a cluster that has been prepared before, and starts no goroutine.
package production

import (
	"context"
	"fmt"

	"dems"
	"dems/client"
	"dems/internal/program/quote"
)

// Prepare applies the production settings, unless city already has a time zone and force is false. In that case the
// cluster was prepared earlier, and its operator may have changed the settings since. Pass force for a new cluster,
// because the sample cities have a zone from the start.
//
// It returns a note for each way in which the cluster still differs from city and zone. api needs the operator role.
func Prepare(ctx context.Context, api *client.Client, city dems.NamedCity, zone string, force bool) (notes []string, err error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return nil, err
	}

	catalogue := dems.Catalogue{Zones: registry.Zones}
	switch current := catalogue.Zone(city.City); {
	case force || current == "":
		if err := apply(ctx, api, city.City, zone); err != nil {
			return nil, err
		}
	case current != zone:
		notes = append(notes, fmt.Sprintf("The zone stays %q. To change it: demsctl city add %s --zone %s", current, city.City, zone))
	}

	if i := registry.Cities.Index(city.City); i >= 0 && registry.Cities[i].Name != city.Name {
		notes = append(notes, fmt.Sprintf("The city's name stays %q. To change it: demsctl city add %s %s",
			registry.Cities[i].Name, city.City, quote.Shell(city.Name)))
	}
	return notes, nil
}

// apply turns off the monthly limit unless an operator has chosen one, turns on closeWhenOver, and sets the zone.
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

	// The zone marks the cluster as prepared. It comes last, so that the next run completes an interrupted one.
	_, err = api.PutCityZone(ctx, city, "", zone)
	return err
}
