package sheets

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// importCluster implements importer.Cluster with the requests that the user is allowed to make.
type importCluster struct{ api *client.Client }

// describe fills in the user, the cluster's catalogue and its feature level in options. It finds the level by trying
// requests that fail with UpgradeRequired at lower ones. Unless exact is set, it reports level 1 as level 2.
func (c importCluster) describe(ctx context.Context, options *sheet.Options, exact bool) error {
	registry, err := c.api.Registry(ctx)
	if err != nil {
		return err
	}
	options.User, options.CityNamed = c.api.User(), sheet.CityFinder(registry.Cities)
	options.Catalogue = dems.Catalogue{Cities: registry.Cities, Zones: registry.Zones}

	types, err := c.api.Types(ctx)
	if err == nil {
		options.Catalogue.Types = types.Types
		err = c.tryOwnID(ctx)
	}

	if err == nil {
		options.Catalogue.Settings, err = readSettings(ctx, c.api)
	}
	if err == nil {
		options.Level, err = c.levelWithCatalogue(ctx, registry)
	}
	if dems.CodeOf(err) != dems.UpgradeRequired {
		return err
	}

	options.Level = feature.BoxOffice.Level()
	if !exact {
		return nil
	}

	// A search needs level 2.
	_, err = c.api.Browse(ctx, dems.Browse{City: options.User.City, Query: "e", Limit: 1})
	if dems.CodeOf(err) == dems.UpgradeRequired { // after any other error, keep assuming level 2
		options.Level = 1
	}
	return nil
}

// levelWithCatalogue returns the feature level of a cluster that is known to have at least level 3. The registry can
// lag behind an upgrade, so if it shows less than level 4, a request for an arbitrary seating plan decides.
func (c importCluster) levelWithCatalogue(ctx context.Context, registry *client.RegistryView) (uint8, error) {
	if shown := cli.LevelOf(registry); feature.Has(shown, feature.Seating) {
		return shown, nil
	}

	_, err := c.Plan(ctx, dems.PlanID(c.api.User().City.String()+":any"))
	if dems.CodeOf(err) == dems.UpgradeRequired {
		return feature.Catalogue.Level(), nil
	}
	return feature.Seating.Level(), err
}

// readSettings returns the settings of a cluster of any level.
func readSettings(ctx context.Context, api *client.Client) (dems.Settings, error) {
	view, err := api.Settings(ctx)
	switch {
	case dems.CodeOf(err) == dems.UpgradeRequired:
		return dems.DefaultSettings(), nil
	case err != nil:
		return dems.Settings{}, err
	}
	return view.Settings, nil
}

// tryOwnID fails with UpgradeRequired below feature level 3, by looking up an arbitrary custom ID. The importing user
// cannot read the level from the cluster status.
func (c importCluster) tryOwnID(ctx context.Context) error {
	user := c.api.User()
	id := dems.EventID{City: user.City, Name: "any"}

	_, err := c.api.Browse(ctx, dems.Browse{ID: id, Limit: 1})
	if dems.CodeOf(err) != dems.UpgradeRequired {
		return err
	}

	// Browse can lag by a second, so it may have missed an upgrade. Confirm with an operation, which is always current.
	customer := user
	if !user.IsCustomer() {
		customer = dems.UserID{City: user.City, Role: dems.Customer}
	}
	event := dems.EventKey{Type: dems.Seminar, ID: id}
	_, again := c.api.Do(ctx, dems.Command{Op: dems.GetBooking, Customer: customer, Event: event})

	switch code := dems.CodeOf(again); {
	case again == nil || code == dems.NotBooked || code == dems.EventNotFound:
		return nil
	case cli.ExitStatus(again) > cli.ExitUsage:
		return again
	}
	return err
}

// Read implements importer.Cluster.
func (c importCluster) Read(ctx context.Context, query importer.Query, each func(dems.ExportLine) error) error {
	wanted := func(event dems.EventKey) bool { return query.Events[event] }
	if query.AllEvents {
		return readState(ctx, c.api, wanted, each)
	}

	for city, days := range query.Days {
		since, err := c.lastChangeIn(ctx, city)
		switch {
		case lacksExport(err): // feature level 1 has neither exports nor the change feed
			err = readLists(ctx, c.api, wanted, knownOnly(each))
		case err == nil:
			err = browsePages(ctx, c.api, dems.Browse{City: city, From: days.From, Until: days.Until}, since, knownOnly(each))
		}
		if err != nil {
			return err
		}
	}

	for event, bookings := range query.Events {
		err := readOneEvent(ctx, c.api, event, bookings, each)
		if err == nil && bookings && query.Holds {
			err = readHeldSeats(ctx, c.api, event, each)
		}
		if err != nil && dems.CodeOf(err) != dems.EventNotFound {
			return err
		}
	}
	return nil
}

// lastChangeIn returns the change feed's current log index, which a page of city's events must have reached to be up to
// date. It returns 0 unless the user is a manager in city.
func (c importCluster) lastChangeIn(ctx context.Context, city dems.City) (uint64, error) {
	if user := c.api.User(); !user.IsManager() || user.City != city {
		return 0, nil
	}

	for page, err := range c.api.ChangePages(ctx, client.ChangesQuery{FromNow: true, Limit: 1}) {
		if err != nil {
			return 0, err
		}
		return page.Position.Index, nil
	}
	return 0, nil
}

// Ask implements importer.Cluster. It sends the reads in questions as one batch, for data that the user cannot list.
func (c importCluster) Ask(ctx context.Context, questions []dems.Command, found func(*dems.Command, *importer.Answer)) error {
	for answer, err := range c.api.Batch(ctx, slices.Values(questions)) {
		if err != nil {
			return err
		}
		// A temporary failure stops the import. A rejection, such as not_booked, only means that nothing was found.
		if answer.Err != nil && cli.ExitStatus(answer.Err) > cli.ExitUsage {
			return answer.Err
		}
		if answer.Err != nil {
			continue
		}

		var body importer.Answer
		if err := json.Unmarshal(answer.Body, &body); err != nil {
			return fmt.Errorf("the response to %s cannot be read: %w", questions[answer.Line-1].Op, err)
		}
		found(&questions[answer.Line-1], &body)
	}
	return nil
}

// Plan implements importer.Cluster.
func (c importCluster) Plan(ctx context.Context, id dems.PlanID) (*dems.Plan, error) {
	view, err := c.api.GetPlan(ctx, id)
	if err != nil {
		return nil, unlessMissing(err)
	}
	return &view.Plan, nil
}

// Places implements importer.Cluster.
func (c importCluster) Places(ctx context.Context, event dems.EventKey) (*dems.PlaceMap, error) {
	view, err := c.api.Places(ctx, event)
	if err != nil {
		return nil, unlessMissing(err)
	}
	return &view.PlaceMap, nil
}

func unlessMissing(err error) error {
	if code := dems.CodeOf(err); code == dems.PlanNotFound || code == dems.EventNotFound {
		return nil
	}
	return err
}
